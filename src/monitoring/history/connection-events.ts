// Derives events from what connections already record: closes, and changes of interest mode. All closes with
// the same reason since the last sample become one event, as do all changes to the same mode.

import type { CloseReason } from "../../connection/session/close.ts";
import { KIND_WORDS, Kind } from "../../connection/session/kind.ts";
import type { Millis } from "../../lib/clock.ts";
import { regionOf } from "../../lib/region-name.ts";
import type { AnyCore } from "../../server/any-core.ts";
import { namesText } from "../api/format.ts";
import { nameOr } from "../api/links.ts";
import type { TimelineEvent } from "./timeline.ts";

/** Close reasons that result from a failover or reload, which has its own event. */
const PLANNED: ReadonlySet<CloseReason> = new Set(["Standby", "Configuration Changed"]);

/** Yields events for the connections to other servers that closed or were interrupted after `from`. `region`
 *  is our own region. */
export function* closedEvents(core: AnyCore, region: string, from: Millis): Iterable<TimelineEvent> {
  const closed = core.past.recent
    .toArray()
    .filter(({ at, session, reason }) => at > from && session.kind !== Kind.Client && !PLANNED.has(reason));
  const groups = Map.groupBy(closed, ({ session, reason }) => `${KIND_WORDS[session.kind]} ${reason}`);
  for (const all of groups.values()) {
    const { at, session, reason: cause } = all.at(-1)!;
    const peers = new Set(all.map(({ session: { clientName, remote } }) => nameOr(clientName, remote.ip)));
    const text = `${KIND_WORDS[session.kind]} connections with ${namesText([...peers].sort())}`;
    yield { at, kind: "closed", region, text, cause };
  }
  for (const { name, history } of core.regions.remotes.values()) {
    const broken = history.toArray().findLast(({ at, what }) => at > from && what === "paused");
    if (broken === undefined) continue;
    const text = `gateway connection to ${name}; messages wait for the next one`;
    yield { at: broken.at, kind: "closed", region, text, cause: broken.why };
  }
}

/** Yields events for the accounts whose interest mode changed after `from`. The list may be incomplete,
 *  because a connection records only its most recent changes. */
export function* modeEvents(core: AnyCore, from: Millis): Iterable<TimelineEvent> {
  for (const { gateway, direction, modes } of core.regions.connections) {
    const changes = modes.recent.toArray().filter(({ at }) => at > from);
    const rest = changes.length === modes.recent.capacity ? " and more" : "";
    for (const [mode, all] of Map.groupBy(changes, (change) => change.mode)) {
      if (mode === "Transitioning") continue;
      const names = [...new Set(all.map(({ account }) => core.accounts.text(account)))].sort();
      const accounts = rest === "" ? namesText(names) : names.slice(0, 3).join(", ") + rest;
      const text = `${mode} for messages ${direction === "outbound" ? "to" : "from"} ${gateway}: ${accounts}`;
      yield { at: all.at(-1)!.at, kind: "mode", region: regionOf(gateway), text, cause: "" };
    }
  }
}
