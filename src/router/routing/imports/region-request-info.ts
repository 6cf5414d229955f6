// Removes the names of other regions from the `Nats-Request-Info` header of a message that leaves for a
// region under an allow list. This happens at the border, because any server behind us may have written the
// header, and because other receivers must still get the names: JetStream places streams by them.

import { Frame } from "../../../protocol/frame.ts";
import { headerBlockOf } from "../../../protocol/headers.ts";
import type { MessageView } from "../delivery/message-view.ts";
import { rewrite } from "../delivery/rewrite.ts";
import type { GatewayTarget } from "../receivers/targets.ts";
import { fieldsOf, isFlat } from "./leaf-request-info.ts";
import { withRequestInfo } from "./request-info.ts";

/** The field that lists the gateways of the server that wrote the header. */
const ALTERNATES = "alts";
const NO_TOKENS = new Int32Array(0);

export class RegionRequestInfo {
  readonly #copy = new Frame(NO_TOKENS);

  /** @hot Returns the frame itself if nothing changes. Otherwise returns a copy with the subject and reply of
   *  `view`, which is valid until the next call. It allocates only for headers under an allow list. */
  sent(frame: Frame, view: MessageView, { state, session }: GatewayTarget): Frame {
    if (frame.headerBytes <= 0 || state.out.tag === null) return frame;
    // Allocates only for headers under an allow list.
    return this.#withoutAlternates(frame, view, session.core.seed);
  }

  #withoutAlternates(frame: Frame, view: MessageView, seed: number): Frame {
    const fields = fieldsOf(frame);
    if (fields === null || !fields.some(([name]) => name === ALTERNATES)) return frame;
    const kept = fields.filter(([name, value]) => name !== ALTERNATES && isFlat(value));
    const changed = {
      account: frame.account,
      subject: view.subjectBuf.subarray(view.subjectFrom, view.subjectTo),
      reply: frame.buf.subarray(view.replyFrom, view.replyTo),
      header: withRequestInfo(headerBlockOf(frame), Object.fromEntries(kept)),
    };
    return rewrite(this.#copy, frame, changed, seed);
  }
}
