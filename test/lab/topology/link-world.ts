// Two regions of one system with a slow and distant link between them.

import type { JsonObject, Kind, Member } from "../member.ts";
import { countedAt } from "../monitoring/endpoints.ts";
import type { NatsLine } from "../tools/nats-server.ts";
import { meshRegions } from "./clusters.ts";
import type { World } from "./world.ts";

export const NATS: NatsLine = "2.15";
/** One way, as between Europe and North America. */
export const DELAY_MILLIS = 50;

const REGIONS = ["EAST", "WEST"] as const;
export type Region = (typeof REGIONS)[number];

/** The accounts in which the load publishes. */
export const ACCOUNTS = ["A", "B", "C"] as const;

export class LinkWorld {
  private constructor(private readonly regions: World) {}

  /** Starts both regions and waits until they are connected over a link of this rate in each direction.
   *  `link` is the configuration of the link, which only servers have. */
  static async start(kind: Kind, bytesPerSecond: number, link: JsonObject = {}): Promise<LinkWorld> {
    const specs = REGIONS.map((name) => ({
      name,
      kind,
      tapped: { delayMillis: DELAY_MILLIS, bytesPerSecond },
      accounts: [...ACCOUNTS, `SYS_${name}`],
      // Servers with a common system account send each other events, which would be counted.
      top: { system_account: `SYS_${name}` },
      gateway: kind === "isthmus" ? { link } : {},
    }));
    return new LinkWorld(await meshRegions(...specs));
  }

  client(region: Region, account: string) {
    return this.regions.client(region, { account });
  }

  /** Bytes that were sent on the link, both directions together. */
  get wireBytes(): number {
    return REGIONS.reduce((sum, name) => {
      const tap = this.regions.tap(name);
      return sum + tap.bytes("forth") + tap.bytes("back");
    }, 0);
  }

  /** How many connections were opened over the link. */
  get connections(): number {
    return REGIONS.reduce((sum, name) => sum + this.regions.tap(name).connections.length, 0);
  }

  /** Messages to the west that the server in the east has dropped, as it counts them. A nats-server
   *  doesn't. */
  dropped(): Promise<number> {
    return countedAt([this.member("EAST")], /^isthmus_gateway_dropped_messages_total\{gateway="WEST"/);
  }

  member(region: Region): Member {
    return this.regions.member(region);
  }

  /** Resets all connections, and new ones as soon as they open, until `restore`. */
  sever(): void {
    for (const name of REGIONS) this.regions.tap(name).sever();
  }

  restore(): void {
    for (const name of REGIONS) this.regions.tap(name).restore();
  }

  async stop(): Promise<void> {
    await this.regions.close();
  }
}
