// Lets a simulated server look for lost messages, as src/appliance does.

import { Incidents } from "../../src/monitoring/status/incidents/incidents.ts";
import type { AnyCore } from "../../src/server/any-core.ts";
import type { SimulatedServer } from "./server.ts";

/** Until the server's process ends. */
export function watchLosses({ core, process }: SimulatedServer<AnyCore>): Incidents {
  const incidents = new Incidents(core);
  const check = (): void => {
    incidents.check();
    process.after(1_000, check);
  };
  process.after(1_000, check);
  return incidents;
}
