// Declares the `gateway` block, which names this cluster and configures its connections to other clusters.

import { isHash } from "../../access/accounts/passwords.ts";
import { GATEWAY_PING_MILLIS_MAX } from "../../lib/limits.ts";
import { arePeers, namesServer, regionOf } from "../../lib/region-name.ts";
import { GATEWAY_PORT } from "../schema/address.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import { advertise, count, duration, flag, name, SLOW_WRITES } from "../schema/kinds.ts";
import { block, CHECKS_AGAIN, key, list, type ValueOf } from "../schema/schema.ts";
import { RESERVED_CLUSTER_NAME } from "./cluster.ts";
import { BUDGET } from "./gateway-budget.ts";
import { AUTHORIZATION, checkLogin, loginOf } from "./gateway-login.ts";
import {
  ALL_OTHERS,
  budgetsOf,
  buildRemote,
  buildRules,
  byRemote,
  checkRemotes,
  isBesideServer,
  knownHosts,
  loginsOf,
  REMOTE,
  sameOperatorOf,
  urlsOf,
} from "./gateway-remotes.ts";
import { buildTunnel, checkTunnel, TUNNEL } from "./gateway-tunnel.ts";
import { checkLink, GATEWAY_LINK, linkOf, resumableOf } from "./link.ts";
import { announcedListenerKeys, authTimeout, checkListener, listenAddress, pingKeys } from "./listener.ts";
import type { SettingsWith } from "./other-blocks.ts";
import { buildTls, checkCertificate, GATEWAY_TLS } from "./tls.ts";

const COUNT_MAX = 2 ** 31 - 1;

const WRITE_TIME = { min: 1, max: 3_600_000 };

export const GATEWAY = block(
  {
    name: key(
      name("the name of this cluster", "region-a"),
      "Name of this cluster, such as east, or of a sidecar in a pair, such as east/1. Required.",
      { restart: true, required: "the gateway has no name; write name: region-a" },
    ),
    ...announcedListenerKeys("gateway connections", { default: GATEWAY_PORT }),
    advertise: key(
      advertise(),
      "Address announced to other clusters (default: the listen address, or a local one if that is 0.0.0.0).",
      { restart: true },
    ),
    authorization: key(
      AUTHORIZATION,
      "Login for gateways of other clusters. An entry in gateways can override it.",
      CHECKS_AGAIN,
    ),
    tls: key(
      GATEWAY_TLS,
      "TLS for gateway connections. Both sides verify each other's certificate.",
      CHECKS_AGAIN,
    ),
    reject_unknown: key(flag(), "Rejects connections from clusters that are not listed in gateways.", {
      default: false,
      aliases: ["reject_unknown_cluster"],
      ...CHECKS_AGAIN,
    }),
    connect_retries: key(
      count("attempts", { min: 0, max: COUNT_MAX }),
      "Number of connection retries before a cluster that was discovered by gossip is removed.",
      { default: 0, later: true },
    ),
    connect_backoff: key(
      flag(),
      "Doubles the delay between connection attempts from 1s up to 30s. Otherwise the delay is always 1s.",
      { default: false, later: true },
    ),
    ...pingKeys("a gateway connection", "15s"),
    write_deadline: key(
      duration(WRITE_TIME),
      "Time limit for a write to a gateway. Without TLS, Isthmus doubles it (default: write_deadline).",
    ),
    interest_only_threshold: key(
      count("subjects", { min: 0, max: 1_000_000 }),
      "Number of unwanted subjects after which an old nats-server is switched to interest-only mode.",
      { default: 0, later: true },
    ),
    link: key(GATEWAY_LINK, "Queueing, compression and resumption on links to other clusters."),
    budget: key(BUDGET, "Limits the resources that each remote region may use on this server."),
    tunnel: key(TUNNEL, "Makes this server a tunnel for the gateways of its cluster (default: no tunnel).", {
      restart: true,
    }),
    gateways: key(
      list(
        REMOTE,
        "a list of remote gateways",
        '[{name: region-b, urls: ["nats://host:7222"]}]',
        ({ name = "" }) => name,
      ),
      "Regions to connect to. For a pair of sidecars, also list the pair's own region.",
      { entries: { added: "connects to the region", removed: "closes the connections to the region" } },
    ),
  },
  { write_timeout: SLOW_WRITES },
);

export type GatewaySettings = ValueOf<typeof GATEWAY>;

type Settings = SettingsWith<{ gateway: GatewaySettings }>;

const HERE: Path = ["gateway"];

export function checkGateway(settings: Settings, locations: Locations): void {
  const { gateway } = settings;
  if (gateway === undefined) return;
  if (gateway.name === RESERVED_CLUSTER_NAME) locations.onValue([...HERE, "name"], "the name _ is reserved");
  checkServerName(settings, gateway, locations);
  checkListener(gateway, { path: HERE, at: HERE, who: "gateways are accepted" }, locations);
  checkAuthorization(gateway, locations);
  checkTls(gateway, locations);
  checkLink(settings, gateway.link, [...HERE, "link"], locations);
  checkRemotes(settings, gateway, locations);
  checkTunnel(settings, gateway, locations);
}

/** A valid `region/server` name. Its characters are restricted, because both parts become subject tokens. */
const REGION_AND_SERVER = /^[\w-]+\/[\w-]+$/;

/**
 * Checks a gateway name of the form `region/server`. With such names, the sidecars of a cluster elect one
 * active server.
 */
function checkServerName(
  { cluster, leafnodes }: Settings,
  { name, gateways = [] }: GatewaySettings,
  locations: Locations,
): void {
  if (name === undefined || !namesServer(name)) return;
  const refuse = (message: string): void => locations.onValue([...HERE, "name"], message);
  const shared = `the servers of a cluster share one name and all forward messages; write name: ${regionOf(name)}`;
  if (!REGION_AND_SERVER.test(name))
    refuse("expected region/server, both of letters, digits, - and _; write a name such as east/1");
  else if (cluster !== undefined) refuse(`a name with a slash cannot be combined with cluster: ${shared}`);
  else if ((leafnodes?.remotes ?? []).length === 0)
    refuse(`a name with a slash needs leafnodes.remotes. Without them, use cluster: ${shared}`);
  else if (leafnodes?.remotes?.some(({ hub, disabled }) => hub && !disabled))
    refuse(
      "a name with a slash cannot be combined with hub: true in leafnodes.remotes, because a standby would " +
        "forward there too; remove hub, or let that server connect to this one",
    );
  const count = countOwnServers(name, gateways);
  if (count > 2)
    refuse(
      `a region has at most two sidecars, but gateways lists ${count} for ${regionOf(name)}; remove the others`,
    );
}

/**
 * Counts the servers of our region. `gateways` lists the region either as one entry with a URL for each
 * server, or as one entry for each server.
 */
function countOwnServers(own: string, gateways: NonNullable<GatewaySettings["gateways"]>): number {
  const named = gateways.map(({ name = "" }) => name).filter((name) => arePeers(own, name));
  const entry = gateways.findLast(({ name }) => name === regionOf(own));
  return entry === undefined ? new Set(named).size + 1 : urlsOf(entry).length;
}

function checkAuthorization(gateway: GatewaySettings, locations: Locations): void {
  const { authorization } = gateway;
  const isMapped = gateway.tls?.verify_and_map === true;
  for (const [at, remote] of (gateway.gateways ?? []).entries()) {
    if (remote.authorization === undefined) continue;
    checkLogin(remote.authorization, [...HERE, "gateways", at, "authorization"], isMapped, locations);
  }
  if (authorization === undefined) return;
  const path = [...HERE, "authorization"];
  const { password } = authorization;
  checkLogin(authorization, path, isMapped, locations);
  if (password === undefined || !isHash(password)) return;
  const isSent = (gateway.gateways ?? []).some((remote) => {
    return remote.name !== gateway.name && urlsOf(remote).some((url) => url.user === null);
  });
  if (!isSent) return;
  const message = "a hash cannot be sent to remote gateways; write user and password in their URLs";
  locations.onValue([...path, "password"], message, "warning");
}

function checkTls(gateway: GatewaySettings, locations: Locations): void {
  const { tls } = gateway;
  const path = [...HERE, "tls"];
  if (tls === undefined) return;
  checkCertificate(tls, path, "gateways", locations);
  if (tls.insecure)
    locations.onValue([...path, "insecure"], "peers' certificates are not verified", "warning");
  if (tls.verify_and_map && locations.isMissing([...HERE, "authorization", "user"])) {
    locations.onValue(
      [...path, "verify_and_map"],
      "requires authorization.user, the name in the certificates of peers",
    );
  }
  if (tls.verify_cert_and_check_known_urls && (gateway.gateways ?? []).length === 0) {
    const message = "requires gateways, whose hosts must be in the certificates of peers";
    locations.onValue([...path, "verify_cert_and_check_known_urls"], message);
  }
}

export function buildGateway(settings: Settings, gateway: GatewaySettings) {
  const { authorization, tls, name = "" } = gateway;
  // If several entries have the same name, the last one is used.
  const entries = [...new Map(gateway.gateways?.map((remote) => [remote.name, remote])).values()];
  const remotes = entries.filter((remote) => remote.name !== name && remote.name !== ALL_OTHERS);
  const hasCredentials = settings.leafnodes?.remotes?.some(({ credentials }) => credentials !== undefined);
  const tunnel = buildTunnel(gateway, entries);
  const hosts = knownHosts(entries);
  // A tunnel also accepts certificates for the hosts of its own nats-servers, because those servers dial its
  // `tunnel_port` listeners.
  if (tunnel !== null && !isBesideServer(gateway))
    hosts.set(name, [...(hosts.get(name) ?? []), ...tunnel.clusterUrls.map(({ host }) => host)]);
  return {
    name,
    tunnel,
    listen: listenAddress(gateway),
    advertise: gateway.advertise ?? null,
    ...(loginOf(authorization) ?? { user: null, password: null }),
    logins: loginsOf(remotes),
    verifyAndMap: tls?.verify_and_map ?? false,
    knownHosts: tls?.verify_cert_and_check_known_urls === true ? hosts : null,
    pingMillis: Math.min(gateway.ping_interval ?? settings.ping_interval, GATEWAY_PING_MILLIS_MAX),
    pingMax: gateway.ping_max ?? settings.ping_max,
    authTimeoutMillis: authorization?.timeout ?? authTimeout(tls?.timeout ?? null),
    tls: tls === undefined ? null : buildTls(tls),
    rejectUnknown: gateway.reject_unknown,
    rules: buildRules(entries),
    ...(hasCredentials ? { sameOperator: sameOperatorOf(entries) } : {}),
    connectRetries: gateway.connect_retries,
    connectBackoff: gateway.connect_backoff,
    writeDeadlineMillis: gateway.write_deadline ?? settings.write_deadline,
    pendingMax: settings.max_pending,
    links: byRemote(gateway, entries, linkOf),
    resumable: byRemote(gateway, entries, resumableOf),
    budgets: budgetsOf(gateway, entries),
    interestOnlyThreshold: gateway.interest_only_threshold,
    remotes: remotes.map((remote) => buildRemote(gateway, remote)),
  };
}

export type GatewayConfiguration = ReturnType<typeof buildGateway>;
