// The interest that a leaf node or hub gets: LS+ and LS- in the account of its connection. Source:
// leafnode.md §3.
//
// Normally each subject goes out with its own queue groups. During a hand-over it goes out with the
// hand-over's queue group, in addition or instead, see src/server/hand-over.ts.

import type { Cursor } from "../../interest/store.ts";
import { bytesOf } from "../../lib/bytes.ts";
import { isLoopSubject } from "../../protocol/subject/reserved.ts";
import type { SessionCore } from "../common/core.ts";
import { InterestSender } from "../common/interest-sender.ts";
import { interestForLeaf } from "../common/receivers.ts";
import type { LeafHost } from "./host.ts";
import type { LeafSession } from "./session.ts";

/** Replies to requests that crossed a gateway; the second one is for versions before 2.1.2. */
const MAPPED_REPLIES = ["_GR_.>", "$GR.*.>"].map(bytesOf);

/** Whose interest a leaf node gets depends on the leaf node: `weightFor` decides. */
const ALL_HOLDERS = -1;

/** Skipping this many subjects takes about as long as listing one. */
const SKIPPED_MAX = 32;

type LineChange = "add" | "remove" | "skip";

interface LeafList {
  readonly account: number;
  /** What the list does with the normal lines. */
  readonly own: LineChange;
  /** What it does with the lines of the hand-over's `group`. */
  readonly shared: LineChange;
  readonly group: number;
}

export class LeafInterestSender extends InterestSender<LeafList> {
  /** The peer may have interest from before its permissions changed. */
  #removesDenied = false;
  /** The peer gets the normal lines. */
  #isOwn = true;
  /** The queue group of a hand-over; 0: none. */
  #group = 0;
  /** The number of members that we count for in this group. */
  #groupWeight = 1;

  constructor(
    core: SessionCore,
    private readonly host: LeafHost,
    private readonly session: LeafSession,
  ) {
    super(core, session.egress);
  }

  /** Sends the loop detection subject, and then all interest. */
  start(): void {
    const loop = this.host.loopSubject(this.session.account);
    this.write(loop, 0, loop.length, 0, 1);
    if (this.core.hasGateways) {
      for (const subject of MAPPED_REPLIES) this.tell(subject, 0, subject.length, 0, 1);
    }
    this.#listAll();
  }

  /** Sends all interest once more, and removes what permissions no longer allow. */
  again(): void {
    this.#removesDenied = true;
    this.#listAll();
  }

  /** Call it before start(): the peer then gets no lines until tellAs(), and a group with this weight. */
  startSilent(weight: number): void {
    this.#isOwn = false;
    this.#groupWeight = weight;
  }

  /** Turns the normal lines on or off, and those of a hand-over's group (0: off). Sends the difference. Wait
   *  for `isIdle` first. */
  tellAs(isOwn: boolean, group: number): void {
    const changed = group === 0 ? this.#group : group;
    const own = changeOf(this.#isOwn, isOwn);
    const shared = changeOf(this.#group !== 0, group !== 0);
    this.#isOwn = isOwn;
    this.#group = group;
    for (const subject of MAPPED_REPLIES) {
      if (own !== "skip") this.write(subject, 0, subject.length, 0, own === "add" ? 1 : 0);
      if (shared !== "skip")
        this.write(subject, 0, subject.length, changed, shared === "add" ? this.#groupWeight : 0);
    }
    this.#replaceList(own, shared, changed);
  }

  #listAll(): void {
    this.#replaceList(changeOf(false, this.#isOwn), changeOf(false, this.#group !== 0), this.#group);
  }

  #replaceList(own: LineChange, shared: LineChange, group: number): void {
    this.close();
    this.enqueue({ account: this.session.account, own, shared, group });
    this.pump();
  }

  /** Skips subjects whose holders are all hidden from the peer: for an isolated leaf node, nearly all. */
  protected override listNext(list: LeafList, cursor: Cursor): boolean {
    if (list.shared === "remove") return super.listNext(list, cursor);
    const holders = interestForLeaf(this.session.isHub, this.session.isolated, true);
    const node = cursor.nextOf(holders, SKIPPED_MAX);
    if (node !== 0) this.listSubject(list, node);
    return true;
  }

  protected listSubject({ own, shared, group }: LeafList, node: number): void {
    const length = this.copySubject(node);
    const { session, subject } = this;
    const isAllowed = session.maySendInterest(subject, 0, length);
    if (!isAllowed && !this.#removesDenied) return;
    let isWanted = false;
    for (const queue of this.queuesAt(node, ALL_HOLDERS)) {
      const weight = this.core.interest.weightFor(session, node, queue);
      if (weight === 0) continue;
      isWanted = true;
      if (own !== "skip") this.write(subject, 0, length, queue, isAllowed && own === "add" ? weight : 0);
    }
    // A removal covers unwanted subjects too: tell() keeps the group's line for holders of any kind.
    if (shared === "skip" || (shared === "add" && !isWanted) || isLoopSubject(subject, 0, length)) return;
    this.write(subject, 0, length, group, isAllowed && shared === "add" ? this.#groupWeight : 0);
  }

  /** Sends a change of our interest. A hand-over's group keeps the subject until all interest ends. */
  tell(subject: Uint8Array, from: number, to: number, queue: number, weight: number): void {
    if (this.#isOwn) this.write(subject, from, to, queue, weight);
    if (this.#group === 0 || isLoopSubject(subject, from, to)) return;
    if (weight > 0) return this.write(subject, from, to, this.#group, this.#groupWeight);
    const node = this.core.store.node(this.session.account, subject, from, to);
    if (!this.outlasts(node, queue, ALL_HOLDERS)) this.write(subject, from, to, this.#group, 0);
  }

  /** Writes one LS+, or LS- if the weight is 0. */
  write(subject: Uint8Array, from: number, to: number, queue: number, weight: number): void {
    const name = this.queueName(queue);
    this.line({ verb: "LS", origin: null, account: null, queue: name, weight }, subject, from, to);
  }
}

function changeOf(before: boolean, after: boolean): LineChange {
  if (before === after) return "skip";
  return after ? "add" : "remove";
}
