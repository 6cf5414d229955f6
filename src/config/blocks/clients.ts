// Declares the top-level keys for the client listener and the limits on client connections.

import type { Locations, Path } from "../schema/diagnostic.ts";
import { advertise, count, duration, flag, HOUR_MILLIS, size } from "../schema/kinds.ts";
import { CHECKS_AGAIN, key, type ValuesOf } from "../schema/schema.ts";
import {
  authTimeout,
  checkBesideListen,
  LOOPBACK,
  listenAddress,
  listenerKeys,
  writtenHost,
} from "./listener.ts";
import { isSidecar } from "./sidecar.ts";
import { buildTcpTls, CLIENT_TLS, checkListenerTls } from "./tls.ts";
import { checkMapping, GLOBAL_ACCOUNT, isOperatorMode, type UserSettings } from "./users.ts";

const INT32_MAX = 2 ** 31 - 1;

const CLIENT_PORT = 4222;

export const CLIENTS = {
  ...listenerKeys("clients", {}, undefined, `${CLIENT_PORT}; a sidecar has no listener`),
  client_advertise: key(
    advertise(),
    "host or host:port announced to clients (default: the listen address, or all local ones for 0.0.0.0).",
    { later: true },
  ),
  tls: key(
    CLIENT_TLS,
    "TLS settings for client connections and https monitoring (default: no TLS).",
    CHECKS_AGAIN,
  ),
  allow_non_tls: key(
    flag(),
    "Also accepts clients without TLS when tls is set. With tls: {}, only announces TLS, for a proxy that ends it.",
    {
      default: false,
      ...CHECKS_AGAIN,
    },
  ),
  max_connections: key(
    count("connections", { min: -1, max: INT32_MAX }),
    "Maximum number of client connections; 0 and -1 allow none.",
    { default: "64Ki", aliases: ["max_conn"], later: true },
  ),
  max_payload: key(
    size({ min: 1, max: INT32_MAX }),
    "Maximum size of a message from a client, including headers.",
    { default: "1MB" },
  ),
  max_control_line: key(
    size({ min: 128, max: INT32_MAX }),
    "Maximum length of a protocol line from a client, without the payload.",
    { default: "4KB" },
  ),
  max_pending: key(
    size({ min: 1024, max: 16 * 1024 ** 3 }),
    "Maximum size of a client's send buffer before it is closed as a slow consumer.",
    { default: "64MB" },
  ),
  max_subscriptions: key(
    count("subscriptions", { min: -1, max: INT32_MAX }),
    "Maximum number of subscriptions per client; 0 and -1 mean no limit.",
    { default: 0, aliases: ["max_subs"] },
  ),
  max_sub_tokens: key(
    count("tokens", { min: 1, max: 255 }),
    "Maximum number of tokens in the subject of a subscription (default: no limit).",
    { aliases: ["max_subscription_tokens"] },
  ),
  write_deadline: key(
    duration({ min: 1, max: HOUR_MILLIS }),
    "Maximum time a write to a client may block before it is closed as a slow consumer.",
    { default: "10s" },
  ),
  ping_interval: key(
    duration({ min: 100, max: 24 * HOUR_MILLIS }),
    "Time between PINGs to a client. Gateways get a PING at least every 15s.",
    { default: "2m" },
  ),
  ping_max: key(
    count("PINGs", { min: 1, max: 1000 }),
    "Number of unanswered PINGs after which a connection is closed as stale.",
    { default: 2 },
  ),
};

export type ClientSettings = ValuesOf<typeof CLIENTS> & UserSettings;

export function checkClients(settings: ClientSettings, locations: Locations): void {
  const { listen } = settings;
  checkBesideListen(settings, [], locations);
  checkReachableAccounts(settings, locations);
  const port = listen === undefined ? "port" : "listen";
  const isWritten = (locations.get([port])?.key.line ?? 0) > 0;
  if (!isWritten || locations.isGiven(["host"]) || writtenHost(settings) !== null) return;
  const message = `without a host clients are accepted on ${LOOPBACK} only; write host: 0.0.0.0 for all`;
  locations.onKey([port], message, "warning");
}

/** Warns if a sidecar accepts clients, although they can only join $G, which no remote connects. */
function checkReachableAccounts(settings: ClientSettings, locations: Locations): void {
  if (!isSidecar(settings) || clientPort(settings) === undefined) return;
  if (settings.accounts !== undefined || isOperatorMode(locations)) return;
  const remotes = (settings.leafnodes?.remotes ?? []).filter(({ inspect }) => !inspect);
  if (remotes.length === 0 || remotes.some(({ account = GLOBAL_ACCOUNT }) => account === GLOBAL_ACCOUNT))
    return;
  const message =
    `this server's clients join ${GLOBAL_ACCOUNT}, which no remote connects to the cluster; ` +
    "write the remotes' accounts and their users in accounts, or remove the client listener";
  locations.onKey(["leafnodes", "remotes"], message, "warning");
}

const TLS: Path = ["tls"];

export function checkClientTls(settings: ClientSettings, locations: Locations): void {
  const { tls, allow_non_tls } = settings;
  if (tls !== undefined) checkListenerTls(tls, TLS, locations, allowsClear(settings));
  if (allow_non_tls && locations.isMissing(TLS)) {
    locations.onKey(["allow_non_tls"], "without effect: tls is not configured", "warning");
  }
  if (allow_non_tls && tls?.handshake_first === true) {
    const message = "without effect: tls.handshake_first requires TLS from all clients";
    locations.onKey(["allow_non_tls"], message, "warning");
  }
  checkMapping(tls?.verify_and_map, TLS, settings, locations);
}

export function buildClient(settings: ClientSettings) {
  const port = clientPort(settings);
  return {
    /** Whether the server accepts clients. If it does not, the port in `listen` is a placeholder, 0. */
    hasListener: port !== undefined,
    listen: listenAddress({ ...settings, port: port ?? 0 }),
    advertise: settings.client_advertise ?? null,
    tls: buildClientTls(settings),
    authTimeoutMillis: settings.authorization?.timeout ?? authTimeout(settings.tls?.timeout ?? null),
    /** 0 rejects every client. */
    maxConnections: Math.max(0, settings.max_connections),
    maxSubscriptions: Math.max(0, settings.max_subscriptions),
    maxSubjectTokens: settings.max_sub_tokens ?? 0,
    maxPayload: settings.max_payload,
    maxControlLine: settings.max_control_line,
    pendingMax: settings.max_pending,
    writeDeadlineMillis: settings.write_deadline,
    pingMillis: settings.ping_interval,
    pingMax: settings.ping_max,
  };
}

/**
 * Returns the client port, or undefined if there is no client listener, as in a tunnel. A sidecar listens for
 * clients only if the file asks for it, because those clients would reach the cluster's accounts without
 * logging in to the cluster.
 */
export function clientPort(settings: ClientSettings): number | undefined {
  const { gateway, listen, host, port } = settings;
  if (gateway?.tunnel !== undefined) return undefined;
  return listen?.port ?? port ?? (isSidecar(settings) && host === undefined ? undefined : CLIENT_PORT);
}

function allowsClear({ tls, allow_non_tls }: ClientSettings): boolean {
  return allow_non_tls && tls?.handshake_first !== true;
}

function buildClientTls(settings: ClientSettings) {
  const { tls } = settings;
  return tls === undefined ? null : { ...buildTcpTls(tls), allowClear: allowsClear(settings) };
}
