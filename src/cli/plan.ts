// `isthmus plan`: shows what a reload with another configuration would change.

import { loadConfiguration } from "../config/load.ts";
import { planLine, planOf } from "../config/plan.ts";
import { DEFAULT_FILE } from "./check.ts";
import type { Invocation } from "./command.ts";
import type { Out } from "./output.ts";

/** Exits with 0 if a reload can apply the change, 1 if a file is invalid or a restart is needed. */
export function plan({ flags, environment }: Invocation, out: Out): number {
  const { from = DEFAULT_FILE, config: to } = flags;
  if (to === undefined) throw new Error("the new configuration is missing; write -c <file>");
  const [before, after] = [from, to].map((file) => loadConfiguration(file, { environment }));
  const changes = planOf(before!, after!);
  const needsRestart = changes.some(({ effect }) => effect === "restart");
  out.lines(changes.length === 0 ? ["no changes"] : changes.map(planLine), false);
  if (needsRestart) out.line("A reload would reject this configuration; restart the server to apply it.");
  return needsRestart ? 1 : 0;
}
