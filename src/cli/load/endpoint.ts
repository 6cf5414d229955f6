// Opens a client connection to any NATS server, with the login and TLS settings of the `nats` command.

import {
  type Authenticator,
  connect,
  credsAuthenticator,
  errors,
  jwtAuthenticator,
  type Msg,
  type NatsConnection,
  nkeyAuthenticator,
  tokenAuthenticator,
  usernamePasswordAuthenticator,
  wsconnect,
} from "@nats-io/transport-node";
import { readBytes } from "../../config/load.ts";
import { ConfigurationError } from "../../config/schema/diagnostic.ts";
import { textOf } from "../../lib/bytes.ts";
import type { ClientLogin } from "../client-login.ts";

/** One end of a load test. */
export interface LoadEnd {
  readonly flag: "from" | "to";
  /** The servers, in the order in which they are tried. */
  readonly urls: readonly string[];
  readonly login: ClientLogin;
}

export interface Endpoint {
  /** The endpoint's URL without credentials, for output and error messages. */
  readonly name: string;
  readonly connection: NatsConnection;
  /** Rejects when the server denies a subject or ends the connection. */
  readonly failure: Promise<never>;
  /** Each reconnect appends the server's name, and the time according to `performance.now`. */
  readonly reconnects: { readonly server: string; readonly at: number }[];
}

/**
 * With fallbacks, a silent server is given up within seconds instead of minutes. The client library may dial
 * that server again, so the timeout adds to the gap. The gateway box tutorial recommends these values.
 */
const FAILOVER = { noRandomize: true, pingInterval: 2000, timeout: 2000 };

/**
 * Connects to one end, whose URLs have the form `[scheme://][user:password@]host[:port]`. With several URLs,
 * it redials them for up to 20 s if the connection is lost. Credentials in the URL override those of the
 * flags. Throws an Error that names the endpoint, the cause and the flags to check.
 */
export async function openEnd(
  { flag, urls, login: flags }: LoadEnd,
  timeoutMillis: number,
): Promise<Endpoint> {
  const [url, fallbacks] = [urlOf(urls[0]!), urls.slice(1).map(urlOf)];
  if (
    fallbacks.some((other) =>
      (["protocol", "username", "password"] as const).some((key) => other[key] !== url[key]),
    )
  ) {
    throw new Error("the URLs in a list must all have the same scheme and credentials");
  }
  const name = nameOf(url);
  const isWebSocket = url.protocol.startsWith("ws");
  // The client library would ignore them, and so trust other authorities, or send the login in plain text.
  if (isWebSocket && (flags.tlsca ?? flags.tlscert ?? flags.tlskey ?? flags.tlsfirst) !== undefined) {
    throw new Error(
      `the TLS options are not supported for ${name}; use the server's client port with tls://, ` +
        "or remove them from the command and the environment",
    );
  }
  try {
    const [user, password] = [url.username, url.password].map(decodeURIComponent);
    const options = {
      servers: [url, ...fallbacks].map(nameOf),
      name: "isthmus bench",
      authenticator: authenticatorsOf(user ? { user, ...(password ? { password } : {}) } : flags),
      timeout: timeoutMillis,
      reconnect: fallbacks.length > 0,
      ...(fallbacks.length === 0 ? {} : FAILOVER),
      ignoreClusterUpdates: true,
    };
    const connection = isWebSocket
      ? await wsconnect(options)
      : await connect({ ...options, ...tlsOf(flags, url.protocol === "tls:") });
    const reconnects: Endpoint["reconnects"] = [];
    const failure = failureOf({ name, connection, reconnects });
    failure.catch(() => {});
    return { name, connection, failure, reconnects };
  } catch (error) {
    throw new Error(connectProblem(name, error, flag));
  }
}

/**
 * Returns the header block of a message as it was sent; it is empty if there is none. Use this instead of
 * `Msg.headers`, which throws on names that nats-server passes, such as one with a space, and thereby ends
 * the connection. The client library has no public way to read these bytes.
 */
export function rawHeaderOf(message: Msg): Uint8Array {
  const { _rdata: whole = message.data } = message as Msg & { readonly _rdata?: Uint8Array };
  return whole.subarray(0, whole.length - message.data.length);
}

function urlOf(address: string): URL {
  const url = URL.parse(address.includes("://") ? address : `nats://${address}`);
  if (url === null || !/^(?:nats|tls|wss?):$/.test(url.protocol)) {
    throw new Error("invalid URL; use nats://host:port, or the scheme tls://, ws:// or wss://");
  }
  // An @ after the host means that the password has an unescaped / ? or #. Refuse the URL, because a part of
  // the password would be printed as the host or the path.
  if (`${url.pathname}${url.search}${url.hash}`.includes("@")) {
    throw new Error("invalid URL; escape / ? # in a password as %2F %3F %23");
  }
  // This may be a list, whose first login would be sent to the last server.
  if (/@.*,.*@/.test(address)) {
    throw new Error(
      "invalid URL; begin each URL of a list with its scheme, and escape @ in a password as %40",
    );
  }
  return url;
}

function nameOf({ protocol, host, pathname }: URL): string {
  return `${protocol}//${host}${pathname === "/" ? "" : pathname}`;
}

function authenticatorsOf({ user, password, token, creds, nkey, jwt, seed }: ClientLogin): Authenticator[] {
  const seedOf = (text: string): Uint8Array => Buffer.from(/SU[A-Z2-7]{56}/.exec(text)?.[0] ?? text);
  const key = nkey === undefined ? seed : textOf(readBytes(nkey));
  const all: Authenticator[] = [];
  if (creds !== undefined) all.push(credsAuthenticator(readBytes(creds)));
  if (key !== undefined) {
    all.push(jwt === undefined ? nkeyAuthenticator(seedOf(key)) : jwtAuthenticator(jwt, seedOf(key)));
  }
  if (user !== undefined && password !== undefined) all.push(usernamePasswordAuthenticator(user, password));
  // As in the `nats` command, a user without a password is treated as a token.
  else if ((token ?? user) !== undefined) all.push(tokenAuthenticator((token ?? user)!));
  return all;
}

function tlsOf({ tlscert, tlskey, tlsca, tlsfirst }: ClientLogin, isRequired: boolean): { tls?: object } {
  const tls = {
    ...(tlscert === undefined ? {} : { cert: textOf(readBytes(tlscert)) }),
    ...(tlskey === undefined ? {} : { key: textOf(readBytes(tlskey)) }),
    ...(tlsca === undefined ? {} : { ca: textOf(readBytes(tlsca)) }),
    ...(tlsfirst === "true" ? { handshakeFirst: true } : {}),
  };
  return isRequired || Object.keys(tls).length > 0 ? { tls } : {};
}

function connectProblem(name: string, error: unknown, flag: LoadEnd["flag"]): string {
  const { message = "connection closed", code = "" } = (error ?? {}) as { message?: string; code?: string };
  if (error instanceof errors.AuthorizationError || error instanceof errors.UserAuthenticationExpiredError) {
    return `${name} refused the login (${message}); check --user and --password, --token, --creds or --nkey`;
  }
  if (error instanceof ConfigurationError) return `cannot read a file for ${name}: ${message}`;
  if (message === "server does not support 'tls'") {
    if (name.startsWith("tls:")) return `${name} does not offer TLS; check the port, or use nats://`;
    return (
      `${name} does not offer TLS; to use TLS only for the other server, write its options as in ` +
      `--${flag === "to" ? "from" : "to"}-tlsca, because --tlsca, --tlscert, --tlskey, --tlsfirst and their ` +
      "environment variables apply to both"
    );
  }
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID") {
    return `TLS with ${name} failed (${message}); the URL's host must be a name or address in the server's certificate`;
  }
  const tls = `--${flag}-tls`;
  if (/cert|tls|ssl/i.test(`${code} ${message}`)) {
    return `TLS with ${name} failed (${message}); check ${tls}ca, ${tls}cert, ${tls}key and ${tls}first`;
  }
  // These are the client library's words for a connection that ends without an error.
  if (message.includes("node provided an undefined error")) {
    return (
      `${name} closed the connection during the handshake; check that this is a client port and not a ` +
      `gateway port, and whether the server needs ${tls}first`
    );
  }
  return `cannot connect to ${name} (${message}); check that this is a NATS server's client port`;
}

async function failureOf({ name, connection, reconnects }: Omit<Endpoint, "failure">): Promise<never> {
  // Over WebSocket, the client library reports a reconnect once more for each attempt that failed.
  let isDisconnected = false;
  for await (const status of connection.status()) {
    if (status.type === "disconnect") isDisconnected = true;
    if (status.type === "reconnect" && isDisconnected) {
      isDisconnected = false;
      reconnects.push({ server: connection.info?.server_name ?? status.server, at: performance.now() });
    }
    if (status.type !== "error" || !(status.error instanceof errors.PermissionViolationError)) continue;
    const { operation, subject } = status.error;
    throw new Error(
      `${name} does not allow this user to ${operation === "publish" ? "publish" : "subscribe"} to ` +
        `${subject}; allow it, or choose other subjects with --subject and --inbox-prefix`,
    );
  }
  const error = await connection.closed();
  throw new Error(`${name} closed the connection${error ? ` (${error.message})` : ""}; see its log`);
}
