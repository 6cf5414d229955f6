// Requests a connection through an HTTP proxy and reads its response. Source: leafnode.md §16.

import { withoutBrackets } from "../../lib/host-name.ts";
import { authority } from "../../lib/system-error.ts";
import type { LeafProxy } from "../dialing/targets.ts";

/** Address of a proxy, read from its URL. */
export interface ProxyAddress {
  readonly isSecure: boolean;
  readonly host: string;
  readonly port: number;
}

/** The proxy's response. `rest` holds the bytes that follow it, which come from the hub. */
export interface ProxyAnswer {
  /** Why the proxy refused; null if the connection is open. */
  readonly refusal: string | null;
  readonly rest: Uint8Array;
}

/** Maximum bytes of a response head. */
const HEAD_BYTES_MAX = 16_384;

const NOTHING = new Uint8Array(0);

/** Returns the proxy's address, or the reason why its URL is invalid. */
export function proxyAddress({ url }: LeafProxy): ProxyAddress | string {
  const parsed = URL.parse(url);
  if (parsed === null || parsed.hostname === "") return `invalid proxy url "${url}"`;
  const { protocol, hostname, port } = parsed;
  if (protocol !== "http:" && protocol !== "https:")
    return `proxy url scheme must be http or https: "${url}"`;
  const isSecure = protocol === "https:";
  const host = withoutBrackets(hostname);
  return { isSecure, host, port: port === "" ? (isSecure ? 443 : 80) : Number(port) };
}

/** Returns the value of the Proxy-Authorization header, or null if no user is configured. */
export function basicAuthorization({ user, password }: LeafProxy): string | null {
  return user === null ? null : `Basic ${Buffer.from(`${user}:${password ?? ""}`).toString("base64")}`;
}

export function connectRequest(proxy: LeafProxy, host: string, port: number): string {
  const target = authority(host, port);
  const authorization = basicAuthorization(proxy);
  const credentials = authorization === null ? "" : `Proxy-Authorization: ${authorization}\r\n`;
  return `CONNECT ${target} HTTP/1.1\r\nHost: ${target}\r\n${credentials}\r\n`;
}

/** Parses the response from chunks of any size. */
export class ProxyReply {
  #head = "";

  /** Adds a chunk. Returns null while the response is incomplete. */
  feed(chunk: Uint8Array): ProxyAnswer | null {
    const before = this.#head.length;
    const text = this.#head + Buffer.from(chunk).toString("latin1");
    const end = text.indexOf("\r\n\r\n", Math.max(0, before - 3));
    if (end < 0 ? text.length > HEAD_BYTES_MAX : end > HEAD_BYTES_MAX) return refused("response is too long");
    this.#head = text;
    if (end < 0) return null;
    const [, status, reason] = /^HTTP\/1\.[01] (\d{3}) ?([^\r\n]*)/.exec(text) ?? [];
    if (status === undefined) return refused("response is not HTTP");
    if (status !== "200") return refused(`${status} ${reason}`.trimEnd());
    return { refusal: null, rest: chunk.subarray(end + 4 - before) };
  }
}

function refused(why: string): ProxyAnswer {
  return { refusal: `proxy CONNECT failed: ${why}`, rest: NOTHING };
}
