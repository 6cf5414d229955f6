// Says in plain words whether tunnels would help, and what they would cost.

import { isTestedNats } from "../../lib/version.ts";
import { bytes, bytesPerSecond, count, many } from "../../monitoring/api/format.ts";
import { NEAR_MILLIS } from "../../wan/compression/compression-level.ts";
import { sumOf } from "./amount.ts";
import type { Survey, SurveyLink, SurveyVerdict } from "./shape.ts";
import { listOf } from "./signs.ts";
import { linkName, money, savingOf } from "./tables.ts";

/** The resource use of one tunnel on a 2.0 GHz Xeon, a slow processor that keeps the estimate cautious. At
 *  low rates, each message wakes the process and costs `singleCoreSeconds`. Once the load reaches
 *  `wakeUpCores`, one wake-up handles several messages. Source: the benchmarks `throughput` and `tunnel`. */
const TUNNEL = {
  memoryBytes: 160 << 20,
  restCores: 0.01,
  singleCoreSeconds: 125e-6,
  wakeUpCores: 0.25,
  /** The CPU time per message and per byte at maximum throughput, with compression. */
  messageCoreSeconds: 6e-6,
  byteCoreSeconds: 11e-9,
};

/** Traffic that takes this share of a tunnel's one core leaves too little room for peaks. */
const CEILING_SHARE = 0.6;

/** To be recommended for their savings, tunnels must save at least WORTH_MIN more than their CPU cores cost,
 *  at CORE_PRICE per core. Both amounts are per month. */
const WORTH_MIN = 50;
const CORE_PRICE = 30;
/** The share that compression saves on JSON, which is assumed to be the best case for unsampled traffic. */
const BEST_SAVED_SHARE = 0.85;

type Findings = Omit<Survey, "verdict">;

/** `blindSpot` is a sentence that says why the survey cannot rule out a congested link, or "" if it can.
 *  `hasTunnels` is true if every link already has tunnels. */
export function verdictOf(found: Findings, blindSpot: string, hasTunnels: boolean): SurveyVerdict {
  const loads = loadsOf(found);
  const cores = sumOf(loads, coresFor);
  const tunnels = { count: loads.length, memory_bytes: loads.length * TUNNEL.memoryBytes, cores };
  const verdict = (kind: SurveyVerdict["kind"], title: string, ...reasons: string[]): SurveyVerdict => ({
    kind,
    title,
    reasons: reasons.filter((reason) => reason !== ""),
    tunnels,
  });
  const { links, totals } = found;
  if (links.length === 0 && blindSpot === "")
    return verdict("not needed", "You do not need Isthmus.", "This is a single cluster, without gateways.");
  if (hasTunnels)
    return verdict(
      "unclear",
      "Tunnels are already running.",
      "The servers count bytes before compression: see isthmus status.",
    );
  const [busiest] = loads.toSorted((one, other) => ceilingShareOf(other) - ceilingShareOf(one));
  if (busiest !== undefined && ceilingShareOf(busiest) >= CEILING_SHARE) {
    const advice = "A tunnel uses one core, so first spread this traffic over more servers.";
    return verdict(
      "too busy",
      "Do not use tunnels: they would be a bottleneck.",
      ceilingText(busiest),
      advice,
    );
  }
  const needs = needsText(tunnels);
  const saving = savingText(found);
  const congested = links.filter(({ state }) => state === "congested");
  const unstable = links.filter(({ state }) => state === "unstable");
  if (congested.length > 0) {
    const title = `Tunnels would help: ${subjectOf(congested)} congested.`;
    return verdict("congested", title, queueingText(found), saving, needs);
  }
  const worth = WORTH_MIN + CORE_PRICE * cores;
  if ((totals.saved_cost ?? 0) >= worth) {
    const congestion = blindSpot || "No link is congested.";
    return verdict("expensive", "Tunnels would save money.", congestion, saving, needs);
  }
  if (unstable.length > 0) {
    const change = "They resume a connection after a network outage of up to about 30 s.";
    return verdict("unstable", `Tunnels would help: ${subjectOf(unstable)} unstable.`, change, saving, needs);
  }
  if (blindSpot !== "") return verdict("unclear", "The survey cannot tell.", blindSpot);
  const unsampled = 1 - totals.sampled_bytes_per_second / (totals.bytes_per_second || 1);
  const best = (totals.saved_cost ?? 0) + BEST_SAVED_SHARE * unsampled * totals.cost;
  const facts = `No link is congested, and ${bytesPerSecond(Math.round(totals.bytes_per_second))} cost ${money(totals.cost)} per month.`;
  if (best >= worth) {
    const advice = `Tunnels could save up to ${money(best)}; --sample measures how much.`;
    return verdict("unclear", "It depends on how your messages compress.", facts, advice, needs);
  }
  const gain = `Tunnels would save ${best < 0.01 ? "nothing" : `at most ${money(best)}`}, which does not pay for running them.`;
  return verdict(
    "not needed",
    "You do not need Isthmus.",
    facts,
    gain,
    "If this was not your busiest hour, run the survey again then.",
  );
}

/** What would pass one tunnel per second, in both directions together. */
interface Load {
  readonly region: string;
  readonly messages: number;
  readonly bytes: number;
}

/** Returns the load of each tunnel, if a region's servers share its traffic evenly. */
function loadsOf({ regions, links }: Findings): Load[] {
  return regions.flatMap(({ name: region, servers, silent_servers }) => {
    const length = servers.length + silent_servers;
    const own = links.filter(({ from, to }) => from === region || to === region);
    const messages = sumOf(own, (link) => link.messages_per_second) / length;
    const bytes = sumOf(own, (link) => link.bytes_per_second) / length;
    return Array.from({ length }, () => ({ region, messages, bytes }));
  });
}

/** The load as a share of the most that one tunnel can carry. */
function ceilingShareOf(load: Load): number {
  return load.messages * TUNNEL.messageCoreSeconds + load.bytes * TUNNEL.byteCoreSeconds;
}

function coresFor(load: Load): number {
  const batched = TUNNEL.wakeUpCores + ceilingShareOf(load);
  return (
    TUNNEL.restCores +
    Math.min(load.messages * TUNNEL.singleCoreSeconds + load.bytes * TUNNEL.byteCoreSeconds, batched)
  );
}

function ceilingText(load: Load): string {
  const traffic = `${count(Math.round(load.messages))} messages and ${bytes(Math.round(load.bytes))} per second`;
  const share = Math.round(100 * ceilingShareOf(load));
  return `Each server in ${load.region} exchanges ${traffic}, which is ${share}% of what one tunnel can carry.`;
}

function subjectOf(links: readonly SurveyLink[]): string {
  return `${listOf(links.map(linkName))} ${links.length === 1 ? "is" : "are"}`;
}

/** This text must promise no more than "When a link is congested" in
 *  docs/explanation/tunnel-differences.md. */
function queueingText({ regions }: Findings): string {
  if (!regions.every(({ servers }) => servers.every(({ version }) => isTestedNats(version))))
    return "But fair queuing stays off, because this release was not tested with your nats-server version.";
  return (
    "Other accounts and Raft would skip the backlog, and live traffic would overtake catch-up traffic. " +
    "An account that publishes too much would still wait."
  );
}

function savingText({ totals, links }: Findings): string {
  const { saved_bytes_per_second: saved, saved_cost: cost = 0 } = totals;
  if (saved === undefined) return "";
  if (saved < 0.05 * totals.sampled_bytes_per_second) return "The sampled messages hardly compress.";
  const isNear = links.some((link) => link.cost > 0.1 * totals.cost && (link.rtt_ms ?? 1e3) <= NEAR_MILLIS);
  return (
    `Compression would save ${savingOf(totals)} of the bytes, and ` +
    `${money(cost)} per month${isNear ? ", once link.price_per_gb turns it on for nearby regions" : ""}.`
  );
}

function needsText({ count: length, cores }: SurveyVerdict["tunnels"]): string {
  return (
    `${many(length, "tunnel")} would need ${bytes(TUNNEL.memoryBytes)} each plus any backlog, and ` +
    `${cores.toFixed(cores < 0.1 ? 2 : 1)} cores in total.`
  );
}
