// Simulated network: ordered byte streams in virtual time. They have delay, jitter, a bounded rate, and
// faults such as resets, stalls and partitions.

import { type Millis, NEVER } from "../../src/lib/clock.ts";
import { below, type Random } from "../../src/lib/random.ts";
import type { VirtualClock } from "./clock.ts";
import { type Line, LineReader } from "./frames.ts";
import { Stream } from "./stream.ts";
import type { Trace } from "./trace.ts";

/** Events at one end of a connection. */
export interface ConnectionEvents {
  data(chunk: Uint8Array): void;
  /** The transport accepts bytes again after a partial write. */
  drain(): void;
  /** The connection is closed. */
  gone(): void;
}

/** Time after which a connection attempt without an answer fails, in milliseconds. */
const CONNECT_MILLIS = 1_000;
/** How long the system tries to send the rest of a closed socket. */
const ORPHAN_MILLIS = 5_000;
const THROTTLED_WINDOW_BYTES = 128;
/** Maximum size of the chunks in which bytes arrive; each connection uses one of these values. */
const CHUNK_BYTES = [7, 100, 1_500, 65_536, 65_536] as const;

/** All connections between two places, or within one place. */
export class Path {
  stalledUntil: Millis = 0;
  partitionedUntil: Millis = 0;
  /** Periods with faults, as [from, to]. */
  readonly troubles: [Millis, Millis][] = [];
  /** The same for faults that only delay messages, since the connections are streams. */
  readonly pauses: [Millis, Millis][] = [];
  isResumable = false;
  chunkBytes: readonly number[] = CHUNK_BYTES;
  readonly connections = new Set<Connection>();

  constructor(
    readonly name: string,
    public delayMillis: Millis,
    public jitterMillis: Millis,
    /** Bytes per millisecond. */
    public rate: number,
    /** Maximum number of bytes in transit. */
    public window: number,
  ) {}
}

export type Side = "dialer" | "acceptor";

export class End {
  events: ConnectionEvents | null = null;
  isClosed = false;
  /** This end was told that the connection closed, while the other end still considers it open. */
  isGone = false;

  constructor(
    readonly connection: Connection,
    readonly side: Side,
    private readonly out: Stream,
    private readonly into: Stream,
  ) {}

  /** Returns how many bytes of buf[from, from + length) were accepted; negative if the connection is
   *  closed. */
  write(buf: Uint8Array, from: number, length: number): number {
    return this.connection.isOver || this.isGone ? -1 : this.out.take(buf, from, length);
  }

  /** Closes after the accepted bytes are delivered; data received from now on is answered with a reset. */
  end(): void {
    this.isClosed = true;
    this.connection.clock.after(ORPHAN_MILLIS, () => this.terminate());
    this.shutdown();
  }

  /** The same, but data is received until then. */
  shutdown(): void {
    if (!this.isGone) this.out.finish(() => this.terminate());
  }

  /** Closes at once. */
  terminate(): void {
    this.connection.close(this.side);
  }

  /** Stops calling `data` until resume(). */
  pause(): void {
    this.into.pause();
  }

  resume(): void {
    this.into.resume();
  }
}

export class Connection {
  isOver = false;
  /** Called for each line just before its end receives it. */
  readonly onLine: ((towards: Side, line: Line) => void)[] = [];
  /** From now on the bytes are not read as lines. */
  isCompressed = false;
  /** Bytes received by each end. */
  readonly bytes = { dialer: 0, acceptor: 0 };
  readonly #readers = { dialer: new LineReader(), acceptor: new LineReader() };
  readonly dialer: End;
  readonly acceptor: End;
  readonly #toDialer: Stream;
  readonly #toAcceptor: Stream;

  constructor(
    readonly clock: VirtualClock,
    private readonly random: Random,
    readonly path: Path,
    readonly port: number,
  ) {
    const chunkMax = path.chunkBytes[below(random, path.chunkBytes.length)]!;
    this.#toAcceptor = this.#stream(chunkMax, "dialer", "acceptor");
    this.#toDialer = this.#stream(chunkMax, "acceptor", "dialer");
    this.dialer = new End(this, "dialer", this.#toAcceptor, this.#toDialer);
    this.acceptor = new End(this, "acceptor", this.#toDialer, this.#toAcceptor);
    path.connections.add(this);
  }

  /** An end receives bytes. */
  received(side: Side, chunk: Uint8Array): void {
    this.bytes[side] += chunk.length;
    if (this.onLine.length === 0 || this.isCompressed) return;
    for (const line of this.#readers[side].feed(chunk)) {
      for (const listener of this.isCompressed ? [] : this.onLine) listener(side, line);
    }
  }

  /** Whether no bytes are in transit. */
  get isIdle(): boolean {
    return this.#toDialer.isEmpty && this.#toAcceptor.isEmpty;
  }

  /** The dialer stops reading for a while. */
  deafen(millis: Millis): void {
    this.#toDialer.pause();
    this.clock.after(millis, () => this.#toDialer.resume());
  }

  /** Closes the connection for the dialer at once, and for the acceptor later, whose data is lost
   *  meanwhile. */
  forsake(millis: Millis): void {
    if (this.isOver || this.dialer.isGone) return;
    this.#leave("dialer");
    this.clock.after(millis, () => this.over());
  }

  /** One end closes. The other one cannot notice that while the path is stalled. */
  close(side: Side): void {
    if (this.isOver || this[side].isGone) return;
    const tell = (): void => {
      if (this.path.stalledUntil > this.clock.now()) this.clock.at(this.path.stalledUntil, tell);
      else this.over();
    };
    tell();
    if (!this.isOver) this.#leave(side);
  }

  #leave(side: Side): void {
    this[side].isGone = true;
    (side === "dialer" ? this.#toAcceptor : this.#toDialer).drop();
    this.clock.after(0, () => this[side].events?.gone());
  }

  /** Closes the connection for both ends; bytes in transit are lost. */
  over(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.path.connections.delete(this);
    this.#toDialer.drop();
    this.#toAcceptor.drop();
    this.clock.after(0, () => {
      if (!this.dialer.isGone) this.dialer.events?.gone();
      if (!this.acceptor.isGone) this.acceptor.events?.gone();
    });
  }

  #stream(chunkMax: number, from: Side, to: Side): Stream {
    return new Stream(this.clock, this.random, this.path, chunkMax, {
      arrived: (chunk) => {
        const receiver = this[to];
        if (receiver.isGone) return;
        if (receiver.isClosed) return this.over();
        this.received(to, chunk);
        receiver.events?.data(chunk);
      },
      drained: () => this[from].events?.drain(),
    });
  }
}

/** `port` distinguishes the services of one place. */
export interface Dial {
  readonly from: string;
  readonly to: string;
  readonly port: number;
  opened(end: End): void;
  failed(code: "ETIMEDOUT" | "ECONNREFUSED"): void;
}

export function isLoopback(address: string): boolean {
  return address.startsWith("127.");
}

function listenerKey(place: string, address: string, port: number): string {
  return `${place} ${isLoopback(address) ? address : ""}:${port}`;
}

export class Network {
  readonly #paths = new Map<string, Path>();
  readonly #listeners = new Map<string, (end: End, from: string) => void>();
  /** Called for each new connection; for tests that inspect traffic. */
  watch: (connection: Connection, dial: Dial) => void = () => {};

  constructor(
    private readonly clock: VirtualClock,
    private readonly random: Random,
    private readonly trace: Trace,
  ) {}

  path(a: string, b: string): Path {
    const name = a < b ? `${a}-${b}` : `${b}-${a}`;
    let path = this.#paths.get(name);
    if (path === undefined) {
      const far = a === b ? 0.1 : 1 + below(this.random, 60);
      const window = 65_536 << below(this.random, 3);
      path = new Path(
        name,
        far,
        far * (below(this.random, 100) / 100),
        2_000 + below(this.random, 8_000),
        window,
      );
      this.#paths.set(name, path);
    }
    return path;
  }

  /** The faults that only delay messages, on all paths. */
  get pauses(): [Millis, Millis][] {
    return this.paths.flatMap(({ pauses }) => pauses);
  }

  #troubled({ isResumable, pauses, troubles }: Path, millis: Millis): void {
    const now = this.clock.now();
    (isResumable ? pauses : troubles).push([now, now + millis]);
  }

  get paths(): Path[] {
    return [...this.#paths.values()];
  }

  /** `address` matters only if it is a loopback address, which no other place can reach. */
  listen(place: string, port: number, accept: (end: End, from: string) => void, address = place): void {
    this.#listeners.set(listenerKey(place, address, port), accept);
  }

  stopListening(place: string, port: number, address = place): void {
    this.#listeners.delete(listenerKey(place, address, port));
  }

  dial(dial: Dial): void {
    const place = isLoopback(dial.to) ? dial.from : dial.to;
    const path = this.path(dial.from, place);
    const startedAt = this.clock.now();
    const roundTrip = 2 * path.delayMillis;
    const attempt = (): void => {
      const now = this.clock.now();
      if (path.stalledUntil > now && path.stalledUntil - startedAt < CONNECT_MILLIS) {
        return void this.clock.at(path.stalledUntil, attempt);
      }
      if (path.partitionedUntil > now || path.stalledUntil > now) {
        return void this.clock.at(startedAt + CONNECT_MILLIS, () => dial.failed("ETIMEDOUT"));
      }
      const accept = this.#listeners.get(listenerKey(place, dial.to, dial.port));
      if (accept === undefined) return dial.failed("ECONNREFUSED");
      const connection = new Connection(this.clock, this.random, path, dial.port);
      this.watch(connection, dial);
      accept(connection.acceptor, dial.from);
      dial.opened(connection.dialer);
    };
    this.clock.after(roundTrip, attempt);
  }

  /** Resets the connections of a path that `only` selects. */
  cut(path: Path, only: (connection: Connection) => boolean = () => true): void {
    this.#troubled(path, 0);
    this.trace.add(`cut ${path.name}`);
    for (const connection of [...path.connections]) if (only(connection)) connection.over();
  }

  /** Closes connections of a path for one end long before the other. */
  forsake(path: Path, millis: Millis, only: (connection: Connection) => boolean): void {
    const now = this.clock.now();
    path.troubles.push([now, now + millis]);
    this.trace.add(`forsake ${path.name} for ${millis}`);
    for (const connection of [...path.connections]) if (only(connection)) connection.forsake(millis);
  }

  /** No bytes are delivered for a while; connections stay open. */
  stall(path: Path, millis: Millis): void {
    const now = this.clock.now();
    path.stalledUntil = Math.max(path.stalledUntil, now + millis);
    this.#troubled(path, millis);
    this.trace.add(`stall ${path.name} for ${millis}`);
  }

  /** The path carries this many bytes a millisecond for a while, and the systems hold few bytes for it. */
  throttle(path: Path, rate: number, millis: Millis): void {
    const before = { rate: path.rate, window: path.window };
    if (before.window === THROTTLED_WINDOW_BYTES) return;
    Object.assign(path, { rate, window: THROTTLED_WINDOW_BYTES });
    this.trace.add(`throttle ${path.name} for ${millis}`);
    this.clock.after(millis, () => Object.assign(path, before));
  }

  /** Resets all connections and prevents new ones for a while. */
  partition(path: Path, millis: Millis): void {
    const now = this.clock.now();
    path.partitionedUntil = Math.max(path.partitionedUntil, now + millis);
    this.#troubled(path, millis);
    this.trace.add(`partition ${path.name} for ${millis}`);
    for (const connection of [...path.connections]) connection.over();
  }

  /** Marks all paths of a place as faulty while it is down. */
  outage(place: string, millis: Millis): void {
    const now = this.clock.now();
    for (const path of this.#paths.values()) {
      if (path.name.split("-").includes(place)) path.troubles.push([now, now + millis]);
    }
  }

  /** Whether the path between two places had no fault in [from, to]. */
  isWhole(a: string, b: string, from: Millis, to: Millis = NEVER): boolean {
    return this.path(a, b).troubles.every(([began, ended]) => ended < from || began > to);
  }
}
