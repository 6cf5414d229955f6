// Bounds the memory for the input of connections that have not logged in. A paused socket delivers no more,
// but each connection may already hold a whole read of 512 KiB, and anyone can open thousands of them.

import { HELD_BYTES_MAX, LOGIN_INPUT_BYTES_MAX } from "../../lib/limits.ts";
import type { Link } from "../link/link.ts";
import { FairShare } from "../session/source-limits.ts";

export class LoginInput {
  readonly #share = new FairShare(LOGIN_INPUT_BYTES_MAX);
  readonly #charges = new Map<Link, { readonly ip: string; readonly bytes: number }>();

  /** Charges the link for the input that it has deferred, and closes its connection if there is no room. Call
   *  it whenever a link has deferred or processed input. */
  update(link: Link): void {
    const charge = this.#charges.get(link);
    const bytes = link.hasDeferredInput && link.isUnauthenticated ? bytesOf(link) : 0;
    if (bytes === (charge?.bytes ?? 0)) return;
    if (charge !== undefined) this.#share.giveBack(charge.ip, charge.bytes);
    this.#charges.delete(link);
    if (bytes === 0) return;
    const session = link.session!;
    const { ip } = session.remote;
    if (this.#share.take(ip, bytes)) this.#charges.set(link, { ip, bytes });
    else session.refuse("Protocol Violation", "too much input before the login");
  }
}

/** A login of ordinary size is not counted, so that other connections cannot keep it out. */
function bytesOf({ session, heldBytes }: Link): number {
  const bytes = heldBytes + (session!.waiting?.heldBytes ?? 0);
  return bytes > HELD_BYTES_MAX && session!.closing === null ? bytes : 0;
}
