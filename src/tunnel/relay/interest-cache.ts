// The interest store that all connections of a tunnel share. Sharing it lets a connection find out whether
// another region has the same queue group. Each connection manages its own rows; see advertised-interest.ts.
// Work on many rows runs in slices, so that messages are forwarded in between.

import { InterestStore } from "../../interest/store.ts";
import { NameTable } from "../../lib/intern.ts";
import { QUEUE_COUNT_MAX } from "../../lib/limits.ts";
import { TimeSlice } from "../../lib/time-slice.ts";
import type { TunnelingCore } from "../base/core.ts";
import type { AdvertisedInterest } from "./advertised-interest.ts";

/** The most steps in one slice of a long task. Most steps take a microsecond. */
const SLICE_STEPS = 4_096;

/** How well a connection is delivering messages. A higher number is better. */
export const ConnectionHealth = { Down: 0, Congested: 1, Good: 2 } as const;
export type ConnectionHealth = (typeof ConnectionHealth)[keyof typeof ConnectionHealth];

export class TunnelInterestCache {
  readonly queues: NameTable;
  /** The open connections, by the owner ID in their rows. */
  readonly owners = new Map<number, AdvertisedInterest>();
  /** Set when a connection has gained or lost a queue group, or its health has changed. The next tick then
   *  reviews the queue groups. */
  haveGroupsChanged = false;
  #store: InterestStore | null = null;
  readonly #tasks = new Set<Iterator<void>>();

  constructor(private readonly core: TunnelingCore) {
    this.queues = new NameTable(core.seed, QUEUE_COUNT_MAX);
  }

  get store(): InterestStore {
    this.#store ??= new InterestStore(this.core.seed);
    return this.#store;
  }

  get rows(): number {
    return this.#store?.rows() ?? 0;
  }

  /** Whether a different region with better health advertises the same subject and queue group as this
   *  row. */
  isServedBetter(row: number, region: string, health: ConnectionHealth): boolean {
    if (health === ConnectionHealth.Good) return false;
    const { store } = this;
    for (let other = store.groupFirstRow(store.rowGroup(row)); other !== 0; other = store.nextRow(other)) {
      const owner = this.owners.get(store.rowOwner(other));
      if (
        owner !== undefined &&
        owner.health > health &&
        owner.region !== region &&
        owner.isAdvertised(other)
      )
        return true;
    }
    return false;
  }

  /** Call it when this row can no longer serve its queue group. Other connections that had withdrawn the same
   *  group advertise it again. This cannot wait for the next tick, because a nats-server drops messages for a
   *  group that no region has. */
  restoreOthers(account: number, row: number): void {
    const { store } = this;
    const others: number[] = [];
    for (let other = store.groupFirstRow(store.rowGroup(row)); other !== 0; other = store.nextRow(other))
      if (other !== row) others.push(other);
    for (const other of others) this.owners.get(store.rowOwner(other))?.reviewRow(account, other);
  }

  /** Schedules an immediate review of all queue groups. Other connections may have withdrawn groups because
   *  this one served them better. If it closed before the next regular tick, no region would offer those
   *  groups until that tick. */
  healthChanged(): void {
    this.haveGroupsChanged = true;
    this.core.environment.wakeIn?.(1);
  }

  /** Runs a task in slices: the first one at once, and the rest in later ticks. The task must yield after
   *  each subject or queue group. */
  run(task: Iterator<void>): void {
    this.#tasks.add(task);
    this.#runSlice(task);
  }

  tick(): void {
    if (this.haveGroupsChanged) for (const owner of this.owners.values()) owner.groupsChanged();
    this.haveGroupsChanged = false;
    for (const task of [...this.#tasks]) this.#runSlice(task);
  }

  #runSlice(task: Iterator<void>): void {
    const isDone = new TimeSlice(this.core, SLICE_STEPS).run(() => (task.next().done ? null : 1));
    if (isDone) this.#tasks.delete(task);
    else this.core.environment.wakeIn?.(1);
  }
}
