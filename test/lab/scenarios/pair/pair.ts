// The running servers of a layout. Finds the active one, and measures what a step does to messages in both
// directions.

import { rmSync } from "node:fs";
import type { NatsConnection } from "@nats-io/transport-node";
import type { PairStatus } from "../../../../src/router/sidecar/failover/status.ts";
import { MachineDelay } from "../../machine-delay.ts";
import type { Member } from "../../member.ts";
import { monitor } from "../../monitoring/endpoints.ts";
import { descriptionOf, type Layout, SMALLEST, socketOf } from "../../topology/sidecars.ts";
import { World } from "../../topology/world.ts";
import { totalOf } from "../../traffic/delivery.ts";
import { underTraffic } from "../../traffic/flow.ts";
import { until } from "../../wait.ts";
import type { Outcome, Promises } from "./outcome.ts";

/** Messages before and after a step, in each direction. */
const MESSAGES = 30;
const WITHIN_MILLIS = 25_000;
const MILLIS_PER_ACCOUNT = 100;
export const LOOP = /^.*(?:Loop detected|Subscription Violation|Permissions Violation).*$/gim;

export interface Step extends Promises {
  readonly name: string;
  /** Clients are in both parts of the cluster. */
  readonly cutsCluster?: boolean;
  /** Runs before the measurement. */
  prepare?(pair: Pair): Promise<unknown>;
  /** Returns when the fault is over. Messages need not flow yet. */
  act(pair: Pair): Promise<unknown>;
}

export class Pair {
  /** The server that was active when `settled` last returned. */
  active: Member;
  readonly servers: readonly Member[];
  /** The servers beside WEST; null if it has none. */
  readonly facing: Pair | null;

  constructor(
    readonly world: World,
    private readonly layout: Layout,
  ) {
    const { east, west } = layout;
    this.servers = east.map((name) => world.member(name));
    this.active = this.servers[0]!;
    this.facing = west.length === 0 ? null : new Pair(world, { ...layout, east: west, west: [] });
  }

  /** Starts the clusters, and then all Isthmus servers at once. */
  static async start(changes: Partial<Layout> = {}): Promise<Pair> {
    const layout = { ...SMALLEST, ...changes };
    return new Pair(await World.start(descriptionOf(layout)), layout);
  }

  get #withinMillis(): number {
    return WITHIN_MILLIS + this.layout.accounts.length * MILLIS_PER_ACCOUNT;
  }

  /** The first of the other servers, running or not. */
  get standby(): Member {
    return this.servers.find((server) => server !== this.active)!;
  }

  /** The index of the nats-server to which the active server is connected in its first account. */
  async hub(): Promise<number> {
    const { leafs } = await monitor<{ leafs: { name: string }[] }>(this.active, "leafz");
    return this.world.members("EAST").findIndex(({ name }) => name === leafs[0]?.name);
  }

  /** Throws the status and the answer if the server refuses. */
  async yield(server = this.active, query = ""): Promise<unknown> {
    const { status, body } = await this.askToYield(server, query);
    if (status !== 200) throw new Error(`${status} ${body.error}`);
    return body;
  }

  /** Returns the answer of the admin API, also if it is a refusal. */
  async askToYield(server: Member, query = "") {
    const answer = await fetch(`http://isthmus/-/yield${query}`, {
      unix: socketOf(server.name),
      method: "POST",
      keepalive: false,
    });
    return {
      status: answer.status,
      body: (await answer.json()) as { error?: string },
    };
  }

  /** Waits until the standby says that it is active. */
  async takenOver(withinMillis = this.#withinMillis): Promise<void> {
    const { standby } = this;
    const isActive = async (): Promise<boolean> => (await regionAt(standby)).active === standby.name;
    await until(`${standby.name} takes over`, isActive, withinMillis);
  }

  /** Waits until all running servers agree on the active one, hear each other and miss nothing. */
  async settled(withinMillis = this.#withinMillis): Promise<void> {
    const running = this.servers.filter((server) => server.running);
    const agreed = async (): Promise<Member> => {
      const views = await Promise.all(running.map(regionAt));
      const active = running.find(({ name }) => views.every((view) => view.active === name));
      const isWhole = (server: Member): boolean =>
        views.every(({ servers }) => {
          const { role, link, missing } = servers.find(({ name }) => name === server.name) ?? {};
          return role === (server === active ? "active" : "standby") && link !== "down" && !missing?.length;
        });
      if (active === undefined || !running.every(isWhole)) throw new Error(JSON.stringify(views));
      return active;
    };
    this.active = await until("one is active, and the other is its standby", agreed, withinMillis);
    await this.facing?.settled();
  }

  /** Measures a step from one settled state to the next. */
  async run({ prepare, act, cutsCluster }: Omit<Step, "name">): Promise<Outcome> {
    await this.settled();
    await prepare?.(this);
    await this.settled();
    const hub = await this.hub();
    return this.measure(() => act(this).then(() => this.settled()), cutsCluster ? [hub, hub + 1] : [hub + 1]);
  }

  /** Sends messages in the first and the last account before, during and after `act`. `hubs`: the
   *  nats-servers of EAST that have clients. */
  async measure(act: () => Promise<unknown>, hubs: readonly number[] = [0]): Promise<Outcome> {
    const ends = await this.#clients(hubs);
    const members = this.world.members();
    let logs: (() => string)[] = [];
    let delay: MachineDelay | undefined;
    const observed = (): Promise<unknown> => {
      logs = members.map((member) => member.logFromNow());
      delay = new MachineDelay(members);
      return act();
    };
    try {
      const total = totalOf(
        await underTraffic(ends, observed, { count: MESSAGES, withinMillis: this.#withinMillis }),
      );
      const changes = members.flatMap(
        ({ name }, i) => logs[i]!().match(RegExp(`"${name}" is active[,:]`, "g")) ?? [],
      );
      const loops = logs.flatMap((read) => read().match(LOOP) ?? []);
      return { ...total, changes: changes.length, loops, machineMillis: delay!.millis };
    } finally {
      delay?.[Symbol.dispose]();
      await Promise.all(ends.flat().map((client) => client.close()));
    }
  }

  async #clients(hubs: readonly number[]): Promise<[NatsConnection, NatsConnection][]> {
    const { world, layout } = this;
    const ends: [NatsConnection, NatsConnection][] = [];
    for (const account of new Set([layout.accounts[0], layout.accounts.at(-1)])) {
      const login = account === undefined ? {} : { account };
      for (const index of hubs)
        ends.push([await world.client("EAST", { index, ...login }), await world.client("WEST", login)]);
    }
    return ends;
  }

  /** Kills the servers: stopped together, they would try to yield to each other. */
  async close(): Promise<void> {
    for (const server of [...this.servers, ...(this.facing?.servers ?? [])]) {
      await server.kill();
      rmSync(socketOf(server.name), { force: true });
    }
    await this.world.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

type RegionView = Pick<PairStatus, "active" | "reason" | "servers"> & { readonly since: string };

/** What a server says of its region in /gatewayz. */
export async function regionAt(server: Member): Promise<RegionView> {
  return (await monitor<{ region: RegionView }>(server, "gatewayz")).region;
}
