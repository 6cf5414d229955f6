// A core without NATS. Its sessions send what a test tells them and record what they receive, so that tests
// see the effect of the network code.

import type { LeafDialTarget } from "../../../src/connection/dialing/targets.ts";
import { SYSTEM_SOCKETS } from "../../../src/connection/link/sockets.ts";
import { Driver } from "../../../src/connection/net/driver.ts";
import type { RouterCore } from "../../../src/connection/net/server-core.ts";
import type { CloseReason, DialFailure } from "../../../src/connection/session/close.ts";
import { Kind } from "../../../src/connection/session/kind.ts";
import { ReadGate } from "../../../src/connection/session/read-gate.ts";
import { type Address, type Connection, Session } from "../../../src/connection/session/session.ts";
import type { CertificateNames, SessionTransport } from "../../../src/connection/session/transport.ts";
import { CLEAR } from "../../../src/connection/session/transport.ts";
import type { TlsContext } from "../../../src/connection/tls/context.ts";
import type { LeafTls, ListenerTls, TlsSettings } from "../../../src/connection/tls/settings.ts";
import { Arena } from "../../../src/lib/arena.ts";
import type { Clock, Millis } from "../../../src/lib/clock.ts";
import { Log } from "../../../src/lib/log.ts";
import { NoErrors } from "../../../src/lib/unexpected.ts";
import type { RouteRemote } from "../../../src/router/route/remotes.ts";
import { DirtyList, Egress } from "../../../src/wan/queueing/egress.ts";
import { until } from "../../lab/wait.ts";

const PENDING_MAX = 64 * 1024 * 1024;

/** Reads bytes as Latin-1 and passes whole lines to a script. Payloads are treated as lines too. */
export class FakeSession extends Session {
  readonly kind = Kind.Client;
  readonly label = "lid";
  /** Everything received, one character per byte, unless `isQuiet`. */
  heard = "";
  isQuiet = false;
  onLine: (line: string) => void = () => {};
  onBytes: (chunk: Uint8Array) => void = () => {};
  onSecured: (certificate: CertificateNames | null) => void = () => {};
  certificate: CertificateNames | null | undefined;
  endedBy: CloseReason | null = null;
  #line = "";

  constructor(
    connection: Connection,
    readonly of: "client" | "leaf" | "gateway" | "route",
  ) {
    super(connection, { pingMillis: 120_000, pingMax: 2 });
  }

  read(chunk: Uint8Array): void {
    this.onBytes(chunk);
    if (this.isQuiet) return;
    const text = Buffer.from(chunk).toString("latin1");
    this.heard += text;
    const lines = (this.#line + text).split("\r\n");
    this.#line = lines.pop()!;
    for (const line of lines) this.onLine(line);
  }

  protected override onTls(certificate: CertificateNames | null): void {
    this.certificate = certificate;
    this.onSecured(certificate);
  }

  tick(): void {}

  says(line: string): void {
    this.egress.text(`${line}\r\n`);
  }

  /** Waits until a received line contains this text. */
  async hears(text: string): Promise<void> {
    await until(`a session hears ${text}`, () => this.heard.includes(text));
  }

  async ends(): Promise<CloseReason> {
    return until("a session ends", () => this.endedBy ?? undefined);
  }

  protected onClosing(): void {}

  protected onEnd(reason: CloseReason): void {
    this.endedBy = reason;
  }
}

type Script = (session: FakeSession) => void;

export class FakeCore implements RouterCore {
  readonly acceptsLeafs = true;
  readonly clock: Clock = { now: () => performance.now() };
  readonly lines: string[] = [];
  readonly environment = {
    log: new Log(
      { write: (level, _at, text) => this.lines.push(`${level} ${text}`) },
      this.clock,
      "debug",
      new NoErrors(),
    ),
  };
  readonly dirties = new DirtyList();
  readonly gate = new ReadGate();
  readonly sessions: FakeSession[] = [];
  readonly failures: string[] = [];
  /** The scripts of accepted leaf nodes, dialed hubs, clients and gateways. */
  onAccept: Script = () => {};
  onDialed: Script = () => {};
  onClient: Script = () => {};
  onGateway: Script = () => {};
  onRoute: Script = () => {};
  readonly arena = new Arena(4 * 1024 * 1024);
  readonly cleanup = { step: () => false };

  acceptLeaf(remote: Address, _now: Millis, transport: SessionTransport): FakeSession {
    return this.#open(remote, "leaf", transport, this.onAccept);
  }

  leafDialed(
    _request: LeafDialTarget,
    remote: Address,
    _now: Millis,
    transport: SessionTransport,
  ): FakeSession {
    return this.#open(remote, "leaf", transport, this.onDialed);
  }

  leafDialFailed(_request: LeafDialTarget, { why }: DialFailure): void {
    this.failures.push(why);
  }

  acceptClient(remote: Address, _now: Millis, transport: SessionTransport = CLEAR): FakeSession {
    return this.#open(remote, "client", transport, this.onClient);
  }

  acceptGateway(remote: Address): FakeSession {
    return this.#open(remote, "gateway", CLEAR, this.onGateway);
  }

  dialed(): never {
    throw new Error("no gateways here");
  }

  dialFailed(): void {}

  readonly routes = {
    opened: (_remote: RouteRemote | null, address: Address) =>
      this.#open(address, "route", CLEAR, this.onRoute),
    dialFailed: () => {},
  };

  start(): void {}
  tick(): void {}

  stop(): void {
    for (const session of this.sessions) session.close("Server Shutdown");
  }

  /** The latest session, as soon as there are `count` sessions. */
  async session(count = 1): Promise<FakeSession> {
    return until(`there are ${count} sessions`, () => this.sessions.length >= count && this.sessions.at(-1)!);
  }

  async failure(count = 1): Promise<string> {
    return until(`${count} dials have failed`, () => this.failures[count - 1]);
  }

  #open(remote: Address, of: FakeSession["of"], transport: SessionTransport, script: Script): FakeSession {
    const egress = new Egress(this.arena, this.dirties, PENDING_MAX);
    const id = this.sessions.length + 1;
    const session = new FakeSession({ id, egress, remote, log: this.environment.log, transport, now: 0 }, of);
    this.sessions.push(session);
    script(session);
    return session;
  }
}

const NO_TLS = { context: null, handshakeFirst: false };

/** No TLS anywhere. */
export const ALL_CLEAR: TlsSettings = {
  clients: NO_TLS,
  routes: null,
  gateways: null,
  remotes: new Map(),
  leafs: { ...NO_TLS, remotes: new Map(), proxies: new Map() },
};

/** A driver with a fake core. */
export class Rig {
  readonly core = new FakeCore();
  readonly driver: Driver;

  constructor(
    leafTls: Partial<LeafTls> = {},
    gateways: TlsContext | null = null,
    clients: ListenerTls = NO_TLS,
    sockets = SYSTEM_SOCKETS,
  ) {
    const leafs = { ...ALL_CLEAR.leafs, ...leafTls };
    this.driver = new Driver(this.core.clock, { ...ALL_CLEAR, clients, gateways, leafs }, sockets);
    this.driver.core = this.core;
  }

  /** Flushes output that a test added outside an event loop turn. */
  flush(): void {
    this.driver.turn();
  }

  async stop(): Promise<void> {
    await this.driver.stop(500);
  }
}
