// `bun run tour`: causes failures one after the other, and shows where each is visible. It exits with 1 if
// one is not shown everywhere with its reason code.

import { green, red } from "../../../../examples/terminal.ts";
import { whyNoCertificates } from "../../certificates.ts";
import { whyMissing } from "../../tools/nats-server.ts";
import { isWhole, walk } from "./tour.ts";

async function main(): Promise<number> {
  const why = whyMissing("2.15") ?? whyNoCertificates();
  if (why !== undefined) throw new Error(why);
  console.log(
    "Failures between regions, each with the reason that logs, endpoints, metrics and dashboard show:\n",
  );
  const tour = await walk((stop) => {
    const { failure, seenAfter, healedAfter } = stop;
    const times = `seen everywhere after ${seenAfter.toFixed(1)} s, over after ${healedAfter.toFixed(1)} s`;
    const mark = isWhole(stop) ? green("✓") : red("✗");
    console.log(` ${mark} ${failure.title}: ${failure.code}; ${times}\n     ${failure.how}`);
    for (const [surface, seen] of stop.seen)
      console.log(`     ${surface.padEnd(10)} ${seen?.text ?? "nothing"}`);
  });
  if (tour.without !== "") console.log(`\n${tour.without}`);
  const missing = tour.stops.filter((stop) => !isWhole(stop));
  if (missing.length > 0) {
    console.log(red(`\nnot seen everywhere: ${missing.map(({ failure }) => failure.title).join(", ")}`));
    return 1;
  }
  console.log(green(`\nAll ${tour.stops.length} failures have the same reason everywhere.`));
  return 0;
}

try {
  process.exit(await main());
} catch (error) {
  console.error(`\n${red("tour:")} ${(error as Error).message}`);
  process.exit(1);
}
