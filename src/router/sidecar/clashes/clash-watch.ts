// Periodically reviews the JetStream name clashes (name-clashes.ts), reports them to the standby, and lists
// them as problems. A standby cannot find clashes itself, because it cannot tell the cluster's own interest
// from the interest that the active server has brought in from other regions.

import type { Millis } from "../../../lib/clock.ts";
import { CLASH_MILLIS } from "../../../lib/limits.ts";
import { regionOf } from "../../../lib/region-name.ts";
import type { GatewayRemotes } from "../../gateway/remotes.ts";
import type { LeafRemotes } from "../../leaf/remotes.ts";
import type { RoutingCore } from "../../routing/receivers/core.ts";
import type { ReportedClash } from "../failover/status.ts";
import { type Clash, STANDINGS } from "./clash.ts";
import { type NameClashes, shownName } from "./name-clashes.ts";

const TICK_MILLIS: Millis = 1_000;
/** The list of clashes is sent to the standby in parts of about this many bytes. All heartbeats of one second
 *  carry the same part. */
const REPORT_BYTES = 2_000;
/** A clash of a consumer's name is listed as a notice for this long after a message last used the name.
 *  Unused names are not listed, because an operator could not clear that notice: with `js_ack_fc_v2`, no
 *  message uses the clashing subjects, but nats-server still subscribes to them. */
const LISTED_MILLIS: Millis = 3_600_000;
/** A clash is listed as a problem for this long after it last dropped a delivery. The time must outlast the
 *  pauses between redeliveries, and the five minutes for which the alert waits. */
const DROPPING_MILLIS: Millis = 600_000;
const LISTED_COUNT_MAX = 20;

interface ClashCore extends Pick<RoutingCore, "accounts" | "outbounds" | "now"> {
  readonly clashes: NameClashes;
  readonly remotes: GatewayRemotes | null;
  readonly leafs: { readonly remotes: LeafRemotes } | null;
}

export class ClashWatch {
  /** The part of the list of clashes that the next heartbeats carry. */
  report: readonly ReportedClash[] = [];
  #unreported: Iterator<ReportedClash, void> | null = null;
  #nextAt: Millis = 0;

  constructor(private readonly core: ClashCore) {}

  tick(now: Millis): void {
    if (now < this.#nextAt) return;
    this.#nextAt = now + TICK_MILLIS;
    const { clashes, leafs, remotes } = this.core;
    const accounts = leafs?.remotes.all.filter(isDown).map(({ options }) => options.account);
    const regions = [...(remotes?.all.values() ?? [])].map(({ name }) => regionOf(name));
    const down = { accounts: new Set(accounts), regions: new Set(regions) };
    for (const { gateway } of this.core.outbounds) down.regions.delete(regionOf(gateway));
    clashes.review(now, (account, region) =>
      region === clashes.ownRegion ? down.accounts.has(account) : down.regions.has(region),
    );
    this.report = this.#nextPart();
  }

  #nextPart(): ReportedClash[] {
    const part: ReportedClash[] = [];
    this.#unreported ??= this.#remembered();
    for (let bytes = 0; bytes < REPORT_BYTES && this.#unreported !== null;) {
      const { done, value } = this.#unreported.next();
      if (done === true) this.#unreported = null;
      else bytes += JSON.stringify(part[part.push(value) - 1]).length;
    }
    return part;
  }

  *#remembered(): Generator<ReportedClash, void> {
    for (const [account, clashes] of this.core.clashes.accounts) {
      for (const [pattern, { claims }] of clashes) {
        const remembered = [...claims].filter(([, { until }]) => until > 0);
        const alike = Map.groupBy(remembered, ([, { standing, until }]) => `${standing} ${until}`);
        for (const group of alike.values()) {
          const { standing, until } = group[0]![1];
          const leftMillis = Math.max(0, Math.floor(until - this.core.now()));
          yield [account, pattern, leftMillis, standing, ...group.map(([region]) => region)];
        }
      }
    }
  }

  /** Handles the report in a heartbeat of the active server. */
  onReport(report: readonly ReportedClash[], now: Millis): void {
    const { accounts, clashes } = this.core;
    for (const [name, pattern, leftMillis, word, ...regions] of report) {
      const account = accounts.idOf(name);
      const standing = STANDINGS.find((each) => each === word);
      if (account === 0 || standing === undefined) continue;
      const claims = new Map(regions.map((region) => [region, standing]));
      clashes.learn(account, pattern, claims, now + Math.min(leftMillis, CLASH_MILLIS));
    }
  }

  *problems(): Iterable<{ account: string; about: string; reason: string; isDropping: boolean }> {
    const now = this.core.now();
    const isDropping = ({ droppedAt }: Clash): boolean =>
      droppedAt !== null && now - droppedAt < DROPPING_MILLIS;
    for (const [account, clashes] of this.core.clashes.accounts) {
      const listed = new Set<string>();
      // A consumer has a clash for each of its subjects, and the list is limited, so harmful ones go first.
      const { harmful = [], idle = [] } = Object.groupBy(clashes.values(), (clash) =>
        isDropping(clash) ? "harmful" : "idle",
      );
      for (const clash of [...harmful, ...idle]) {
        const { name, usedAt } = clash;
        if (name.kind === "consumer" && (usedAt === null || now - usedAt >= LISTED_MILLIS)) continue;
        const about = shownName(name);
        const regions = [...clash.regionsOf("trusted"), ...clash.regionsOf("listed")];
        if (listed.has(about) || regions.length < 2) continue;
        const blocked = regions.filter((region) => clash.blocked.includes(region));
        const effect = effectOf(blocked.length === regions.length ? null : blocked, isDropping(clash));
        const reason = `the ${name.kind} "${about}" exists in the regions ${quoted(regions)}, so ${effect}`;
        yield { account, about, reason, isDropping: isDropping(clash) };
        if (listed.add(about).size === LISTED_COUNT_MAX) break;
      }
    }
  }
}

/** `blocked` is null if the clash affects all regions. */
function effectOf(blocked: readonly string[] | null, isDropping: boolean): string {
  if (blocked === null)
    return isDropping ? "its deliveries to other regions are dropped" : "no other region can use it";
  const where = `to or from ${quoted(blocked)}`;
  return isDropping ? `its deliveries ${where} are dropped` : `its messages do not cross ${where}`;
}

function isDown({ state }: { readonly state: string }): boolean {
  return state === "waiting" || state === "dialing";
}

function quoted(regions: readonly string[]): string {
  return regions
    .toSorted()
    .map((region) => `"${region}"`)
    .join(" and ");
}
