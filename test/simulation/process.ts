// The operating system as one simulated server sees it: sockets, timers and an event loop, in virtual
// time. Nothing runs after the process has ended.

import type { Socket, TCPSocketConnectOptions, TCPSocketListener, TCPSocketListenOptions } from "bun";
import type { Link } from "../../src/connection/link/link.ts";
import type { Sockets } from "../../src/connection/link/sockets.ts";
import { type Clock, type Millis, NEVER } from "../../src/lib/clock.ts";
import { below, type Random } from "../../src/lib/random.ts";
import { lend } from "../support/bytes.ts";
import type { End } from "./network.ts";
import type { World } from "./world.ts";

/** Maximum time in which the event loop reads all ready sockets, in milliseconds. */
export const READS_MILLIS = 1;
/** A process starts with standard input, output and error. */
const FIRST_DESCRIPTOR = 3;

type Handlers = TCPSocketConnectOptions<Link>["socket"];

/** How the monotonic clock of a process differs from virtual time. */
export interface ClockError {
  readonly offsetMillis: Millis;
  /** 1.01: it runs one percent fast. */
  readonly rate: number;
}

export class SimulatedProcess implements Clock, Sockets {
  /** How far the date of this machine is wrong. */
  dateAhead: Millis = 0;
  /** The last time in which it ran no code, which may not be over. */
  frozenSince: Millis = 0;
  frozenUntil: Millis = 0;
  /** The start and the length of each sleep that the server itself has asked for. */
  readonly sleeps: { readonly at: Millis; readonly millis: Millis }[] = [];
  #resumesAt: Millis = 0;
  /** What waits for the frozen or sleeping process, by its socket; null: it runs. */
  #backlog: Map<SimulatedSocket | null, (() => void)[]> | null = null;
  #hasEnded = false;
  /** By descriptor. As on a real system, a new socket gets the lowest free one. */
  readonly sockets: (SimulatedSocket | undefined)[] = [];
  /** Called before each timer and at the end of each turn; inspects the server. */
  beforeTurn: () => void = () => {};
  /** Runs one handler of a socket or timer. A test may replace it to measure the handler. */
  runStep: (step: () => void) => void = (step) => step();

  constructor(
    private readonly world: World,
    private readonly random: Random,
    private readonly place: string,
    private readonly clockError: ClockError = { offsetMillis: 0, rate: 1 },
  ) {}

  now(): Millis {
    return this.world.clock.now() * this.clockError.rate + this.clockError.offsetMillis;
  }

  ahead(): Millis {
    return this.world.clock.ahead() + this.dateAhead;
  }

  after(millis: Millis, act: () => void): () => void {
    let isCancelled = false;
    const fire = (): void => {
      if (isCancelled) return;
      this.beforeTurn();
      act();
    };
    this.world.clock.after(millis / this.clockError.rate, () => this.#run(null, fire));
    return () => {
      isCancelled = true;
    };
  }

  /** Runs no code for this time. The system still accepts connections and bytes. */
  freeze(millis: Millis): void {
    const now = this.world.clock.now();
    if (this.#backlog === null || now > this.frozenUntil) this.frozenSince = now;
    this.frozenUntil = Math.max(this.frozenUntil, now + millis);
    this.#suspend(millis);
  }

  /** Unlike a freeze, a sleep excuses nothing. */
  sleep(millis: Millis): void {
    this.sleeps.push({ at: this.world.clock.now(), millis });
    this.#suspend(millis / this.clockError.rate);
  }

  #suspend(millis: Millis): void {
    const { clock } = this.world;
    this.#resumesAt = Math.max(this.#resumesAt, clock.now() + millis);
    this.#backlog ??= new Map();
    clock.at(this.#resumesAt, () => {
      if (this.#backlog === null || clock.now() < this.#resumesAt) return;
      const sources = [...this.#backlog.values()];
      this.#backlog = null;
      // The event loop does not know which socket or timer was ready first.
      while (sources.length > 0)
        for (const act of sources.splice(below(this.random, sources.length), 1)[0]!) this.#run(null, act);
    });
  }

  #run(source: SimulatedSocket | null, act: () => void): void {
    if (this.#hasEnded) return;
    if (this.#backlog === null) this.runStep(act);
    else if (this.#backlog.has(source)) this.#backlog.get(source)!.push(act);
    else this.#backlog.set(source, [act]);
  }

  afterReads(act: () => void): void {
    this.after((READS_MILLIS * below(this.random, 1_000)) / 1_000, act);
  }

  listen({ hostname, port, socket: handlers }: TCPSocketListenOptions<Link>): TCPSocketListener<Link> {
    const { network } = this.world;
    network.listen(this.place, port, (end, from) => this.#open(end, handlers, from, port), hostname);
    const stop = (): void => network.stopListening(this.place, port, hostname);
    return { port, stop } as TCPSocketListener<Link>;
  }

  /** The result is reported to the handlers; the promise is never settled, because that would need real
   *  time. */
  connect({ hostname, port, socket: handlers }: TCPSocketConnectOptions<Link>): Promise<Socket<Link>> {
    this.world.network.dial({
      from: this.place,
      to: hostname,
      port,
      failed: (code) =>
        this.#run(null, () =>
          handlers.connectError?.({} as Socket<Link>, Object.assign(new Error(code), { code })),
        ),
      opened: (end) => {
        if (this.#hasEnded) end.terminate();
        else this.#open(end, handlers, hostname, port);
      },
    });
    return new Promise(() => {});
  }

  /** The simulated network has only names. */
  readonly lookup = null;

  openOptions(): null {
    return null;
  }

  #open(end: End, handlers: Handlers, remoteAddress: string, remotePort: number): void {
    let fd = FIRST_DESCRIPTOR;
    while (this.sockets[fd] !== undefined) fd++;
    const socket = new SimulatedSocket(end, fd, remoteAddress, remotePort);
    this.sockets[fd] = socket;
    const real = socket as unknown as Socket<Link>;
    const data = (chunk: Uint8Array): void => void handlers.data?.(real, chunk as Buffer);
    const drain = (): void => {
      socket.isWritable = true;
      void handlers.drain?.(real);
    };
    const gone = (): void => {
      this.sockets[fd] = undefined;
      void handlers.close?.(real);
    };
    end.events = {
      data: (chunk) => this.#run(socket, () => socket.isOpen && lend(chunk, data)),
      drain: () => this.#run(socket, drain),
      gone: () => this.#run(socket, gone),
    };
    this.#run(socket, () => handlers.open?.(real));
  }

  /** Ends at once. The system resets its connections. */
  kill(): void {
    this.#hasEnded = true;
    for (const socket of this.sockets) {
      if (socket === undefined) continue;
      socket.wire.events = null;
      socket.terminate();
    }
  }
}

/** The methods of Bun's sockets that the driver calls. */
class SimulatedSocket {
  data: Link | undefined;
  /** False once the process has closed it. */
  isOpen = true;
  /** False from a partial write until the socket reports that it has room again. */
  isWritable = true;
  /** When a check first saw output that was not written since. */
  unsentSince: Millis = NEVER;

  constructor(
    readonly wire: End,
    readonly fd: number,
    readonly remoteAddress: string,
    readonly remotePort: number,
  ) {}

  setNoDelay(): void {}

  write(buf: Uint8Array, from: number, length: number): number {
    const taken = this.wire.write(buf, from, length);
    this.isWritable = taken === length;
    this.unsentSince = NEVER;
    return taken;
  }

  shutdown(): void {
    this.wire.shutdown();
  }

  end(): void {
    this.isOpen = false;
    this.wire.end();
  }

  /** After end(), the system still sends the rest. */
  terminate(): void {
    if (this.isOpen) this.wire.terminate();
    this.isOpen = false;
  }

  pause(): void {
    this.wire.pause();
  }

  resume(): void {
    this.wire.resume();
  }
}
