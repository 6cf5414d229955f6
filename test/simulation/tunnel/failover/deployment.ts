// One trial of a failover: messages, PINGs and changes of interest pass while the faults happen.

import type { Millis } from "../../../../src/lib/clock.ts";
import { Count } from "../../../../src/lib/counters.ts";
import { below } from "../../../../src/lib/random.ts";
import { Ledger } from "../ledger.ts";
import { pick } from "../trial.ts";
import { Workload } from "../workload.ts";
import { type FaultKind, Regions, STOP_MILLIS, WAN_FAULTS } from "./regions.ts";
import type { FailoverTrial, Fault } from "./trial.ts";

const TICK_MILLIS: Millis = 20;
const PING_TICKS = 50;
/** East publishes for this time, and again for a second in the end. */
const TRAFFIC_MILLIS: Millis = 9_000;
/** A fault that waits for a state happens after this time anyway. */
const WAIT_MILLIS: Millis = 6_000;
/** The default of `link.resume.max_time`. */
const RESUME_MILLIS: Millis = 30_000;
/** Without TLS, a gateway survives twice the default `write_deadline`. */
const BLOCKED_MILLIS: Millis = 20_000;
const SOCKET_FAULTS: readonly FaultKind[] = [
  "reset",
  "partition",
  "stop tunnel",
  "kill tunnel",
  "close at tunnel",
];
const PAUSES: readonly FaultKind[] = ["freeze", "busy", "freeze tunnel", "silent host", "black hole"];
/** How long the queue groups of a congested region may stay withdrawn after the congestion has ended. */
const CONGESTED_MILLIS: Millis = 5_000;
/** More than the slowest link needs for the backlog. */
const DRAIN_MILLIS: Millis = 40_000;

/** An account with one subject often has no interest, so that a new server does not load it. */
const INTEREST = [
  ...["a", "b", "c.*", "d.>", "a workers", "jobs workers", "jobs others"].map((rest) => `SHOP ${rest}`),
  ...["PAY a", "PAY jobs workers", "LOGS a", "MAIL jobs workers"],
];

export class FailoverDeployment extends Regions {
  /** The first violation of each kind. */
  readonly violations = new Map<string, string>();
  readonly ledger = new Ledger(this);
  readonly #random = this.fork();
  readonly #workload = new Workload(this.fork(), "east");
  #dueBytes = 0;
  #ticks = 0;
  #faultsLeft: number;
  #calmAt: Millis = 0;

  constructor(readonly trial: FailoverTrial) {
    super(trial);
    this.#faultsLeft = trial.faults.length;
    const mayLeavePausedServer = this.#wouldGatewayClose;
    this.west.onMessage = (line, isLate) => this.ledger.arrived(line, isLate && mayLeavePausedServer);
    for (const region of [this.west, this.north])
      region.toggle(...INTEREST.filter(() => below(this.#random, 2) === 0));
  }

  /** Whether a plain gateway would lose its connection too, because a socket fails or a write blocks for too
   *  long. Only then may a paused server deliver the contents of its socket behind newer messages. */
  get #wouldGatewayClose(): boolean {
    const { faults } = this.trial;
    const totalMillis = faults.reduce((sum, [, millis]) => sum + millis, 0);
    return totalMillis >= BLOCKED_MILLIS || faults.some(([kind]) => SOCKET_FAULTS.includes(kind));
  }

  /** `violation` begins with its kind and a colon. */
  override fail(violation: string): void {
    this.trace.add(`VIOLATION ${violation}`);
    this.violations.getOrInsert(violation.split(":")[0]!, violation);
  }

  run(): this {
    const { clock } = this;
    this.connect();
    const trafficEndsAt = clock.now() + TRAFFIC_MILLIS;
    clock.after(1_000, () => this.#plan(this.trial.faults));
    while (this.#faultsLeft > 0 || clock.now() < this.#calmAt) this.#tick(clock.now() < trafficEndsAt);
    this.#drain();
    const before = this.#lostCount;
    for (let millis = 0; millis < 1_000; millis += TICK_MILLIS) this.#tick(true);
    this.#drain();
    if (this.#lostCount > before) this.fail("unhealed: messages are lost after the last fault");
    this.#checkLosses();
    this.pass(CONGESTED_MILLIS);
    this.#checkDialers();
    this.#checkLeaks();
    return this;
  }

  #plan([fault, ...later]: readonly Fault[], since = this.clock.now()): void {
    if (fault === undefined) return;
    const { clock } = this;
    const [kind, millis, when = 0, at] = fault;
    const isDue = typeof when === "string" && this.connection.failover!.state === when;
    if (!isDue && clock.now() - since < (typeof when === "number" ? when : WAIT_MILLIS))
      return void clock.after(1, () => this.#plan([fault, ...later], since));
    this.cause(kind, millis, at === undefined ? this.current : { server: at, host: at });
    this.#faultsLeft--;
    this.#calmAt = Math.max(this.#calmAt, clock.now() + millis + 2 * STOP_MILLIS);
    this.#plan(later);
  }

  #tick(publishes: boolean): void {
    const { trial, west, north } = this;
    const dialer = this.toWest.current;
    const random = this.#random;
    if (below(random, 8) === 0) pick(random, [west, west, north]).toggle(pick(random, INTEREST));
    if (++this.#ticks % PING_TICKS === 0 && dialer.isReady) dialer.ping();
    if (publishes && dialer.isReady) this.#dueBytes += trial.load * trial.rate * TICK_MILLIS;
    while (this.#dueBytes > 0) {
      const message = this.ledger.published(this.#workload.next(), dialer);
      dialer.send(message);
      this.#dueBytes -= message.length;
    }
    this.pass(TICK_MILLIS);
  }

  #drain(): void {
    const isDone = () => this.session.egress.pendingBytes === 0 && this.session.disconnectedAt === Infinity;
    for (const end = this.clock.now() + DRAIN_MILLIS; !isDone() && this.clock.now() < end;) this.pass(500);
    this.pass(4_000);
  }

  /** The messages that the local tunnel has read, and that have not arrived. */
  get #lostCount(): number {
    const read = this.sessions.reduce((sum, { counters }) => sum + counters[Count.OutMessages]!, 0);
    return read - this.ledger.arrivedCount;
  }

  #checkLosses(): void {
    const { tunnels, servers, faults } = this.trial;
    const [lost, counted] = [this.#lostCount, this.countedLost];
    if (lost > counted) this.fail(`uncounted: ${lost} messages are lost, and ${counted} counted`);
    const areAll = (...kinds: FaultKind[]) => faults.every(([kind]) => kinds.includes(kind));
    const isShort = faults.reduce((sum, [, millis]) => sum + millis, 0) < RESUME_MILLIS - 5_000;
    const isOutage = isShort && (tunnels === "none" ? areAll("black hole") : areAll(...WAN_FAULTS));
    const hasSpare = faults.length === 1 && servers > 1 && isShort;
    const isAnnounced = tunnels === "paired" && areAll("lame duck") && faults[0]![1] > 2_000;
    const isPause = areAll(...PAUSES) && !this.#wouldGatewayClose;
    const isHarmless = isOutage || isPause || (hasSpare && (isAnnounced || areAll("stop tunnel")));
    if (isHarmless && lost + counted > 0) this.fail(`lost: ${lost} messages, and ${counted} counted`);
    const maySurvive = isHarmless || (hasSpare && !areAll("partition"));
    if (maySurvive && this.connections.size > 1) this.fail("closed: the nats-server had to dial again");
  }

  #checkDialers(): void {
    for (const [{ current }, region] of [
      [this.toWest, this.west],
      [this.toNorth, this.north],
    ] as const) {
      const [told, wanted] = [current.interest.join(), [...region.interest].sort().join()];
      if (!current.isReady) this.fail(`disconnected: from ${region.name} in the end`);
      else if (told !== wanted) this.fail(`interest: ${region.name} has ${wanted}, but east knows ${told}`);
      if (current.unansweredPings > 0) this.fail(`pong: ${current.unansweredPings} are missing`);
    }
    if (this.connection.failover!.state !== "Connected")
      this.fail(`stuck: in ${this.connection.failover!.state}`);
  }

  #checkLeaks(): void {
    this.toWest.stop();
    this.toNorth.stop();
    for (const server of this.west.servers) server.kill();
    this.pass(RESUME_MILLIS + 5_000);
    for (const { host, core, tunnel } of [this.near, ...this.far]) {
      const { store, owners } = tunnel.interestCache;
      const budgets = ["east", "west", "north"].map((region) => tunnel.budgets.of(region));
      const held = {
        budget: budgets.flatMap((each) => [each.tables, each.withheld, each.cached, each.messages]),
        rows: [{ used: store.rows() + owners.size }],
        backlog: [{ used: core.backlogBound.usedBytes }],
        sessions: [...core.sessions.values()].map(({ startedAt }) => ({
          used: +(core.now() - startedAt > 1_000),
        })),
      };
      for (const [what, all] of Object.entries(held))
        if (all.some(({ used }) => used !== 0)) this.fail(`leak: ${what} at ${host}`);
    }
  }
}
