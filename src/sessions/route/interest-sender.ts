// Sends this server's own interest to another server of the cluster: first all of it, then each change. The
// first list is sent in slices, as the socket takes them. Source: route.md §3.

import type { Cursor } from "../../interest/store.ts";
import { bytesOf } from "../../lib/bytes.ts";
import { SERVER_LINE_BYTES } from "../../lib/limits.ts";
import { routeInterestLineBytes, writeRouteInterest } from "../../protocol/route-writer.ts";
import type { SessionCore } from "../common/core.ts";
import { writeSlice } from "../common/interest-slice.ts";
import { RECEIVERS } from "../common/receivers.ts";
import { SubjectGroups } from "../common/subject-groups.ts";
import type { RouteHost } from "./host.ts";
import type { RouteSession } from "./session.ts";

export class RouteInterestSender {
  /** The accounts that are still to be sent; the next one is last. */
  #jobs: number[] = [];
  #cursor: Cursor | null = null;
  readonly #groups: SubjectGroups;
  #line = new Uint8Array(256);

  constructor(
    private readonly core: SessionCore,
    private readonly host: RouteHost,
    private readonly session: RouteSession,
  ) {
    this.#groups = new SubjectGroups(core.store);
  }

  get isIdle(): boolean {
    return this.#cursor === null && this.#jobs.length === 0;
  }

  start(): void {
    this.#jobs = [...this.host.ownAccounts()].filter((account) => this.session.share.has(account));
    this.pump();
  }

  /** Sends all interest in an account that is new here. */
  add(account: number): void {
    if (!this.session.share.has(account)) return;
    this.#jobs.push(account);
    this.pump();
  }

  /** Writes until the slice is full or everything is sent. Call it again when the transport has taken
   *  bytes. */
  pump(): void {
    writeSlice(this.session.egress, () => this.#next());
  }

  /** Returns false if everything is sent. */
  #next(): boolean {
    if (this.#cursor === null) {
      const job = this.#jobs.pop();
      if (job === undefined) return false;
      this.#cursor = this.core.store.cursor(job);
    }
    const node = this.#cursor.next();
    if (node !== 0) this.#node(node);
    else {
      this.#cursor.close();
      this.#cursor = null;
    }
    return true;
  }

  close(): void {
    this.#cursor?.close();
    this.#cursor = null;
    this.#jobs = [];
  }

  #node(node: number): void {
    const { egress } = this.session;
    const account = this.core.store.nodeAccount(node);
    const holders = (this.session.isBridge ? RECEIVERS.routeOfBridge : RECEIVERS.route).interest;
    for (const queue of this.#groups.queuesAt(node, holders)) {
      const length = this.#groups.copySubject(node);
      const { subject } = this.#groups;
      const tell = (origin: string | null, weight: number): void =>
        egress.bytes(this.#lineOf(account, subject, length, queue, origin, weight));
      this.host.interestFor(this.session, node, queue, tell);
    }
  }

  /** Writes one line about subject[0, length). A weight of 0 ends the interest. Writes nothing if the line is
   *  longer than servers accept, or if another connection carries the account. */
  write(
    account: number,
    subject: Uint8Array,
    length: number,
    queue: number,
    origin: string | null,
    weight: number,
  ): void {
    if (!this.session.share.has(account)) return;
    this.session.egress.bytes(this.#lineOf(account, subject, length, queue, origin, weight));
  }

  /** The line is valid until the next call; empty if it is too long, or the subject must not come in. */
  #lineOf(
    account: number,
    subject: Uint8Array,
    length: number,
    queue: number,
    origin: string | null,
    weight: number,
  ): Uint8Array {
    const interest = {
      origin: origin === null ? null : bytesOf(origin),
      account: this.session.share.nameOf(account),
      queue: queue === 0 ? null : this.core.queues.bytes(queue),
      weight,
    };
    const bytes = routeInterestLineBytes(interest, length);
    const mayTell = this.session.in.allowsInterest(subject, 0, length);
    if (!mayTell || bytes > SERVER_LINE_BYTES) return this.#line.subarray(0, 0);
    if (this.#line.length < bytes) this.#line = new Uint8Array(bytes * 2);
    const end = writeRouteInterest(interest, this.session.origins, subject, 0, length, this.#line, 0);
    return this.#line.subarray(0, end);
  }
}
