// The `proxy` of a leaf node remote: an HTTP proxy on the way to the hub.

import type { LeafProxy } from "../../connection/dialing/targets.ts";
import { isSecure, type Parsed, parseProxyUrl } from "../schema/address.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import { duration, secret, text } from "../schema/kinds.ts";
import { block, key, scalar, type ValueOf } from "../schema/schema.ts";
import { callerTls, TIME, UNSUPPORTED_CALLER_TLS } from "./tls.ts";
import { CHOICES, checkChoices } from "./tls-choices.ts";

function proxyUrl() {
  const note = { wants: "the URL of a proxy", example: "http://host:3128", secret: "in URL" } as const;
  return scalar(["string"], note, (value): Parsed<string> => parseProxyUrl(value));
}

const PROXY_TLS = block(
  { ...callerTls("proxy"), ...TIME, ...CHOICES },
  {
    ...UNSUPPORTED_CALLER_TLS,
    pinned_certs: { what: "pinned_certs for a proxy (nats-server has none either)" },
  },
);

export const WAIT = { min: 1, max: 3_600_000 };

export const PROXY = block({
  url: key(proxyUrl(), "URL of the proxy: http://host:port or https://host:port. Required.", {
    required: "a proxy needs a URL; write url: http://host:3128",
  }),
  username: key(text("a user name", "proxy"), "User name for the proxy.", { needs: "password" }),
  password: key(secret("a password in quotes"), "Password for the proxy.", { needs: "username" }),
  timeout: key(duration(WAIT), "Time limit for the proxy to connect to the hub (default: dial_timeout)."),
  tls: key(PROXY_TLS, "TLS settings for a proxy with an https:// URL."),
});

type ProxySettings = ValueOf<typeof PROXY>;

export function checkProxy(proxy: ProxySettings | undefined, path: Path, locations: Locations): void {
  if (proxy?.tls === undefined) return;
  const here = [...path, "proxy"];
  checkChoices(proxy.tls, [...here, "tls"], locations);
  if (proxy.url === undefined || isSecure(proxy.url)) return;
  locations.onKey([...here, "tls"], "needs a proxy whose URL is https://");
}

export function buildProxy(proxy: ProxySettings | undefined, timeoutMillis: number): LeafProxy | null {
  if (proxy?.url === undefined) return null;
  const { url, username = null, password = null, timeout } = proxy;
  return { url, user: username, password, timeoutMillis: timeout ?? timeoutMillis };
}
