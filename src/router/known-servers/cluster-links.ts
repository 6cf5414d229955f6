// Knows which regions and servers each other box of the cluster reaches, and keeps its status report.
// Readiness uses this to tell a fault of this box from an outage that all boxes share, and a drain to find a
// box that could take over.

import type { Millis } from "../../lib/clock.ts";
import { hash6 } from "../../lib/digest.ts";
import { regionOf } from "../../lib/region-name.ts";
import type { Report } from "../../protocol/report.ts";
import { type LinksReport, peersLines, peerText } from "../../protocol/route-peers.ts";
import type { GatewayState } from "../peers/reached-regions.ts";
import { dialedGateways } from "../peers/region-states.ts";
import type { Routes } from "../peers/routes.ts";
import type { RouteSession } from "../route/session.ts";
import { ownNameOf } from "./server-state.ts";

/** Stands for this cluster where a region is expected. No region has this name. */
export const OWN_CLUSTER = "";

/** A box repeats its status report this often, so that a frozen box does not look healthy until its route
 *  times out. A report is disregarded once several repetitions have failed to arrive. */
export const REPEAT_REPORT_MILLIS: Millis = 4_000;
const STALE_REPORT_MILLIS: Millis = 15_000;

interface Cluster {
  readonly options: { readonly client: { readonly serverId: string } };
  readonly gateways: GatewayState | null;
  readonly routes: Pick<Routes, "servers" | "hasPool">;
  now(): Millis;
}

export class ClusterLinks {
  /** The latest report that each route has delivered, and the latest line that it has been sent. */
  readonly #received = new WeakMap<RouteSession, LinksReport>();
  readonly #sent = new WeakMap<RouteSession, string>();
  readonly #statuses = new WeakMap<RouteSession, { readonly report: Report; readonly at: Millis }>();
  /** Counts the reasons why this box may stop soon: lame duck mode, and each drain that is being checked. */
  #leaving = 0;

  constructor(private readonly core: Cluster) {}

  received(route: RouteSession, report: LinksReport): void {
    this.#received.set(route, report);
  }

  /** Returns undefined for a nats-server, and for a box whose first report has not arrived yet. */
  reportOf(route: RouteSession): LinksReport | undefined {
    return this.#received.get(route);
  }

  statusReceived(route: RouteSession, report: Report): void {
    if (route.peer.isIsthmus) this.#statuses.set(route, { report, at: this.core.now() });
  }

  /** Returns undefined for a nats-server, and for a box that has sent no recent status report. */
  statusOf(route: RouteSession): Report | undefined {
    const last = this.#statuses.get(route);
    return last !== undefined && this.core.now() - last.at < STALE_REPORT_MILLIS ? last.report : undefined;
  }

  /** Sends our report to each box that does not have it yet. A nats-server would misread the line as a change
   *  of permissions. */
  share(): void {
    const routes = this.core.routes.servers.filter(({ peer }) => peer.isIsthmus);
    if (routes.length === 0) return;
    const links = { up: [...this.#own.keys()].sort(), leaving: this.#leaving > 0 };
    const servers = this.core.routes.servers.map(
      ({ peer }) => [peerText(peer.serverId), ownNameOf(peer)] as const,
    );
    const line = peersLines(this.core.options.client.serverId, { links, routes: servers });
    for (const route of routes) {
      if (this.#sent.get(route) !== line) route.egress.text(line);
      this.#sent.set(route, line);
    }
  }

  /** Tells the other boxes at once not to count on this one. Returns a function that takes that back. */
  announceLeaving(): () => void {
    this.#leaving++;
    this.share();
    return () => {
      this.#leaving--;
      this.share();
    };
  }

  /** Whether the report has a link to this region, or within OWN_CLUSTER, that this box lacks. */
  isBehind({ up }: LinksReport, region: string): boolean {
    const [own, prefix] = [this.#own, hash6(region)];
    return up.some((key) => key.startsWith(prefix) && !own.has(key));
  }

  /** Names a link of this box that the report lacks, or returns undefined if it has them all. */
  lackedBy({ up }: LinksReport): string | undefined {
    const theirs = new Set(up);
    return [...this.#own].find(([key]) => !theirs.has(key))?.[1];
  }

  /** Describes each link of this box by its key in a report. The box lists itself too, so that all boxes of
   *  a healthy cluster have the same keys. */
  get #own(): Map<string, string> {
    const { options, gateways, routes } = this.core;
    const own = new Map<string, string>();
    for (const name of gateways === null ? [] : dialedGateways(gateways))
      own.set(hash6(regionOf(name)) + hash6(name), `region ${name}`);
    own.set(hash6(OWN_CLUSTER) + hash6(options.client.serverId), "this server");
    for (const { peer } of routes.servers.filter((route) => routes.hasPool(route.peer.serverId)))
      own.set(hash6(OWN_CLUSTER) + hash6(peer.serverId), `"${peer.serverName}"`);
    return own;
  }
}
