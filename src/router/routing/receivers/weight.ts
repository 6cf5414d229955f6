// Estimates the memory of a target set, which counts towards the caches' limit, CACHED_GROUPS_MAX. Thousands
// of sets are cached, so every part of a set that a peer can enlarge must count here.

import { MATCH_UNIT_BYTES } from "../../../interest/wasm/interest-layout.ts";
import type { StreamImport } from "../imports/imports.ts";
import type { TargetSet } from "./targets.ts";

/** The memory that a weight of 1 stands for. It is the weight of a matching pattern or queue group. */
const UNIT_BYTES = 250;
/** A set of up to this weight counts as small. Only the excess counts towards the limit. */
const USUAL_WEIGHT = 8;
/** The weight of an entry in one of a set's lists, and of one that needs objects of its own there, such as a
 *  recorded permission check or an entry for an importing account. */
const LISTED_WEIGHT = 1 / 32;
const OBJECT_WEIGHT = 1 / 2;

/** Returns the value for TargetSet.weight. `matchedCount` is the number of matching patterns and queue
 *  groups, and `renamed` has the subjects that stream imports have built for the set. */
export function weightOf(
  { plain, queues, routes, gateways, imports, checks }: TargetSet,
  matchedCount: number,
  renamed: ReadonlyMap<StreamImport, Uint8Array | null>,
): number {
  // An origin counts twice, because its list has spare room, and a shared set's signature lists it again.
  let listed = routes.reduce((sum, { origins }) => sum + 2 * origins.length, plain.length);
  let objects = checks.length;
  let bytes = 0;
  for (const queue of queues) {
    const serverCount = queue.leafs.length + queue.routes.length;
    listed += queue.members.length;
    objects += serverCount + (imports?.groups.get(queue)?.length ?? 0);
    // A server that the group chooses keeps the name in `chosenBy`, which grows by doubling.
    bytes += 2 * serverCount * queue.name.length;
  }
  if (imports !== null) {
    listed += imports.unbuiltStreams.length;
    objects += imports.clients.length + imports.leafs.length + imports.services.length;
    for (const subject of renamed.values()) bytes += subject?.length ?? 0;
    for (const { subject } of imports.services) bytes += subject?.length ?? 0;
  }
  const nameBytes = gateways.reduce((sum, target) => sum + (target.queues?.length ?? 0), 0);
  const ofTargets =
    listed * LISTED_WEIGHT + objects * OBJECT_WEIGHT + bytes / UNIT_BYTES + nameBytes / MATCH_UNIT_BYTES;
  const excess = Math.max(0, matchedCount + Math.floor(ofTargets) - USUAL_WEIGHT);
  // Once it is cached, the set may get a second one, `withoutStreams`, which is nearly as large.
  return imports?.hasStreams === true ? 2 * excess : excess;
}
