// Sends the complete interest of accounts to one remote, in slices. Each slice is as large as the socket can
// take, so that a list of a million lines neither uses much memory nor delays messages. Source: gateway.md
// §3.5.

import type { Cursor, InterestStore } from "../../interest/store.ts";
import { LF } from "../../lib/ascii.ts";
import type { NameTable } from "../../lib/intern.ts";
import { LISTING_SLICE_BYTES, SERVER_LINE_BYTES } from "../../lib/limits.ts";
import { type CommandWriter, interestLineBytes, writeInterest } from "../../protocol/gateway-writer.ts";
import { isMappedSpace } from "../../protocol/subject/reserved.ts";
import type { GroupChange } from "../common/choice.ts";
import type { Egress } from "../common/egress.ts";
import { writeSlice } from "../common/interest-slice.ts";
import { RECEIVERS } from "../common/receivers.ts";
import { SubjectGroups } from "../common/subject-groups.ts";
import type { SubjectRules } from "./rules.ts";

/** "queues": the queue groups, sent when a connection is registered. "plain": the lines between start and
 *  complete. */
export type What = "queues" | "plain" | GroupChange;

interface Job {
  readonly account: number;
  readonly what: What;
  /** Rules that decide which interest may be sent. */
  readonly rules: SubjectRules;
  /** The queue group of a hand-over. */
  readonly group: number;
  cursor: Cursor | null;
}

/** Length of `RS+ ` and of the space after the account. */
const HEAD_BYTES = 5;

export class InterestSender {
  readonly #jobs: Job[] = [];
  /** Index of the current job; those before it are done. */
  #at = 0;
  readonly #groups: SubjectGroups;

  constructor(
    private readonly store: InterestStore,
    private readonly accounts: NameTable,
    private readonly queues: NameTable,
    private readonly egress: Egress,
    /** Called when the last line of a list is written. */
    private readonly listed: (account: number, what: What) => void,
  ) {
    this.#groups = new SubjectGroups(store);
  }

  /** Adds an account to the end of the queue. */
  add(account: number, what: What, rules: SubjectRules, group = 0): void {
    if (what === "plain" && this.#whole(account, rules)) return this.listed(account, what);
    this.#jobs.push({ account, what, rules, group, cursor: null });
  }

  /** Writes an account at once if it is small, as most are, so that no job is needed. Returns false if it is
   *  not. */
  #whole(account: number, rules: SubjectRules): boolean {
    const { egress } = this;
    const room = LISTING_SLICE_BYTES - egress.pendingBytes;
    if (!this.isIdle || !rules.isOpen || room <= 0) return false;
    const lines = this.store.writeAccounts(
      account,
      this.accounts.bytes(account),
      RECEIVERS.region.interest,
      room,
    );
    if (lines === null) return false;
    if (lines.length > 0) egress.bytes(lines);
    return true;
  }

  get isIdle(): boolean {
    return this.#jobs.length === this.#at;
  }

  /** Writes until the slice is full or all jobs are done. Call it again when the transport has taken
   *  bytes. */
  pump(): void {
    writeSlice(this.egress, () => this.#next());
  }

  /** Writes the next subject of the current job; of a plain list, as many as fit into the slice. Returns
   *  false if that is all for now. */
  #next(): boolean {
    const job = this.#jobs[this.#at];
    if (job === undefined) {
      this.#reset();
      return false;
    }
    job.cursor ??= this.store.cursor(job.account);
    if (job.what === "plain") this.#plain(job, job.cursor);
    else if (!job.cursor.isDone) this.#queuesOf(job, job.cursor.next());
    if (job.cursor.isDone) {
      job.cursor.close();
      this.#at++;
      this.listed(job.account, job.what);
    } else if (job.what === "plain") {
      // It has searched thousands of subjects, and may have written nothing.
      this.egress.mark();
      return false;
    }
    return true;
  }

  close(): void {
    for (let at = this.#at; at < this.#jobs.length; at++) this.#jobs[at]!.cursor?.close();
    this.#reset();
  }

  #reset(): void {
    this.#jobs.length = 0;
    this.#at = 0;
  }

  /** @hot Writes as many plain lines as fit into the slice. */
  #plain({ account, rules }: Job, cursor: Cursor): void {
    const { egress } = this;
    const name = this.accounts.bytes(account);
    const lines = this.store.writeList(
      cursor,
      name,
      RECEIVERS.region.interest,
      LISTING_SLICE_BYTES - egress.pendingBytes,
    );
    if (rules.isOpen) return egress.bytes(lines);
    for (let from = 0; from < lines.length; ) {
      const end = lines.indexOf(LF, from) + 1;
      if (rules.allowsInterest(lines, from + HEAD_BYTES + name.length, end - 2))
        egress.bytes(lines.subarray(from, end));
      from = end;
    }
  }

  #queuesOf({ account, rules, what, group }: Job, node: number): void {
    const queues = this.#groups.queuesAt(node, RECEIVERS.region.interest);
    if (queues.length === 0) return;
    const length = this.#groups.copySubject(node);
    const { subject } = this.#groups;
    if (isMappedSpace(subject, 0, length) || !rules.allowsInterest(subject, 0, length)) return;
    if (what !== "queues") this.write(what === "add", account, subject, 0, length, group);
    if (what === "add" || what === "remove") return;
    for (const queue of queues) {
      if (queue !== 0 || what === "withdraw")
        this.write(what === "queues", account, subject, 0, length, queue);
    }
  }

  /** Writes the start or complete command of an account. */
  command(writer: CommandWriter, account: number): void {
    const { egress } = this;
    const name = this.accounts.bytes(account);
    const at = egress.reserve(writer.lineBytes(name));
    egress.to = writer.write(name, egress.buf, at);
    egress.mark();
  }

  /** Sends a change of interest also as that of the hand-over's group, which stays while anything wants the
   *  subject. */
  share(
    added: boolean,
    account: number,
    subject: Uint8Array,
    from: number,
    to: number,
    queue: number,
    group: number,
  ): void {
    if (!added && this.#groups.hasOther(account, subject, from, to, queue, RECEIVERS.region.interest)) return;
    this.write(added, account, subject, from, to, group);
  }

  /** Writes one RS+ or RS- line, unless it is so long that the remote would close the connection. */
  write(added: boolean, account: number, subject: Uint8Array, from: number, to: number, queue: number): void {
    const { egress } = this;
    const name = this.accounts.bytes(account);
    const group = queue === 0 ? null : this.queues.bytes(queue);
    const bytes = interestLineBytes(name, to - from, group);
    if (bytes > SERVER_LINE_BYTES) return;
    const at = egress.reserve(bytes);
    egress.to = writeInterest(added, name, subject, from, to, group, egress.buf, at);
    egress.mark();
  }
}
