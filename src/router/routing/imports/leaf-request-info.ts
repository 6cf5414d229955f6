// Replaces the account in the `Nats-Request-Info` header of requests that cross a leaf node connection. The
// two servers may have different names for an account, and a leaf node must not claim to speak for another
// one. A sidecar is a part of its cluster, so its connection to that cluster is exempt. Source: rewrites.md
// §4.

import { jsonOf, parseJson } from "../../../lib/json.ts";
import { Frame } from "../../../protocol/frame.ts";
import { headerBlockOf } from "../../../protocol/headers.ts";
import type { LeafSession } from "../../leaf/session.ts";
import { type MessageView, newView, viewOf } from "../delivery/message-view.ts";
import { rewrite } from "../delivery/rewrite.ts";
import { requestInfo, withRequestInfo } from "./request-info.ts";

/** The fields that nats-server keeps when it rewrites the header. Source: ClientInfo in events.go. */
const FIELDS: ReadonlySet<string> = new Set([
  ...["start", "host", "id", "acc", "svc", "user", "name", "lang", "ver", "rtt", "server", "cluster", "alts"],
  ...["stop", "jwt", "issuer_key", "name_tag", "tags", "kind", "client_type", "client_id", "nonce", "reply"],
]);
const NO_TOKENS = new Int32Array(0);

type Fields = readonly (readonly [name: string, value: unknown])[];

/** Each method returns the frame itself if nothing changes, and otherwise a copy that is valid until the next
 *  call. Both allocate only for a request that has headers. */
export class LeafRequestInfo {
  readonly #copy = new Frame(NO_TOKENS);
  readonly #view = newView();

  /** @hot Returns a leaf node's message with the connection's own account in the header. In the system
   *  account, a leaf node is trusted to speak for other accounts. */
  received(frame: Frame, from: LeafSession): Frame {
    if (!hasReplyAndHeaders(frame) || from.isSidecarLink || from.core.isSystem(from.account)) return frame;
    const view = viewOf(this.#view, frame, frame.subjectFrom);
    // Allocates only for a request with headers.
    return this.#withAccount(frame, view, from, ownAccount);
  }

  /** @hot Returns a message for a hub, with that hub's name for the account in the header. The copy has the
   *  subject and reply of `view`. */
  sent(frame: Frame, view: MessageView, to: LeafSession): Frame {
    if (to.host.hubAccounts.size === 0 || !to.solicited || !hasReplyAndHeaders(frame)) return frame;
    // Allocates only for a request with headers.
    return this.#withAccount(frame, view, to, accountAtHub);
  }

  #withAccount(
    frame: Frame,
    view: MessageView,
    session: LeafSession,
    rename: (session: LeafSession, account: string) => string,
  ): Frame {
    const fields = fieldsOf(frame);
    if (fields === null) return frame;
    const header = withAccount(headerBlockOf(frame), fields, (account) => rename(session, account));
    if (header === null) return frame;
    const changed = {
      account: frame.account,
      subject: view.subjectBuf.subarray(view.subjectFrom, view.subjectTo),
      reply: frame.buf.subarray(view.replyFrom, view.replyTo),
      header,
    };
    return rewrite(this.#copy, frame, changed, session.core.seed);
  }
}

/** Returns a copy of the block in which the caller's account is renamed, or null if that changes nothing.
 *  `fields` are those of the block's header. */
export function withAccount(
  headers: Uint8Array,
  fields: Fields,
  rename: (account: string) => string,
): Uint8Array | null {
  // Go ignores the case of a field's name, so the account could hide in a second field such as `ACC`.
  const accounts = fields.filter(([name]) => name === "acc").map(([, value]) => value);
  const acc = rename(typeof accounts[0] === "string" ? accounts[0] : "");
  const flat = fields.filter(([, value]) => isFlat(value));
  // `fields` has only the last of two fields with the same name, and another parser may take the first.
  const isPlain = jsonOf(Object.fromEntries(flat)) === requestInfo(headers);
  if (isPlain && accounts[0] === acc) return null;
  const kept = Object.fromEntries(flat.filter(([name]) => FIELDS.has(name)));
  return withRequestInfo(headers, { ...kept, acc });
}

function ownAccount({ core, account }: LeafSession): string {
  return core.accounts.text(account);
}

function accountAtHub({ host }: LeafSession, account: string): string {
  return host.hubAccounts.get(account) ?? account;
}

/** @hot */
function hasReplyAndHeaders({ replyFrom, replyTo, headerBytes }: Frame): boolean {
  return headerBytes > 0 && replyTo > replyFrom;
}

/** Returns the header's fields with their names in lower case, or null if there is no header with a JSON
 *  object. */
export function fieldsOf(frame: Frame): Fields | null {
  const text = requestInfo(headerBlockOf(frame));
  if (text === "null") return [];
  if (text === undefined || !text.startsWith("{")) return null;
  try {
    return Object.entries(parseJson(text) as object).map(([name, value]) => [name.toLowerCase(), value]);
  } catch {
    return null;
  }
}

/** No valid field is nested, and writing a deeply nested value could overflow the stack. */
export function isFlat(value: unknown): boolean {
  return Array.isArray(value) ? value.every((item) => typeof item === "string") : typeof value !== "object";
}
