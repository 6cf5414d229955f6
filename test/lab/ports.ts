// Free ports for servers of tests, chosen before any process starts, because the servers' configurations
// contain each other's ports.

/** Two files with real peers run at once. Each uses about half a core, but needs a free one when a timer of
 *  its servers fires. With three, a run is only a little shorter, and some tests time out. */
export const LANES = [1, 2];
/** The lane of the files that run beside the workers of `bun test --parallel`. */
export const SIDE_LANE = 3;

/** Bun numbers the workers of `--parallel` from 1, and test/run.ts numbers its own processes likewise. */
const LANE = Number(process.env["BUN_TEST_WORKER_ID"] ?? process.env["ISTHMUS_TEST_LANE"] ?? 1);

// Below the range from which the system takes ports for outgoing connections, so that only another test
// process can take a port between its choice and the start of its server. Each lane has its own part.
const PORTS = Math.floor(20_000 / SIDE_LANE);
const FIRST = 12_000 + ((LANE - 1) % SIDE_LANE) * PORTS;
const LAST = FIRST + PORTS - 1;

// A random start makes collisions with other test processes rare.
let cursor = FIRST + Math.floor(Math.random() * (LAST - FIRST));

/** A port of 127.0.0.1 on which nothing listens; never the same one twice in one process. */
export function freePort(): number {
  for (let tries = FIRST; tries <= LAST; tries++) {
    cursor = cursor >= LAST ? FIRST : cursor + 1;
    if (isFree(cursor)) return cursor;
  }
  throw new Error(`no free port between ${FIRST} and ${LAST}`);
}

/** The listeners that a server can have. */
export type Ports = Readonly<
  Record<"client" | "monitor" | "gateway" | "leaf" | "websocket" | "route", number>
>;

export function freePorts(): Ports {
  const [client, monitor, gateway] = [freePort(), freePort(), freePort()];
  return { client, monitor, gateway, leaf: freePort(), websocket: freePort(), route: freePort() };
}

/** The address of a port, by default of a free one. */
export function loopback(port = freePort()): string {
  return `127.0.0.1:${port}`;
}

/** Replaces each port of the loopback address in `text` by a free one. `ports` records the replacements, so
 *  that several texts can share them. */
export function onFreePorts(text: string, ports: Record<string, number> = {}): string {
  return text.replaceAll(/(?<=127\.0\.0\.1:)\d+/g, (port) => {
    ports[port] ??= freePort();
    return String(ports[port]);
  });
}

function isFree(port: number): boolean {
  try {
    Bun.listen({ hostname: "127.0.0.1", port, socket: { data() {} } }).stop(true);
    return true;
  } catch {
    return false;
  }
}

/** A free port for pair a of a sidecar. The port of pair b, which is 10 higher, is reserved too. */
export function freePortForTwoPairs(): number {
  const reserved = new Set<number>();
  for (;;) {
    const port = freePort();
    if (reserved.has(port - 10)) return port - 10;
    reserved.add(port);
  }
}
