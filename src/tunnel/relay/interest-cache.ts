// The interest that the connections of a tunnel remember, in one store. told-interest.ts has the rows of one
// connection. Work on many rows runs in slices, so that messages pass in between.

import { InterestStore } from "../../interest/store.ts";
import type { Millis } from "../../lib/clock.ts";
import { NameTable } from "../../lib/intern.ts";
import { QUEUE_COUNT_MAX } from "../../lib/limits.ts";
import type { TunnelHost } from "../common/host.ts";

/** The limits of one slice. Most steps take a microsecond, but matching a subject against an account with
 *  very many wildcard subscriptions can take milliseconds. */
const SLICE_STEPS = 4_096;
const SLICE_MILLIS: Millis = 5;

/** How well a connection passes messages now. A higher number is better. */
export const ConnectionHealth = { Down: 0, Congested: 1, Good: 2 } as const;
export type ConnectionHealth = (typeof ConnectionHealth)[keyof typeof ConnectionHealth];

/** What the cache needs of a connection. */
export interface InterestOwner {
  readonly region: string;
  /** Down unless our nats-server can send messages there. */
  readonly health: ConnectionHealth;
  isAdvertised(row: number): boolean;
  /** Called when the queue groups of other connections have changed. */
  groupsChanged(): void;
  /** Tells the nats-server at once what it should know of this row. */
  reviewRow(account: number, row: number): void;
}

export class TunnelInterestCache {
  readonly queues: NameTable;
  /** The open connections, by the owner id of their rows. */
  readonly owners = new Map<number, InterestOwner>();
  /** Set when a connection has gained or lost a queue group, or has changed its health. */
  haveGroupsChanged = false;
  #store: InterestStore | null = null;
  readonly #tasks = new Set<Iterator<void>>();

  constructor(private readonly host: TunnelHost) {
    this.queues = new NameTable(host.seed, QUEUE_COUNT_MAX);
  }

  get store(): InterestStore {
    this.#store ??= new InterestStore(this.host.seed);
    return this.#store;
  }

  get rows(): number {
    return this.#store?.rows() ?? 0;
  }

  /** Whether a region with a healthier link than this one has the row's queue group and subject. */
  isServedBetter(row: number, region: string, health: ConnectionHealth): boolean {
    if (health === ConnectionHealth.Good) return false;
    const { store } = this;
    for (let other = store.groupFirstRow(store.rowGroup(row)); other !== 0; other = store.nextRow(other)) {
      const owner = this.owners.get(store.rowOwner(other));
      if (owner !== undefined && owner.health > health && owner.region !== region && owner.isAdvertised(other))
        return true;
    }
    return false;
  }

  /** Restores the row's queue group on the connections that had withdrawn it in favor of this row. That
   *  cannot wait for the next tick, because a nats-server drops messages for a group that no region has. */
  restoreOthers(account: number, row: number): void {
    const { store } = this;
    const others: number[] = [];
    for (let other = store.groupFirstRow(store.rowGroup(row)); other !== 0; other = store.nextRow(other))
      if (other !== row) others.push(other);
    for (const other of others) this.owners.get(store.rowOwner(other))?.reviewRow(account, other);
  }

  /** Reviews the queue groups of all connections without waiting for the regular tick. A connection that has
   *  failed may close before that tick, and no region would then have the groups that it has replaced. */
  healthChanged(): void {
    this.haveGroupsChanged = true;
    this.host.world.wakeIn?.(1);
  }

  /** Runs the first slice at once, and the others in later ticks. The task yields after each subject. */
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
    const endsAt = this.host.now() + SLICE_MILLIS;
    for (let i = 0; i < SLICE_STEPS && this.host.now() < endsAt; i++)
      if (task.next().done) return void this.#tasks.delete(task);
    this.host.world.wakeIn?.(1);
  }
}
