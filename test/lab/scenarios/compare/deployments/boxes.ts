// A cluster of two boxes whose route crosses the slow link. Each box has an edge server in its own network,
// with its own JetStream domain. The control has nats-servers with the same settings in place of the boxes.
//
//   south ── leaf nodes ──▶ east ◀══ route ══▶ west ◀── leaf nodes ── coast

import { join } from "node:path";
import { Authority } from "../../../certificates.ts";
import { commandFor, type JsonObject, type Member } from "../../../member.ts";
import { leafsLinked } from "../../../monitoring/leafz.ts";
import { routesLinked } from "../../../monitoring/routez.ts";
import { freePorts } from "../../../ports.ts";
import { World } from "../../../topology/world.ts";
import { EDGE_OF, type PlannedFault, TENANTS } from "../plan.ts";
import {
  accountKeys,
  backlogLimitOf,
  type Deployment,
  remotesTo,
  type Setting,
  STEP_MILLIS,
  settleAll,
  timersOf,
} from "./deployment.ts";

export class BoxClusterDeployment implements Deployment {
  readonly world = new World();
  readonly metaGroups = [];

  constructor(readonly setting: Setting) {
    const { plan, sites, isthmus } = setting;
    const authority = plan.hasTls ? new Authority(this.world.dir, "boxes") : null;
    const boxes = Object.entries(EDGE_OF).map(([region, edge]) => ({ region, edge, ports: freePorts() }));
    const routes = boxes.map(({ region, ports }) => `nats-route://${sites[region]!.hostName}:${ports.route}`);
    const add = (
      region: string,
      command: readonly string[] | null,
      keys: JsonObject,
      ports = freePorts(),
    ) => {
      const kind = command === null ? "2.15" : "isthmus";
      const server = this.world.add(`${region}-1`, kind, { ...timersOf(plan), ...keys }, ports);
      server.command = [...sites[region]!.enter, ...(command ?? commandFor("2.15"))];
    };
    for (const { region, edge, ports } of boxes) {
      const { hostName, listenHost } = sites[region]!;
      const security = authority === null ? {} : { tls: authority.tls(region, { names: `DNS:${hostName}` }) };
      const addresses = { listen: `${listenHost}:${ports.route}`, advertise: `${hostName}:${ports.route}` };
      const keys = {
        ...accountKeys({}),
        ...(isthmus === null ? {} : backlogLimitOf(plan)),
        cluster: { name: "boxes", ...addresses, routes, ...security },
        leafnodes: { listen: `${listenHost}:${ports.leaf}`, no_advertise: true, ...security },
      };
      add(region, isthmus, keys, ports);
      add(edge, null, {
        ...accountKeys(),
        jetstream: { domain: edge, store_dir: join(this.world.dir, `${edge}.store`) },
        leafnodes: { remotes: remotesTo(`${hostName}:${ports.leaf}`, security) },
      });
    }
  }

  servers(region: string): Member[] {
    return [this.world.member(`${region}-1`)];
  }

  processes(region: string): Member[] {
    return this.servers(region);
  }

  domainOf(region: string): string {
    return region;
  }

  async start(): Promise<void> {
    for (const regions of [Object.keys(EDGE_OF), Object.values(EDGE_OF)])
      await settleAll(regions.map((region) => this.servers(region)[0]!.start()));
  }

  async linked(): Promise<void> {
    const boxes = Object.keys(EDGE_OF).flatMap((region) => this.servers(region));
    await routesLinked(boxes, STEP_MILLIS);
    for (const [region, edge] of Object.entries(EDGE_OF))
      for (const account of TENANTS) {
        const [solicitors, acceptors] = [this.servers(edge), this.servers(region)];
        await leafsLinked({ solicitors, acceptors, account, links: 1 }, STEP_MILLIS);
      }
  }

  async targetsOf({ region }: PlannedFault): Promise<Member[]> {
    await this.linked();
    return this.servers(region);
  }
}
