// The failure tour: causes failures between regions one after the other with real servers, and repairs them.
// It checks that Isthmus shows each one everywhere with the same reason code.

import { until } from "../../wait.ts";
import { FAILURES, type Failure } from "./failures.ts";
import { openSurfaces, type Seen, type Surface } from "./surfaces.ts";
import { TourWorld } from "./world.ts";

/** Maximum time until a failure is visible everywhere, and until it is over after the repair. */
const SEEN_MILLIS = 20_000;

export interface Stop {
  readonly failure: Failure;
  /** For each place, what it showed: with the right code if it ever showed that; null if nothing. */
  readonly seen: ReadonlyMap<Surface["name"], Seen | null>;
  /** From the failure until the last place shows it, and from the repair until all links are up, in
   *  seconds. */
  readonly seenAfter: number;
  readonly healedAfter: number;
}

export interface Tour {
  readonly stops: readonly Stop[];
  /** Why a place was left out, or "". */
  readonly without: string;
}

/** Calls `told` after each stop. */
export async function walk(told: (stop: Stop) => void = () => {}): Promise<Tour> {
  const tour = new TourWorld();
  await using world = tour.world;
  await world.startAll();
  await tour.healthy();
  const surfaces = await openSurfaces(tour);
  const stops: Stop[] = [];
  try {
    for (const failure of FAILURES) {
      // /healthz lists the remotes that are down, but not the connections that have closed.
      const isOfRemote = "name" in failure.subject;
      const expected = surfaces.all.filter(({ name }) => name !== "health" || isOfRemote);
      stops.push(await visit(tour, failure, expected));
      told(stops.at(-1)!);
    }
  } finally {
    await surfaces.close();
  }
  return { stops, without: surfaces.without };
}

/** Whether every place shows the right code. */
export function isWhole({ failure, seen }: Pick<Stop, "failure" | "seen">): boolean {
  return [...seen.values()].every((one) => one?.code === failure.code);
}

async function visit(world: TourWorld, failure: Failure, surfaces: readonly Surface[]): Promise<Stop> {
  const seen = new Map<Surface["name"], Seen | null>(surfaces.map(({ name }) => [name, null]));
  const from = world.isthmus.log.length;
  const start = performance.now();
  const restore = await failure.make(world);
  const isEverywhere = async (): Promise<boolean> => {
    const missing = surfaces.filter(({ name }) => seen.get(name)?.code !== failure.code);
    await Promise.all(missing.map((surface) => look(surface, failure, from, seen)));
    return isWhole({ failure, seen });
  };
  await until("the failure is seen everywhere", isEverywhere, SEEN_MILLIS).catch(() => {});
  const found = performance.now();
  await restore();
  await world.healthy();
  const seenAfter = (found - start) / 1_000;
  return { failure, seen, seenAfter, healedAfter: (performance.now() - found) / 1_000 };
}

/** An entry with the right code counts; otherwise the latest entry, so that a reader sees what is wrong. */
async function look(
  surface: Surface,
  failure: Failure,
  from: number,
  seen: Map<Surface["name"], Seen | null>,
): Promise<void> {
  const all = await surface.seen(failure.subject, from);
  const right = all.find(({ code }) => code === failure.code);
  const newest = right ?? all.at(-1);
  if (newest !== undefined) seen.set(surface.name, newest);
}
