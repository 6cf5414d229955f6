// The buffers and tables of a router, which all its parts share.

import { Generations } from "../interest/generation.ts";
import { InterestStore } from "../interest/store.ts";
import { Arena, arenaBytes } from "../lib/arena.ts";
import { NameTable } from "../lib/intern.ts";
import { QUEUE_COUNT_MAX } from "../lib/limits.ts";
import { SubscriptionTable } from "../router/client/subscriptions.ts";
import { FastPathMemory } from "../router/routing/fast-path/memory.ts";
import { ReplyWindow } from "../router/routing/receivers/reply-window.ts";
import { BaseCore } from "./base-core.ts";
import type { CoreOptions, Environment } from "./options.ts";

export abstract class CoreMemory extends BaseCore {
  readonly arena: Arena;
  readonly queues: NameTable;
  readonly store: InterestStore;
  readonly generations: Generations;
  /** null: without the fast path. */
  readonly fastPathMemory: FastPathMemory | null;
  readonly subscriptions: SubscriptionTable;
  readonly replyWindow: ReplyWindow;

  constructor(options: CoreOptions, world: Environment) {
    super(options, world);
    // Must be created first: only the first few WebAssembly memories of a process grow without being copied.
    this.store = new InterestStore(this.seed);
    const memory = arenaBytes(options.arenaBytes);
    this.fastPathMemory = options.fastPath === true ? FastPathMemory.load(memory) : null;
    this.arena = new Arena(options.arenaBytes, this.fastPathMemory?.arena(memory));
    this.generations = new Generations(
      this.fastPathMemory?.generations,
      this.fastPathMemory?.subjectGenerations,
    );
    this.replyWindow = new ReplyWindow(this.seed);
    this.queues = new NameTable(this.seed, QUEUE_COUNT_MAX);
    this.subscriptions = new SubscriptionTable(this.store);
  }

  protected override accountForgotten(account: number): void {
    this.generations.bump(account);
  }
}
