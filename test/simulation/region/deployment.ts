// A deployment that watches the election in east: who is active, whether a change had a cause, and whether
// all is well in the end.

import type { Millis } from "../../../src/lib/clock.ts";
import type { RegionRole } from "../../../src/region/status.ts";
import { type DeployedServer, Deployment } from "../deployment.ts";
import { plansOf, type RegionLayout } from "./layout.ts";

const PAUSE_MILLIS_MAX = 1_000;
/** Time for a fence, and for a mark to cross the cluster. */
const MOMENT_MILLIS = 10;
/** A fault explains a change for this time after its end: connections must come back first. */
const AFTERMATH_MILLIS = 4_000;
/** Less than the 30 seconds for which a leaf node stays away after a loop. */
const RECOVERY_MILLIS_MAX = 20_000;
/** Messages must arrive for this time, and may take that time. */
const SERVED_MILLIS = 500;
const TRANSIT_MILLIS = 100;
const FOREVER_MILLIS = 1e9;

export class RegionDeployment extends Deployment {
  readonly east = this.servers.filter(({ plan }) => plan.hub === "nats-east");
  readonly hubs = this.servers.filter(({ plan }) => plan.cluster === "nats-east");
  /** The gateways of the other regions. */
  readonly others = this.servers.filter(({ plan }) => plan.region !== "east" && plan.gateway !== undefined);
  /** The server that became active last, or stayed so. */
  active = this.east[0]!;
  changes = 0;
  /** Changes away from a server that no fault had touched. */
  falseChanges = 0;
  /** A hand-over or a race has let two servers carry at once. */
  hasShared = false;
  #changedAt: Millis = 0;
  readonly #roles = new Map<DeployedServer, RegionRole>();
  readonly #harmedUntil = new Map<DeployedServer, Millis>();

  constructor(
    seed: number,
    readonly layout: RegionLayout,
    periodMillis: Millis,
  ) {
    super(seed, plansOf(layout), periodMillis);
    if (layout.hasFirewall) for (const server of this.east) this.sever(server, this.east, FOREVER_MILLIS);
    this.onStart = (server) => {
      if (this.east.includes(server)) server.process.beforeTurn = () => this.#observe(server);
    };
  }

  /** Starts all servers, and begins to measure when they serve. */
  override start(): void {
    super.start();
    this.settle();
    this.changes = this.falseChanges = 0;
    this.hasShared = false;
    this.probes.worst.gapMillis = 0;
  }

  /** Lets the processes of east pause for half of this time. */
  keepBusy(millis: Millis): void {
    for (const server of this.east) {
      for (let at = this.below(PAUSE_MILLIS_MAX); at < millis - PAUSE_MILLIS_MAX; ) {
        const pause = this.below(PAUSE_MILLIS_MAX);
        this.clock.after(at, () => {
          this.trace.add(`pause ${server.host} for ${pause}`);
          server.process.freeze(pause);
        });
        at += pause + 10 + this.below(PAUSE_MILLIS_MAX);
      }
    }
  }

  /** Records that these servers have a reason to lose their role in this time. */
  harm(servers: readonly DeployedServer[], millis: Millis): void {
    const until = this.clock.now() + millis + AFTERMATH_MILLIS;
    for (const server of servers)
      this.#harmedUntil.set(server, Math.max(until, this.#harmedUntil.get(server) ?? 0));
  }

  /** Waits until one server is active, the others stand by, and each message arrives once. */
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
      const { role, active, servers } = server.core.region!.status;
      if (role !== (server === this.active ? "active" : "standby")) return `${server.host} is ${role}`;
      if (active !== this.active.plan.gateway) return `${server.host} takes "${active}" for active`;
      const whole = servers.filter(({ link, lacks }) => link !== "down" && lacks.length === 0);
      if (whole.length < (this.layout.hasFirewall ? 1 : this.east.length))
        return `${server.host} sees ${JSON.stringify(servers)}`;
    }
    const to = this.clock.now() - TRANSIT_MILLIS;
    return this.probes.strayed(to - SERVED_MILLIS, to)[0];
  }

  #observe(server: DeployedServer): void {
    const { role, term, cause } = server.core.region!.election;
    if (role === this.#roles.get(server)) return;
    this.#roles.set(server, role);
    this.hasShared ||= role === "joining";
    this.trace.add(`role ${server.host}: ${role}, term ${term}, ${cause}`);
    const active = [server, this.active, ...this.east].find(
      (each) => each.isUp && this.#roles.get(each) === "active",
    );
    if (active === undefined || active === this.active) return;
    this.changes++;
    // Two standbys that pause in turn, or decide in the same moment, can both fill one vacancy.
    const { isBusy, east } = this.layout;
    const isRace =
      east > 2 && this.clock.now() - this.#changedAt <= (isBusy ? PAUSE_MILLIS_MAX : MOMENT_MILLIS);
    this.hasShared ||= isRace;
    this.#changedAt = this.clock.now();
    // The end of a conflict is no new mistake.
    if (active === server && !isRace && this.clock.now() > (this.#harmedUntil.get(this.active) ?? 0)) {
      this.falseChanges++;
      this.trace.add(`false change from ${this.active.host}`);
    }
    this.active = active;
  }
}
