// The servers of the failure tour: a server between two regions, a hub and an edge server, all on the
// loopback interface. Gateways and the hub have TLS and a password, so that both can fail.

import { Authority } from "../../certificates.ts";
import { LinkTap } from "../../faults/link-tap.ts";
import { type JsonObject, Member, type MemberPorts } from "../../member.ts";
import { freePort } from "../../ports.ts";
import { ServerWorld } from "../../topology/world.ts";
import { until } from "../../wait.ts";

const LOGIN = { user: "tour", password: "tour" } as const;

/** All servers except Isthmus are nats-servers of this release line. */
export const PEERS = "2.15";

/** Short times, to keep the tour short. Isthmus's defaults are 2 minutes, 2 and 10 seconds. */
const HASTE: JsonObject = { ping_interval: "1s", ping_max: 5, write_deadline: "1s", max_pending: 1_048_576 };

type Server = "east" | "west" | "north" | "hub" | "edge";

interface Place extends MemberPorts {
  readonly leaf: number;
}

export class TourWorld extends ServerWorld {
  /** Carries all connections between Isthmus and west, in both dial directions. */
  readonly wire: LinkTap;
  readonly certificates: Authority;
  readonly #places: Readonly<Record<Server, Place>>;
  readonly #wells = new Map<Server, JsonObject>();

  static async up(): Promise<TourWorld> {
    const world = new TourWorld();
    try {
      await world.startAll();
      await world.well();
    } catch (error) {
      await world.close();
      throw error;
    }
    return world;
  }

  private constructor() {
    super();
    this.certificates = new Authority(this.dir, "tour");
    const place = (): Place => {
      return { client: freePort(), monitor: freePort(), gateway: freePort(), leaf: freePort() };
    };
    this.#places = { east: place(), west: place(), north: place(), hub: place(), edge: place() };
    this.wire = new LinkTap(this.#places.west.gateway);
    this.#add("east", "isthmus", {
      ...this.#region("east", { west: this.wire.port, north: this.#places.north.gateway }),
      ...HASTE,
      log_format: "json",
      leafnodes: {
        listen: `127.0.0.1:${this.#places.east.leaf}`,
        authorization: LOGIN,
        remotes: [this.#hubRemote()],
      },
    });
    const home = { east: this.#places.east.gateway };
    this.#add("west", PEERS, this.#region("west", home, `127.0.0.1:${this.wire.port}`));
    this.#add("north", PEERS, this.#region("north", home));
    const listen = `127.0.0.1:${this.#places.hub.leaf}`;
    const tls = this.certificates.tls("hub");
    this.#add("hub", PEERS, { leafnodes: { listen, tls, authorization: LOGIN } });
    this.#add("edge", PEERS, { leafnodes: this.edgeLeafs(LOGIN.password) });
  }

  get isthmus(): Member {
    return this.member("east");
  }

  /** Isthmus's name for a hub. */
  hubName(server: "hub" | "edge"): string {
    return `127.0.0.1:${this.#places[server].leaf}`;
  }

  /** The leafnodes block of edge, with this password for Isthmus. */
  edgeLeafs(password: string): JsonObject {
    const url = `nats-leaf://${LOGIN.user}:${password}@127.0.0.1:${this.#places.east.leaf}`;
    return { listen: this.hubName("edge"), remotes: [{ url }] };
  }

  /** Restarts a nats-server with a wrong configuration. */
  async spoil(server: Server, change: (config: JsonObject) => JsonObject): Promise<void> {
    await this.member(server).stop();
    await this.member(server).reconfigured(change);
  }

  /** Restores the original configuration. */
  restore(server: Server): Promise<void> {
    return this.spoil(server, () => this.#wells.get(server)!);
  }

  /** Makes Isthmus dial edge too, which has already dialed it. */
  async closeRing(): Promise<void> {
    const ring = { url: `nats-leaf://${this.hubName("edge")}` };
    await this.#remotes([this.#hubRemote(), ring]);
  }

  openRing(): Promise<void> {
    return this.#remotes([this.#hubRemote()]);
  }

  /** Waits until all links of Isthmus are up. */
  async well(): Promise<void> {
    await until(
      "every link is up",
      async () => {
        const answer = await fetch(`${this.isthmus.monitorUrl}/healthz?details=1`, { keepalive: false });
        return ((await answer.json()) as { problems?: unknown }).problems === undefined;
      },
      30_000,
    );
  }

  override async close(): Promise<void> {
    this.wire.close();
    await super.close();
  }

  async #remotes(remotes: readonly JsonObject[]): Promise<void> {
    const said = await this.isthmus.reload((config) => {
      return { ...config, leafnodes: { ...(config["leafnodes"] as JsonObject), remotes } };
    });
    if (said.includes("Reload failed")) throw new Error(said);
  }

  #hubRemote(): JsonObject {
    const url = `tls://${LOGIN.user}:${LOGIN.password}@${this.hubName("hub")}`;
    return { url, tls: { ca_file: this.certificates.certificate } };
  }

  /** `advertise`: the address that other servers get for dialing it. */
  #region(name: Server, remotes: Readonly<Record<string, number>>, advertise?: string): JsonObject {
    return {
      gateway: {
        name,
        listen: `127.0.0.1:${this.#places[name].gateway}`,
        ...(advertise === undefined ? {} : { advertise }),
        authorization: LOGIN,
        tls: this.certificates.tls(name),
        gateways: Object.entries(remotes).map(([to, port]) => {
          return { name: to, urls: [`nats://127.0.0.1:${port}`] };
        }),
      },
    };
  }

  #add(name: Server, kind: Member["kind"], own: JsonObject): void {
    const ports = this.#places[name];
    const config: JsonObject = {
      server_name: name,
      listen: `127.0.0.1:${ports.client}`,
      http: `127.0.0.1:${ports.monitor}`,
      ...own,
    };
    this.#wells.set(name, config);
    this.grown.set(name, { members: [new Member(name, kind, ports, config, this.dir)], taps: [] });
  }
}
