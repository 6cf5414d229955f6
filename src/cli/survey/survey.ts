// Runs a survey and assembles its result.

import { PRODUCT_VERSION } from "../../lib/version.ts";
import { count, many } from "../../monitoring/api/format.ts";
import type { Endpoint } from "../load/endpoint.ts";
import { countsAccounts } from "./account-counters.ts";
import { type Amount, plus, sumOf, total, weightOf } from "./amount.ts";
import { bytesOf, type Part, partsOf } from "./attribution.ts";
import type { WatchedLink } from "./gateway-counters.ts";
import type { Survey, SurveyCause, SurveyLink, SurveyTraffic } from "./shape.ts";
import { commonSigns, isLate, listOf, POLLS_MIN, stateOf } from "./signs.ts";
import { linkName } from "./tables.ts";
import { verdictOf } from "./verdict.ts";
import { Watch } from "./watch.ts";

const MONTH_SECONDS = 30 * 86_400;
/** A gap in the measurements is mentioned only if it affects more than this share of all bytes. */
const REMARK_SHARE = 0.1;

export interface SurveyOptions {
  readonly seconds: number;
  readonly pricePerGb: number;
  readonly inboxPrefix?: string | undefined;
}

/** `system` is logged in to the system account, and each of `samples` to an account that is to be sampled. */
export async function runSurvey(
  system: Endpoint,
  samples: readonly Endpoint[],
  { seconds, pricePerGb, inboxPrefix }: SurveyOptions,
): Promise<Survey> {
  const watch = new Watch(system, inboxPrefix);
  await watch.run(seconds, samples);
  const { gateways } = watch;
  const rates = new Map<WatchedLink, Amount>();
  for (const link of gateways.links) {
    const rate = gateways.trafficOf(link, watch.seconds)?.rate;
    if (rate !== undefined) rates.set(link, plus(rate, watch.own(link.from, link.to), -1 / watch.seconds));
  }
  const parts = await partsOf(watch, rates);
  const own = watch.system.ownTraffic();
  const found = {
    now: new Date().toISOString(),
    version: PRODUCT_VERSION,
    server_name: watch.system.home.name,
    seconds: Math.round(watch.seconds),
    price_per_gb: pricePerGb,
    regions: gateways.regions.map((name) => ({
      name,
      servers: gateways
        .serversOf(name)
        .map((server) => ({ name: server.name, version: server.version }))
        .sort((a, b) => a.name.localeCompare(b.name)),
      silent_servers: gateways.silentCount(name),
    })),
    links: linksOf(watch, parts, pricePerGb),
    totals: trafficOf(parts, pricePerGb),
    causes: causesOf(parts, pricePerGb),
    signs: commonSigns(watch),
    unseen: parts.length === 0 ? [] : [...missingServers(watch), ...missingDetails(watch, parts)],
    own_bytes: weightOf(total(gateways.links.map(({ from, to }) => own(from, to)))),
  };
  const hasTunnels = rates.size > 0 && gateways.links.every(({ hasTunnel }) => hasTunnel);
  return { ...found, verdict: verdictOf(found, blindSpotOf(watch, rates.size), hasTunnels) };
}

function trafficOf(parts: readonly Part[], pricePerGb: number): SurveyTraffic {
  const costOf = (rate: number): number => (rate * MONTH_SECONDS * pricePerGb) / 1e9;
  const wireOf = (part: Part): number => bytesOf(part).wire;
  const sampled = parts.filter(({ sample }) => sample !== undefined);
  const saved = sumOf(sampled, (part) => bytesOf(part).saved);
  return {
    messages_per_second: sumOf(parts, ({ rate }) => rate.messages),
    bytes_per_second: sumOf(parts, wireOf),
    packet_bytes_per_second: sumOf(parts, (part) => bytesOf(part).packets),
    cost: costOf(sumOf(parts, wireOf)),
    sampled_bytes_per_second: sumOf(sampled, wireOf),
    ...(sampled.length === 0 ? {} : { saved_bytes_per_second: saved, saved_cost: costOf(saved) }),
  };
}

function linksOf(watch: Watch, parts: readonly Part[], pricePerGb: number): SurveyLink[] {
  const byLink = [...Map.groupBy(parts, ({ link }) => link)];
  const traffics = new Map(byLink.map(([link, own]) => [linkName(link), trafficOf(own, pricePerGb)]));
  const links = byLink.map(([link]): SurveyLink => {
    const { from, to, rttMillisMin, pending } = link;
    const traffic = traffics.get(linkName(link))!;
    const reverse = traffics.get(linkName({ from: to, to: from }))?.bytes_per_second ?? 0;
    const { rate, rates } = watch.gateways.trafficOf(link, watch.seconds)!;
    const scale = traffic.bytes_per_second / (weightOf(rate) || 1);
    const polls = Array.from({ length: watch.pollCount - 1 }, (_, at) => at + 1);
    return {
      from,
      to,
      ...stateOf(watch, link, traffic.bytes_per_second, reverse),
      ...(Number.isFinite(rttMillisMin) ? { rtt_ms: rttMillisMin } : {}),
      ...traffic,
      history: {
        bytes_per_second: polls.map((at) => (rates[at] ? Math.round(scale * weightOf(rates[at])) : null)),
        pending_bytes: polls.map((at) => pending[at] ?? null),
      },
    };
  });
  const rankOf = ({ state }: SurveyLink): number => ["congested", "unstable", "ok"].indexOf(state);
  return links.sort((a, b) => rankOf(a) - rankOf(b) || b.bytes_per_second - a.bytes_per_second);
}

function causesOf(parts: readonly Part[], pricePerGb: number): SurveyCause[] {
  const figuresOf = (own: readonly Part[]): SurveyTraffic & { links: string[] } => {
    const traffic = trafficOf(own, pricePerGb);
    const rates = [...Map.groupBy(own, ({ link }) => linkName(link))]
      .map(([name, each]) => ({ name, rate: sumOf(each, (part) => bytesOf(part).wire) }))
      .filter(({ rate }) => rate >= 0.01 * traffic.bytes_per_second);
    return { links: rates.sort((a, b) => b.rate - a.rate).map(({ name }) => name), ...traffic };
  };
  const accounts = [...Map.groupBy(parts, ({ account }) => account)]
    .map(([account, own]): SurveyCause => ({ kind: "account", account, ...figuresOf(own) }))
    .filter(({ account, bytes_per_second: rate }) => account !== "" && rate >= 1);
  const transfers = parts.flatMap((part): SurveyCause[] => {
    if (part.transfer === undefined) return [];
    const { kind, account, name, lag } = part.transfer;
    return [{ kind, account, name, lag, ...figuresOf([part]) }];
  });
  return [...accounts, ...transfers].sort((a, b) => b.bytes_per_second - a.bytes_per_second);
}

/** Returns why the survey cannot rule out a congested link, or "" if it can. */
function blindSpotOf(watch: Watch, linkCount: number): string {
  const { system, gateways, failure, pollCount } = watch;
  if (system.isRefused)
    return "Only a system account user can see gateways. Log in as one with --context, --creds or --user.";
  if (gateways.servers.length === 0) return `${failure || `${system.home.name} has not answered`}.`;
  if (gateways.links.length === 0)
    return gateways.servers.some(({ hasGateway }) => hasGateway)
      ? "No gateway is connected; see the servers' logs."
      : "";
  if (system.regionsOverBudget.length > 0)
    return `The survey's own responses from ${listOf(system.regionsOverBudget)} were large enough to congest a link; run it there.`;
  const isHeard = (region: string): boolean =>
    gateways.silentCount(region) === 0 &&
    gateways.serversOf(region).every(({ poll }) => poll === pollCount - 1);
  const silent = gateways.regions.filter((region) => !isHeard(region));
  if (silent.length > 0 || linkCount === 0)
    return `Too few responses came from ${listOf(silent)}. A link may be congested, or a server down; run the survey there.`;
  if (pollCount < POLLS_MIN) return "The survey was too short to rule out a congested link; raise --seconds.";
  const late = gateways.links.filter((link) => isLate(watch, link)).map(linkName);
  return late.length === 0 ? "" : `Responses are late on ${listOf(late)}. A slow link may be congested.`;
}

function missingServers({ gateways, pollCount, failure, seconds }: Watch): string[] {
  const rough = gateways.links.filter((link) => gateways.trafficOf(link, seconds)?.isRough).map(linkName);
  const silent = gateways.regions.flatMap((region) => {
    const silentCount = gateways.silentCount(region);
    if (silentCount === 0) return [];
    return gateways.serversOf(region).length === 0 ? region : `${many(silentCount, "server")} of ${region}`;
  });
  const gone = gateways.servers.filter(({ poll }) => poll < pollCount - 1).map(({ name }) => name);
  return [
    ...(failure === "" ? [] : [failure]),
    ...(rough.length === 0
      ? []
      : [
          `the exact rate of ${listOf(rough)} (the figure can be far off, so run the survey in the receiving region)`,
        ]),
    ...(silent.length === 0 ? [] : [`no response from ${listOf(silent)}`]),
    ...(gone.length === 0 ? [] : [`no final response from ${listOf(gone)}`]),
    ...(gateways.links.some(({ hasTunnel }) => hasTunnel)
      ? ["what your tunnels already save (see isthmus status)"]
      : []),
  ];
}

function missingDetails(
  { gateways, hasTooManyAccounts, streams, samplers }: Watch,
  parts: readonly Part[],
): string[] {
  const wireOf = (some: readonly Part[]): number => sumOf(some, (part) => bytesOf(part).wire);
  const least = REMARK_SHARE * wireOf(parts);
  const remarks: string[] = [];
  if (hasTooManyAccounts) remarks.push("the traffic of each account (there are too many to list safely)");
  else if (wireOf(parts.filter(({ account }) => account === "")) > least)
    remarks.push(
      gateways.servers.every(countsAccounts)
        ? "the account of some traffic (the account counters do not add up to the link's total)"
        : "the traffic of each account (this requires nats-server 2.11 or later)",
    );
  if (streams.skippedCount > 0)
    remarks.push(`${count(streams.skippedCount)} streams and consumers (there are too many to list safely)`);
  for (const { account, server, isJetStreamUnavailable } of samplers.keys()) {
    if (account === "") remarks.push(`a sample at ${server.name}, which has not answered the system account`);
    if (isJetStreamUnavailable)
      remarks.push(
        `stored messages of ${account} in ${server.region} (JetStream is unavailable, so try again later)`,
      );
  }
  const unsampled = parts.filter(({ sample }) => sample === undefined);
  if (wireOf(unsampled) <= least) return remarks;
  const { account, link } = unsampled.reduce((a, b) => (bytesOf(a).wire >= bytesOf(b).wire ? a : b));
  const wasTried = samplers
    .keys()
    .some((each) => each.server.region === link.to && each.account === (account || each.account));
  const share = Math.round((100 * wireOf(unsampled)) / wireOf(parts));
  const advice = wasTried
    ? "requests, queue groups and remote streams are not sampled"
    : `add --sample with a login${account && ` for ${account}`} in ${link.to}`;
  remarks.push(`the compression ratio of ${share} % of the traffic (${advice})`);
  const guessed = wireOf(unsampled) - sumOf(unsampled, ({ rate }) => rate.bytes);
  if (guessed > least)
    remarks.push(
      `the subjects of small messages (${Math.round((100 * guessed) / wireOf(parts))} % of the traffic is estimated)`,
    );
  return remarks;
}
