// `bun run lab delivery --hops`: causes each fault of a hop in a super-cluster of its own, and prints which
// problems a tunnel lists, and when. It fails if one is late or at the wrong hop.

import { styleText } from "node:util";
import { DELIVERY_CASES, type DeliveryCase } from "./hop-faults.ts";
import { DeliveryScenario } from "./scenario.ts";

const WANTED_MILLIS = 15_000;
/** Longer than a link waits to be resumed. A lasting fault must be listed all the time. */
const WATCHED_MILLIS = 45_000;
const POLL_MILLIS = 500;
const AT_ONCE = 4;

export async function judgeHops(isChosen: (title: string) => boolean): Promise<boolean> {
  const left = DELIVERY_CASES.filter(({ title }) => isChosen(title));
  const results: boolean[] = [];
  const work = async (): Promise<void> => {
    for (let next = left.shift(); next !== undefined; next = left.shift())
      results.push(await tried(next).catch(failed(next)));
  };
  await Promise.all(Array.from({ length: AT_ONCE }, work));
  console.log(`\n${results.filter(Boolean).length} of ${results.length} are judged correctly, and in time.`);
  return !results.includes(false);
}

function failed({ title }: DeliveryCase): (error: Error) => false {
  return ({ message }) => {
    console.log(` ${styleText("red", "✗")} ${title}: ${message}`);
    return false;
  };
}

async function tried({ title, hop, layout, isIdle, failsOver, cause }: DeliveryCase): Promise<boolean> {
  await using scenario = await DeliveryScenario.up(layout);
  if (!isIdle) scenario.publish(10_000);
  const startedAt = performance.now();
  const repair = await cause(scenario);
  /** What was shown, each from its time on. */
  const changes: { millis: number; hops: string; kinds: string; text: string }[] = [];
  try {
    for (; performance.now() - startedAt < WATCHED_MILLIS; await Bun.sleep(POLL_MILLIS)) {
      const { delivery, problems } = await scenario.view();
      const kinds = `${delivery.state} ${problems.map(({ kind, hop }) => `${kind} ${hop}`)}`;
      if (kinds === (changes.at(-1)?.kinds ?? "in time ")) continue;
      const hops = problems.flatMap((each) => each.hop ?? []).join();
      const reasons = problems.map(({ kind, hop, reason }) => `; ${hop}, ${kind}: ${reason}`).join("");
      changes.push({ millis: performance.now() - startedAt, hops, kinds, text: delivery.state + reasons });
    }
  } finally {
    if (typeof repair === "function") await repair();
  }
  const first = changes.findIndex(({ hops }) => hops !== "");
  const shown = first < 0 ? [] : changes.slice(first);
  const atWanted = shown.findLast(({ millis }) => millis <= WANTED_MILLIS);
  const lasting = failsOver && shown.at(-1)?.kinds === "in time " ? shown.slice(0, -1) : shown;
  const isRight =
    hop === null
      ? first < 0
      : atWanted?.hops.includes(hop) === true && lasting.every(({ hops }) => hops !== "");
  console.log(` ${isRight ? styleText("green", "✓") : styleText("red", "✗")} ${title}: ${hop ?? "no harm"}`);
  for (const { millis, text } of changes)
    console.log(`   ${(millis / 1_000).toFixed(1).padStart(5)} s  ${text}`);
  return isRight;
}
