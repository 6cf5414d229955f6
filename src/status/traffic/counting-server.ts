// Names the server that has counted traffic, and the others of its region whose traffic it does not see.

import { printable } from "../../lib/printable.ts";
import type { CountingServer } from "../../monitoring-api/shapes/trafficz.ts";
import type { Core } from "../../server/core.ts";
import { otherTunnels } from "../tunnel-status.ts";

export function countingServerOf({ options, pair, tunnel }: Core): CountingServer {
  const active = pair?.status.active ?? "";
  return {
    server_name: options.client.serverName,
    ...(active === "" || active === options.gateway?.identity.gateway ? {} : { active: printable(active) }),
    ...(tunnel === null ? {} : { other_tunnels: otherTunnels(tunnel).map(([name]) => printable(name)) }),
  };
}
