// Allocates the demo's addresses, which are all on the loopback interface.
//
// The servers' configurations contain each other's ports, so each port is chosen some time before its server
// listens on it. Two rules keep it from being taken meanwhile. It lies below the ephemeral range, from which
// the kernel assigns ports to other sockets. It also lies in a block that this demo has claimed, by listening
// on the block's first port.

import { listenError, type SystemError } from "../../lib/system-error.ts";

export const LOOPBACK = "127.0.0.1";
/** The ports that demos use. `END_PORT` is exclusive. One demo needs about half a block. */
const [FIRST_PORT, END_PORT] = [11_000, 12_000];
const BLOCK_PORTS = 100;

export class FreePorts implements Disposable {
  #lastPort: number;

  /** Claims a block of ports until the result is disposed. Throws an Error if all blocks are in use. */
  static claim(): FreePorts {
    for (let port = FIRST_PORT; port < END_PORT; port += BLOCK_PORTS) {
      const lock = tryListen(port);
      if (lock !== null) return new FreePorts(lock);
    }
    throw tooFewPorts(FIRST_PORT, END_PORT);
  }

  private constructor(private readonly lock: Bun.TCPSocketListener) {
    this.#lastPort = lock.port;
  }

  /** Returns `host:port` with the block's next free port. Throws an Error if there is none. */
  address(): string {
    const end = this.lock.port + BLOCK_PORTS;
    while (++this.#lastPort < end) if (isFree(this.#lastPort)) return `${LOOPBACK}:${this.#lastPort}`;
    throw tooFewPorts(this.lock.port, end);
  }

  /** Like `address`, but returns `port` if it is free. No claim protects that port, so listen at once. */
  preferring(port: number): string {
    return isFree(port) ? `${LOOPBACK}:${port}` : this.address();
  }

  [Symbol.dispose](): void {
    this.lock.stop(true);
  }
}

export function portOf(address: string): number {
  return Number(address.split(":")[1]);
}

function isFree(port: number): boolean {
  const listener = tryListen(port);
  listener?.stop(true);
  return listener !== null;
}

/** Returns null if the port is in use, and throws an Error for any other failure. */
function tryListen(port: number): Bun.TCPSocketListener | null {
  try {
    return Bun.listen({ hostname: LOOPBACK, port, socket: { data: () => {} } });
  } catch (error) {
    if ((error as SystemError).code === "EADDRINUSE") return null;
    throw listenError(`${LOOPBACK}:${port}`, error);
  }
}

function tooFewPorts(first: number, end: number): Error {
  return new Error(
    `too many ports from ${first} to ${end - 1} are in use; stop the programs that listen on them`,
  );
}
