// The base class of sessions whose connection can be compressed with S2: leaf nodes and routes. Source:
// leafnode.md §9, route.md §6.

import { ProtocolSession } from "../../connection/session/protocol-session.ts";
import type { Millis } from "../../lib/clock.ts";
import { S2_BLOCK_BYTES_MAX, S2_UNKNOWN_BLOCK_BYTES_MAX } from "../../lib/limits.ts";
import { S2Decoder } from "../../protocol/s2/s2-decoder.ts";
import { S2Encoder } from "../../protocol/s2/s2-encoder.ts";
import {
  type AgreedMode,
  type CompressionMode,
  type CompressionOptions,
  levelFor,
  negotiated,
} from "./compression.ts";

const MINUS = 0x2d;

export abstract class CompressibleSession extends ProtocolSession {
  /** The compression that the peer announced, or the level that we have chosen. */
  compression = "off";
  decoder: S2Decoder | null = null;
  encoder: S2Encoder | null = null;
  /** The options by which s2_auto selects a level from the round-trip time; null if the level is fixed. */
  #levels: CompressionOptions | null = null;
  readonly #mayDecode = (): boolean => this.allowance.hasLines;

  /** Like `compression`, but s2_better and s2_best count as s2_fast, because the encoder has one level. */
  get shownCompression(): string {
    const isCompressing = this.encoder !== null && this.encoder.level !== "s2_uncompressed";
    return isCompressing ? "s2_fast" : this.compression;
  }

  override get undecodedBytes(): number {
    return this.decoder?.unread ?? 0;
  }

  override receive(chunk: Uint8Array, now: Millis): void {
    this.noteActivity(now);
    // A first byte of "-" is an uncompressed -ERR from a peer that gave up before it read our INFO. No S2
    // stream begins with this byte.
    if (this.decoder?.inBytes === 0 && chunk[0] === MINUS) this.decoder = null;
    if (this.decoder === null) return this.read(chunk, now);
    const fault = this.decoder.feed(chunk, (plain) => this.read(plain, now), this.#mayDecode);
    if (fault === null || this.closing !== null) return;
    this.log.error(`${this.name} - Invalid compression: ${fault}`, { ...this.fields, reason: "Parse Error" });
    this.lastError = fault;
    this.close("Parse Error");
  }

  /** Returns the mode to use, given the mode `theirs` that the peer has announced. If that mode is unknown,
   *  closes the connection and returns null. */
  agreeOn(own: CompressionMode, theirs: string): AgreedMode | null {
    const agreed = negotiated(own, theirs);
    if (agreed === null) this.close("Protocol Violation", `unsupported route compression mode "${theirs}"`);
    return agreed;
  }

  /** Compresses both directions with S2, from the next byte on. Source: leafnode.md §9.2. */
  compress(options: CompressionOptions, mode: Exclude<AgreedMode, "off">, now: Millis): void {
    this.#levels = mode === "s2_auto" ? options : null;
    const level = mode === "s2_auto" ? levelFor(options, now - this.startedAt) : mode;
    this.decoder = new S2Decoder(S2_UNKNOWN_BLOCK_BYTES_MAX, this.core.s2Buffers);
    this.encoder = new S2Encoder(level, this.core.s2Compressor);
    this.egress.encodeWith(this.encoder);
    this.compression = level;
  }

  /** Accepts S2 blocks up to the larger size limit that applies to servers. Call it once the peer is
   *  trusted. */
  allowLargeBlocks(): void {
    if (this.decoder !== null) this.decoder.blockMax = S2_BLOCK_BYTES_MAX;
  }

  /** Handles a PONG. With s2_auto, the measured round-trip time selects the compression level. */
  protected pong(now: Millis): void {
    if (!this.keepalive.pong(now) || this.encoder === null || this.#levels === null) return;
    this.encoder.level = levelFor(this.#levels, this.keepalive.rttMillis);
    this.compression = this.encoder.level;
  }

  protected onClosing(): void {
    this.decoder?.stop();
  }
}
