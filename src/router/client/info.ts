// Builds the INFO line for clients, and decides when to send later ones. Source: client-and-auth.md §1.2.

import type { SessionTransport } from "../../connection/session/transport.ts";
import { jsonOf } from "../../lib/json.ts";
import type { Connect } from "../../protocol/connect.ts";
import type { ClientOptions, ClientTlsOptions } from "./options.ts";
import type { ClientSession } from "./session.ts";

export function clientInfoLine(
  options: ClientOptions,
  { id, remote, transport, limits }: ClientSession,
  more: object,
): string {
  const document = {
    server_id: options.serverId,
    server_name: options.serverName,
    version: options.version,
    proto: 1,
    go: "",
    host: options.host,
    port: options.port,
    headers: true,
    ...(options.authRequired ? { auth_required: true } : {}),
    ...tlsInfo(options.tls ?? null, transport),
    max_payload: limits.payloadMax,
    client_id: id,
    client_ip: remote.ip,
    cluster: options.cluster || undefined,
    domain: options.domain,
    ...(options.connectUrls.length === 0 ? {} : { connect_urls: options.connectUrls }),
    ...more,
  };
  return `INFO ${jsonOf(document)} \r\n`;
}

/** Returns why the server cannot support a CONNECT; null if it can. */
export function unsupported({ protocol, noResponders, headers }: Connect): string | null {
  if (protocol !== 0 && protocol !== 1) return "invalid client protocol";
  return noResponders && !headers ? "no responders requires headers support" : null;
}

/** Sends INFOs after the first one: only to clients whose protocol supports that, and not before their first
 *  PING was answered. Source: client-and-auth.md §1.2. */
export class AsyncInfo {
  #isSupported = false;
  #isDue = false;
  #more: object = {};

  /** `send` writes an INFO with the given additional fields. */
  constructor(readonly send: (more: object) => void) {}

  /** Call it when CONNECT arrives, with the client's protocol version. */
  connected(protocol: number): void {
    this.#isSupported = protocol === 1;
    this.#isDue = true;
  }

  /** Call after answering the client's PING. The first call after CONNECT sends an INFO, if the client's
   *  protocol supports that. `client` returns the INFO fields that describe this client. */
  pinged(client: () => object): void {
    if (!this.#isDue) return;
    this.#isDue = false;
    if (this.#isSupported) this.send({ ...client(), ...this.#more });
  }

  /** Sends an INFO because the server's fields have changed, if the client's protocol supports that. Before
   *  the client's first PING is answered, `more` is only stored for the INFO that pinged() sends. */
  changed(more: object): void {
    this.#more = more;
    if (this.#isSupported && !this.#isDue) this.send(more);
  }
}

/** The log message for a TLS handshake on a plaintext port. It replaces a parse error that would quote the
 *  handshake's binary data. */
export const UNEXPECTED_TLS = "TLS handshake on a port without TLS";

/** The first byte of a TLS handshake; no verb begins with it. */
const HANDSHAKE_RECORD = 0x16;

export function isTlsHandshake(chunk: Uint8Array): boolean {
  return chunk[0] === HANDSHAKE_RECORD;
}

/** Returns the TLS fields of INFO. As in nats-server, a secure WebSocket gets both tls_required and
 *  tls_available. */
function tlsInfo(tls: ClientTlsOptions | null, { secure, webSocket }: SessionTransport): object {
  const isRequired = webSocket ? secure : tls !== null && (!tls.allowClear || secure);
  const isAvailable = webSocket ? secure : tls?.allowClear === true;
  return {
    ...(isRequired ? { tls_required: true } : {}),
    ...(tls?.verify ? { tls_verify: true } : {}),
    ...(isAvailable ? { tls_available: true } : {}),
  };
}
