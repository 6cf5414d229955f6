// Remembers the subscriptions that the accepting nats-server has sent on one connection, and which of them
// have been advertised to the dialing nats-server. A gateway sends its interest only once, so the tunnel
// needs its own copy in order to correct the dialer later. It does that in four cases:
//
// - Interest that a rule denies is withheld until a reload allows it. Otherwise the dialer could choose a
//   queue group in a denied region, and the tunnel would drop those messages. A non-queue subscription that
//   has already been advertised stays, whatever the rules.
// - While a region is down or congested, its queue groups are withdrawn if a healthier region has them too.
// - While a region is unreachable, the subscriptions that JetStream consumers deliver to are withdrawn.
//   Otherwise the consumers would use up their delivery attempts, and skip those messages if the link is not
//   resumed. The subscriptions for pull requests are withdrawn too; see delivery-subjects.ts. After a stale
//   connection, the consumers stay paused for the first moments of the next one.
// - After a failover, the new server sends all of its interest again, and only the difference is forwarded.
//
// Each subscription is a row in the shared store of interest-cache.ts. Only the last two cases need rows for
// allowed non-queue subscriptions, so inbound connections do not store those.

import { Charge } from "../../access/budgets/allowance.ts";
import { MEMORY_KEY, type RegionBudget } from "../../access/budgets/region-budget.ts";
import { type InterestRow, MatchList } from "../../interest/store.ts";
import { latin1TextOf } from "../../lib/bytes.ts";
import type { NameTable } from "../../lib/intern.ts";
import { keyedHash } from "../../lib/keyed-hash.ts";
import type { Frame } from "../../protocol/frame.ts";
import { isJetStreamAck, isPullRequest, serverReplyAt } from "../../protocol/subject/reserved.ts";
import { isSubscribable } from "../../protocol/subject/subject.ts";
import type { TunnelSession } from "../sockets/session.ts";
import type { TunnelAccount } from "./accounts.ts";
import { DeliverySubjects } from "./delivery-subjects.ts";
import { ConnectionHealth, type TunnelInterestCache } from "./interest-cache.ts";

/** An upper bound on the memory for one row, without its subject and queue group name. */
const ROW_BYTES = 100;

/** The two classes of rows are non-queue and queue subscriptions. A mask has one bit for each class. */
const [PLAIN, GROUP] = [0, 1];
const [ALL_MASK, GROUPS_MASK] = [0b11, 0b10];

/**
 * The flags of a subscription, which are kept in the `weight` field of its row. The row's `tag` field says
 * how many failovers had happened when the accepting nats-server last sent the subscription.
 *
 * - ADVERTISED: the dialer currently knows the subscription.
 * - PASSED: it is an allowed non-queue subscription, which is charged to a separate memory budget.
 * - SUSPENDED: it receives a consumer's deliveries or pull requests, and the region is unreachable.
 */
const [ADVERTISED, PASSED, SUSPENDED] = [1, 2, 4];

/** The most subjects that a review may skip in one step, which keeps each step short. */
const SKIPPED_MAX = 4;

const NOTHING = new Uint8Array(0);

export interface InterestScope {
  readonly region: string;
  readonly budget: RegionBudget;
  /** The socket to the dialing nats-server. */
  readonly dialer: TunnelSession;
  readonly names: NameTable;
}

export class AdvertisedInterest {
  /** The accounts for which a denied subscription or a queue group could not be stored, for lack of room. If
   *  their rules change, the connection must be replaced. */
  readonly forgotten = new Set<TunnelAccount>();
  readonly region: string;
  #health: ConnectionHealth = ConnectionHealth.Good;
  #isUnreachable = false;
  #isSuspending = false;
  readonly #deliveries: DeliverySubjects;
  /** Any client can send a pull request, so these subjects must not displace those of deliveries. */
  readonly #pulls: DeliverySubjects;
  /** The subscriptions that are not advertised yet; see postpone(). */
  #postponed: ReadonlySet<string> | null = null;
  #failovers = 0;
  /** These two fields track a failover: whether the new server has started to send every account's interest,
   *  and which accounts it has not finished. */
  #haveSnapshotsStarted = true;
  readonly #incomplete = new Set<TunnelAccount>();
  /** The accounts that have ever had a row, by ID. */
  readonly #accounts = new Map<number, TunnelAccount>();
  readonly #charges: readonly [correctable: Charge, passed: Charge];
  /** Which rows still need to be reviewed, as a bit mask of PLAIN and GROUP. */
  #dueMask = 0;
  #isReviewing = false;
  #isClosed = false;
  /** The lookup key for the current RS+ or RS-. It is reused, because a snapshot may have a million
   *  subscriptions. */
  readonly #line: InterestRow;
  readonly #untracked: UntrackedInterest;

  /** `permanentGap` says why this connection will never store all of its interest, or is null if it can. */
  constructor(
    private readonly cache: TunnelInterestCache,
    private readonly scope: InterestScope,
    private permanentGap: string | null,
  ) {
    const { region, budget, dialer } = scope;
    this.region = region;
    this.#charges = [new Charge(budget.withheld), new Charge(budget.cached)];
    const owner = dialer.id;
    this.#line = { account: 0, buf: NOTHING, from: 0, to: 0, queue: 0, holder: 0, owner, tag: 0, weight: 0 };
    this.#deliveries = new DeliverySubjects(scope.names.seed);
    this.#pulls = new DeliverySubjects(scope.names.seed);
    this.#untracked = new UntrackedInterest(scope.names.seed);
    cache.owners.set(owner, this);
  }

  /** Why the stored interest is incomplete, or null if it is complete. With incomplete interest, the
   *  connection can neither fail over nor pause consumers. */
  get gap(): string | null {
    if (this.permanentGap !== null) return this.permanentGap;
    return this.#untracked.isEmpty ? null : `its interest does not fit into ${MEMORY_KEY}`;
  }

  // ---- input from the acceptor; each method returns whether to forward it to the dialer ----

  /** Handles the RS+ in `frame`. */
  added(account: TunnelAccount, frame: Frame): boolean {
    const isGroup = frame.queuesTo > frame.queuesFrom;
    const isAllowed = account.rules.allowsInterest(frame.buf, frame.subjectFrom, frame.subjectTo);
    // The dialer ignores an invalid subject, so there is nothing to correct later.
    if (!isSubscribable(frame.buf, frame.subjectFrom, frame.subjectTo)) return isAllowed;
    const known = this.#find(account, frame);
    if (known !== 0) return this.#announcedAgain(account, known);
    const isCorrectable = isGroup || !isAllowed;
    // In optimistic mode, a nats-server does not store non-queue subscriptions.
    if (!isCorrectable && (this.permanentGap !== null || !account.hasSnapshot)) return true;
    const isPostponed = this.#postponed?.has(latin1TextOf(frame.buf, frame.accountFrom, frame.subjectTo));
    const row = this.#add(account, frame, isCorrectable ? 0 : PASSED | (isPostponed ? 0 : ADVERTISED));
    if (row === 0) {
      if (isCorrectable) this.forgotten.add(account);
      this.#untracked.add(frame);
      return isAllowed;
    }
    if (!isAllowed) account.deniedInterest++;
    return isCorrectable ? this.#setAdvertised(row, this.#isWanted(account, row)) : !isPostponed;
  }

  #announcedAgain(account: TunnelAccount, row: number): boolean {
    this.cache.store.setRowTag(row, this.#failovers);
    if (!this.#isWanted(account, row)) return false;
    return this.isAdvertised(row) ? this.#failovers === 0 : this.#setAdvertised(row, true);
  }

  /** Handles the RS- in `frame`. */
  removed(account: TunnelAccount, frame: Frame): boolean {
    const row = this.#find(account, frame);
    if (row === 0) {
      this.#untracked.remove(frame);
      return true;
    }
    const isAdvertised = this.isAdvertised(row);
    if (isAdvertised && frame.queuesTo > frame.queuesFrom) {
      this.#setAdvertised(row, false);
      this.cache.restoreOthers(account.account, row);
    }
    this.#remove(row);
    return isAdvertised;
  }

  /** Handles the start or the end of a snapshot, in which the acceptor lists all of an account's interest. A
   *  repeated start is not forwarded, because the dialer would stop sending the account's messages until the
   *  snapshot ends. */
  snapshot(account: TunnelAccount, event: "Start" | "Complete"): boolean {
    if (account.account === 0) this.permanentGap ??= `its accounts do not fit into ${MEMORY_KEY}`;
    if (this.#failovers === 0 || account.account === 0) return true;
    if (event === "Start") {
      if (!this.#isCurrent) this.#incomplete.add(account);
      return !account.hasSnapshot;
    }
    if (this.#incomplete.delete(account) && this.#isCurrent) this.#review(ALL_MASK);
    return account.mode !== "InterestOnly";
  }

  /** Handles an A+ or A-. After a failover it is ignored for an interest-only account, because it only means
   *  that the new server has not loaded the account. */
  accountChanged(account: TunnelAccount): boolean {
    if (account.hasSnapshot && this.#failovers > 0) return false;
    if (account.hasSnapshot) this.permanentGap ??= "an account has left the interest-only mode";
    return true;
  }

  // ---- events on the connection ----

  /** Called after a failover. Subscriptions that the new server does not send again are withdrawn once its
   *  snapshots are complete. */
  restart(): void {
    this.#failovers++;
    this.#haveSnapshotsStarted = false;
    this.#incomplete.clear();
  }

  /** Called when the new server answers its first PING. By then it has started the snapshot of every account
   *  that it has. */
  snapshotsStarted(): void {
    this.#haveSnapshotsStarted = true;
    if (this.#isCurrent) this.#review(ALL_MASK);
  }

  /** Whether the current server has sent all of its interest, so that rows from earlier servers are stale. */
  get #isCurrent(): boolean {
    return this.#haveSnapshotsStarted && this.#incomplete.size === 0;
  }

  /** Sets the connection's health. A queue group is withdrawn while a region with a healthier connection has
   *  it too. */
  setHealth(health: ConnectionHealth): void {
    if (health === this.#health) return;
    this.#health = health;
    this.cache.healthChanged();
    this.#review(GROUPS_MASK);
  }

  /** Pauses JetStream consumers until setReachable() is called, by withdrawing the subscriptions that they
   *  deliver to, and those for pull requests. Returns false if the stored interest is incomplete, in which
   *  case only closing the connection can stop deliveries. Pull requests alone are no reason to close it. */
  setUnreachable(): boolean {
    this.#isUnreachable = true;
    if (this.#deliveries.isEmpty && this.#pulls.isEmpty) return true;
    if (this.gap !== null) return this.#deliveries.isEmpty;
    if (!this.#isSuspending) this.cache.run(this.#suspendEach());
    return true;
  }

  setReachable(): void {
    if (!this.#isUnreachable) return;
    this.#isUnreachable = false;
    this.#review(ALL_MASK);
  }

  /** Returns the subjects that consumers are delivering to, each as "ACCOUNT subject", and forgets them. */
  takeDeliveries(): Set<string> {
    const subjects = new Set<string>();
    for (let next = this.#deliveries.take(); next !== undefined; next = this.#deliveries.take())
      subjects.add(wordsOf([this.scope.names.bytes(next.account.account), next.subject]));
    return subjects;
  }

  /** Withholds new non-queue subscriptions to exactly these subjects, which come from takeDeliveries(). */
  postpone(subjects: ReadonlySet<string>): void {
    this.#postponed = subjects;
  }

  advertisePostponed(): void {
    this.#postponed = null;
    this.#review(ALL_MASK);
  }

  /** @hot Call it for each forwarded message. Returns false if the connection must be closed; see
   *  setUnreachable(). */
  passed(account: TunnelAccount, frame: Frame): boolean {
    const { buf, subjectFrom, subjectTo, replyFrom, replyTo } = frame;
    if (replyTo > replyFrom) {
      // Only deliveries have an acknowledgement subject as their reply, because servers reject it from
      // clients.
      const isDelivery = isJetStreamAck(buf, serverReplyAt(buf, replyFrom, replyTo), replyTo);
      if (isDelivery) this.#deliveries.note(account, frame);
      else if (isPullRequest(buf, subjectFrom, subjectTo)) this.#pulls.note(account, frame);
    }
    // Allocates only while the remote server is unreachable.
    return !this.#isUnreachable || this.setUnreachable();
  }

  rulesChanged(): void {
    this.#review(ALL_MASK);
  }

  /** Called when the queue groups of other connections have changed. */
  groupsChanged(): void {
    if (this.#health !== ConnectionHealth.Good) this.#review(GROUPS_MASK);
  }

  /** Immediately advertises or withdraws this row, if the nats-server's view of it is wrong. */
  reviewRow(account: number, row: number): void {
    this.#correct(this.#accounts.get(account)!, row);
  }

  /** How well the connection delivers messages. It is Down if the local nats-server cannot send on it. */
  get health(): ConnectionHealth {
    const { side, closing } = this.scope.dialer;
    return side === "cluster" && closing === null ? this.#health : ConnectionHealth.Down;
  }

  /** Frees all rows. Call it when the connection has ended. */
  clear(): void {
    this.#isClosed = true;
    this.cache.owners.delete(this.#line.owner);
    this.#review(ALL_MASK);
  }

  // ---- rows ----

  isAdvertised(row: number): boolean {
    return (this.cache.store.rowWeight(row) & ADVERTISED) !== 0;
  }

  #setAdvertised(row: number, isAdvertised: boolean): boolean {
    const { cache } = this;
    const { store } = cache;
    store.setRowWeight(row, (store.rowWeight(row) & ~ADVERTISED) | (isAdvertised ? ADVERTISED : 0));
    if (this.#health !== ConnectionHealth.Down) cache.haveGroupsChanged = true;
    return isAdvertised;
  }

  /** Whether the subscription should currently be advertised to the dialer. */
  #isWanted({ rules }: TunnelAccount, row: number): boolean {
    const { cache } = this;
    const { store } = cache;
    const isAdvertised = this.isAdvertised(row);
    if (store.rowTag(row) !== this.#failovers && (this.#isCurrent || !isAdvertised)) return false;
    if (this.#isUnreachable && (store.rowWeight(row) & SUSPENDED) !== 0) return false;
    const isGroup = store.groupClass(store.rowGroup(row)) === GROUP;
    if (!isGroup && isAdvertised) return true;
    if (isGroup && cache.isServedBetter(row, this.region, this.#health)) return false;
    const subject = rules.isOpen ? null : this.#subjectOf(row);
    return subject === null || rules.allowsInterest(subject, 0, subject.length);
  }

  #subjectOf(row: number): Uint8Array {
    const { store } = this.cache;
    const node = store.groupNode(store.rowGroup(row));
    const subject = new Uint8Array(store.subjectLength(node));
    store.copySubject(node, subject, 0);
    return subject;
  }

  #lineOf({ account }: TunnelAccount, frame: Frame, queue: number): InterestRow {
    const line = this.#line;
    line.account = account;
    line.buf = frame.buf;
    line.from = frame.subjectFrom;
    line.to = frame.subjectTo;
    line.queue = queue;
    line.holder = queue === 0 ? PLAIN : GROUP;
    return line;
  }

  /** Returns the row for the subscription in `frame`, or 0 if there is none. */
  #find(account: TunnelAccount, frame: Frame): number {
    if (!this.#accounts.has(account.account)) return 0;
    const { buf, queuesFrom, queuesTo } = frame;
    const queue = queuesTo > queuesFrom ? this.cache.queues.find(buf, queuesFrom, queuesTo) : 0;
    if (queue === 0 && queuesTo > queuesFrom) return 0;
    return this.cache.store.find(this.#lineOf(account, frame, queue));
  }

  /** Stores the subscription in `frame`. Returns its row, or 0 if there is no room. */
  #add(account: TunnelAccount, frame: Frame, flags: number): number {
    const { store, queues } = this.cache;
    const { buf, subjectFrom, subjectTo, queuesFrom, queuesTo } = frame;
    const [subjectBytes, queueBytes] = [subjectTo - subjectFrom, queuesTo - queuesFrom];
    if (account.account === 0 || !store.hasRoom(account.account)) return 0;
    const queue = queueBytes === 0 ? 0 : queues.internBytes(buf, queuesFrom, queuesTo, this.scope.budget.id);
    if (queue === 0 && queueBytes > 0) return 0;
    if (!this.#chargeOf(flags).take(ROW_BYTES + subjectBytes + queueBytes)) return 0;
    if (queue !== 0) queues.hold(queue);
    this.#accounts.set(account.account, account);
    const line = this.#lineOf(account, frame, queue);
    line.tag = this.#failovers;
    line.weight = flags;
    return store.add(line);
  }

  #chargeOf(flags: number): Charge {
    return this.#charges[(flags & PASSED) === 0 ? 0 : 1];
  }

  #remove(row: number): void {
    const { store, queues } = this.cache;
    const group = store.rowGroup(row);
    const queue = store.groupQueue(group);
    const bytes = ROW_BYTES + store.subjectLength(store.groupNode(group)) + queues.length(queue);
    this.#chargeOf(store.rowWeight(row)).add(-bytes);
    store.remove(row);
    if (queue === 0) return;
    queues.release(queue);
    this.cache.haveGroupsChanged = true;
  }

  // ---- corrections ----

  *#suspendEach(): Generator<void, void> {
    const { store } = this.cache;
    const groups = new MatchList();
    this.#isSuspending = true;
    for (;;) {
      const next = this.#deliveries.take() ?? this.#pulls.take();
      if (next === undefined || !this.#isUnreachable || this.#isClosed) break;
      const { account, subject } = next;
      store.match(account.account, subject, 0, subject.length, groups);
      yield* this.#visitRows(account, groups.ids.subarray(0, groups.length), (row) => {
        store.setRowWeight(row, store.rowWeight(row) | SUSPENDED);
        this.#correct(account, row);
      });
      yield;
    }
    this.#isSuspending = false;
  }

  /** Reviews all rows of the given classes, and sends an RS+ or RS- wherever the dialer's view is wrong. A
   *  large review continues in later ticks. */
  #review(classMask: number): void {
    this.#dueMask |= classMask;
    if (this.#isReviewing) return;
    this.#isReviewing = true;
    this.cache.run(this.#walk());
  }

  *#walk(): Generator<void, void> {
    for (let mask = this.#dueMask; mask !== 0; mask = this.#dueMask) {
      this.#dueMask = 0;
      for (const account of this.#accounts.values()) {
        using cursor = this.cache.store.cursor(account.account);
        const correct = (row: number): void => this.#correct(account, row);
        for (; !cursor.isDone; yield)
          yield* this.#visitRows(account, this.#groupsAt(cursor.nextOf(mask, SKIPPED_MAX)), correct);
      }
    }
    this.#isReviewing = false;
  }

  #groupsAt(node: number): number[] {
    const { store } = this.cache;
    const groups: number[] = [];
    for (let group = node && store.nodeFirstGroup(node); group !== 0; group = store.nextGroup(group))
      groups.push(group);
    return groups;
  }

  /** Calls `visit` with this connection's row in each of the groups, and yields between them, because one
   *  subject can have any number of queue groups. Rows may be removed meanwhile, so each is looked up by its
   *  subject and queue group when its turn comes. */
  *#visitRows(
    { account }: TunnelAccount,
    groups: Iterable<number>,
    visit: (row: number) => void,
  ): Generator<void, void> {
    const { store } = this.cache;
    const { owner } = this.#line;
    const rows: number[] = [];
    for (const group of groups) {
      const row = store.rowIn(group, store.groupClass(group), owner);
      if (row !== 0) rows.push(row);
    }
    if (rows.length <= 1) return rows.forEach(visit);
    const subjects = Map.groupBy(rows, (row) => store.groupNode(store.rowGroup(row)))
      .values()
      .map((own) => ({
        buf: this.#subjectOf(own[0]!),
        queues: own.map((row) => store.groupQueue(store.rowGroup(row))),
      }));
    for (const { buf, queues } of subjects.toArray()) {
      for (const queue of queues) {
        const holder = queue === 0 ? PLAIN : GROUP;
        const row = store.find({ account, buf, from: 0, to: buf.length, queue, holder, owner });
        if (row !== 0) visit(row);
        yield;
      }
    }
  }

  /** Brings the dialer's view of one row up to date, and removes the row if it is stale. */
  #correct(account: TunnelAccount, row: number): void {
    if (this.#isClosed) return this.#remove(row);
    const { store } = this.cache;
    if (!this.#isUnreachable) store.setRowWeight(row, store.rowWeight(row) & ~SUSPENDED);
    const isStale = this.#isCurrent && store.rowTag(row) !== this.#failovers;
    const isWanted = this.#isWanted(account, row);
    if (isWanted !== this.isAdvertised(row)) {
      this.#send(account, row, isWanted);
      this.#setAdvertised(row, isWanted);
      if (!isWanted && !isStale && this.#health === ConnectionHealth.Good) account.deniedInterest++;
    }
    if (isStale) this.#remove(row);
  }

  #send(account: TunnelAccount, row: number, isAdded: boolean): void {
    const { dialer, names } = this.scope;
    const { store, queues } = this.cache;
    if (dialer.closing !== null) return;
    const queue = queues.bytes(store.groupQueue(store.rowGroup(row)));
    const parts = [names.bytes(account.account), this.#subjectOf(row), ...(queue.length > 0 ? [queue] : [])];
    const words = wordsOf(parts);
    // nats-server sends and reads only the weight 1. Source: gateway.md §2.2.
    const line = isAdded ? `RS+ ${words}${queue.length > 0 ? " 1" : ""}\r\n` : `RS- ${words}\r\n`;
    dialer.egress.bytes(Buffer.from(line, "latin1"));
  }
}

function wordsOf(parts: readonly Uint8Array[]): string {
  return parts.map((part) => latin1TextOf(part, 0, part.length)).join(" ");
}

/** A fixed-size fingerprint of the subscriptions that there was no room to store. It is enough to detect when
 *  the remote server has removed them all, so that the connection can fail over again. A repeated RS+ or an
 *  unmatched RS- can only prevent the set from becoming empty, which errs on the safe side. */
class UntrackedInterest {
  #count = 0;
  /** The sum of the subscriptions' hashes, modulo 2^32. */
  #sum = 0;

  constructor(private readonly seed: number) {}

  get isEmpty(): boolean {
    return this.#count === 0 && this.#sum === 0;
  }

  /** Records an RS+ that could not be stored. */
  add(frame: Frame): void {
    this.#count++;
    this.#sum = (this.#sum + this.#hashOf(frame)) | 0;
  }

  /** Records an RS- that matches no stored subscription. */
  remove(frame: Frame): void {
    if (this.isEmpty) return;
    this.#count--;
    this.#sum = (this.#sum - this.#hashOf(frame)) | 0;
  }

  /** Hashes the account, the subject and the queue group. */
  #hashOf({ buf, accountFrom, subjectTo, queuesTo }: Frame): number {
    return keyedHash(this.seed, ~this.seed, buf, accountFrom, Math.max(subjectTo, queuesTo));
  }
}
