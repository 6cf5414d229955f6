// The figures of /varz and /metrics that only a router has. A tunnel shows them as 0, because tools expect
// nats-server's fields.

import type { AnyCore } from "../../server/any-core.ts";
import { linkedLeafs } from "./connection.ts";
import { countSubscriptions } from "./subsz.ts";

export function routerCounts(core: AnyCore) {
  if (core.isTunnel)
    return { clients: 0, leafs: 0, routes: 0, servers: 0, subscriptions: 0, fastMessages: 0 };
  return {
    clients: core.clients.all.size,
    leafs: linkedLeafs(core).length,
    routes: core.routes.ready.length,
    /** The other servers of the cluster. */
    servers: core.routes.servers.length,
    subscriptions: countSubscriptions(core, ""),
    fastMessages: core.fastPath?.messages ?? 0,
  };
}

export type RouterCounts = ReturnType<typeof routerCounts>;
