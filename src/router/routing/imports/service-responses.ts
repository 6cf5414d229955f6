// Tracks the pending requests of service imports, so that their responses can be sent back to the importing
// account. Each request gets a new reply subject in the exporting account, `_R_.<prefix>.<token>`, where both
// parts are six random characters. Each exporting account has one subscription that covers all its replies.
// Source: client-and-auth.md §2, gateway.md §7.5.

import type { SessionCore, SharedInterest } from "../../../connection/session/core.ts";
import { InterestKind } from "../../../connection/session/kind.ts";
import { AgedMap } from "../../../lib/aged-map.ts";
import { bytesOf, textOf } from "../../../lib/bytes.ts";
import type { Millis } from "../../../lib/clock.ts";
import { ANSWERS_MAX } from "../../../lib/limits.ts";
import { base62 } from "../../../lib/random.ts";
import { internalInterest, RESPONSES_TAG } from "./internal-interest.ts";
import type { ResponseType } from "./options.ts";

/** The return path for a request's responses. */
export interface ResponsePath {
  /** The account that responds, and the account that sent the request. */
  readonly exporter: number;
  readonly importer: number;
  readonly response: ResponseType;
  readonly thresholdMillis: Millis;
}

/** A request that waits for responses. */
export interface PendingResponse extends ResponsePath {
  /** The requester's own reply subject. */
  readonly reply: Uint8Array;
  until: Millis;
}

export interface ResponseCounts {
  /** The number of responses to unknown or expired requests. */
  unknown: number;
  /** The number of requests that were evicted before their timeout because too many were pending. */
  displaced: number;
}

const TOKEN_CHARACTERS = 6;
/** The interval between removals of expired requests. An expired request gets no responses even before it is
 *  removed. */
const SWEEP_MILLIS = 5_000;

export class ServiceResponses {
  readonly counts: ResponseCounts = { unknown: 0, displaced: 0 };
  readonly #pending = new Map<string, PendingResponse>();
  /** The pending requests, grouped by importing account. */
  readonly #byImporter = new Map<number, AgedMap<string, PendingResponse>>();
  /** The reply prefix of each exporting account. */
  readonly #prefixes = new Map<number, string>();
  #sweepAt = 0;

  constructor(
    private readonly core: Pick<SessionCore, "random" | "recentInterest"> & {
      readonly interest: SharedInterest;
    },
    private readonly max = ANSWERS_MAX,
  ) {}

  get size(): number {
    return this.#pending.size;
  }

  /** The reply subjects of pending requests, oldest first. */
  subjects(): Iterable<string> {
    return this.#pending.keys();
  }

  /** Adds a pending request and returns its new reply subject in the exporting account. */
  open(
    { exporter, importer, response, thresholdMillis }: ResponsePath,
    reply: Uint8Array,
    now: Millis,
  ): Uint8Array {
    if (now >= this.#sweepAt) this.#sweep(now);
    const requests = this.#pendingOf(importer);
    requests.dropWhile((_, oldest) => {
      if (requests.hasRoom(reply.length)) return false;
      this.counts.displaced++;
      this.#pending.delete(oldest);
      return true;
    });
    const subject = this.#prefixOf(exporter, now) + base62(this.core.random, TOKEN_CHARACTERS);
    const entry = { exporter, importer, response, thresholdMillis, reply, until: now + thresholdMillis };
    this.#pending.set(subject, entry);
    requests.set(subject, entry);
    return bytesOf(subject);
  }

  /** Returns the request to which this subject of this account responds. Returns undefined, and counts the
   *  response as unknown, if there is none. */
  find(account: number, buf: Uint8Array, from: number, to: number, now: Millis): PendingResponse | undefined {
    const awaited = this.#pending.get(textOf(buf, from, to));
    if (awaited !== undefined && awaited.exporter === account && now < awaited.until) return awaited;
    this.counts.unknown++;
    return undefined;
  }

  /** Restarts the request's timeout, because more responses may follow. */
  refresh(subject: Uint8Array, now: Millis): void {
    const key = textOf(subject);
    const awaited = this.#pending.get(key);
    if (awaited === undefined) return;
    awaited.until = now + awaited.thresholdMillis;
    // Setting it again makes the request the newest entry, so that it is evicted last.
    this.#pendingOf(awaited.importer).set(key, awaited);
  }

  close(subject: Uint8Array): void {
    this.#drop(textOf(subject));
  }

  /** Drops all requests that wait for responses from this account. */
  closeAllOf(exporter: number): void {
    for (const [subject, awaited] of this.#pending) if (awaited.exporter === exporter) this.#drop(subject);
  }

  #drop(subject: string): void {
    const awaited = this.#pending.get(subject);
    if (awaited === undefined) return;
    this.#pending.delete(subject);
    this.#pendingOf(awaited.importer).delete(subject);
  }

  #pendingOf(importer: number): AgedMap<string, PendingResponse> {
    let requests = this.#byImporter.get(importer);
    if (requests === undefined) {
      requests = new AgedMap(this.max, (_subject, { reply }) => reply.length);
      this.#byImporter.set(importer, requests);
    }
    return requests;
  }

  #sweep(now: Millis): void {
    this.#sweepAt = now + SWEEP_MILLIS;
    for (const [subject, { until }] of this.#pending) if (until <= now) this.#drop(subject);
    for (const [importer, { size }] of this.#byImporter) if (size === 0) this.#byImporter.delete(importer);
  }

  /** Returns the reply prefix of an exporting account. The first call for an account also subscribes to the
   *  responses under that prefix. */
  #prefixOf(exporter: number, now: Millis): string {
    let prefix = this.#prefixes.get(exporter);
    if (prefix === undefined) {
      prefix = `_R_.${base62(this.core.random, TOKEN_CHARACTERS)}.`;
      this.#prefixes.set(exporter, prefix);
      const pattern = bytesOf(`${prefix}>`);
      this.core.interest.add(internalInterest(exporter, pattern, InterestKind.Internal, RESPONSES_TAG));
      this.core.recentInterest(exporter, pattern, 0, pattern.length, now);
    }
    return prefix;
  }
}
