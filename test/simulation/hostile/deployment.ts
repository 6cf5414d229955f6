// One run of the search: the honest servers and clients of a trial, and its hostile peers and their steps.

import { Kind } from "../../../src/connection/session/kind.ts";
import type { Session } from "../../../src/connection/session/session.ts";
import { type Millis, NEVER } from "../../../src/lib/clock.ts";
import { SHARED_PEERS_MAX } from "../../../src/lib/limits.ts";
import { errorText } from "../../../src/lib/unexpected.ts";
import { GatewayInbound } from "../../../src/router/gateway/inbound.ts";
import { GatewayOutbound } from "../../../src/router/gateway/outbound.ts";
import { LeafSession } from "../../../src/router/leaf/session.ts";
import { Draw } from "../../lab/draw.ts";
import { Deployment } from "../deployment.ts";
import { LEAF_PORT } from "../server.ts";
import { ACCOUNTS, TENANT_ACCOUNT } from "./accounts.ts";
import { Attack } from "./attacks.ts";
import { HOSTILE, HostileChecker, type Message } from "./checker.ts";
import { Client } from "./client.ts";
import { grantOf } from "./grant.ts";
import type { HostilePeer, Login } from "./hostile-peer.ts";
import { HostileRegion } from "./hostile-region.ts";
import { HostileRoute } from "./hostile-route.ts";
import { HostileClient, HostileEdge, HostileHub, HostileSystemClient } from "./hostile-tenant.ts";
import { type Meter, OutOfTime } from "./meter.ts";
import { keyOf } from "./operator.ts";
import { replyOf } from "./peer.ts";
import { RegionAttack } from "./region-attacks.ts";
import { RouteAttack } from "./route-attacks.ts";
import { HonestServer } from "./server.ts";
import { hasPlainLeafLinks, isAtBorder, isSidecar, isTunnel, LIMITS, plansOf } from "./settings.ts";
import { TenantJwt } from "./tenant-jwt.ts";
import {
  type AttackName,
  CAREFUL_ATTACKS,
  type HostileTrial,
  type Layout,
  type Role,
  STEP_BYTES,
  type Step,
  TRAFFIC_MILLIS,
} from "./trial.ts";

/** Time for connections and the election. After it, the first inboxes count as old. */
const START_MILLIS = 3_000;
/** More than a message takes on an idle link. */
const TRANSIT_MILLIS = 300;
/** The longest wait at the end, for floods and for the messages behind them. */
const DRAIN_MILLIS = 20_000;
const DOWN_MILLIS = 300;
/** Time after its start until a region must be served again. */
const RECOVERY_MILLIS = 1_800;
/** A yield interrupts delivery for less than this. */
const FAILOVER_MILLIS = 500;
/** Longer than a server remembers the prefix of a reply. */
const SLOW_MILLIS = 4_500;
/** What the broken leaf node connections that wait to be resumed may hold, apart from the largest. */
const DISCONNECTED_BYTES = 128 * 1024 * 1024;
/** The limit of an account's open requests to imported services at one server, and the memory of one. */
const OPEN_REQUESTS_MAX = 65_536;
const OPEN_REQUEST_BYTES = 256;
/** The limit of the patterns and queue groups in one server's subject cache, and the memory of one. */
const CACHED_GROUPS_MAX = 262_144;
const CACHED_GROUP_BYTES = 250;
/** The memory of an account that only a route names, and of a server that a route says is connected to it. */
const UNKNOWN_ACCOUNT_BYTES = 3_072;
const SHARED_PEER_BYTES = 1_024;
const HONEST_COUNT = 100;
const REQUEST_COUNT = 8;

const PEERS = {
  client: HostileClient,
  edge: HostileEdge,
  hub: HostileHub,
  region: HostileRegion,
  route: HostileRoute,
  system: HostileSystemClient,
};

export class HostileDeployment extends Deployment {
  declare readonly servers: readonly HonestServer[];
  readonly layout: Layout;
  readonly checker: HostileChecker;
  readonly tenantJwt: TenantJwt;
  /** The servers to which other regions connect. */
  readonly gateways: readonly HonestServer[];
  readonly regions = [...new Set(this.plans.map(({ region }) => region))];
  readonly clients: readonly Client[];
  /** The receiver that waits for the response, by the reply of a correct request. */
  readonly requesters = new Map<string, string>();
  /** The times after which a request is answered. */
  readonly responseMillis: readonly Millis[];
  /** The number of deliveries that had to arrive. */
  owedCount = 0;
  /** The number of attacks that were made, and of the extreme lines in them. */
  attackCount = 0;
  lineCount = 0;
  /** An upper bound of the memory that the hostile subscriptions take on one server. */
  subscriptionBytes = 0;
  /** The hostile logins. Until its handshake, each holds the input behind it in the shared heap. */
  readonly logins: Login[] = [];
  /** The number of servers that a hostile route has said are connected to it. */
  sharedPeerCount = 0;
  /** Whether a hostile hub has stopped reading from a sidecar. */
  hasDeafCluster = false;
  isOutOfTime = false;
  readonly #hostile: ReadonlyMap<Role, HostilePeer>;
  #trafficAt: Millis = NEVER;

  constructor(
    private readonly trial: HostileTrial,
    private readonly meter?: Meter,
  ) {
    super(trial.seed, plansOf(trial.layout), NEVER, HonestServer);
    const { layout } = trial;
    this.layout = layout;
    this.checker = new HostileChecker(() => this.clock.now(), grantOf(layout));
    this.tenantJwt = new TenantJwt(this);
    this.gateways = this.servers.filter(({ plan }) => isAtBorder(plan, layout));
    this.responseMillis = [0, 0, 300, layout.hasSlowResponses ? SLOW_MILLIS : 300];
    this.#hostile = new Map(layout.roles.map((role) => [role, new PEERS[role](this)]));
    this.clients = this.plans
      .filter((plan) => !isSidecar(plan) && !isTunnel(plan))
      .flatMap((plan) => ACCOUNTS.map((account) => new Client(this, plan, account)));
    this.onStart = (server) => meter?.watch(server, this.checker, () => this.#heapBoundBytes());
    this.#layPaths();
  }

  /** The name of an account in protocol lines. */
  wireName(account: string): string {
    return this.layout.resolver === null ? account : keyOf(account);
  }

  run(): this {
    try {
      this.#play();
    } catch (error) {
      if (error instanceof OutOfTime) this.isOutOfTime = true;
      else this.checker.fail("exception", errorText(error));
    }
    return this;
  }

  #layPaths(): void {
    for (const { host } of this.plans) {
      const keys = { delayMillis: 1, jitterMillis: 0.1, chunkBytes: [1_500, 65_536, 524_288] };
      Object.assign(this.network.path(HOSTILE, host), keys);
    }
    for (const path of this.network.paths)
      Object.assign(path, { rate: 100_000, window: 524_288, isForBulk: true });
    // Simulated servers compute in no time, so an honest client must read as fast not to be a slow consumer.
    for (const { host } of this.plans)
      Object.assign(this.network.path(host, host), {
        delayMillis: 0.01,
        jitterMillis: 0,
        rate: 1e9,
        window: 2 ** 30,
      });
    this.network.watch = (connection, { from, to, port }) => {
      if (port !== LEAF_PORT || from === HOSTILE || to === HOSTILE) return;
      const { plan } = this.named(from);
      if (!hasPlainLeafLinks(plan, this.layout)) return;
      connection.onLine.push((towards, line) => {
        if (line.size < 0) return;
        this.checker.onLeafLink(line, towards === "acceptor" ? to : from);
        if (towards === "acceptor" && isSidecar(plan)) this.checker.atHub(line, replyOf(line, 1));
      });
    };
  }

  #play(): void {
    const { clock, checker } = this;
    for (const server of this.servers) server.start();
    for (const client of this.clients) client.connect();
    for (const peer of this.#hostile.values()) peer.start();
    this.pass(START_MILLIS * (this.layout.resolver === null && this.layout.deployment !== "tunnels" ? 1 : 2));
    this.#trafficAt = clock.now();
    const sessions = this.#honestSessions();
    this.meter?.begin();
    for (let i = 0; i < HONEST_COUNT; i++) {
      const client = this.pick(this.clients);
      clock.after(this.below(TRAFFIC_MILLIS), () => client.act());
    }
    const region = this.#hostile.get("region");
    for (let i = 0; i < REQUEST_COUNT && region instanceof HostileRegion; i++)
      clock.after(this.below(TRAFFIC_MILLIS), () => region.request());
    for (const step of this.trial.steps) clock.after(step.at, () => this.#take(step));
    this.pass(TRAFFIC_MILLIS + Math.max(...this.responseMillis) + TRANSIT_MILLIS);
    for (const client of this.clients) client.ping();
    const reopened = [...sessions].filter(([session]) => wasReopenedForRules(session));
    const isExcused = (message: Message, receiver: string): boolean =>
      this.#isExcused(message, receiver, reopened.length > 0);
    const isBusy = (): boolean =>
      checker.missing(isExcused).length > 0 ||
      this.clients.some(({ isSilent }) => isSilent) ||
      this.#hostile.values().some((peer) => peer.links().some((link) => link.peer.isBusy));
    const end = clock.now() + DRAIN_MILLIS;
    do this.pass(TRANSIT_MILLIS);
    while (isBusy() && clock.now() < end);
    this.owedCount = checker.checkArrivals(isExcused);
    for (const { name, isSilent } of this.clients)
      if (isSilent) checker.fail("silent", `${name} got no PONG`);
    for (const [session, host] of sessions) {
      const { name, closing, kind, remote } = session;
      const isOtherEnd = (dialed: Session, dialer: string): boolean =>
        session instanceof GatewayInbound && host === dialed.remote.ip && remote.ip === dialer;
      if (reopened.some(([dialed, dialer]) => dialed === session || isOtherEnd(dialed, dialer))) continue;
      if (closing !== null && (kind === Kind.Leaf || !this.#mayPauseRegions))
        checker.fail("closed", `${host} closed ${name}: ${JSON.stringify(closing)}`);
    }
  }

  #take(step: Step): void {
    const draw = new Draw(step.seed);
    if ("role" in step) {
      const peer = this.#hostile.get(step.role)!;
      this.attackCount++;
      // A trial gives the attacks of a region or a route to no other role.
      (this.#attackOf(peer, draw, step.bytes) as unknown as Record<AttackName, () => void>)[step.name]();
    } else if (step.name === "restart") this.named("eu").restart(DOWN_MILLIS);
    else if (step.name === "reload") {
      const server = draw.of(this.servers);
      this.trace.add(`reload ${server.host} with revision ${++server.revision}`);
      if (server.isUp) server.reload({});
    } else {
      const active = this.gateways.find(({ core }) => core.pair?.status.role === "active");
      this.trace.add(`yield ${active?.host}`);
      active?.command(() => active.core.pair!.yield("yield", active.core.now()));
    }
  }

  #attackOf(peer: HostilePeer, draw: Draw, bytes: number): Attack {
    if (peer instanceof HostileRegion) return new RegionAttack(this, peer, draw, bytes);
    if (peer instanceof HostileRoute) return new RouteAttack(this, peer, draw, bytes);
    return new Attack(this, peer, draw, bytes);
  }

  /** The connections between honest servers that must stay open, each with its server's host. A tenant may
   *  close the leaf node connections of its own account, for example by faking a loop. */
  #honestSessions(): Map<Session, string> {
    const has = (name: Step["name"]): boolean => this.trial.steps.some((step) => step.name === name);
    const sessions = new Map<Session, string>();
    for (const { host, plan, core } of this.servers.filter(({ plan }) => !isTunnel(plan))) {
      const tenant = core.accounts.idOf(this.wireName(TENANT_ACCOUNT));
      const ofTenant: ReadonlySet<Session> = core.leafsOf(tenant);
      for (const session of core.sessions.values()) {
        const other = this.plans.find((each) => each.host === session.remote.ip);
        if (other === undefined || other === plan || ofTenant.has(session)) continue;
        // The limits in its JWT also close the connections of a standby, which forward nothing.
        if (this.layout.writesJwt && session instanceof LeafSession && session.account === tenant) continue;
        // A tunnel also brings the connections of the hostile region.
        if (isTunnel(other) && !this.regions.includes(session.region ?? "")) continue;
        if (has("restart") && ([plan, other].some(({ region }) => region === "eu") || isTunnel(other)))
          continue;
        if (!(has("yield") && [plan, other].some(isSidecar))) sessions.set(session, host);
      }
    }
    return sessions;
  }

  /** How much the heap may have grown, by "Memory that peers can use" in memory.md. All servers and the test
   *  share one heap, so the bound is stricter than that for one server. */
  #heapBoundBytes(): number {
    let bytes = this.servers.length * (this.subscriptionBytes + this.tenantJwt.heapBytes);
    for (const { behind = "" } of this.logins) bytes += behind.length;
    for (const peer of this.#hostile.values()) {
      const links = peer.links();
      const isOfBudget = peer.role === "region" && this.checker.grant.hasAllowList;
      bytes += isOfBudget
        ? LIMITS.regionBytes
        : LIMITS.backlogBytes + this.#furtherBacklogBytes + (1 + links.length) * LIMITS.pendingBytes;
      for (const link of links) bytes += link.peer.heldBytes;
    }
    for (const { core } of this.servers) {
      const waiting = [...core.sessions.values()].filter(
        ({ kind, remote, disconnectedAt }) =>
          kind === Kind.Leaf && remote.ip === HOSTILE && disconnectedAt !== NEVER,
      );
      bytes += Math.min(waiting.length * LIMITS.pendingBytes, DISCONNECTED_BYTES + LIMITS.pendingBytes);
      const openRequests = core.isTunnel ? 0 : core.forwarder.importRouter.answers.size;
      bytes += Math.min(openRequests, OPEN_REQUESTS_MAX) * OPEN_REQUEST_BYTES;
      const cachedGroups = core.isTunnel ? 0 : core.forwarder.cachedWeight;
      bytes += Math.min(cachedGroups, CACHED_GROUPS_MAX) * CACHED_GROUP_BYTES;
      if (core.isTunnel || !this.#hostile.has("route")) continue;
      const sharedPeers = Math.min(this.sharedPeerCount, SHARED_PEERS_MAX * core.routes.ready.length);
      bytes += core.accounts.count * UNKNOWN_ACCOUNT_BYTES + sharedPeers * SHARED_PEER_BYTES;
    }
    return bytes;
  }

  /** Each server on a flood's way has its own `max_backlog`. Returns what all but the fullest use of it. */
  get #furtherBacklogBytes(): number {
    const used = this.servers.map(({ core }) => Math.min(core.backlogBound.usedBytes, LIMITS.backlogBytes));
    return used.reduce((sum, bytes) => sum + bytes, 0) - Math.max(...used);
  }

  /** By design, a sidecar stops reading from the regions while its hub leaves a large backlog unread. */
  get #mayPauseRegions(): boolean {
    return this.hasDeafCluster && this.trial.steps.some((step) => "bytes" in step && step.bytes > STEP_BYTES);
  }

  /** All reasons for which a message may be lost. */
  #isExcused({ from, at, request }: Message, receiver: string, hasReopened: boolean): boolean {
    const regions = [from, receiver.split(" ")[0]];
    if (this.#mayPauseRegions && from !== "east" && regions[1] === "east") return true;
    return this.trial.steps.some((step) => {
      const start = this.#trafficAt + step.at;
      const overlaps = (millis: Millis): boolean =>
        at + TRANSIT_MILLIS > start && (request?.at ?? at) < start + millis;
      if (step.name === "restart") return regions.includes("eu") && overlaps(DOWN_MILLIS + RECOVERY_MILLIS);
      if (step.name === "reload")
        return hasReopened && regions[0] !== regions[1] && overlaps(RECOVERY_MILLIS);
      if (step.name === "yield") return regions.includes("east") && overlaps(FAILOVER_MILLIS);
      const harmsItself = "role" in step && !CAREFUL_ATTACKS.some((name) => name === step.name);
      return harmsItself && regions.includes(HOSTILE) && overlaps(NEVER);
    });
  }
}

/** Whether a reload has closed this gateway because the interest that the old rules denied had no room.
 *  Source: "What still reconnects" in decision 57. */
function wasReopenedForRules(session: Session): boolean {
  if (!(session instanceof GatewayOutbound)) return false;
  return session.closing === "Configuration Changed" && session.memory.forgotten.size > 0;
}
