// The addresses of the demo. All are on the loopback interface.

export const LOOPBACK = "127.0.0.1";

export class FreePorts {
  /** The system may offer a port twice while its server has not started yet. */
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

/** Returns null if the port is in use. Port 0 is any port; throws the system's error if there is none. */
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
