// Two or more appliances beside a cluster of three servers, and two regions, in virtual time. The cluster and
// the regions are models: they pass interest on with a delay, give each message to one member of a queue
// group, and can be cut.

import { SeededRandom } from "../../src/lib/random.ts";
import type { LeafSession } from "../../src/sessions/leaf/session.ts";
import type { Peer } from "../support/peer.ts";
import { leafInfoOf } from "../support/test-server.ts";
import { Instance, joinRegion, REGIONS, type Region, SERVERS } from "./pair-instance.ts";

const STEP_MILLIS = 5;
/** How often a client repeats a pulse that it has seen, see `repeatsMarks`. */
const REPEAT_MILLIS = 200;
const PULSE = /\.\d+$/;
/** Interest of appliances that other leaf nodes are told about. */
const MARK = "$LDS.ISTHMUS.";

interface Leaf {
  readonly peer: Peer<LeafSession>;
  readonly of: Instance;
  readonly account: string;
  readonly server: number;
  readonly name: string;
  readonly cluster: string;
  /** Since when it has an interest, by subject and queue group. */
  readonly interest: Map<string, { readonly weight: number; readonly since: number }>;
  isOpen: boolean;
}

export interface PairPlan {
  readonly servers?: number;
  /** The server_name of all of them. They still have different gateway names. */
  readonly serverName?: string;
  readonly accounts?: readonly string[];
  /** How far the time moves on at each step. Long steps are for many accounts. */
  readonly stepMillis?: number;
  /** How long it takes to connect to the cluster. */
  readonly dialMillis?: number;
}

export class PairWorld {
  now = 1_000_000;
  readonly instances: readonly Instance[];
  readonly accounts: readonly string[];
  /** How often each message arrived, by place and number. */
  readonly arrived = new Map<string, number>();
  /** Servers of the cluster that have no routes to the others. */
  readonly alone = new Set<number>();
  /** Servers of the cluster that were killed. */
  readonly #down = new Set<number>();
  /** How many messages had been sent when the parts of the cluster found each other again. */
  readonly heals: number[] = [];
  /** false: the cluster keeps the connection of an appliance that connects again, unlike nats-server. */
  replaces = true;
  /** false: the cluster hides the appliances from each other. */
  passesMarks = true;
  /** true: a client keeps all marks that it sees in the cluster, but for pulses. It repeats these one after
   *  the other while an appliance is dead. */
  repeatsMarks = false;
  readonly #kept = new Map<string, Set<string>>();
  readonly #pulses: { readonly account: string; readonly mark: string }[] = [];
  sent = 0;
  /** How many marks the appliances have made so far. */
  marks = 0;
  /** The open connections of the cluster, by account. */
  readonly #leafs: ReadonlyMap<string, Set<Leaf>>;
  #events: { readonly at: number; readonly run: () => void }[] = [];
  readonly #random: SeededRandom;
  readonly #stepMillis: number;
  readonly #dialMillis: number;

  constructor(seed: number, plan: PairPlan = {}) {
    const { servers = 2, accounts = ["$G"], serverName, stepMillis = STEP_MILLIS } = plan;
    this.#dialMillis = plan.dialMillis ?? 0;
    this.#random = new SeededRandom(seed);
    this.#stepMillis = stepMillis;
    this.accounts = accounts;
    this.#leafs = new Map(accounts.map((account) => [account, new Set<Leaf>()]));
    const names = Array.from({ length: servers }, (_, i) => `isthmus-${i + 1}`);
    this.instances = names.map((name) => new Instance(name, accounts, serverName ?? name));
  }

  below(count: number): number {
    return this.#random.uint32() % count;
  }

  /** Goes on for this long, with a message in each direction at each step, in one account after the other. */
  run(millis: number): void {
    for (const end = this.now + millis; this.now < end; ) {
      this.now += this.#stepMillis;
      const due = this.#events.filter(({ at }) => at <= this.now);
      this.#events = this.#events.filter(({ at }) => at > this.now);
      for (const { run } of due) run();
      if (this.now % REPEAT_MILLIS === 0 && this.instances.some(({ isDead }) => isDead)) this.#repeat();
      for (const one of this.instances) this.#turn(one);
      const number = ++this.sent;
      const account = this.accounts[number % this.accounts.length]!;
      this.#publish(account, this.#liveServer(), `home-${number}`);
      for (const name of REGIONS) this.#publishIn(account, name, `${name}-${number}`);
      for (const one of this.instances) this.#turn(one);
    }
  }

  /** Clients of a server that was killed connect to the next one. */
  #liveServer(): number {
    let server = this.below(SERVERS);
    while (this.#down.has(server)) server = (server + 1) % SERVERS;
    return server;
  }

  #turn(one: Instance): void {
    if (one.isFrozen || one.isDead) return;
    const { server } = one;
    const now = this.now - one.behindMillis;
    if (server.now < now) server.wait(now - server.now);
    if (one.unplugged === null && this.#isThrough(one)) while (server.leafDials.length > 0) this.#accept(one);
    for (const region of one.regions) this.#readRegion(region);
    if (one.unplugged === null || one.unplugged === "to")
      for (const leaf of this.#leafsOf(one)) this.#read(leaf);
  }

  #isThrough(one: Instance): boolean {
    const dials = one.server.leafDials.length > 0;
    one.dialsSince = dials ? Math.min(one.dialsSince, this.now) : Number.POSITIVE_INFINITY;
    return this.now - one.dialsSince >= this.#dialMillis;
  }

  #leafsOf(one: Instance): Leaf[] {
    return [...this.#leafs.values()].flatMap((leafs) => [...leafs].filter(({ of }) => of === one));
  }

  #repeat(): void {
    const { account = "", mark } = this.#pulses.shift() ?? {};
    for (const leaf of this.#leafs.get(account) ?? []) this.#send(leaf, `LS+ ${mark}`, `LS- ${mark}`);
  }

  // ---- the cluster ----

  #accept(of: Instance): void {
    const request = of.server.leafDials[0]!;
    const { account } = request.remote.options;
    const server = Number(request.url.host.slice(1));
    if (this.#down.has(server)) {
      of.server.leafDials.shift();
      return of.server.core.leafDialFailed(request, "connection refused", of.server.now);
    }
    const peer = of.server.rawHub();
    peer.send(leafInfoOf(`h${server}`));
    const connect = peer.received().find((line) => line.startsWith("CONNECT "));
    if (connect === undefined || peer.ended !== null) return;
    const { name, cluster } = JSON.parse(connect.slice(8)) as { name: string; cluster: string };
    const leafs = this.#leafs.get(account)!;
    const twin = [...leafs].find(
      (one) => one.server === server && one.name === name && one.cluster === cluster,
    );
    if (twin !== undefined && this.replaces) this.#end(twin);
    const leaf: Leaf = { peer, of, account, server, name, cluster, interest: new Map(), isOpen: true };
    leafs.add(leaf);
    const known = [...leafs]
      .filter((other) => this.#isHeard(other, leaf))
      .flatMap(({ interest }) => [...interest]);
    const list = known.filter(([key]) => this.#isTold(key)).map(([key, { weight }]) => lineOf(key, weight));
    for (const mark of this.#kept.get(account) ?? []) list.push(`LS+ ${mark}`);
    // The list comes before the answer to the PING behind the appliance's own lines.
    peer.answersPings = false;
    peer.send(leafInfoOf(`h${server}`, { connect_info: true, remote_account: "HUB" }));
    peer.send("LS+ in", ...list, "PONG");
    peer.answersPings = true;
  }

  #isHeard(one: Leaf, by: Leaf): boolean {
    return one.isOpen && by.isOpen && one.cluster !== by.cluster && this.#reach(one.server, by.server);
  }

  #isTold(key: string): boolean {
    return this.passesMarks || !key.startsWith(MARK);
  }

  #reach(one: number, other: number): boolean {
    return one === other || (!this.alone.has(one) && !this.alone.has(other));
  }

  /** Time from one server of the cluster to another. */
  #delay(from: number, to: number): number {
    return from === to ? 0 : STEP_MILLIS * (1 + ((from + to) % 2));
  }

  #later(millis: number, run: () => void): void {
    this.#events.push({ at: this.now + millis, run });
  }

  /** Sends lines to an appliance, when it can get them. */
  #send(leaf: Leaf, ...lines: string[]): void {
    const { of, peer } = leaf;
    const deliver = (): void => {
      if (peer.ended === null) peer.send(...lines);
    };
    if (of.isDeaf) of.late.push(deliver);
    else if (!of.isDead) deliver();
  }

  #tell(leaf: Leaf, key: string, weight: number): void {
    if (!this.#isTold(key)) return;
    if (this.repeatsMarks && key.startsWith(MARK)) {
      const { account } = leaf;
      if (!PULSE.test(key)) this.#kept.set(account, (this.#kept.get(account) ?? new Set()).add(key));
      else if (weight > 0) this.#pulses.push({ account, mark: key });
      if (this.#kept.get(account)?.has(key) === true && weight === 0) return;
    }
    for (const other of this.#leafs.get(leaf.account)!) {
      if (other === leaf || other.cluster === leaf.cluster || !this.#reach(leaf.server, other.server))
        continue;
      this.#later(this.#delay(leaf.server, other.server), () => this.#send(other, lineOf(key, weight)));
    }
  }

  #read(leaf: Leaf): void {
    const lines = leaf.peer.received();
    for (let at = 0; at < lines.length; at++) {
      const [verb, subject = "", queue = "", weight = "1"] = lines[at]!.split(" ");
      const key = queue === "" || verb === "LMSG" ? subject : `${subject} ${queue}`;
      if (verb === "LS+" && leaf.isOpen) {
        if (key.startsWith(MARK)) this.marks++;
        leaf.interest.set(key, { weight: Number(weight), since: this.now });
        this.#tell(leaf, key, Number(weight));
      } else if (verb === "LS-" && leaf.interest.delete(key)) this.#tell(leaf, key, 0);
      else if (verb === "LMSG" && leaf.isOpen && subject === "in") {
        this.#arrive(this.alone.has(leaf.server) ? "part" : "home", lines[++at]!);
      }
    }
    if (leaf.peer.ended !== null) this.#end(leaf);
  }

  /** The connection is over at the cluster's side. */
  #end(leaf: Leaf): void {
    if (!leaf.isOpen) return;
    leaf.isOpen = false;
    this.#leafs.get(leaf.account)!.delete(leaf);
    for (const key of leaf.interest.keys()) this.#tell(leaf, key, 0);
    this.#disconnect(leaf);
  }

  #disconnect({ of, peer }: Leaf): void {
    const lose = (): void => {
      if (peer.ended === null) peer.disconnect();
    };
    if (of.isDeaf) of.late.push(lose);
    else if (!of.isDead) lose();
  }

  /** A client of this server publishes. Each group chooses one of the members that the server knows. */
  #publish(account: string, at: number, text: string): void {
    const knows = (leaf: Leaf, key: string): boolean => {
      const told = leaf.interest.get(key);
      return told !== undefined && told.since + this.#delay(leaf.server, at) <= this.now;
    };
    const leafs = [...this.#leafs.get(account)!].filter((leaf) => this.#reach(leaf.server, at));
    const groups = new Set(
      leafs.flatMap(({ interest }) => [...interest.keys()]).filter((key) => key.startsWith("out ")),
    );
    const named = new Map<Leaf, string[]>(
      leafs.filter((leaf) => knows(leaf, "out")).map((leaf) => [leaf, []]),
    );
    for (const group of groups) {
      const members = leafs.filter((leaf) => knows(leaf, group));
      const many = members.flatMap((leaf) => Array<Leaf>(leaf.interest.get(group)!.weight).fill(leaf));
      const chosen = many[this.below(Math.max(1, many.length))];
      if (chosen !== undefined) named.set(chosen, [...(named.get(chosen) ?? []), group.slice(4)]);
    }
    for (const [leaf, names] of named) {
      const list = names.length === 0 ? "" : `| ${names.join(" ")} `;
      this.#later(this.#delay(at, leaf.server), () => {
        if (leaf.isOpen) this.#send(leaf, `LMSG out ${list}${text.length}`, text);
      });
    }
  }

  // ---- the regions ----

  #readRegion({ name, sends, receives, interest }: Region): void {
    for (const line of sends.received()) {
      const [verb, account, subject, queue = ""] = line.split(" ");
      const key = `${account} ${subject}${queue === "" ? "" : ` ${queue}`}`;
      if (verb === "RS+") interest.add(key);
      if (verb === "RS-") interest.delete(key);
    }
    const lines = receives.received();
    for (let at = 0; at < lines.length; at++)
      if (/^RMSG \S+ out /.test(lines[at]!)) this.#arrive(name, lines[++at]!);
  }

  /** A client of a region publishes. Each group is for the first appliance that has it. */
  #publishIn(account: string, name: string, text: string): void {
    const served = new Set<string>();
    const plain = `${account} in`;
    for (const one of this.instances) {
      const region = one.regions.find((each) => each.name === name);
      if (region === undefined || one.isDead) continue;
      const groups = [...region.interest].filter((key) => key.startsWith(`${plain} `) && !served.has(key));
      for (const group of groups) served.add(group);
      if (groups.length === 0 && !region.interest.has(plain)) continue;
      const names = groups.map((key) => key.slice(plain.length + 1));
      const list = names.length === 0 ? "" : `| ${names.join(" ")} `;
      const deliver = (): void => {
        if (region.sends.ended === null) region.sends.send(`RMSG ${plain} ${list}${text.length}`, text);
      };
      if (one.isFrozen) one.late.push(deliver);
      else deliver();
    }
  }

  #arrive(place: string, text: string): void {
    const key = `${place} ${text}`;
    this.arrived.set(key, (this.arrived.get(key) ?? 0) + 1);
  }

  // ---- what happens ----

  get states(): string[] {
    return this.statesIn(this.accounts[0]!);
  }

  statesIn(account: string): string[] {
    const at = this.accounts.indexOf(account);
    return this.instances.map(({ server }) => {
      const session = server.core.leafs!.remotes.all[at]!.session;
      return session?.isStandby === true ? "standby" : session?.ready === true ? "active" : "away";
    });
  }

  get active(): Instance {
    return this.instances[Math.max(0, this.states.indexOf("active"))]!;
  }

  kill(one: Instance): void {
    one.isDead = true;
    this.reset(one);
  }

  /** It gets everything that has waited for it. */
  goOn(one: Instance): void {
    one.isFrozen = false;
    one.unplugged = null;
    for (const run of one.late.splice(0)) run();
  }

  /** Closes its connections with a region, until it finds it again. */
  loseRegion(one: Instance, name: string): void {
    const lost = one.regions.find((region) => region.name === name)!;
    one.regions = one.regions.filter((region) => region !== lost);
    for (const peer of [lost.sends, lost.receives]) peer.disconnect();
  }

  findRegion(one: Instance, name: string): void {
    one.regions = [...one.regions, joinRegion(one.server, name, this.accounts)];
  }

  /** Closes its connections to the cluster. */
  reset(one: Instance): void {
    for (const leaf of this.#leafsOf(one)) this.#end(leaf);
  }

  /** The server of the cluster to which it is connected. */
  hubOf(one: Instance): number {
    return Number(one.server.core.leafs!.remotes.all[0]!.urls.current!.host.slice(1));
  }

  /** Kills a server of the cluster, or starts it again. */
  setDown(server: number, isDown: boolean): void {
    if (!isDown) return void this.#down.delete(server);
    this.#down.add(server);
    for (const leafs of this.#leafs.values())
      for (const leaf of leafs) if (leaf.server === server) this.#end(leaf);
  }

  /** Cuts the routes of one server of the cluster, or joins them again. */
  cut(server: number, isAlone: boolean): void {
    const tellAll = (weight: (own: number) => number): void => {
      for (const leafs of this.#leafs.values())
        for (const leaf of leafs)
          for (const other of leafs) {
            const crosses = (leaf.server === server) !== (other.server === server);
            if (!crosses || leaf.cluster === other.cluster) continue;
            for (const [key, own] of leaf.interest)
              if (this.#isTold(key)) this.#send(other, lineOf(key, weight(own.weight)));
          }
    };
    if (isAlone) {
      this.alone.add(server);
      tellAll(() => 0);
    } else {
      this.alone.delete(server);
      this.heals.push(this.sent);
      tellAll((own) => own);
    }
  }
}

function lineOf(key: string, weight: number): string {
  if (weight === 0) return `LS- ${key}`;
  return key.includes(" ") ? `LS+ ${key} ${weight}` : `LS+ ${key}`;
}
