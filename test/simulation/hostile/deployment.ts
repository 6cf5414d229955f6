// One run at the border: the cluster east beside its sidecars, the honest regions eu and ap, which have
// clients of their own, and the hostile region, which connects to all of them.

import { type Millis, NEVER } from "../../../src/lib/clock.ts";
import { below, SeededRandom } from "../../../src/lib/random.ts";
import { Deployment } from "../deployment.ts";
import { LEAF_PORT } from "../server.ts";
import { ACCOUNTS, type ServerPlan } from "../server-plan.ts";
import { ATTACKS, Attack, type AttackName, SELF_HARMING } from "./attacks.ts";
import { ALLOWED, BorderChecker, HOSTILE, type Message } from "./checker.ts";
import { Client } from "./client.ts";
import { HostileRegion } from "./hostile-region.ts";
import { replyOf } from "./peer.ts";

/** Time for connections and the election. After it, the first inboxes count as old. */
const START_MILLIS = 3_000;
const TRAFFIC_MILLIS = 4_000;
/** More than a message takes. */
const TRANSIT_MILLIS = 300;
/** Time after its start until a region must be served again. */
const RECOVERY_MILLIS = 1_800;
/** A yield interrupts delivery for less than this. */
const FAILOVER_MILLIS = 500;
/** Longer than a server remembers the prefix of a reply. */
const SLOW_MILLIS = 4_500;
const HONEST_COUNT = 80;
const REQUEST_COUNT = 8;
const ATTACK_COUNT = 60;

export interface BorderTrial {
  readonly seed: number;
  readonly layout: {
    readonly hasPair: boolean;
    readonly hasTwoHubs: boolean;
    readonly hasAp: boolean;
    readonly hasFastPath: boolean;
    /** The connections of eu are like those of a nats-server. */
    readonly isPlain: boolean;
    readonly isOptimistic: boolean;
    /** Some clients subscribe to `>`. */
    readonly hasWildcards: boolean;
    readonly hasSlowResponses: boolean;
  };
  /** When eu stops, and for how long. Times count from the start of the traffic. */
  readonly restart: { readonly at: Millis; readonly millis: Millis } | null;
  /** When the active sidecar of a pair yields. */
  readonly yieldAt: Millis | null;
  readonly attacks: readonly { readonly name: AttackName; readonly at: Millis; readonly seed: number }[];
}

/** Each seed uses only some kinds of attack: together they would keep closing each other's connections. */
export function borderTrialOf(seed: number): BorderTrial {
  const random = new SeededRandom(seed);
  const oneIn = (count: number): boolean => below(random, count) === 0;
  const sizes = { hasPair: oneIn(3), hasTwoHubs: oneIn(4), hasAp: oneIn(4), hasSlowResponses: oneIn(4) };
  const traits = { hasFastPath: oneIn(3), isPlain: oneIn(2), isOptimistic: oneIn(6), hasWildcards: oneIn(3) };
  const restart = oneIn(3) ? { at: below(random, 1_000), millis: 100 + below(random, 1_200) } : null;
  const isCareful = oneIn(3);
  const names = ATTACKS.filter((name) => !(isCareful && harmsItself(name)) && oneIn(2));
  const attacks = Array.from({ length: names.length === 0 ? 0 : ATTACK_COUNT }, () => ({
    name: names[below(random, names.length)]!,
    at: below(random, TRAFFIC_MILLIS),
    seed: random.uint32(),
  }));
  attacks.sort((a, b) => a.at - b.at);
  const yieldAt = sizes.hasPair && oneIn(2) ? below(random, TRAFFIC_MILLIS) : null;
  return { seed, layout: { ...sizes, ...traits }, restart, yieldAt, attacks };
}

export class BorderDeployment extends Deployment {
  readonly checker = new BorderChecker(() => this.clock.now());
  readonly #honest = this.servers.filter(({ host }) => host !== HOSTILE);
  readonly gateways = this.#honest.filter(({ plan }) => plan.gateway !== undefined);
  readonly regions = [...new Set(this.#honest.map(({ plan }) => plan.region))];
  readonly clients: readonly Client[];
  readonly hostile: HostileRegion;
  /** The receiver that waits for the response, by the reply of a correct request. */
  readonly requesters = new Map<string, string>();
  /** The times after which a request is answered. */
  readonly responseMillis: readonly Millis[];
  /** Number of deliveries that had to arrive. */
  owedCount = 0;
  #trafficAt: Millis = NEVER;

  constructor(private readonly trial: BorderTrial) {
    super(trial.seed, plansOf(trial.layout), NEVER);
    const { hasWildcards, isOptimistic, hasSlowResponses } = trial.layout;
    this.responseMillis = [0, 0, 300, hasSlowResponses ? SLOW_MILLIS : 300];
    this.hostile = new HostileRegion(this, isOptimistic);
    this.clients = this.#honest
      .filter(({ plan }) => plan.hub === undefined)
      .flatMap(({ plan }) =>
        ACCOUNTS.map((account) => new Client(this, plan, account, hasWildcards && this.below(2) === 0)),
      );
    this.network.watch = (connection, { port }) => {
      if (port !== LEAF_PORT) return;
      connection.onLine.push((towards, line) => {
        if (towards === "acceptor" && line.size >= 0) this.checker.atHub(line, replyOf(line, 1));
      });
    };
  }

  run(): this {
    const { clock, hostile } = this;
    const { restart, yieldAt, attacks } = this.trial;
    for (const server of this.#honest) server.start();
    for (const client of this.clients) client.connect();
    hostile.start();
    this.pass(START_MILLIS);
    this.#trafficAt = clock.now();
    for (let i = 0; i < HONEST_COUNT; i++) {
      const client = this.pick(this.clients);
      clock.after(this.below(TRAFFIC_MILLIS), () => client.act());
    }
    for (let i = 0; i < REQUEST_COUNT; i++) clock.after(this.below(TRAFFIC_MILLIS), () => hostile.request());
    if (restart !== null) clock.after(restart.at, () => this.named("eu").restart(restart.millis));
    if (yieldAt !== null) clock.after(yieldAt, () => this.#yield());
    for (const { name, at, seed } of attacks)
      clock.after(at, () => new Attack(this, new SeededRandom(seed))[name]());
    this.pass(TRAFFIC_MILLIS + Math.max(...this.responseMillis) + 2 * TRANSIT_MILLIS);
    this.owedCount = this.checker.checkArrivals((message, receiver) => this.#isExcused(message, receiver));
    return this;
  }

  #yield(): void {
    const active = this.gateways.find(({ core }) => core.pair?.status.role === "active");
    this.trace.add(`yield ${active?.host}`);
    active?.command(() => active.core.pair!.yield("yield", active.core.now()));
  }

  /** All reasons for which a message may be lost. */
  #isExcused({ from, at, request }: Message, receiver: string): boolean {
    const { restart, yieldAt, attacks } = this.trial;
    const overlaps = (start: Millis, millis: Millis): boolean =>
      at + TRANSIT_MILLIS > start && (request?.at ?? at) < start + millis;
    const regions = [from, receiver.split(" ")[0]];
    if (restart !== null && regions.includes("eu")) {
      if (overlaps(this.#trafficAt + restart.at, restart.millis + RECOVERY_MILLIS)) return true;
    }
    const isEastFailingOver = yieldAt !== null && overlaps(this.#trafficAt + yieldAt, FAILOVER_MILLIS);
    if (isEastFailingOver && regions.includes("east")) return true;
    const harm = attacks.find(({ name }) => harmsItself(name));
    return regions.includes(HOSTILE) && harm !== undefined && overlaps(this.#trafficAt + harm.at, NEVER);
  }
}

function harmsItself(name: AttackName): boolean {
  return SELF_HARMING.some((each) => each === name);
}

function plansOf({ hasPair, hasTwoHubs, hasAp, hasFastPath, isPlain }: BorderTrial["layout"]): ServerPlan[] {
  const numbers = (hasTwo: boolean): number[] => (hasTwo ? [1, 2] : [1]);
  const region = (name: string): ServerPlan => ({ host: name, region: name, gateway: name, hasFastPath });
  const east = { region: "east", hasFastPath };
  return [
    ...numbers(hasTwoHubs).map((i) => ({ host: `hub${i}.east`, region: "east", cluster: "nats-east" })),
    ...numbers(hasPair).map((i) => ({
      ...east,
      host: `gw${i}.east`,
      gateway: `east/${i}`,
      hub: "nats-east",
    })),
    { ...region("eu"), isPlain },
    ...(hasAp ? [region("ap")] : []),
    { ...region(HOSTILE), allowed: ALLOWED },
  ];
}
