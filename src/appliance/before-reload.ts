// The switchover before a reload that would interrupt messages.

import type { AppliedPlan } from "../config/plan.ts";
import type { Millis } from "../lib/clock.ts";
import type { Log } from "../lib/log.ts";
import type { Pair } from "../sidecar/failover/failover.ts";
import { lossLine } from "../sidecar/failover/status.ts";
import type { SwitchoverResult } from "./switch-over.ts";

/** A standby that was reloaded just before needs about a second until nats-servers have dialed it again. */
const STANDBY_MILLIS: Millis = 3_000;
const RETRY_MILLIS: Millis = 100;

export interface ReloadingServer {
  readonly log: Log;
  switchOver(cause: "reload"): Promise<SwitchoverResult>;
}

/** Resolves when the server forwards no messages, or when no standby can take them. The reload goes on in
 *  both cases: a new rule must not depend on a standby. */
export async function switchOverBeforeReload(
  server: ReloadingServer,
  pair: Pair,
): Promise<Omit<AppliedPlan, "changes">> {
  const until = performance.now() + STANDBY_MILLIS;
  for (; ; await Bun.sleep(RETRY_MILLIS)) {
    const { refusal, loss } = await server.switchOver("reload");
    const { role, servers, active } = pair.status;
    const lost = loss === null ? {} : { message_loss: lossLine(loss) };
    if (refusal === null) return { switched_over_to: active, ...lost };
    if (role !== "active") return lost;
    if (loss !== null || performance.now() >= until || !servers.some(({ link }) => link === "up")) {
      server.log.warn(`The reload interrupts messages: ${refusal}`);
      return { warning: `the reload interrupts messages: ${refusal}`, ...lost };
    }
  }
}
