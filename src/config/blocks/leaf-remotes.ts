// Declares `leafnodes.remotes`, the hubs to which this server connects as a leaf node, and their HTTP
// proxies.

import { isSeed } from "../../access/jwt/nkey.ts";
import type { LeafProxy, LeafUrl } from "../../connection/dialing/targets.ts";
import { isSecure, isWebSocket, type Parsed, parseLeafUrl, parseProxyUrl } from "../schema/address.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import { duration, flag, JETSTREAM, NO_STREAMS, name, OFF, secret, subjects, text } from "../schema/kinds.ts";
import { block, key, listOrOne, scalar, type ValueOf } from "../schema/schema.ts";
import { checkAccount } from "./accounts.ts";
import { compressionOf, LEAF_COMPRESSION } from "./compression.ts";
import { listOf } from "./permissions.ts";
import {
  buildTls,
  CA_FILE_HELP,
  FILE,
  HANDSHAKE_FIRST_ALIASES,
  HANDSHAKE_KEYS,
  HANDSHAKE_TIME,
  handshakeFirst,
  httpsClientTls,
  INSECURE_HELP,
  KNOWN_URLS,
  TIMEOUT_KEYS,
  UNSUPPORTED_CERTIFICATES,
  UNSUPPORTED_HTTPS_CLIENT_TLS,
} from "./tls.ts";
import { CIPHER_KEYS, checkCiphers } from "./tls-ciphers.ts";
import { GLOBAL_ACCOUNT, isCredentialsFolder } from "./users.ts";

function leafUrl() {
  const note = { wants: "a URL", example: "nats://host:7422", secret: "in URL" } as const;
  return scalar(["string"], note, (value): Parsed<LeafUrl> => parseLeafUrl(value));
}

function userSeed() {
  const note = { wants: "the seed of a user", example: '"SUA..."', secret: true };
  return scalar(["string"], note, (value): Parsed<string> => {
    if (value.startsWith("SU") && isSeed(value)) return { value };
    return { problem: "not the seed of a user: 58 letters and digits that begin with SU" };
  });
}

const LEAF_REMOTE_TLS = block(
  {
    cert_file: key(
      text(FILE, "leaf-cert.pem"),
      "PEM file with the certificate chain for hubs that require a client certificate.",
      { needs: "key_file" },
    ),
    key_file: key(text(FILE, "leaf-key.pem"), "PEM file with the private key of cert_file.", {
      needs: "cert_file",
    }),
    ca_file: key(text(FILE, "ca.pem"), CA_FILE_HELP),
    insecure: key(flag(), INSECURE_HELP, { default: false }),
    ...HANDSHAKE_KEYS,
    handshake_first: key(
      handshakeFirst(),
      "Starts TLS before INFO. Required if the hub has handshake_first.",
      { default: false, ...HANDSHAKE_FIRST_ALIASES },
    ),
  },
  {
    // nats-server accepts `verify` for a remote, but verifies the hub in any case.
    ...UNSUPPORTED_CERTIFICATES,
    verify: {
      what: "verify for a remote (hubs are always verified, see insecure)",
      off: [true, false, "optional"],
    },
    verify_and_map: { what: "verify_and_map for a remote (set it in leafnodes.tls)", off: OFF },
    verify_cert_and_check_known_urls: KNOWN_URLS,
  },
);

function proxyUrl() {
  const note = { wants: "the URL of a proxy", example: "http://host:3128", secret: "in URL" } as const;
  return scalar(["string"], note, (value): Parsed<string> => parseProxyUrl(value));
}

const PROXY_TLS = block(
  { ...httpsClientTls("proxy"), ...TIMEOUT_KEYS, ...CIPHER_KEYS },
  {
    ...UNSUPPORTED_HTTPS_CLIENT_TLS,
    pinned_certs: { what: "pinned_certs for a proxy (nats-server has none either)" },
  },
);

export const WAIT_RANGE = { min: 1, max: 3_600_000 };

const PROXY = block({
  url: key(proxyUrl(), "URL of the proxy: http://host:port or https://host:port. Required.", {
    required: "a proxy needs a URL; write url: http://host:3128",
  }),
  username: key(text("a user name", "proxy"), "User name for the proxy.", { needs: "password" }),
  password: key(secret("a password in quotes"), "Password for the proxy.", { needs: "username" }),
  timeout: key(
    duration(WAIT_RANGE),
    "Time limit for the proxy to connect to the hub (default: dial_timeout).",
  ),
  tls: key(PROXY_TLS, "TLS settings for a proxy with an https:// URL."),
});

type ProxySettings = ValueOf<typeof PROXY>;

const HUB = {
  url: key(
    listOrOne(leafUrl(), "a list of URLs", '["nats://host:7422"]'),
    "URL of a hub. The scheme is nats-leaf://, nats://, tls://, ws:// or wss://.",
  ),
  urls: key(
    listOrOne(leafUrl(), "a list of URLs", '["nats://host:7422"]'),
    "URLs of servers in one hub cluster. They are tried one after the other.",
  ),
  account: key(
    name("an account name", "ORDERS"),
    "Local account that is connected to the hub (default: $G).",
    { aliases: ["local"] },
  ),
  remote_account: key(
    name("an account name or public key", "ORDERS"),
    "Account that the login must belong to at the hub (default: same as account, if gateway is set).",
  ),
  user: key(text("a user name", "leaf"), "User name for the login at the hub, for URLs without a login.", {
    aliases: ["username"],
    needs: "password",
  }),
  password: key(secret("a password in quotes"), "Password that belongs to user.", {
    aliases: ["pass"],
    needs: "user",
  }),
  token: key(secret("a token in quotes"), "Token for the login at the hub, instead of user and password."),
  credentials: key(
    { ...text("a file name", "leaf.creds"), isExpanded: true },
    "Credentials file (.creds) for the hub, or a folder (creds/) with a file ACCOUNT.creds for each account.",
    { aliases: ["creds"] },
  ),
  nkey: key(userSeed(), "Nkey seed (SU...) for the login at the hub. Cannot be combined with credentials.", {
    aliases: ["seed"],
  }),
  tls: key(
    LEAF_REMOTE_TLS,
    "TLS settings for this hub. If set, TLS is used even if the hub does not require it.",
  ),
  proxy: key(PROXY, "HTTP proxy for the connection to the hub (CONNECT method)."),
};

const INTEREST = {
  inspect: key(
    flag(),
    "Uses this remote only to read the cluster's imports. It logs in to the system account and forwards nothing.",
    { default: false },
  ),
  deny_imports: key(subjects(), "Subjects that are not accepted from the hub.", { aliases: ["deny_import"] }),
  deny_exports: key(subjects(), "Subjects that are not sent to the hub.", { aliases: ["deny_export"] }),
  hub: key(flag(), "Makes this server the hub of the link, although it opens the connection.", {
    default: false,
  }),
  isolate_leafnode_interest: key(
    flag(),
    "Does not send interest or messages from other leaf nodes to this hub.",
    {
      default: false,
      aliases: ["isolate"],
    },
  ),
  request_isolation: key(
    flag(),
    "Asks the hub to hide the interest and messages of its other leaf nodes. Unsafe in a pair of sidecars.",
    { default: false, aliases: ["isolated"] },
  ),
};

const DIALING = {
  disabled: key(flag(), "Keeps the entry but does not connect.", {
    default: false,
    touches: "opens or closes the connection to the hub",
  }),
  no_randomize: key(flag(), "Tries the URLs in the order of the list instead of a random order.", {
    default: false,
    aliases: ["dont_randomize"],
  }),
  ignore_discovered_servers: key(flag(), "Uses only the configured URLs, not those that the hub announces.", {
    default: false,
  }),
  first_info_timeout: key(
    duration(HANDSHAKE_TIME),
    "Time limit for the hub to send INFO (over WebSocket: after the upgrade).",
    { default: "1s" },
  ),
  dial_timeout: key(
    duration(HANDSHAKE_TIME),
    "Time limit for the connection to this hub (default: leafnodes.dial_timeout).",
  ),
  compression: key(
    LEAF_COMPRESSION,
    "S2 compression on this link (default: s2_auto). Not used over WebSocket.",
  ),
  ws_compression: key(
    flag(),
    "Requests WebSocket compression (permessage-deflate) for ws:// and wss:// URLs.",
    { default: false, aliases: ["ws_compress", "websocket_compress", "websocket_compression"] },
  ),
  ws_no_masking: key(
    flag(),
    "Accepted for compatibility, without effect: WebSocket frames to a hub are always masked.",
    {
      default: false,
      withoutEffect: "what is sent over WebSocket is always masked",
      aliases: ["websocket_no_masking"],
    },
  ),
};

export const REMOTE = block(
  { ...HUB, ...INTEREST, ...DIALING },
  {
    jetstream_cluster_migrate: NO_STREAMS,
    js_cluster_migrate: NO_STREAMS,
    jetstream: JETSTREAM,
    domain: JETSTREAM,
  },
);

export type LeafRemoteSettings = ValueOf<typeof REMOTE>;

/** Returns the name that identifies a remote in a reload plan, made from its addresses and its account. */
export function hubName(remote: LeafRemoteSettings): string {
  const addresses = leafUrlsOf(remote).map(({ host, port }) => `${host}:${port}`);
  return `${addresses.join(", ")} ${remote.inspect ? "inspect" : (remote.account ?? GLOBAL_ACCOUNT)}`;
}

export function checkRemotes(
  remotes: readonly LeafRemoteSettings[],
  accounts: ReadonlySet<string> | null,
  locations: Locations,
): void {
  for (const [at, remote] of remotes.entries()) {
    const path: Path = ["leafnodes", "remotes", at];
    checkUrls(remote, path, locations);
    checkLogin(remote, path, accounts, locations);
    checkFolder(remote, path, locations);
    checkTransport(remote, path, locations);
    checkProxy(remote.proxy, path, locations);
  }
  checkInspect(remotes, locations);
}

function checkInspect(remotes: readonly LeafRemoteSettings[], locations: Locations): void {
  const first = remotes.findIndex(({ inspect, disabled }) => inspect && !disabled);
  for (const [at, remote] of remotes.entries()) {
    if (!remote.inspect) continue;
    const path: Path = ["leafnodes", "remotes", at];
    if (at > first && first >= 0 && !remote.disabled)
      locations.onKey([...path, "inspect"], `only one remote can inspect, and remotes[${first}] does`);
    for (const other of ["account", "hub", "deny_imports", "deny_exports"].filter((each) =>
      locations.isGiven([...path, each]),
    ))
      locations.onKey([...path, other], "cannot be combined with inspect: this remote forwards nothing");
  }
}

/**
 * Warns about `request_isolation`. Two sidecars of one cluster detect each other by their presence
 * subscriptions in that cluster, and isolation hides these subscriptions. Both sidecars would then be active,
 * and a message that arrives through one would be sent back to its origin by the other.
 */
export function checkIsolation(remotes: readonly LeafRemoteSettings[], locations: Locations): void {
  const message =
    "a second server for this cluster, such as a standby, would not be detected, and messages would loop " +
    "between the two forever; remove it before you start one";
  for (const [at, { request_isolation, disabled }] of remotes.entries()) {
    if (!request_isolation || disabled) continue;
    const path = ["leafnodes", "remotes", at, "request_isolation"];
    locations.onValue(path, message, "warning");
  }
}

const LOGIN_KEYS = ["user", "password", "token"] as const;

function checkUrls(remote: LeafRemoteSettings, path: Path, locations: Locations): void {
  const one = [...path, "url"];
  const many = [...path, "urls"];
  const isEmpty = remote.urls?.length === 0 && locations.isMissing([...many, 0]);
  if (locations.isMissing(one) && (locations.isMissing(many) || isEmpty)) {
    locations.onValue(many, 'a remote needs a URL; write urls: ["nats://host:7422"]');
  }
  const urls = leafUrlsOf(remote);
  const written = remote.urls === undefined ? one : many;
  if (urls.some(isWebSocket) && !urls.every(isWebSocket)) {
    locations.onValue(
      written,
      "WebSocket URLs (ws://, wss://) and other URLs cannot be combined in one remote",
    );
  }
  const seen = new Set<string>();
  for (const { host, port } of urls) {
    const address = `${host.toLowerCase()}:${port}`;
    if (seen.has(address)) locations.onValue(written, `${address} is listed twice`, "warning");
    seen.add(address);
  }
}

function checkLogin(
  remote: LeafRemoteSettings,
  path: Path,
  accounts: ReadonlySet<string> | null,
  locations: Locations,
): void {
  checkAccount(remote.account, [...path, "account"], accounts, locations);
  const login = LOGIN_KEYS.filter((key) => locations.isGiven([...path, key]));
  if (login.includes("token") && login.length > 1) {
    locations.onKey([...path, "token"], "cannot be combined with user and password");
  }
  const urls = [...(remote.url ?? []), ...(remote.urls ?? [])];
  if (login[0] !== undefined && urls.length > 0 && urls.every(({ user }) => user !== null)) {
    locations.onKey([...path, login[0]], "without effect: every URL has a login of its own", "warning");
  }
  if (remote.nkey === undefined || remote.credentials === undefined) return;
  locations.onKey([...path, "nkey"], "cannot be combined with credentials");
}

function checkFolder(
  { credentials, account, remote_account, inspect }: LeafRemoteSettings,
  path: Path,
  locations: Locations,
): void {
  if (!isCredentialsFolder(credentials)) return;
  const refuse = (key: string, remedy: string): void =>
    locations.onKey([...path, key], `cannot be combined with a folder of credentials; ${remedy}`);
  if (account !== undefined) refuse("account", "remove it: each file in the folder names its account");
  if (remote_account !== undefined) refuse("remote_account", "add a separate remote for that account");
  if (inspect) refuse("inspect", "add a separate remote, with a file outside the folder");
}

function checkTransport(remote: LeafRemoteSettings, path: Path, locations: Locations): void {
  const urls = leafUrlsOf(remote);
  const { tls, compression } = remote;
  if (tls !== undefined) checkCiphers(tls, [...path, "tls"], locations);
  if (tls?.insecure) {
    locations.onValue([...path, "tls", "insecure"], "the hub's certificate is not verified", "warning");
  }
  if (urls.length === 0) return;
  if (!urls.some(isWebSocket)) {
    const message = "without effect: no URL is ws:// or wss://";
    if (remote.ws_compression) locations.onKey([...path, "ws_compression"], message, "warning");
    return;
  }
  const mode = typeof compression === "object" ? compression.mode : compression;
  if (mode === undefined || mode === "off" || mode === "not supported") return;
  const message = "without effect over WebSocket; write ws_compression: true";
  locations.onKey([...path, "compression"], message, "warning");
}

function checkProxy(proxy: ProxySettings | undefined, path: Path, locations: Locations): void {
  if (proxy?.tls === undefined) return;
  const here = [...path, "proxy"];
  checkCiphers(proxy.tls, [...here, "tls"], locations);
  if (proxy.url === undefined || isSecure(proxy.url)) return;
  locations.onKey([...here, "tls"], "needs a proxy whose URL is https://");
}

/**
 * Returns every URL of a remote, `url` first. URLs without credentials get the remote's `user` and
 * `password`, or its `token`.
 */
export function leafUrlsOf({ url, urls, user, password, token }: LeafRemoteSettings): readonly LeafUrl[] {
  const login = { user: user ?? token ?? null, password: password ?? null };
  return [...(url ?? []), ...(urls ?? [])].map((each) => (each.user === null ? { ...each, ...login } : each));
}

/** The keys of `leafnodes` that apply to remotes. */
interface DialSettings {
  readonly dial_timeout: number;
  readonly reconnect: number;
  /** It applies to the remotes with `hub: true`, which are leaf nodes of this server. */
  readonly isolate_leafnode_interest: boolean;
}

/** Builds the options for one hub connection. Credentials and certificates are still file names here. */
export function buildRemote(leaf: DialSettings, remote: LeafRemoteSettings, index: number) {
  const { tls } = remote;
  const urls = leafUrlsOf(remote);
  const dialTimeoutMillis = remote.dial_timeout ?? leaf.dial_timeout;
  return {
    index,
    urls,
    account: remote.inspect ? "" : (remote.account ?? GLOBAL_ACCOUNT),
    remoteAccount: remote.remote_account ?? null,
    credentialsFile: remote.credentials ?? null,
    nkeySeed: remote.nkey ?? null,
    denyImports: listOf(remote.deny_imports),
    denyExports: listOf(remote.deny_exports),
    inspect: remote.inspect,
    hub: remote.hub,
    isolate: remote.isolate_leafnode_interest || (remote.hub && leaf.isolate_leafnode_interest),
    requestIsolation: remote.request_isolation,
    disabled: remote.disabled,
    noRandomize: remote.no_randomize,
    ignoreDiscovered: remote.ignore_discovered_servers,
    firstInfoTimeoutMillis: remote.first_info_timeout,
    dialTimeoutMillis,
    reconnectMillis: leaf.reconnect,
    compression: compressionOf(remote.compression),
    /** If this is null but the URL or the hub requires TLS, the system's CA certificates are used. */
    tls: tls === undefined ? null : buildTls(tls),
    tlsRequired: tls !== undefined || urls.some(({ scheme }) => scheme === "tls" || scheme === "wss"),
    handshakeFirst: tls !== undefined && tls.handshake_first !== false,
    webSocketCompression: remote.ws_compression,
    proxy: buildProxy(remote.proxy, dialTimeoutMillis),
    proxyTls: remote.proxy?.tls === undefined ? null : buildTls(remote.proxy.tls),
  };
}

function buildProxy(proxy: ProxySettings | undefined, timeoutMillis: number): LeafProxy | null {
  if (proxy?.url === undefined) return null;
  const { url, username = null, password = null, timeout } = proxy;
  return { url, user: username, password, timeoutMillis: timeout ?? timeoutMillis };
}
