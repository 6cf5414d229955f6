// `isthmus plan`: shows what a reload would change. It asks the running server, because only the server knows
// the configuration in use, its flags and its environment.

import { isNatsConf, loadAnyFile, REQUEST_FILE, readText } from "../config/load.ts";
import { type AppliedPlan, newWarnings, planLine, planOf } from "../config/plan.ts";
import { ConfigurationError, type Diagnostic, formatDiagnostic } from "../config/schema/diagnostic.ts";
import type { RuleTrial } from "../monitoring/api/shapes/rule-trial.ts";
import { EXIT_REFUSED, type Invocation } from "./command.ts";
import type { Out } from "./output.ts";
import { trialLines } from "./rule-trial.ts";
import { screenOf } from "./screen.ts";
import { ServerClient } from "./server-client.ts";

interface Planned extends Pick<AppliedPlan, "changes" | "new_warnings"> {
  /** Present only if a running server made the plan, and only if rules change. */
  readonly traffic?: RuleTrial;
}

/** The response to `POST /-/plan`; see docs/reference/endpoints.md. */
type PlanResponse = Planned | { diagnostics: Diagnostic[] } | { error: string };

/** Exits with 0 if a reload can apply the changes, 1 if a file is invalid or a restart is needed. */
export async function plan(invocation: Invocation, out: Out): Promise<number> {
  const { from, json } = invocation.flags;
  const { changes, traffic, new_warnings } =
    from === undefined ? await askServer(invocation) : compareFiles(from, invocation);
  const needsRestart = changes.some(({ effect }) => effect === "restart");
  if (json === "true")
    out.line(JSON.stringify({ changes, needs_restart: needsRestart, traffic, new_warnings }));
  else {
    out.lines(changes.length === 0 ? ["no changes"] : changes.map(planLine), false);
    out.lines(new_warnings?.map(formatDiagnostic) ?? [], false);
    if (traffic !== undefined) out.lines(trialLines(traffic, screenOf(process.stdout).columns), false);
    if (needsRestart) out.line("A reload would reject this configuration; restart the server to apply it.");
  }
  return needsRestart ? EXIT_REFUSED : 0;
}

/** Without `-c`, the server reads its own file again, as it would for a reload. */
async function askServer({ flags }: Invocation): Promise<Planned> {
  const { config: file } = flags;
  if (file !== undefined && isNatsConf(file)) {
    throw new Error(
      "only YAML can be sent to the server; omit -c to use the server's own file, or use --from <file>",
    );
  }
  const server = await ServerClient.find(flags);
  server.requireAdmin();
  // Append a newline, so that the server can distinguish an empty file from a request without a file.
  const body = file === undefined ? null : `${readText(file)}\n`;
  const response = (await server.request("/-/plan", { method: "POST", body })).body as PlanResponse;
  const inFile = (one: Diagnostic): Diagnostic => (one.file === REQUEST_FILE ? { ...one, file: file! } : one);
  if ("changes" in response)
    return { ...response, ...(response.new_warnings && { new_warnings: response.new_warnings.map(inFile) }) };
  if ("error" in response) throw new Error(response.error);
  throw new ConfigurationError(response.diagnostics.map(inFile));
}

function compareFiles(from: string, { flags, environment }: Invocation): Planned {
  const { config: to, admin } = flags;
  if (to === undefined) throw new Error("--from needs the new configuration; use -c <file>");
  if (admin !== undefined) throw new Error("--from and --admin cannot be combined");
  const [before, after] = [loadAnyFile(from, environment), loadAnyFile(to, environment)];
  return { changes: planOf(before, after), ...newWarnings(before.warnings, after) };
}
