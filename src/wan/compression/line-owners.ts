// Decides which written lines may share a compression context: those with the same owner. Whoever can put
// guesses into a context, and sees the sizes of packets, can read the rest of that context.

import { CR, SP } from "../../lib/ascii.ts";
import { bytesOf, latin1TextOf, rangeEquals, startsWith } from "../../lib/bytes.ts";
import { callerOf } from "../../protocol/caller.ts";
import type { FlowHost } from "../queueing/host.ts";
import { WrittenLine } from "../queueing/written-line.ts";

/** The owner of a line that may share a context with no other line. */
export const NOBODY = "";

/** Lines whose first argument is an account. */
const INTEREST_VERBS = ["RS+ ", "RS- ", "A+ ", "A- "].map(bytesOf);

/** Subjects of the system account that carry the data of one Raft group, whose name follows. The replies of
 *  Raft (`$NRG.R.`, `$NRG.CR.`) are missing: they do not name their group, which may be the meta group. */
const GROUP_PREFIXES = ["$NRG.AE.", "$NRG.P."].map(bytesOf);
/** Its log holds the changes of all accounts. */
const META_GROUP = bytesOf("_meta_");
/** Each such subject carries one response, or the catch-up of one stream. */
const STREAM_REPLY = bytesOf("$JSC.R.");

/** What a link carries. A gateway's lines name their account, and a function says whether the name
 *  buf[from, to) is the system account's. All lines of a leaf node belong to one account. */
export type Carries =
  | "one account"
  | "system account"
  | ((buf: Uint8Array, from: number, to: number) => boolean);

/** `account`: that of a leaf node connection; absent for a gateway. */
export function carriedBy(host: Pick<FlowHost, "accounts" | "isSystem">, account?: number): Carries {
  if (account !== undefined) return host.isSystem(account) ? "system account" : "one account";
  return (buf, from, to) => host.isSystem(host.accounts.find(buf, from, to));
}

export class LineOwners {
  /** The owner of what was read last. It is made of names, because ids are reused. */
  owner = "any";
  /** Whether that is not a tenant's own traffic, but the system account's or the connection's. */
  isSystem = false;
  readonly #line = new WrittenLine();
  /** Bytes of the last line that lie behind the last run. */
  #restBytes = 0;
  /** The account of the previous line in this run, so that the next line needs no new string. */
  #account = "";
  #isSystemAccount = false;
  #isSystemLine = false;

  constructor(private readonly carries: Carries) {}

  /** Reads the lines of one owner from `from` on, and returns where they end; at most `to`. A line may reach
   *  beyond `to`: the next call must then begin with its rest. */
  readRun(buf: Uint8Array, from: number, to: number): number {
    if (this.carries === "one account") return to;
    let end = from + this.#restBytes;
    if (end === from) end = this.readLine(buf, from);
    while (end < to && this.owner !== NOBODY && this.#ownerOf(buf, end) === this.owner) end = this.#line.end;
    this.#restBytes = Math.max(0, end - to);
    return end - this.#restBytes;
  }

  /** The next run begins with a new line. */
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
    // A call never gets the caller's own context, because any client can write the header.
    const { name: caller, isFollowed } = callerOf(buf, line.headersFrom, line.headersTo);
    if (caller === null || isFollowed) return NOBODY;
    return caller === "" ? this.#account : `${this.#account} ${caller}`;
  }
}

/** The system account carries the data of all accounts, so only a subject of one stream or consumer has an
 *  owner. It begins with a space, as no account does. */
function systemOwnerOf(buf: Uint8Array, { subjectFrom: from, subjectTo: to }: WrittenLine): string {
  let isOfOne = startsWith(buf, from, to, STREAM_REPLY);
  for (const prefix of GROUP_PREFIXES)
    isOfOne ||= startsWith(buf, from, to, prefix) && !rangeEquals(buf, from + prefix.length, to, META_GROUP);
  return isOfOne ? latin1TextOf(buf, from - 1, to) : NOBODY;
}

/** Returns where the account of an interest line begins; -1 for any other line. */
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
