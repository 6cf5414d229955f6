// The interest that a region gets: RS+ and RS- by account. Queue groups and plain interest are separate
// snapshots, and WebAssembly writes the plain one. Source: gateway.md §3.5.

import { AdvertisedParts } from "../../border/advertised-parts.ts";
import type { Cursor } from "../../interest/store.ts";
import { LF } from "../../lib/ascii.ts";
import { latin1TextOf } from "../../lib/bytes.ts";
import { SNAPSHOT_SLICE_BYTES } from "../../lib/limits.ts";
import type { CommandWriter } from "../../protocol/gateway-writer.ts";
import type { InterestLine } from "../../protocol/interest-writer.ts";
import { isPrefixedSpace } from "../../protocol/subject/reserved.ts";
import type { SessionCore } from "../common/core.ts";
import type { Egress } from "../common/egress.ts";
import { RECEIVERS } from "../common/receivers.ts";
import type { GroupChange } from "../common/switchover-group.ts";
import { InterestSender } from "../inter-server/interest-sender.ts";
import type { SubjectRules } from "./rules.ts";

/** queues: the queue groups, sent when a connection is registered. plain: the lines between the commands
 *  start and complete. The others are steps of a switchover. */
export type SnapshotContent = "queues" | "plain" | GroupChange;

interface GatewaySnapshot {
  readonly account: number;
  readonly content: SnapshotContent;
  /** They decide which interest may be sent. */
  readonly rules: SubjectRules;
  /** The queue group of a switchover. */
  readonly group: number;
  /** Only the subjects with queue groups, or only the others; null: all. */
  readonly hasQueues: boolean | null;
  /** Another snapshot with the same content follows. */
  readonly isPart: boolean;
}

/** Whose interest a region gets, as bits. */
const HOLDERS = RECEIVERS.region.interest;

/** Length of `RS+ ` and of the space after the account. */
const HEAD_BYTES = 5;

/** WebAssembly searches this many rows in the time of one subject of a slice. */
const ROWS_PER_SUBJECT = 8;

export class GatewayInterestSender extends InterestSender<GatewaySnapshot> {
  /** Reused: each change of interest is written for every region. */
  readonly #line: InterestLine = { verb: "RS", origin: null, account: null, queue: null, weight: 0 };
  /** The groups of the snapshots. A stalled region may get them after the next switchover has begun. */
  readonly #heldGroups: number[] = [];
  readonly #parts = new AdvertisedParts();

  constructor(
    core: SessionCore,
    egress: Egress,
    /** Called when the last line of a snapshot is written. */
    private readonly onSnapshotSent: (account: number, content: SnapshotContent) => void,
    /** Returns the rules for messages from the region. */
    private readonly rulesOf: (account: number) => SubjectRules,
  ) {
    super(core, egress);
  }

  /** Adds a snapshot behind the others. Call pump() afterwards. */
  add(account: number, content: SnapshotContent, rules: SubjectRules, group = 0): void {
    if (group !== 0 && group !== this.#heldGroups.at(-1)) {
      this.core.queues.hold(group);
      this.#heldGroups.push(group);
    }
    if (content === "plain" && this.#writeWhole(account, rules)) this.onSnapshotSent(account, content);
    else for (const part of partsOf(content)) this.enqueue({ account, content, rules, group, ...part });
  }

  override close(): void {
    super.close();
    while (this.#heldGroups.length > 0) this.core.queues.release(this.#heldGroups.pop()!);
  }

  /** Writes a small account at once, without a snapshot object and a cursor: a region that connects may get
   *  thousands of them. Returns false if the account must wait or is too large. */
  #writeWhole(account: number, rules: SubjectRules): boolean {
    const { egress, core } = this;
    const room = SNAPSHOT_SLICE_BYTES - egress.pendingBytes;
    if (!this.isIdle || !rules.isOpen || room <= 0 || this.subjectsLeft <= 0) return false;
    this.#countSearch(account);
    const lines = core.store.writeAccounts(account, core.accounts.bytes(account), HOLDERS, room);
    if (lines === null) return false;
    if (lines.length > 0) egress.bytes(lines);
    return true;
  }

  protected override writeNext(snapshot: GatewaySnapshot, cursor: Cursor): boolean {
    if (snapshot.content !== "plain") return super.writeNext(snapshot, cursor);
    this.#writePlain(snapshot, cursor);
    return false;
  }

  /** Searches thousands of subjects, and writes as many plain lines as fit into the slice. */
  #writePlain({ account, rules }: GatewaySnapshot, cursor: Cursor): void {
    const { egress, core } = this;
    const name = core.accounts.bytes(account);
    const room = SNAPSHOT_SLICE_BYTES - egress.pendingBytes;
    this.#countSearch(account);
    const written = core.store.writeSnapshot(cursor, name, HOLDERS, room);
    if (rules.isOpen) return egress.bytes(written);
    // A copy, because write() may use the store.
    const lines = Buffer.from(written);
    for (let from = 0; from < lines.length; ) {
      const end = lines.indexOf(LF, from) + 1;
      const start = from + HEAD_BYTES + name.length;
      if (rules.allowsInterest(lines, start, end - 2)) this.write(true, account, lines, start, end - 2, 0);
      from = end;
    }
  }

  /** Small accounts share a slice, also if none of their interest is sent. */
  #countSearch(account: number): void {
    this.subjectsLeft -= this.core.store.rows(account) / ROWS_PER_SUBJECT;
  }

  protected writeSubject({ account, rules, content, group, hasQueues }: GatewaySnapshot, node: number): void {
    // A copy, because write() may call queuesAt() too.
    const queues = [...this.queuesAt(node, HOLDERS)];
    if (queues.length === 0 || (hasQueues !== null && hasQueues !== queues.some(Boolean))) return;
    const length = this.copySubject(node);
    const { subject } = this;
    if (isPrefixedSpace(subject, 0, length) || !rules.allowsInterest(subject, 0, length)) return;
    if (content === "announce" && queues.includes(0)) this.write(true, account, subject, 0, length, 0);
    if (content !== "add" && content !== "remove") {
      for (const queue of queues)
        if (queue !== 0) this.write(content !== "withdraw", account, subject, 0, length, queue);
    }
    if (content !== "queues")
      this.write(content === "add" || content === "announce", account, subject, 0, length, group, true);
  }

  protected override finished({ account, content, isPart }: GatewaySnapshot): void {
    if (!isPart) this.onSnapshotSent(account, content);
  }

  /** Writes the start or complete command of an account. */
  command(writer: CommandWriter, account: number): void {
    const { egress } = this;
    const name = this.core.accounts.bytes(account);
    const at = egress.reserve(writer.lineBytes(name));
    egress.commitLines(writer.write(name, egress.buf, at));
  }

  /** Repeats a change of interest for the switchover's `group`. The group keeps the subject while any
   *  interest in it is left. */
  share(
    added: boolean,
    account: number,
    subject: Uint8Array,
    from: number,
    to: number,
    queue: number,
    group: number,
  ): void {
    if (added || !this.outlasts(this.core.store.node(account, subject, from, to), queue, HOLDERS))
      this.write(added, account, subject, from, to, group, true);
  }

  /** Writes a change of interest in a pattern; under an allow list, in its parts within the list.
   *  `isShared`: `queue` is the group of a switchover. */
  write(
    added: boolean,
    account: number,
    subject: Uint8Array,
    from: number,
    to: number,
    queue: number,
    isShared = false,
  ): void {
    const parts = this.rulesOf(account).advertisedParts(subject, from, to);
    if (parts === null && this.#parts.isEmpty)
      return this.writeLine(added, account, subject, from, to, queue);
    const scope = `${account} ${queue}`;
    const pattern = latin1TextOf(subject, from, to);
    for (const part of parts ?? [subject.subarray(from, to)]) {
      const text = latin1TextOf(part, 0, part.length);
      if (added)
        this.#parts.add(scope, text, pattern, () => this.#isSubscribed(account, part, queue, isShared));
      if (added || this.#parts.remove(scope, text, pattern))
        this.writeLine(added, account, part, 0, part.length, queue);
    }
  }

  /** The group of a switchover stands for all interest in a subject. */
  #isSubscribed(account: number, subject: Uint8Array, queue: number, isShared: boolean): boolean {
    const node = this.core.store.node(account, subject, 0, subject.length);
    const queues = node === 0 ? [] : this.queuesAt(node, HOLDERS);
    return isShared ? queues.length > 0 : queues.includes(queue);
  }

  /** In optimistic mode: takes back the RS- of the subjects that a pattern covers. No RS- follows when the
   *  interest ends, so its parts are not recorded. */
  restore(account: number, subject: Uint8Array, from: number, to: number): void {
    const parts = this.rulesOf(account).advertisedParts(subject, from, to) ?? [subject.subarray(from, to)];
    for (const part of parts) this.writeLine(true, account, part, 0, part.length, 0);
  }

  /** Writes one RS+ or RS-. A region counts as one member of a queue group. */
  writeLine(
    added: boolean,
    account: number,
    subject: Uint8Array,
    from: number,
    to: number,
    queue: number,
  ): void {
    const line = this.#line;
    line.account = this.core.accounts.bytes(account);
    line.queue = this.queueName(queue);
    line.weight = added ? 1 : 0;
    this.line(line, subject, from, to);
  }
}

/** A region chooses a server for each queue group separately. A message must name a group of the cluster and
 *  that of the switchover to the same one. So a server has the first whenever it has the second for a
 *  matching subject, such as `jobs.*` beside a group on `jobs.a`. */
function partsOf(content: SnapshotContent): readonly Pick<GatewaySnapshot, "hasQueues" | "isPart">[] {
  if (content !== "announce" && content !== "withdraw") return [{ hasQueues: null, isPart: false }];
  return [
    { hasQueues: content === "announce", isPart: true },
    { hasQueues: content !== "announce", isPart: false },
  ];
}
