// Boxes in virtual time, with a route between them and a region "B" of nats-servers.

import type { Running } from "../../../src/config/running.ts";
import { Lasting } from "../../../src/lib/lasting.ts";
import type { Statusz } from "../../../src/monitoring/api/shapes/statusz.ts";
import { findingsOf } from "../../../src/monitoring/api/status.ts";
import { statusz } from "../../../src/monitoring/endpoints/statusz.ts";
import { Incidents } from "../../../src/monitoring/status/incidents/incidents.ts";
import { keyOfEntry } from "../../../src/monitoring/status/problems/all-regions.ts";
import { problemsOfServer } from "../../../src/monitoring/status/problems/problems.ts";
import { ReportSender } from "../../../src/monitoring/status/problems/report-sender.ts";
import type { GatewayOutbound } from "../../../src/router/gateway/outbound.ts";
import type { RouteRemote } from "../../../src/router/route/remotes.ts";
import type { RouteSession } from "../../../src/router/route/session.ts";
import { RUNNING } from "../../monitoring/support.ts";
import { DEFAULT_ROUTE } from "../../support/default-options.ts";
import type { Peer } from "../../support/peer.ts";
import { infoOf, TestServer, type TestServerOptions, url } from "../../support/test-server.ts";

export class Box extends TestServer {
  readonly #lasting = new Lasting();
  readonly #incidents = new Incidents(this.core).log;
  readonly #sender = new ReportSender(this.core, this.#incidents);
  running: Running = RUNNING;
  sendsReports = true;
  /** The kinds of all problems that any second has shown. */
  readonly everReported = new Set<string>();
  #routes: { other: Box; here: Peer<RouteSession>; there: Peer<RouteSession> }[] = [];
  #outbound: Peer<GatewayOutbound> | null = null;

  constructor(
    readonly name = "gw-1",
    options: TestServerOptions = {},
  ) {
    const names = { serverId: `N${name}`, serverName: name };
    const route = { identity: { ...DEFAULT_ROUTE.identity, ...names, host: name }, ...options.route };
    super({ ...options, client: { ...names, ...options.client }, route });
  }

  get status(): Statusz {
    const { core } = this;
    return statusz({ core, lasting: this.#lasting, incidents: this.#incidents, running: () => this.running });
  }

  /** The problems and notices that this box has found itself. */
  get ownProblems() {
    return problemsOfServer({ core: this.core, running: () => this.running });
  }

  /** Each problem as `kind: reason`. */
  get problems(): string[] {
    return this.status.problems.map(({ kind, reason }) => `${kind}: ${reason}`);
  }

  /** A region's servers as `name state`. */
  serversOf(region: string): string[] {
    const { servers = [] } = this.status.regions.find(({ name }) => name === region)!;
    return servers.map(({ name, state }) => `${name} ${state}`);
  }

  /** Opens a route to another box, which carries only their lists and reports. Returns this end of it. */
  join(other: Box, info: object = {}, remote: RouteRemote | null = null): Peer<RouteSession> {
    const infoOf = ({ name }: Box) => ({
      isthmus: true,
      gateway_url: `${name}:7222`,
      ip: `nats-route://${name}`,
      ...info,
    });
    const [here, there] = [
      this.route(other.name, infoOf(other), remote),
      other.route(this.name, infoOf(this)),
    ];
    this.#routes.push({ other, here, there });
    other.#routes.push({ other: this, here: there, there: here });
    // route() has discarded the first list of regions.
    for (const { core } of [this, other]) core.gateways?.regions.changed();
    return here;
  }

  /** Lets time pass here and at the joined boxes. */
  pass(seconds: number): void {
    this.#routes = this.#routes.filter(({ here }) => here.ended === null);
    const boxes = [this, ...this.#routes.map(({ other }) => other)];
    for (let i = 0; i < seconds; i++) {
      for (const box of boxes) box.wait(1_000);
      for (const box of boxes) if (box.sendsReports) box.#sender.send(() => box.ownProblems);
      for (const box of boxes) box.#relay();
      for (const box of boxes) box.#check();
    }
  }

  #relay(): void {
    for (const { here, there } of this.#routes) {
      const lines = here.received().filter((line) => /"isthmus_(peers|regions|report)"/.test(line));
      if (lines.length > 0 && there.ended === null) there.send(...lines);
    }
  }

  #check(): void {
    const { status } = this;
    for (const { kind } of status.problems) this.everReported.add(kind);
    if (this.now % 5_000 !== 0) return;
    this.#lasting.check(
      findingsOf(status).map((entry) => [keyOfEntry(entry), entry]),
      this.now,
    );
  }

  /** Dials B, whose server lists these hosts. */
  dialB(hosts: readonly string[], info: object = {}): Peer<GatewayOutbound> {
    this.#outbound = this.outbound("B", { ...listOf(hosts), ...info });
    return this.#outbound;
  }

  /** The dialed server of B sends a new list. */
  listB(...hosts: string[]): void {
    this.#outbound!.send(infoOf("B", listOf(hosts)));
  }

  /** A server of B connects. It advertises `<name>.b`, unless `info` says otherwise. */
  fromB(name: string, info: object = {}) {
    return this.inbound("B", {
      server_id: `N${name}`,
      server_name: name,
      gateway_url: `${name}.b:7222`,
      ...info,
    });
  }

  /** An edge server connects from this address, and logs in to ACC unless `connect` says otherwise. */
  edge(name: string, ip = "10.0.0.7", connect: object = {}) {
    this.ip = ip;
    return this.spoke(name, { user: "a", pass: "a", ...connect });
  }
}

export const NO_ROUTE =
  "server cut off: not connected to gw-2 of this cluster: Client Closed; so no messages arrive from";

export const WITH_B = { gateway: { remotes: [{ name: "B", urls: [url("lb.b")] }] } };

function listOf(hosts: readonly string[]): object {
  return { gateway_urls: hosts.map((host) => `${host}:7222`) };
}
