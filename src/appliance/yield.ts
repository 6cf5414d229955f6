// Lets the standby of a pair of sidecars take over: for `isthmus yield`, before a stop, and before a reload
// that would interrupt messages.

import type { AppliedPlan } from "../config/plan.ts";
import { type Clock, type Millis, NEVER } from "../lib/clock.ts";
import type { Log } from "../lib/log.ts";
import { bytes, duration } from "../monitoring/api/format.ts";
import { peerWithOtherRules } from "../router/peers/rules-digest.ts";
import type { LinkBacklog } from "../router/sidecar/failover/backlog-check.ts";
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

/** How long a yield waits for a backlog to clear. An operator can simply repeat `isthmus yield`. A stop or a
 *  reload waits as long as a stopping nats-server does for its connections (the default `write_deadline`),
 *  which also outlasts the pause of a hub. */
const BACKLOG_MILLIS: Readonly<Record<PlannedCause, Millis>> = { yield: 2_000, stop: 10_000, reload: 10_000 };

const BACKLOG_REMEDY = "try again when the backlog has cleared, or use --force to drop it";
const NO_STANDBY = 'there is no standby: gateway.name does not have the form "region/server"';
const TUNNELS_ARE_ACTIVE =
  "a tunnel has no standby, because all tunnels are active; stop it, and its connections fail over";

/** What a yield needs from the running server. */
export interface YieldingServer {
  readonly core: Pick<Core, "isTunnel" | "pair" | "gateways" | "rulesDigest"> | TunnelCore | null;
  readonly clock: Clock;
  readonly log: Log;
  /** Schedules a flush of the connections' output. */
  planTurn(): void;
}

export interface YieldOptions {
  /** The digest of the rules that the standby must have; by default this server's own. */
  readonly rules?: string | undefined;
  /** Yield at once, even if that drops a backlog. */
  readonly isForced?: boolean;
}

/** Hands the active role to the standby. Resolves to null when the standby has taken over, or else to the
 *  reason why it has not. A stopping server yields despite other rules or a lasting backlog, because the
 *  standby would take over anyway. */
export async function yieldRole(
  server: YieldingServer,
  cause: PlannedCause,
  { rules, isForced = false }: YieldOptions = {},
): Promise<string | null> {
  const { core, clock, log } = server;
  if (core?.isTunnel) return TUNNELS_ARE_ACTIVE;
  const pair = core?.pair ?? null;
  if (pair === null) return NO_STANDBY;
  const compareRules = (): string | null => {
    if (cause === "stop" || !pair.isForwarding) return null;
    const wanted = rules ?? core!.rulesDigest.of(core!.gateways!.options);
    const standby = peerWithOtherRules(pair, wanted, clock.now());
    return standby === null ? null : otherRules(standby);
  };
  const mismatch = compareRules();
  if (mismatch !== null) return mismatch;
  const backlog = isForced ? null : await lastingBacklog(server, pair, cause);
  if (backlog !== null) {
    if (cause === "yield") return `a yield would drop messages: ${backlog}; ${BACKLOG_REMEDY}`;
    if (cause === "reload") return `a yield would drop messages: ${backlog}`;
    log.warn(`Stopping will drop messages: ${backlog}`);
  }
  // Either server may have reloaded its rules during the wait.
  const refusal = compareRules() ?? pair.yield(cause, clock.now());
  server.planTurn();
  if (refusal !== null) return refusal;
  while (pair.isYielding) await Bun.sleep(POLL_MILLIS);
  const { name } = pair.election.peer!;
  return pair.status.active === name ? null : `the standby "${name}" did not take over; see its log`;
}

/** Waits up to BACKLOG_MILLIS for all links to catch up, while the server goes on forwarding. Resolves to
 *  null as soon as they have, or else to a description of the backlog. */
async function lastingBacklog(
  server: YieldingServer,
  pair: Pair,
  cause: PlannedCause,
): Promise<string | null> {
  const { clock, log } = server;
  const millis = BACKLOG_MILLIS[cause];
  const until = clock.now() + millis;
  for (let isFirst = true; ; isFirst = false) {
    const check = pair.checkBacklog(cause, clock.now());
    if (check === null) return null;
    server.planTurn();
    let backlogs: LinkBacklog[] | null = null;
    while (backlogs === null) {
      await Bun.sleep(POLL_MILLIS);
      backlogs = check.result(clock.now());
    }
    if (backlogs.length === 0) return null;
    const text = backlogText(backlogs);
    if (clock.now() >= until) return text;
    if (isFirst) log.info(`Waiting up to ${duration(millis)} for a backlog before yielding: ${text}`);
  }
}

function backlogText([first, ...others]: readonly LinkBacklog[]): string {
  const { name, session, pendingBytes, ageMillis } = first!;
  const more = others.length === 0 ? "" : ` (${others.length + 1} connections are behind)`;
  if (session.disconnectedAt !== NEVER)
    return `${name} is down, and keeps its messages until it resumes${more}`;
  if (pendingBytes === 0) return `${name} has a backlog of unknown size, or its remote end has paused${more}`;
  return `${name} has a backlog of ${bytes(pendingBytes)}, which has waited up to ${duration(ageMillis)}${more}`;
}

function otherRules(standby: string): string {
  const remedy = "give both servers the same rules, and reload them";
  return `the standby "${standby}" has different region rules and would forward other messages; ${remedy}`;
}

interface ReloadingServer {
  readonly log: Log;
  yieldRole(cause: "reload", options: YieldOptions): Promise<string | null>;
}

/**
 * Tries to yield. Resolves when this server is no longer active, or when it cannot yield. The reload
 * continues in both cases. `rules`: the digest of the rules after the reload, if the reload may change them.
 */
export async function yieldBeforeReload(
  server: ReloadingServer,
  pair: Pair,
  rules?: string,
): Promise<Omit<AppliedPlan, "changes">> {
  const until = performance.now() + STANDBY_MILLIS;
  for (; ; await Bun.sleep(RETRY_MILLIS)) {
    const refusal = await server.yieldRole("reload", { rules });
    const { role, servers, active } = pair.status;
    if (refusal === null) return { yielded_to: active };
    if (role !== "active") return {};
    if (performance.now() >= until || !servers.some(({ link }) => link === "up")) {
      server.log.warn(`The reload will interrupt traffic: ${refusal}`);
      return { warning: `the reload will interrupt traffic: ${refusal}` };
    }
  }
}
