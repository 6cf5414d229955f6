// A deployment that watches the election in east: who is active, whether a change had a cause, and whether
// all is well in the end.

import type { Millis } from "../../../src/lib/clock.ts";
import type { RegionRole } from "../../../src/router/sidecar/failover/status.ts";
import { SUSPECT_MILLIS } from "../../../src/router/sidecar/failover/times.ts";
import { type DeployedServer, Deployment } from "../deployment.ts";
import { plansOf, type RegionLayout } from "./layout.ts";

export const PAUSE_MILLIS_MAX = 1_000;
/** A server notices a stall of this length. */
export const STALL_MILLIS = 1_700;
/** A nats-server of east may pause for this time without any effect but delay. */
export const HUB_PAUSE_MILLIS_MAX = 8_000;
/** A fault explains a change for this time after its end: connections must come back first. */
const AFTERMATH_MILLIS = 4_000;
/** Less than the 30 seconds for which a leaf node stays disconnected after a loop. */
const RECOVERY_MILLIS_MAX = 20_000;
/** Messages must arrive for this time, and may take that time. */
const SERVED_MILLIS = 500;
const TRANSIT_MILLIS = 100;
const FOREVER_MILLIS = 1e9;

export class RegionDeployment extends Deployment {
  readonly east = this.servers.filter(({ plan }) => plan.hub === "nats-east" && !plan.isUnlisted);
  readonly west = this.servers.filter(({ plan }) => plan.hub === "nats-west");
  readonly hubs = this.servers.filter(({ plan }) => plan.cluster === "nats-east");
  /** The gateways of the other regions. */
  readonly others = this.servers.filter(({ plan }) => plan.region !== "east" && plan.gateway !== undefined);
  /** The server that became active last, or stayed so. */
  active = this.east[0]!;
  /** How long a message may be under way. A test with slower paths raises it. */
  transitMillis = TRANSIT_MILLIS;
  changes = 0;
  /** Changes away from a server that no fault had touched. */
  falseChanges = 0;
  hasWestChanged = false;
  /** False if the sidecars may miss each other's heartbeats, or once a nats-server has paused for too
   *  long. */
  isHubPauseHarmless = true;
  /** For how long replaced servers did not know it, in sum. null: each knew it before it forwarded more. */
  conflictMillis: Millis | null = null;
  /** Since when a server that still has its role is replaced. */
  readonly #replacedAt = new Map<DeployedServer, Millis>();
  /** When the last change was, and to which term. */
  #changedAt: Millis = 0;
  #term = 0;
  /** The active server has given up its role for a good reason. */
  #hasResigned = false;
  readonly #roles = new Map<DeployedServer, RegionRole>();
  readonly #harmedUntil = new Map<DeployedServer, Millis>();

  constructor(
    seed: number,
    readonly layout: RegionLayout,
    periodMillis: Millis,
  ) {
    super(seed, plansOf(layout), periodMillis);
    if (layout.hasFirewall) for (const server of this.east) this.sever(server, this.east, FOREVER_MILLIS);
    this.onStart = (server) => this.#watch(server);
  }

  get standby(): DeployedServer {
    return this.east.find((server) => server !== this.active)!;
  }

  /** A server can take several roles while it reads one chunk of heartbeats, so each step is observed. */
  #watch(server: DeployedServer): void {
    const election = server.core.pair?.election;
    if (election === undefined) return;
    const observe = (): void => {
      if (this.east.includes(server)) this.#observe(server);
      else this.hasWestChanged = true;
    };
    const step = election.step.bind(election);
    election.step = (seen) => {
      const event = step(seen);
      if (event !== null) observe();
      return event;
    };
    observe();
  }

  /** Starts all servers, and begins to measure when they serve. */
  override start(): void {
    super.start();
    this.settle();
    this.changes = this.falseChanges = this.#term = 0;
    this.hasWestChanged = false;
    this.probes.worst.gapMillis = 0;
  }

  /** Lets the processes of east pause for half of this time. */
  keepBusy(millis: Millis): void {
    for (const server of this.east) {
      for (let at = this.below(PAUSE_MILLIS_MAX); at < millis - PAUSE_MILLIS_MAX;) {
        const pause = this.below(PAUSE_MILLIS_MAX);
        this.clock.after(at, () => this.pause(server, pause));
        at += pause + 10 + this.below(PAUSE_MILLIS_MAX);
      }
    }
  }

  /** A pause is no reason to lose the role, unless it adds to the silence of a direct link. */
  pause(server: DeployedServer, millis: Millis): void {
    const since = this.clock.now() - SUSPECT_MILLIS;
    const isSilent = this.paths(server, this.east).some(({ stalledUntil }) => stalledUntil > since);
    if (isSilent && millis > PAUSE_MILLIS_MAX / 2) this.harm([server], 0);
    this.trace.add(`pause ${server.host} for ${millis}`);
    const { process } = server;
    process.freeze(millis);
    // Pauses that overlap are a freeze.
    if (process.frozenUntil - process.frozenSince > PAUSE_MILLIS_MAX + 1) this.harm([server], 0);
  }

  /** A paused nats-server is no reason to lose the role. `isHubPauseHarmless` tells the exceptions. */
  pauseHub({ process, host }: DeployedServer, millis: Millis): void {
    this.trace.add(`pause ${host} for ${millis}`);
    process.freeze(millis);
    this.isHubPauseHarmless &&= process.frozenUntil - process.frozenSince <= HUB_PAUSE_MILLIS_MAX + 1;
    if (!this.isHubPauseHarmless) this.harm(this.east, millis);
  }

  /** Records that these servers have a reason to lose their role in this time. */
  harm(servers: readonly DeployedServer[], millis: Millis): void {
    const until = this.clock.now() + millis + AFTERMATH_MILLIS;
    for (const server of servers)
      this.#harmedUntil.set(server, Math.max(until, this.#harmedUntil.get(server) ?? 0));
  }

  /** Waits until one server is active, the other stands by, and each message arrives once. */
  settle(): void {
    const until = this.clock.now() + RECOVERY_MILLIS_MAX;
    do this.pass(SERVED_MILLIS / 2);
    while (this.#problem() !== undefined && this.clock.now() < until);
    const problem = this.#problem();
    if (problem !== undefined) this.fail(`no recovery: ${problem}`);
  }

  #problem(): string | undefined {
    for (const server of this.east) {
      if (!server.isUp) return `${server.host} is down`;
      const { role, active, servers } = server.core.pair!.status;
      if (role !== (server === this.active ? "active" : "standby")) return `${server.host} is ${role}`;
      if (active !== this.active.plan.gateway) return `${server.host} takes "${active}" for active`;
      const whole = servers.filter(({ link, missing }) => link !== "down" && missing.length === 0);
      if (whole.length < (this.layout.hasFirewall ? 1 : this.east.length))
        return `${server.host} sees ${JSON.stringify(servers)}`;
    }
    const to = this.clock.now() - this.transitMillis;
    return this.probes.strayed(to - SERVED_MILLIS, to)[0];
  }

  #observe(server: DeployedServer): void {
    const { role, term, cause } = server.core.pair!.election;
    this.#roles.set(server, role);
    if (server === this.active)
      this.#hasResigned = role !== "active" && (this.#hasResigned || this.#isHarmed(server));
    this.#observeConflict(server, role);
    this.trace.add(`role ${server.host}: ${role}, term ${term}, ${cause}`);
    const active = [server, this.active, ...this.east].find(
      (each) => each.isUp && this.#roles.get(each) === "active",
    );
    if (active === undefined || active === this.active) return;
    this.changes++;
    // Two servers that pause in turn, or do not hear each other, can both become active.
    const isRace = this.clock.now() - this.#changedAt <= PAUSE_MILLIS_MAX && term <= this.#term;
    this.#changedAt = this.clock.now();
    this.#term = active.core.pair!.election.term;
    // Rule 8: after a restart without a direct link, the replies of a server look forged.
    const key = server.core.failover.keyOf(this.active.plan.gateway!);
    const looksForged = key !== null && key !== this.active.core.failover.key;
    // The end of a conflict is no new mistake.
    if (active === server && !isRace && !looksForged && !this.#hasResigned && !this.#isHarmed(this.active)) {
      this.falseChanges++;
      this.trace.add(`false change from ${this.active.host}`);
    }
    this.active = active;
    this.#hasResigned = false;
  }

  #isHarmed(server: DeployedServer): boolean {
    return this.clock.now() <= (this.#harmedUntil.get(server) ?? 0);
  }

  #observeConflict(server: DeployedServer, role: RegionRole): void {
    const now = this.clock.now();
    const forwarding = this.east.filter((each) => each.isUp && each.core.pair!.isForwarding);
    if (role === "active") {
      for (const other of forwarding)
        if (other !== server && !this.#replacedAt.has(other)) this.#replacedAt.set(other, now);
    }
    if (forwarding.length > 1) return;
    for (const [{ process, host }, since] of this.#replacedAt) {
      // A process that was stalled for so long must give up its role before it forwards anything.
      const { frozenSince, frozenUntil } = process;
      if (frozenSince <= since && frozenUntil > since && frozenUntil - frozenSince >= STALL_MILLIS) continue;
      this.conflictMillis = (this.conflictMillis ?? 0) + now - since;
      this.trace.add(`conflict of ${(now - since).toFixed()} ms with ${host}`);
    }
    this.#replacedAt.clear();
  }
}
