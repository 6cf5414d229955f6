// The interface through which routing learns about *clashes*: JetStream names that several regions claim.
// src/router/sidecar/clashes/name-clashes.ts implements it.

import type { Source } from "../../../connection/session/kind.ts";
import type { Frame } from "../../../protocol/frame.ts";
import type { GatewaySession } from "../../gateway/session.ts";
import type { ClashingName, TargetSet } from "./targets.ts";

export interface Clashes {
  /** Records in the subject's target set which regions must neither receive nor send its messages. The
   *  subject is buf[from, to). */
  restrict(set: TargetSet, account: number, source: Source, buf: Uint8Array, from: number, to: number): void;
  /** Whether the message must not pass to or from this gateway, because its reply names a consumer that
   *  clashes. If so, it counts the message as lost. */
  dropsDelivery(frame: Frame, connection: GatewaySession): boolean;
  /** If the reply buf[from, to) names a JetStream consumer that several regions claim, returns that name's
   *  record. */
  ofReply(account: number, buf: Uint8Array, from: number, to: number): ClashingName | undefined;
  /** Call it after interest in the pattern buf[from, to) was stored as this row. */
  interestAdded(account: number, row: number, buf: Uint8Array, from: number, to: number): void;
}
