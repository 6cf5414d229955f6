// Functions and a peer for tests of leaf nodes and routes that send and read S2 themselves.

import { bytesOf, textOf } from "../../src/lib/bytes.ts";
import { S2Decoder } from "../../src/protocol/s2/s2-decoder.ts";
import type { S2Level } from "../../src/protocol/s2/s2-encoder.ts";
import { S2Encoder } from "../../src/protocol/s2/s2-encoder.ts";
import type { CompressibleSession } from "../../src/router/inter-server/compressible-session.ts";
import type { LeafSession } from "../../src/router/leaf/session.ts";
import type { Peer } from "./peer.ts";

/** The received interest lines, without loop detection subjects ($LDS) and routed replies. */
export function interest(lines: readonly string[]): string[] {
  const own = (line: string): boolean => line.includes(" $LDS.") || / (_GR_|\$GR)\./.test(line);
  return lines.filter((line) => /^LS[+-] /.test(line) && !own(line)).sort();
}

/** The JSON document of an INFO or CONNECT line. */
export function documentOf(line: string | undefined): Record<string, unknown> {
  return JSON.parse((line ?? "").replace(/^[A-Z]+ /, "")) as Record<string, unknown>;
}

/** A peer that doesn't read by itself, for tests that look at the exact bytes. */
export class BytePeer<S extends CompressibleSession = LeafSession> {
  readonly #encoder: S2Encoder;
  readonly #decoder = new S2Decoder(4 * 1024 * 1024);
  /** Types of the received chunks, without stream identifiers. */
  readonly chunkTypes: number[] = [];

  constructor(
    readonly peer: Peer<S>,
    level: S2Level = "s2_fast",
  ) {
    peer.readableBytes = 0;
    this.#encoder = new S2Encoder(level);
  }

  /** Reads the pending output as bytes. */
  takeBytes(): Uint8Array {
    const { egress } = this.peer.session;
    const parts: Uint8Array[] = [];
    for (let block = egress.head(); block !== null; block = egress.head()) {
      parts.push(block.buf.slice(block.from, block.to));
      egress.consumed(block.to - block.from);
    }
    this.peer.resumeReading(0);
    return Buffer.concat(parts);
  }

  /** Reads the pending output as plain lines. */
  takeLines(): string[] {
    return linesOf(textOf(this.takeBytes()));
  }

  /** Sends lines in S2 format. */
  send(...lines: string[]): void {
    this.peer.sendRaw(this.encoded(bytesOf(lines.map((line) => `${line}\r\n`).join(""))));
  }

  encoded(plain: Uint8Array): Uint8Array {
    const out = new Uint8Array(this.#encoder.maxBytes(plain.length));
    return out.slice(0, this.#encoder.encode(plain, 0, plain.length, out, 0));
  }

  /** Reads the pending output in S2 format and returns its lines. */
  received(): string[] {
    const bytes = this.takeBytes();
    for (let at = 0; at < bytes.length;) {
      const size = bytes[at + 1]! | (bytes[at + 2]! << 8) | (bytes[at + 3]! << 16);
      if (bytes[at] !== 0xff) this.chunkTypes.push(bytes[at]!);
      at += 4 + size;
    }
    let text = "";
    const fault = this.#decoder.feed(bytes, (plain) => {
      text += textOf(plain);
    });
    if (fault !== null) throw new Error(`Isthmus wrote ${fault}`);
    return linesOf(text);
  }
}

function linesOf(text: string): string[] {
  return text === "" ? [] : text.replace(/\r\n$/, "").split("\r\n");
}
