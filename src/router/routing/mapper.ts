// Applies account subject mappings to messages that clients and leaf nodes publish. This happens first, so
// permissions, rules, receivers and errors to the sender all use the new subject. Source: nats-server 2.15,
// parser.go, selectMappedSubject.

import { Frame } from "../../protocol/frame.ts";
import { rewrite } from "./delivery/rewrite.ts";
import type { RoutingHost } from "./receivers/host.ts";

const NOTHING = new Uint8Array(0);

export class SubjectMapper {
  readonly #frame = new Frame();
  /** True if the mapping that produced #frame always maps a subject to the same new subject. */
  #isFixed = false;

  constructor(private readonly host: RoutingHost) {}

  /** @hot Returns the frame itself if no mapping applies. Otherwise it returns a copy with the mapped
   *  subject, which is valid until the next call. That subject is empty if the mapping drops the message. */
  apply(frame: Frame): Frame {
    return this.host.traffic.hasMappings(frame.account) ? this.#mapped(frame) : frame;
  }

  /** Reports whether the frame is the result of a fixed mapping, which gives all messages with one subject
   *  the same new subject. */
  isFixed(frame: Frame): boolean {
    return frame === this.#frame && this.#isFixed;
  }

  #mapped(frame: Frame): Frame {
    const { account, buf, subjectFrom, subjectTo, replyFrom, replyTo } = frame;
    const mapping = this.host.traffic.mappingOf(account, buf, subjectFrom, subjectTo);
    if (mapping === undefined) return frame;
    this.#isFixed = mapping.isFixed;
    const subject = mapping.pick(buf, subjectFrom, subjectTo, this.host.random) ?? NOTHING;
    const reply = buf.subarray(replyFrom, replyTo);
    return rewrite(this.#frame, frame, { account, subject, reply, header: null }, this.host.seed);
  }
}
