// Reply tags let a response pass an allow list that does not include its inbox. When a request with the reply
// subject `_INBOX.a.1` crosses the border, the reply is rewritten to `_INBOX.<word>.<MAC>.a.1`. A message to
// that subject may cross the same border in the opposite direction, and its subject is then changed back to
// `_INBOX.a.1`. No state is stored per request.
// See docs/develop/decisions/0035-allow-is-a-boundary.md.

import { DOT } from "../../lib/ascii.ts";
import { bytesOf, latin1TextOf, rangeEquals } from "../../lib/bytes.ts";
import { hash6 } from "../../lib/digest.ts";
import { afterPrefixes, INBOX_PREFIXES, inboxPrefixBytes } from "../../protocol/subject/reserved.ts";
import { MAC_CHARACTERS, type ReplyKeys } from "./reply-keys.ts";

/** A reply subject with more bytes than this gets no tag, so that a tag never makes a control line too
 *  long. */
const REPLY_BYTES_MAX = 1_024;

/** The scope of a tag: the account, regions and direction of the responses that it lets pass. */
export interface Crossing {
  readonly account: string;
  readonly ownRegion: string;
  readonly region: string;
  /** The direction of the responses. */
  readonly way: "in" | "out";
}

export class ReplyTag {
  readonly way: Crossing["way"];
  /** The subject token, with its trailing dot, that identifies the region to which responses go. It ensures
   *  that a region's subscription matches only its own responses. */
  readonly #word: string;
  readonly #wordBytes: Uint8Array;
  readonly #scope: readonly string[];
  /** The last subject whose MAC was valid. It is cached because each response is verified twice in a row:
   *  when the rules check its subject, and when its tag is removed. */
  #verified = "";

  constructor(
    private readonly keys: ReplyKeys,
    { account, ownRegion, region, way }: Crossing,
  ) {
    this.way = way;
    this.#word = way === "in" ? `_I${hash6(ownRegion)}.` : `_O${hash6(region)}.`;
    this.#wordBytes = bytesOf(this.#word);
    this.#scope = [account, region, way];
  }

  /** The patterns that match all subjects with this tag. */
  get patterns(): Uint8Array[] {
    return INBOX_PREFIXES.map((prefix) => bytesOf(`${prefix}${this.#word}>`));
  }

  /** Returns the reply subject with the tag inserted and its routing prefixes preserved. Returns null if the
   *  reply is not an inbox, or is too long. */
  add(buf: Uint8Array, from: number, to: number): Uint8Array | null {
    const start = afterPrefixes(buf, from, to);
    const at = start + inboxPrefixBytes(buf, start, to);
    if (at === start || to - from > REPLY_BYTES_MAX) return null;
    const mac = this.keys.sign(...this.#scope, latin1TextOf(buf, start, to));
    return joined(buf, from, at, `${this.#word}${mac}.`, at, to);
  }

  /** Converts a pattern of inboxes into the pattern that matches the same replies once they are tagged.
   *  Returns null for any other pattern. */
  addToPattern(buf: Uint8Array, from: number, to: number): Uint8Array | null {
    const at = from + inboxPrefixBytes(buf, from, to);
    return at === from || to - from > REPLY_BYTES_MAX
      ? null
      : joined(buf, from, at, `${this.#word}*.`, at, to);
  }

  /** @hot Returns the subject with the tag removed and its routing prefixes preserved. Returns null unless
   *  the subject has this tag with a valid MAC. */
  remove(buf: Uint8Array, from: number, to: number): Uint8Array | null {
    const start = afterPrefixes(buf, from, to);
    const at = start + inboxPrefixBytes(buf, start, to);
    const macFrom = at + this.#wordBytes.length;
    const rest = macFrom + MAC_CHARACTERS + 1;
    if (at === start || rest >= to || to - rest > REPLY_BYTES_MAX) return null;
    if (!rangeEquals(buf, at, macFrom, this.#wordBytes) || buf[rest - 1] !== DOT) return null;
    // Allocates only for a subject with a reply tag.
    return this.#isValid(buf, start, at, rest, to) ? joined(buf, from, at, "", rest, to) : null;
  }

  /** Verifies the MAC of the subject buf[from, to), whose tag is buf[at, rest). */
  #isValid(buf: Uint8Array, from: number, at: number, rest: number, to: number): boolean {
    const subject = latin1TextOf(buf, from, to);
    if (subject === this.#verified) return true;
    const mac = subject.slice(at - from + this.#wordBytes.length, rest - from - 1);
    const isValid = this.keys.verifies(
      mac,
      ...this.#scope,
      subject.slice(0, at - from) + subject.slice(rest - from),
    );
    if (isValid) this.#verified = subject;
    return isValid;
  }
}

/** Concatenates buf[from, at), the text, and buf[rest, to). */
function joined(
  buf: Uint8Array,
  from: number,
  at: number,
  text: string,
  rest: number,
  to: number,
): Uint8Array {
  return Buffer.concat([buf.subarray(from, at), Buffer.from(text), buf.subarray(rest, to)]);
}
