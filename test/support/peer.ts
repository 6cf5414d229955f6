// The remote end of one session: sends text, and reads the session's pending output.

import type { CloseReason } from "../../src/connection/session/close.ts";
import type { ReadGate } from "../../src/connection/session/read-gate.ts";
import type { Session } from "../../src/connection/session/session.ts";
import { type Continuation, NO_LINK } from "../../src/connection/session/session-link.ts";
import { bytesOf } from "../../src/lib/bytes.ts";
import { NEVER } from "../../src/lib/clock.ts";
import { lend } from "./bytes.ts";

/** What a peer needs from Isthmus that it is connected to. */
interface World {
  readonly now: number;
  readonly core: { readonly gate: ReadGate };
  settle(): void;
}

const PING = "PING\r\n";

export class Peer<S extends Session> {
  /** Answers every PING, and doesn't return it to the test. */
  answersPings = true;
  /** Number of bytes that it still reads; 0 simulates a blocked peer. */
  readableBytes = Number.POSITIVE_INFINITY;
  /** What the session sees of its link. A test may change it. */
  readonly link = {
    ...NO_LINK,
    readLater: (continuation: Continuation): void => {
      this.#continuation = continuation;
      this.session.egress.mark();
    },
  };
  #continuation: Continuation | null = null;
  #received = "";
  readonly #decoder = new TextDecoder("utf-8");

  constructor(
    private readonly world: World,
    readonly session: S,
  ) {
    session.attached(this.link);
  }

  /** Why the connection was closed; null while it is open. */
  get ended(): CloseReason | null {
    return this.session.ended ? this.session.closing : null;
  }

  /** Sends the lines, each with CRLF, in one chunk. */
  send(...lines: string[]): void {
    this.sendRaw(lines.map((line) => `${line}\r\n`).join(""));
  }

  sendRaw(bytes: string | Uint8Array): void {
    lend(typeof bytes === "string" ? bytesOf(bytes) : bytes, (chunk) =>
      this.session.receive(chunk, this.world.now),
    );
    this.world.settle();
  }

  /** Everything received since the last call, one character per byte. */
  receivedRaw(): string {
    this.world.settle();
    const text = this.#received;
    this.#received = "";
    return text;
  }

  /** The same as lines. */
  received(): string[] {
    const raw = this.receivedRaw();
    return raw === "" ? [] : raw.replace(/\r\n$/, "").split("\r\n");
  }

  /** Starts reading again. */
  resumeReading(readableBytes = Number.POSITIVE_INFINITY): void {
    this.readableBytes = readableBytes;
    this.session.egress.mark();
    this.world.settle();
  }

  /** Loses the connection from the peer's side. */
  disconnect(): void {
    this.session.lost("Client Closed", this.world.now);
    this.world.settle();
  }

  /** The end of an event loop turn: does what connection/link/link.ts does for a socket. */
  flush(): void {
    const { session, world } = this;
    const { egress } = session;
    if (session.ended) return;
    let progress = false;
    if (!session.abort) {
      for (let block = egress.head(); block !== null && this.readableBytes > 0; block = egress.head()) {
        const taken = Math.min(block.to - block.from, this.readableBytes);
        this.#received += this.#decoder.decode(block.buf.subarray(block.from, block.from + taken), {
          stream: true,
        });
        this.readableBytes -= taken;
        egress.consumed(taken);
        progress = true;
      }
    }
    if (egress.pendingBytes === 0) this.link.blockedSince = NEVER;
    else if (progress || this.link.blockedSince === NEVER) this.link.blockedSince = world.now;
    session.flushed(world.now);
    if (session.closing !== null && (session.abort || egress.pendingBytes === 0)) {
      session.lost(session.closing, world.now);
    }
  }

  /** Passes the session the input that it has held back, and the answers to its PINGs. Returns false if that
   *  must wait, because another session is reading. */
  respond(): boolean {
    const { session, world } = this;
    if (world.core.gate.isClosed) return false;
    if (session.ended) return true;
    const continuation = this.#continuation;
    this.#continuation = null;
    if (continuation !== null) session.read(continuation(world.now), world.now);
    if (this.answersPings) this.#pong();
    return true;
  }

  #pong(): void {
    for (let at = this.#received.indexOf(PING); at >= 0; at = this.#received.indexOf(PING)) {
      this.#received = this.#received.slice(0, at) + this.#received.slice(at + PING.length);
      this.session.receive(bytesOf("PONG\r\n"), this.world.now);
    }
  }
}
