// Writes the control lines of the gateway protocol. Where only the dialer or only the acceptor may send a
// line, its function says so. Source: gateway.md §1.3, §1.4, §2.2.

import { bytesOf, copyBytes, textOf } from "../lib/bytes.ts";
import { jsonOf } from "../lib/json.ts";
import { SERVER_LINE_BYTES } from "../lib/limits.ts";
import { IDENTITIES_FIELD } from "./account-identity.ts";
import { REPORTS_FIELD } from "./report.ts";
import { resumableField } from "./resumable-field.ts";

export const PONG_LINE = bytesOf("PONG\r\n");

/** The fields that describe this server on gateway connections. */
export interface GatewayIdentity {
  readonly serverId: string;
  readonly serverName: string;
  readonly version: string;
  readonly gateway: string;
  readonly host: string;
  readonly port: number;
  /** The host:port, without a scheme, at which remote gateways reach this cluster. */
  readonly url: string;
  readonly maxPayload: number;
  readonly authRequired: boolean;
  readonly tlsRequired: boolean;
}

/** The INFO field that carries a sidecar's heartbeat. See src/router/sidecar/failover/heartbeat.ts. */
export const HEARTBEAT_FIELD = "isthmus_heartbeat";

const line = (word: string, document: object): string => `${word} ${jsonOf(document)}\r\n`;

/** Returns the first INFO, which both sides send. `urls` are those of all servers of this cluster.
 *  `gateway_iom` announces that this server switches every account to interest-only mode on its own. With
 *  `offersResumable`, the acceptor offers a resumable link. With `sendsIdentities`, the dialer announces that
 *  the identities of its accounts follow. */
export function infoLine(
  self: GatewayIdentity,
  offersResumable = false,
  urls: readonly string[] = [self.url],
  sendsIdentities = false,
): string {
  return line("INFO", {
    server_id: self.serverId,
    server_name: self.serverName,
    version: self.version,
    proto: 3, // The peer may send message traces (gateway.md §7.8).
    go: "",
    host: self.host,
    port: self.port,
    headers: true,
    ...(self.authRequired ? { auth_required: true } : {}),
    ...(self.tlsRequired ? { tls_required: true, tls_verify: true } : {}),
    max_payload: self.maxPayload,
    gateway: self.gateway,
    gateway_urls: urls,
    gateway_url: self.url,
    gateway_nrp: true,
    gateway_iom: true,
    [REPORTS_FIELD]: true,
    ...(sendsIdentities ? { [IDENTITIES_FIELD]: true } : {}),
    ...resumableField(offersResumable),
  });
}

/** Dialer only. Returns the CONNECT. With `beginsResumable`, all bytes after this line belong to a resumable
 *  link; use that only if the acceptor offered one. */
export function connectLine(
  self: GatewayIdentity,
  user: string | null,
  password: string | null,
  beginsResumable = false,
): string {
  return line("CONNECT", {
    echo: false,
    verbose: false,
    pedantic: false,
    ...(user === null ? {} : { user, pass: password ?? "" }),
    tls_required: self.tlsRequired,
    headers: false,
    name: self.serverId,
    cluster: "",
    gateway: self.gateway,
    ...resumableField(beginsResumable),
  });
}

const BLANK_INFO = {
  server_id: "",
  server_name: "",
  version: "",
  proto: 0,
  go: "",
  host: "",
  port: 0,
  headers: false,
  max_payload: 0,
};

/** Acceptor only. Returns the INFO that starts (2) or completes (3) an account's switch to interest-only
 *  mode. `gateway` is the name of this gateway. */
export function commandLine(gateway: string, command: 2 | 3, account: string): string {
  const name = bytesOf(account);
  const writer = new CommandWriter(gateway, command);
  const target = new Uint8Array(writer.lineBytes(name));
  return textOf(target, 0, writer.write(name, target, 0));
}

const BASE64 = bytesOf("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/");
const PAD = 0x3d;

/** Writes start or complete commands for many accounts. The JSON is built once for all of them. */
export class CommandWriter {
  readonly #before: Uint8Array;
  readonly #after = bytesOf('"}\r\n');

  constructor(gateway: string, command: 2 | 3) {
    const whole = line("INFO", { ...BLANK_INFO, gateway, gateway_cmd: command, gateway_cmd_payload: "" });
    this.#before = bytesOf(whole.slice(0, -this.#after.length));
  }

  /** Returns the length in bytes of the line for the account `name`. */
  lineBytes(name: Uint8Array): number {
    return this.#before.length + Math.ceil(name.length / 3) * 4 + this.#after.length;
  }

  /** Writes the line to `target` at `at`, where there must be room for lineBytes(). Returns the new end. */
  write(name: Uint8Array, target: Uint8Array, at: number): number {
    let to = copyBytes(this.#before, 0, this.#before.length, target, at);
    const { length } = name;
    for (let i = 0; i < length; i += 3) {
      const bits = (name[i]! << 16) | ((name[i + 1] ?? 0) << 8) | (name[i + 2] ?? 0);
      target[to++] = BASE64[bits >> 18]!;
      target[to++] = BASE64[(bits >> 12) & 63]!;
      target[to++] = i + 1 < length ? BASE64[(bits >> 6) & 63]! : PAD;
      target[to++] = i + 2 < length ? BASE64[bits & 63]! : PAD;
    }
    return copyBytes(this.#after, 0, this.#after.length, target, to);
  }
}

/** Acceptor only. Returns the INFO that announces a third gateway to the dialer, with as many of its URLs as
 *  fit in a line. */
export function gossipLine(serverId: string, gateway: string, urls: readonly string[]): string {
  const info = { ...BLANK_INFO, server_id: serverId, gateway, gateway_urls: urls, gateway_cmd: 1 };
  const said = line("INFO", info);
  const isLong = Buffer.byteLength(said) > SERVER_LINE_BYTES && urls.length > 0;
  return isLong ? gossipLine(serverId, gateway, urls.slice(0, urls.length / 2)) : said;
}

/** Acceptor only. Returns `A- account`. This server never sends A+: switching the account to interest-only
 *  mode also cancels the A-. */
export function accountRemoveLine(account: string): string {
  return `A- ${account}\r\n`;
}
