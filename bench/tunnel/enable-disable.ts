// One host of a mixed region gets a tunnel at its own address, and loses it again. How soon after each start
// are the gateways of its nats-server back? Without tunnels the same server restarts.

import type { Member } from "../../test/lab/member.ts";
import { type GatewayConnection, outbound } from "../../test/lab/monitoring/gatewayz.ts";
import { until } from "../../test/lab/wait.ts";
import type { SuiteOptions } from "../lib/report.ts";
import { type Case, none, type Outcome, type Row } from "./case.ts";
import { startRegions } from "./regions.ts";

const RUNS = 20;
const BACK_MILLIS_MAX = 5_000;
const WAIT_MILLIS = 60_000;

export const WAY_IN_CASE: Case = {
  name: "enabling and disabling",
  says: `A host goes in and out ${RUNS} times, beside one with a tunnel and one without`,
  measure,
};

async function measure(options: SuiteOptions): Promise<Outcome> {
  await using stack = new AsyncDisposableStack();
  const { cluster } = await startRegions(stack, "nats", options);
  const [host, neighbour] = cluster.hosts("east");
  const { server } = host!;
  const times = { restart: [] as number[], enable: [] as number[], disable: [] as number[] };
  let around = 0;
  const timed = async (step: keyof typeof times, act: () => Promise<void>): Promise<void> => {
    await act();
    const begun = performance.now();
    const { port } = await connectionOf(server);
    times[step].push(performance.now() - begun);
    const isDirect = cluster.servers("west").some(({ ports }) => ports.gateway === port);
    if (step === "enable" && isDirect) around++;
    await cluster.linked(WAIT_MILLIS);
  };
  for (let run = 0; run < RUNS; run++) await timed("restart", () => server.restart());
  for (const other of [neighbour!, cluster.hosts("west")[0]!]) await other.enable();
  await cluster.linked(WAIT_MILLIS);
  for (let run = 0; run < RUNS; run++) {
    await timed("enable", () => host!.enable());
    await timed("disable", () => host!.disable());
  }
  const rowsOf = (step: "enable" | "disable"): Row[] => {
    const [nats, isthmus] = [times.restart, times[step]].map((all) => all.toSorted((a, b) => a - b));
    const row = (name: string, at: number): Row => ({
      name: `back after ${step}, ${name}, s`,
      nats: (nats![at]! / 1_000).toFixed(1),
      isthmus: (isthmus![at]! / 1_000).toFixed(1),
    });
    const goal = { wanted: `≤ ${BACK_MILLIS_MAX / 1_000}`, holds: isthmus![RUNS - 2]! <= BACK_MILLIS_MAX };
    return [
      row("median", RUNS / 2),
      { ...row(`${RUNS - 1} of ${RUNS}`, RUNS - 2), goal },
      row("slowest", RUNS - 1),
    ];
  };
  const aroundRow = {
    name: "runs that end around the tunnel",
    nats: "",
    isthmus: `${around}`,
    goal: none(around),
  };
  return { rows: [...rowsOf("enable"), ...rowsOf("disable"), aroundRow] };
}

function connectionOf(server: Member): Promise<GatewayConnection> {
  return until(`${server.name} is connected to west`, () => outbound(server, "west"), WAIT_MILLIS);
}
