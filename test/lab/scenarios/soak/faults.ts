// The faults of the soak, each with what it may do to messages. The servers of west, and north, are never
// restarted, so that a leak in them has time to show.

import { spread } from "../../../../bench/lib/stats.ts";
import { regionOf } from "../../../../src/lib/region-name.ts";
import {
  cut,
  delay,
  during,
  freeze,
  gatewayCables,
  hubCables,
  isolate,
  kill,
  throttle,
} from "../../faults/faults.ts";
import type { LinkTap } from "../../faults/link-tap.ts";
import { commandFor, type Member } from "../../member.ts";
import { seededId } from "../../seed.ts";
import { whyNoLastRelease } from "../../tools/last-release.ts";
import { withGateways } from "../../topology/sidecars.ts";
import { until } from "../../wait.ts";
import { inTurn } from "../pair/steps.ts";
import { withBulk } from "./bulk.ts";
import { probe } from "./holdings.ts";
import { type Effect, type Event, GONE_MILLIS, SILENT_MILLIS } from "./promises.ts";
import { FULL_BYTES_PER_SECOND, type Part, type Place, type Topology } from "./topology.ts";
import { visit } from "./traffic.ts";

export interface Scene {
  readonly topology: Topology;
  /** A server by its name, or by its role at the beginning of the round, such as "east active". */
  server(role: string): Member;
  /** How long the fault lasts. */
  readonly millis: number;
  /** Whether this is the round's only fault. */
  readonly isAlone: boolean;
}

export interface Fault
  extends Pick<Event, "parts" | "effect" | "holds" | "isYield" | "needs" | "pausesRegion"> {
  /** The same for the same fault at another place. */
  readonly name: string;
  /** The seed chooses one; absent: it takes the time that it needs. */
  readonly seconds?: readonly number[];
  readonly needsTls?: true;
  /** Returns when the fault is over, and throws if a promise is broken. May return a BulkOutcome. */
  act(scene: Scene): Promise<unknown>;
}

const PAIRS = ["east", "west"] as const;
const ROLES = PAIRS.flatMap((region) => [`${region} active`, `${region} standby`]);
const GATEWAY_ROLES = [...ROLES, "north"];
/** Shorter than a write deadline. */
const SHORT = [0.3, 1.5, 4, 7];
/** Long enough for a failover, and some for a write deadline. */
const LONG = [4, 7, 12];
const DELAY_MILLIS = 80;
const WAVES = 5;
const WAVE = 1_000;
const WAVE_AT_ONCE = 20;
/** The entry of a connection in `/connz?state=closed` takes about 750 bytes, and the measurement varies by
 *  several hundred. This limit lies halfway between no leak and a leak of 1 kB. */
const CLOSED_BYTES_MAX = 1_250;
const WITHIN_MILLIS = 30_000;

const partOf = (role: string): Part => role.replace(/ .*/, "") as Part;

type Act = (server: Member, scene: Scene) => Promise<unknown>;

/** A fault of one server, for each of these. */
function at(
  roles: readonly string[],
  name: string,
  effect: Effect,
  act: Act,
  more: Partial<Fault> = {},
): Fault[] {
  return roles.map((role) => ({
    name,
    effect,
    parts: [partOf(role)],
    holds: [role],
    act: (scene) => act(scene.server(role), scene),
    ...more,
  }));
}

const ACTIVE = PAIRS.map((region) => `${region} active`);
const STANDBY = PAIRS.map((region) => `${region} standby`);

const killed: Act = (server, { millis }) => during(kill(server), millis);
const frozen: Act = (server, { millis }) => during(freeze(server), millis);

const KILLS: readonly Fault[] = [
  ...at(["east active"], "kill: the active server", GONE_MILLIS, killed, { seconds: SHORT }),
  ...at(["east standby"], "kill: the standby", "lossless", killed, { seconds: SHORT }),
  ...at(["EAST2"], "kill: a nats-server beside a pair", SILENT_MILLIS, killed, {
    seconds: SHORT,
    parts: ["east"],
  }),
  ...at(["SOUTH", "DEPOT"], "kill: a nats-server that is a region or leaf node", "loss", killed, {
    seconds: SHORT,
  }),
  ...at(["edge"], "kill: a single server", "loss", killed, { seconds: SHORT }),
];

const pausing = (seconds: readonly number[]): Partial<Fault> => ({ seconds, pausesRegion: true });

const FREEZES: readonly Fault[] = [
  ...at(ACTIVE, "freeze: the active server", SILENT_MILLIS, frozen, pausing(LONG)),
  ...at(ACTIVE, "freeze: the active server, briefly", SILENT_MILLIS, frozen, pausing([0.3, 1, 1.8])),
  ...at(STANDBY, "freeze: the standby", "lossless", frozen, { seconds: [...SHORT, ...LONG] }),
  ...at(["north"], "freeze: a single server", "wait", frozen, pausing(SHORT)),
  ...at(["edge"], "freeze: a single server", "wait", frozen, { seconds: SHORT }),
  ...at(["SOUTH"], "freeze: a nats-server", "wait", frozen, pausing(SHORT)),
  ...at(["DEPOT"], "freeze: a nats-server", "wait", frozen, { seconds: SHORT }),
];

const unplugged: Act = (server, { topology, millis }) => during(isolate(topology.world, server), millis);

const hubsCut =
  (how: "unplug" | "sever"): Act =>
  (server, { topology, millis }) =>
    during(cut(how, hubCables(topology.world, server)), millis);

/** Cuts the gateways between the server and a region, by default its own. */
const gatewaysCut =
  (how: "unplug" | "sever", part?: Part): Act =>
  (server, { topology, millis }) => {
    const others = topology.serversOf(part ?? (regionOf(server.name) as Part));
    return during(cut(how, gatewayCables(topology.world, [server], others)), millis);
  };

/** What waits for the link must be counted as dropped. */
const notResumed: Act = (server, { topology, millis }) =>
  withBulk(topology, "north", "edge", (send) => {
    const sent = Bun.sleep(SILENT_MILLIS).then(() => send(1_000));
    return during(cut("sever", hubCables(topology.world, server)), Promise.all([sent, Bun.sleep(millis)]));
  });

function regionsCut(how: "unplug" | "sever", name: string, effect: Effect, links: [Part, Part][]): Fault[] {
  return links.map(([one, other]) => ({
    name,
    effect,
    parts: [one, other],
    holds: [`${one} to ${other}`],
    seconds: SHORT,
    act: ({ topology, millis }) => {
      const cables = gatewayCables(topology.world, topology.serversOf(one), topology.serversOf(other));
      return during(cut(how, cables), millis);
    },
  }));
}

const RESUMABLE_LINKS: [Part, Part][] = [
  ["east", "west"],
  ["west", "north"],
];
const TO_SOUTH: [Part, Part][] = [
  ["east", "SOUTH"],
  ["north", "SOUTH"],
];

const CUTS: readonly Fault[] = [
  ...at(ACTIVE, "cut: the active server has no network", SILENT_MILLIS, unplugged, pausing(LONG)),
  ...at(STANDBY, "cut: the standby has no network", "lossless", unplugged, { seconds: LONG }),
  ...at(ACTIVE, "cut: the active server's way to the cluster is silent", "wait", hubsCut("unplug"), {
    seconds: SHORT,
  }),
  ...at(ACTIVE, "cut: the active server's way to the cluster stays silent", "loss", hubsCut("unplug"), {
    seconds: [12],
  }),
  ...at(ACTIVE, "cut: the active server's way to the cluster is reset", SILENT_MILLIS, hubsCut("sever"), {
    seconds: SHORT,
  }),
  ...at(ACTIVE, "cut: only the active server loses a region", SILENT_MILLIS, gatewaysCut("sever", "SOUTH"), {
    seconds: LONG,
    isYield: true,
    needs: "SOUTH",
  }),
  ...at(STANDBY, "cut: the direct link is silent", "lossless", gatewaysCut("unplug"), { seconds: LONG }),
  ...at(STANDBY, "cut: the direct link is reset", "lossless", gatewaysCut("sever"), { seconds: SHORT }),
  ...regionsCut("sever", "cut: a gateway between Isthmus servers is reset", "wait", RESUMABLE_LINKS),
  ...regionsCut("unplug", "cut: a gateway is silent", "wait", [...RESUMABLE_LINKS, ...TO_SOUTH]),
  ...regionsCut("sever", "cut: a gateway to a nats-server is reset", "loss", TO_SOUTH),
  ...at(["edge"], "cut: a leaf node of Isthmus is reset", "wait", hubsCut("sever"), {
    seconds: [...SHORT, 12],
  }),
  ...at(["edge"], "cut: a leaf node of Isthmus is silent", "wait", hubsCut("unplug"), { seconds: LONG }),
  ...at(["edge"], "cut: a leaf node of Isthmus is disconnected for too long", "loss", notResumed, {
    seconds: [32],
    holds: ["edge", "bulk"],
  }),
  ...at(["DEPOT"], "cut: a leaf node over WebSocket is reset", "loss", hubsCut("sever"), { seconds: SHORT }),
];

/** The taps before the gateways of a region, or between a leaf node and its hub. */
function tapsOf(topology: Topology, part: Part): LinkTap[] {
  return topology.serversOf(part).flatMap(({ name }) => {
    const { gateways, hubs } = topology.world.cables(name);
    return part === "edge" || part === "DEPOT" ? hubs : gateways;
  });
}

const SLOW: readonly Fault[] = [
  ...(["east", "west", "north", "SOUTH", "edge", "DEPOT"] as const).map(
    (part): Fault => ({
      name: `slow link: ${DELAY_MILLIS} ms each way`,
      effect: "delay",
      parts: [part],
      holds: [`taps of ${part}`],
      seconds: LONG,
      act: ({ topology, millis }) => during(delay(tapsOf(topology, part), DELAY_MILLIS), millis),
    }),
  ),
  full("EAST", "WEST", "west", ["east", "west"]),
  full("north", "SOUTH", "SOUTH", ["north", "SOUTH"]),
  full("edge", "north", "edge", ["edge", "north"]),
];

function full(from: Place, to: Place, narrow: Part, parts: readonly Part[]): Fault {
  return {
    name: "congested link: twice its rate is offered",
    effect: "delay",
    parts,
    holds: [`taps of ${narrow}`, "bulk"],
    seconds: [7, 12],
    act: ({ topology, millis }) =>
      withBulk(topology, from, to, (send) =>
        during(throttle(tapsOf(topology, narrow), FULL_BYTES_PER_SECOND), send(millis)),
      ),
  };
}

async function reload(server: Member, change: Parameters<Member["reload"]>[0]): Promise<void> {
  const log = await server.reload(change, WITHIN_MILLIS);
  if (log.includes("Reload failed")) throw new Error(`${server.name}: ${log}`);
}

/** Unlike `Member.restart`, it never kills a server that is still yielding. */
async function restart(server: Member): Promise<void> {
  server.process.signal("SIGTERM");
  await until(`${server.name} has stopped`, () => !server.running, WITHIN_MILLIS);
  await server.start();
}

/** The key stays in the file, so the last release must know it too. */
const limitRaised: Act = (server) =>
  reload(server, (config) => ({ ...config, max_subs: Number(config["max_subs"] ?? 1_000_000) + 1 }));

/** Each write to this device fails as on a full disk. */
const diskFull: Act = async (server, { millis }) => {
  await reload(server, (config) => ({ ...config, log_file: "/dev/full" }));
  await Bun.sleep(millis);
  await until(`${server.name} logs the full disk`, () => server.log.includes("ENOSPC"));
  await reload(server, ({ log_file: _, ...config }) => config);
};

const renewed: Act = async (server, { topology }) => {
  const log = server.logFromNow();
  topology.certify(server);
  await until(
    `${server.name} has the new certificate`,
    () => log().includes("renewed from disk"),
    WITHIN_MILLIS,
  );
};

/** A fault of any link can make the server refuse. */
const yielded: Act = async (server, { topology }) => {
  const { status, body } = await topology.east.askToYield(server);
  if (status !== 200 && status !== 409) throw new Error(`${status} ${body.error}`);
};

/** The three steps of docs/how-to/certificates.md. */
async function changePassword({ topology }: Scene): Promise<void> {
  const [old, next] = [topology.password, seededId()];
  topology.password = next;
  for (const [password, other] of [
    [old, next],
    [next, old],
    [next, next],
  ] as const) {
    const logs = topology.gateways.map((server) => server.logFromNow());
    for (const server of topology.gateways) topology.writePasswords(server, password, other);
    await until("all have reloaded", () => logs.every((read) => read().includes("Reloaded")), WITHIN_MILLIS);
  }
}

function inPair(region: "east" | "west", name: string, act: (server: Member) => Promise<unknown>): Fault {
  return {
    name,
    effect: "lossless",
    parts: [region],
    holds: [`${region} active`, `${region} standby`],
    act: ({ topology }) => inTurn(topology[region], act),
  };
}

/** Adds a rule, or removes it. */
const withOtherRule = withGateways((entries) =>
  entries.at(-1)!["name"] === "*" ? entries.slice(0, -1) : [...entries, { name: "*", deny: ["internal.>"] }],
);

const downAndUp: Act = async (server, { millis }) => {
  const { command } = server;
  server.command = commandFor("release");
  await restart(server).finally(() => {
    server.command = command;
  });
  await Bun.sleep(millis);
  await restart(server);
};

/** Judges the median growth of the heap, because a single wave can gain or release a megabyte for other
 *  reasons, such as compiled code. Another fault can stall a link, and the interest that waits for that link
 *  would look like a leak. */
const crowded: Act = async (server, { topology, isAlone }) => {
  const heaps = [(await probe(server)).heapBytes];
  for (let wave = 0; wave < WAVES; wave++) {
    for (let i = 0; i < WAVE; i += WAVE_AT_ONCE)
      await Promise.all(Array.from({ length: WAVE_AT_ONCE }, (_, j) => visit(topology, i + j)));
    heaps.push((await probe(server)).heapBytes);
  }
  const growths = heaps.slice(1).map((bytes, i) => bytes - heaps[i]!);
  const kept = Math.round(spread(growths).median / WAVE);
  if (isAlone && kept > CLOSED_BYTES_MAX)
    throw new Error(`${server.name} keeps ${kept} bytes of each connection`);
};

const OPERATIONS: readonly Fault[] = [
  ...at(ACTIVE, "yield", GONE_MILLIS, yielded, { isYield: true }),
  ...at([...GATEWAY_ROLES, "edge"], "reload: a key that keeps connections", "nothing", limitRaised),
  ...PAIRS.map((region) =>
    inPair(region, "reload: a new rule in a pair", (one) => reload(one, withOtherRule)),
  ),
  {
    name: "password: that of all gateways is changed",
    effect: "nothing",
    parts: [],
    holds: GATEWAY_ROLES,
    act: changePassword,
  },
  ...at([...GATEWAY_ROLES, "edge"], "certificate: renewed", "nothing", renewed, { needsTls: true }),
  // The active server stops at an unknown time, when the standby is ready again.
  { ...inPair("east", "upgrade: a pair restarts, the standby first", restart), effect: "loss" },
  ...at(
    whyNoLastRelease() === undefined ? ["edge"] : [],
    "upgrade: a leaf node, to the last release and back",
    "loss",
    downAndUp,
    { seconds: LONG },
  ),
  ...at([...GATEWAY_ROLES, "edge"], "full disk: the log cannot be written", "nothing", diskFull, {
    seconds: LONG,
  }),
  ...at(["north"], `crowd: ${WAVES * WAVE} clients come and go`, "nothing", crowded),
];

export const FAULTS: readonly Fault[] = [...KILLS, ...FREEZES, ...CUTS, ...SLOW, ...OPERATIONS];
