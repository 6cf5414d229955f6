// Allocates the demo's addresses, which are all on the loopback interface.

export const LOOPBACK = "127.0.0.1";

export class FreePorts {
  /** The ports already handed out. The kernel may offer such a port again until its server has started. */
  readonly #given = new Set<number>();

  /** Returns `host:port` with a free port: the preferred one if it is free. */
  address(preferred = 0): string {
    for (let wanted = preferred; ; wanted = 0) {
      const port = tryPort(wanted);
      if (port === null || this.#given.has(port)) continue;
      this.#given.add(port);
      return `${LOOPBACK}:${port}`;
    }
  }
}

export function portOf(address: string): number {
  return Number(address.split(":")[1]);
}

/** Returns the port if it is free, and null otherwise. For port 0 it returns any free port, or throws. */
function tryPort(wanted: number): number | null {
  try {
    const listener = Bun.listen({ hostname: LOOPBACK, port: wanted, socket: { data: () => {} } });
    const { port } = listener;
    listener.stop(true);
    return port;
  } catch (error) {
    if (wanted === 0) throw error;
    return null;
  }
}
