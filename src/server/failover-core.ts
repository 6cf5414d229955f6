// Adapts a router's core to the interface that the sidecar's failover (router/sidecar/failover) needs.

import type { Clients } from "../router/peers/clients.ts";
import type { Gateways } from "../router/peers/gateways.ts";
import type { Leafs } from "../router/peers/leafs.ts";
import type { RulesDigest } from "../router/peers/rules-digest.ts";
import type { ClashWatch } from "../router/sidecar/clashes/clash-watch.ts";
import type { FailoverCore } from "../router/sidecar/failover/failover.ts";
import type { Inspector } from "../router/sidecar/inspector/inspector.ts";
import type { CoreOptions, Environment } from "./options.ts";

interface Dependencies extends Pick<FailoverCore, "now" | "random" | "replyKeys"> {
  readonly options: CoreOptions;
  readonly environment: Environment;
  readonly clashWatch: ClashWatch;
  readonly inspector: Inspector;
  readonly clients: Clients;
  readonly rulesDigest: RulesDigest;
  /** It is null without gateways. Such a server never fails over, and only needs the MAC key
   *  `Failover.key`. */
  readonly gateways: Gateways | null;
  readonly leafs: Leafs | null;
}

/** The returned functions read the core on each call, because a reload replaces its options and may add leaf
 *  nodes. */
export function failoverCoreOf(core: Dependencies): FailoverCore {
  return {
    now: () => core.now(),
    random: core.random,
    replyKeys: core.replyKeys,
    log: core.environment.log,
    wakeIn: (millis) => core.environment.wakeIn?.(millis),
    readUntil: () => core.environment.readUntil?.() ?? core.now(),
    name: core.options.gateway?.identity.gateway ?? "",
    isClustered: () => core.options.route != null,
    rulesDigest: () => core.rulesDigest.of(core.gateways!.options),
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
  };
}
