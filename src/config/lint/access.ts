// Warns about settings that admit anybody, expose passwords, or skip the verification of certificates.

import { isHash } from "../../access/accounts/passwords.ts";
import type { Settings } from "../blocks/config.ts";
import { urlsOf } from "../blocks/gateway-remotes.ts";
import { leafUrlsOf } from "../blocks/leaf-remotes.ts";
import { type ConfiguredListener, isLoopback, isPublic, isReachable } from "../blocks/listeners.ts";
import { admitsGuests, isOperatorMode, loginNameOf, writtenUsers } from "../blocks/users.ts";
import { formatAddress } from "../schema/address.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import type { LintInput } from "./input.ts";
import { othersOf } from "./links.ts";

const ANONYMOUS = "clients without credentials";

const LOGINS: readonly Path[] = [
  ["operator"],
  ["trusted_keys"],
  ...["user", "password", "token"].map((key) => ["authorization", key]),
];

export function lintNoCredentials(input: LintInput): void {
  const { settings, listeners, locations } = input;
  const isOpen = mayAnybodyLogIn(settings, locations);
  for (const { is, host: path, address } of listeners.filter(isPublic)) {
    const where = `on ${formatAddress(address)}`;
    if (is === "clients" && isOpen && settings.tls?.verify !== true) {
      locations.danger("anybody", path, `clients need no credentials ${where}; write users in accounts`);
    } else if (is === "gateways" && isBlockOpen("gateway", locations)) {
      const message = `gateways need no credentials ${where}; write gateway.tls or gateway.authorization`;
      locations.danger("anybody", path, message);
    } else if (is === "routes" && isBlockOpen("cluster", locations)) {
      const message = `servers need no credentials ${where}; write cluster.tls or cluster.authorization`;
      locations.danger("anybody", path, message);
    } else if (is === "leafs" && isOpen && isLeafOpen(settings, locations)) {
      const message = `leaf nodes need no credentials ${where}; write leafnodes.authorization or users in accounts`;
      locations.danger("anybody", path, message);
    }
  }
  lintNoAuthUser(input);
}

/** Reports whether clients can connect without credentials. A login with an invalid value counts as
 *  configured, so that it does not also cause this warning. */
function mayAnybodyLogIn(settings: Settings, locations: Locations): boolean {
  if (admitsGuests(settings)) return true;
  if (settings.authorization?.token !== undefined || writtenUsers(settings).length > 0) return false;
  return LOGINS.every((path) => locations.isMissing(path));
}

function isBlockOpen(block: "cluster" | "gateway", locations: Locations): boolean {
  return locations.isMissing([block, "tls"]) && locations.isMissing([block, "authorization", "user"]);
}

function isLeafOpen({ leafnodes }: Settings, locations: Locations): boolean {
  if (leafnodes?.tls?.verify || leafnodes?.tls?.verify_and_map) return false;
  return ["user", "nkey", "users"].every((key) => locations.isMissing(["leafnodes", "authorization", key]));
}

function lintNoAuthUser(input: LintInput): void {
  const { settings, locations } = input;
  const { no_auth_user: name, websocket } = settings;
  if (name !== undefined && isReachable(input, "clients")) {
    const message = `${ANONYMOUS} log in as ${name}, from any machine; remove it, or listen on 127.0.0.1`;
    locations.danger("anybody", ["no_auth_user"], message);
  }
  if (
    settings.default_sentinel !== undefined &&
    (isReachable(input, "clients") || isReachable(input, "webSocket"))
  ) {
    const message = `${ANONYMOUS} log in as the user of default_sentinel, from any machine; remove it`;
    locations.danger("anybody", ["default_sentinel"], message);
  }
  if (websocket?.no_auth_user !== undefined && isReachable(input, "webSocket")) {
    const message = `${ANONYMOUS} log in as ${websocket.no_auth_user}, from any machine; remove it`;
    locations.danger("anybody", ["websocket", "no_auth_user"], message);
  }
}

/** The parts of the warning about missing TLS, for each kind of listener. `block` is the block that should
 *  contain `tls`, or null for the top level. */
const CLEAR_TEXT_WARNINGS: Readonly<
  Record<ConfiguredListener["is"], { who: string; block: string | null; write: string } | null>
> = {
  clients: { who: "clients send passwords and messages", block: null, write: "write tls" },
  gateways: { who: "gateways send passwords and messages", block: "gateway", write: "write gateway.tls" },
  // Tunnel ports use `gateway.tls`, so the warning for `gateways` covers them.
  tunnel: null,
  leafs: { who: "leaf nodes send passwords and messages", block: "leafnodes", write: "write leafnodes.tls" },
  webSocket: {
    who: "leaf nodes over WebSocket send passwords and messages",
    block: "websocket",
    write: "write websocket.tls",
  },
  routes: { who: "servers send passwords and messages", block: "cluster", write: "write cluster.tls" },
  monitoring: { who: "monitoring is", block: null, write: "write https and tls" },
  secureMonitoring: null,
};

export function lintClearText({ settings, listeners, locations }: LintInput): void {
  for (const { is, host: path, address } of listeners.filter(isPublic)) {
    const warning = CLEAR_TEXT_WARNINGS[is];
    if (warning === null) continue;
    const where = formatAddress(address);
    const isClear =
      is === "monitoring" || locations.isMissing(warning.block === null ? ["tls"] : [warning.block, "tls"]);
    if (isClear) {
      const message = `${warning.who} unencrypted on ${where}; ${warning.write}, or listen on 127.0.0.1`;
      locations.danger("clear-text", path, message);
    } else if (is === "clients" && settings.allow_non_tls && settings.tls?.handshake_first !== true) {
      const message = `clients may still connect without TLS on ${where}; remove it when all clients use TLS`;
      locations.danger("clear-text", ["allow_non_tls"], message);
    }
  }
  lintClearLogins(settings, locations);
}

/**
 * Warns about logins that may reach a hub without TLS. A hub can ask for TLS, but only the remote's own
 * settings guarantee it.
 */
function lintClearLogins({ leafnodes }: Settings, locations: Locations): void {
  const hubs: Path[] = [];
  for (const [at, remote] of (leafnodes?.remotes ?? []).entries()) {
    const path = ["leafnodes", "remotes", at];
    const urls = leafUrlsOf(remote);
    const hasTls =
      !locations.isMissing([...path, "tls"]) ||
      urls.some(({ scheme }) => scheme === "tls" || scheme === "wss");
    const hasSecret = (remote.password ?? remote.token) !== undefined;
    if (!hasTls && urls.some(({ host, user }) => !isLoopback(host) && (hasSecret || user !== null))) {
      hubs.push([...path, remote.urls === undefined ? "url" : "urls"]);
    }
  }
  const message =
    "password and messages can go to the hub unencrypted; write tls, or a URL with tls:// or wss://";
  locations.dangers("clear-text", hubs, message);
}

/** Reports whether the users of accounts may log in from other machines, as clients or as leaf nodes. */
function areUsersReachable(input: LintInput): boolean {
  if (isReachable(input, "clients")) return true;
  const areLeafsReachable = isReachable(input, "leafs") || isReachable(input, "webSocket");
  return areLeafsReachable && leafUsers(input.settings).length === 0;
}

export function lintSharedToken(input: LintInput): void {
  if (input.settings.authorization?.token === undefined || !areUsersReachable(input)) return;
  const message =
    "all clients share one token, which cannot be revoked for a single client; write users in accounts";
  input.locations.danger("shared-token", ["authorization", "token"], message);
}

export function lintPlainPasswords(input: LintInput): void {
  const { settings, locations } = input;
  const plain: Path[] = [];
  const take = (password: string | undefined, path: Path): void => {
    // A password from an environment variable is not in the file.
    if (password === undefined || isHash(password) || locations.get(path)?.origin) return;
    plain.push(path);
  };
  if (areUsersReachable(input)) {
    for (const { password, path } of writtenUsers(settings)) take(password, [...path, "password"]);
  }
  if (isReachable(input, "leafs") || isReachable(input, "webSocket")) {
    for (const { password, path } of leafUsers(settings)) take(password, path);
  }
  if (isReachable(input, "gateways") && mayGatewayHash(settings)) {
    take(settings.gateway?.authorization?.password, ["gateway", "authorization", "password"]);
  }
  const message =
    "a password in plain text; write its bcrypt hash ($2a$...), an nkey, or $NAME of a variable";
  locations.dangers("plain-password", plain, message);
}

interface Secret {
  readonly password: string | undefined;
  readonly path: Path;
}

function leafUsers({ leafnodes }: Settings): Secret[] {
  if (leafnodes?.authorization === undefined) return [];
  const path: Path = ["leafnodes", "authorization"];
  const { user, nkey, password, users = [] } = leafnodes.authorization;
  const single = user !== undefined || nkey !== undefined ? [{ password, path: [...path, "password"] }] : [];
  return [
    ...single,
    ...users.map((entry, at) => ({ password: entry.password, path: [...path, "users", at, "password"] })),
  ];
}

/**
 * Reports whether the gateway password may be a hash. It must be plain text if it is also sent to remotes
 * whose URL has no credentials.
 */
function mayGatewayHash({ gateway }: Settings): boolean {
  return (
    gateway !== undefined &&
    othersOf(gateway).every((other) => urlsOf(other).every(({ user }) => user !== null))
  );
}

export function lintSystemAccount({ settings, locations }: LintInput): void {
  const { system_account: system, leafnodes, websocket, authorization } = settings;
  const users = writtenUsers(settings);
  const inside = users.filter(({ account }) => account === system);
  const isIn = (name: string | undefined): boolean => {
    return name !== undefined && inside.some((user) => loginNameOf(user) === name);
  };
  const why = `are in the system account, ${system}, which can monitor and control all servers`;
  if (isIn(settings.no_auth_user)) {
    const message = `clients without credentials ${why}; write a user of another account`;
    locations.danger("system-account", ["no_auth_user"], message);
  }
  if (isIn(websocket?.no_auth_user)) {
    const message = `clients without credentials ${why}; write a user of another account`;
    locations.danger("system-account", ["websocket", "no_auth_user"], message);
  }
  if (leafnodes?.authorization?.account === system) {
    const message = `all these leaf nodes ${why}; write another account`;
    locations.danger("system-account", ["leafnodes", "authorization", "account"], message);
  }
  // Warn only if no other account accepts clients.
  const hasOthers = users.length > inside.length || authorization?.token !== undefined;
  if (inside.length === 0 || hasOthers || admitsGuests(settings) || isOperatorMode(locations)) return;
  const message = `all users are in the system account, ${system}; give applications an account of their own`;
  locations.danger("system-account", inside[0]!.path, message);
}

const WRITE = "write ca_file with the authority that signed it, or pinned_certs";

export function lintUnverified({ settings: { gateway, leafnodes }, locations }: LintInput): void {
  const remotes: Path[] = [];
  for (const [at, { tls }] of (gateway?.gateways ?? []).entries()) {
    if (tls?.insecure) remotes.push(["gateway", "gateways", at, "tls", "insecure"]);
  }
  locations.dangers("unverified", remotes, `the remote gateway's certificate is not verified; ${WRITE}`);
  const proxies: Path[] = [];
  for (const [at, { proxy }] of (leafnodes?.remotes ?? []).entries()) {
    if (proxy?.tls?.insecure) proxies.push(["leafnodes", "remotes", at, "proxy", "tls", "insecure"]);
  }
  locations.dangers("unverified", proxies, `the proxy's certificate is not verified; ${WRITE}`);
}
