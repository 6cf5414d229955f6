// Parses the listen addresses, advertised addresses and URLs in a configuration.

import type { LeafUrl } from "../../connection/dialing/targets.ts";
import { withoutBrackets } from "../../lib/host-name.ts";
import { leafSchemeOf, parseLeafUrl as readLeafUrl } from "../../router/leaf/leaf-url.ts";

/** A listen address as parsed. `host` is null if it was omitted. Port 0, written as -1, means any free
 *  port. */
export interface ListenAddress {
  readonly host: string | null;
  readonly port: number;
}

/** A listen address with defaults applied. */
export interface BoundAddress {
  readonly host: string;
  readonly port: number;
}

/** The address that peers are asked to dial. If `port` is null, the listener's port is used. */
export interface AdvertisedAddress {
  readonly host: string;
  readonly port: number | null;
}

/** A parsed URL of a remote gateway; user and password are percent-decoded. */
export interface WrittenGatewayUrl {
  readonly scheme: "nats" | "tls";
  readonly host: string;
  readonly port: number;
  readonly user: string | null;
  readonly password: string | null;
}

/** A parsed value, or why the text is invalid. In a diagnostic, `problem` is printed after the key. */
export type Parsed<T> = { readonly value: T } | { readonly problem: string };

/** Formats `host:port` as in a URL. Port 0 is omitted. */
export function formatAddress({ host, port }: BoundAddress): string {
  const shown = host.includes(":") ? `[${host}]` : host;
  return port === 0 ? shown : `${shown}:${port}`;
}

const PORT_MAX = 65_535;

/** The conventional gateway port. nats-server has no default here and requires a port. */
export const GATEWAY_PORT = 7222;

/** The conventional port for routes. */
const ROUTE_PORT = 6222;

/**
 * The message for an invalid port. Port 0 is rejected because nats-server reads it as "default" for some keys
 * and as "off" for others.
 */
export const PORT_PROBLEM = `a port must be between 1 and ${PORT_MAX}, or -1 for a free port`;

/** Converts a configured port to the port to bind, or returns null if it is invalid. "Any free port" is -1 in
 *  the configuration and 0 in the result. */
export function portToBind(value: number): number | null {
  if (value === -1) return 0;
  return Number.isInteger(value) && value >= 1 && value <= PORT_MAX ? value : null;
}

/** Parses `4222`, `host:4222`, `:4222` or `[::1]:4222`, like nats-server's parseListen. */
export function parseListen(value: string | number): Parsed<ListenAddress> {
  if (typeof value === "number") return withPort(null, value);
  const parts = splitHostPort(value.trim());
  if (parts === null) return { problem: "expected a port or host:port; write 127.0.0.1:4222" };
  if (!/^-?\d+$/.test(parts.port))
    return { problem: "expected a number after the last colon; write host:4222" };
  return withPort(parts.host === "" ? null : parts.host, Number(parts.port));
}

function withPort(host: string | null, port: number): Parsed<ListenAddress> {
  const bound = portToBind(port);
  if (bound === null) return { problem: `${PORT_PROBLEM}, not ${port}` };
  return { value: { host, port: bound } };
}

/** Parses `host` or `host:port`; an IPv6 address needs brackets when a port follows. */
export function parseAdvertise(text: string): Parsed<AdvertisedAddress> {
  const trimmed = text.trim();
  const parts = splitHostPort(trimmed) ?? { host: withoutBrackets(trimmed), port: "" };
  if (parts.host === "" || !isHost(parts.host)) return { problem: "expected host or host:port" };
  if (parts.port === "") return { value: { host: parts.host, port: null } };
  const port = /^-?\d+$/.test(parts.port) ? Number(parts.port) : Number.NaN;
  if (port === 0 || port === -1) return { value: { host: parts.host, port: null } };
  if (portToBind(port) === null) return { problem: `the port must be a number between 1 and ${PORT_MAX}` };
  return { value: { host: parts.host, port } };
}

/** Reports whether the text can be a host name or an address; rejects mistakes such as `nats://host`. */
function isHost(text: string): boolean {
  return /^[A-Za-z0-9_.-]+$/.test(text) || /^[0-9A-Fa-f:.]+(%[A-Za-z0-9]+)?$/.test(text);
}

function splitHostPort(text: string): { host: string; port: string } | null {
  const match = /^\[([^\]]*)\]:([^:]*)$/.exec(text) ?? /^([^:[\]]*):([^:]*)$/.exec(text);
  if (match === null) return null;
  const host = match[1]!;
  return host === "" || isHost(host) ? { host, port: match[2]! } : null;
}

const SCHEME = /^([a-z][a-z\d+.-]*):\/\//i;

/** The differences between gateway URLs and route URLs. */
interface UrlKind {
  readonly what: "gateway" | "route";
  /** The scheme that error messages suggest. As in nats-server, any scheme is accepted, and only tls:// has
   *  an effect. */
  readonly usual: string;
  readonly port: number;
}

const GATEWAY: UrlKind = {
  what: "gateway",
  usual: "nats://",
  port: GATEWAY_PORT,
};

const ROUTE: UrlKind = {
  what: "route",
  usual: "nats-route://",
  port: ROUTE_PORT,
};

/** Parses `nats://user:password@host:7222`. */
export function parseGatewayUrl(text: string): Parsed<WrittenGatewayUrl> {
  return parseServerUrl(text, GATEWAY);
}

/** Parses `nats-route://user:password@host:6222`. */
export function parseRouteUrl(text: string): Parsed<WrittenGatewayUrl> {
  return parseServerUrl(text, ROUTE);
}

/**
 * The error message never contains the text, which may hold a password. A URL without a port gets the
 * conventional port, 7222 or 6222. nats-server also accepts such a URL, but then fails on every dial.
 */
function parseServerUrl(text: string, kind: UrlKind): Parsed<WrittenGatewayUrl> {
  const example = `${kind.usual}host:${kind.port}`;
  const trimmed = text.trim();
  const written = SCHEME.exec(trimmed)?.[1];
  if (written === undefined) return { problem: `a URL needs a scheme; write ${example}` };
  const scheme = written.toLowerCase() === "tls" ? "tls" : "nats";
  // Parse as nats://, because the URL class drops the default port of a scheme that it knows.
  const url = URL.parse(`nats${trimmed.slice(written.length)}`);
  if (url === null) return { problem: NOT_A_URL };
  if (url.hostname === "") return { problem: `the URL has no host; write ${example}` };
  if (!["", "/"].includes(url.pathname) || url.search !== "" || url.hash !== "") {
    const problem = `a ${kind.what} URL ends after the port; percent-encode special characters in a password`;
    return { problem };
  }
  const port = url.port === "" ? kind.port : Number(url.port);
  if (port === 0) return { problem: `the port must be between 1 and ${PORT_MAX}` };
  return withCredentials(url, scheme, port);
}

function withCredentials(
  url: URL,
  scheme: WrittenGatewayUrl["scheme"],
  port: number,
): Parsed<WrittenGatewayUrl> {
  const host = withoutBrackets(url.hostname);
  if (url.username === "" && url.password === "") {
    return { value: { scheme, host, port, user: null, password: null } };
  }
  if (url.username === "" || url.password === "") {
    return {
      problem:
        "a URL with credentials needs both a user and a password; write nats://user:password@host:7222",
    };
  }
  try {
    const user = decodeURIComponent(url.username);
    return { value: { scheme, host, port, user, password: decodeURIComponent(url.password) } };
  } catch {
    return { problem: NOT_DECODABLE };
  }
}

/** Default port of a leaf node URL, whatever its scheme. Source: nats-server, DEFAULT_LEAFNODE_PORT. */
const LEAF_PORT = 7422;

const NOT_A_URL = "not a URL (special characters in a user or password are percent-encoded)";

const NOT_DECODABLE = "user or password is not percent-encoded correctly (a plain % is %25)";

export function isWebSocket({ scheme }: LeafUrl): boolean {
  return scheme === "ws" || scheme === "wss";
}

/**
 * Parses `nats://user:password@host:7422` or `wss://host:443/base`. A user without a password is a token. The
 * error message never contains the text, which may hold a password.
 */
export function parseLeafUrl(text: string): Parsed<LeafUrl> {
  const trimmed = text.trim();
  const written = SCHEME.exec(trimmed)?.[1];
  if (written === undefined) return { problem: `a URL needs a scheme; write nats://host:${LEAF_PORT}` };
  const scheme = leafSchemeOf(written);
  // Parse as nats://, because the URL class drops port 80 from ws:// URLs, and our default is 7422.
  const url = URL.parse(`nats${trimmed.slice(written.length)}`);
  if (url === null) return { problem: NOT_A_URL };
  if (url.hostname === "") return { problem: `the URL has no host; write ${written}://host:${LEAF_PORT}` };
  const port = url.port === "" ? LEAF_PORT : Number(url.port);
  if (port === 0) return { problem: "the port must be between 1 and 65535" };
  const path = url.pathname.split("/").filter((part) => part !== "");
  const hasMore =
    (scheme !== "ws" && scheme !== "wss" && path.length > 0) || url.search !== "" || url.hash !== "";
  if (hasMore) {
    return { problem: "the URL ends after the port (after the path with ws:// and wss://)" };
  }
  const problem = credentialsProblem(url);
  if (problem !== null) return { problem };
  const value = readLeafUrl(trimmed);
  return value === null ? { problem: NOT_A_URL } : { value };
}

/** Returns what is wrong with the URL's user and password, or null. */
function credentialsProblem({ username, password }: URL): string | null {
  if (username === "" && password !== "") return "a password without a user; write nats://user:password@host";
  try {
    decodeURIComponent(username + password);
    return null;
  } catch {
    return NOT_DECODABLE;
  }
}

/**
 * Parses `http://host:3128` or `https://host:3128`. The proxy's credentials are separate keys, as in
 * nats-server.
 */
export function parseProxyUrl(text: string): Parsed<string> {
  const url = text.includes("://") ? URL.parse(text.trim()) : null;
  if (url === null) return { problem: "not a URL; write http://host:3128" };
  if (url.protocol !== "http:" && url.protocol !== "https:") {
    return { problem: "the URL of a proxy starts with http:// or https://" };
  }
  if (url.username !== "" || url.password !== "") {
    return { problem: "a proxy URL cannot contain a user or password; write username: NAME" };
  }
  if (url.pathname !== "/" || url.search !== "" || url.hash !== "") {
    return { problem: "the URL of a proxy ends after the port; write http://host:3128" };
  }
  const usual = isSecure(url.href) ? 443 : 80;
  return { value: `${url.protocol}//${url.hostname}:${url.port === "" ? usual : url.port}` };
}

/** Reports whether the connection to the proxy uses TLS. */
export function isSecure(proxyUrl: string): boolean {
  return proxyUrl.startsWith("https:");
}

/**
 * Parses an origin such as `https://app.example.org`, in the form of an Origin header: without the default
 * port.
 */
export function parseOrigin(text: string): Parsed<string> {
  const url = URL.parse(text.trim());
  if (url === null || (url.protocol !== "http:" && url.protocol !== "https:")) {
    return { problem: "an origin is a URL with http:// or https://; write https://app.example.org" };
  }
  return { value: url.origin };
}
