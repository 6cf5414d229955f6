// The servers among which Isthmus runs, and how a seed varies them.

import type { Draw } from "../../draw.ts";
import { SUBJECT_FLAGS } from "../../feature-flags.ts";

export const DEPLOYMENTS = ["box", "hub", "spoke", "cluster", "sidecars"] as const;
export type Deployment = (typeof DEPLOYMENTS)[number];

/** The accounts of the applications. An account imports only from those before it. */
export const ACCOUNTS = ["A", "B", "C"] as const;
export const SYSTEM_ACCOUNT = "SYS";
export const ALL_ACCOUNTS = [SYSTEM_ACCOUNT, ...ACCOUNTS];

/** One server, or a cluster of two with the same configuration. */
export interface Site {
  readonly name: string;
  /** Isthmus runs here, or a nats-server in the control. */
  readonly isTested?: boolean;
  readonly isSidecar?: boolean;
  readonly isCluster?: boolean;
  /** The site at the other end of its gateway connections. */
  readonly gateway?: string;
  /** The site that it dials as a leaf node, with a connection for each account. */
  readonly hub?: string;
  /** Whether it also dials the hub in the system account. */
  readonly sharesSystemAccount?: boolean;
  /** The server that holds the site's streams. Without it, the site runs no JetStream. */
  readonly store?: string;
  readonly domain?: string;
  /** Whether its accounts may use JetStream although the site has no store. */
  readonly allowsJetStream?: boolean;
  readonly hasOperator?: boolean;
  /** The feature flags that are turned on at its servers. */
  readonly featureFlags?: readonly string[];
  /** Whether its clients ask not to receive their own messages. */
  readonly noEcho?: boolean;
}

/** Draws the sites of a deployment, in the order in which they start. */
export function drawSites(draw: Draw, deployment: Deployment): Site[] {
  const hasOperator = draw.chance(30);
  const edge = (name: string, hub: string, hasStore: boolean): Site => ({
    name,
    hub,
    sharesSystemAccount: draw.chance(50),
    hasOperator: hasOperator && draw.chance(50),
    ...(hasStore && { store: name, domain: name }),
  });
  const plainEdges = (hub: string): Site[] => (draw.chance(50) ? [edge("plain", hub, false)] : []);
  const region = (name: string): Site => ({ name, store: name, domain: name, hasOperator });
  const tested = { name: deployment, isTested: true, hasOperator };
  switch (deployment) {
    case "box":
    case "cluster": {
      const both = { hasOperator, ...(draw.chance(60) && { domain: "west" }) };
      // With a gateway, JetStream runs only as a cluster.
      const west = { name: "west", isCluster: true, store: draw.of(["west1", "west2"]), gateway: "box" };
      const box = {
        name: "box",
        isCluster: deployment === "cluster",
        gateway: "west",
        allowsJetStream: true,
      };
      const edges = [edge("edge", "box", true), ...plainEdges("box")];
      return [{ ...west, ...both }, { ...tested, ...box, ...both }, ...edges];
    }
    case "hub": {
      const edges = [edge("edge", "hub", true), edge("depot", "hub", true), ...plainEdges("hub")];
      return [{ ...tested, allowsJetStream: draw.chance(30) }, ...edges];
    }
    case "spoke": {
      // A spoke that shares the hub's domain and system account extends the hub's JetStream.
      const link = draw.chance(25)
        ? { domain: "west", sharesSystemAccount: true, allowsJetStream: true }
        : { sharesSystemAccount: draw.chance(50), allowsJetStream: draw.chance(30) };
      return [region("west"), { ...tested, hub: "west", ...link }, edge("edge", "spoke", true)];
    }
    case "sidecars": {
      const sidecar = (hub: string, other: string): Site => {
        return { name: `${hub}/1`, isTested: true, isSidecar: true, hub, gateway: `${other}/1` };
      };
      return [region("east"), region("west"), sidecar("east", "west"), sidecar("west", "east")];
    }
  }
}

/** Turns on some of the flags that change subjects. Each JetStream has its own, as during an upgrade. */
export function drawFeatureFlags(draw: Draw, sites: readonly Site[]): Site[] {
  return sites.map((site) =>
    site.store ? { ...site, featureFlags: SUBJECT_FLAGS.filter(() => draw.chance(50)) } : site,
  );
}

/** The names of the servers that accept clients, which a sidecar does not. */
export function serversOf({ name, isCluster, isSidecar }: Site): string[] {
  if (isSidecar) return [];
  return isCluster ? [`${name}1`, `${name}2`] : [name];
}

export function siteOf(sites: readonly Site[], server: string): Site {
  return sites.find((site) => serversOf(site).includes(server))!;
}

/** The site and the one behind its gateway. Both need the same imports and mappings. */
export function superClusterOf(site: Site): string[] {
  return site.gateway === undefined ? [site.name] : [site.name, site.gateway].sort();
}

/** Whether clients of `site` reach the JetStream of `home` without naming a domain. */
export function sharesJetStream(site: Site, home: Site): boolean {
  const extendsHub = site.hub === home.name && site.domain === home.domain;
  return site === home || site.gateway === home.name || extendsHub;
}

/** A name that is equal for all sites whose system accounts are connected. */
export function systemNetworkOf(sites: readonly Site[], site: Site): string {
  if (!site.sharesSystemAccount) return superClusterOf(site).join();
  return systemNetworkOf(sites, sites.find(({ name }) => name === site.hub)!);
}
