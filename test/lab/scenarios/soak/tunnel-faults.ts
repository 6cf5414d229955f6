// The faults of the soak with tunnels, each with what it may do to messages. No host that has clients fails,
// and the tunnel of west-2 is never restarted.

import { cut, delay, during, freeze, throttle } from "../../faults/faults.ts";
import type { JsonObject, Member } from "../../member.ts";
import { withGateways } from "../../topology/sidecars.ts";
import { until } from "../../wait.ts";
import { withBulk } from "./bulk.ts";
import {
  type Act,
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
import { CONTINUED_MILLIS, type Effect } from "./promises.ts";
import { FULL_BYTES_PER_SECOND, type Part, PLACES, type Place, START_MILLIS } from "./setup.ts";
import { REGIONS, type Tunnels } from "./tunnels.ts";

const tunnelOf = (server: string): string => `tunnel.${server}`;
const tunnelsOf = (region: Part): string[] => [1, 2, 3].map((number) => tunnelOf(`${region}-${number}`));
const DIALED = REGIONS.flatMap((region) => [`${region}-2`, `${region}-3`]);
const REPLACED = DIALED.filter((server) => server !== "west-2");
const LINKS: readonly [Part, Part][] = [
  ["east", "west"],
  ["west", "north"],
  ["north", "east"],
];

/** A fault of a nats-server or a tunnel. No other fault of the round touches that host. */
function ofHosts(roles: string[], name: string, effect: Effect, act: Act, seconds = [0]): Fault<Tunnels>[] {
  return roles.flatMap((role) => {
    const beside = DIALED.includes(role) ? tunnelOf(role) : role.replace(tunnelOf(""), "");
    return at([role], name, effect, act, { isOfConnections: true, seconds, holds: [role, beside] });
  });
}

const lameDuck: Act = async (server) => {
  server.process.signal("SIGUSR2");
  await until(`${server.name} has stopped`, () => !server.running, START_MILLIS);
  await server.start();
};

/** A nats-server that thawed would deliver what was in its socket, behind newer messages. */
async function frozenAndKilled(members: readonly Member[], millis: number): Promise<void> {
  for (const member of members) freeze(member);
  await Bun.sleep(millis);
  for (const member of members) await member.kill();
  for (const member of members) await member.start();
}

const hung: Act = (server, { millis }) => frozenAndKilled([server], millis);
const silentHost: Act = (one, { server, millis }) =>
  frozenAndKilled([server(tunnelOf(one.name)), one], millis);

const { killed: KILLED, silent: SILENT } = CONTINUED_MILLIS;

const SERVERS: readonly Fault<Tunnels>[] = [
  // After SIGTERM, a nats-server drops what it reads in its last milliseconds.
  ...ofHosts(DIALED, "restart: a nats-server", KILLED, restart),
  ...ofHosts(DIALED, "restart: a nats-server, by lame duck mode", "lossless", lameDuck),
  ...ofHosts(REPLACED.map(tunnelOf), "upgrade: a tunnel stops and starts", "lossless", restart),
  ...ofHosts(DIALED, "kill: a nats-server", KILLED, killed, SHORT),
  ...ofHosts(REPLACED.map(tunnelOf), "kill: a tunnel", KILLED, killed, SHORT),
  ...ofHosts(DIALED, "freeze: a nats-server, which is then killed", SILENT, hung, LONG),
  ...ofHosts(REPLACED, "freeze: a host, which is then killed", SILENT, silentHost, LONG),
  ...ofHosts(DIALED.map(tunnelOf), "freeze: a tunnel", SILENT, frozen, LONG),
  ...ofHosts(DIALED.map(tunnelOf), "freeze: a tunnel, briefly", "wait", frozen, [0.3, 1]),
];

function linksCut(how: "unplug" | "sever", name: string): Fault<Tunnels>[] {
  return LINKS.map(([one, other]) => ({
    name,
    effect: "wait",
    parts: [one, other],
    holds: [`${one} to ${other}`],
    seconds: [...SHORT, 20],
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
  return deny === undefined ? { ...entry, deny: ["internal.>"] } : entry;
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
  full("west-1", "north-1"),
  ...REGIONS.map(newRule),
  ...at(REGIONS.flatMap(tunnelsOf), "certificate: renewed", "nothing", renewed, { needsTls: true }),
];
