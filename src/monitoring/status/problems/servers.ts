// Turns the absent servers that src/router/known-servers has found into problems. However many servers are
// absent, there is one entry for each kind and region.

import { timeText } from "../../../lib/go-time.ts";
import { printableName } from "../../../lib/printable.ts";
import type { ServerState } from "../../../router/known-servers/server-state.ts";
import type { Core } from "../../../server/router-core.ts";
import { many, namesText } from "../../api/format.ts";
import type { Found } from "./kinds.ts";
import { outageOf } from "./links.ts";

export const SERVER_CHECKS = [regionServers, clusterServers, edgeServers];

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
      const reason =
        state === "cut off"
          ? `no messages arrive from ${servers}, which ${name} lists as running`
          : `${name} no longer lists ${servers}`;
      yield { kind: `server ${state}`, ...factsOf(core, all, `servers of ${name}`), reason };
    }
  }
}

function* clusterServers(core: Core): Iterable<Found> {
  for (const server of core.knownServers.cluster.states(core.now())) {
    if (server.state === "up") continue;
    const peer = `${serversText([server])} of this cluster`;
    const { reason, code = "Dial Failed" } = server.remote
      ? outageOf(core, server.remote, peer)
      : { reason: `not connected to ${peer}` };
    const found = { ...factsOf(core, [server], ""), reason };
    // If nothing answers, the server may have been removed. The remedy for the code would not mention that.
    if (server.state === "missing" && code === "Dial Failed") yield { kind: "server missing", ...found };
    else yield { kind: server.state === "missing" ? "server missing" : "server down", ...found, code };
  }
}

function* edgeServers(core: Core): Iterable<Found> {
  const { absent, strangers } = core.knownServers.edges.states(core.now());
  const { missing = [], refused = [] } = Object.groupBy(absent, ({ state }) => state);
  const lists = [
    ["edge missing", missing, "left and did not return"],
    ["edge refused", refused, "cannot log in"],
    ["unknown edge refused", strangers, "cannot log in, and never did"],
  ] as const;
  for (const [kind, all, what] of lists) {
    if (all.length === 0) continue;
    const reason = `${many(all.length, "edge server")} ${what}: ${serversText(all)}`;
    yield { kind, ...factsOf(core, all, "several edge servers"), reason };
  }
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
