// A cluster of three nats-servers, two Isthmus servers beside it, and another region, which may have such a
// pair too. Each step does something to one of the two and measures what becomes of messages in both
// directions.

import { tmpdir } from "node:os";
import { join } from "node:path";
import { monitor } from "../../test/support/gatewayz.ts";
import {
  type Cables,
  type LeafClusterSpec,
  type LeafLink,
  LeafWorld,
} from "../../test/support/leaf-world.ts";
import type { LinkTap } from "../../test/support/link-tap.ts";
import type { Kind, Member } from "../../test/support/member.ts";
import { type Delivery, SteadyTraffic } from "../../test/support/steady-traffic.ts";
import { until } from "../../test/support/wait.ts";

const CLUSTER = "CLUSTER";
const REGION = "REGION";
const SERVERS = ["isthmus-1", "isthmus-2"] as const;
const FACING = ["facing-1", "facing-2"] as const;

const ACCOUNTS = ["APP", "BILLING"] as const;

const isthmus = (name: string, gateways: readonly string[]) =>
  ({ name, kind: "isthmus", gateways, top: { admin: socketOf(name) } }) as const;

const socketOf = (name: string): string => join(tmpdir(), `${name}-${process.pid}.sock`);

/** Messages before and after a step, in each direction. */
const MESSAGES = 100;

/** How many messages one direction may lose in a hand-over: a nats-server can lose one that it gives to a
 *  connection in the moment in which that one withdraws. */
export const LOST_MAX = 1;

export interface Step {
  readonly name: string;
  /** No message is lost, save as LOST_MAX says. */
  readonly isLossless?: boolean;
  /** Two parts of the cluster are served by one server each. Until they have noticed each other again, a few
   *  messages may arrive twice. */
  readonly cutsCluster?: boolean;
  /** Returns when the step is over; messages may be interrupted then. */
  act(pair: Pair): Promise<void>;
}

export interface Remote {
  readonly state: string;
  readonly reason?: string;
  readonly last_error?: string;
}

interface Leafz {
  readonly leafs: readonly { readonly name: string }[];
  readonly remotes: readonly Remote[];
}

export class Pair {
  #active = 0;
  /** The pair beside the region's cluster; null if the region has gateways. */
  facing: Pair | null = null;

  private constructor(
    readonly world: LeafWorld,
    private readonly servers: readonly string[],
    private readonly accounts: readonly (string | undefined)[] = [undefined],
  ) {}

  /** Starts everything but the standby. `kind`: the release of the nats-servers in the cluster. */
  static async start(kind: Kind): Promise<Pair> {
    const world = await LeafWorld.start({
      clusters: [
        { name: CLUSTER, kind, servers: 3, cabled: true },
        { name: REGION, kind: "2.15", gateways: [SERVERS[0]], cabled: true },
        ...SERVERS.map((name): LeafClusterSpec => ({ ...isthmus(name, [REGION]), cabled: true })),
      ],
      links: SERVERS.map((from) => ({ from, to: CLUSTER })),
    });
    return new Pair(world, SERVERS).#withoutStandby();
  }

  /** The same with a pair beside the region's cluster too, two accounts, and a JetStream domain in each
   *  cluster. */
  static async startFacing(regionKind: Kind = "2.10"): Promise<Pair> {
    const cluster = (name: string, kind: Kind): LeafClusterSpec => {
      return { name, kind, servers: 2, accounts: ACCOUNTS, jetstream: true, domain: name };
    };
    const links = (servers: readonly string[], to: string): LeafLink[] =>
      servers.flatMap((from) => ACCOUNTS.map((account) => ({ from, to, account })));
    const world = await LeafWorld.start({
      clusters: [
        cluster(CLUSTER, "2.15"),
        cluster(REGION, regionKind),
        ...SERVERS.map((name) => ({ ...isthmus(name, FACING), accounts: ACCOUNTS })),
        ...FACING.map((name) => ({ ...isthmus(name, SERVERS), accounts: ACCOUNTS })),
      ],
      links: [...links(SERVERS, CLUSTER), ...links(FACING, REGION)],
    });
    const pair = new Pair(world, SERVERS, ACCOUNTS);
    pair.facing = new Pair(world, FACING, ACCOUNTS);
    // Servers of a pair should start one after the other.
    await pair.facing.#withoutStandby();
    await pair.#withoutStandby();
    await pair.facing.standby.start();
    await pair.settled();
    return pair;
  }

  async #withoutStandby(): Promise<Pair> {
    await this.standby.stop();
    await this.settled();
    return this;
  }

  /** The server that is active in the first account. */
  get active(): Member {
    return this.world.member(this.servers[this.#active]!);
  }

  get standby(): Member {
    return this.world.member(this.servers[1 - this.#active]!);
  }

  /** Where the cables of the active server can be pulled out. */
  get cables(): Cables {
    return this.world.cables(this.active.name);
  }

  /** The taps on its gateways, to and from the region. */
  get regionCables(): readonly (readonly [LinkTap, dialer: string])[] {
    return [
      [this.world.cables(REGION).gateways[0]!, this.active.name],
      [this.cables.gateways[0]!, REGION],
    ];
  }

  /** The connection to the cluster, as /leafz shows it. */
  async remoteOf(member: Member): Promise<Remote> {
    return (await leafzOf(member)).remotes[0]!;
  }

  /** The server of the cluster to which the active one is connected, by its index. */
  async hub(): Promise<number> {
    const name = (await leafzOf(this.active)).leafs[0]?.name;
    return Math.max(
      0,
      this.world.members(CLUSTER).findIndex((member) => member.name === name),
    );
  }

  async yield(): Promise<void> {
    const answer = await fetch("http://isthmus/-/yield", {
      unix: socketOf(this.active.name),
      method: "POST",
    });
    if (!answer.ok) throw new Error(await answer.text());
  }

  /** Waits until in each account one of the two is active and the other its standby, or not running. */
  async settled(): Promise<void> {
    await until(
      "one is active, the other is its standby",
      async () => {
        const states = await Promise.all(this.servers.map((name) => statesOf(this.world.member(name))));
        this.#active = states.findIndex(([first]) => first === "connected");
        return this.accounts.every((_, i) => {
          const both = states.map((each) => each[i] ?? "stopped");
          return (
            both.includes("connected") && both.some((state) => state === "standby" || state === "stopped")
          );
        });
      },
      30_000,
    );
    await this.facing?.settled();
  }

  /** Returns what became of messages between the cluster and the region, in each direction. */
  async run({ cutsCluster = false, act }: Step): Promise<readonly Delivery[]> {
    const { world } = this;
    const hub = await this.hub();
    const at = cutsCluster ? [hub, hub + 1] : [hub + 1];
    const traffic: SteadyTraffic[] = [];
    for (const account of this.accounts) {
      const login = account === undefined ? {} : { account };
      const region = await world.client(REGION, login);
      for (const index of at) {
        const client = await world.client(CLUSTER, { index, ...login });
        traffic.push(new SteadyTraffic(client, region), new SteadyTraffic(region, client));
      }
    }
    try {
      await flow(traffic);
      await act(this);
      await flow(traffic);
      await this.settled();
      return await Promise.all(traffic.map((each) => each.stop()));
    } finally {
      for (const each of traffic) each.stopPublishing();
      await world.closeClients();
    }
  }

  close(): Promise<void> {
    return this.world.close();
  }
}

const leafzOf = (member: Member): Promise<Leafz> => monitor(member, "leafz");

/** The state of its connection to the cluster in each account; empty if it is not running. */
async function statesOf(member: Member): Promise<readonly string[]> {
  if (!member.running) return [];
  const { remotes } = await leafzOf(member);
  return remotes.map(({ state }) => state);
}

/** Waits until more messages arrive in each direction. */
function flow(traffic: readonly SteadyTraffic[]): Promise<true> {
  const enough = traffic.map(({ count }) => count + MESSAGES);
  const isFlowing = (): boolean => traffic.every(({ count }, i) => count >= enough[i]!);
  return until("messages cross in both directions", isFlowing, 30_000);
}
