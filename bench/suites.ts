// All suites by name, and a run of some of them.

import { run as capacity } from "./capacity/capacity.ts";
import { run as forward } from "./forward/forward.ts";
import { busyCores, machineNotes } from "./lib/machine.ts";
import { endProgress } from "./lib/progress.ts";
import { endedBy, leaveOutIf, type Report, type SuiteOptions, type WholeReport } from "./lib/report.ts";
import { isthmus, natsServer, whyNoNats } from "./lib/systems.ts";
import { run as logins } from "./logins/logins.ts";
import { run as network } from "./network/network.ts";
import { run as scale } from "./scale/scale.ts";
import { run as sidecar } from "./sidecar/sidecar.ts";
import { run as throughput } from "./throughput/throughput.ts";
import { run as transition } from "./transition/transition.ts";
import { run as tunnel } from "./tunnel/tunnel.ts";

type Suite = readonly [run: (options: SuiteOptions) => Promise<Report>, summary: string];

export const SUITES: Readonly<Record<string, Suite>> = {
  transition: [transition, "accounts that switch to interest-only, with and without live traffic"],
  sidecar: [sidecar, "the whole path between two clusters, as it is deployed"],
  tunnel: [tunnel, "a super-cluster with and without tunnels: congested link, outages, cost; needs root"],
  throughput: [throughput, "tunnels on a fast link, beside gateways, leaf nodes and a relay; needs root"],
  forward: [forward, "one hop between a gateway and clients or leaf nodes"],
  network: [network, "loss, a large buffer and outages of a packet network; needs root"],
  capacity: [capacity, "a million subscriptions, 10,000 leaf nodes, 1,000 accounts, 50 regions"],
  scale: [scale, "each process's share of the work with 1, 2 and 4 pairs of sidecars, and 1 and 3 boxes"],
  logins: [logins, "logins with a password or a JWT, per second of CPU time"],
};

/** The suites of the first screen, in its order. */
export const FIRST_SUITES = ["transition", "sidecar", "tunnel", "forward"];

/** The suites that can measure Isthmus without a nats-server. */
const STANDALONE_SUITES = ["transition", "forward"];

/** If a suite fails or is left out, the others go on. Throws for an unknown name. */
export async function runSuites(names: readonly string[], options: SuiteOptions): Promise<WholeReport> {
  const unknown = names.find((name) => !Object.hasOwn(SUITES, name));
  if (unknown !== undefined)
    throw new Error(`there is no suite "${unknown}"; there are ${Object.keys(SUITES).join(", ")}`);
  const nats = whyNoNats() === undefined ? natsServer().title : null;
  const systems = { nats, isthmus: isthmus(options.isthmus[0]).title };
  const [machine, from] = [machineNotes(), performance.now()];
  const busy = [await busyCores()];
  const suites = [];
  for (const suite of names) {
    suites.push({ suite, ...(await runSuite(suite, options)) });
    busy.push(await busyCores());
  }
  endProgress();
  const seconds = Math.round((performance.now() - from) / 1_000);
  return { machine, systems, busyCores: Math.max(...busy), seconds, suites };
}

async function runSuite(name: string, options: SuiteOptions): Promise<Report> {
  const [run] = SUITES[name]!;
  try {
    if (!STANDALONE_SUITES.includes(name)) leaveOutIf(whyNoNats());
    return await run(options);
  } catch (error) {
    return { text: "", figures: null, ...endedBy(`the suite ${name}`, error as Error) };
  }
}
