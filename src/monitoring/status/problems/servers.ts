// Turns the absent servers that src/router/known-servers has found into problems. However many servers are
// absent, there is one entry for each kind and region.

import type { LinkFault } from "../../../connection/session/close.ts";
import { timeText } from "../../../lib/go-time.ts";
import { printableName } from "../../../lib/printable.ts";
import type { ServerState } from "../../../router/known-servers/server-state.ts";
import type { Core } from "../../../server/router-core.ts";
import { many, namesText } from "../../api/format.ts";
import { outageText } from "../remote-state.ts";
import type { Found } from "./kinds.ts";

export const SERVER_CHECKS = [regionServers, edgeServers];

/** Names are shortened to this many characters, so that a long name does not crowd out the others. */
const NAME_LENGTH_MAX = 40;

/** Regions that are not configured share one entry of each kind, because a peer can invent any number. */
function* regionServers(core: Core): Iterable<Found> {
  const unlisted = new Set<string>();
  for (const [region, { configured }] of core.regions.states()) {
    const byState = Map.groupBy(core.knownServers.ofRegion(region), ({ state }) => state);
    for (const state of ["cut off", "missing"] as const) {
      const all = byState.get(state);
      if (all === undefined || (!configured && unlisted.has(state))) continue;
      if (!configured) unlisted.add(state);
      const [name, servers] = [printableName(region), serversText(all)];
      const cutOff = `no messages arrive from ${servers}, which ${name} lists as running`;
      const reason =
        state === "cut off"
          ? withFault(cutOff, core.knownServers.refusalOf(region))
          : { reason: `${name} no longer lists ${servers}` };
      yield { kind: `server ${state}`, ...factsOf(core, all, `servers of ${name}`), ...reason };
    }
  }
}

/** The peers that may be connected to an absent server of this cluster are named in that server's entry, and
 *  get none of their own. */
export function* clusterServers(core: Core): Iterable<Found> {
  const absent = core.knownServers.cluster.states(core.now()).filter(({ state }) => state !== "up");
  const unseen = absent.length === 0 ? [] : core.knownServers.unseen();
  for (const server of absent) {
    const { state, fault, advertised, awaitedAt, isLeaving } = server;
    const fact = advertised ? `advertises ${advertised}` : isLeaving ? "has announced its stop" : "";
    const peer = `${serversText([server])} of this cluster${fact && `, which ${fact}`}`;
    const silence = awaitedAt ? `: it does not connect to this server, which advertises ${awaitedAt}` : "";
    const isCause = unseen.length > 0 && !isLeaving;
    const effect = isCause ? `; so no messages arrive from ${namesText(unseen)}` : "";
    yield {
      kind: isCause ? "server cut off" : state === "missing" ? "server missing" : "server down",
      hop: "routes",
      ...factsOf(core, [server], ""),
      reason: (fault ? outageText(peer, fault) : `not connected to ${peer}${silence}`) + effect,
      ...(fault && { code: fault.reason }),
    };
  }
}

function* edgeServers(core: Core): Iterable<Found> {
  const { absent, strangers } = core.knownServers.edgeStates();
  const { missing = [], refused = [] } = Object.groupBy(absent, ({ state }) => state);
  const lists = [
    ["edge missing", missing, "left and did not return"],
    ["edge refused", refused, "cannot log in"],
    ["unknown edge refused", strangers, "cannot log in, and never did"],
  ] as const;
  for (const [kind, all, what] of lists) {
    if (all.length === 0) continue;
    const reason = `${many(all.length, "edge server")} ${what}: ${serversText(all)}`;
    yield { kind, ...factsOf(core, all, "several edge servers"), ...withFault(reason, all[0]!.fault) };
  }
}

export function withFault(text: string, fault: LinkFault | undefined): Pick<Found, "reason" | "code"> {
  return fault ? { reason: `${text}: ${fault.why || fault.reason}`, code: fault.reason } : { reason: text };
}

/** `about` identifies the problem, so it does not list several servers, who may come and go. */
function factsOf(
  { environment }: Core,
  all: readonly ServerState[],
  several: string,
): Pick<Found, "about" | "since"> {
  const since = all.reduce((first, each) => Math.min(first, each.since!), Number.POSITIVE_INFINITY);
  return { about: all.length === 1 ? all[0]!.name : several, since: timeText(environment.clock, since) };
}

/** Such as "edge-1 (10.0.0.7), 10.0.0.8 and 3 more". */
function serversText(all: readonly ServerState[]): string {
  const short = (name: string): string =>
    name.length > NAME_LENGTH_MAX ? `${name.slice(0, NAME_LENGTH_MAX - 1)}…` : name;
  return namesText(all.map(({ name, host }) => (name === host ? host : `${short(name)} (${host})`)));
}
