// The texts of the tile for lost messages. The tile states the amount once, and its incidents add when, where
// and why.

import { duration, grouped, many, timeOf } from "../api/format.ts";
import { causesText, lossCountsOf, lossPlace } from "../api/losses.ts";
import type { RegionLoss, RegionStatus } from "../api/shapes/statusz.ts";

export const LOSSES_TITLE = "Messages lost, last hour";

/** Boxes do not share their incidents with each other. */
export const LOSSES_SCOPE = "this box and other regions";

interface LossFigure {
  readonly state: "up" | "degraded" | "down";
  readonly text: string;
  readonly more: string;
}

/** `losses` is not empty. An unknown loss is never shown as 0. */
export function lossFigure(losses: readonly RegionLoss[]): LossFigure {
  const { lost_messages: lost, unconfirmed_messages: unconfirmed, ...rest } = lossCountsOf(losses);
  const more = unconfirmed === 0 ? "" : `${grouped(unconfirmed)} unconfirmed`;
  if (lost === 0) return { state: "degraded", text: "Unknown", more: more || "some may have been lost" };
  if (rest.unknown_loss_incidents === 0) return { state: "down", text: grouped(lost), more };
  return { state: "down", text: `≥\u00a0${grouped(lost)}`, more: more || "not all could be counted" };
}

/** The tile while no loss is recorded. It speaks only for the regions that report their losses. */
export function noLossFigure(regions: readonly RegionStatus[]): LossFigure {
  const silent = regions.filter(({ link, report }) => link !== "own" && report === undefined).length;
  if (silent === 0) return { state: "up", text: "0", more: "none recorded" };
  return { state: "up", text: "0 here", more: `unknown in ${many(silent, "region")}` };
}

interface Incident {
  /** Such as "5 min ago between east and west". */
  readonly head: string;
  /** Such as "the link was down · 55 s without a link · account APP". */
  readonly text: string;
}

/** An incident repeats no amount of the tile, so it has a count only if another incident has one too. */
export function incidentsOf(losses: readonly RegionLoss[], now: string): Incident[] {
  const share = (loss: RegionLoss, count: "lost" | "unconfirmed"): string | false => {
    const key = `${count}_messages` as const;
    const isShared = losses.some((other) => other !== loss && other[key] > 0);
    return isShared && loss[key] > 0 && `${grouped(loss[key])} ${count}`;
  };
  return losses.map((loss) => {
    const { no_link_ms: gap, accounts } = loss;
    const ago = duration(Math.max(1_000, timeOf(now)! - timeOf(loss.end)!));
    const facts = [
      causesText(loss),
      share(loss, "lost"),
      share(loss, "unconfirmed"),
      gap > 0 && `${duration(gap)} without a link`,
      accounts.length > 0 && `${accounts.length === 1 ? "account" : "accounts"} ${accounts.join(", ")}`,
    ];
    const source = loss.reported ? `, says ${loss.region}` : "";
    return { head: `${ago} ago ${lossPlace(loss)}${source}`, text: facts.filter(Boolean).join(" · ") };
  });
}
