// Applies account subject mappings to messages that clients and leaf nodes publish. This happens first:
// permissions, rules, receivers and errors to the sender all use the new subject. Source: nats-server 2.15,
// parser.go, selectMappedSubject.

import { InterestCache } from "../interest/cache.ts";
import { Frame } from "../protocol/frame.ts";
import { rewrite } from "./delivery/rewrite.ts";
import type { Mapping } from "./imports/imports.ts";
import type { RoutingHost } from "./receivers/host.ts";

/** Number of subjects whose mapping is cached, so that a message does not try all mappings of its account. */
const CACHE_SLOTS = 1_024;
const NOTHING = new Uint8Array(0);

export class SubjectMapper {
  /** null: the subject has no mapping. The destination is chosen for each message and never cached. */
  readonly #known: InterestCache<Mapping | null>;
  readonly #frame = new Frame();
  /** The mapping that has made #frame is fixed. */
  #isFixed = false;

  constructor(private readonly host: RoutingHost) {
    this.#known = new InterestCache(CACHE_SLOTS, host.generations);
  }

  /** @hot Returns the frame itself, or the same message under the subject that the mapping chooses, valid
   *  until the next call. The subject is empty if the mapping drops the message. */
  apply(frame: Frame): Frame {
    return this.host.traffic.hasMappings(frame.account) ? this.#mapped(frame) : frame;
  }

  /** Reports whether the frame is a result of apply() that each message with the same subject gets. */
  isFixed(frame: Frame): boolean {
    return frame === this.#frame && this.#isFixed;
  }

  #mapped(frame: Frame): Frame {
    const { account, buf, subjectFrom, subjectTo, replyFrom, replyTo } = frame;
    const mapping = this.#mappingOf(frame);
    if (mapping === null) return frame;
    this.#isFixed = mapping.isFixed;
    const subject = mapping.pick(buf, subjectFrom, subjectTo, this.host.random) ?? NOTHING;
    const reply = buf.subarray(replyFrom, replyTo);
    return rewrite(this.#frame, frame, { account, subject, reply, header: null }, this.host.seed);
  }

  #mappingOf({ account, hash, buf, subjectFrom, subjectTo }: Frame): Mapping | null {
    const known = this.#known.find(account, 0, hash, buf, subjectFrom, subjectTo);
    if (known !== undefined) return known;
    const found = this.host.traffic.mappingOf(account, buf, subjectFrom, subjectTo) ?? null;
    this.#known.put(account, 0, hash, buf, subjectFrom, subjectTo, found);
    return found;
  }
}
