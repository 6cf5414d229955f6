// A server without sockets, driven by text in virtual time, for the session tests.

import type { DialRequest } from "../../src/connection/gateway/dial-request.ts";
import type { GatewayOptions } from "../../src/connection/gateway/options.ts";
import type { Session } from "../../src/connection/session/session.ts";
import type { CertificateNames, SessionTransport } from "../../src/connection/session/transport.ts";
import type { Millis } from "../../src/lib/clock.ts";
import { Count } from "../../src/lib/counters.ts";
import { BACKLOG_BYTES_MAX } from "../../src/lib/limits.ts";
import { Log } from "../../src/lib/log.ts";
import { SeededRandom } from "../../src/lib/random.ts";
import { NoErrors } from "../../src/lib/unexpected.ts";
import { NO_ADDRESSES } from "../../src/protocol/route-documents.ts";
import type { AccountsOptions } from "../../src/router/auth/options.ts";
import type { ClientOptions } from "../../src/router/client/options.ts";
import type { ClientSession } from "../../src/router/client/session.ts";
import type { GatewayInbound } from "../../src/router/gateway/inbound.ts";
import type { GatewayOutbound } from "../../src/router/gateway/outbound.ts";
import type { LeafDialRequest } from "../../src/router/leaf/hub-session.ts";
import type {
  LeafLimits,
  LeafListenOptions,
  LeafOptions,
  LeafRemoteOptions,
} from "../../src/router/leaf/options.ts";
import type { LeafSession } from "../../src/router/leaf/session.ts";
import type { RouteOptions } from "../../src/router/route/options.ts";
import type { RouteRemote } from "../../src/router/route/remotes.ts";
import type { RouteSession } from "../../src/router/route/session.ts";
import type { ImportOptions } from "../../src/router/routing/imports/options.ts";
import type { CoreOptions } from "../../src/server/options.ts";
import { Core } from "../../src/server/router-core.ts";
import { PLAIN_LINK } from "../../src/wan/options.ts";
import type { Egress } from "../../src/wan/queueing/egress.ts";
import {
  DEFAULT_CORE,
  DEFAULT_GATEWAY,
  DEFAULT_LEAF,
  DEFAULT_LEAF_LISTEN,
  DEFAULT_LEAF_REMOTE,
  DEFAULT_ROUTE,
} from "./default-options.ts";
import { REFUSED_DIAL } from "./dial-failure.ts";
import { Peer } from "./peer.ts";

export interface TestServerOptions {
  readonly seed?: number;
  readonly accounts?: Partial<AccountsOptions>;
  readonly traffic?: readonly ImportOptions[];
  readonly client?: Partial<
    Omit<ClientOptions, "authRequired" | "asksSignatures" | "webSocket" | "connectUrls">
  >;
  /** null: gateways are not configured. */
  readonly gateway?: Partial<GatewayOptions> | null;
  /** null: leaf nodes are not configured. */
  readonly leaf?:
    | null
    | (Partial<Omit<LeafOptions, "limits" | "listen" | "remotes">> & {
        readonly limits?: Partial<LeafLimits>;
        readonly listen?: Partial<LeafListenOptions>;
        readonly remotes?: readonly Partial<LeafRemoteOptions>[];
      });
  /** Absent: this server is alone in its cluster. */
  readonly route?: Partial<RouteOptions>;
  /** Unknown accounts are looked up; the requests are in `fetches`. */
  readonly fetchesAccounts?: boolean;
  /** Turns on the fast path. */
  readonly fastPath?: boolean;
  readonly maxConnections?: number;
  readonly matchCostMax?: number;
  readonly backlogBytesMax?: number;
  readonly clientWriteDeadlineMillis?: Millis;
  readonly gatewayWriteDeadlineMillis?: Millis;
}

/** The server id whose hash is part of the routed replies of this server. */
export const SERVER_ID = "NISTHMUSISTHMUSISTHMUSISTHMUSISTHMUSISTHMUSISTHMUSISTHMA";
export const SERVER_NAME = "isthmus-1";
/** hash6("A") and hash6(SERVER_ID), then hash4("A"). Source: gateway.md §4.2, §4.6. */
export const MAPPED = "_GR_.NUmM6c.";
export const OLD_MAPPED = "$GR.559a.";

const ACCOUNTS: AccountsOptions = {
  ...DEFAULT_CORE.accounts,
  names: ["$G", "ACC", "ACC2"],
  users: [
    { user: "g", password: "g", account: "$G" },
    { user: "a", password: "a", account: "ACC" },
    { user: "b", password: "b", account: "ACC2" },
    { user: "s", password: "s", account: "$SYS" },
  ],
  noAuthUser: "g",
};

const SELF = { serverId: SERVER_ID, serverName: SERVER_NAME, version: "2.15.2" };

/** Links are plain and uncompressed, so that a test can read and write them as text. */
const GATEWAY: GatewayOptions = {
  ...DEFAULT_GATEWAY,
  identity: { ...DEFAULT_GATEWAY.identity, ...SELF },
  interestOnlyThreshold: 1_000,
  resumable: { others: PLAIN_LINK, remotes: new Map() },
};

const COMPRESSION = { ...DEFAULT_LEAF_LISTEN.compression, mode: "off" } as const;

const ROUTE: RouteOptions = {
  ...DEFAULT_ROUTE,
  identity: { ...DEFAULT_ROUTE.identity, ...SELF, addresses: NO_ADDRESSES },
  poolSize: 0,
  dedicated: new Set(),
  compression: COMPRESSION,
};

const LEAF_REMOTE: LeafRemoteOptions = {
  ...DEFAULT_LEAF_REMOTE,
  noRandomize: true,
  compression: COMPRESSION,
};

function leafOptions(given: TestServerOptions["leaf"] = {}): CoreOptions["leaf"] {
  if (given === null) return null;
  return {
    ...DEFAULT_LEAF,
    identity: { ...SELF, cluster: "A", maxPayload: DEFAULT_LEAF.identity.maxPayload },
    resumable: PLAIN_LINK,
    clusterHasNoImports: true,
    ...given,
    limits: { ...DEFAULT_LEAF.limits, ...given.limits },
    listen: { ...DEFAULT_LEAF_LISTEN, compression: COMPRESSION, ...given.listen },
    remotes: (given.remotes ?? []).map((remote, index) => ({ ...LEAF_REMOTE, index, ...remote })),
  };
}

/** A gateway URL in the form of the options' `remotes`. */
export const url = (host: string, port = 7222) => ({ host, port, user: null, password: null });

/** Maximum number of clock steps in one wait. More of them mean a loop in which the clock doesn't advance. */
const STEPS_MAX = 200_000;

export class TestServer {
  readonly core: Core;
  now: Millis = 1_000_000;
  /** Address of the peers that connect from now on. */
  ip = "10.0.0.1";
  /** Gateway dials that the core requested and that have no result yet. */
  readonly dials: DialRequest[] = [];
  /** The same for dials of leaf node hubs. */
  readonly leafDials: LeafDialRequest[] = [];
  /** The same for dials of routes. */
  readonly routeDials: RouteRemote[] = [];
  /** Public keys of the accounts that the core asked for. */
  readonly fetches: string[] = [];
  /** Number of gateway dials requested so far. */
  dialCount = 0;
  /** How often output was flushed before a received chunk was processed completely. */
  earlyFlushes = 0;
  /** The log, as `level message` lines. */
  readonly log: string[] = [];
  /** How far the wall clock is ahead of `now`, in milliseconds. */
  dateAhead = 0;
  readonly #peers = new Map<Egress, Peer<Session>>();
  #port = 40_000;

  constructor(options: TestServerOptions = {}) {
    const clock = { now: () => this.now, ahead: () => this.dateAhead };
    const {
      maxConnections = 100,
      clientWriteDeadlineMillis = DEFAULT_CORE.client.writeDeadlineMillis,
      gatewayWriteDeadlineMillis = DEFAULT_GATEWAY.writeDeadlineMillis,
    } = options;
    const all: CoreOptions = {
      ...DEFAULT_CORE,
      accounts: { ...ACCOUNTS, ...options.accounts },
      traffic: options.traffic ?? [],
      client: {
        ...DEFAULT_CORE.client,
        ...SELF,
        ...options.client,
        maxConnections,
        writeDeadlineMillis: clientWriteDeadlineMillis,
      },
      gateway:
        options.gateway === null
          ? null
          : { ...GATEWAY, ...options.gateway, writeDeadlineMillis: gatewayWriteDeadlineMillis },
      leaf: leafOptions(options.leaf),
      route: options.route === undefined ? null : { ...ROUTE, ...options.route },
      backlogBytesMax: options.backlogBytesMax ?? BACKLOG_BYTES_MAX,
      matchCostMax: options.matchCostMax ?? DEFAULT_CORE.matchCostMax,
      cacheSlots: 1_024,
      fastPath: options.fastPath ?? false,
      arenaBytes: 4 * 1024 * 1024,
    };
    this.core = new Core(all, {
      clock,
      random: new SeededRandom(options.seed ?? 1),
      log: new Log(
        { write: (level, _at, message) => this.log.push(`${level} ${message}`) },
        clock,
        "debug",
        new NoErrors(),
      ),
      dial: (request) => {
        this.dialCount++;
        this.dials.push(request);
      },
      dialLeaf: (request) => this.leafDials.push(request),
      dialRoute: (remote) => this.routeDials.push(remote),
      passwordMatches: (given, wanted) => given === wanted,
      flushLarge: () => {
        this.earlyFlushes++;
        this.settle();
      },
      ...(options.fetchesAccounts ? { fetchAccount: (key: string) => void this.fetches.push(key) } : {}),
    });
  }

  /** A client that has received INFO and sent nothing. */
  rawClient(): Peer<ClientSession> {
    return this.#join(this.core.acceptClient(this.#address(), this.now));
  }

  /** A client that is logged in and has read everything sent to it so far. */
  client(connect: object = {}): Peer<ClientSession> {
    const peer = this.rawClient();
    const asked = { verbose: false, pedantic: false, headers: true, no_responders: true, ...connect };
    peer.send(`CONNECT ${JSON.stringify(asked)}`);
    peer.received();
    return peer;
  }

  /** An inbound gateway connection that has received our INFO and sent nothing. */
  rawInbound(certificate: CertificateNames | null = null): Peer<GatewayInbound> {
    return this.#join(this.core.acceptGateway(this.#address(), this.now, certificate));
  }

  /** A registered inbound gateway connection. The test has yet to read the interest sent to it. */
  inbound(gateway: string, info: object = {}): Peer<GatewayInbound> {
    const peer = this.rawInbound();
    peer.received();
    peer.send(`CONNECT ${JSON.stringify({ gateway })}`, infoOf(gateway, info));
    return peer;
  }

  /** Removes and returns the pending dial of this remote. */
  takeDial(remote: string): DialRequest {
    const at = this.dials.findIndex((request) => request.remote === remote);
    if (at < 0) throw new Error(`no dial of ${remote} waits`);
    return this.dials.splice(at, 1)[0]!;
  }

  /** The remote end of a successful gateway dial; it has sent nothing. */
  rawOutbound(remote: string): Peer<GatewayOutbound> {
    if (this.core.remotes?.all.has(remote) === false) {
      this.core.remotes.learn(remote, [`${remote.toLowerCase()}:7222`], this.now);
    }
    if (!this.dials.some((request) => request.remote === remote)) this.core.start(this.now);
    return this.#join(this.core.dialed(this.takeDial(remote), this.#address(), this.now));
  }

  /** An outbound gateway connection after the handshake; our CONNECT and INFO have been read. */
  outbound(gateway: string, info: object = {}): Peer<GatewayOutbound> {
    const peer = this.rawOutbound(gateway);
    peer.send(infoOf(gateway, info), "PING");
    peer.received();
    return peer;
  }

  /** An accepted leaf node connection that has received INFO and sent nothing. */
  rawLeaf(transport: Partial<SessionTransport> = {}): Peer<LeafSession> {
    const how = { secure: false, webSocket: false, certificate: null, ...transport };
    return this.#join(this.core.acceptLeaf(this.#address(), this.now, how));
  }

  /** A registered spoke that has read all interest sent to it. */
  spoke(name: string, connect: object = {}): Peer<LeafSession> {
    const peer = this.rawLeaf();
    peer.received();
    peer.send(connectOf(name, connect));
    peer.received();
    return peer;
  }

  /** A hub that Isthmus has dialed, by default with its first dial; it has sent nothing. */
  rawHub(dialed?: LeafDialRequest): Peer<LeafSession> {
    if (dialed === undefined && this.leafDials.length === 0) this.core.start(this.now);
    const request = dialed ?? this.leafDials.shift();
    if (request === undefined) throw new Error("no dial of a hub waits");
    const how = { secure: false, webSocket: false, certificate: null };
    return this.#join(this.core.leafDialed(request, this.#address(), this.now, how));
  }

  /** A hub after the handshake, which has read all interest sent to it. */
  hub(name: string, info: object = {}, second: object = {}): Peer<LeafSession> {
    const peer = this.rawHub();
    const remote_account = this.core.accounts.text(peer.session.account);
    peer.send(leafInfoOf(name, info));
    peer.received();
    peer.send(leafInfoOf(name, { ...info, connect_info: true, remote_account, ...second }));
    peer.received();
    return peer;
  }

  /** Another server of the cluster that has connected and sent nothing; with `remote`, one that Isthmus
   *  has dialed. */
  rawRoute(remote: RouteRemote | null = null): Peer<RouteSession> {
    return this.#join(this.core.routes.opened(remote, this.#address(), this.now));
  }

  /** Another server of the cluster after the handshake, which has read all interest sent to it. */
  route(name: string, info: object = {}, remote: RouteRemote | null = null): Peer<RouteSession> {
    const peer = this.rawRoute(remote);
    peer.received();
    peer.send(`CONNECT ${JSON.stringify({ name: `N${name}`, cluster: "A" })}`, routeInfoOf(name, info));
    peer.received();
    return peer;
  }

  /** Fails the pending dial of this remote. */
  failDial(remote: string, failure = REFUSED_DIAL): void {
    this.core.dialFailed(this.takeDial(remote), failure, this.now);
    this.settle();
  }

  /** Advances the clock, and runs every deadline on the way. */
  wait(millis: Millis): void {
    const until = this.now + millis;
    for (let steps = 0; ; steps++) {
      if (steps > STEPS_MAX) throw new Error("the clock does not move on: a hot loop");
      this.now = Math.min(until, Math.max(this.core.deadline, this.now));
      this.core.tick(this.now);
      this.settle();
      if (this.now >= until && this.core.deadline > until) return;
    }
  }

  /** Flushes all connections with pending output, up to what each peer reads, and closes those that should be
   *  closed. */
  settle(): void {
    const { list } = this.core.dirties;
    const waiting: Egress[] = [];
    for (let i = 0; i < list.length; i++) {
      const egress = list[i]!;
      egress.dirty = false;
      const peer = this.#peers.get(egress);
      peer?.flush();
      if (peer?.respond() === false) waiting.push(egress);
    }
    list.length = 0;
    for (const egress of waiting) egress.mark();
  }

  /** The log lines that contain all of these texts. */
  logged(...texts: string[]): string[] {
    return this.log.filter((line) => texts.every((text) => line.includes(text)));
  }

  /** Number of messages dropped because too much output was pending. */
  get dropped(): number {
    return this.core.totals().all[Count.Dropped]!;
  }

  account(name: string): number {
    return this.core.accounts.idOf(name);
  }

  #address() {
    return { ip: this.ip, port: ++this.#port };
  }

  #join<S extends Session>(session: S): Peer<S> {
    const peer = new Peer(this, session);
    this.#peers.set(session.egress, peer as unknown as Peer<Session>);
    this.settle();
    return peer;
  }
}

/** The INFO of a nats-server gateway that announces all its interest by itself; `more` overrides fields. */
export function infoOf(gateway: string, more: object = {}): string {
  return `INFO ${JSON.stringify({
    server_id: `N${gateway}`,
    server_name: `server-of-${gateway}`,
    version: "2.15.2",
    headers: true,
    gateway,
    gateway_urls: [`${gateway.toLowerCase()}:7222`],
    gateway_nrp: true,
    gateway_iom: true,
    ...more,
  })}`;
}

/** The INFO of a nats-server on a route. */
export function routeInfoOf(name: string, more: object = {}): string {
  return `INFO ${JSON.stringify({
    server_id: `N${name}`,
    server_name: name,
    version: "2.15.2",
    proto: 3,
    host: name,
    port: 6222,
    headers: true,
    cluster: "A",
    lnoc: true,
    lnocu: true,
    ln: true,
    ...more,
  })}`;
}

/** The INFO of the leaf node port of a nats-server. */
export function leafInfoOf(name: string, more: object = {}): string {
  return `INFO ${JSON.stringify({
    server_id: `N${name}`,
    server_name: name,
    version: "2.15.2",
    proto: 1,
    headers: true,
    max_payload: 1_048_576,
    client_id: 7,
    nonce: "abcdefghijklmno",
    cluster: name,
    leafnode_urls: [`${name}:7422`],
    info_on_connect: true,
    ...more,
  })}`;
}

/** The CONNECT of a nats-server that connects as a spoke. */
export function connectOf(name: string, more: object = {}): string {
  return `CONNECT ${JSON.stringify({
    version: "2.15.2",
    server_id: `N${name}`,
    name,
    cluster: name,
    headers: true,
    compress_mode: "off",
    remote_account: "$G",
    ...more,
  })}`;
}

/** Gateway commands 2 and 3 (start and complete of an account's interest), as the accepting side sends
 *  them. */
export const start = (gateway: string, account: string) => command(gateway, 2, account);
export const complete = (gateway: string, account: string) => command(gateway, 3, account);

function command(gateway: string, code: number, account: string): string {
  const payload = Buffer.from(account).toString("base64");
  return `INFO ${JSON.stringify({ server_id: "", gateway, gateway_cmd: code, gateway_cmd_payload: payload })}`;
}

/** The received lines with INFO commands in readable form: `start $G`, `RS+ $G foo`, … */
export function readable(lines: readonly string[]): string[] {
  return lines.map((line) => {
    if (!line.startsWith("INFO ")) return line;
    const info = JSON.parse(line.slice(5)) as Record<string, string | number | string[]>;
    const account = Buffer.from(String(info["gateway_cmd_payload"] ?? ""), "base64").toString();
    if (info["gateway_cmd"] === 2) return `start ${account}`;
    if (info["gateway_cmd"] === 3) return `complete ${account}`;
    if (info["gateway_cmd"] === 1) return `gossip ${info["gateway"]} ${String(info["gateway_urls"])}`;
    return `INFO of ${info["gateway"]}`;
  });
}
