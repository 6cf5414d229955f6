// Commands that change a running server through its admin socket: `isthmus reload`, `drain`, `kick`,
// `log-level`, `yield` and `dismiss`. Their requests are described in docs/reference/endpoints.md.

import { type AppliedPlan, planLine, yieldLine } from "../config/plan.ts";
import { formatDiagnostic } from "../config/schema/diagnostic.ts";
import { namesText } from "../monitoring/api/format.ts";
import type { Dismissal } from "../monitoring/api/shapes/superclusterz.ts";
import { EXIT_REFUSED, type Invocation } from "./command.ts";
import type { Out } from "./output.ts";
import type { ServerClient } from "./server-client.ts";

/** The response timeout. It is long enough for a large reload on a busy server. */
const RESPONSE_MILLIS = 300_000;

interface Reloaded extends Partial<AppliedPlan> {
  readonly diagnostics?: readonly { file: string; line: number; path: string; message: string }[];
}

export const reload = adminCommand<Reloaded>(
  () => ["POST", "/-/reload"],
  ({ changes = [], diagnostics, yielded_to: active, warning, new_warnings = [] }) =>
    diagnostics?.map(
      ({ file, line, path, message }) => `${file}:${line}: ${path && `${path}: `}${message}`,
    ) ?? [
      ...(changes.length === 0 ? ["nothing changed"] : changes.map(planLine)),
      ...new_warnings.map(formatDiagnostic),
      ...(active === undefined ? [] : [yieldLine(active)]),
      ...(warning === undefined ? [] : [`warning: ${warning}`]),
    ],
);

export const drain = adminCommand(
  (_, flags) => ["POST", flags["force"] === "true" ? "/-/lame-duck?force=1" : "/-/lame-duck"],
  () => ["entering lame duck mode: the server will close its clients gradually and then stop"],
);

export const kick = adminCommand<{ name: string }>(
  (id = "") => ["POST", `/-/kick?cid=${encodeURIComponent(id.replace(/^[a-z]id:/, ""))}`],
  ({ name }) => [`closed ${name}`],
);

export const logLevel = adminCommand<{ level: string; before?: string }>(
  (level) =>
    level === undefined
      ? ["GET", "/-/log-level"]
      : ["PUT", `/-/log-level?level=${encodeURIComponent(level)}`],
  ({ level, before }) => [before === undefined ? level : `${level} (was ${before})`],
);

export const yieldToStandby = adminCommand<{ active: string }>(
  (_, flags) => ["POST", flags["force"] === "true" ? "/-/yield?force=1" : "/-/yield"],
  ({ active }) => [`"${active}" is active`],
);

export const dismiss = adminCommand<Dismissal>(
  (name = "") => ["POST", `/-/dismiss?name=${encodeURIComponent(name)}`],
  ({ region, server, unreached }) => [
    `dismissed ${server === undefined ? `the region ${region}` : `${server}${region && ` of ${region}`}`}`,
    ...(unreached.length === 0
      ? []
      : [`${namesText(unreached)} did not respond; run this command again if the problem reappears`]),
  ],
);

/** Builds a command that sends one request and prints the response. It exits with 1 if the server refuses. */
function adminCommand<Body>(
  requestOf: (word: string | undefined, flags: Invocation["flags"]) => [method: string, path: string],
  linesOf: (body: Body) => string[],
) {
  return async (server: ServerClient, { words, flags }: Invocation, out: Out): Promise<number> => {
    server.requireAdmin();
    const [method, path] = requestOf(words[0], flags);
    const { status, body } = await server.request(path, { method, timeoutMillis: RESPONSE_MILLIS });
    const { error } = body as { error?: string };
    if (flags["json"] === "true") out.line(JSON.stringify(body));
    else if (error !== undefined) throw new Error(error);
    else out.lines(linesOf(body as Body), false);
    return status < 300 ? 0 : EXIT_REFUSED;
  };
}
