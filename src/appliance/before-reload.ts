// What a sidecar of an active/standby pair does before a reload: it waits for a switchover that is under way,
// and it switches over to the standby if the reload would interrupt messages.

import type { AppliedPlan } from "../config/plan.ts";
import { type Millis, NEVER } from "../lib/clock.ts";
import type { Log } from "../lib/log.ts";
import type { AnyCore } from "../server/any-core.ts";
import type { Pair } from "../sidecar/failover/failover.ts";
import { lossLine } from "../sidecar/failover/status.ts";
import type { SwitchoverResult } from "./switch-over.ts";

/**
 * How long to wait for a standby. A standby that has just been reloaded itself needs about a second until the
 * nats-servers have dialed it again.
 */
const STANDBY_MILLIS: Millis = 3_000;
export const RETRY_MILLIS: Millis = 100;

export interface ReloadingServer {
  readonly log: Log;
  switchOver(cause: "reload", rules?: string): Promise<SwitchoverResult>;
}

/**
 * Whether a switchover is under way and has advertised its temporary queue groups (see SwitchoverGroup) to
 * other regions. A reload must wait for its end, because the reload could not apply new rules to these
 * groups. The wait ends, because each step of a switchover has a time limit.
 */
export function isInSwitchover(core: AnyCore): boolean {
  return core.pair !== null && core.pair.deadline !== NEVER && core.switchoverGroups.size > 0;
}

/**
 * Tries to switch over. Resolves when this server is no longer active, or when no standby can take over. The
 * reload continues in both cases. `rules`: the digest of the rules after the reload, if the reload may change
 * them.
 */
export async function switchOverBeforeReload(
  server: ReloadingServer,
  pair: Pair,
  rules?: string,
): Promise<Omit<AppliedPlan, "changes">> {
  const until = performance.now() + STANDBY_MILLIS;
  for (; ; await Bun.sleep(RETRY_MILLIS)) {
    const { refusal, loss } = await server.switchOver("reload", rules);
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
