// The commands of the isthmus program, run against a member that has an admin socket, and its status.

import { expect } from "bun:test";
import type { RegionProblem, Statusz } from "../../../src/monitoring/api/shapes/statusz.ts";
import type { Superclusterz } from "../../../src/monitoring/api/shapes/superclusterz.ts";
import { findingsOf } from "../../../src/monitoring/api/status.ts";
import { isthmus } from "../admin.ts";
import type { Member } from "../member.ts";
import { monitor } from "./endpoints.ts";

export function commandAt(member: Member, ...words: readonly string[]): ReturnType<typeof isthmus> {
  return isthmus(...words, "--admin", member.config["admin"] as string);
}

export const statusAt = (member: Member) => monitor<Statusz>(member, "statusz");
export const superClusterAt = (tunnel: Member) => monitor<Superclusterz>(tunnel, "superclusterz");

/** Expects that the server now lists a problem or notice of this kind, in any region, and returns it. */
export async function expectProblem(member: Member, kind: string): Promise<RegionProblem> {
  const findings = findingsOf(await statusAt(member));
  expect(findings, member.name).toContainEqual(expect.objectContaining({ kind }));
  return findings.find((each) => each.kind === kind)!;
}

/** Expects that these servers list no problem and no notice now, or none of this kind. */
export async function expectNoProblem(members: readonly Member[], kind?: string): Promise<void> {
  for (const member of members) {
    const found = findingsOf(await statusAt(member)).filter(
      (each) => kind === undefined || each.kind === kind,
    );
    expect(found, member.name).toEqual([]);
  }
}

/** The first line of `isthmus status` without problems and notices. The exit code does not tell: it is 0
 *  while a missing standby or different rules are still notices. */
export const HEALTHY = /^no problems(?!, \d+ notice)/;
