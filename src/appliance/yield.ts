// Lets the standby of a pair of sidecars take over: for `isthmus yield`, before a stop, and before a reload
// that would interrupt messages.

import type { AppliedPlan } from "../config/plan.ts";
import type { Clock, Millis } from "../lib/clock.ts";
import type { Log } from "../lib/log.ts";
import { peerWithOtherRules } from "../router/peers/rules-digest.ts";
import type { Pair } from "../router/sidecar/failover/failover.ts";
import type { PlannedCause } from "../router/sidecar/failover/status.ts";
import type { Core } from "../server/router-core.ts";
import type { TunnelCore } from "../server/tunnel-core.ts";

/** How often to poll for the end of a yield. The election limits how long a yield lasts. */
const POLL_MILLIS: Millis = 20;

/** How long a reload waits for a standby that can take over. A standby that has just reloaded its own
 *  configuration needs about a second until the nats-servers have dialed it again. */
const STANDBY_MILLIS: Millis = 3_000;
const RETRY_MILLIS: Millis = 100;

const NO_STANDBY = 'there is no standby: gateway.name does not have the form "region/server"';
const TUNNELS_ARE_ACTIVE =
  "a tunnel has no standby, because all tunnels are active; stop it, and its connections fail over";

/** Hands the active role to the standby. Resolves to null when the standby has taken over, or else to the
 *  reason why it has not. `planTurn` must schedule a flush of the connections' output. `rules` is the digest
 *  of the rules that the standby must have, by default this server's own. That requirement is waived if this
 *  server is stopping, because the standby would take over anyway. */
export async function yieldRole(
  core: Pick<Core, "isTunnel" | "pair" | "gateways" | "rulesDigest"> | TunnelCore | null,
  cause: PlannedCause,
  clock: Clock,
  planTurn: () => void,
  rules?: string,
): Promise<string | null> {
  if (core?.isTunnel) return TUNNELS_ARE_ACTIVE;
  const pair = core?.pair ?? null;
  if (pair === null) return NO_STANDBY;
  const wanted = rules ?? core!.rulesDigest.of(core!.gateways!.options);
  const standby = pair.isForwarding ? peerWithOtherRules(pair, wanted, clock.now()) : null;
  if (standby !== null && cause !== "stop") return otherRules(standby);
  const refusal = pair.yield(cause, clock.now());
  planTurn();
  if (refusal !== null) return refusal;
  while (pair.isYielding) await Bun.sleep(POLL_MILLIS);
  const { name } = pair.election.peer!;
  return pair.status.active === name ? null : `the standby "${name}" did not take over; see its log`;
}

function otherRules(standby: string): string {
  const remedy = "give both servers the same rules, and reload them";
  return `the standby "${standby}" has different region rules and would forward other messages; ${remedy}`;
}

interface ReloadingServer {
  readonly log: Log;
  yieldRole(cause: "reload", rules?: string): Promise<string | null>;
}

/**
 * Tries to yield. Resolves when this server is no longer active, or when no standby can take over. The reload
 * continues in both cases. `rules`: the digest of the rules after the reload, if the reload may change them.
 */
export async function yieldBeforeReload(
  server: ReloadingServer,
  pair: Pair,
  rules?: string,
): Promise<Omit<AppliedPlan, "changes">> {
  const until = performance.now() + STANDBY_MILLIS;
  for (; ; await Bun.sleep(RETRY_MILLIS)) {
    const refusal = await server.yieldRole("reload", rules);
    const { role, servers, active } = pair.status;
    if (refusal === null) return { yielded_to: active };
    if (role !== "active") return {};
    if (performance.now() >= until || !servers.some(({ link }) => link === "up")) {
      server.log.warn(`The reload will interrupt traffic: ${refusal}`);
      return { warning: `the reload will interrupt traffic: ${refusal}` };
    }
  }
}
