// `isthmus rollout`: reloads the servers of a region one by one, or guides their restarts. Standbys come
// first, so a bad configuration or version stops the rollout before it reaches the active server.

import { type AppliedPlan, type Change, planLine } from "../config/plan.ts";
import { type Diagnostic, formatDiagnostic } from "../config/schema/diagnostic.ts";
import type { Millis } from "../lib/clock.ts";
import { RESPONSE_MILLIS } from "./admin.ts";
import type { Invocation } from "./command.ts";
import type { Out } from "./output.ts";
import {
  accountWarnings,
  readinessProblems,
  readState,
  roleProblems,
  type ServerState,
  startProblems,
} from "./rollout-state.ts";
import { ServerClient } from "./server-client.ts";

const POLL_MILLIS: Millis = 100;

/**
 * How long the region must stay healthy before the next step. New connections receive their interest in this
 * time.
 */
const STABLE_MILLIS: Millis = 1_000;

/** The defaults of --timeout. A restart may wait for a person. */
const WAIT_SECONDS = { reload: 30, restart: 600 };

interface RolloutServer {
  readonly client: ServerClient;
  readonly before: ServerState;
  /** How the server's file differed from its configuration in use when the rollout began. */
  readonly changes: readonly Change[];
}

/**
 * Exits with 0 when all servers are done, and none has reported a loss of messages. Otherwise it throws an
 * Error that says how far the rollout got.
 */
export async function rollout({ words, flags }: Invocation, out: Out): Promise<number> {
  const action = flags["restart"] === "true" ? "restart" : "reload";
  const servers = await inspect(words, action);
  const unchanged = servers.filter(({ changes }) => changes.length === 0).map(({ before }) => before.name);
  // Only a warning, because an earlier, interrupted rollout may already have reloaded those servers.
  if (action === "reload" && unchanged.length > 0 && unchanged.length < servers.length)
    out.line(
      `warning: the file of ${unchanged.join(" and ")} has no changes; check that all files have the same rules`,
    );
  const steps = new RolloutSteps(servers, Number(flags["timeout"] ?? WAIT_SECONDS[action]), out);
  steps.warn(servers.map(({ before }) => before));
  for (const [at, server] of servers.entries()) {
    const { name } = server.before;
    try {
      await steps[action](server);
      out.line(`${name}: healthy; ${(await steps.healthy(server)) || "no server"} is active`);
    } catch (error) {
      const left = servers.slice(at + 1).map(({ before }) => before.name);
      const rest = left.length === 0 ? "All other servers are done." : `Not changed: ${left.join(", ")}.`;
      throw new Error(`the rollout stopped at ${name}: ${(error as Error).message}. ${rest}`);
    }
  }
  if (steps.hasLoss) throw new Error("all servers are done, but messages may be lost, as said above");
  return 0;
}

/** Checks the region and the file of each server. Returns the servers, the active one last. */
async function inspect(sockets: readonly string[], action: "reload" | "restart"): Promise<RolloutServer[]> {
  const servers: RolloutServer[] = [];
  const problems: string[] = [];
  for (const admin of sockets) {
    const client = new ServerClient({ admin });
    const before = await readState(client);
    const { changes } = await post(client, "/-/plan").catch((error: Error): AppliedPlan => {
      // Before a restart, errors are ignored, because the file may have keys that only the new version knows.
      if (action === "reload") problems.push(`${before.name}: ${error.message}`);
      return { changes: [] };
    });
    const stuck = changes.find(({ effect }) => effect === "restart");
    if (action === "reload" && stuck !== undefined)
      problems.push(`${before.name}: ${stuck.key} needs a restart; write --restart`);
    servers.push({ client, before, changes });
  }
  problems.push(...startProblems(servers.map(({ before }) => before)));
  if (problems.length > 0) throw new Error(`nothing was changed: ${problems.join("; ")}`);
  const rank = ({ before }: RolloutServer): number => Number(before.name === before.region.active);
  return servers.sort((a, b) => rank(a) - rank(b));
}

class RolloutSteps {
  /**
   * True if a server has reported a possible loss of messages. The rollout continues, so that it is not left
   * half done.
   */
  hasLoss = false;
  readonly #warned = new Set<string>();

  constructor(
    private readonly servers: readonly RolloutServer[],
    private readonly timeoutSeconds: number,
    private readonly out: Out,
  ) {}

  /** Names the accounts that are down, unless that was said already. */
  warn(states: readonly ServerState[]): void {
    for (const line of accountWarnings(states)) {
      if (!this.#warned.has(line)) this.out.lines([line], false);
      this.#warned.add(line);
    }
  }

  /** Reloads one server. If the reload would interrupt messages, the server switches over first by itself. */
  async reload({ client, before: { name } }: RolloutServer): Promise<void> {
    const { changes, warning, message_loss } = await post(client, "/-/reload");
    for (const line of changes.length === 0 ? ["nothing changed"] : changes.map(planLine))
      this.out.line(`${name}: ${line}`);
    if (warning !== undefined) this.out.lines([`warning: at ${name}, ${warning}`], false);
    this.#reportLoss(name, message_loss);
  }

  #reportLoss(name: string, line: string | undefined): void {
    if (line === undefined) return;
    this.hasLoss = true;
    this.out.lines([`${name}: ${line}`], false);
  }

  async restart({ client, before: { name, id } }: RolloutServer): Promise<void> {
    const states = await this.#states();
    const own = states.find((state) => state.name === name)!;
    // A standby that is missing an account takes over only when the active server stops.
    const missesNothing = ({ accountsDown }: ServerState): boolean =>
      accountsDown.every((account) => !own.accountsUp.includes(account));
    const hasSuccessor = states.some(
      (other) => other !== own && other.accountsUp.length > 0 && missesNothing(other),
    );
    if (own.region.active === name && hasSuccessor) await this.#yield(client, name);
    this.out.line(`${name}: restart it now`);
    await this.#wait(0, async () => ((await readState(client)).id === id ? ["it has not restarted"] : []));
  }

  /**
   * Asks the active server to yield. The server refuses if the standby already has different rules. That
   * refusal is ignored, because the restart stops the server, and a stop switches over even if the rules
   * differ.
   */
  async #yield(client: ServerClient, name: string): Promise<void> {
    const done = await post(client, "/-/yield").catch(async (error: Error) => {
      const hasOtherRules =
        (await this.#unready()).length > 0 && (await this.#unready(this.servers[0])).length === 0;
      if (!hasOtherRules) throw error;
    });
    if (done === undefined)
      return this.out.line(`${name}: the standby has other rules, so only a regular stop switches over`);
    this.#reportLoss(name, done.message_loss);
    this.out.line(`${name}: switched over to ${await this.healthy()}`);
  }

  /** Waits until all servers have their roles, and `changed` is ready. Returns the name of the active one. */
  async healthy(changed?: RolloutServer): Promise<string> {
    let states: ServerState[] = [];
    await this.#wait(STABLE_MILLIS, async () => {
      states = await this.#states();
      // Do not wait for readiness while the cluster is down: no server can become ready, and there are no
      // messages that the next step could lose.
      const mustBeReady = changed !== undefined && states.some(({ accountsUp }) => accountsUp.length > 0);
      return [...(mustBeReady ? await this.#unready(changed) : []), ...roleProblems(states)];
    });
    this.warn(states);
    return states[0]!.region.active;
  }

  /**
   * Returns why the servers are not ready. If `changed` is not the last server of the rollout, only `changed`
   * is asked, and its rules may differ from those of the servers that are still unchanged.
   */
  async #unready(changed?: RolloutServer): Promise<string[]> {
    const isHalfDone = changed !== undefined && changed !== this.servers.at(-1);
    const asked = isHalfDone ? [changed] : this.servers;
    const problems = asked.map(({ client, before }) => readinessProblems(client, before.name, isHalfDone));
    return (await Promise.all(problems)).flat();
  }

  #states(): Promise<ServerState[]> {
    return Promise.all(this.servers.map(({ client }) => readState(client)));
  }

  /** Waits until `check` has found no problem for `stableMillis`. Throws the problems after the timeout. */
  async #wait(stableMillis: Millis, check: () => Promise<string[]>): Promise<void> {
    const from = performance.now();
    for (let wellSince = from; ; await Bun.sleep(POLL_MILLIS)) {
      const problems = await check().catch((error: Error) => [error.message]);
      const now = performance.now();
      if (problems.length === 0) {
        if (now - wellSince >= stableMillis) return;
      } else if (now - from < this.timeoutSeconds * 1_000) wellSince = now;
      else throw new Error(`after ${this.timeoutSeconds} s, ${problems.join("; ")}`);
    }
  }
}

/** Sends an admin request, and returns its answer. Throws the reason of a refusal. */
async function post(client: ServerClient, path: string): Promise<AppliedPlan> {
  const { status, body } = await client.request(path, { method: "POST", timeoutMillis: RESPONSE_MILLIS });
  const answer = body as Partial<AppliedPlan> & { diagnostics?: Diagnostic[]; error?: string };
  if (status === 200) return { changes: [], ...answer };
  throw new Error(answer.error ?? answer.diagnostics?.map(formatDiagnostic).join("; ") ?? `status ${status}`);
}
