// All suites by name, in the order in which they run.

import { run as capacity, text as capacityText } from "./capacity/capacity.ts";
import { run as polling, text as pollingText } from "./capacity/polling.ts";
import { run as interest, text as interestText } from "./interest/interest.ts";
import { run as latency, text as latencyText } from "./latency/latency.ts";
import type { Report, SuiteOptions } from "./lib/report.ts";
import { run as limits, text as limitsText } from "./limits/limits.ts";
import { run as link, text as linkText } from "./link/link.ts";
import { run as micro, text as microText } from "./micro/micro.ts";
import { run as peers, text as peersText } from "./peers/peers.ts";
import { run as request, text as requestText } from "./request/request.ts";
import { run as sidecar } from "./sidecar/sidecar.ts";
import { text as sidecarText } from "./sidecar/text.ts";
import { run as tails, text as tailsText } from "./tails/tails.ts";
import { run as transition, text as transitionText } from "./transition/transition.ts";
import { forward, forwardText } from "./versus/forward.ts";
import { leaf, leafText } from "./versus/leaf.ts";
import { subjects, subjectsText } from "./versus/subjects.ts";

export interface Suite {
  /** For the help text. */
  readonly summary: string;
  /** Whether it runs if no suite is named. */
  readonly inWhole: boolean;
  run(options: SuiteOptions): Promise<Report>;
  /** The suite's report for the terminal. */
  text(report: Report): string;
}

/** A suite only gets reports that it created itself, possibly read back from a file. */
function suite<Own extends Report>(
  summary: string,
  run: (options: SuiteOptions) => Promise<Own>,
  text: (report: Own) => string,
  inWhole = true,
): Suite {
  return { summary, inWhole, run, text: (report) => text(report as Own) };
}

export const SUITES: Readonly<Record<string, Suite>> = {
  transition: suite(
    "accounts that switch to interest-only: receiving and sending interest, with and without traffic",
    transition,
    transitionText,
  ),
  sidecar: suite(
    "the whole path between two clusters, as it is deployed (only if named)",
    sidecar,
    sidecarText,
    false,
  ),
  forward: suite("CPU time of a message between clients and gateways", forward, forwardText),
  leaf: suite(
    "the same for leaf nodes, with and without S2 compression, and the compressed size",
    leaf,
    leafText,
  ),
  subjects: suite(
    "the same with up to a million subjects: CPU time, memory, new subjects, and a flood of them",
    subjects,
    subjectsText,
  ),
  interest: suite(
    "a remote cluster with up to five million subscriptions: speed, memory and pauses",
    interest,
    interestText,
  ),
  limits: suite(
    "relays in Bun, Go and C that do not parse messages, as a lower limit of the CPU time",
    limits,
    limitsText,
  ),
  latency: suite("latency that a server adds at 10, 50 and 80 % of its capacity", latency, latencyText),
  tails: suite("the slowest messages while a server does other work", tails, tailsText),
  request: suite("CPU time and latency of requests to a service in another region", request, requestText),
  micro: suite("parts of the message path without sockets, in nanoseconds", micro, microText),
  capacity: suite(
    "a million subscriptions, 10,000 leaf nodes, 1,000 accounts, 50 regions (only if named)",
    capacity,
    capacityText,
    false,
  ),
  polling: suite(
    "CPU time that a sidecar needs to poll the imports of 1,000 accounts (only if named)",
    polling,
    pollingText,
    false,
  ),
  link: suite(
    "a slow, metered or interrupted link between two regions (only if named)",
    link,
    linkText,
    false,
  ),
  peers: suite(
    "work that a peer can choose: cost, bound, and the wait of others (only if named)",
    peers,
    peersText,
    false,
  ),
};

/** The named suites, or all that belong to a whole run. Fails for an unknown name. */
export function suitesNamed(names: readonly string[]): [name: string, suite: Suite][] {
  if (names.length === 0) return Object.entries(SUITES).filter(([, { inWhole }]) => inWhole);
  return names.map((name) => {
    const found = Object.hasOwn(SUITES, name) ? SUITES[name] : undefined;
    const known = Object.keys(SUITES).join(", ");
    if (found === undefined) throw new Error(`there is no suite "${name}"; suites: ${known}`);
    return [name, found];
  });
}
