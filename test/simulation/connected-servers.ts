// Isthmus servers that are connected with each other by routes, gateways and leaf nodes, in virtual time.
// Every connection that one opens ends at another one. Servers and connections fail as a test wants, while
// clients of all servers exchange messages.

import { SeededRandom } from "../../src/lib/random.ts";
import { NO_ADDRESSES } from "../../src/protocol/route-documents.ts";
import type { ClientSession } from "../../src/sessions/client/session.ts";
import type { Session } from "../../src/sessions/common/session.ts";
import type { Peer } from "../support/peer.ts";
import { TestServer, url } from "../support/test-server.ts";

const STEP_MILLIS = 5;
const GATEWAY_PORT = 7222;
const ROUTE_PORT = 6222;
const LEAF_PORT = 7422;
/** Of the leaf nodes. Appliances with the same login know each other. */
const LOGIN = { user: "g", password: "g" };
const EVERYTHING = { allow: null, deny: [] };

export interface ServerPlan {
  /** The server's name and host. */
  readonly name: string;
  /** It has routes to all other servers of this cluster; absent: none. */
  readonly cluster?: string;
  /** The name of its gateway, with connections to all others; absent: none. If it is not that of the cluster,
   *  the server is a bridge. */
  readonly gateway?: string;
  /** It is a leaf node of this cluster, and has no clients; absent: none. */
  readonly hub?: string;
}

/** What happens to the bytes between two servers. severed: they have no connection. unplugged: their
 *  connections stay open, and nothing arrives. */
type Fault = "severed" | "unplugged";

/** One end of a connection between two servers. */
interface End {
  readonly of: Server;
  readonly peer: Peer<Session>;
  /** What arrives there, and when; null: the other end has closed. */
  readonly arriving: { readonly at: number; readonly bytes: string | null }[];
  /** It has told the other end that it is closed. */
  isOver: boolean;
}

type Connection = readonly [End, End];

export class Server {
  server!: TestServer;
  /** null: it is a leaf node. */
  client: Peer<ClientSession> | null = null;
  isUp = false;
  isFrozen = false;

  constructor(readonly plan: ServerPlan) {}

  get name(): string {
    return this.plan.name;
  }
}

export class ConnectedServers {
  now = 1_000_000;
  readonly all: readonly Server[];
  /** How often each message arrived, by `server number` for subscribers and `group number` for the members of
   *  one queue group. */
  readonly arrived = new Map<string, number>();
  /** The number of the last message. */
  sent = 0;
  /** false: servers without gateways do not answer requests of other servers, unlike nats-servers. */
  answers = true;
  #connections: Connection[] = [];
  readonly #faults = new Map<string, Fault>();
  readonly #random: SeededRandom;

  constructor(plans: readonly ServerPlan[], seed = 1) {
    this.#random = new SeededRandom(seed);
    this.all = plans.map((plan) => new Server(plan));
    for (const one of this.all) this.start(one);
  }

  below(count: number): number {
    return this.#random.uint32() % count;
  }

  named(name: string): Server {
    return this.all.find((one) => one.name === name)!;
  }

  /** Goes on for this long, with a message from one of the servers' clients at each step. */
  run(millis: number): void {
    for (const end = this.now + millis; this.now < end; ) {
      this.now += STEP_MILLIS;
      const running = this.all.filter(({ isUp, isFrozen }) => isUp && !isFrozen);
      for (const { server } of running) server.wait(this.now - server.now);
      for (const one of running) this.#connect(one);
      for (const one of running) this.#connectLeafs(one);
      const text = String(++this.sent);
      const clients = running.flatMap(({ client }) => client ?? []);
      clients[this.below(clients.length)]?.send(`PUB news ${text.length}`, text);
      for (const connection of this.#connections) this.#transport(connection);
      this.#connections = this.#connections.filter((ends) => ends.some(({ isOver }) => !isOver));
      for (const one of running) this.#read(one);
    }
  }

  /** The messages after this one that did not arrive exactly once everywhere. */
  strayed(after: number): string[] {
    const strayed: string[] = [];
    for (let number = after + 1; number < this.sent - 10; number++)
      for (const place of this.#places) {
        const count = this.arrived.get(`${place} ${number}`) ?? 0;
        if (count !== 1) strayed.push(`${place} ${number}: ${count} times`);
      }
    return strayed;
  }

  get #places(): string[] {
    const up = this.all.filter(({ isUp, client }) => isUp && client !== null);
    return ["group", ...up.map(({ name }) => name)];
  }

  /** The messages that arrived more than once anywhere, and how many of the last hundred are missing
   *  somewhere. */
  get outcome(): { doubled: string[]; missing: number } {
    const doubled = [...this.arrived].filter(([, count]) => count > 1).map(([key]) => key);
    let missing = 0;
    for (let number = this.sent - 110; number < this.sent - 10; number++)
      missing += this.#places.filter((place) => !this.arrived.has(`${place} ${number}`)).length;
    return { doubled, missing };
  }

  // ---- what happens ----

  start(one: Server): void {
    one.server = new TestServer(this.#optionsOf(one.plan));
    one.server.now = this.now;
    one.server.core.start(this.now);
    if (one.plan.gateway === undefined) this.#answer(one.server);
    one.client = one.plan.hub === undefined ? one.server.client() : null;
    one.client?.send("SUB news 1", "SUB news group 2");
    one.isUp = true;
    one.isFrozen = false;
  }

  /** Answers what bridges ask nats-servers. */
  #answer({ core: { system, routes, options } }: TestServer): void {
    system.subscribe(`$SYS.REQ.SERVER.${options.client.serverId}.ROUTEZ`, ({ reply }) => {
      const data = { routes: routes.ready.map(({ serverId }) => ({ remote_id: serverId })) };
      if (this.answers) system.publish(reply, JSON.stringify({ data }));
    });
  }

  /** The process ends. The system closes its connections. */
  kill(one: Server): void {
    one.isUp = false;
    for (const [near, far] of this.#endsOf(one)) {
      near.isOver = true;
      far.arriving.push({ at: this.now + STEP_MILLIS, bytes: null });
    }
  }

  /** Closes the connections between two servers. New ones are possible at once. */
  reset(one: Server, other: Server): void {
    for (const ends of this.#connections) {
      if (!ends.every(({ of }) => of === one || of === other)) continue;
      for (const end of ends) end.arriving.splice(0, Number.POSITIVE_INFINITY, { at: this.now, bytes: null });
    }
  }

  /** Begins a fault between two servers, or ends it with null. */
  fail(one: Server, other: Server, fault: Fault | null): void {
    if (fault === null) this.#faults.delete(keyOf(one, other));
    else this.#faults.set(keyOf(one, other), fault);
    if (fault === "severed") this.reset(one, other);
  }

  // ---- connections ----

  #optionsOf({ name, cluster, gateway, hub }: ServerPlan): ConstructorParameters<typeof TestServer>[0] {
    const own = { serverId: `N${name}`, serverName: name, version: "2.15.2", maxPayload: 1_048_576 };
    const open = { host: name, authRequired: false, tlsRequired: false };
    const others = this.all.map(({ plan }) => plan).filter((plan) => plan.name !== name);
    const gatewayUrl = `${name}:${GATEWAY_PORT}`;
    const names = new Set(others.flatMap((plan) => plan.gateway ?? []).filter((other) => other !== gateway));
    const remotes = [...names].map((remote) => ({
      name: remote,
      urls: others.filter((plan) => plan.gateway === remote).map((plan) => url(plan.name, GATEWAY_PORT)),
    }));
    const addresses = { ...NO_ADDRESSES, gateway: gateway === cluster ? gatewayUrl : "" };
    const route = {
      bridge: gateway === undefined || gateway === cluster ? null : gateway,
      urls: others.filter((plan) => plan.cluster === cluster).map((plan) => url(plan.name, ROUTE_PORT)),
    };
    const routes = {
      port: ROUTE_PORT,
      isAdvertised: true,
      import: EVERYTHING,
      export: EVERYTHING,
      addresses,
    };
    const hubs = others.filter((plan) => hub !== undefined && plan.cluster === hub);
    const leafUrls = hubs.map((plan) => ({
      scheme: "nats" as const,
      path: "",
      ...url(plan.name, LEAF_PORT),
      ...LOGIN,
    }));
    return {
      seed: this.#random.uint32(),
      leaf: {
        identity: { ...own, cluster: cluster ?? name },
        remotes: hub === undefined ? [] : [{ urls: leafUrls, ignoreDiscovered: true }],
      },
      client: { serverId: own.serverId, serverName: name, ...(cluster === undefined ? {} : { cluster }) },
      gateway:
        gateway === undefined
          ? null
          : { identity: { ...own, ...open, port: GATEWAY_PORT, url: gatewayUrl, gateway }, remotes },
      ...(cluster === undefined
        ? {}
        : { route: { ...route, identity: { ...own, ...open, ...routes, cluster } } }),
    };
  }

  /** Opens what the server wants to dial. */
  #connect(from: Server): void {
    const { server } = from;
    for (const { remote, url: at } of [...server.dials]) {
      const to = this.#answering(from, at.host);
      if (to === null) server.failDial(remote);
      else if (to !== undefined) this.#join(from, server.rawOutbound(remote), to, to.server.rawInbound());
    }
    for (const remote of server.routeDials.splice(0)) {
      const to = this.#answering(from, remote.url.host);
      if (to === null) server.core.routes.dialFailed(remote, "connection refused", this.now);
      else if (to === undefined) server.routeDials.push(remote);
      else this.#join(from, server.rawRoute(remote), to, to.server.rawRoute());
    }
  }

  #connectLeafs(from: Server): void {
    const { server } = from;
    for (const request of server.leafDials.splice(0)) {
      const to = this.#answering(from, request.url.host);
      if (to === null) server.core.leafDialFailed(request, "connection refused", this.now);
      else if (to === undefined) server.leafDials.push(request);
      else this.#join(from, server.rawHub(request), to, to.server.rawLeaf());
    }
  }

  /** The server at this host; null: it refuses the connection; undefined: it does not answer yet. */
  #answering(from: Server, host: string): Server | null | undefined {
    const to = this.named(host);
    const fault = this.#faults.get(keyOf(from, to));
    if (fault === "unplugged" || to.isFrozen) return undefined;
    return to.isUp && fault === undefined ? to : null;
  }

  #join(from: Server, near: unknown, to: Server, far: unknown): void {
    const ends = [
      [from, near],
      [to, far],
    ].map(([of, peer]) => ({ of, peer, arriving: [], isOver: false }) as unknown as End);
    for (const { peer } of ends) peer.answersPings = false;
    this.#connections.push(ends as unknown as Connection);
  }

  /** The open connections of a server, its own end first. */
  #endsOf(one: Server): Connection[] {
    return this.#connections.flatMap(([near, far]): Connection[] => {
      if (near.of === one) return [[near, far]];
      return far.of === one ? [[far, near]] : [];
    });
  }

  #transport([one, other]: Connection): void {
    const isUnplugged = this.#faults.get(keyOf(one.of, other.of)) === "unplugged";
    for (const [from, to] of [
      [one, other],
      [other, one],
    ] as const) {
      if (!from.isOver && !from.of.isFrozen) this.#take(from, to);
      if (isUnplugged || to.of.isFrozen) continue;
      while (to.arriving.length > 0 && to.arriving[0]!.at <= this.now) {
        const { bytes } = to.arriving.shift()!;
        if (to.isOver || to.peer.ended !== null) continue;
        if (bytes === null) to.peer.disconnect();
        else to.peer.sendRaw(bytes);
      }
    }
  }

  #take(from: End, to: End): void {
    const at = this.now + STEP_MILLIS;
    const bytes = from.peer.receivedRaw();
    if (bytes !== "") to.arriving.push({ at, bytes });
    if (from.peer.ended === null) return;
    from.isOver = true;
    to.arriving.push({ at, bytes: null });
  }

  #read({ client, name }: Server): void {
    const lines = client?.received() ?? [];
    for (let at = 0; at < lines.length; at++) {
      const [verb, , sid] = lines[at]!.split(" ");
      if (verb !== "MSG") continue;
      const key = `${sid === "1" ? name : "group"} ${lines[++at]}`;
      this.arrived.set(key, (this.arrived.get(key) ?? 0) + 1);
    }
  }
}

function keyOf(one: Server, other: Server): string {
  return [one.name, other.name].sort().join(" ");
}
