// Assembles the schema from all blocks, runs their checks, and builds the Configuration that the server uses.

import { FIRST_PAIR } from "../../lib/pair-name.ts";
import { namesServer } from "../../lib/region-name.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import { name, text } from "../schema/kinds.ts";
import { block, CHECKS_AGAIN, type Keys, key, type ValueOf } from "../schema/schema.ts";
import type { EnvironmentVariables } from "../schema/written.ts";
import { ACCOUNTS, AUTHORIZATION, buildAccounts, checkAccounts } from "./accounts.ts";
import { buildClient, CLIENTS, checkClients, checkClientTls } from "./clients.ts";
import { buildCluster, CLUSTER, checkCluster } from "./cluster.ts";
import { buildGateway, checkGateway, GATEWAY } from "./gateway.ts";
import { checkJetStream, JETSTREAM_KEYS } from "./jetstream.ts";
import { buildLabels, LABELS } from "./labels.ts";
import { buildLeaf, checkLeaf, LEAFNODES } from "./leafnodes.ts";
import { checkCollisions } from "./listeners.ts";
import { buildLog, LOGGING } from "./logging.ts";
import { buildMonitor, checkMonitoring, MONITORING } from "./monitoring.ts";
import { OPERATOR_KEYS, type OperatorConfiguration } from "./operator.ts";
import { buildPairs, PAIRS } from "./pairs.ts";
import { buildProcess, checkProcess, PROCESS } from "./process.ts";
import { buildTraffic, MAPPINGS } from "./traffic.ts";
import { checkTraffic } from "./traffic-checks.ts";
import { OTHER_KEYS } from "./unsupported-keys.ts";
import { checkPermissions } from "./users.ts";
import { buildWebSocket, checkWebSocket, WEBSOCKET } from "./websocket.ts";

const IDENTITY = {
  server_name: key(
    name("a name for this server", "isthmus-1"),
    "Name of this server, unique in the super-cluster (default: gateway.name if it has a slash, otherwise an ID).",
    { restart: true },
  ),
  ...LABELS,
  cluster: key(CLUSTER, "The cluster of this server: its name, and routes to its other servers."),
  ...JETSTREAM_KEYS,
};

const IDENTITIES = {
  authorization: key(
    AUTHORIZATION,
    "Users that belong to no configured account, and the login timeout.",
    CHECKS_AGAIN,
  ),
  accounts: key(
    ACCOUNTS,
    "Accounts, which isolate messages from each other (default: in a sidecar, those of leafnodes.remotes).",
    {
      ...CHECKS_AGAIN,
      entries: { added: "", removed: "closes the connections of the account" },
    },
  ),
  mappings: key(MAPPINGS, "Subject mappings of account $G.", { aliases: ["maps"] }),
  no_auth_user: key(
    text("the name or nkey of a user", "alice"),
    "User for clients without credentials. Without it, a server that has users rejects such clients.",
    CHECKS_AGAIN,
  ),
  system_account: key(
    name("an account name", "SYS"),
    "Name of the system account, or its public key in operator mode. Must be the same on all servers.",
    { default: "$SYS", restart: true, aliases: ["system"] },
  ),
};

const PEERS = {
  gateway: key(GATEWAY, "Gateway connections to other clusters (default: none)."),
  leafnodes: key(LEAFNODES, "Leaf node connections: incoming, and outgoing to hubs (default: none).", {
    aliases: ["leaf"],
  }),
  pairs: key(
    PAIRS,
    "Accounts of the further pairs of sidecars, b to p. Pair a has all others (default: one pair).",
    {
      touches: "connects or disconnects the accounts that move",
    },
  ),
  websocket: key(WEBSOCKET, "WebSocket listener for clients and leaf nodes (default: none).", {
    aliases: ["ws"],
  }),
};

/** The top-level keys grouped by topic, for documentation; the file has no such groups. */
export const CHAPTERS: Readonly<Record<string, Keys>> = {
  "This server": IDENTITY,
  "Gateways and leaf nodes": PEERS,
  Clients: CLIENTS,
  "Accounts and users": IDENTITIES,
  "Operator mode": OPERATOR_KEYS,
  Monitoring: MONITORING,
  Logging: LOGGING,
  "The process": PROCESS,
};

export const SETTINGS = block(
  {
    ...IDENTITY,
    ...CLIENTS,
    ...IDENTITIES,
    ...OPERATOR_KEYS,
    ...PEERS,
    ...MONITORING,
    ...LOGGING,
    ...PROCESS,
  },
  OTHER_KEYS,
);

/** The parsed settings of a configuration, with defaults applied. */
export type Settings = ValueOf<typeof SETTINGS>;

/** Adds a diagnostic to `locations` for every conflict between keys. */
export function checkRules(settings: Settings, locations: Locations): void {
  checkProcess(settings, locations);
  checkClients(settings, locations);
  checkClientTls(settings, locations);
  checkMonitoring(settings, locations);
  checkCollisions(settings, locations);
  checkBounds(settings, locations);
  checkAccounts(settings, locations);
  checkPermissions(settings, locations);
  checkTraffic(settings, locations);
  checkCluster(settings, locations);
  checkJetStream(settings, locations);
  checkGateway(settings, locations);
  checkLeaf(settings, locations);
  checkWebSocket(settings, locations);
}

function checkBounds(settings: Settings, locations: Locations): void {
  const { max_payload, max_pending } = settings;
  if (max_payload > max_pending) {
    const path: Path = locations.isGiven(["max_payload"]) ? ["max_payload"] : ["max_pending"];
    locations.onValue(
      path,
      `max_payload (${max_payload}) cannot be larger than max_pending (${max_pending})`,
    );
  }
}

/**
 * Builds the Configuration. The settings must have no errors, because required keys are assumed to be
 * present.
 */
export function build(
  settings: Settings,
  operator: OperatorConfiguration | null,
  environment: EnvironmentVariables,
  pair = FIRST_PAIR,
) {
  const { cluster, gateway, leafnodes, websocket } = settings;
  const accounts = buildAccounts(settings, operator);
  return {
    /** If this is null, the server uses its generated id as its name. */
    serverName:
      settings.server_name ??
      (gateway?.name !== undefined && namesServer(gateway.name) ? gateway.name : null),
    labels: buildLabels(settings),
    clusterName: cluster?.name ?? gateway?.name ?? null,
    /** The JetStream domain, or "" if the server has none. */
    jetStreamDomain: settings.jetstream?.domain ?? "",
    cluster: cluster === undefined ? null : buildCluster(settings, cluster, accounts.systemAccount),
    client: buildClient(settings),
    gateway: gateway === undefined ? null : buildGateway(settings, gateway),
    leaf: leafnodes === undefined ? null : buildLeaf(settings, leafnodes),
    pairs: buildPairs(settings, pair),
    /** Which of this host's pairs of sidecars, or of its gateway boxes, this server is. */
    letter: pair,
    webSocket: websocket === undefined ? null : buildWebSocket(websocket),
    monitor: buildMonitor(settings),
    /** The maximum number of new connections per second for each listener, or null for no limit. */
    connectionRates: {
      client: settings.connection_rate ?? null,
      gateway: gateway?.connection_rate ?? null,
      leaf: leafnodes?.connection_rate ?? null,
      route: cluster?.connection_rate ?? null,
      websocket: websocket?.connection_rate ?? null,
    },
    accounts,
    /**
     * The imports and mappings of each account that has any. Empty in operator mode, where JWTs define them.
     */
    traffic: operator === null ? buildTraffic(settings) : [],
    log: buildLog(settings),
    ...buildProcess(settings, environment),
  };
}

/** The configuration as the server uses it: with defaults applied, in fixed units. */
export type Configuration = ReturnType<typeof build>;
