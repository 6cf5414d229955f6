// Many connections from peers that have no login. As a program, it keeps idle connections until it is
// stopped: `bun crowd.ts HOST PORT COUNT`.

import type { Socket } from "bun";

/** Keeps `count` connections to a port, each of which answers the INFO with this text. A connection
 *  that is closed or refused is opened again after `redialMillis`. */
export function crowd(
  port: number,
  count: number,
  answer: string,
  { hostname = "127.0.0.1", redialMillis = 1_000 } = {},
): Disposable {
  const sockets = new Set<Socket>();
  let isOver = false;
  const again = (): void => void setTimeout(dial, redialMillis);
  const socket: Bun.SocketHandler<undefined> = {
    open: (opened) => void (isOver ? opened.terminate() : sockets.add(opened)),
    data: (from, chunk) => void (chunk.includes("INFO") && from.write(answer)),
    close: (closed) => void (sockets.delete(closed) && again()),
  };
  const dial = (): void => {
    if (!isOver) Bun.connect({ hostname, port, socket }).catch(again);
  };
  for (let i = 0; i < count; i++) dial();
  return {
    [Symbol.dispose]() {
      isOver = true;
      for (const each of sockets) each.terminate();
    },
  };
}

if (import.meta.main) {
  const [hostname = "", port, count] = process.argv.slice(2);
  crowd(Number(port), Number(count), "", { hostname, redialMillis: 0 });
}
