// Runs Isthmus in the test's process, where it starts in a tenth of the time.

import { IsthmusServer } from "../../../src/appliance/appliance.ts";
import { loadConfiguration } from "../../../src/config/load.ts";

/** Throws a ConfigurationError if the file is refused. */
export async function startInProcess(file: string, logFile: string): Promise<IsthmusServer> {
  const load = () => loadConfiguration(file, { environment: {}, overrides: { logFile } });
  const server = new IsthmusServer(load(), async () => load());
  await server.start();
  return server;
}
