// Runs TLS in memory for a socket whose first bytes have already been read. A listener that accepts clients
// both with and without TLS must read the first byte to tell them apart, and Bun cannot put that byte back.

import type { X509Certificate } from "node:crypto";
import { Duplex } from "node:stream";
import { TLSSocket } from "node:tls";
import type { Socket } from "bun";
import type { Link } from "../link/link.ts";
import { fdOf, type Transport } from "../link/transport.ts";
import { CLOSED_IN_HANDSHAKE, reasonOf, type SecureSocket, type TlsContext } from "../tls/context.ts";

/** Maximum bytes that may wait for the socket; the rest stays in the output buffer. */
const HELD_BYTES_MAX = 131_072;

/** The first byte of a TLS handshake record. */
export const HANDSHAKE_RECORD = 0x16;

/** Events of the TLS session; either done or failed is called, once. */
export interface MemoryTlsEvents {
  done(peer: SecureSocket): void;
  failed(why: string): void;
  /** Decrypted bytes from the peer. */
  data(chunk: Uint8Array): void;
  /** More bytes can be written again. */
  writable(): void;
}

/** The server side of a TLS session. */
export class MemoryTls implements Transport {
  readonly #secure: TLSSocket;
  readonly #ciphertext: CiphertextStream;
  #isFinished = false;
  readonly #timer: Timer;

  constructor(
    private readonly socket: Socket<Link>,
    context: TlsContext,
    private readonly events: MemoryTlsEvents,
  ) {
    this.#ciphertext = new CiphertextStream(socket);
    this.#timer = setTimeout(() => this.#finish("i/o timeout"), context.timeoutMillis);
    this.#secure = new TLSSocket(this.#ciphertext as never, context.nodeServer);
    this.#secure.on("secure", () => {
      const peer = secureSocketOf(this.#secure);
      const error = this.#secure.authorizationError as unknown as Error | string | null;
      const refusal = context.refusalOfClient(
        peer,
        true,
        typeof error === "string" ? new Error(error) : error,
      );
      this.#finish(refusal, peer);
    });
    this.#secure.on("drain", () => events.writable());
    this.#secure.on("error", (error: Error) => this.#closed(reasonOf(error)));
    this.#secure.on("end", () => this.#closed(CLOSED_IN_HANDSHAKE));
    this.#secure.on("close", () => this.#closed(CLOSED_IN_HANDSHAKE));
  }

  get fd(): number {
    return fdOf(this.socket);
  }

  /** Decrypts bytes that the socket has received. The chunk is copied. */
  feed(chunk: Uint8Array): void {
    this.#ciphertext.push(Buffer.from(chunk));
  }

  drained(): void {
    this.#ciphertext.drained();
  }

  write(buf: Uint8Array, from: number, length: number): number {
    if (this.#secure.destroyed) return this.#isFinished ? -1 : 0;
    const room = Math.min(length, HELD_BYTES_MAX - this.#secure.writableLength);
    if (room <= 0) return 0;
    this.#secure.write(Buffer.from(buf.subarray(from, from + room)));
    return room;
  }

  end(): void {
    this.#secure.end();
  }

  /** Input that has already arrived, at most one chunk, is still decrypted after the pause. */
  pause(): void {
    this.socket.pause();
  }

  resume(): void {
    this.socket.resume();
  }

  terminate(): void {
    clearTimeout(this.#timer);
    this.#secure.destroy();
    this.socket.terminate();
  }

  /** Reports a failed handshake, or after the handshake the end of the connection. */
  #closed(why: string): void {
    if (this.#isFinished) this.terminate();
    else this.#finish(why);
  }

  #finish(why: string | null, peer?: SecureSocket): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    clearTimeout(this.#timer);
    if (why !== null || peer === undefined) return this.events.failed(why ?? "handshake failed");
    this.events.done(peer);
    // Subscribe to data only now, so that nothing from a refused peer reaches a session.
    this.#secure.on("data", (chunk: Buffer) => this.events.data(chunk));
  }
}

/** Adapts a Bun socket to the stream that node:tls expects. A write completes when the socket has taken its
 *  bytes. */
class CiphertextStream extends Duplex {
  #rest: (() => void) | null = null;

  constructor(private readonly socket: Socket<Link>) {
    super();
  }

  drained(): void {
    this.#rest?.();
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, taken: (error?: Error | null) => void): void {
    let sent = 0;
    const send = (): void => {
      const count = this.socket.write(chunk, sent, chunk.length - sent);
      this.#rest = null;
      if (count < 0) return taken(new Error("the socket is closed"));
      sent += count;
      if (sent < chunk.length) this.#rest = send;
      else taken();
    };
    send();
  }

  /** Ends the socket asynchronously: node:tls reports a TLS error after this call, and the error must come
   *  before the end of the socket. */
  override _final(done: () => void): void {
    setImmediate(() => this.socket.end());
    done();
  }
}

function secureSocketOf(secure: TLSSocket): SecureSocket {
  return {
    authorized: secure.authorized,
    getPeerX509Certificate: () => secure.getPeerX509Certificate() as X509Certificate | undefined,
    getPeerCertificate: () => secure.getPeerCertificate(true),
    getCipher: () => secure.getCipher(),
    getTLSVersion: () => secure.getProtocol(),
  };
}
