// What tunnels cost on a link that is not full: delay beside nats-server's own gateways, and CPU time beside
// sidecars. Load, network and rounds are those of the sidecar suite; each region has one server of a kind.

import type { JsonObject } from "../../test/lab/member.ts";
import { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import { figureText, spreadText } from "../lib/ratios.ts";
import type { SuiteOptions } from "../lib/report.ts";
import { isthmus, natsServer } from "../lib/systems.ts";
import { grouped } from "../lib/table.ts";
import { type Figures, figuresOf } from "../sidecar/figures.ts";
import { MIXES, type Mix, VARIANTS } from "../sidecar/mixes.ts";
import { type Middle, type Path, type Plan, startPath } from "../sidecar/path.ts";
import { otherOf, PASSWORD, type Region } from "../sidecar/regions.ts";
import { Rounds } from "../sidecar/rounds.ts";
import { type Case, memoryRow, type Outcome, type Row } from "./case.ts";

const METHOD = { rounds: 7, millis: 1_000 };
const ADDED_MILLIS_MAX = 1;
const ELECTION_MILLIS = 60_000;

export const COST_CASE: Case = {
  name: "cost",
  says: `Events between single servers, at ${VARIANTS.default.roundTripMillis} ms without a limit`,
  measure,
};

type Compared = Readonly<Record<"gateways" | "sidecars" | "tunnels", Figures>>;

async function measure({ isthmus: [path], env }: SuiteOptions): Promise<Outcome> {
  const sidecars: Middle = { ...isthmus(path, env), importer: isthmus(path).command, keys: {} };
  const middles = [{ ...sidecars, ...natsServer() }, sidecars, { ...sidecars, title: "tunnels" }];
  await using stack = new AsyncDisposableStack();
  const pathOf = (plan: Plan) =>
    plan.middle === sidecars ? startPath(plan) : startSuperCluster(stack, plan);
  const rounds = await Rounds.start(VARIANTS.default, middles, pathOf);
  stack.defer(() => rounds.stop());
  await rounds.warmUp(METHOD);
  const compared = async (mix: Mix): Promise<Compared> => {
    const samples = await rounds.measure(mix, METHOD);
    // So the ratio of the tunnels is the sidecars' CPU time ÷ theirs, round by round.
    const figures = (at: number): Figures => figuresOf(mix, middles[at]!, samples[at]!, samples[1]);
    return { gateways: figures(0), sidecars: figures(1), tunnels: figures(2) };
  };
  const [flatOut, paced] = [await compared(MIXES.events), await compared(MIXES["events-2k"])];
  const faulty = [flatOut.tunnels, paced.tunnels].filter(
    (one) => one.lost + one.duplicated + one.changed > 0,
  );
  return {
    rows: rowsOf(paced, flatOut),
    failures: faulty.map(
      ({ lost, duplicated, changed }) =>
        `the tunnels lost ${lost}, duplicated ${duplicated} and changed ${changed} messages`,
    ),
  };
}

/** Without tunnels, the nats-servers themselves count as the servers in the middle. */
async function startSuperCluster(stack: AsyncDisposableStack, { network, middle }: Plan): Promise<Path> {
  const cluster = new SuperCluster({
    network,
    tunnels: middle.isNats ? 0 : 1,
    tunnelCommand: middle.command,
    isSecure: true,
    jetstream: true,
    top: (region) => ({ accounts: accountsIn(region as Region) }),
  });
  await stack.use(cluster).start();
  // The monitoring ports are inside the network.
  for (const { process } of cluster.servers())
    await process.logged(/cluster (new (remote )?)?metadata leader/, ELECTION_MILLIS);
  return { clusters: cluster.servers(), middles: middle.isNats ? cluster.servers() : cluster.tunnels() };
}

/** The accounts of the sidecar suite's applications. */
function accountsIn(region: Region): JsonObject {
  const users = (user: string) => [{ user, password: PASSWORD }];
  const other = otherOf(region);
  return {
    SHOP: { users: users("shop"), jetstream: "enabled", exports: [{ service: "prices.>" }] },
    BILLING: { users: users("billing"), imports: [{ service: { account: "SHOP", subject: "prices.>" } }] },
    LEGACY: { users: users("legacy"), mappings: { [`legacy.${other}.>`]: `orders.${other}.>` } },
    SYS: { users: users("admin") },
  };
}

function rowsOf(paced: Compared, flatOut: Compared): Row[] {
  const latency = (percentile: "p50" | "p99") => ({
    nats: (paced.gateways.latency![percentile] / 1e3).toFixed(2),
    isthmus: (paced.tunnels.latency![percentile] / 1e3).toFixed(2),
  });
  const cpuRow = (name: string, { sidecars, tunnels }: Compared): Row => ({
    name: `${name}: CPU µs a message in both`,
    nats: `sidecars: ${figureText(sidecars.cpuMicros!.median)}`,
    isthmus: figureText(tunnels.cpuMicros!.median),
  });
  const addedMillis = (paced.tunnels.latency!.p50 - paced.gateways.latency!.p50) / 1e3;
  const ratio = flatOut.tunnels.ratio!;
  return [
    {
      name: "2,000/s: p50, ms",
      ...latency("p50"),
      goal: { wanted: `≤ +${ADDED_MILLIS_MAX}`, holds: addedMillis <= ADDED_MILLIS_MAX },
    },
    { name: "2,000/s: p99, ms", ...latency("p99") },
    cpuRow("2,000/s", paced),
    {
      name: "flat out: messages a second",
      nats: grouped(flatOut.gateways.perSecond),
      isthmus: grouped(flatOut.tunnels.perSecond),
    },
    cpuRow("flat out", flatOut),
    {
      name: "flat out: bytes on the WAN, % of the messages",
      nats: `sidecars: ${figureText(flatOut.sidecars.wanShare! * 100)}`,
      isthmus: figureText(flatOut.tunnels.wanShare! * 100),
    },
    {
      name: "sidecars ÷ tunnels, round by round",
      nats: "",
      isthmus: spreadText(ratio),
      goal: { wanted: "≥ 1", holds: ratio.median >= 1 },
    },
    memoryRow(Math.max(paced.tunnels.peakBytes, flatOut.tunnels.peakBytes)),
  ];
}
