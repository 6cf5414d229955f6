// `isthmus healthcheck`: queries a health endpoint and exits with 0 or 1, as container runtimes expect.

import type { Millis } from "../lib/clock.ts";
import type { Healthz } from "../monitoring/api/shapes/servers.ts";
import { AbsentTunnelError } from "./absent-tunnels.ts";
import { CommandError, EXIT_REFUSED, type Invocation } from "./command.ts";
import type { Out } from "./output.ts";
import { ServerClient } from "./server-client.ts";

/** The default of --timeout. It is below the 30 seconds that Docker allows a health check by default. */
const TIMEOUT_SECONDS = 5;

const POLL_MILLIS: Millis = 200;

const IN_BYPASS = { status: 200, body: { status: "bypass" } };

/** Exits with 0 if /healthz (or /livez, with --live) returns status 200, and with 1 otherwise. A tunnel that
 *  waits in bypass counts as live, because its nats-server starts only after this check has passed. With
 *  --ready, it polls /readyz until that succeeds or the time is up, even while the server is unreachable. The
 *  query `now=1` asks whether the server is ready right now. For an upgrade, it is not enough that the server
 *  was ready earlier. */
export async function healthcheck({ flags }: Invocation, out: Out): Promise<number> {
  const path = flags["live"] === "true" ? "/livez" : flags["ready"] === "true" ? "/readyz" : "/healthz";
  const timeoutMillis = Number(flags["timeout"] ?? TIMEOUT_SECONDS) * 1_000;
  const readyQuery = flags["any-rules"] === "true" ? "?now=1&any_rules=1" : "?now=1";
  const [query, waitMillis] = path === "/readyz" ? [readyQuery, timeoutMillis] : ["", 0];
  const until = performance.now() + waitMillis;
  const ask = () =>
    ServerClient.find(flags)
      .then((server) => server.request(path + query, { timeoutMillis }))
      .catch((error: Error) => (path === "/livez" && isWaitingInBypass(error) ? IN_BYPASS : error));
  let response = await ask();
  while ((response instanceof Error || response.status !== 200) && performance.now() < until) {
    await Bun.sleep(POLL_MILLIS);
    response = await ask();
  }
  // Other commands exit with 2 if the server is unreachable. This command exits with 1, because Docker
  // reserves the exit code 2 of a health check.
  if (response instanceof Error) throw new CommandError(response.message, EXIT_REFUSED);
  const { status, body } = response;
  const { status: word = "unavailable", error } = body as Partial<Healthz>;
  if (flags["json"] === "true") out.line(JSON.stringify({ path, http_status: status, ...(body as object) }));
  else out.lines([error === undefined ? word : `${word}: ${error}`], false);
  return status === 200 ? 0 : EXIT_REFUSED;
}

function isWaitingInBypass(error: Error): boolean {
  return error instanceof AbsentTunnelError && error.problems.every(({ kind }) => kind === "bypass");
}
