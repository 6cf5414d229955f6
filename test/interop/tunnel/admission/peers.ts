// Played gateways that try to log in at a server, or wait for it to dial them.

import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { connect as connectTls, createServer as createTlsServer } from "node:tls";
import type { JsonObject, Member } from "../../../lab/member.ts";
import { freePort } from "../../../lab/ports.ts";
import { connectLine, infoLine, type RawIdentity } from "../../../lab/raw/raw-gateway.ts";
import { until, within } from "../../../lab/wait.ts";

export interface Peer extends RawIdentity {
  /** The address that the peer dials. */
  readonly host?: string;
  /** Absent: no TLS. An empty block: TLS without a certificate. */
  readonly tls?: JsonObject;
  /** The only curve that the peer offers for the key exchange, as OpenSSL names it. */
  readonly curve?: string;
}

function tlsOptionsOf({ tls, curve }: Peer) {
  const read = (key: string) => (tls?.[key] === undefined ? undefined : readFileSync(`${tls[key]}`));
  return { cert: read("cert_file"), key: read("key_file"), ecdhCurve: curve, rejectUnauthorized: false };
}

/** Returns whether the peer's PING is answered after its login, and the certificate that it was shown. */
export async function logIn(port: number, peer: Peer) {
  const { host = "127.0.0.1" } = peer;
  const secure = peer.tls && connectTls({ host, port, ...tlsOptionsOf(peer) });
  const socket = secure ?? connect(port, host);
  const { promise, resolve } = Promise.withResolvers<boolean>();
  let [text, shown] = ["", ""];
  socket.on("data", (chunk) => {
    if (text === "") socket.write(`${connectLine(peer)}${infoLine(peer)}PING\r\n`);
    shown ||= secure?.getPeerCertificate().fingerprint256 ?? "";
    text += chunk;
    if (text.includes("PONG")) resolve(true);
  });
  for (const event of ["error", "close"]) socket.on(event, () => resolve(false));
  const isAdmitted = await within("the login is decided", promise, 20_000).finally(() => socket.destroy());
  return { isAdmitted, shown };
}

/** A peer that listens as the only server of a region. */
export class PlayedRegion {
  readonly port = freePort();

  constructor(
    readonly name: string,
    private readonly peer: Peer,
  ) {}

  /** Returns true if `dialer` sends its login once it has started, and false if it rejects the handshake. */
  async isTrustedBy(dialer: Member, started: Promise<unknown>): Promise<boolean> {
    let hasLogin = false;
    const greet = (socket: Socket): void => {
      socket.on("error", () => socket.destroy()).write(infoLine({ gateway: this.name }));
      socket.on("data", (chunk) => {
        hasLogin ||= chunk.includes("CONNECT ");
      });
    };
    const listener = this.peer.tls ? createTlsServer(tlsOptionsOf(this.peer), greet) : createServer(greet);
    listener.listen(this.port, "127.0.0.1");
    try {
      await started;
      const refusal = new RegExp(`127.0.0.1:${this.port}\\b.*(handshake error|see gateway.tls)`);
      await until(`${dialer.name} decides on ${this.name}`, () => hasLogin || refusal.test(dialer.log));
      return hasLogin;
    } finally {
      listener.close();
    }
  }
}

export function certificateOf(tls: JsonObject): X509Certificate {
  return new X509Certificate(readFileSync(tls["cert_file"] as string));
}

export function pinOf(tls: JsonObject): string {
  const key = certificateOf(tls).publicKey.export({ type: "spki", format: "der" });
  return new Bun.CryptoHasher("sha256").update(key).digest("hex");
}
