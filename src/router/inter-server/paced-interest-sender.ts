// Sends changes of interest on a connection that all accounts share: a gateway or a route. If one account
// changes its interest faster than the peer reads, its lines would fill the output until the connection is
// closed. So that account's changes are *deferred*, and written in slices as the peer reads. See
// docs/develop/decisions/0073-changes-of-interest-are-paced.md.
//
// A deferred change is written as if it happened at that later time. Until then the interest store is ahead
// of the peer, so the account's snapshots wait.

import { latin1TextOf } from "../../lib/bytes.ts";
import { PENDING_INTEREST_BYTES, SNAPSHOT_SLICE_BYTES } from "../../lib/limits.ts";
import { type ChangedInterest, type DeferredChange, DeferredChanges } from "./deferred-changes.ts";
import { InterestSender } from "./interest-sender.ts";

/** The fraction of `max_pending` that deferred changes may fill if they are written early. */
const EARLY_SHARE = 3 / 4;

export abstract class PacedInterestSender<
  Snapshot extends { readonly account: number },
> extends InterestSender<Snapshot> {
  /** The accounts whose changes are deferred, in the order of their turns. Their ids are held. */
  readonly #deferred = new Map<number, DeferredChanges>();
  /** The bytes that each account's changes have added to the output since it became congested. */
  readonly #addedBytes = new Map<number, number>();
  /** The bytes of deferred changes that were written early, since the last time that none were deferred. */
  #earlyBytes = 0;
  /** Snapshots and deferred changes take turns at beginning a slice, so that neither starves. */
  #areSnapshotsFirst = false;

  /** Whether the peer is sent the number of members of a queue group. */
  protected abstract readonly hasWeights: boolean;

  /** Whether the memory of the deferred changes counts towards the peer's budget. */
  protected readonly hasBudget: boolean = false;

  /** Writes the lines for a change of the interest in subject[from, to). A weight of 0 withdraws it. */
  protected abstract writeChange(
    account: number,
    subject: Uint8Array,
    from: number,
    to: number,
    queue: number,
    origin: string | null,
    weight: number,
  ): void;

  /** Returns the work of writing a deferred change, in subjects of a slice. */
  protected costOf(_account: number, _change: ChangedInterest): number {
    return 1;
  }

  /** Writes or defers a change of the interest in subject[from, to). `didExist` says whether the weight was
   *  above 0 before. */
  change(
    account: number,
    subject: Uint8Array,
    from: number,
    to: number,
    queue: number,
    origin: string | null,
    didExist: boolean,
    weight: number,
  ): void {
    const { egress } = this;
    const pendingBytes = egress.bytesBeforeLines;
    const congestedBytes = Math.min(PENDING_INTEREST_BYTES, SNAPSHOT_SLICE_BYTES + egress.pendingMax / 4);
    if (pendingBytes <= congestedBytes && this.#deferred.size === 0) {
      if (this.#addedBytes.size > 0) this.#addedBytes.clear();
      return this.writeChange(account, subject, from, to, queue, origin, weight);
    }
    // An account with few changes is not deferred. On a route, its requests would otherwise overtake the
    // interest in their replies.
    const isHalfFull = pendingBytes > 2 * SNAPSHOT_SLICE_BYTES + egress.pendingMax / 2;
    const addedBytes = this.#addedBytes.get(account) ?? 0;
    if (this.isDeferred(account) || addedBytes > (isHalfFull ? 0 : congestedBytes / 4)) {
      const pattern = latin1TextOf(subject, from, to);
      const changes = this.#changesOf(account);
      changes.add({ pattern, queue, origin }, didExist, weight);
      if (this.hasBudget && changes.overheadBytes > congestedBytes) this.#writeEarly(account, changes);
      return;
    }
    this.writeChange(account, subject, from, to, queue, origin, weight);
    this.#addedBytes.set(account, addedBytes + egress.bytesBeforeLines - pendingBytes);
  }

  /** Writes one deferred change although the output is congested. Changes that do not cancel each other take
   *  several times as much memory as their lines, and would exceed a budget that the lines fit into.
   *  The total is limited, so that a lasting flood cannot keep the output full. */
  #writeEarly(account: number, changes: DeferredChanges): void {
    const { egress } = this;
    const pendingBytes = egress.bytesBeforeLines;
    if (Math.max(pendingBytes, this.#earlyBytes) > egress.pendingMax * EARLY_SHARE) return;
    changes.take((change) => this.#write(account, change));
    this.#earlyBytes += egress.bytesBeforeLines - pendingBytes;
  }

  #changesOf(account: number): DeferredChanges {
    if (this.#deferred.size === 0) this.#earlyBytes = 0;
    let changes = this.#deferred.get(account);
    if (changes === undefined) {
      changes = new DeferredChanges(this.core.queues);
      this.#deferred.set(account, changes);
      this.core.accounts.hold(account);
      // The flush calls pump(), even if the output is empty.
      this.egress.mark();
    }
    return changes;
  }

  override isDeferred(account: number): boolean {
    return this.#deferred.has(account);
  }

  /** Whether the interest exists according to the changes written so far. Returns undefined if none of its
   *  changes are deferred, in which case the interest store has the answer. */
  protected existsForPeer(account: number, interest: ChangedInterest): boolean | undefined {
    return this.#deferred.get(account)?.didExist(interest);
  }

  /** Estimated memory of the deferred changes in bytes. */
  get heldBytes(): number {
    let sum = 0;
    for (const changes of this.#deferred.values()) sum += changes.heldBytes;
    return sum;
  }

  /** Whether all snapshots and all changes are written. */
  override get isIdle(): boolean {
    return super.isIdle && this.#deferred.size === 0;
  }

  /** Lines are sent before queued messages, so a slice also waits until the messages have had their turn. */
  protected override get hasRoom(): boolean {
    return super.hasRoom && (this.#deferred.size === 0 || this.egress.queue?.areMessagesDue !== true);
  }

  /** Only this method writes slices of deferred changes. continueSlice() must not, because it is also called
   *  while an account's rules are being replaced. */
  override pump(): void {
    if (this.#deferred.size === 0 || !this.hasRoom) return super.pump();
    this.slice.renew();
    this.#addedBytes.clear();
    this.#areSnapshotsFirst = !this.#areSnapshotsFirst;
    if (this.#areSnapshotsFirst) this.continueSlice();
    this.#writeDeferred();
    this.continueSlice();
  }

  /** Writes one change of each account in turn, until the slice is full. */
  #writeDeferred(): void {
    const entries = this.#deferred.entries();
    this.runSlice(() => {
      const { done, value } = entries.next();
      if (done === true || !this.hasRoom) return null;
      const [account, changes] = value;
      // An entry that is set again moves to the end of the map, where the iterator reaches it again.
      this.#deferred.delete(account);
      this.#deferred.set(account, changes);
      if (!changes.take((change) => this.#write(account, change))) {
        this.#deferred.delete(account);
        this.core.accounts.release(account);
      }
      // #write() has charged the change to the slice.
      return 0;
    });
  }

  #write(account: number, change: DeferredChange): void {
    const { pattern, queue, origin, didExist, didEnd, weight } = change;
    this.slice.spend(this.costOf(account, change));
    this.countLength(pattern.length);
    const subject = Buffer.from(pattern, "latin1");
    if (didExist && weight > 0) {
      // Interest that has ended and begun again may have moved behind the cursor of a snapshot, which would
      // then miss it. In that case, the two changes must not cancel each other.
      if (didEnd && this.isWalking(account))
        this.writeChange(account, subject, 0, subject.length, queue, origin, 0);
      else if (queue === 0 || !this.hasWeights) return;
    }
    this.writeChange(account, subject, 0, subject.length, queue, origin, weight);
  }

  /** Also drops the deferred changes. */
  override close(): void {
    super.close();
    for (const [account, changes] of this.#deferred) {
      changes.clear();
      this.core.accounts.release(account);
    }
    this.#deferred.clear();
  }
}
