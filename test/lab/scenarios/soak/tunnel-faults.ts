// The faults of the soak with tunnels, each with what it may do to messages. No server of west is restarted,
// and no nats-server that has clients.

import { cut, delay, during, throttle } from "../../faults/faults.ts";
import type { JsonObject } from "../../member.ts";
import { withGateways } from "../../topology/sidecars.ts";
import { withBulk } from "./bulk.ts";
import {
  at,
  DELAY_MILLIS,
  type Fault,
  frozen,
  killed,
  LONG,
  reload,
  renewed,
  restart,
  SHORT,
} from "./faults.ts";
import { REDIALED_MILLIS } from "./promises.ts";
import { FULL_BYTES_PER_SECOND, type Part, PLACES, type Place } from "./setup.ts";
import { REGIONS, type Tunnels } from "./tunnels.ts";

const tunnelsOf = (region: Part): string[] => [`gw-1.${region}`, `gw-2.${region}`];
const ALL = REGIONS.flatMap(tunnelsOf);
const RESTARTED = [...tunnelsOf("east"), ...tunnelsOf("north")];
const LINKS: readonly [Part, Part][] = [
  ["east", "west"],
  ["west", "north"],
  ["north", "east"],
];

const onItsConnections = (seconds: readonly number[]) => ({ isOfConnections: true, seconds }) as const;

const SERVERS: readonly Fault<Tunnels>[] = [
  ...at(RESTARTED, "kill: a tunnel", REDIALED_MILLIS, killed, onItsConnections(SHORT)),
  ...at(RESTARTED, "upgrade: a tunnel stops and starts", REDIALED_MILLIS, restart, onItsConnections([0])),
  ...at(["east-2", "north-2"], "kill: a nats-server", "loss", killed, onItsConnections(SHORT)),
  ...at(ALL, "freeze: a tunnel", "wait", frozen, onItsConnections(SHORT)),
  // The far tunnels give it up after about 14 seconds. Source: benchmarks-tunnel.md.
  ...at(ALL, "freeze: a tunnel, for too long", "loss", frozen, onItsConnections([18])),
];

function linksCut(how: "unplug" | "sever", name: string): Fault<Tunnels>[] {
  return LINKS.map(([one, other]) => ({
    name,
    effect: "wait",
    parts: [one, other],
    holds: [`${one} to ${other}`],
    // A tunnel dials again after 10 seconds of silence.
    seconds: [...SHORT, 12],
    act: ({ topology, millis }) => during(cut(how, topology.cablesBetween(one, other)), millis),
  }));
}

function slow(region: Part): Fault<Tunnels> {
  return {
    name: `slow link: ${DELAY_MILLIS} ms each way`,
    effect: "delay",
    parts: [region],
    holds: [`taps of ${region}`],
    seconds: LONG,
    act: ({ topology, millis }) => during(delay(topology.cluster.taps(region), DELAY_MILLIS), millis),
  };
}

function full(from: Place, to: Place): Fault<Tunnels> {
  const [narrow] = PLACES[to];
  return {
    name: "full link: twice its rate is offered",
    effect: "delay",
    parts: [PLACES[from][0], narrow],
    holds: [`taps of ${narrow}`, "bulk"],
    seconds: [7, 12],
    act: ({ topology, millis }) =>
      withBulk(topology, from, to, (send) =>
        during(throttle(topology.cluster.taps(narrow), FULL_BYTES_PER_SECOND), send(millis)),
      ),
  };
}

/** Adds a rule to the entry of another region, or removes it. */
function toggleRule({ deny, ...entry }: JsonObject): JsonObject {
  return deny === undefined && "tunnel_port" in entry ? { ...entry, deny: ["internal.>"] } : entry;
}

const withOtherRules = withGateways((entries) => entries.map(toggleRule));

/** All tunnels of the region get the rule. */
function newRule(region: Part): Fault<Tunnels> {
  return {
    name: "reload: a new rule in a region",
    effect: "nothing",
    parts: [region],
    holds: tunnelsOf(region),
    act: async ({ server }) => {
      for (const name of tunnelsOf(region)) await reload(server(name), withOtherRules);
    },
  };
}

export const TUNNEL_FAULTS: readonly Fault<Tunnels>[] = [
  ...SERVERS,
  ...linksCut("sever", "cut: a link between tunnels is reset"),
  ...linksCut("unplug", "cut: a link between tunnels is silent"),
  ...REGIONS.map(slow),
  full("east-1", "west-1"),
  full("west-2", "north-1"),
  ...REGIONS.map(newRule),
  ...at(ALL, "certificate: renewed", "nothing", renewed, { needsTls: true }),
];
