// Gives sidecar/failover what it needs of the server.

import type { Forwarder } from "../routing/forward.ts";
import type { FailoverHost } from "../sidecar/failover/failover.ts";
import type { ClashWatch } from "./clash-watch.ts";
import type { Clients } from "./clients.ts";
import type { Gateways } from "./gateways/gateways.ts";
import type { Inspector } from "./leafs/inspector.ts";
import type { Leafs } from "./leafs/leafs.ts";
import type { CoreOptions, Environment } from "./options.ts";

interface Parts {
  readonly options: CoreOptions;
  readonly world: Environment;
  readonly forwarder: Forwarder;
  readonly clashWatch: ClashWatch;
  readonly inspector: Inspector;
  readonly clients: Clients;
  /** Without gateways, only the key of the failover is used. */
  readonly gateways: Gateways | null;
  readonly leafs: Leafs | null;
}

/** The parts are looked up at each call: a reload replaces options, and may add leaf nodes. */
export function failoverHostOf(core: Parts & FailoverHost["core"]): FailoverHost {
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
    accountsWithoutRemote: () => {
      const faulty = (core.options.credentialsFiles ?? []).filter(({ fault }) => fault !== null);
      if (faulty.length === 0) return [];
      const accounts = new Set(faulty.flatMap(({ account }) => account ?? []));
      for (const { options } of core.leafs?.remotes.ofAccounts ?? []) accounts.delete(options.account);
      return [...accounts];
    },
    awaitsImports: (session, now) => core.inspector.isAwaited(session, now),
    inbounds: () => core.gateways!.inbounds,
    outbounds: () => core.gateways!.outbounds,
    configuredGateways: () => core.gateways!.options.remotes.map(({ name }) => name),
    dialedGateways: () => [...core.gateways!.remotes.all.keys()],
    wantsMessages: (outbound) => core.gateways!.regions.wantsMessages(outbound),
    regionHashes: (account) => core.gateways!.regions.hashesOf(account),
    responsesDueUntil: () => core.forwarder.replyRouter.responsesDueUntil,
  };
}
