// The log line for a connection that has ended with pending output.

import type { CloseReason } from "../connection/session/close.ts";
import type { Session } from "../connection/session/session.ts";

export function logLostBytes({ name, lostBytes, fields, egress, log }: Session, reason: CloseReason): void {
  if (lostBytes === 0) return;
  const { closed = 0, unconfirmed = 0 } = egress.queue?.drops.losses.byCause() ?? {};
  const messages =
    closed + unconfirmed > 0 ? `: ${closed} messages not sent, ${unconfirmed} not acknowledged` : "";
  log.warn(`${name} - dropped ${lostBytes} pending bytes on close${messages}`, { ...fields, reason });
}
