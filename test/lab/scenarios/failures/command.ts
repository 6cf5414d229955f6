// `bun run lab failures`: causes failures one after the other, and shows where each is visible. It fails if
// one is not shown everywhere with its reason code.

import { styleText } from "node:util";
import { whyNoCertificates } from "../../certificates.ts";
import { whyMissing } from "../../tools/nats-server.ts";
import { isWhole, walk } from "./tour.ts";

export async function failuresCommand(): Promise<boolean> {
  const why = whyMissing("2.15") ?? whyNoCertificates();
  if (why !== undefined) throw new Error(why);
  console.log(
    "Failures between regions, each with the reason that logs, endpoints, metrics and dashboard show:\n",
  );
  const tour = await walk((stop) => {
    const { failure, seenAfter, healedAfter } = stop;
    const times = `seen everywhere after ${seenAfter.toFixed(1)} s, over after ${healedAfter.toFixed(1)} s`;
    const mark = isWhole(stop) ? styleText("green", "✓") : styleText("red", "✗");
    console.log(` ${mark} ${failure.title}: ${failure.code}; ${times}\n     ${failure.how}`);
    for (const [surface, seen] of stop.seen)
      console.log(`     ${surface.padEnd(10)} ${seen?.text ?? "nothing"}`);
  });
  if (tour.without !== "") console.log(`\n${tour.without}`);
  const missing = tour.stops.filter((stop) => !isWhole(stop));
  if (missing.length > 0) {
    console.log(
      styleText("red", `\nnot seen everywhere: ${missing.map(({ failure }) => failure.title).join(", ")}`),
    );
    return false;
  }
  console.log(styleText("green", `\nAll ${tour.stops.length} failures have the same reason everywhere.`));
  return true;
}
