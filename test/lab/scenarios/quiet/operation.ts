// Does to one deployment what operators do on ordinary days, and records what its status shows meanwhile.

import type { Statusz } from "../../../../src/monitoring/api/shapes/statusz.ts";
import type { Member } from "../../member.ts";
import { commandAt, untilNoProblem } from "../../monitoring/commands.ts";
import { monitor } from "../../monitoring/endpoints.ts";
import { withGateways } from "../../topology/sidecars.ts";
import { Flow } from "../../traffic/flow.ts";
import { reaches, unique } from "../../traffic/messages.ts";
import { until } from "../../wait.ts";
import type { Setup } from "./setups.ts";

const POLL_MILLIS = 1_000;
const PAUSE_MILLIS = 5_000;
const WAIT_MILLIS = 60_000;

export class Operation {
  /** By kind: the number of answers that had it. */
  readonly #problems = new Map<string, number>();
  readonly #notices = new Map<string, number>();
  readonly #steps = new Map<string, number>();
  #answers = 0;
  #step = "";
  /** The server that is being restarted. It is not asked until it is ready; the others are. */
  #restarting: Member | null = null;
  #isOver = false;

  constructor(private readonly setup: Setup) {}

  /** Repeats all steps for this long, and at least once. Throws if a step fails. */
  async run(millis: number): Promise<void> {
    const { world, clusters, servers } = this.setup;
    const [east, west] = await Promise.all(clusters.map((name) => world.client(name, { account: "APP" })));
    await reaches(east!, west!, WAIT_MILLIS);
    await untilNoProblem(servers);
    const flows = [
      new Flow(east!, [west!], { everyMillis: 100 }).start(),
      new Flow(west!, [east!], { everyMillis: 200, kind: "requests" }).start(),
    ];
    const background = [this.#repeat(() => this.#poll()), this.#repeat(() => this.#visit())];
    try {
      for (const end = performance.now() + millis; performance.now() < end; ) await this.#round();
    } finally {
      this.#isOver = true;
      for (const flow of flows) flow.stopPublishing();
      await Promise.all(background);
    }
  }

  get hasPassed(): boolean {
    return this.#problems.size === 0 && this.#answers > 0;
  }

  get summary(): string {
    const listOf = (counts: Map<string, number>): string =>
      [...counts].map(([name, count]) => `${name} (${count})`).join(", ") || "none";
    return [
      `${this.setup.name}: ${this.#answers} answers`,
      `  steps: ${listOf(this.#steps)}`,
      `  notices: ${listOf(this.#notices)}`,
      `  problems: ${listOf(this.#problems)}`,
    ].join("\n");
  }

  async #round(): Promise<void> {
    const { name, renew } = this.setup;
    const deny = [unique("unused")];
    await this.#atEach("certificate renewal", async (server) => renew(server));
    await this.#atEach("reload", (server) => {
      const own = (server.config["gateway"] as { name: string }).name.split("/")[0];
      return server.reload(
        withGateways((all) => all.map((each) => (each["name"] === own ? each : { ...each, deny }))),
      );
    });
    if (name === "sidecars") await this.#atEach("yield", (server) => this.#yield(server));
    await this.#atEach("upgrade", (server) => this.#restart(server));
  }

  async #atEach(step: string, act: (server: Member) => Promise<unknown>): Promise<void> {
    for (const server of this.setup.servers) {
      this.#step = `${step} of ${server.name}`;
      await act(server);
      count(this.#steps, step);
      await Bun.sleep(PAUSE_MILLIS);
    }
  }

  /** Lets the active server of this one's region yield. */
  async #yield(member: Member): Promise<void> {
    const { regions } = await monitor<Statusz>(member, "statusz");
    const server = this.setup.world.member(regions[0]!.report!.active);
    await until(
      `${server.name} yields`,
      async () => (await commandAt(server, "yield")).code === 0,
      WAIT_MILLIS,
    );
  }

  async #restart(server: Member): Promise<void> {
    this.#restarting = server;
    await server.restart();
    await until(`${server.name} is ready`, () => monitor(server, "readyz"), WAIT_MILLIS);
    this.#restarting = null;
  }

  async #repeat(act: () => Promise<void>): Promise<void> {
    while (!this.#isOver) await Promise.all([act(), Bun.sleep(POLL_MILLIS)]);
  }

  /** A client connects, subscribes, publishes and leaves. */
  async #visit(): Promise<void> {
    const { world, clusters } = this.setup;
    const client = await world.client(clusters[this.#answers % 2]!, { account: "PAY" });
    client.subscribe(unique("visit"), { queue: "visitors", callback: () => {} });
    client.publish("visits");
    await Bun.sleep(POLL_MILLIS / 2);
    await client.close();
  }

  async #poll(): Promise<void> {
    for (const server of this.setup.servers) {
      if (server === this.#restarting) continue;
      const status = await monitor<Statusz>(server, "statusz").catch((error: Error) => error);
      if (server === this.#restarting) continue;
      if (status instanceof Error) this.#fail(server, "no answer", status.message);
      else this.#record(server, status);
    }
  }

  #record(server: Member, { problems, notices = [] }: Statusz): void {
    this.#answers++;
    for (const kind of new Set(notices.map(({ kind }) => kind))) count(this.#notices, kind);
    for (const { kind, servers, reason } of problems) this.#fail(server, kind, `at ${servers}: ${reason}`);
  }

  #fail({ name }: Member, kind: string, reason: string): void {
    count(this.#problems, kind);
    console.log(`${new Date().toISOString()} ${this.#step}: ${name} shows "${kind}" ${reason}`);
  }
}

function count(counts: Map<string, number>, name: string): void {
  counts.set(name, (counts.get(name) ?? 0) + 1);
}
