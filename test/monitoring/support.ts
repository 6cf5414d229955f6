// A core without sockets that gets its input as bytes, and the data that the monitoring reads from its
// surroundings.

import type { Running } from "../../src/config/running.ts";
import type { DialRequest } from "../../src/connection/gateway/dial-request.ts";
import type { Session } from "../../src/connection/session/session.ts";
import type { SessionTransport } from "../../src/connection/session/transport.ts";
import type { Millis } from "../../src/lib/clock.ts";
import { Log, SILENT } from "../../src/lib/log.ts";
import { SeededRandom } from "../../src/lib/random.ts";
import { NoErrors } from "../../src/lib/unexpected.ts";
import { History } from "../../src/monitoring/history/history.ts";
import { runAtOnce } from "../../src/monitoring/query/slices.ts";
import type { RouterSource } from "../../src/monitoring/query/source.ts";
import { Incidents } from "../../src/monitoring/status/incidents/incidents.ts";
import { PROBLEM_CHECK_MILLIS } from "../../src/monitoring/status/problems/log.ts";
import { problemsOf } from "../../src/monitoring/status/problems/problems.ts";
import type { ClientSession } from "../../src/router/client/session.ts";
import type { GatewayInbound } from "../../src/router/gateway/inbound.ts";
import type { GatewayOutbound } from "../../src/router/gateway/outbound.ts";
import type { LeafDialRequest } from "../../src/router/leaf/hub-session.ts";
import type { LeafListenOptions, LeafRemoteOptions } from "../../src/router/leaf/options.ts";
import type { LeafSession } from "../../src/router/leaf/session.ts";
import type { CoreOptions } from "../../src/server/options.ts";
import { Core } from "../../src/server/router-core.ts";
import { PLAIN_LINK } from "../../src/wan/options.ts";
import { configuration } from "../config/support.ts";
import {
  DEFAULT_CORE,
  DEFAULT_GATEWAY,
  DEFAULT_LEAF,
  DEFAULT_LEAF_LISTEN,
  DEFAULT_LEAF_REMOTE,
} from "../support/default-options.ts";

export const START: Millis = Date.UTC(2026, 0, 2, 3, 4, 5, 678);
const SELF = { serverId: "NTESTSERVER", serverName: "isthmus", version: "2.15.2", cluster: "HOME" };

const remote = (name: string, port: number) => ({
  name,
  urls: [{ host: "127.0.0.1", port, user: null, password: null }],
});

const LISTEN: LeafListenOptions = {
  ...DEFAULT_LEAF_LISTEN,
  compression: { ...DEFAULT_LEAF_LISTEN.compression, mode: "accept" },
};

const LEAF: NonNullable<CoreOptions["leaf"]> = {
  ...DEFAULT_LEAF,
  identity: { ...SELF, maxPayload: DEFAULT_LEAF.identity.maxPayload },
  clusterHasNoImports: true,
  resumable: PLAIN_LINK,
  listen: LISTEN,
};

/** A hub to dial; no response may show the user and password of its URL. */
const HUB: LeafRemoteOptions = {
  ...DEFAULT_LEAF_REMOTE,
  urls: [{ scheme: "nats", host: "hub.example", port: 7422, path: "", user: "u", password: "secret" }],
  noRandomize: true,
  compression: { ...DEFAULT_LEAF_REMOTE.compression, mode: "off" },
};

export const OPTIONS: CoreOptions = {
  ...DEFAULT_CORE,
  accounts: {
    ...DEFAULT_CORE.accounts,
    names: ["$G", "SHOP", "$SYS"],
    users: [
      { user: "ann", password: "a", account: "$G" },
      { user: "sam", password: "s", account: "SHOP" },
    ],
  },
  traffic: [],
  client: { ...DEFAULT_CORE.client, ...SELF },
  gateway: {
    ...DEFAULT_GATEWAY,
    identity: { ...DEFAULT_GATEWAY.identity, ...SELF, gateway: "HOME" },
    remotes: [remote("EAST", 7001), remote("WEST", 7002)],
    interestOnlyThreshold: 1_000,
    resumable: { others: PLAIN_LINK, remotes: new Map() },
  },
  leaf: LEAF,
  fastPath: false,
  cacheSlots: 64,
  arenaBytes: 8 * 1024 * 1024,
};

/** Options of a server that dials hubs, with the differences of each. */
export function dialing(...remotes: readonly Partial<LeafRemoteOptions>[]): CoreOptions {
  const hubs = remotes.map((remote, index) => ({ ...HUB, index, ...remote }));
  return { ...OPTIONS, leaf: { ...LEAF, remotes: hubs } };
}

/** Options of a server that accepts leaf nodes, with the differences. */
export function listening(listen: Partial<LeafListenOptions>): CoreOptions {
  return { ...OPTIONS, leaf: { ...LEAF, listen: { ...LISTEN, ...listen } } };
}

const LISTENERS = `
client_advertise: 127.0.0.1
gateway: {name: HOME, port: 7222}
leafnodes: {port: 7422}`;

/** The listeners of OPTIONS. */
export const RUNNING: Running = {
  configuration: configuration(LISTENERS),
  digest: "sha256:00",
  loadedAt: START,
  reloadFailed: false,
  notAfter: {},
};

/** A server whose transports are function calls and whose clock the test sets. */
export class MonitoredInstance {
  now = START;
  /** How far the wall clock is ahead of `now`, in milliseconds. */
  dateAhead = 0;
  readonly core: Core;
  readonly dials: DialRequest[] = [];
  readonly leafDials: LeafDialRequest[] = [];
  readonly history: History;
  readonly incidents: Incidents;
  readonly source: RouterSource;
  notReady: string | null = null;
  #port = 40_000;

  constructor(options: CoreOptions = OPTIONS) {
    const clock = { now: (): Millis => this.now, ahead: (): Millis => this.dateAhead };
    this.core = new Core(options, {
      clock,
      random: new SeededRandom(7),
      log: new Log(SILENT, clock, "info", new NoErrors()),
      dial: (request) => this.dials.push(request),
      dialLeaf: (request) => this.leafDials.push(request),
      dialRoute: () => {},
      passwordMatches: (given, wanted) => given === wanted,
    });
    this.history = new History(this.core);
    this.incidents = new Incidents(this.core);
    this.source = {
      incidents: this.incidents.log,
      core: this.core,
      history: this.history,
      running: () => RUNNING,
      process: () => ({ memBytes: 12_345, cpuPercent: 1.5, cores: 2 }),
      notReady: () => this.notReady,
      tls: () => null,
    };
  }

  /** Advances the clock to the next samples of the history, and takes them. */
  sample(times = 1): void {
    for (let i = 0; i < times; i++) {
      this.now += PROBLEM_CHECK_MILLIS;
      runAtOnce(this.history.sample(problemsOf(this.core)));
    }
  }

  client(user = "ann", name = "", password = user[0]!): ClientSession {
    const session = this.core.acceptClient({ ip: "127.0.0.1", port: this.#port++ }, this.now);
    const connect = { user, pass: password, name, lang: "ts", version: "1.0", protocol: 1 };
    this.feed(session, `CONNECT ${JSON.stringify(connect)}\r\n`);
    return session;
  }

  /** The oldest pending dial to `name` succeeds. The remote sends its handshake, or nothing without
   *  `hello`. */
  dialed(name: string, hello = true): GatewayOutbound {
    const at = this.dials.findIndex((request) => request.remote === name);
    const [request] = this.dials.splice(at, 1);
    const session = this.core.dialed(request!, { ip: "127.0.0.1", port: request!.url.port }, this.now);
    if (hello) this.feed(session, `INFO ${JSON.stringify(gatewayInfo(name))}\r\nPING\r\n`);
    return session;
  }

  accepted(name: string): GatewayInbound {
    const session = this.core.acceptGateway({ ip: "127.0.0.1", port: this.#port++ }, this.now);
    this.feed(
      session,
      `CONNECT ${JSON.stringify({ gateway: name })}\r\nINFO ${JSON.stringify(gatewayInfo(name))}\r\n`,
    );
    return session;
  }

  /** An accepted leaf node connection that has sent nothing. */
  rawLeaf(transport: Partial<SessionTransport> = {}): LeafSession {
    const how = { secure: false, webSocket: false, certificate: null, ...transport };
    return this.core.acceptLeaf({ ip: "127.0.0.1", port: this.#port++ }, this.now, how);
  }

  /** A leaf node connection after the login of a spoke. */
  spoke(name: string, user = "ann", connect: object = {}): LeafSession {
    const session = this.rawLeaf();
    this.feed(session, leafConnectLine(name, user, connect));
    return session;
  }

  /** The oldest pending dial of a hub succeeds. The hub sends its handshake, or nothing without `hello`.
   *  `more` is added to its second INFO. */
  hub(name: string, hello = true, more: object = {}): LeafSession {
    const request = this.leafDials.shift()!;
    const how = { secure: false, webSocket: false, certificate: null };
    const session = this.core.leafDialed(request, { ip: "10.0.0.9", port: 7_422 }, this.now, how);
    if (!hello) return session;
    this.feed(session, `INFO ${JSON.stringify(leafInfo(name))}\r\n`);
    const second = { ...leafInfo(name), connect_info: true, ...more };
    this.feed(session, `INFO ${JSON.stringify(second)}\r\nPONG\r\n`);
    return session;
  }

  feed(session: Session, bytes: string | Uint8Array): void {
    session.receive(typeof bytes === "string" ? new TextEncoder().encode(bytes) : bytes, this.now);
  }

  /** Acts as a transport that accepts all pending output of a session. */
  flush(session: Session): void {
    for (let head = session.egress.head(); head !== null; head = session.egress.head()) {
      session.egress.consumed(head.to - head.from);
    }
    session.flushed(this.now);
  }

  /** The start or complete command of the account, as the remote sends it. */
  command(session: GatewayOutbound, command: 2 | 3, account: string): void {
    const payload = Buffer.from(account).toString("base64");
    const info = { ...gatewayInfo(session.gateway), gateway_cmd: command, gateway_cmd_payload: payload };
    this.feed(session, `INFO ${JSON.stringify(info)}\r\n`);
  }
}

function gatewayInfo(gateway: string): object {
  return {
    server_id: `N${gateway}`,
    server_name: `${gateway.toLowerCase()}-1`,
    version: "2.15.2",
    proto: 3,
    headers: true,
    gateway,
    gateway_urls: ["127.0.0.1:7009"],
    gateway_url: "127.0.0.1:7009",
    gateway_nrp: true,
    gateway_iom: true,
  };
}

/** The CONNECT of a nats-server that is a spoke, logged in as `user`. */
export function leafConnectLine(name: string, user: string, more: object = {}): string {
  const connect = {
    version: "2.15.2",
    server_id: `N${name}`,
    name,
    cluster: `${name}-cluster`,
    user,
    pass: user[0],
    headers: true,
    compress_mode: "off",
    remote_account: "THEIRS",
    ...more,
  };
  return `CONNECT ${JSON.stringify(connect)}\r\n`;
}

export function leafInfo(name: string): object {
  return {
    server_id: `N${name}`,
    server_name: name,
    version: "2.15.2",
    headers: true,
    max_payload: 1_048_576,
    client_id: 7,
    nonce: "abcdefghijklmno",
    cluster: `${name}-cluster`,
    leafnode_urls: ["10.0.0.10:7422"],
    info_on_connect: true,
    remote_account: "HUBS",
  };
}
