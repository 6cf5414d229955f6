// Runs a history in two systems at once, one with Isthmus and one with a nats-server in its place, and
// compares them after every step.

import { until } from "../../../lab/wait.ts";
import type { Attempt } from "../login-configurations.ts";
import { Credentials } from "./credentials.ts";
import { DELIBERATE, NOTHING } from "./deliberate.ts";
import type { History, Step } from "./plan.ts";
import { type Facts, OUTDATED, System } from "./system.ts";

export interface HistoryResult {
  readonly isSame: boolean;
  /** Whether a deliberate difference has ended the history before its last comparison. */
  readonly hasEndedEarly: boolean;
  /** Whether nats-server has admitted a user outside the system account. If not, nothing is proven. */
  readonly hasAdmitted: boolean;
  /** The steps that ran, each with its differences. */
  readonly report: string;
  /** Everything that was observed in the system without Isthmus. */
  readonly seen: readonly string[];
  /** The logins that were tried a second time with Isthmus, each with its first answer. */
  readonly repeated: readonly string[];
}

/** How long Isthmus may lag behind after both systems have settled. */
const AGREE_MILLIS = 10_000;

/** nats-server rounds an expiry up to a second, and does not look up an account within a second of its
 *  deletion. Isthmus does not repeat a failed lookup within a second. */
const SECOND_MILLIS = 1_050;

/** `only` are the numbers of the steps to run. */
export async function compareHistory(history: History, only?: readonly number[]): Promise<HistoryResult> {
  const comparison = new Comparison(history);
  const { steps, ...setting } = history;
  const { lines, seen, repeated } = comparison;
  const began = performance.now();
  lines.push(textOf(setting));
  let isComplete = true;
  try {
    await comparison.both((system) => system.start());
    for (const [number, step] of steps.entries()) {
      if (only?.includes(number) === false) continue;
      lines.push(`${number}. at ${((performance.now() - began) / 1_000).toFixed(1)} s, ${textOf(step)}`);
      // Once the systems are in different states, further differences would only be consequences.
      isComplete = await comparison.run(step);
      if (!isComplete) break;
    }
  } catch (error) {
    comparison.fail(error as Error);
  } finally {
    await comparison.both((system) => system.close());
  }
  const { isSame } = comparison;
  const hasAdmitted = seen.some((fact) => /^login of (?!\w+ SYS).*: in$/.test(fact));
  return {
    isSame,
    hasEndedEarly: isSame && !isComplete,
    hasAdmitted,
    report: lines.join("\n"),
    seen,
    repeated,
  };
}

class Comparison {
  isSame = true;
  readonly lines: string[] = [];
  readonly seen: string[] = [];
  readonly repeated: string[] = [];
  #step: Step | undefined;
  #loginsAt = 0;
  /** The latest state of the system without Isthmus. */
  #state: Facts = new Map();
  #ourState: Facts = new Map();
  /** Whether a deliberate difference has left the systems in different states. */
  #hasDiverged = false;
  readonly #credentials: Credentials;
  readonly #systems: readonly [System, System];

  constructor(private readonly history: History) {
    this.#credentials = new Credentials(history.operator);
    const systemOf = (kind: "isthmus" | "2.15") => new System(kind, history, this.#credentials);
    this.#systems = [systemOf("isthmus"), systemOf("2.15")];
  }

  /** Returns the result with Isthmus, and the one with nats-server. */
  async both<T>(act: (system: System) => T | Promise<T>): Promise<[T, T]> {
    const [ours, theirs] = await Promise.allSettled(this.#systems.map(async (system) => act(system)));
    if (theirs!.status === "rejected")
      throw new Error(`the system without Isthmus failed: ${theirs!.reason}`);
    if (ours!.status === "rejected") throw new Error(`only the system with Isthmus failed: ${ours!.reason}`);
    return [ours!.value, theirs!.value];
  }

  fail(error: Error): void {
    this.isSame = false;
    this.lines.push(`  ${error.message}`);
  }

  /** Returns whether the systems are still in the same state. */
  async run(step: Step): Promise<boolean> {
    const credentials = this.#credentials;
    this.#step = step;
    // Isthmus would not repeat a lookup that the last logins have tried in vain.
    if (step.does === "push") await Bun.sleep(Math.max(0, this.#loginsAt + SECOND_MILLIS - Date.now()));
    this.#compare(await this.both((system) => system.apply(step)), withoutReason);
    if (this.#hasDiverged) return false;
    if (step.does === "expire a user" && !(await this.#tryLogins([credentials.brief(step.account)])))
      return false;
    const expiryMillis = credentials.lastExpiry + SECOND_MILLIS - Date.now();
    await Bun.sleep(Math.max(0, expiryMillis, step.does === "delete" ? SECOND_MILLIS : 0));
    await this.both((system) => system.settle());
    if (!(await this.#agree())) return false;
    this.#compare(await this.both((system) => system.takeErrors(step.does === "delete")));
    if (!(await this.#tryLogins(step.tries.map((group) => credentials.attempts(group))))) return false;
    // A login may have made a resolver look up its account.
    if (!(await this.#agree())) return false;
    return this.#compare(await this.both((system) => system.rights()));
  }

  /** Only the state is polled, after both systems have settled. Errors and answers are compared once. */
  async #agree(): Promise<boolean> {
    let states: [Facts, Facts] | undefined;
    const isSame = async (): Promise<boolean> => {
      states = await this.both((system) => system.state());
      const [ours, theirs] = states;
      [this.#ourState, this.#state] = states;
      for (const [key, value] of theirs) {
        const isKept = value === "open" && ours.get(key) === "closed";
        if (isKept && (await this.#systems[1].isOutdated(key))) theirs.set(key, OUTDATED);
      }
      return this.#differences(states).every(({ rule }) => rule !== undefined);
    };
    if (!(await isSame())) await until("the systems agree", isSame, AGREE_MILLIS).catch(() => {});
    for (const [key, value] of this.#state) {
      if (value === OUTDATED) for (const system of this.#systems) system.disconnect(key);
    }
    return this.#compare(states!);
  }

  async #tryLogins(groups: readonly (readonly Attempt[])[]): Promise<boolean> {
    const [ours, theirs] = await this.both((system) => system.tryLogins(groups));
    const isLate = (key: string): boolean => theirs.get(key) === "in" && ours.get(key) !== "in";
    const late = this.history.operator === null ? [] : [...theirs.keys()].filter(isLate);
    if (late.length > 0) {
      this.repeated.push(...late.map((key) => `${key}: ${ours.get(key)}`));
      await Bun.sleep(SECOND_MILLIS);
      for (const [key, says] of await this.#systems[0].tryLogins(groups, isLate)) ours.set(key, says);
    }
    this.#loginsAt = Date.now();
    this.#compare([ours, theirs]);
    return [...theirs].every(([key, says]) => (says === "in") === (ours.get(key) === "in"));
  }

  /** Reports the differences. Returns false if one is unexplained, or if the systems have diverged. */
  #compare(facts: [Facts, Facts], essence?: (text: string) => string): boolean {
    for (const [key, value] of facts[1]) this.seen.push(`${key}: ${value}`);
    const differences = this.#differences(facts, essence);
    for (const { difference, rule } of differences) {
      const { key, ours, theirs } = difference;
      const note = rule === undefined ? "" : ` (deliberate: ${rule.title})`;
      this.lines.push(`  ${key}: ${ours} here, ${theirs} in nats-server${note}`);
      if (rule === undefined) this.isSame = false;
      else if (rule.ends(difference)) this.#hasDiverged = true;
    }
    return !this.#hasDiverged && differences.every(({ rule }) => rule !== undefined);
  }

  #differences([here, there]: [Facts, Facts], essence = (text: string) => text) {
    return [...new Set([...here.keys(), ...there.keys()])].sort().flatMap((key) => {
      const [ours, theirs] = [here.get(key) ?? NOTHING, there.get(key) ?? NOTHING];
      if (essence(ours) === essence(theirs)) return [];
      const difference = {
        key,
        ours,
        theirs,
        history: this.history,
        step: this.#step!,
        state: this.#state,
        ourState: this.#ourState,
        seen: this.seen,
      };
      return [{ difference, rule: DELIBERATE.find(({ explains }) => explains(difference)) }];
    });
  }
}

function textOf(value: object): string {
  return JSON.stringify(value).replaceAll('"', "").replaceAll(",", ", ");
}

/** A refusal must say what failed as nats-server does, and give a reason, but may word that differently. */
function withoutReason(answer: string): string {
  return answer.replace(/ - .+/s, " - a reason");
}
