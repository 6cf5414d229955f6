// `bun run lab calm [MINUTES]`: a super-cluster with JetStream and tunnels, in which nothing fails. Each
// tunnel in turn is asked for the super-cluster. The command fails if one lists a problem, a notice, or a new
// loss.

import type { Superclusterz } from "../../../../src/monitoring/api/shapes/superclusterz.ts";
import { findingsOf } from "../../../../src/monitoring/api/status.ts";
import { untilSuperCluster } from "../../monitoring/commands.ts";
import { monitor } from "../../monitoring/endpoints.ts";
import { whyNoWan } from "../../wan/wan.ts";
import { DeliveryScenario } from "./scenario.ts";

const POLL_MILLIS = 5_000;

export async function calmCommand([minutes = "60"]: string[]): Promise<boolean> {
  const why = whyNoWan();
  if (why !== undefined) throw new Error(why);
  if (!(Number(minutes) > 0)) throw new Error(`calm takes a number of minutes, not "${minutes}"`);
  await using scenario = await DeliveryScenario.up({ servers: 3, jetstream: true });
  scenario.publish(10_000);
  const tunnels = scenario.cluster.tunnels();
  const { now: start } = await untilSuperCluster(
    tunnels[0]!,
    "no problem",
    (each) => findingsOf(each).length === 0,
  );
  const endsAt = performance.now() + 60_000 * Number(minutes);
  let [polls, alarms] = [0, 0];
  for (; performance.now() < endsAt; await Bun.sleep(POLL_MILLIS)) {
    const found = await monitor<Superclusterz>(tunnels[polls++ % tunnels.length]!, "superclusterz");
    const losses = (found.losses ?? []).filter(({ end }) => Date.parse(end) > Date.parse(start));
    const entries = [...findingsOf(found), ...losses];
    if (entries.length === 0) continue;
    alarms++;
    console.log(`${found.now} at ${found.server_name}: ${JSON.stringify(entries)}`);
  }
  console.log(`${alarms} of ${polls} views in ${minutes} minutes had an alarm.`);
  return alarms === 0;
}
