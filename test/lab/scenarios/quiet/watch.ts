// Asks the servers of one deployment for their status while an operator works on them, and counts the alarms.

import type { Member } from "../../member.ts";

const PAUSE_MILLIS = 5_000;

export interface Setup {
  readonly servers: readonly Member[];
  /** By name: what the operator does to each server in turn, in each round. "upgrade" restarts it, and so
   *  does "drain", during which the server is still asked, but need not answer. */
  readonly steps: Readonly<Record<string, (server: Member, round: number) => unknown>>;
  /** By the name of a step: the servers to which it applies, if those are not `servers`. */
  readonly targets?: Readonly<Record<string, readonly Member[]>>;
  /** From asking one server to asking the next. */
  readonly pollMillis: number;
  /** Returns what the server shows. Any alarm fails the run, and notices are only counted. */
  ask(server: Member): Promise<{ alarms: readonly Finding[]; notices?: readonly Finding[] | undefined }>;
}

type Finding = { readonly kind: string };

export class Watch {
  /** By kind: how often it was shown. */
  readonly #alarms = new Map<string, number>();
  readonly #notices = new Map<string, number>();
  readonly #steps = new Map<string, number>();
  #answers = 0;
  #step = "at rest";
  /** The server that is being restarted. It is not asked until it is ready; the others are. */
  #restarting: Member | null = null;
  #draining: Member | null = null;
  #isOver = false;

  constructor(
    private readonly name: string,
    private readonly setup: Setup,
  ) {}

  /** Repeats all steps for this long, and at least once. Throws if a step fails. */
  async run(millis: number): Promise<void> {
    const polling = this.#poll();
    try {
      const end = performance.now() + millis;
      for (let round = 0; performance.now() < end; round++) await this.#round(round);
    } finally {
      this.#isOver = true;
      await polling;
    }
  }

  get hasPassed(): boolean {
    return this.#alarms.size === 0 && this.#answers > 0;
  }

  get summary(): string {
    const listOf = (counts: Map<string, number>): string =>
      [...counts].map(([name, count]) => `${name} (${count})`).join(", ") || "none";
    return [
      `${this.name}: ${this.#answers} answers`,
      `  steps: ${listOf(this.#steps)}`,
      `  notices: ${listOf(this.#notices)}`,
      `  alarms: ${listOf(this.#alarms)}`,
    ].join("\n");
  }

  async #round(round: number): Promise<void> {
    await Bun.sleep(PAUSE_MILLIS);
    for (const [step, act] of Object.entries(this.setup.steps))
      for (const server of this.setup.targets?.[step] ?? this.setup.servers) {
        this.#step = `${step} of ${server.name}`;
        if (step === "upgrade") this.#restarting = server;
        if (step === "drain") this.#draining = server;
        await act(server, round);
        this.#restarting = this.#draining = null;
        count(this.#steps, step);
        await Bun.sleep(PAUSE_MILLIS);
      }
  }

  async #poll(): Promise<void> {
    const { servers, pollMillis } = this.setup;
    for (let i = 0; !this.#isOver; i++)
      await Promise.all([this.#ask(servers[i % servers.length]!), Bun.sleep(pollMillis)]);
  }

  async #ask(server: Member): Promise<void> {
    if (server === this.#restarting) return;
    const shown = await this.setup.ask(server).catch((error: Error) => error);
    if (server === this.#restarting) return;
    if (shown instanceof Error && server === this.#draining) return;
    if (shown instanceof Error) return this.#fail(server, { kind: "no answer", reason: shown.message });
    this.#answers++;
    for (const { kind } of shown.notices ?? []) count(this.#notices, kind);
    for (const alarm of shown.alarms) this.#fail(server, alarm);
  }

  #fail({ name }: Member, alarm: Finding & { reason?: string }): void {
    count(this.#alarms, alarm.kind);
    console.log(
      `${new Date().toISOString()} ${this.name}, ${this.#step}: ${name} shows ${JSON.stringify(alarm)}`,
    );
  }
}

function count(counts: Map<string, number>, name: string): void {
  counts.set(name, (counts.get(name) ?? 0) + 1);
}
