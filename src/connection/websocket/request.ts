// Decides which HTTP requests may become a WebSocket, and how the others are refused, as nats-server does.

import { requestUrl } from "../../lib/request-url.ts";

/** Origins from which browsers may open a WebSocket. */
export interface OriginRules {
  /** If true, the Origin header must match the requested host. */
  readonly sameOrigin: boolean;
  /** Origins such as "https://example.com". If the list is empty, any origin is allowed. */
  readonly allowedOrigins: readonly string[];
}

export interface HttpRefusal {
  readonly status: number;
  /** The reason, for the log; the client gets only the status. */
  readonly why: string;
}

/** Parses a request head without its last line end; null if it is invalid. */
export function readRequest(head: string, isSecure: boolean): Request | null {
  const [first = "", ...lines] = head.split("\r\n");
  const [, method, path] = /^([A-Z]+) (\/\S*) HTTP\/1\.1$/.exec(first) ?? [];
  if (method === undefined || path === undefined) return null;
  try {
    const headers = new Headers();
    for (const line of lines) {
      const colon = line.indexOf(":");
      headers.append(line.slice(0, colon), line.slice(colon + 1).trim());
    }
    const host = headers.get("host");
    if (host === null) return null;
    return new Request(`${isSecure ? "https" : "http"}://${host}${path}`, { method, headers });
  } catch {
    return null;
  }
}

/** Whether the client offers permessage-deflate. */
export function offersDeflate({ headers }: Request): boolean {
  return /(?:^|,)\s*permessage-deflate\s*(?:[;,]|$)/i.test(headers.get("sec-websocket-extensions") ?? "");
}

/** Returns why the request is refused; null if it may become a WebSocket. */
export function refusalOf(request: Request, rules: OriginRules): HttpRefusal | null {
  const { headers } = request;
  const wrong = (status: number, why: string): HttpRefusal => ({ status, why });
  const names = (header: string, token: string): boolean =>
    (headers.get(header) ?? "")
      .toLowerCase()
      .split(/\s*,\s*/)
      .includes(token);
  if (pathOf(request).startsWith("/mqtt")) return wrong(404, "mqtt websocket endpoint not enabled");
  if (request.method !== "GET") return wrong(405, "request method must be GET");
  if (!names("upgrade", "websocket")) return wrong(400, "invalid value for header 'Upgrade'");
  if (!names("connection", "upgrade")) return wrong(400, "invalid value for header 'Connection'");
  if ((headers.get("sec-websocket-key") ?? "") === "") return wrong(400, "key missing");
  if (headers.get("sec-websocket-version") !== "13") return wrong(400, "invalid version");
  const why = originRefusal(request, rules);
  return why === null ? null : wrong(403, `origin not allowed: ${why}`);
}

/** Whether the request comes from a leaf node, which may use any path that ends in `/leafnode` (leafnode.md
 *  §15). */
export function isLeafRequest(request: Request): boolean {
  return pathOf(request).endsWith("/leafnode");
}

function originRefusal(request: Request, { sameOrigin, allowedOrigins }: OriginRules): string | null {
  if (!sameOrigin && allowedOrigins.length === 0) return null;
  const { headers } = request;
  const text = headers.get("origin") ?? headers.get("sec-websocket-origin") ?? "";
  if (text === "") return null; // Only browsers send an Origin, and only they need this check.
  const origin = URL.parse(text);
  if (origin === null || origin.host === "") return `invalid origin "${text}"`;
  // The same-origin check compares only host and port. The scheme just supplies the default port.
  const asked = URL.parse(request.url);
  if (sameOrigin && hostAndPortOf(origin) !== (asked === null ? "" : hostAndPortOf(asked)))
    return "not same origin";
  if (allowedOrigins.length === 0) return null;
  const isAllowed = allowedOrigins.some((allowed) => {
    const url = URL.parse(allowed);
    return url !== null && url.protocol === origin.protocol && hostAndPortOf(url) === hostAndPortOf(origin);
  });
  return isAllowed ? null : "not in the allowed list";
}

function hostAndPortOf({ hostname, port, protocol }: URL): string {
  return `${hostname}:${port === "" ? (protocol === "https:" ? 443 : 80) : port}`;
}

function pathOf(request: Request): string {
  return requestUrl(request).pathname;
}
