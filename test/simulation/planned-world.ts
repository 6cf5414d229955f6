// The world of a plan: Isthmus servers, models of nats-server, their users and faults. It runs, and checks
// each message and protocol line.

import type { Millis } from "../../src/lib/clock.ts";
import { below } from "../../src/lib/random.ts";
import { PLAIN_LINK } from "../../src/wan/options.ts";
import type { Actor } from "./actor.ts";
import { SimulatedAppliance } from "./appliance.ts";
import type { ApplianceLeafOptions } from "./appliance-leaf.ts";
import { Checker, type RequiredDeliveries, SETTLE_MILLIS } from "./checker.ts";
import { ConnectionTally, checkCounters } from "./counter-invariants.ts";
import { type Fault, planFaults } from "./faults.ts";
import { InterestInvariants } from "./interest-invariants.ts";
import { LeafInterestInvariants } from "./leaf-interest-invariants.ts";
import { LeafTap } from "./leaf-tap.ts";
import { Ledger, type UserIdentity } from "./ledger.ts";
import { ModelClient } from "./model-client.ts";
import { ModelLeafServer } from "./model-leaf.ts";
import type { LeafDial } from "./model-leaf-link.ts";
import { ModelServer } from "./model-server.ts";
import { ModelUser } from "./model-user.ts";
import type { Connection } from "./network.ts";
import type { LinkPlan, Plan, RegionPlan } from "./plan.ts";
import { CLIENT_PORT, GATEWAY_PORT, LEAF_PORT } from "./server.ts";
import { Topology } from "./topology.ts";
import type { Trace } from "./trace.ts";
import { GatewayTap } from "./wiretap.ts";
import { Workload } from "./workload.ts";
import { World } from "./world.ts";

export interface Report {
  readonly violations: readonly string[];
  readonly owed: RequiredDeliveries;
  readonly deliveries: number;
  readonly crossed: number;
  /** Number of accounts that models of the old kind switched to interest-only mode. */
  readonly switches: number;
  readonly trace: Trace;
}

const RESUMABLE = {
  resumeMillisMax: 30_000,
  unacknowledgedBytesMax: 1_048_576,
  compression: "auto",
  isMetered: false,
} as const;
/** Time to connect before the load starts. */
const WARM_MILLIS = 3_000;
/** Time after the load for pending messages to arrive and reconnects to succeed. */
const QUIET_MILLIS = 15_000;
/** A client that violates the protocol does not read until long after the end. */
const RUDE_MILLIS = 10_000_000;

export class PlannedWorld extends World {
  readonly ledger = new Ledger(this.clock, (line) => this.trace.add(line));
  readonly appliances = new Map<string, SimulatedAppliance>();
  readonly models = new Map<string, ModelServer>();
  readonly leafs = new Map<string, ModelLeafServer>();
  readonly topology: Topology;
  readonly actors: Actor[] = [];
  readonly #tallies = new Map<Connection, ConnectionTally>();

  constructor(readonly plan: Plan) {
    super(plan.seed);
    this.topology = new Topology(plan.regions, plan.links);
    this.#listenIn();
    for (const region of plan.regions) {
      if (region.kind === "isthmus") this.#addIsthmus(region);
      else if (region.kind === "leaf") this.#addLeaf(region);
      else this.#addModel(region);
    }
  }

  #listenIn(): void {
    const { clock, ledger, network, topology } = this;
    if (this.plan.ring === true) return;
    network.watch = (connection, { from, to, port }) => {
      this.#tallies.set(connection, new ConnectionTally(connection));
      if (port === GATEWAY_PORT) new GatewayTap(clock, ledger, network, topology, connection, from, to);
      if (port === LEAF_PORT) new LeafTap(clock, ledger, network, topology, connection, from, to);
    };
  }

  fail(violation: string): void {
    this.ledger.fail(violation);
  }

  /** With faults, the pending limit is small, so that slow consumers occur; without, large enough that
   *  nothing is dropped. */
  #addIsthmus({ name, accounts, gateway = true }: RegionPlan): void {
    const { faults, isthmusThreshold } = this.plan;
    const { meshed } = this.topology;
    const others = meshed.filter((other) => other !== name);
    const isResumable = this.plan.resumable === true;
    for (const other of this.appliances.keys()) this.network.path(name, other).isResumable = isResumable;
    const options = {
      region: name,
      cluster: this.topology.clusterOf(name),
      accounts,
      gateway,
      // All regions know the first one and discover the others through it.
      remotes: name === meshed[0] ? others : meshed.slice(0, 1),
      interestOnlyThreshold: isthmusThreshold,
      pendingMax: (faults && !isResumable ? 384 : 65_536) * 1024,
      writeDeadlineMillis: below(this.random, 2) === 0 ? 2_000 : 10_000,
      leaf: this.#leafOptions(name),
      fastPath: this.plan.fastPath,
      resumable: isResumable ? RESUMABLE : PLAIN_LINK,
      hasLittleMemory: below(this.random, 4) === 0,
    };
    const { clock, network, ledger } = this;
    this.appliances.set(name, new SimulatedAppliance(this, options));
    this.#users(
      name,
      accounts,
      (who) => new ModelClient(clock, this.fork(), ledger, network, who, CLIENT_PORT),
    );
  }

  /** Uses no random numbers for a place without links. */
  #leafOptions(place: string): ApplianceLeafOptions {
    const links = this.#linksOf(place);
    const { compression = "off" } = this.plan;
    if (links.length === 0) return { links, compression, pingMillis: 0, reconnectMillis: 0 };
    const pingMillis = below(this.random, 2) === 0 ? 3_000 : 120_000;
    return { links, compression, pingMillis, reconnectMillis: 300 + below(this.random, 700) };
  }

  #linksOf(place: string): LinkPlan[] {
    return (this.plan.links ?? []).filter(({ spoke, hub }) => spoke === place || hub === place);
  }

  #addLeaf({ name, accounts }: RegionPlan): void {
    const { clock, network, ledger, topology } = this;
    const cluster = topology.clusterOf(name);
    const answersConnect = below(this.random, 3) > 0;
    const mayLoop = this.plan.ring === true;
    const options = { place: name, cluster, accounts, answersConnect, mayLoop, port: LEAF_PORT };
    const model = new ModelLeafServer(clock, this.fork(), network, ledger, options);
    this.leafs.set(name, model);
    this.#users(name, accounts, (who) => new ModelUser(model, ledger, who));
  }

  /** The remotes that the modelled server of a place dials. */
  #dialsOf(place: string): LeafDial[] {
    return this.#linksOf(place).flatMap(({ spoke, hub, accounts, dialer = "spoke", isolated }) => {
      const isHub = dialer === "hub";
      if ((isHub ? hub : spoke) !== place) return [];
      const to = isHub ? spoke : hub;
      const [isolates, asksIsolation] = [isolated === "dialer", isolated === "acceptor"];
      return accounts.map((account) => ({ to, account, isHub, isolates, asksIsolation }));
    });
  }

  #addModel({ name, kind, accounts }: RegionPlan): void {
    const { clock, network, ledger } = this;
    const options = { region: name, accounts, isNew: kind === "iom", threshold: this.plan.modelThreshold };
    const model = new ModelServer(clock, this.fork(), network, ledger, { ...options, port: GATEWAY_PORT });
    this.models.set(name, model);
    this.#users(name, accounts, (who) => new ModelUser(model, ledger, who));
  }

  #users(region: string, accounts: readonly string[], make: (who: UserIdentity) => Actor): void {
    for (const account of accounts) {
      for (let i = 0; i < this.plan.users; i++) {
        const name = `${region}${account}${i}`;
        const echo = below(this.random, 4) > 0;
        // A user of a modelled server accepts all headers.
        const headers = this.models.has(region) || this.leafs.has(region) || below(this.random, 4) > 0;
        this.actors.push(make({ name, region, account, echo, headers }));
      }
    }
  }

  run(): Report {
    this.start();
    this.act();
    return this.check();
  }

  /** Starts all servers and users and waits until they are connected. */
  start(): void {
    const { meshed } = this.topology;
    for (const isthmus of this.appliances.values()) isthmus.start();
    for (const [name, model] of this.models) model.start(meshed.filter((other) => other !== name));
    for (const [name, leaf] of this.leafs) leaf.start(this.#dialsOf(name));
    for (const actor of this.actors) if (actor instanceof ModelClient) actor.connect();
    this.pass(WARM_MILLIS);
  }

  /** Runs the load and the faults. */
  act(): void {
    const { plan, clock } = this;
    // Only interest that was known before the faults shows that they lose nothing.
    const faultsFrom = clock.now() + (plan.faults === "links" ? 2 * SETTLE_MILLIS : 0);
    const faultsEnd = faultsFrom + (plan.faults ? plan.faultMillis : 0);
    if (plan.faults !== false) this.#planFaults(faultsFrom, faultsEnd);
    new Workload(clock, this.fork(), this.actors, plan).start(faultsEnd + plan.calmMillis);
    clock.runUntil(faultsEnd + plan.calmMillis);
  }

  actor(name: string): Actor {
    return this.actors.find(({ party }) => party.name === name)!;
  }

  /** Waits until all traffic has settled, then runs all checks. */
  check(): Report {
    const { plan, clock, ledger, topology } = this;
    this.pass(QUIET_MILLIS);
    const owed = new Checker(ledger, this.network, topology, clock.now()).check();
    const leafInvariants = new LeafInterestInvariants(ledger, this);
    leafInvariants.judge();
    new InterestInvariants(ledger, this, leafInvariants.truth).judge();
    for (const isthmus of this.appliances.values()) checkCounters(isthmus, this.#tallies, ledger);
    if (!plan.faults) this.#nobodyLeft();
    let switches = 0;
    for (const model of this.models.values()) {
      switches += model.switches;
      for (const acceptor of model.acceptors) switches += acceptor.switches;
    }
    const { violations, deliveries, crossed } = ledger;
    return { violations, owed, deliveries, crossed, switches, trace: this.trace };
  }

  /** Without faults no connection may close. */
  #nobodyLeft(): void {
    for (const { party } of this.actors) {
      if (party.drops.length > 0) this.ledger.fail(`${party.name} lost its connection without a fault`);
    }
    for (const [name, { core }] of this.appliances) {
      for (const { session, reason } of core.past.recent.toArray()) {
        if (reason !== "Duplicate Remote Gateway")
          this.ledger.fail(`${name} closed ${session.name}: ${reason}`);
      }
    }
    for (const { name, losses } of this.leafs.values())
      if (losses > 0) this.ledger.fail(`${name} lost ${losses} leaf links without a fault`);
  }

  #planFaults(from: Millis, to: Millis): void {
    const { names, pairs, links } = this.topology;
    const joined = links.length === 0 ? null : pairs;
    const appliances = [...this.appliances.keys()];
    const onlyLinks = this.plan.faults === "links";
    for (const fault of planFaults(this.fork(), names, appliances, joined, from, to, onlyLinks)) {
      this.clock.at(fault.at, () => this.#happen(fault));
    }
  }

  #happen({ kind, between: [a, b], millis }: Fault): void {
    const path = this.network.path(a, b);
    if (kind === "cut") this.network.cut(path);
    else if (kind === "stall" || kind === "client-stall") this.network.stall(path, millis);
    else if (kind === "partition") this.network.partition(path, millis);
    else if (kind === "forsake") this.network.forsake(path, millis, ({ port }) => port === LEAF_PORT);
    else if (kind.startsWith("client-")) {
      const clients = [...path.connections];
      const chosen = clients[below(this.random, Math.max(1, clients.length))];
      if (kind === "client-cut") this.network.cut(path, (connection) => connection === chosen);
      else if (chosen !== undefined) this.#deafen(chosen, kind === "client-rude", millis);
    } else this.#down(a, millis, kind === "restart");
  }

  /** A client stops reading, and with `isRude` violates the protocol after `millis`. */
  #deafen(connection: Connection, isRude: boolean, millis: Millis): void {
    const client = this.actors.find(
      (actor) => actor instanceof ModelClient && actor.holds(connection.dialer),
    );
    if (!(client instanceof ModelClient)) return;
    this.trace.add(`${isRude ? "rude" : "deaf"} ${client.party.name} for ${millis}`);
    const now = this.clock.now();
    client.party.notReading.push([now, now + (isRude ? RUDE_MILLIS : millis)]);
    connection.deafen(isRude ? RUDE_MILLIS : millis);
    if (isRude) this.clock.after(millis, () => client.misbehave());
  }

  #down(region: string, millis: Millis, politely: boolean): void {
    const isthmus = this.appliances.get(region)!;
    if (!isthmus.isUp) return;
    this.trace.add(`${politely ? "restart" : "crash"} ${region} for ${millis}`);
    this.network.outage(region, millis);
    isthmus.stop(politely);
    this.clock.after(millis, () => isthmus.start());
  }
}
