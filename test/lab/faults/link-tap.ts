// A TCP proxy between two servers that records and disturbs their traffic. It forwards every byte, keeps the
// lines and counts of both directions, and can delay, stall and close connections, so that tests can check
// what is sent on the wire.

import { dlopen, ptr } from "bun:ffi";
import type { Socket } from "bun";
import { freePort } from "../ports.ts";
import { documentOf, type Frame } from "../raw/gateway-frames.ts";
import { BUFFER_MILLIS, LinkDirection, type Shape } from "./link-direction.ts";

/** "forth" is from the dialing to the accepting server and carries messages; "back" carries interest. */
export type Way = "forth" | "back";

const WAYS: readonly Way[] = ["forth", "back"];

const EVERYONE = "everyone";
const UNLIMITED: Shape = { delayMillis: 0, bytesPerSecond: Number.POSITIVE_INFINITY };

class TappedConnection {
  readonly forth: LinkDirection;
  readonly back: LinkDirection;
  readonly openedAt = performance.now();
  closed = false;
  #foundDialer = "";

  /** With `findDialer`, it keeps no lines. */
  constructor(
    shapes: Readonly<Record<Way, Shape>>,
    unplugged: ReadonlySet<string>,
    severed: ReadonlySet<string>,
    private readonly findDialer: (() => string) | undefined,
  ) {
    const isIn = (dialers: ReadonlySet<string>): boolean => dialers.size > 0 && this.isOf(dialers);
    // The bytes that name a severed dialer must not pass either, because a message may follow its CONNECT.
    const isUnplugged = (): boolean => isIn(unplugged) || (!this.closed && isIn(severed));
    this.forth = new LinkDirection(shapes.forth, isUnplugged, findDialer === undefined);
    this.back = new LinkDirection(shapes.back, isUnplugged, findDialer === undefined);
  }

  /** Neither end has its socket any longer. */
  get isOver(): boolean {
    return this.closed && WAYS.every((way) => (this[way].from?.readyState ?? 0) <= 0);
  }

  isOf(dialers: ReadonlySet<string>): boolean {
    return dialers.has(EVERYONE) || dialers.has(this.dialer ?? "");
  }

  /** The dialing side as named in its CONNECT: the cluster of a gateway, the server of a leaf node. Undefined
   *  before CONNECT, and always on links with TLS or compression. */
  get dialer(): string | undefined {
    if (this.findDialer !== undefined) {
      // A server dials while it starts, before the lab knows its process, so the search may have to be
      // repeated.
      this.#foundDialer ||= this.findDialer();
      return this.#foundDialer;
    }
    const connect = this.forth.reader.frames.find((frame) => frame.verb === "CONNECT");
    if (connect === undefined) return undefined;
    const { gateway, name } = documentOf(connect);
    return String(gateway ?? name);
  }

  cut(): void {
    this.closed = true;
    for (const way of WAYS) this[way].cut();
  }
}

export class LinkTap {
  readonly port = freePort();
  connections: TappedConnection[] = [];
  /** Names the dialer of a new connection by its port, also with TLS, or returns "". If it is set, the tap
   *  keeps no lines and no closed connections, and can run for hours. */
  dialerAt: ((port: number) => string) | undefined;
  readonly #listener: Bun.TCPSocketListener<TappedConnection>;
  readonly #shapes: Readonly<Record<Way, Shape>>;
  readonly #stalled = { forth: false, back: false };
  readonly #severed = new Set<string>();
  readonly #unplugged = new Set<string>();

  /** Accepts connections on `port` and forwards them to `target`, both on 127.0.0.1. */
  constructor(
    readonly target: number,
    shape: Readonly<Shape> = UNLIMITED,
  ) {
    this.#shapes = { forth: { ...shape }, back: { ...shape } };
    const tap = this;
    this.#listener = Bun.listen<TappedConnection>({
      hostname: "127.0.0.1",
      port: this.port,
      socket: {
        open(socket) {
          const findDialer = tap.dialerAt?.bind(tap, socket.remotePort);
          socket.data = new TappedConnection(tap.#shapes, tap.#unplugged, tap.#severed, findDialer);
          tap.#opened(socket as unknown as Socket<undefined>, socket.data);
        },
        data: (socket, chunk) => {
          socket.data.forth.arrived(chunk);
          tap.#cutSevered(socket.data);
        },
        drain: (socket) => socket.data.back.flush(),
        close: (socket, error) => tap.#ended(socket.data, "forth", error),
        error: (socket) => socket.data.cut(),
      },
    });
    this.throttle("forth", shape.bytesPerSecond);
  }

  /** The frames of one direction, in order per connection; of all connections if no dialing cluster is
   *  named. */
  frames(way: Way, dialer?: string): Frame[] {
    return this.#of(dialer).flatMap((connection) => connection[way].reader.frames);
  }

  bytes(way: Way, dialer?: string): number {
    return this.#of(dialer).reduce((sum, connection) => sum + connection[way].bytes, 0);
  }

  /** Delays every byte that arrives from now on by `millis`, in both directions. */
  delay(millis: number): void {
    for (const way of WAYS) this.#shapes[way].delayMillis = millis;
  }

  /** Stops reading one direction. The sender's socket fills up, as with a receiver that hangs. */
  stall(way: Way): void {
    this.#stalled[way] = true;
    for (const connection of this.connections) connection[way].stall(true);
  }

  resume(way: Way): void {
    this.#stalled[way] = false;
    for (const connection of this.connections) connection[way].stall(false);
  }

  /** Transports the bytes of one direction no faster than this. Before the link is a small buffer; if it is
   *  full, the sender has to wait. Connections that are open already, and the direction "back", keep the
   *  large buffers of the loopback interface; see limitOpenBuffers(). */
  throttle(way: Way, bytesPerSecond: number): void {
    this.#shapes[way].bytesPerSecond = bytesPerSecond;
    if (way === "forth") limitBuffers(this.#listener, (bytesPerSecond * BUFFER_MILLIS) / 1_000);
  }

  /** Gives the open connections the small buffer of the present rate. Otherwise Linux lets the tap's receive
   *  buffers grow to 32 MB, and nothing can overtake the bytes in them. */
  limitOpenBuffers(way: Way): void {
    const bytes = (this.#shapes[way].bytesPerSecond * BUFFER_MILLIS) / 1_000;
    for (const connection of this.connections)
      if (!connection.closed) limitBuffers(connection[way].from!, bytes);
  }

  /** Closes all connections; new ones are accepted. */
  cut(): void {
    for (const connection of this.connections) connection.cut();
  }

  /** Closes connections, and new ones as soon as their dialer is known, until `restore`. */
  sever(dialer = EVERYONE): void {
    this.#severed.add(dialer);
    for (const connection of this.connections) this.#cutSevered(connection);
  }

  #cutSevered(connection: TappedConnection): void {
    if (this.#severed.size > 0 && !connection.closed && connection.isOf(this.#severed)) connection.cut();
  }

  /** Lets no bytes through until `restore`, as if the cable was out: both ends keep their sockets. */
  unplug(dialer = EVERYONE): void {
    this.#unplugged.add(dialer);
  }

  /** Ends `sever` and `unplug` of this dialer, or of all. */
  restore(dialer?: string): void {
    for (const dialers of [this.#severed, this.#unplugged])
      if (dialer === undefined) dialers.clear();
      else dialers.delete(dialer);
    for (const { forth, back } of this.connections) for (const way of [forth, back]) way.flush();
  }

  close(): void {
    this.cut();
    this.#listener.stop(true);
  }

  #of(dialer: string | undefined): TappedConnection[] {
    if (dialer === undefined) return this.connections;
    return this.connections.filter((connection) => connection.dialer === dialer);
  }

  #opened(near: Socket<undefined>, connection: TappedConnection): void {
    if (this.dialerAt !== undefined) this.connections = this.connections.filter(({ isOver }) => !isOver);
    this.connections.push(connection);
    connection.forth.opened(near, this.#stalled.forth);
    connection.back.to = near;
    if (connection.isOf(this.#severed)) return connection.cut();
    const tap = this;
    const dialing = Bun.connect<undefined>({
      hostname: "127.0.0.1",
      port: this.target,
      socket: {
        open(far) {
          if (connection.closed) return far.terminate();
          connection.forth.to = far;
          connection.back.opened(far, tap.#stalled.back);
          connection.forth.flush();
        },
        data: (_, chunk) => connection.back.arrived(chunk),
        drain: () => connection.forth.flush(),
        close: (_, error) => tap.#ended(connection, "back", error),
        error: () => connection.cut(),
      },
    });
    dialing.catch(() => connection.cut());
  }

  #ended(connection: TappedConnection, way: Way, error: Error | undefined): void {
    connection.closed = true;
    connection[way].ended(error !== undefined);
  }
}

const SOL_SOCKET = 1;
const SO_RCVBUF = 8;
const IPPROTO_TCP = 6;
const TCP_MAXSEG = 2;
/** As on a link with an MTU of 1,500. The system sizes the sender's buffer for a number of segments, and
 *  those of the loopback interface are 45 times larger. */
const SEGMENT_BYTES = 1_448;

/** Gives a socket, or the connections that a listener accepts from now on, the buffers that they would have
 *  on a link. Only on Linux. */
function limitBuffers(socket: object, receiveBytes: number): void {
  if (process.platform !== "linux" || !Number.isFinite(receiveBytes)) return;
  const { symbols, close } = dlopen("libc.so.6", {
    setsockopt: { args: ["i32", "i32", "i32", "ptr", "u32"], returns: "i32" },
  });
  const value = new Int32Array(new ArrayBuffer(4));
  const set = (level: number, option: number, to: number): void => {
    value[0] = to;
    symbols.setsockopt((socket as { fd: number }).fd, level, option, ptr(value), 4);
  };
  set(SOL_SOCKET, SO_RCVBUF, receiveBytes);
  set(IPPROTO_TCP, TCP_MAXSEG, SEGMENT_BYTES);
  close();
}
