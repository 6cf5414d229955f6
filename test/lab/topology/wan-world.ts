// Two regions with a packet network and TLS between them. Each cluster is one nats-server.
//
//   EAST ── leaf node ── east ══ gateways ══ west ── leaf node ── WEST
//   EAST ═══════════════════════ gateways ═══════════════════════ WEST     without sidecars

import { Authority, whyNoCertificates } from "../certificates.ts";
import { type JsonObject, whyAbsent } from "../member.ts";
import type { NatsLine } from "../tools/nats-server.ts";
import { Flow, type FlowOptions } from "../traffic/flow.ts";
import { type Site, Wan, whyNoWan } from "../wan/wan.ts";
import type { ClusterSpec, Description } from "./description.ts";
import { World } from "./world.ts";

export const NATS: NatsLine = "2.15";
const ACCOUNT = "APP";

export type Sites = Readonly<Record<"east" | "west", Site>>;

export interface WanLayout {
  /** 100 if absent. */
  readonly roundTripMillis?: number;
  /** False: the nats-servers have the gateways. */
  readonly hasSidecars?: boolean;
  /** False: the gateways have no TLS. */
  readonly hasTls?: boolean;
  /** `gateway.link` of the sidecars. */
  readonly link?: JsonObject;
  /** Runs before any server starts, for faults and system settings that are there from the beginning. */
  readonly prepare?: (sites: Sites) => unknown;
  /** Replaces the topology. `tls` returns a tls block for a server of a site; `dir` is the world's folder. */
  readonly describe?: (sites: Sites, tls: (site: Site) => JsonObject, dir: string) => Description;
}

/** Why a `WanWorld` cannot run on this machine; undefined if it can. */
export function whyNoWanWorld(): string | undefined {
  return whyNoWan() ?? whyNoCertificates() ?? whyAbsent(NATS);
}

export class WanWorld {
  readonly east: Site;
  readonly west: Site;

  private constructor(
    private readonly wan: Wan<keyof Sites>,
    readonly world: World,
  ) {
    ({ east: this.east, west: this.west } = wan.sites);
  }

  /** Starts every server; doesn't wait for their connections. */
  static async start(layout: WanLayout = {}): Promise<WanWorld> {
    const {
      roundTripMillis = 100,
      prepare,
      describe = (sites, tls): Description => regionsOf(layout, sites, tls),
    } = layout;
    const wan = await Wan.open(roundTripMillis, "east", "west");
    try {
      prepare?.(wan.sites);
      const world = await World.start((dir) => {
        const authority = new Authority(dir, "wan");
        return describe(
          wan.sites,
          ({ hostName }) => authority.tls(hostName, { names: `DNS:${hostName}` }),
          dir,
        );
      });
      return new WanWorld(wan, world);
    } catch (error) {
      await wan.close();
      throw error;
    }
  }

  /** Starts every server and waits until all links are up. */
  static async up(layout?: WanLayout): Promise<WanWorld> {
    const regions = await WanWorld.start(layout);
    try {
      await regions.world.linked();
      return regions;
    } catch (error) {
      await regions[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** A client of a cluster; `Load.connect` takes this world. */
  client(cluster: "EAST" | "WEST", account = ACCOUNT) {
    return this.world.client(cluster, { account });
  }

  /** Starts numbered messages to the west and to the east, each of which must arrive. */
  async flows(options?: FlowOptions): Promise<[Flow, Flow]> {
    const [east, west] = [await this.client("EAST"), await this.client("WEST")];
    return Promise.all([Flow.established(east, west, options), Flow.established(west, east, options)]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.world.close();
    await this.wan.close();
  }
}

function regionsOf(layout: WanLayout, sites: Sites, tls: (site: Site) => JsonObject): Description {
  const { hasSidecars = true, hasTls = true, link = {} } = layout;
  const names = ["east", "west"] as const;
  const clusters = names.flatMap((name): ClusterSpec[] => {
    const [site, other] = [sites[name], name === "east" ? "west" : "east"];
    const cluster = { name: name.toUpperCase(), kind: NATS, site, accounts: [ACCOUNT] };
    const gateway = hasTls ? { tls: tls(site) } : {};
    if (!hasSidecars) return [{ ...cluster, leafnodes: null, gateways: [other.toUpperCase()], gateway }];
    return [cluster, { ...cluster, name, kind: "isthmus", gateways: [other], gateway: { ...gateway, link } }];
  });
  const links = names.map((name) => ({ from: name, to: name.toUpperCase(), account: ACCOUNT }));
  return { clusters, links: hasSidecars ? links : [] };
}
