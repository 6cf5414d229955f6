// Leaf node options of a simulated appliance: its listener and its remotes.

import type { CompressionMode } from "../../src/router/inter-server/compression.ts";
import type { LeafOptions, LeafRemoteOptions } from "../../src/router/leaf/options.ts";
import { PLAIN_LINK } from "../../src/wan/options.ts";
import { DEFAULT_TRAFFIC_CLASS, type LinkOptions } from "../../src/wan/queueing/options.ts";
import { DEFAULT_LEAF, DEFAULT_LEAF_LISTEN, DEFAULT_LEAF_REMOTE } from "../support/default-options.ts";
import type { LinkPlan } from "./plan.ts";
import { LEAF_PORT } from "./server.ts";

/** Subjects of the workload in traffic classes of their own. Messages wait for however long, so that each
 *  loss is one of a fault. */
export const SIMULATED_LINK: LinkOptions = {
  ...DEFAULT_LEAF.limits.link,
  trafficClasses: [
    { ...DEFAULT_TRAFFIC_CLASS, name: "first", subjects: ["a.*", "_INBOX.>"], priority: 1 },
    { ...DEFAULT_TRAFFIC_CLASS, name: "last", subjects: ["b.x", "c"], priority: -1 },
    DEFAULT_TRAFFIC_CLASS,
  ],
};

export interface ApplianceLeafOptions {
  /** The leaf node links in which it takes part, at either end. */
  readonly links: readonly LinkPlan[];
  readonly compression: CompressionMode;
  readonly pingMillis: number;
  readonly reconnectMillis: number;
}

export interface ApplianceIdentity {
  readonly serverId: string;
  readonly serverName: string;
  readonly version: string;
  readonly cluster: string;
  readonly maxPayload: number;
}

/** The options of `place`; null if it has no links. */
export function leafOptions(
  place: string,
  { links, compression: mode, pingMillis, reconnectMillis }: ApplianceLeafOptions,
  identity: ApplianceIdentity,
  pendingMax: number,
): LeafOptions | null {
  if (links.length === 0) return null;
  const compression = { ...DEFAULT_LEAF_LISTEN.compression, mode };
  const remotes: LeafRemoteOptions[] = [];
  for (const link of links) {
    if (dialerOf(link) !== place) continue;
    for (const account of link.accounts) {
      const index = remotes.length;
      remotes.push({ ...remote(link, account, index), reconnectMillis, compression });
    }
  }
  const listen = {
    ...DEFAULT_LEAF_LISTEN,
    host: place,
    port: LEAF_PORT,
    urls: [`${place}:${LEAF_PORT}`],
    compression,
  };
  return {
    ...DEFAULT_LEAF,
    identity,
    limits: { ...DEFAULT_LEAF.limits, pingMillis, pendingMax, link: SIMULATED_LINK },
    resumable: PLAIN_LINK,
    listen: links.some((link) => dialerOf(link) !== place) ? listen : null,
    remotes,
    clusterHasNoImports: true,
  };
}

function dialerOf({ spoke, hub, dialer }: LinkPlan): string {
  return dialer === "hub" ? hub : spoke;
}

/** The user name at the peer equals the account name. */
function remote(
  { spoke, hub, dialer, isolated }: LinkPlan,
  account: string,
  index: number,
): LeafRemoteOptions {
  const host = dialer === "hub" ? spoke : hub;
  return {
    ...DEFAULT_LEAF_REMOTE,
    index,
    urls: [{ scheme: "nats", host, port: LEAF_PORT, path: "", user: account, password: account }],
    account,
    hub: dialer === "hub",
    isolate: isolated === "dialer",
    requestIsolation: isolated === "acceptor",
  };
}
