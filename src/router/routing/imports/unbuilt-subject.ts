// Reports messages that are dropped because a mapping or an import cannot build their new subject.

import type { SessionBase } from "../../../connection/session/core.ts";
import type { ProtocolSession } from "../../../connection/session/protocol-session.ts";

/** Counts one such message, and logs the first of each connection. `account` has the mapping or import, and
 *  `from` is null if the sender is unknown or is this server. */
export function reportUnbuiltSubject(core: SessionBase, account: number, from: ProtocolSession | null): void {
  const name = core.accounts.text(account);
  const what = "messages whose new subject was empty or too long";
  core.refusals.add({ region: "", account: name, what, key: "TRANSFORM_BYTES_MAX" }, core.now());
  from?.warnOnce(
    `Dropped a message for which a mapping or import of account "${name}" makes an empty or too long ` +
      "subject; change the subject, or that mapping or import",
  );
}
