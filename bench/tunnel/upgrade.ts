// An upgrade restarts the tunnel of one host, but not its nats-server. What does that cost the clients of
// that host? Plain gateways have no such step, so there is nothing to compare with.

import { figureText } from "../../src/cli/load/chart.ts";
import type { Delivery } from "../../test/lab/traffic/delivery.ts";
import { Flow, type FlowKind } from "../../test/lab/traffic/flow.ts";
import type { SuiteOptions } from "../lib/report.ts";
import { application, failedText } from "./application.ts";
import type { Case, Outcome, Row } from "./case.ts";
import { consumedStream } from "./consumed-stream.ts";
import { SERVER_COUNT, startJetStream } from "./regions.ts";

const RESTARTS = 5;
const EVERY_MILLIS = 10;
/** Messages flow for this long before each restart. */
const BETWEEN_MILLIS = 3_000;
const RECOVERY_MILLIS = 60_000;

export const UPGRADE_CASES: readonly Case[] = [SERVER_COUNT, 1].map((servers) => ({
  name: `own tunnel restarts: regions of ${servers}`,
  says: `The tunnel of east-1 restarts ${RESTARTS} times, in regions of ${servers}`,
  measure: (options) => measure(servers, options),
}));

async function measure(servers: number, options: SuiteOptions): Promise<Outcome> {
  await using stack = new AsyncDisposableStack();
  const { cluster } = await startJetStream(stack, "isthmus", options, { servers });
  const calls = await application(cluster, "PAY");
  const consumed = await consumedStream(stack, cluster, "SHOP");
  const [east, west] = [await cluster.client("east"), await cluster.client("west")];
  const flows = new Map<string, Flow>();
  const start = async (name: string, from: typeof east, to: typeof east, kind: FlowKind = "messages") =>
    flows.set(name, await Flow.established(from, to, { kind, everyMillis: EVERY_MILLIS }));
  await start("messages to west", east, west);
  await start("messages from west", west, east);
  await start("requests to west", east, west, "requests");
  await start("requests from west", west, east, "requests");
  if (servers > 1)
    await start("requests of east-2", await cluster.client("east", { index: 1 }), west, "requests");

  const allFlow = () =>
    Promise.all(flows.values().map((flow) => flow.flows(BETWEEN_MILLIS / EVERY_MILLIS, RECOVERY_MILLIS)));
  const seconds: string[] = [];
  const restartAll = async (): Promise<void> => {
    for (let restart = 0; restart < RESTARTS; restart++) {
      await allFlow();
      const begunAt = performance.now();
      await cluster.tunnels("east")[0]!.restart();
      seconds.push(figureText((performance.now() - begunAt) / 1_000));
      await cluster.linked(RECOVERY_MILLIS);
    }
    await allFlow();
  };
  const restarts = restartAll();
  const [publishes] = await Promise.all([calls("publishes", restarts), restarts]);

  const rows: Row[] = [{ name: "until the new tunnel is ready, s", nats: "", isthmus: seconds.join(", ") }];
  for (const [name, flow] of flows) rows.push(rowOf(name, await flow.stop()));
  rows.push({ name: "JetStream publishes to west that fail", nats: "", isthmus: failedText(publishes) });
  for (const [kind, delivery] of Object.entries(await consumed.finish()))
    rows.push(rowOf(`a ${kind} consumer of a stream in west`, delivery));
  return { rows };
}

function rowOf(name: string, { sent, lost, duplicated, reordered, longestGapMillis }: Delivery): Row {
  const counts = `${lost} of ${sent} lost, ${duplicated} duplicated, ${reordered} reordered`;
  return { name, nats: "", isthmus: `${counts}; longest gap ${figureText(longestGapMillis / 1_000)} s` };
}
