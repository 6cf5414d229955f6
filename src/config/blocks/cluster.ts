// Declares the `cluster` block, which names this cluster and defines the routes to its other servers.

import { isHash } from "../../access/accounts/passwords.ts";
import { isPublicKey } from "../../access/jwt/nkey.ts";
import { ROUTE_PING_MILLIS_MAX } from "../../lib/limits.ts";
import { type Parsed, parseRouteUrl, type WrittenGatewayUrl } from "../schema/address.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import {
  advertise,
  count,
  duration,
  flag,
  name,
  SLOW_WRITES,
  secret,
  subject,
  text,
} from "../schema/kinds.ts";
import {
  block,
  CHECKS_AGAIN,
  key,
  list,
  scalar,
  type UnsupportedKeys,
  type ValueOf,
} from "../schema/schema.ts";
import { UNSUPPORTED_AUTHORIZATION } from "./accounts.ts";
import { checkCompression, compressionOf, ROUTE_COMPRESSION } from "./compression.ts";
import { checkLogin } from "./gateway-login.ts";
import { announcedListenerKeys, authTimeout, checkListener, listenAddress, pingKeys } from "./listener.ts";
import type { SettingsWith } from "./other-blocks.ts";
import { OTHER_PASSWORD, passwordsOf } from "./other-password.ts";
import { rule, ruleOf } from "./permissions.ts";
import { buildTls, checkCertificate, HANDSHAKE_TIME, ROUTE_TLS } from "./tls.ts";
import { allAccounts, isOperatorMode, ONLY_BY_KEY } from "./users.ts";

const COUNT_MAX = 2 ** 31 - 1;
const WRITE_TIME = { min: 1, max: 3_600_000 };

/** nats-server uses this name internally for "no cluster". */
export const RESERVED_CLUSTER_NAME = "_";

const LOGIN_RULES = { what: "permissions in the login of routes", advice: "write cluster.permissions" };

const UNSUPPORTED_ROUTE_AUTHORIZATION: UnsupportedKeys = {
  ...UNSUPPORTED_AUTHORIZATION,
  permissions: LOGIN_RULES,
  default_permission: LOGIN_RULES,
  default_permissions: LOGIN_RULES,
  token: { what: "tokens on routes (nats-server has none either)" },
  users: { what: "several users on routes (nats-server accepts one)" },
};

const AUTHORIZATION = block(
  {
    user: key(
      text("a user name", "route"),
      "User name that other servers of the cluster must send. Also sent to servers whose URL has no user.",
      { aliases: ["username"] },
    ),
    password: key(secret("a password in quotes"), "Password that belongs to user.", { aliases: ["pass"] }),
    ...OTHER_PASSWORD,
    timeout: key(duration(HANDSHAKE_TIME), "Time limit for another server to log in (default: 2s).", {
      later: true,
    }),
  },
  UNSUPPORTED_ROUTE_AUTHORIZATION,
);

function routeUrl() {
  const note = { wants: "a URL", example: "nats-route://host:6222", secret: "in URL" } as const;
  return scalar(["string"], note, (value): Parsed<WrittenGatewayUrl> => parseRouteUrl(value));
}

const RESPONSES = { what: "allow_responses on routes (nats-server has none either)" };

const PERMISSIONS = block(
  {
    import: key(rule(subject()), "Subjects that this server accepts from the other servers (default: all).", {
      aliases: ["publish", "pub"],
    }),
    export: key(rule(subject()), "Subjects that this server sends to the other servers (default: all).", {
      aliases: ["subscribe", "sub"],
    }),
  },
  { allow_responses: RESPONSES, publish_allow_responses: RESPONSES },
);

/** nats-server's default pool size, which `pool_size: 0` also selects. */
const POOL_SIZE = 3;

/**
 * The reload rule for keys whose change reconnects all routes. Servers negotiate these settings, and send
 * their full interest, only when a route connects.
 */
const RECONNECTS = { touches: "reconnects all routes" };

export const CLUSTER = block(
  {
    name: key(
      name("the name of this cluster", "region-a"),
      "Name of this cluster. It must be the same as gateway.name.",
      { restart: true },
    ),
    ...announcedListenerKeys("routes", {}, 6222),
    advertise: key(
      advertise(),
      "Address announced to the cluster's other servers (default: the address that they see this server at).",
      { aliases: ["cluster_advertise"], later: true },
    ),
    no_advertise: key(flag(), "Does not advertise the addresses of the other servers to clients.", {
      default: false,
      later: true,
    }),
    authorization: key(AUTHORIZATION, "Login for routes between the cluster's servers.", CHECKS_AGAIN),
    permissions: key(
      PERMISSIONS,
      "Subjects that may cross the routes of this server, in all accounts.",
      RECONNECTS,
    ),
    tls: key(ROUTE_TLS, "TLS for routes. Both sides verify each other's certificate.", CHECKS_AGAIN),
    routes: key(
      list(routeUrl(), "a list of URLs", '["nats-route://host:6222"]'),
      "URLs of other servers in this cluster. One is enough to discover the rest. The server ignores its own URL.",
      { touches: "dials new servers, and closes routes to removed ones" },
    ),
    connect_retries: key(
      count("attempts", { min: 0, max: COUNT_MAX }),
      "Number of connection retries before a discovered server is removed.",
      { default: 0 },
    ),
    connect_backoff: key(
      flag(),
      "Doubles the delay between connection attempts from 1s up to 30s. Otherwise the delay is always 1s.",
      { default: false },
    ),
    ...pingKeys("a route", "30s"),
    write_deadline: key(
      duration(WRITE_TIME),
      "Time limit for a write to a route. Without TLS, Isthmus doubles it (default: write_deadline).",
    ),
    compression: key(
      ROUTE_COMPRESSION,
      "S2 compression on routes (default: accept). With accept, the other server decides.",
      RECONNECTS,
    ),
    pool_size: key(
      count("connections", { min: -1, max: 100 }),
      "Number of shared routes to each other server; -1 disables pooling. Use the same value on all servers.",
      { default: POOL_SIZE, ...RECONNECTS },
    ),
    accounts: key(
      list(name("an account name", "ORDERS"), "a list of accounts", "[ORDERS]"),
      "Accounts with a dedicated route, besides the system account. Must be the same on all servers.",
      { default: [], ...RECONNECTS },
    ),
  },
  {
    write_timeout: SLOW_WRITES,
  },
);

export type ClusterSettings = ValueOf<typeof CLUSTER>;

type Settings = SettingsWith<{ cluster: ClusterSettings; server_name: string }>;

const HERE: Path = ["cluster"];

export function checkCluster(settings: Settings, locations: Locations): void {
  const { cluster, gateway, leafnodes } = settings;
  // A server that dials a hub uses its own name if its cluster has none.
  const isNamedAfterServer =
    (cluster?.name ?? gateway?.name) === undefined && leafnodes?.remotes?.[0] !== undefined;
  if (isNamedAfterServer && settings.server_name === RESERVED_CLUSTER_NAME)
    locations.onValue(["server_name"], "the name _ is reserved");
  if (cluster === undefined) return;
  if (cluster.name === RESERVED_CLUSTER_NAME) locations.onValue([...HERE, "name"], "the name _ is reserved");
  checkSameName(settings, cluster, locations);
  checkAuthorization(cluster, locations);
  if (listenAddress(cluster) === null) {
    if (locations.isMissing([...HERE, "port"]) && locations.isGiven([...HERE, "routes"])) {
      locations.onKey([...HERE, "routes"], "routes need a listener for the other servers; write port: 6222");
    }
    return;
  }
  const { tls } = cluster;
  if (tls !== undefined) {
    checkCertificate(tls, [...HERE, "tls"], "routes", locations);
    if (tls.insecure)
      locations.onValue(
        [...HERE, "tls", "insecure"],
        "other servers' certificates are not verified",
        "warning",
      );
  }
  checkDedicatedAccounts(settings, cluster, locations);
  checkCompression(cluster.compression, [...HERE, "compression"], locations);
  checkListener(cluster, { path: HERE, at: HERE, who: "other servers are accepted" }, locations);
  if (cluster.name === undefined && gateway === undefined && locations.isMissing([...HERE, "name"])) {
    locations.onValue([...HERE, "name"], "the servers of a cluster need a common name; write name: region-a");
  }
  if ((leafnodes?.remotes ?? []).every(({ disabled }) => disabled)) return;
  const message =
    "cannot be combined with cluster.port: messages would reach the hub once from every server in this cluster; " +
    "connect the hub's servers by routes or a gateway, or remove cluster.port";
  locations.onKey(["leafnodes", "remotes"], message);
}

/** This only warns, because the list must be the same on all servers, even if their accounts differ. */
function checkDedicatedAccounts(
  settings: Settings,
  { accounts }: ClusterSettings,
  locations: Locations,
): void {
  const known = allAccounts(settings);
  for (const [at, account] of accounts.entries()) {
    const path = [...HERE, "accounts", at];
    if (isOperatorMode(locations)) {
      if (!isPublicKey(account, "account")) locations.onValue(path, ONLY_BY_KEY, "warning");
    } else if (!known.includes(account))
      locations.onValue(path, `there is no account ${account} on this server`, "warning");
  }
}

function checkSameName({ gateway }: Settings, { name }: ClusterSettings, locations: Locations): void {
  if (name === undefined || gateway?.name === undefined || name === gateway.name) return;
  const message =
    `differs from gateway.name, which is ${gateway.name}; write the same name. If the nats-servers of ` +
    "this cluster have no gateways, remove the cluster block and use sidecars: docs/tutorials/sidecar.md";
  locations.onValue([...HERE, "name"], message);
}

function checkAuthorization({ authorization, routes = [] }: ClusterSettings, locations: Locations): void {
  if (authorization === undefined) return;
  const { password } = authorization;
  const path = [...HERE, "authorization"];
  checkLogin(authorization, path, false, locations);
  if (password === undefined || !isHash(password)) return;
  if (routes.length > 0 && routes.every((url) => url.user !== null)) return;
  const message =
    "a hash cannot be sent to other servers; list them all in routes, with user and password in their URLs";
  locations.onValue([...path, "password"], message, "warning");
}

/** Returns null if the block has no port, in which case the server has no routes. */
export function buildCluster(settings: Settings, cluster: ClusterSettings, systemAccount: string) {
  const listen = listenAddress(cluster);
  if (listen === null) return null;
  const { authorization } = cluster;
  return {
    listen,
    advertise: cluster.advertise ?? null,
    tls: cluster.tls === undefined ? null : buildTls(cluster.tls),
    noAdvertise: cluster.no_advertise,
    user: authorization?.user ?? null,
    /** The accepted passwords, combined by passwordsOf(). It is null if no password is configured. */
    password: (authorization && passwordsOf(authorization)) ?? null,
    authTimeoutMillis: authorization?.timeout ?? authTimeout(cluster.tls?.timeout ?? null),
    urls: cluster.routes ?? [],
    import: ruleOf(cluster.permissions?.import),
    export: ruleOf(cluster.permissions?.export),
    compression: compressionOf(cluster.compression, "accept"),
    /** 0 disables route pooling. */
    poolSize: Math.max(0, cluster.pool_size || POOL_SIZE),
    dedicated: new Set([...cluster.accounts, systemAccount]),
    connectRetries: cluster.connect_retries,
    connectBackoff: cluster.connect_backoff,
    pingMillis: Math.min(cluster.ping_interval ?? settings.ping_interval, ROUTE_PING_MILLIS_MAX),
    pendingMax: settings.max_pending,
    pingMax: cluster.ping_max ?? settings.ping_max,
    writeDeadlineMillis: cluster.write_deadline ?? settings.write_deadline,
  };
}
