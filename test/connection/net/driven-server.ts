// A real core and driver with connections in memory. Time passes only when a test says so.

import { Link } from "../../../src/connection/link/link.ts";
import { SYSTEM_SOCKETS } from "../../../src/connection/link/sockets.ts";
import type { Transport } from "../../../src/connection/link/transport.ts";
import { Driver } from "../../../src/connection/net/driver.ts";
import type { Session } from "../../../src/connection/session/session.ts";
import { CLEAR } from "../../../src/connection/session/transport.ts";
import { FrameType, openFrame } from "../../../src/wan/frame.ts";
import { connectOf, infoOf, TestServer, type TestServerOptions } from "../../support/test-server.ts";
import { ALL_CLEAR } from "./fake-core.ts";

const ADDRESS = { ip: "10.0.0.1", port: 1 };

/** A connection whose peer reads everything at once. */
export class MemorySocket implements Transport {
  readonly link: Link;
  readonly written: Buffer[] = [];
  isPaused = false;
  onWrite = (): void => {};

  constructor(
    private readonly driver: Driver,
    readonly session: Session,
  ) {
    this.link = new Link(driver.clock, this, "accepted");
    this.link.startResumable = () => driver.resumableLinks.begin(this.link);
    driver.bind(this.link, session);
  }

  /** The peer sends these bytes, and the server reads them at once. */
  send(...parts: readonly (string | Uint8Array)[]): void {
    const chunk = new Uint8Array(Buffer.concat(parts.map((part) => Buffer.from(part))));
    this.link.data(chunk);
    this.driver.flushLarge();
    this.driver.received(this.link);
  }

  cut(): void {
    this.driver.linkClosed(this.link, "Read Error");
  }

  /** Returns and forgets what the server has written. */
  take(): string {
    return Buffer.concat(this.written.splice(0)).toString("latin1");
  }

  write(buf: Uint8Array, from: number, length: number): number {
    this.written.push(Buffer.from(buf.subarray(from, from + length)));
    this.onWrite();
    return length;
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
  }

  end(): void {}
  terminate(): void {}
}

export class DrivenServer {
  readonly server: TestServer;
  readonly driver: Driver;
  #resumable = 0;

  constructor(options: TestServerOptions = {}) {
    this.server = new TestServer({ maxConnections: 10_000, ...options });
    const clock = { now: () => this.server.now, after: () => () => {} };
    this.driver = new Driver(clock, ALL_CLEAR, { ...SYSTEM_SOCKETS, afterReads: () => {} });
    this.driver.core = this.server.core;
    this.server.core.environment.flushLarge = (leastBytes) => this.driver.flushLarge(leastBytes);
  }

  /** Runs turns until nothing is left to do. */
  settle(): void {
    while (this.driver.turn());
  }

  /** A client that has sent nothing. */
  unauthenticated(address = ADDRESS): MemorySocket {
    return new MemorySocket(this.driver, this.server.core.acceptClient(address, this.server.now));
  }

  /** A client that has logged in, sent these lines, and read the answers. */
  client(lines = "", login: object = {}): MemorySocket {
    const socket = this.unauthenticated();
    socket.send(`CONNECT ${JSON.stringify({ verbose: false, ...login })}\r\n${lines}`);
    this.settle();
    socket.take();
    return socket;
  }

  /** An inbound gateway connection that has sent nothing. */
  gateway(): MemorySocket {
    return new MemorySocket(this.driver, this.server.core.acceptGateway(ADDRESS, this.server.now));
  }

  /** An inbound gateway connection that has logged in. Its snapshots of our interest may be unfinished. */
  inbound(gateway: string, server = gateway): MemorySocket {
    const socket = this.gateway();
    const info = infoOf(gateway, { server_id: `ID${server}`, server_name: server });
    socket.send(`CONNECT ${JSON.stringify({ gateway, name: `ID${server}` })}\r\n${info}\r\n`);
    return socket;
  }

  /** A leaf node that has sent nothing. */
  leaf(): MemorySocket {
    return new MemorySocket(this.driver, this.server.core.acceptLeaf(ADDRESS, this.server.now, CLEAR));
  }

  /** The bytes with which a leaf node logs in, begins a resumable link and sends these lines in it. */
  resumableLogin(lines: string, login: object = {}): Buffer {
    const id = String(++this.#resumable).padStart(32, "0");
    return Buffer.concat([
      Buffer.from(`${connectOf(`L${this.#resumable}`, { isthmus_link: 1, ...login })}\r\n`),
      openFrame({ id, exists: false, received: 0 }),
      Uint8Array.of(FrameType.Plain, lines.length >> 8, lines.length),
      Buffer.from(lines),
    ]);
  }

  /** A leaf node whose resumable link has begun with these lines. */
  resumable(lines = "PING\r\n", login: object = {}, socket = this.leaf()): MemorySocket {
    socket.send(this.resumableLogin(lines, login));
    this.settle();
    return socket;
  }
}
