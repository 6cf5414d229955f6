// The commands of the isthmus program, run against a member that has an admin socket.

import type { RegionProblem, Statusz } from "../../../src/monitoring/api/shapes/statusz.ts";
import type { Superclusterz } from "../../../src/monitoring/api/shapes/superclusterz.ts";
import { findingsOf } from "../../../src/monitoring/api/status.ts";
import { isthmus } from "../admin.ts";
import type { Member } from "../member.ts";
import { until } from "../wait.ts";
import { monitor } from "./endpoints.ts";

const WAIT_MILLIS = 40_000;

export function commandAt(member: Member, ...words: readonly string[]): ReturnType<typeof isthmus> {
  return isthmus(...words, "--admin", member.config["admin"] as string);
}

/** Waits until /statusz satisfies `isWanted`, and returns it. */
export function untilStatus(member: Member, what: string, isWanted: (status: Statusz) => boolean) {
  const probe = async (): Promise<Statusz> => {
    const status = await monitor<Statusz>(member, "statusz");
    if (!isWanted(status)) throw new Error(JSON.stringify(status));
    return status;
  };
  return until(`${member.name}: ${what}`, probe, WAIT_MILLIS);
}

/** Waits until the server lists a problem or notice of this kind, in whichever region, and returns it. */
export async function untilProblem(member: Member, kind: string): Promise<RegionProblem> {
  const isOfKind = (problem: RegionProblem): boolean => problem.kind === kind;
  const status = await untilStatus(member, kind, (now) => findingsOf(now).some(isOfKind));
  return findingsOf(status).find(isOfKind)!;
}

/** Waits until these servers list no problem and no notice, or none of this kind. */
export async function untilNoProblem(members: readonly Member[], kind?: string): Promise<void> {
  const isOver = (status: Statusz) =>
    findingsOf(status).every((each) => kind !== undefined && each.kind !== kind);
  for (const member of members) await untilStatus(member, `no ${kind ?? "problem"}`, isOver);
}

/** The first line of `isthmus status` without problems and notices. The exit code does not tell: it is 0
 *  while a missing standby or different rules are still notices. */
export const HEALTHY = /^no problems(?!, \d+ notice)/;

/** Waits until a tunnel's /superclusterz satisfies `isWanted`, and returns it. */
export function untilSuperCluster(
  tunnel: Member,
  what: string,
  isWanted: (superCluster: Superclusterz) => boolean,
) {
  const probe = async (): Promise<Superclusterz> => {
    const superCluster = await monitor<Superclusterz>(tunnel, "superclusterz");
    if (!isWanted(superCluster)) throw new Error(JSON.stringify(superCluster));
    return superCluster;
  };
  return until(`${tunnel.name}: ${what}`, probe, WAIT_MILLIS);
}
