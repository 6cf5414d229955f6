// Generates the configuration file with which a nats-server starts beside its tunnel. The file includes the
// user's nats.conf and then overrides its `gateway` block, since nats-server uses the last block with a name.

import { dirname, relative, resolve } from "node:path";
import { isAddress } from "../../connection/dialing/tls-name.ts";
import { hopAddress, hopUrls } from "../../tunnel/base/loopback.ts";
import type { GatewayConfiguration } from "../blocks/gateway.ts";
import { type BoundAddress, formatAddress, parseListen } from "../schema/address.ts";
import { parseDurationMillis } from "../schema/units.ts";
import type { ClusterFile, ConfKey } from "./cluster-file.ts";

/** Every file that a tunnel generates begins with this text. */
export const OWN_FILE = "# Written by isthmus";

/** The keys of `gateway` that the nats-server applies and the tunnel does not. */
export const SERVER_KEYS = [
  "connect_retries",
  "connect_backoff",
  "write_timeout",
  "ping_interval",
  "ping_max",
];

/** The `gateway` keys that are copied unchanged into the generated file. */
const KEPT_KEYS = [...SERVER_KEYS, "write_deadline"];

/** Reduces logging. While its dials are refused, a nats-server logs two lines per second for each URL, and a
 *  tunnel gives it many URLs. */
const REPORTS_LINE = "reconnect_error_reports: 30\n";

/** The default of `lame_duck_duration`. Unit: milliseconds. */
const LAME_DUCK_MILLIS = 120_000;

export interface ServerFile {
  readonly path: string;
  /** The server's certificate and key for the loopback hop to its tunnel, and the CA for that hop. */
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string;
  /** The address at which other regions reach this host. */
  readonly advertise: BoundAddress;
}

/** Returns the generated file's text. It contains no password, because certificates authenticate the loopback
 *  hop. */
export function serverFileText(conf: ClusterFile, gateway: GatewayConfiguration, file: ServerFile): string {
  const { name, remotes, tunnel, authTimeoutMillis } = gateway;
  const hop = tunnel!.hop!;
  const block = conf.root.keys.find((key) => key.name.toLowerCase() === "gateway")!;
  const [certFile, keyFile, caFile] = [file.certFile, file.keyFile, file.caFile].map((each) =>
    quoted(resolve(each)),
  );
  const timeout = `timeout: ${authTimeoutMillis / 1_000}`;
  // Give each region as many URLs as it has in nats.conf, because a new JetStream cluster derives its
  // expected size from that number. Up to 2.12, nats-server counts the resolved addresses instead, so only
  // URLs with an IP address are replaced by loopback URLs. Dials to the other URLs fail at the TLS handshake,
  // which is harmless, because the server also learns the loopback URLs from the tunnel.
  const entries = remotes
    .filter(({ urls }) => urls.length > 0)
    .map((remote) => {
      const onHop = hopUrls(hop, remote.name, remote.urls.length);
      const urls = remote.urls.map((url, at) =>
        quoted(`nats://${isAddress(url.host) ? onHop[at] : formatAddress(url)}`),
      );
      return `  { name: ${quoted(remote.name)}, urls: [${urls.join(", ")}] }`;
    });
  const lines = [
    `name: ${quoted(name)}`,
    `listen: ${quoted(formatAddress(hopAddress(hop, name)))}`,
    `advertise: ${quoted(formatAddress(file.advertise))}`,
    `authorization { ${timeout} }`,
    `tls { cert_file: ${certFile}, key_file: ${keyFile}, ca_file: ${caFile}, ${timeout} }`,
    ...KEPT_KEYS.flatMap((key) => keptLine(block.get(key))),
    "gateways: [",
    ...entries,
    "]",
  ];
  return `${OWN_FILE} tunnel run at each start. Edit the included file instead.
${includeLine(conf.source.file, file.path)}
${conf.root.get("reconnect_error_reports").exists ? "" : REPORTS_LINE}
${block.name} {
${lines.map((line) => `  ${line}\n`).join("")}}
`;
}

/** Returns the text of the generated file at `path` for a bypass. It includes `natsConf` and overrides
 *  nothing. */
export function bypassFileText(natsConf: string, path: string): string {
  return `${OWN_FILE} tunnel run, which could not start. The server uses plain gateways.
${includeLine(natsConf, path)}
`;
}

/** Extracts the server's address on the loopback hop from the generated file. Returns null for a bypass. */
export function hopAddressIn(text: string): BoundAddress | null {
  const [, host, port] = /^ {2}listen: "([\d.]+):(\d+)"$/m.exec(text) ?? [];
  return host === undefined ? null : { host, port: Number(port) };
}

/** The path must be relative, because nats-server resolves even absolute paths against the including file. */
function includeLine(natsConf: string, path: string): string {
  return `include ${quoted(relative(dirname(resolve(path)), resolve(natsConf)))}`;
}

function keptLine({ name, value, text }: ConfKey): string[] {
  return value === undefined ? [] : [`${name}: ${value.is === "text" ? quoted(text) : text}`];
}

function quoted(text: string): string {
  return `"${text.replaceAll(/["\\]/g, "\\$&")}"`;
}

/** Returns the nats-server's monitoring URL, including its base path, or null if monitoring is disabled. */
export function monitorUrlOf(root: ConfKey): string | null {
  const addressIn = ({ text }: ConfKey) => {
    const parsed = parseListen(/^\d+$/.test(text) ? Number(text) : text);
    return "value" in parsed && parsed.value.port > 0 ? parsed.value : null;
  };
  const plain = addressIn(root.get("http")) ?? addressIn(root.get("http_port", "monitor_port"));
  const address = plain ?? addressIn(root.get("https")) ?? addressIn(root.get("https_port"));
  if (address === null) return null;
  const written = address.host ?? addressIn(root.get("listen"))?.host ?? root.get("host", "net").text;
  const host = ["", "0.0.0.0", "::"].includes(written) ? "127.0.0.1" : written;
  const path = root.get("http_base_path").text.replace(/^\/*/, "/").replace(/\/+$/, "");
  return `${plain === null ? "https" : "http"}://${formatAddress({ host, port: address.port })}${path}`;
}

export function lameDuckMillisOf(root: ConfKey): number {
  return parseDurationMillis(root.get("lame_duck_duration").text) ?? LAME_DUCK_MILLIS;
}
