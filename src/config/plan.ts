// Computes the effects of a reload: what changes at once, for new connections only, or needs a restart. If
// anything needs a restart, the reload changes nothing.

import { isDeepStrictEqual } from "node:util";
import type { IdentityConfiguration } from "./blocks/accounts.ts";
import type { RemoteConfiguration } from "./blocks/gateway-remotes.ts";
import type { LeafRemoteConfiguration } from "./blocks/leaf-remotes.ts";
import type { Configuration } from "./config.ts";

/** now: applied at once. later: applied to new connections. restart: cannot be changed by a reload. */
export type Effect = "now" | "later" | "restart";

export interface Change {
  /** The key as written in the file, such as `gateway.gateways[west]`. */
  readonly key: string;
  readonly what: "added" | "removed" | "changed";
  readonly effect: Effect;
  /** Describes the affected connections; "" if there are none. */
  readonly touches: string;
}

/** Affected connections when a listener changes. */
const NEW_CONNECTIONS = "new connections; existing ones stay";

/** Affected connections when logins or TLS requirements change; every connection is checked again. */
const REFUSED = "connections that are no longer permitted";

/** Returns the changes in the order in which a reload would apply them. */
export function planOf(before: Configuration, after: Configuration): Change[] {
  const changes: Change[] = [];
  const compare = (key: string, one: unknown, other: unknown, effect: Effect, touches = ""): void => {
    if (!isDeepStrictEqual(one, other)) changes.push({ key, what: whatOf(one, other), effect, touches });
  };
  compareIdentity(before, after, compare);
  compareListeners(before, after, compare);
  compareOperator(before, after, compare);
  compareAccounts(before, after, compare);
  compareRoutes(before, after, compare);
  compareGateways(before, after, compare);
  compareLeafs(before, after, compare);
  const limits = ({ client: { listen: _l, advertise: _a, tls: _t, ...rest } }: Configuration) => {
    const { writeDeadlineMillis: _w, maxConnections: _m, authTimeoutMillis: _o, ...limitsAlone } = rest;
    return limitsAlone;
  };
  compare("limits and timeouts of clients", limits(before), limits(after), "now");
  compare("max_connections, login timeouts", ofArrivals(before), ofArrivals(after), "later");
  compare("write_deadline", deadlines(before), deadlines(after), "now");
  compare("connection_rate", before.connectionRates, after.connectionRates, "now", NEW_CONNECTIONS);
  compare("server_tags, server_metadata", before.labels, after.labels, "now");
  compare("log", before.log, after.log, "now");
  compare("pid_file", before.pidFile, after.pidFile, "now");
  compare("ports_file_dir", before.portsFileDir, after.portsFileDir, "now");
  compare("lame_duck_duration", before.lameDuck, after.lameDuck, "now");
  return changes;
}

/** Files that both configurations name, and that hold something else now. */
export function changedFiles(
  before: ReadonlyMap<string, string>,
  after: ReadonlyMap<string, string>,
): Change[] {
  return [...after]
    .filter(([file, digest]) => before.has(file) && before.get(file) !== digest)
    .map(([file]) => ({ key: file, what: "changed", effect: "now", touches: "connections that use it" }));
}

/** Throws an Error that names the keys, if a reload cannot make these changes. */
export function requireReloadable(changes: readonly Change[]): void {
  const stuck = changes.filter(({ effect }) => effect === "restart").map(({ key }) => key);
  if (stuck.length === 0) return;
  throw new Error(`${stuck.join(", ")} cannot be changed by a reload; restart the server`);
}

const EFFECTS: Record<Effect, string> = {
  now: "at once",
  later: "for new connections",
  restart: "needs a restart",
};

/** Formats a change as one line. */
export function planLine({ key, what, effect, touches }: Change): string {
  return `${what.padEnd(7)} ${key} (${EFFECTS[effect]}${touches === "" ? "" : `; ${touches}`})`;
}

/** Settings that are read only when a connection is accepted. */
const ofArrivals = ({ client: { maxConnections, authTimeoutMillis } }: Configuration) => [
  maxConnections,
  authTimeoutMillis,
];

/** Settings that are read continuously, so that a change affects existing connections. */
const deadlines = ({ client, gateway, leaf }: Configuration) =>
  [client, gateway, leaf].map((of) => of?.writeDeadlineMillis);

type Compare = (key: string, one: unknown, other: unknown, effect: Effect, touches?: string) => void;

function whatOf(one: unknown, other: unknown): Change["what"] {
  if (one === null || one === undefined) return "added";
  return other === null || other === undefined ? "removed" : "changed";
}

/** The identity of the server, which peers store. */
function compareIdentity(before: Configuration, after: Configuration, compare: Compare): void {
  compare("server_name", before.serverName, after.serverName, "restart");
  compare("cluster.name", before.clusterName, after.clusterName, "restart");
  compare("gateway.name", before.gateway?.name, after.gateway?.name, "restart");
  compare("system_account", before.identity.systemAccount, after.identity.systemAccount, "restart");
  compare("admin", before.admin, after.admin, "restart");
  compare("processes", before.processes, after.processes, "restart");
}

/** A preload that differs only in formatting changes nothing. */
function compareOperator(
  { identity: one }: Configuration,
  { identity: other }: Configuration,
  compare: Compare,
) {
  const rest = ({ operator }: typeof one) => operator && { ...operator, preload: null, sentinel: null };
  const preload = ({ operator }: typeof one) => operator && new Set(operator.preload);
  compare("operator", rest(one), rest(other), "restart");
  compare("default_sentinel", one.operator?.sentinel, other.operator?.sentinel, "now");
  const touches = "connections that their accounts no longer allow";
  compare("resolver_preload", preload(one), preload(other), "now", touches);
}

function compareListeners(before: Configuration, after: Configuration, compare: Compare): void {
  const blocks = ({ client, cluster, gateway, leaf }: Configuration) =>
    [
      ["listen", "tls", client],
      ["cluster.listen", "cluster.tls", cluster],
      ["gateway.listen", "gateway.tls", gateway],
      ["leafnodes.listen", "leafnodes.tls", leaf?.listener ?? null],
    ] as const;
  const others = blocks(after);
  for (const [i, [listen, tls, one]] of blocks(before).entries()) {
    const other = others[i]![2];
    compare(listen, one && at(one), other && at(other), "now", NEW_CONNECTIONS);
    if (one !== null && other !== null) compare(tls, one.tls, other.tls, "now", REFUSED);
  }
  compare("websocket", before.webSocket, after.webSocket, "now", NEW_CONNECTIONS);
  compare("http", before.monitor, after.monitor, "now", "new requests");
}

const at = <T extends { listen: unknown; advertise: unknown }>({ listen, advertise }: T) => ({
  listen,
  advertise,
});

function compareAccounts(
  { identity: one }: Configuration,
  { identity: other }: Configuration,
  compare: Compare,
) {
  const users = new Map(one.accounts.map(({ name, users: of }) => [name, of]));
  const limits = new Map(one.accounts.map(({ name, limits: of }) => [name, of]));
  for (const { name, users: of, limits: limitsOf } of other.accounts) {
    const known = users.get(name);
    users.delete(name);
    const touches = known === undefined ? "" : REFUSED;
    compare(`accounts.${name}`, known, of, "now", touches);
    const [before, after] = [trafficOf(one, name), trafficOf(other, name)];
    if (known === undefined) continue;
    compare(`accounts.${name} imports and mappings`, before, after, "now");
    const beyond = "the newest connections over its limit";
    compare(`accounts.${name}.limits`, limits.get(name), limitsOf, "now", beyond);
  }
  for (const [name, of] of users) compare(`accounts.${name}`, of, undefined, "now", "all its connections");
  compare("authorization.token", one.token, other.token, "now", REFUSED);
  const guests = ({ noAuthUser, admitsGuests }: IdentityConfiguration) => [noAuthUser, admitsGuests];
  compare("no_auth_user", guests(one), guests(other), "now", REFUSED);
}

const trafficOf = ({ traffic }: IdentityConfiguration, name: string) =>
  traffic.find(({ account }) => account === name);

function compareRoutes({ cluster: one }: Configuration, { cluster: other }: Configuration, compare: Compare) {
  if (one === null || other === null) return;
  compare(
    "cluster.routes",
    one.urls,
    other.urls,
    "now",
    "dials new servers and closes routes to removed ones",
  );
  const login = ({ user, password }: typeof one) => [user, password];
  compare("cluster.authorization", login(one), login(other), "now", REFUSED);
  compare("cluster.authorization.timeout", one.authTimeoutMillis, other.authTimeoutMillis, "later");
  const rules = ({ import: taken, export: given }: typeof one) => [taken, given];
  compare("cluster.permissions", rules(one), rules(other), "now", "reconnects all routes");
  const agreed = ({ compression, poolSize, accounts }: typeof one) => [compression, poolSize, accounts];
  const keys = "cluster.compression, pool_size, accounts";
  compare(keys, agreed(one), agreed(other), "now", "reconnects all routes");
  const rest = ({
    listen: _l,
    advertise: _a,
    urls: _u,
    import: _i,
    export: _e,
    compression: _c,
    poolSize: _p,
    accounts: _o,
    user,
    password,
    authTimeoutMillis,
    ...of
  }: typeof one) => of;
  compare("cluster", rest(one), rest(other), "now");
}

function compareGateways(before: Configuration, after: Configuration, compare: Compare): void {
  const [one, other] = [before.gateway, after.gateway];
  if (one === null || other === null) return;
  const known = new Map(one.remotes.map((remote) => [remote.name, remote]));
  for (const remote of other.remotes) {
    compareRemote(known.get(remote.name), remote, compare);
    known.delete(remote.name);
  }
  for (const [name, remote] of known) {
    compare(`gateway.gateways[${name}]`, remote, undefined, "now", `closes gateway ${name}`);
  }
  for (const name of new Set([...one.rules.remotes.keys(), ...other.rules.remotes.keys()])) {
    const touches =
      name === "*" ? "reconnects gateways without rules of their own" : `reconnects gateway ${name}`;
    const rules = [one.rules.remotes.get(name), other.rules.remotes.get(name)];
    compare(`gateway.gateways[${name}] rules`, rules[0], rules[1], "now", touches);
  }
  const rest = ({
    name: _n,
    listen: _l,
    advertise: _a,
    tls: _t,
    remotes: _r,
    rules: _u,
    ownUrls: _o,
    writeDeadlineMillis: _w,
    pendingMax: _p,
    links: _i,
    streams: _s,
    authorization: _z,
    rejectUnknown: _k,
    ...of
  }: typeof one) => of;
  compare("gateway", rest(one), rest(other), "later");
  compare("gateway.authorization", one.authorization, other.authorization, "now", REFUSED);
  compare("gateway.reject_unknown", one.rejectUnknown, other.rejectUnknown, "now", REFUSED);
  compare("gateway.max_pending", one.pendingMax, other.pendingMax, "now");
  compare("gateway.link", [one.links, one.streams], [other.links, other.streams], "now");
}

function compareRemote(
  one: RemoteConfiguration | undefined,
  other: RemoteConfiguration,
  compare: Compare,
): void {
  const key = `gateway.gateways[${other.name}]`;
  if (one === undefined) compare(key, undefined, other, "now", `dials gateway ${other.name}`);
  else compare(key, one, other, "now", "used for the next connection");
}

function compareLeafs(before: Configuration, after: Configuration, compare: Compare): void {
  const listener = ({ leaf }: Configuration) => {
    if (leaf === null || leaf.listener === null) return null;
    const { listen: _l, advertise: _a, tls: _t, authorization: _u, ...rest } = leaf.listener;
    return rest;
  };
  const users = ({ leaf }: Configuration) => leaf?.listener?.authorization ?? null;
  compare("leafnodes.authorization", users(before), users(after), "now", REFUSED);
  const bounds = ({ leaf }: Configuration) => leaf?.pendingMax;
  if (before.leaf?.listener != null && after.leaf?.listener != null) {
    compare("leafnodes", listener(before), listener(after), "later");
  }
  if (before.leaf !== null && after.leaf !== null) {
    compare("leafnodes.max_pending", bounds(before), bounds(after), "now");
    const [one, other] = [before.leaf, after.leaf];
    compare("leafnodes.link", [one.link, one.stream], [other.link, other.stream], "now");
  }
  const left = [...(before.leaf?.remotes ?? [])];
  const take = (remote: LeafRemoteConfiguration): LeafRemoteConfiguration | undefined => {
    const found = left.findIndex((known) => isDeepStrictEqual(known, remote));
    return found < 0 ? undefined : left.splice(found, 1)[0];
  };
  const others = (after.leaf?.remotes ?? []).filter((remote) => take(remote) === undefined);
  for (const remote of others) {
    const switched = take({ ...remote, disabled: !remote.disabled });
    const touches = remote.disabled ? "closes its connection" : "dials it";
    compare(hubKey(remote), switched, remote, "now", touches);
  }
  for (const remote of left) compare(hubKey(remote), remote, undefined, "now", "closes its connection");
}

function hubKey({ urls, account }: LeafRemoteConfiguration): string {
  return `leafnodes.remotes[${urls.map(({ host, port }) => `${host}:${port}`).join(", ")} ${account}]`;
}
