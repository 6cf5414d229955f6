// The messages of one account in one traffic class, and the flows in which they wait.

import type { Millis } from "../../lib/clock.ts";
import { TABLE_BYTES, type Tables } from "./backlog-bound.ts";
import { CLAIMED_BYTES_MAX, FLOWS_MAX, SUBJECTS_MAX } from "./constants.ts";
import { Flow } from "./flow.ts";
import type { Loss } from "./losses.ts";
import { FlowKind, type Publisher } from "./publisher.ts";
import type { BandShares, WaitingAccount } from "./scheduler.ts";
import type { TrafficClass } from "./traffic-class.ts";

export class Backlog {
  bytes = 0;
  /** The loss record to which this backlog's dropped messages were last added. */
  loss: Loss | null = null;
  readonly clients = new Flow(this, 0);
  /** The numbers of the last message of `clients` outside the system account, and of its last `$JS.ACK`. */
  lastPublished = 0;
  lastAcknowledged = 0;
  /** The flow of the messages for which the limits leave no flow of their own. */
  readonly overflow = new Flow(this, 0);
  /** The log of the meta group, in the system account. It outlasts its messages: see sorted-messages.ts. */
  readonly metaLog = new Flow(this, 0);
  /** All other flows, by key. */
  readonly #flows = new Map<number, Flow>();
  /** By subject: the last delivery, status or message of the servers. A consumer's heartbeat does not name
   *  its consumer, so only this tells which deliveries it must not pass. */
  readonly #subjects = new Map<number, { flow: Flow; number: number }>();
  /** Subjects that were added or refused since sent ones were last removed. */
  #newSubjects = 0;
  /** By the backlog of another account: the last message of `clients` that may be a call by that account. */
  readonly #claims = new Map<Backlog, number>();

  constructor(
    readonly account: WaitingAccount,
    readonly trafficClass: TrafficClass,
    readonly shares: BandShares,
    readonly tables: Tables,
  ) {
    tables.bytes += TABLE_BYTES.backlog;
  }

  get weightedBytes(): number {
    return this.bytes / this.shares.live.weight;
  }

  /** The flows in which messages wait. */
  get flows(): Flow[] {
    return [this.clients, this.overflow, this.metaLog, ...this.#flows.values()].filter(
      ({ count }) => count > 0,
    );
  }

  /** Returns the arrival time of the oldest message; `now` if there is none. */
  oldestSince(now: Millis): Millis {
    return this.flows.reduce((since, flow) => Math.min(since, flow.nextSince), now);
  }

  /** Returns the flow for the message with this sequence number. */
  flowFor({ kind, flowKey, subjectKey }: Publisher, number: number): Flow {
    if (kind === FlowKind.Clients) return this.clients;
    if (kind === FlowKind.MetaLog) return this.metaLog;
    // Each response has a subject of its own, so one tenant's requests could fill the table of subjects.
    if (kind === FlowKind.Responses || kind === FlowKind.UnknownCaller) return this.#flowWithKey(flowKey);
    const last = this.#subjects.get(subjectKey);
    const waits = last !== undefined && last.flow.oldestNumber <= last.number;
    let own = kind === FlowKind.OtherStatus ? this.clients : this.#flows.get(flowKey);
    if (waits && (kind === FlowKind.Status || kind === FlowKind.OtherStatus)) own = last.flow;
    const isTracked = last !== undefined || this.#hasRoomForSubject();
    const flow = isTracked ? (own ?? this.#flowWithKey(flowKey)) : this.overflow;
    if (own !== undefined) flow.follow(own);
    if (waits) flow.follow(last.flow, last.number);
    flow.follow(this.overflow);
    if (last !== undefined) {
      last.flow = flow;
      last.number = number;
    } else if (isTracked) {
      this.#subjects.set(subjectKey, { flow, number });
      this.tables.bytes += TABLE_BYTES.entry;
    }
    return flow;
  }

  /** Returns the flow with this key, if there is one. */
  find(key: number): Flow | undefined {
    return this.#flows.get(key);
  }

  /** Earlier messages with this key may wait in `overflow`, so the flow follows it. */
  #flowWithKey(key: number): Flow {
    if (!this.#flows.has(key) && this.#flows.size < FLOWS_MAX) {
      this.#flows.set(key, new Flow(this, key));
      this.tables.bytes += TABLE_BYTES.flow;
    }
    const flow = this.#flows.get(key) ?? this.overflow;
    flow.follow(this.overflow);
    return flow;
  }

  #hasRoomForSubject(): boolean {
    if (++this.#newSubjects >= SUBJECTS_MAX / 4) {
      this.#newSubjects = 0;
      this.#forgetSentSubjects();
    }
    return this.#subjects.size < SUBJECTS_MAX;
  }

  #forgetSentSubjects(): void {
    for (const [key, { flow, number }] of this.#subjects) {
      if (flow.oldestNumber <= number) continue;
      this.#subjects.delete(key);
      this.tables.bytes -= TABLE_BYTES.entry;
    }
  }

  /** Forgets an empty flow once it has left the round robins of both classes. */
  forget(flow: Flow): void {
    if (this.shares.live.flows.has(flow) || this.shares.catchUp.flows.has(flow)) return;
    if (this.#flows.get(flow.key) === flow) {
      this.#flows.delete(flow.key);
      this.tables.bytes -= TABLE_BYTES.flow;
      flow.forgetLeaders();
    }
    if (this.bytes === 0 && this.account.inFlightBytes === 0) this.#forgetSentSubjects();
  }

  /** The last message of `clients` names the account of `caller` without proof. It is that account's call
   *  of an imported service, or another account's client has written the header: the two look the same. So it
   *  stays in this account's flow and share, and passes none of the caller's messages. The caller's later
   *  messages wait for it only if that costs them little, or else a forged header could hold them up. */
  claim(caller: Backlog, number: number): void {
    const { clients } = this;
    clients.followNextOf(caller.clients, number);
    if (!this.#claims.has(caller)) this.tables.bytes += TABLE_BYTES.entry;
    this.#claims.set(caller, number);
    const bytesMax = CLAIMED_BYTES_MAX + caller.clients.bytes - this.shares.live.debtBytes;
    if (!clients.exceeds(bytesMax, caller.clients)) caller.clients.follow(clients, number);
  }

  hasClaimed(caller: Backlog): boolean {
    return this.#claims.has(caller);
  }

  /** A proven call by the account of `caller` waits there. That account does import a service of this one, so
   *  the call must not pass its earlier unproven ones. */
  confirmClaims(caller: Backlog): void {
    const last = this.#claims.get(caller);
    if (last !== undefined) caller.clients.follow(this.clients, last);
  }
}
