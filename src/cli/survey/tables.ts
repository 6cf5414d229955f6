// Formats the survey's texts and tables for both the terminal and the HTML page. It uses the same terms as
// `isthmus status`.

import {
  bytes,
  bytesPerSecond,
  count,
  duration,
  grouped,
  many,
  savedText,
} from "../../monitoring/api/format.ts";
import { sumOf } from "./amount.ts";
import type { Survey, SurveyCause, SurveyLink, SurveyTraffic } from "./shape.ts";

const TRAFFIC_HEADS = ["ON THE WIRE", "COST", "SAVED"];
export const LINK_HEADS = ["LINK", "STATE", "RTT", "MESSAGES", ...TRAFFIC_HEADS];
export const CAUSE_HEADS = ["CAUSE", "LINK", "LAG", ...TRAFFIC_HEADS];

export function linkName({ from, to }: { readonly from: string; readonly to: string }): string {
  return `${from} → ${to}`;
}

export function money(cost: number): string {
  return cost >= 100 ? grouped(cost) : cost.toFixed(2);
}

/** Formats the saving, such as "81 %". If more than a tenth of the traffic was not sampled, it is a lower
 *  bound, such as "≥ 40 %". Without any sample it is "?". */
export function savingOf(traffic: SurveyTraffic): string {
  const { bytes_per_second: all, sampled_bytes_per_second: sampled, saved_bytes_per_second: saved } = traffic;
  if (saved === undefined) return "?";
  return (
    (sampled < 0.9 * all ? "≥ " : "") + (savedText({ wire_bytes: all - saved, saved_bytes: saved }) || "0 %")
  );
}

export function headline({ regions, seconds, server_name: name }: Survey): string {
  const servers = sumOf(regions, (region) => region.servers.length + region.silent_servers);
  const time = seconds === 0 ? "seen" : `watched for ${duration(1_000 * seconds)}`;
  return `${many(regions.length, "region")}, ${many(servers, "server")}, ${time} from ${name}`;
}

/** Explains the columns. */
export function legend({ price_per_gb: price, totals }: Survey): string {
  const extra = Math.round(100 * (totals.packet_bytes_per_second / totals.bytes_per_second - 1)) || 0;
  return `Cost is per month at --price ${price} per GB. TCP and IP add about ${extra} %.`;
}

export function ownText({ own_bytes: own }: Survey): string {
  return `The survey itself has sent ${bytes(Math.round(own))} between regions, which no figure includes.`;
}

export function linkCells(link: SurveyLink): string[] {
  return [linkName(link), link.state, duration(link.rtt_ms ?? null), ...rateCells(link)];
}

export function totalCells({ links, totals }: Survey): string[] {
  return [`all ${many(links.length, "link")}`, "", "", ...rateCells(totals)];
}

function causeName({ kind, account, name }: SurveyCause): string {
  if (name === undefined) return `account ${account}`;
  return `${kind === "consumer" ? "likely consumer" : kind} ${name} (${account})`;
}

export function causeCells(cause: SurveyCause): string[] {
  const { links, lag } = cause;
  const where = links.length > 1 ? many(links.length, "link") : (links[0] ?? "");
  return [causeName(cause), where, lag ? count(lag) : "", ...rateCells(cause).slice(1)];
}

/** Returns the signs of trouble: first those of each link, then those that belong to no single link. */
export function signsOf({ links, signs }: Survey): string[] {
  const ofLinks = links.filter((link) => link.signs.length > 0);
  return [...ofLinks.map((link) => `${linkName(link)}: ${link.signs.join(", ")}`), ...signs];
}

function rateCells(traffic: SurveyTraffic): string[] {
  const [messages, wire] = [traffic.messages_per_second, traffic.bytes_per_second].map(Math.round);
  return [`${count(messages!)}/s`, bytesPerSecond(wire!), money(traffic.cost), savingOf(traffic)];
}
