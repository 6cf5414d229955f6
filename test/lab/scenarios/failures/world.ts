// The servers of the failure tour: Isthmus between two regions, a hub and an edge server. Gateways and the
// hub have TLS and a password, so that both can fail.

import { Authority } from "../../certificates.ts";
import type { JsonObject, Member } from "../../member.ts";
import { problemsAt } from "../../monitoring/endpoints.ts";
import { loopback } from "../../ports.ts";
import type { Description, LeafLink } from "../../topology/description.ts";
import { World } from "../../topology/world.ts";
import { until } from "../../wait.ts";

/** All servers except Isthmus are nats-servers of this release line. */
export const PEERS = "2.15";
export const EDGE_LINK: LeafLink = { from: "edge", to: "east", login: "tour:tour" };

const authorization = { user: "tour", password: "tour" };

/** Short times, to keep the tour short. Isthmus's defaults are 2 minutes, 2 and 10 seconds. */
const HASTE: JsonObject = { ping_interval: "1s", ping_max: 5, write_deadline: "1s", max_pending: 1_048_576 };

export class TourWorld {
  readonly world: World;
  readonly isthmus: Member;
  #authority!: Authority;

  constructor() {
    this.world = new World((dir) => {
      this.#authority = new Authority(dir, "tour");
      return descriptionOf(this.#authority);
    });
    this.isthmus = this.world.member("east");
  }

  /** Isthmus's name for a hub. */
  hubName(server: "hub" | "edge"): string {
    return loopback(this.world.member(server).ports.leaf);
  }

  /** A tls block with an expired certificate. */
  expired(name: string): JsonObject {
    return this.#authority.tls(name, { days: -1 });
  }

  /** Waits until all links of Isthmus are up. */
  async healthy(): Promise<void> {
    await until("every link is up", async () => (await problemsAt(this.isthmus)).length === 0, 30_000);
  }
}

function descriptionOf(authority: Authority): Description {
  const gateway = (name: string) => ({ gateway: { authorization, tls: authority.tls(name) } });
  const region = { kind: PEERS, gateways: ["east"], leafnodes: null } as const;
  const east = { gateways: ["west", "north"], leafnodes: { authorization }, ...gateway("east") };
  const remote = { tls: { ca_file: authority.certificate } };
  return {
    clusters: [
      { name: "east", kind: "isthmus", ...east, top: { ...HASTE, log_format: "json" } },
      { name: "west", ...region, ...gateway("west"), tapped: true },
      { name: "north", ...region, ...gateway("north") },
      { name: "hub", kind: PEERS, leafnodes: { authorization, tls: authority.tls("hub") } },
      { name: "edge", kind: PEERS },
    ],
    links: [{ from: "east", to: "hub", scheme: "tls", login: "tour:tour", remote }, EDGE_LINK],
  };
}
