// Parses and compares the URLs of hubs, both configured and announced.

import { decoded } from "../../connection/dialing/server-url.ts";
import type { LeafUrl } from "../../connection/dialing/targets.ts";
import type { LeafRemoteOptions } from "./options.ts";

/** Returns a key that is the same for every spelling of a host and port. */
export function leafUrlKey({ host, port }: LeafUrl): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host.toLowerCase()}:${port}`;
}

/** The default port of every scheme: nats-server uses it for ws:// and wss:// too. */
const DEFAULT_PORT = 7422;
const PORT_MAX = 65_535;

/** Returns the scheme of a URL. As in nats-server, any scheme other than tls, ws and wss, such as nats-leaf,
 *  is treated as nats. */
export function leafSchemeOf(written: string): LeafUrl["scheme"] {
  const scheme = written.toLowerCase();
  return scheme === "tls" || scheme === "ws" || scheme === "wss" ? scheme : "nats";
}

/** Maximum length in characters. Longer URLs are refused without parsing, because hubs can announce
 *  anything. */
const URL_LENGTH_MAX = 4_096;

/** Captures the scheme, the user and password (up to the last @), the host, the port and the path. */
const URL_PARTS =
  /^([a-z][a-z\d+.-]*):\/\/(?:([^/?#]*)@)?(\[[0-9a-f:.]+\]|[a-z0-9_-][\w.-]*)(?::(\d{0,5}))?((?:\/[^?#@]*)?)$/i;

/** Parses `scheme://user:password@host:port/path`; null if it is invalid. An @ in a password needs no escape.
 *  Percent escapes in user and password are decoded; invalid ones are kept as they are. */
export function parseLeafUrl(text: string): LeafUrl | null {
  const trimmed = text.trim();
  if (trimmed.length > URL_LENGTH_MAX || /[\s\u0000-\u001f\u007f]/.test(trimmed)) return null;
  const parts = URL_PARTS.exec(trimmed);
  if (parts === null) return null;
  const [, name, login, place, digits, path] = parts;
  const scheme = leafSchemeOf(name!);
  const host = hostOf(place!);
  const port = digits === undefined || digits === "" ? DEFAULT_PORT : Number(digits);
  if (host === null || port < 1 || port > PORT_MAX) return null;
  const webPath = scheme === "ws" || scheme === "wss" ? webPathOf(path!) : "";
  return { scheme, host, port, path: webPath, ...loginOf(login) };
}

/** Returns the host, without the brackets of an IPv6 address; null if that address is invalid. */
function hostOf(place: string): string | null {
  if (!place.startsWith("[")) return place;
  const url = URL.parse(`http://${place}`);
  return url === null ? null : url.hostname.slice(1, -1);
}

/** Returns the path without doubled or trailing slashes, which a nats-server would answer with a redirect,
 *  and without `/leafnode`, which is appended when dialing. */
function webPathOf(path: string): string {
  const stripped = path.replace(/\/+/g, "/").replace(/\/$/, "");
  return stripped.endsWith("/leafnode") ? stripped.slice(0, -"/leafnode".length) : stripped;
}

function loginOf(login: string | undefined): Pick<LeafUrl, "user" | "password"> {
  if (login === undefined || login === "") return { user: null, password: null };
  const colon = login.indexOf(":");
  if (colon < 0) return { user: decoded(login), password: null };
  return { user: decoded(login.slice(0, colon)), password: decoded(login.slice(colon + 1)) };
}

/** Returns the scheme for the URLs that a hub announces. Our configuration decides whether they use TLS and
 *  WebSocket, so that a hub cannot turn off TLS. */
export function schemeOf({ urls, tlsRequired }: LeafRemoteOptions): LeafUrl["scheme"] {
  const secure = tlsRequired || urls.some(({ scheme }) => scheme === "tls" || scheme === "wss");
  if (urls[0]!.scheme.startsWith("ws")) return secure ? "wss" : "ws";
  return secure ? "tls" : "nats";
}

/** Returns the URL with credentials. If it has none, it gets those of the first configured URL with a
 *  user. */
export function withCredentials(url: LeafUrl, { urls }: LeafRemoteOptions): LeafUrl {
  if (url.user !== null || url.password !== null) return url;
  const known = urls.find(({ user }) => user !== null);
  return known === undefined ? url : { ...url, user: known.user, password: known.password };
}
