// `isthmus healthcheck`: queries a health endpoint and exits with 0 or 1, for container health checks.

import type { Healthz } from "../monitoring-api/shapes/servers.ts";
import { CommandError, EXIT_REFUSED, type Invocation } from "./command.ts";
import type { Out } from "./output.ts";
import type { ServerClient } from "./server-client.ts";

/** Slightly less than the default timeout of container health checks. */
const TIMEOUT_SECONDS = 5;

/** Exits with 0 if /healthz, or /readyz or /livez with a flag, returns status 200; else with 1. */
export async function healthcheck(server: ServerClient, { flags }: Invocation, out: Out): Promise<number> {
  const path = flags["live"] === "true" ? "/livez" : flags["ready"] === "true" ? "/readyz" : "/healthz";
  const seconds = Number(flags["timeout"] ?? TIMEOUT_SECONDS);
  try {
    const { status, body } = await server.request(path, { timeoutMillis: seconds * 1_000 });
    const { status: word = "unavailable", error } = body as Partial<Healthz>;
    if (flags["json"] === "true")
      out.line(JSON.stringify({ path, http_status: status, ...(body as object) }));
    else out.line(error === undefined ? word : `${word}: ${error}`);
    return status === 200 ? 0 : EXIT_REFUSED;
  } catch (error) {
    // Docker reserves the exit code 2.
    throw new CommandError((error as Error).message, EXIT_REFUSED);
  }
}
