// The failures of the tour in order: how each is caused, the reason code that must be shown, and how it is
// repaired.

import { kill, type Repair, stall } from "../../faults/faults.ts";
import type { LinkTap, Way } from "../../faults/link-tap.ts";
import type { JsonObject, Member } from "../../member.ts";
import { connectRaw } from "../../raw/raw-client.ts";
import { withRemotes } from "../../topology/sidecars.ts";
import { Flow } from "../../traffic/flow.ts";
import { EDGE_LINK, type TourWorld } from "./world.ts";

/** What the failure affects: a region, an entry of `remotes`, or closed connections. */
export type Subject =
  | { readonly kind: "gateway"; readonly name: string }
  | { readonly kind: "leaf"; readonly name: "hub" | "edge" }
  | { readonly kind: "client" | "spoke" };

export interface Failure {
  readonly title: string;
  /** A code from docs/how-to/troubleshooting.md. */
  readonly code: string;
  readonly subject: Subject;
  /** How the tour causes the failure. */
  readonly how: string;
  /** Causes the failure; returns a function that repairs it. */
  make(tour: TourWorld): Promise<Repair>;
}

const NORTH = { kind: "gateway", name: "north" } as const;
const WEST = { kind: "gateway", name: "west" } as const;
const HUB = { kind: "leaf", name: "hub" } as const;

/** About 25 MB per second. */
const FLOOD = {
  subject: "tour.flood",
  batch: 8,
  everyMillis: 20,
  body: (n: number) => `${n}`.padEnd(65_536),
};

/** Ordered so that no code is visible before its own failure. */
export const FAILURES: readonly Failure[] = [
  {
    title: "Region down",
    code: "Dial Failed",
    subject: NORTH,
    how: "The only server of region north gets SIGKILL.",
    make: ({ world }) => kill(world.member("north")),
  },
  {
    title: "Network blocked",
    code: "Stale Connection",
    subject: WEST,
    how: "The network between Isthmus and region west drops all data but keeps the connections open.",
    make: async ({ world }) => block(world.tap("west"), "forth", "back"),
  },
  {
    title: "Network blocked under load",
    code: "Slow Consumer (Write Deadline)",
    subject: WEST,
    how: "Region west subscribes to a subject with high traffic, and then the network stops.",
    make: async ({ world }) => {
      const flood = await Flow.established(await world.client("east"), await world.client("west"), FLOOD);
      await flood.flows(0);
      const unblock = block(world.tap("west"), "forth");
      return () => {
        flood.stopPublishing();
        unblock();
        return world.closeClients();
      };
    },
  },
  {
    title: "Wrong gateway password",
    code: "Authentication Failure",
    subject: NORTH,
    how: "North is started with another password in `gateway.authorization`.",
    make: (tour) => withKeys(tour, "north", "gateway", { authorization: WRONG }),
  },
  {
    // Before the hub's wrong password, because no leaf node link may have closed for this reason yet.
    title: "Leaf node with a wrong password",
    code: "Authentication Failure",
    subject: { kind: "spoke" },
    how: "The leaf node edge connects with a password that is not in `leafnodes.authorization`.",
    make: async ({ world }) => {
      const urls = world.wiring.urlsOf({ ...EDGE_LINK, login: "tour:wrong" });
      const repair = await misconfigure(
        world.member("edge"),
        withRemotes(() => [{ urls }]),
      );
      return () => repair().then(() => world.leafLinked(EDGE_LINK));
    },
  },
  {
    title: "Wrong password at a hub",
    code: "Authentication Failure",
    subject: HUB,
    how: "The hub is started with another password in `leafnodes.authorization`.",
    make: (tour) => withKeys(tour, "hub", "leafnodes", { authorization: WRONG }),
  },
  {
    title: "Expired certificate at a gateway",
    code: "TLS Handshake Failure",
    subject: NORTH,
    how: "North is started with an expired certificate.",
    make: (tour) => withKeys(tour, "north", "gateway", { tls: tour.expired("ended") }),
  },
  {
    title: "Expired certificate at a hub",
    code: "TLS Handshake Failure",
    subject: HUB,
    how: "The hub is started with an expired certificate.",
    make: (tour) => withKeys(tour, "hub", "leafnodes", { tls: tour.expired("over") }),
  },
  {
    title: "Duplicate server name",
    code: "Duplicate Server Name",
    subject: NORTH,
    how: "North is started with the `server_name` of Isthmus.",
    make: ({ world, isthmus }) =>
      misconfigure(world.member("north"), (config) => ({ ...config, server_name: isthmus.name })),
  },
  {
    title: "Slow client",
    code: "Slow Consumer (Pending Bytes)",
    subject: { kind: "client" },
    how: "A client subscribes to a subject with high traffic and does not read.",
    make: async ({ world, isthmus }) => {
      const { link } = await connectRaw(isthmus.ports.client, { name: "sleeper" });
      link.send("SUB tour.flood 1\r\nPING\r\n");
      await link.next("PONG");
      link.pause();
      const flood = new Flow(await world.client("east"), [], FLOOD).start();
      return async () => {
        flood.stopPublishing();
        link.close();
        await world.closeClients();
      };
    },
  },
  {
    title: "Leaf node connections form a ring",
    code: "Loop Detected",
    subject: { kind: "leaf", name: "edge" },
    how: "Edge is a leaf node of Isthmus. A reload makes Isthmus a leaf node of edge as well.",
    make: async (tour) => {
      const reload = async (change: (remotes: JsonObject[]) => JsonObject[]): Promise<void> => {
        const log = await tour.isthmus.reload(withRemotes(change));
        if (log.includes("Reload failed")) throw new Error(log);
      };
      await reload((remotes) => [...remotes, { url: `nats-leaf://${tour.hubName("edge")}` }]);
      return () => reload((remotes) => remotes.slice(0, -1));
    },
  },
];

const WRONG: JsonObject = { user: "tour", password: "wrong" };

/** Restarts a nats-server with a wrong configuration. Returns a function that restores the right one. */
async function misconfigure(server: Member, change: (config: JsonObject) => JsonObject) {
  const restart = (config: JsonObject) => server.stop().then(() => server.reconfigured(() => config));
  const right = server.config;
  await restart(change(right));
  return () => restart(right);
}

function withKeys({ world }: TourWorld, server: string, block: "gateway" | "leafnodes", keys: JsonObject) {
  const change = (config: JsonObject) => ({
    ...config,
    [block]: { ...(config[block] as JsonObject), ...keys },
  });
  return misconfigure(world.member(server), change);
}

/** The repair also resets the connections, which Isthmus has given up by then. */
function block(tap: LinkTap, ...ways: readonly Way[]): Repair {
  const resume = stall([tap], ...ways);
  return () => {
    resume();
    tap.cut();
  };
}
