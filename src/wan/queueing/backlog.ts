// Holds one account's queued messages in one traffic class, and divides them into flows. Where messages from
// the same publisher may end up in two flows, it makes the later flow follow the earlier one (see flow.ts).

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
  /** The flow of everything that the account's clients publish. */
  readonly clients = new Flow(this, 0);
  /** Sequence numbers in `clients`: of the last message, and of the last `$JS.ACK`. Both ignore messages that
   *  travel in the system account, such as JetStream API calls. */
  lastPublished = 0;
  lastAcknowledged = 0;
  /** The flow that further messages share once FLOWS_MAX or SUBJECTS_MAX is reached. */
  readonly overflow = new Flow(this, 0);
  /** The flow for the Raft log of JetStream's meta group. Only the system account uses it. It exists even
   *  while empty, so that it can be told to wait for other flows before its next message arrives. */
  readonly metaLog = new Flow(this, 0);
  /** All other flows, by key. */
  readonly #flows = new Map<number, Flow>();
  /** The flow and sequence number of the last message to each subject, by subject hash. A consumer's
   *  heartbeat does not name its consumer, so only its subject shows which deliveries it must not overtake.
   *  Clients' messages and API responses are not tracked. */
  readonly #subjects = new Map<number, { flow: Flow; number: number }>();
  /** The number of subjects that were added or refused since #subjects was last swept. */
  #newSubjects = 0;
  /** The accounts that messages in `clients` name as their caller without proof, each with the sequence
   *  number of the last such message. See claim(). */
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

  /** Returns the arrival time of the oldest message, or `now` if there is none. */
  oldestSince(now: Millis): Millis {
    return this.flows.reduce((since, flow) => Math.min(since, flow.nextSince), now);
  }

  /** Chooses the flow for the message that the Publisher has just read, which has the sequence number
   *  `number`. That flow is made to follow any other flow that holds messages which this message must not
   *  overtake. */
  flowFor({ kind, flowKey, subjectKey }: Publisher, number: number): Flow {
    if (kind === FlowKind.Clients) return this.clients;
    if (kind === FlowKind.MetaLog) return this.metaLog;
    // Each response has a unique subject, so tracking them would let one tenant's requests fill #subjects.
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

  find(key: number): Flow | undefined {
    return this.#flows.get(key);
  }

  /** Finds or creates a flow. Earlier messages with this key may be in `overflow`, so the flow follows
   *  `overflow`. */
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

  /** Forgets an empty flow, unless the scheduler still lists it among the live or the catch-up flows. */
  forget(flow: Flow): void {
    if (this.shares.live.flows.has(flow) || this.shares.catchUp.flows.has(flow)) return;
    if (this.#flows.get(flow.key) === flow) {
      this.#flows.delete(flow.key);
      this.tables.bytes -= TABLE_BYTES.flow;
      flow.forgetLeaders();
    }
    if (this.bytes === 0 && this.account.inFlightBytes === 0) this.#forgetSentSubjects();
  }

  /** Must be called when the newest message in `clients` names `caller`'s account in a header that we cannot
   *  verify. It may be a real call to an imported service, or a forgery. So the message stays in this
   *  account's flow and share, but does not overtake the caller's earlier messages. The caller's later
   *  messages wait for it only if little is queued ahead of it, so that a forgery cannot hold them up. */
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

  /** Must be called when `caller` queues a verified call to one of this account's services. The unverified
   *  calls that claim() has recorded in its name are then probably real too, so `caller` now waits for
   *  them. */
  confirmClaims(caller: Backlog): void {
    const last = this.#claims.get(caller);
    if (last !== undefined) caller.clients.follow(this.clients, last);
  }
}
