// The switchover before a reload that would interrupt messages.

import type { Pair } from "../failover/failover.ts";
import type { Millis } from "../lib/clock.ts";
import type { Log } from "../lib/log.ts";

/** A standby that was reloaded just before needs about a second until nats-servers have dialed it again. */
const STANDBY_MILLIS: Millis = 3_000;
const RETRY_MILLIS: Millis = 100;

export interface ReloadingServer {
  readonly log: Log;
  switchOver(cause: "reload"): Promise<string | null>;
}

/** Resolves when the server forwards no messages, or when no standby can take them. The reload goes on in
 *  both cases: a new rule must not depend on a standby. The result is the server that took over, or null. */
export async function switchOverBeforeReload(server: ReloadingServer, pair: Pair): Promise<string | null> {
  const until = performance.now() + STANDBY_MILLIS;
  for (; ; await Bun.sleep(RETRY_MILLIS)) {
    const refusal = await server.switchOver("reload");
    const { role, servers, active } = pair.status;
    if (refusal === null) return active;
    if (role !== "active") return null;
    if (performance.now() >= until || !servers.some(({ link }) => link === "up")) {
      server.log.warn(`The reload interrupts messages: ${refusal}`);
      return null;
    }
  }
}
