// Assigns an owner to each outgoing line. Only lines with the same owner share a compression context, because
// an attacker who can put guesses into a context and observe packet sizes can read the rest of that context,
// as in the CRIME attack on TLS. The owner is usually the line's account.

import { CR, SP } from "../../lib/ascii.ts";
import { bytesOf, latin1TextOf, rangeEquals, startsWith } from "../../lib/bytes.ts";
import { callerOf } from "../../protocol/caller.ts";
import type { FlowCore } from "../queueing/core.ts";
import { WrittenLine } from "../queueing/written-line.ts";

/** The owner of a line that may share a context with no other line. */
export const NOBODY = "";

/** Lines whose first argument is an account. */
const INTEREST_VERBS = ["RS+ ", "RS- ", "A+ ", "A- "].map(bytesOf);

/** The system account's subjects that carry the data of a single Raft group, whose name follows the prefix.
 *  Raft's replies (`$NRG.R.`, `$NRG.CR.`) are left out because they do not name their group, which may be the
 *  meta group. */
const GROUP_PREFIXES = ["$NRG.AE.", "$NRG.P."].map(bytesOf);
/** The meta group's log contains the changes of all accounts. */
const META_GROUP = bytesOf("_meta_");
/** Each subject with this prefix carries a single response, or a single stream's catch-up. */
const STREAM_REPLY = bytesOf("$JSC.R.");

/** Which accounts a link carries. A leaf node connection carries a single account. For a gateway, which
 *  carries many, the value is a function that says whether buf[from, to) names the system account. */
export type Carries =
  "one account" | "system account" | ((buf: Uint8Array, from: number, to: number) => boolean);

/** `account` is the id of a leaf node connection's account. Omit it for a gateway. */
export function carriedBy(core: Pick<FlowCore, "accounts" | "isSystem">, account?: number): Carries {
  if (account !== undefined) return core.isSystem(account) ? "system account" : "one account";
  return (buf, from, to) => core.isSystem(core.accounts.find(buf, from, to));
}

export class LineOwners {
  /** The owner of the lines that were read last. It is built from account names, because ids are reused. */
  owner = "any";
  /** Whether those lines belong to the system account or to the connection itself, rather than to a
   *  tenant. */
  isSystem = false;
  readonly #line = new WrittenLine();
  /** How many bytes of the current line were left over when the last readRun() reached its `to`. */
  #restBytes = 0;
  /** The previous line's account name, cached so that a line of the same account allocates no string. */
  #account = "";
  #isSystemAccount = false;
  #isSystemLine = false;

  constructor(private readonly carries: Carries) {}

  /** Reads a run of consecutive lines with the same owner, starting at `from`, and returns its end, which is
   *  at most `to`. If a line extends beyond `to`, the next call must begin with the rest of that line. */
  readRun(buf: Uint8Array, from: number, to: number): number {
    if (this.carries === "one account") return to;
    let end = from + this.#restBytes;
    if (end === from) end = this.readLine(buf, from);
    while (end < to && this.owner !== NOBODY && this.#ownerOf(buf, end) === this.owner) end = this.#line.end;
    this.#restBytes = Math.max(0, end - to);
    return end - this.#restBytes;
  }

  /** Declares that the next run begins with a new line. */
  restart(): void {
    this.#restBytes = 0;
  }

  /** Reads one line, and returns where it ends. */
  readLine(buf: Uint8Array, at: number): number {
    if (this.carries === "one account") return buf.length;
    this.#account = "";
    this.owner = this.#ownerOf(buf, at);
    this.isSystem = this.#isSystemLine;
    return this.#line.end;
  }

  #ownerOf(buf: Uint8Array, at: number): string {
    const { carries } = this;
    const line = this.#line;
    const namesAccounts = typeof carries === "function";
    line.read(buf, at, namesAccounts);
    this.#isSystemLine = true;
    if (namesAccounts) {
      const from = line.isMessage ? line.accountFrom : interestAccountFrom(buf, at, line.end);
      if (from < 0) return NOBODY;
      if (!isWord(buf, from, this.#account)) {
        let to = from;
        while (to < line.end && !endsWord(buf[to])) to++;
        this.#account = latin1TextOf(buf, from, to);
        this.#isSystemAccount = carries(buf, from, to);
      }
      this.#isSystemLine = this.#isSystemAccount;
    }
    if (this.#isSystemLine) return line.isMessage ? systemOwnerOf(buf, line) : NOBODY;
    if (!line.isMessage || line.headersFrom === line.headersTo) return this.#account;
    // Any client can forge the caller's name, so a service call must not use the calling account's context.
    // It gets a context for the pair of accounts instead.
    const { name: caller, isFollowed } = callerOf(buf, line.headersFrom, line.headersTo);
    if (caller === null || isFollowed) return NOBODY;
    return caller === "" ? this.#account : `${this.#account} ${caller}`;
  }
}

/** Returns the owner of a message in the system account, which carries the data of all tenants. Only a
 *  subject that is specific to one stream or consumer has an owner. The result begins with a space, so it
 *  cannot equal an account name. */
function systemOwnerOf(buf: Uint8Array, { subjectFrom: from, subjectTo: to }: WrittenLine): string {
  let isOfOneGroup = startsWith(buf, from, to, STREAM_REPLY);
  for (const prefix of GROUP_PREFIXES)
    isOfOneGroup ||=
      startsWith(buf, from, to, prefix) && !rangeEquals(buf, from + prefix.length, to, META_GROUP);
  return isOfOneGroup ? latin1TextOf(buf, from - 1, to) : NOBODY;
}

/** Returns where the account of an interest line begins, or -1 for any other line. */
function interestAccountFrom(buf: Uint8Array, at: number, end: number): number {
  for (const verb of INTEREST_VERBS) if (startsWith(buf, at, end, verb)) return at + verb.length;
  return -1;
}

function isWord(buf: Uint8Array, at: number, word: string): boolean {
  for (let i = 0; i < word.length; i++) if (buf[at + i] !== word.charCodeAt(i)) return false;
  return word !== "" && endsWord(buf[at + word.length]);
}

function endsWord(byte: number | undefined): boolean {
  return byte === SP || byte === CR;
}
