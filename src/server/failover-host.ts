// Gives src/failover what it needs of the server.

import type { FailoverHost } from "../failover/failover.ts";
import type { Core } from "./core.ts";

/** The parts of the core are looked up at each call: a reload replaces options, and may add leaf nodes. */
export function failoverHostOf(core: Core): FailoverHost {
  return {
    core,
    log: core.world.log,
    wakeIn: (millis) => core.world.wakeIn?.(millis),
    name: core.options.gateway?.identity.gateway ?? "",
    isClustered: () => core.options.route != null,
    downstream: () => [
      ...core.clients.all,
      ...[...(core.leafs?.all ?? [])].filter((leaf) => !leaf.solicited),
    ],
    clashes: core.clashWatch,
    login: () => {
      const { serverName = "", cluster = "", loginCluster = cluster } = core.options.leaf?.identity ?? {};
      return { name: serverName, cluster: loginCluster };
    },
    hubRemotes: () => core.leafs?.remotes ?? null,
    awaitsImports: (session, now) => core.inspector.isAwaited(session, now),
    inbounds: () => core.inbounds,
    outbounds: () => core.outbounds,
    configuredGateways: () => core.gateways!.options.remotes.map(({ name }) => name),
    dialedGateways: () => [...core.gateways!.remotes.all.keys()],
    wantsMessages: (outbound) => core.gateways!.regions.wantsMessages(outbound),
    regionHashes: (account) => core.gateways!.regions.hashesOf(account),
    responsesDueUntil: () => core.forwarder.replyRouter.responsesDueUntil,
  };
}
