// What the command line and the dashboard say of lost messages.

import { duration, timeOf } from "./format.ts";
import type { RegionLoss } from "./shapes/statusz.ts";

/** Such as "2,977 messages lost in the last hour, maybe more"; "" without losses. */
export function lossSummary(losses: readonly RegionLoss[] = []): string {
  if (losses.length === 0) return "";
  if (losses.every(({ messages }) => messages === 0)) return "messages may have been lost in the last hour";
  // Always mention the time without a link: far more messages may have been lost in it than were counted.
  const gap = Math.max(...losses.map(({ no_link_ms }) => no_link_ms));
  const more = gap > 0 ? `, and an unknown number in ${duration(gap)} without a link` : moreText(losses);
  return `${countText(losses)} lost in the last hour${more}`;
}

/** Such as "2,977 messages of APP, maybe more; 55 s without a link". */
export function lossAmount(loss: RegionLoss): string {
  const { messages, accounts, no_link_ms: gap } = loss;
  const whose = accounts.length === 0 ? "" : ` of ${accounts.join(", ")}`;
  const time = gap === 0 ? "" : `; ${duration(gap)} without a link`;
  if (messages === 0) return `an unknown number of messages${whose}${time}`;
  return `${countText([loss])}${whose}${moreText([loss])}${time}`;
}

/**
 * Formats the number of lost messages. It says "about" if some were only unconfirmed, and so may have
 * arrived.
 */
function countText(losses: readonly RegionLoss[]): string {
  const messages = losses.reduce((sum, loss) => sum + loss.messages, 0);
  const about = losses.some(({ causes }) => causes.includes("unconfirmed")) ? "about " : "";
  return `${about}${messages.toLocaleString("en-US")} ${messages === 1 ? "message" : "messages"}`;
}

function moreText(losses: readonly RegionLoss[]): string {
  return losses.some(({ uncounted }) => uncounted) ? ", maybe more" : "";
}

/** Such as "between east and west", or "in east". */
export function lossPlace({ region, about }: RegionLoss): string {
  const own = region === "" ? "this server" : region;
  return about === "" ? `in ${own}` : `between ${own} and ${about}`;
}

/** Such as "5 min ago between east and west: 7 messages of APP (max_age)". `now`: the server's time. */
export function lossLine(loss: RegionLoss, now: string): string {
  const ago = duration(Math.max(1_000, timeOf(now)! - timeOf(loss.end)!));
  const source = loss.reported ? `, says ${loss.region}` : "";
  return `${ago} ago ${lossPlace(loss)}${source}: ${lossAmount(loss)} (${loss.causes.join(", ")})`;
}
