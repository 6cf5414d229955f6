// Declares the `leafnodes` block with its listener and logins, and checks its remotes against each other.

import type { LeafAuthorization, LeafUser } from "../../router/leaf/options.ts";
import { isWebSocket, type Parsed } from "../schema/address.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import {
  advertise,
  duration,
  flag,
  JETSTREAM,
  name,
  PROXY_REQUIRED,
  SLOW_WRITES,
  secret,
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
import { checkAccount } from "./accounts.ts";
import { checkCompression, compressionOf, LEAF_COMPRESSION } from "./compression.ts";
import { checkLogin, type WrittenLogin } from "./gateway-login.ts";
import {
  buildRemote,
  checkIsolation,
  checkRemotes,
  hubName,
  type LeafRemoteSettings,
  leafUrlsOf,
  REMOTE,
  WAIT_RANGE,
} from "./leaf-remotes.ts";
import { checkLink, LEAF_LINK, linkOf, resumableOf } from "./link.ts";
import { authTimeout, checkListener, listenAddress, listenerKeys, pingKeys } from "./listener.ts";
import type { Optional } from "./other-blocks.ts";
import {
  buildTcpTls,
  checkListenerTls,
  HANDSHAKE_FIRST_ALIASES,
  HANDSHAKE_RATE_KEYS,
  HANDSHAKE_TIME,
  handshakeFirst,
  LISTENER_TLS,
  UNSUPPORTED_LISTENER_TLS,
} from "./tls.ts";
import { type TrafficSettings, writtenTraffic } from "./traffic.ts";
import { allAccounts, GLOBAL_ACCOUNT, isOperatorMode, publicUserKey } from "./users.ts";

const UNSUPPORTED_LEAF_AUTHORIZATION: UnsupportedKeys = { proxy_required: PROXY_REQUIRED };

/** The lowest valid min_version. Source: leafnode.md §2.2. */
const VERSION_MIN: readonly [number, number, number] = [2, 8, 0];

/** Parses a nats-server version and normalizes it to x.y.z. */
function serverVersion() {
  const note = { wants: "a version in quotes", example: '"2.10.0"' };
  return scalar(["string"], note, (value): Parsed<string> => {
    const match = /^(\d{1,6})\.(\d{1,6})\.(\d{1,6})(?:[-+].*)?$/.exec(value.trim());
    if (match === null) return { problem: 'not a version; write "2.10.0"' };
    const [major, minor, patch] = [Number(match[1]), Number(match[2]), Number(match[3])];
    const order = major - VERSION_MIN[0] || minor - VERSION_MIN[1] || patch - VERSION_MIN[2];
    if (order < 0) return { problem: `too low: the minimum version is ${VERSION_MIN.join(".")}` };
    return { value: `${major}.${minor}.${patch}` };
  });
}

const LEAF_TLS = block(
  {
    ...LISTENER_TLS,
    ...HANDSHAKE_RATE_KEYS,
    handshake_first: key(
      handshakeFirst(),
      "Starts TLS before INFO. A duration (auto is 50ms) waits that long for TLS, and then sends INFO.",
      { default: false, ...HANDSHAKE_FIRST_ALIASES },
    ),
  },
  UNSUPPORTED_LISTENER_TLS,
);

const USER = block(
  {
    user: key(text("a user name", "edge"), "User name of the leaf node.", { aliases: ["username"] }),
    password: key(
      secret("a password in quotes"),
      "Password of the leaf node, in plain text or as a bcrypt hash ($2a$...).",
      { aliases: ["pass"] },
    ),
    account: key(name("an account name", "ORDERS"), "Account that the leaf node joins (default: $G)."),
  },
  UNSUPPORTED_LEAF_AUTHORIZATION,
);

const AUTHORIZATION = block(
  {
    user: key(
      text("a user name", "edge"),
      "User name of a single user for all leaf nodes. Cannot be combined with nkey or users.",
      { aliases: ["username"] },
    ),
    password: key(secret("a password in quotes"), "Password of the single user.", { aliases: ["pass"] }),
    nkey: key(
      publicUserKey(),
      "Public key (U...) that leaf nodes log in with. Cannot be combined with user or users.",
    ),
    account: key(
      name("an account name", "ORDERS"),
      "Account for user or nkey, or for all leaf nodes if no login is configured (default: $G).",
    ),
    users: key(
      list(USER, "a list of users", '[{user: edge, password: "..."}]', ({ user = "" }) => user),
      "Users for leaf nodes, each with its account.",
    ),
    timeout: key(
      duration(HANDSHAKE_TIME),
      "Time limit for a leaf node to log in (default: 2s, or tls.timeout + 1s with TLS).",
      { later: true },
    ),
  },
  UNSUPPORTED_LEAF_AUTHORIZATION,
);

const LISTENER = {
  ...listenerKeys("leaf node connections", {}, 7422),
  advertise: key(
    advertise(),
    "host or host:port that leaf nodes use to connect (default: the listen address, or a local one for 0.0.0.0).",
    { aliases: ["leafnode_advertise"], restart: true },
  ),
  no_advertise: key(flag(), "Does not announce this server's address to leaf nodes.", {
    default: false,
    restart: true,
  }),
  authorization: key(
    AUTHORIZATION,
    "Logins for leaf nodes (default: the users in accounts and authorization).",
    CHECKS_AGAIN,
  ),
  tls: key(LEAF_TLS, "TLS settings for accepted leaf node connections.", CHECKS_AGAIN),
  compression: key(
    LEAF_COMPRESSION,
    "S2 compression for accepted leaf nodes (default: s2_auto). Not used over WebSocket.",
    { later: true },
  ),
  min_version: key(
    serverVersion(),
    "Minimum nats-server version of a leaf node, 2.8.0 or later (default: any version).",
    { aliases: ["minimum_version"], later: true },
  ),
  isolate_leafnode_interest: key(
    flag(),
    "Hides the interest and messages of other leaf nodes from each leaf node of this hub.",
    { default: false, aliases: ["isolate"], restart: true },
  ),
  report_missing: key(
    flag(),
    "Reports leaf nodes that have left or cannot log in as problems. Turn it off if they come and go.",
    { default: true },
  ),
};

export const LEAFNODES = block(
  {
    ...LISTENER,
    reconnect: key(duration(WAIT_RANGE), "Time between two connection attempts to a hub.", {
      default: "1s",
      aliases: ["reconnect_delay", "reconnect_interval"],
      touches: "reconnects to all hubs",
    }),
    dial_timeout: key(
      duration(HANDSHAKE_TIME),
      "Time limit for the connection to a hub. A remote can have its own dial_timeout.",
      { default: "1s", touches: "reconnects to all hubs" },
    ),
    ...pingKeys("a leaf node link", "15s on an unpaired sidecar"),
    write_deadline: key(
      duration(WAIT_RANGE),
      "Time limit for a write to a leaf node or hub. Without TLS, Isthmus doubles it (default: write_deadline).",
    ),
    link: key(LEAF_LINK, "Queueing, compression and resumption on links to leaf nodes and hubs."),
    remotes: key(
      list(REMOTE, "a list of hubs", '[{urls: ["nats://host:7422"]}]', hubName),
      "Hubs that this server connects to as a leaf node. An entry usually connects one account.",
      {
        touches: "reconnects to the hub",
        entries: { added: "connects to the hub", removed: "closes the connection to the hub" },
      },
    ),
    cluster_has_no_imports: key(
      flag(),
      "Declares that no account in the sidecar's cluster has imports. You then need no inspect remote.",
      { default: false },
    ),
  },
  {
    write_timeout: SLOW_WRITES,
    jetstream: JETSTREAM,
    domain: JETSTREAM,
  },
);

export type LeafSettings = ValueOf<typeof LEAFNODES>;

type Settings = Optional<{ leafnodes: LeafSettings }> & TrafficSettings;

const HERE: Path = ["leafnodes"];

/** The keys that apply only to accepted leaf node connections. */
const LISTENER_KEYS = [
  "host",
  "advertise",
  "no_advertise",
  "authorization",
  "tls",
  "compression",
  "min_version",
  "report_missing",
];

export function checkLeaf(settings: Settings, locations: Locations): void {
  const { leafnodes: leaf } = settings;
  if (leaf === undefined) return;
  const accounts = isOperatorMode(locations) ? null : new Set(allAccounts(settings));
  checkListenerOrRemotes(leaf, locations);
  checkLink(settings, leaf.link, [...HERE, "link"], locations);
  checkAuthorization(leaf, accounts, locations);
  if (leaf.tls !== undefined) checkListenerTls(leaf.tls, [...HERE, "tls"], locations);
  checkCompression(leaf.compression, [...HERE, "compression"], locations);
  for (const [at, remote] of (leaf.remotes ?? []).entries())
    checkCompression(remote.compression, [...HERE, "remotes", at, "compression"], locations);
  if (leaf.link?.max_rate !== undefined) checkRate(leaf, settings.gateway !== undefined, locations);
  checkRemotes(leaf.remotes ?? [], accounts, locations);
  checkRepeatedRemotes(leaf.remotes ?? [], locations);
  checkImporters(settings, leaf.remotes ?? [], locations);
  if (settings.gateway !== undefined) checkIsolation(leaf.remotes ?? [], locations);
}

/** Refuses `link.max_rate` where it cannot work: on a sidecar's connections to its own cluster, and on
 *  WebSocket connections that this server dials. */
function checkRate(leaf: LeafSettings, isSidecar: boolean, locations: Locations): void {
  const limited = [...(leaf.remotes ?? []).entries()].filter(([, { hub }]) => hub || !isSidecar);
  if (isSidecar && limited.length === 0 && listenAddress(leaf) === null) {
    const message = "cannot limit a sidecar's connections to its own cluster; use gateway.link.max_rate";
    locations.onKey([...HERE, "link", "max_rate"], message);
  }
  for (const [at, remote] of limited) {
    const message = "link.max_rate cannot limit a WebSocket that this server dials; use nats:// or tls://";
    if (leafUrlsOf(remote).some(isWebSocket)) locations.onKey([...HERE, "remotes", at], message);
  }
}

/** Warns if the block neither accepts leaf nodes nor dials hubs. */
function checkListenerOrRemotes(leaf: LeafSettings, locations: Locations): void {
  const isGiven = (key: string): boolean => locations.isGiven([...HERE, key]);
  if (listenAddress(leaf) !== null) {
    checkListener(leaf, { path: HERE, at: HERE, who: "leaf nodes are accepted" }, locations);
  } else if (!isGiven("port") && !isGiven("listen")) {
    if (!isGiven("remotes") || leaf.remotes?.length === 0) {
      const message = "without effect: it has neither a port nor remotes";
      locations.onKey(HERE, message, "warning");
    } else {
      const dialsSpokes = leaf.remotes?.some(({ hub }) => hub) === true;
      const idle = [...LISTENER_KEYS, ...(dialsSpokes ? [] : ["isolate_leafnode_interest"])].filter(isGiven);
      const message = "without effect: leaf nodes are not accepted without a port; write port: 7422";
      for (const key of idle) locations.onKey([...HERE, key], message, "warning");
    }
  }
}

function checkAuthorization(
  leaf: LeafSettings,
  accounts: ReadonlySet<string> | null,
  locations: Locations,
): void {
  const { authorization } = leaf;
  if (authorization === undefined) return;
  const path = [...HERE, "authorization"];
  const { user, password, nkey, account, users = [] } = authorization;
  const hasUser = user !== undefined || password !== undefined;
  const single = hasUser ? "user and password" : "nkey";
  if (hasUser && nkey !== undefined) locations.onKey([...path, "nkey"], `cannot be combined with ${single}`);
  if ((hasUser || nkey !== undefined) && users.length > 0) {
    locations.onKey([...path, "users"], `cannot be combined with ${single}`);
  }
  const isMapped = leaf.tls?.verify_and_map === true;
  if (hasUser) checkCredentials(authorization, path, isMapped, locations);
  checkAccount(account, [...path, "account"], accounts, locations);
  const first = new Map<string, number>();
  for (const [at, entry] of users.entries()) {
    const here = [...path, "users", at];
    checkCredentials(entry, here, isMapped, locations);
    checkAccount(entry.account, [...here, "account"], accounts, locations);
    const before = entry.user === undefined ? undefined : first.get(entry.user);
    if (before !== undefined) {
      locations.onValue([...here, "user"], `the user ${entry.user} is already listed as users[${before}]`);
    } else if (entry.user !== undefined) first.set(entry.user, at);
  }
  if (account === undefined || hasUser || users.every((entry) => entry.account !== undefined)) return;
  const message = "does not apply to the users below, as in nats-server; write it in each of them";
  locations.onKey([...path, "account"], message, "warning");
}

/** Requires a user name, even if a certificate replaces the password. */
function checkCredentials(
  { user, password }: WrittenLogin,
  path: Path,
  isMapped: boolean,
  locations: Locations,
): void {
  if (user !== undefined) checkLogin({ user, password }, path, isMapped, locations);
  else if (locations.isMissing([...path, "user"]))
    locations.onValue([...path, "user"], "a user without a name; write user: NAME");
}

/**
 * Reports each remote that duplicates an earlier remote, or connects to the same cluster with the same login.
 */
function checkRepeatedRemotes(remotes: readonly LeafRemoteSettings[], locations: Locations): void {
  const first = new Map<string, number>();
  const clusters = new Map<string, number>();
  for (const [at, remote] of remotes.entries()) {
    const path: Path = ["leafnodes", "remotes", at];
    // Skip the `inspect` remote. It has no account, and it may use the same URLs as another remote and log in
    // with a different certificate, which linkKeyOf() does not compare.
    if (remote.inspect) continue;
    if (LINK_KEYS.some((key) => remote[key] === undefined && locations.isGiven([...path, key]))) continue;
    const before = first.get(linkKeyOf(remote));
    if (before === undefined) {
      first.set(linkKeyOf(remote), at);
      warnDuplicateHub(remote, at, clusters, locations);
    } else if (leafUrlsOf(remote).length > 0) {
      locations.onKey(path, `URLs, account and credentials are the same as in remotes[${before}] already`);
    }
  }
}

/** Warns if two remotes use the same login at the same cluster, which is recognized by a shared URL. */
function warnDuplicateHub(
  remote: LeafRemoteSettings,
  at: number,
  clusters: Map<string, number>,
  locations: Locations,
): void {
  const { account = GLOBAL_ACCOUNT, credentials = null, nkey = null, disabled } = remote;
  if (disabled) return;
  const keys = leafUrlsOf(remote).map(({ host, port, user }) =>
    JSON.stringify([host.toLowerCase(), port, user, account, credentials, nkey]),
  );
  const before = keys.map((key) => clusters.get(key)).find((other) => other !== undefined);
  for (const key of keys) if (!clusters.has(key)) clusters.set(key, at);
  if (before === undefined) return;
  const message = `connects account ${account} to the cluster of remotes[${before}] again, so messages arrive twice; write all URLs of the cluster into one remote`;
  locations.onKey(["leafnodes", "remotes", at], message, "warning");
}

/**
 * Warns if two accounts are linked to the same cluster and one imports a stream from the other. The cluster
 * usually has the same import, so imported messages arrive over both links.
 */
function checkImporters(
  settings: TrafficSettings,
  written: readonly LeafRemoteSettings[],
  locations: Locations,
): void {
  const imports = new Set<string>();
  for (const { account, imports: all } of writtenTraffic(settings)) {
    for (const { stream } of all) {
      if (stream?.account !== undefined) imports.add(pairOf(account, stream.account));
    }
  }
  const remotes = written.map((remote, at) => {
    const servers = leafUrlsOf(remote).map(({ host, port }) => `${host.toLowerCase()}:${port}`);
    return { at, account: remote.account ?? GLOBAL_ACCOUNT, servers, disabled: remote.disabled };
  });
  const linked = imports.size === 0 ? [] : remotes.filter(({ disabled }) => !disabled);
  for (const { at, account, servers } of linked) {
    const other = linked.find(
      (each) =>
        imports.has(pairOf(account, each.account)) && each.servers.some((one) => servers.includes(one)),
    );
    if (other === undefined) continue;
    const message = `account ${account} imports from account ${other.account}, which remotes[${other.at}] connects to the same cluster: imported messages arrive twice if the cluster has this import too`;
    locations.onKey(["leafnodes", "remotes", at], message, "warning");
  }
}

const pairOf = (importer: string, exporter: string): string => JSON.stringify([importer, exporter]);

/** A remote with an invalid value in one of these keys is not compared with others. */
const LINK_KEYS = ["url", "urls", "account", "user", "password", "token", "credentials", "nkey"] as const;

/**
 * Returns a key that identifies the link. If two links have the same key, the hub closes one of them as a
 * duplicate. The closed link then reconnects and displaces the other. Source: leafnode.md §7.
 */
function linkKeyOf(remote: LeafRemoteSettings): string {
  const urls = leafUrlsOf(remote).map((url) => JSON.stringify(Object.entries(url)));
  const { account = GLOBAL_ACCOUNT, credentials = null, nkey = null } = remote;
  return JSON.stringify([urls.sort(), account, credentials, nkey]);
}

/** A server's control line may be this many times as long as a client's. Source: leafnode.md §1. */
const CONTROL_LINE_FACTOR = 16;

export function buildLeaf(settings: Settings, leaf: LeafSettings) {
  return {
    /** This is null if the server does not accept leaf node connections. */
    listener: buildListener(leaf),
    /** All remotes in file order, including disabled ones. */
    remotes: (leaf.remotes ?? []).map((remote, index) => buildRemote(leaf, remote, index)),
    clusterHasNoImports: leaf.cluster_has_no_imports,
    writeDeadlineMillis: leaf.write_deadline ?? settings.write_deadline,
    limits: {
      pingMillis: leaf.ping_interval ?? settings.ping_interval,
      pingMax: leaf.ping_max ?? settings.ping_max,
      pendingMax: settings.max_pending,
      link: linkOf(leaf.link),
      maxControlLine: CONTROL_LINE_FACTOR * settings.max_control_line,
    },
    resumable: resumableOf(leaf.link),
  };
}

function buildListener(leaf: LeafSettings) {
  const listen = listenAddress(leaf);
  if (listen === null) return null;
  const { authorization } = leaf;
  const tls = leaf.tls === undefined ? null : buildTcpTls(leaf.tls);
  return {
    listen,
    advertise: leaf.advertise ?? null,
    noAdvertise: leaf.no_advertise,
    authorization: buildAuthorization(authorization),
    authTimeoutMillis: authorization?.timeout ?? authTimeout(tls?.timeoutMillis ?? null),
    tls,
    tlsRequired: tls !== null,
    tlsVerify: tls?.verify ?? false,
    handshakeFirst: tls?.handshakeFirst ?? false,
    verifyAndMap: tls?.verifyAndMap ?? false,
    compression: compressionOf(leaf.compression),
    minVersion: leaf.min_version ?? null,
    isolate: leaf.isolate_leafnode_interest,
    reportsMissing: leaf.report_missing,
  };
}

/**
 * Returns null if the block sets no user, nkey or account. If it sets no user and no nkey, leaf nodes log in
 * with the users of the accounts, and `account` applies only to leaf nodes that need no credentials. A user's
 * password is "" if a certificate authenticates that user.
 */
function buildAuthorization(written: LeafSettings["authorization"]): LeafAuthorization | null {
  if (written === undefined) return null;
  const { user, nkey = null, account = null } = written;
  const users: LeafUser[] = (written.users ?? []).map((entry) => ({
    user: entry.user ?? "",
    password: entry.password ?? "",
    // The account of the `authorization` block does not apply to its users, as in nats-server.
    account: entry.account ?? GLOBAL_ACCOUNT,
  }));
  if (user !== undefined) users.push({ user, password: written.password ?? "", account });
  return users.length === 0 && nkey === null && account === null ? null : { users, nkey, account };
}
