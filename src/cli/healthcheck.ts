// `isthmus healthcheck`: queries a health endpoint and exits with 0 or 1, for container health checks.

import type { Millis } from "../lib/clock.ts";
import type { Healthz } from "../monitoring-api/shapes/servers.ts";
import { CommandError, EXIT_REFUSED, type Invocation } from "./command.ts";
import type { Out } from "./output.ts";
import type { ServerClient } from "./server-client.ts";

/** Slightly less than the default timeout of container health checks. */
const TIMEOUT_SECONDS = 5;

const POLL_MILLIS: Millis = 200;

/** Exits with 0 if /healthz, or /livez with a flag, returns status 200; else with 1. With --ready it repeats
 *  /readyz until the time limit, also while the server cannot be reached. It asks for the present state: an
 *  upgrade must not rely on a server that was ready once. */
export async function healthcheck(server: ServerClient, { flags }: Invocation, out: Out): Promise<number> {
  const path = flags["live"] === "true" ? "/livez" : flags["ready"] === "true" ? "/readyz" : "/healthz";
  const timeoutMillis = Number(flags["timeout"] ?? TIMEOUT_SECONDS) * 1_000;
  const [query, waitMillis] = path === "/readyz" ? ["?now=1", timeoutMillis] : ["", 0];
  const until = performance.now() + waitMillis;
  const ask = () => server.request(path + query, { timeoutMillis }).catch((error: Error) => error);
  let answer = await ask();
  while ((answer instanceof Error || answer.status !== 200) && performance.now() < until) {
    await Bun.sleep(POLL_MILLIS);
    answer = await ask();
  }
  // Docker reserves the exit code 2.
  if (answer instanceof Error) throw new CommandError(answer.message, EXIT_REFUSED);
  const { status, body } = answer;
  const { status: word = "unavailable", error } = body as Partial<Healthz>;
  if (flags["json"] === "true") out.line(JSON.stringify({ path, http_status: status, ...(body as object) }));
  else out.lines([error === undefined ? word : `${word}: ${error}`], false);
  return status === 200 ? 0 : EXIT_REFUSED;
}
