// Identifies the server that counted the traffic. If it is a standby, the active server is named too.

import { printable } from "../../../lib/printable.ts";
import type { AnyCore } from "../../../server/any-core.ts";
import type { CountingServer } from "../../api/shapes/trafficz.ts";

export function countingServerOf({ options, pair }: AnyCore): CountingServer {
  const active = pair?.status.active ?? "";
  return {
    server_name: options.client.serverName,
    ...(active === "" || active === options.gateway?.identity.gateway ? {} : { active: printable(active) }),
  };
}
