// What the rounds of the soak need from its servers. topology.ts has sidecars, and tunnels.ts has tunnels.

import type { NatsConnection } from "@nats-io/transport-node";
import type { JsonObject, Member } from "../../member.ts";
import type { World } from "../../topology/world.ts";
import type { FlowKind } from "../../traffic/flow.ts";
import type { Path } from "./promises.ts";

export type SetupName = "sidecars" | "tunnels";

/** The places that have clients, each with the parts through which its messages reach the gateways. */
export const PLACES = {
  EAST: ["east"],
  WEST: ["west"],
  SOUTH: ["SOUTH"],
  north: ["north"],
  edge: ["edge", "north"],
  DEPOT: ["DEPOT", "north"],
  // The nats-servers of the super-cluster with tunnels.
  "east-1": ["east"],
  "west-1": ["west"],
  "north-1": ["north"],
} as const;

export type Place = keyof typeof PLACES;
export type Part = (typeof PLACES)[Place][number];
export type Route = readonly [FlowKind, from: Place, ...to: Place[]];

/** The second one has the messages that fill a link. */
export const ACCOUNTS = ["APP", "BULK"] as const;
/** The rate of a full link. */
export const FULL_BYTES_PER_SECOND = 200_000;
/** Only sidecars have it. Tunnels run with their defaults, and must deliver all bulk messages. */
export const LANES = [{ name: "bulk", subjects: ["bulk.>"], priority: -10, max_age: "1s" }];
export const START_MILLIS = 90_000;
/** Problems that do not count against a recovery. A link is listed as too slow for ten seconds after its last
 *  loss. The soak pauses its traffic between rounds, which after a new rule looks like that rule's effect;
 *  messages that a rule really stops are found as lost. */
export const IGNORED_PROBLEMS = ["link too slow", "rule stops traffic"];

export interface Setup extends AsyncDisposable {
  readonly world: World;
  readonly isthmuses: readonly Member[];
  /** The names of the Isthmus servers that are never restarted, so that a leak in them has time to show. */
  readonly lasting: readonly string[];
  /** How often the holdings of a server are read at each look. The lowest values count. */
  readonly samples: number;
  /** One for each flow. */
  readonly routes: readonly Route[];
  /** Where the stream and its mirror are. `api`: the prefix of the stream's JetStream, if that is another.
   *  `isTagged`: each place is the tag of one server, which gets the stream. */
  readonly mirror: {
    readonly from: Place;
    readonly to: Place;
    readonly api?: string;
    readonly isTagged?: true;
  };
  /** The Isthmus server to which short-lived clients connect. */
  readonly visited?: Member;
  /** What the verdict must know about a route besides its parts. */
  detailsOf(route: Route): Pick<Path, "followsDistance" | "connections">;
  /** All servers, by the names that faults use for them. */
  roles(): Map<string, Member>;
  serversOf(part: Part): Member[];
  client(place: Place, account?: string): Promise<NatsConnection>;
  /** Waits until no server misses a connection. `isCalm`: and until no fault has an after-effect. */
  whole(withinMillis: number, isCalm?: boolean): Promise<void>;
  /** Writes a new certificate into the files of a server. */
  certify(server: Member): JsonObject | undefined;
  /** The gateway connections that passed a tunnel or nats-server when all was last whole. */
  connectionsAt?(server: Member): string[];
  /** How many rows of interest a tunnel needs now for its connections. */
  rowsNeededBy?(tunnel: Member): Promise<number>;
  /** The gateway connections that a nats-server with clients has had to dial again since the last call. */
  redialed?(): Promise<string[]>;
}

export function bothWays(one: Place, other: Place): Route[] {
  return [
    ["messages", one, other],
    ["messages", other, one],
  ];
}
