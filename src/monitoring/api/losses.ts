// The texts about lost and unconfirmed messages that the command line and the dashboard share.
// docs/reference/problems.md defines the terms.

import { count, duration, grouped, many, timeOf } from "./format.ts";
import type { RegionLoss } from "./shapes/statusz.ts";
import type { SuperClusterTotals } from "./shapes/superclusterz.ts";

/** The counts that are reported separately, by their names in /superclusterz. */
export const LOSS_COUNTS = ["lost_messages", "unconfirmed_messages", "unknown_loss_incidents"] as const;
export type LossCount = (typeof LOSS_COUNTS)[number];

const BRIEF_MILLIS = 10_000;

const CAUSE_TEXTS = {
  max_age: "messages waited longer than max_age",
  max_pending: "the queue for the link was full",
  closed: "a connection closed",
  unconfirmed: "a connection closed",
  disconnect: "a connection closed",
  too_large: "messages were too large",
  invalid: "messages were invalid",
  over_budget: "a region exceeded its memory budget",
  name_clash: "two regions have a consumer of the same name",
  slow_consumer: "a client read too slowly",
  refused_interest: "the cluster refused subscriptions",
  no_link: "the link was down",
  no_active: "no sidecar was active",
  cluster_split: "the cluster was partitioned",
  failover: "a sidecar failed over",
  crash: "Isthmus crashed, was killed, or could not save its state",
  stop: "Isthmus was stopped or restarted",
} as const;

export type IncidentCause = keyof typeof CAUSE_TEXTS;

/** Whether the incident is only a short interruption, as in a rolling restart, and needs no attention. */
export function isBrief({ lost_messages: lost, no_link_ms: gapMillis, causes }: RegionLoss): boolean {
  const isOfLink = (cause: string) => /^(disconnect|no_link|unconfirmed|failover|no_active)$/.test(cause);
  return lost === 0 && gapMillis < BRIEF_MILLIS && causes.every(isOfLink);
}

export function lossCountsOf(losses: readonly RegionLoss[]): Record<LossCount, number> {
  return {
    lost_messages: losses.reduce((sum, loss) => sum + loss.lost_messages, 0),
    unconfirmed_messages: losses.reduce((sum, loss) => sum + loss.unconfirmed_messages, 0),
    unknown_loss_incidents: losses.filter(({ uncounted }) => uncounted).length,
  };
}

/** Such as "2,977 messages lost and 46 unconfirmed in the last hour"; "" without incidents. */
export function lossSummary(losses: readonly RegionLoss[] = []): string {
  return losses.length === 0 ? "" : amountText(losses, "", " in the last hour");
}

/** Such as "unknown losses in 2 incidents and at 1 server"; "" if all losses were counted. */
export function unknownLossesText(totals: SuperClusterTotals): string {
  const { unknown_loss_incidents: incidents, unknown_loss_servers: servers } = totals;
  const places = [
    ...(incidents ? [`in ${many(incidents, "incident")}`] : []),
    ...(servers ? [`at ${many(servers, "server")}`] : []),
  ];
  return places.length === 0 ? "" : `unknown losses ${places.join(" and ")}`;
}

/** Formats the number of lost or unconfirmed messages. If some losses are unknown, it is a lower bound, or
 *  "?" in place of 0. */
export function lossCountText(
  totals: SuperClusterTotals,
  name: LossCount,
  format: (messages: number) => string = count,
): string {
  const messages = totals[name];
  if (messages !== undefined && unknownLossesText(totals) === "") return format(messages);
  return messages ? `≥${format(messages)}` : "?";
}

/** Such as "7 messages of APP lost, and an unknown number possibly lost in 55 s without a link". */
export function lossAmount(loss: RegionLoss): string {
  return amountText([loss], loss.accounts.length === 0 ? "" : ` of ${loss.accounts.join(", ")}`, "");
}

/** `whose` is inserted after the word "messages", and `when` after the counts. */
function amountText(losses: readonly RegionLoss[], whose: string, when: string): string {
  const { lost_messages: lost, unconfirmed_messages: unconfirmed, ...rest } = lossCountsOf(losses);
  // Always mention how long the link was down, because far more messages may have been lost during that time
  // than were counted.
  const gap = Math.max(...losses.map(({ no_link_ms }) => no_link_ms));
  const during = gap === 0 ? "" : ` in ${duration(gap)} without a link`;
  if (lost + unconfirmed === 0) return `an unknown number of messages${whose} possibly lost${when || during}`;
  const unknown = rest.unknown_loss_incidents === 0 ? "" : `, and an unknown number possibly lost${during}`;
  if (lost === 0) return `${messagesText(unconfirmed)}${whose} unconfirmed${when}${unknown}`;
  const also = unconfirmed === 0 ? "" : ` and ${grouped(unconfirmed)} unconfirmed`;
  return `${messagesText(lost)}${whose} lost${also}${when}${unknown}`;
}

/** Such as "2,977 messages". */
export function messagesText(messages: number): string {
  return `${grouped(messages)} ${messages === 1 ? "message" : "messages"}`;
}

/** Such as "a connection closed; the link was down". An unknown cause from a newer peer is shown by its
 *  name. */
export function causesText({ causes }: RegionLoss): string {
  const texts = causes.map((cause) =>
    Object.hasOwn(CAUSE_TEXTS, cause) ? CAUSE_TEXTS[cause as IncidentCause] : cause,
  );
  return [...new Set(texts)].join("; ");
}

/** Such as "between east and west", "between east and leaf nodes (shop-1, shop-7)", or "in east". */
export function lossPlace({ region, about, peers }: RegionLoss): string {
  const own = region === "" ? "this server" : region;
  const names = peers === undefined ? "" : ` (${peers.join(", ")})`;
  return about === "" ? `in ${own}` : `between ${own} and ${about}${names}`;
}

/** Such as "5 min ago in east: 7 messages lost (messages were invalid)". `now` is the server's time. */
export function lossLine(loss: RegionLoss, now: string): string {
  const ago = duration(Math.max(1_000, timeOf(now)! - timeOf(loss.end)!));
  const source = loss.reported ? `, says ${loss.region}` : "";
  return `${ago} ago ${lossPlace(loss)}${source}: ${lossAmount(loss)} (${causesText(loss)})`;
}
