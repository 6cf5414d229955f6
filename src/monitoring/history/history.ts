// The last hour's traffic and the recent events, which the dashboard shows. They are sampled in time slices
// and kept only in memory; see decision 43.

import { dateOf, type Millis } from "../../lib/clock.ts";
import { Lasting } from "../../lib/lasting.ts";
import { PRODUCT_VERSION } from "../../lib/version.ts";
import { CHANGE_REASONS } from "../../router/sidecar/failover/status.ts";
import type { AnyCore } from "../../server/any-core.ts";
import { namesText } from "../api/format.ts";
import type { EventKind, Historyz, ServerEvent } from "../api/shapes/history.ts";
import type { Problem } from "../api/shapes/servers.ts";
import { findingsOf } from "../api/status.ts";
import { statusOf } from "../endpoints/statusz.ts";
import type { Sliced } from "../query/slices.ts";
import { keyOfEntry } from "../status/problems/all-regions.ts";
import { TrafficPeriods } from "../status/traffic/periods.ts";
import { closedEvents, modeEvents } from "./connection-events.ts";
import { StatusEvents } from "./status-events.ts";
import { Timeline } from "./timeline.ts";
import { TrafficHistory } from "./traffic.ts";

export class History {
  /** The traffic by subject; null if it is not counted. */
  readonly subjects: TrafficPeriods | null;
  /** Tracks how long each entry of /statusz has lasted across the samples. */
  readonly lasting = new Lasting();
  readonly #timeline = new Timeline();
  readonly #status = new StatusEvents(this.#timeline);
  readonly #traffic: TrafficHistory;
  readonly #region: string;
  /** The time up to which events have been added to the timeline. */
  #collectedAt: Millis = 0;

  constructor(private readonly core: AnyCore) {
    this.subjects = TrafficPeriods.start(core);
    this.#traffic = new TrafficHistory(core);
    this.#region = core.regions.own;
    this.#add(core.now(), "start", `${core.options.client.serverName}, version ${PRODUCT_VERSION}`);
  }

  /** Takes a sample. Call it every five seconds with this server's problems, and let each sample finish
   *  before the next starts. */
  *sample(problems: readonly Problem[]): Sliced<void> {
    yield* this.#traffic.sample();
    yield* this.subjects?.advance() ?? [];
    yield;
    const status = statusOf({ core: this.core, lasting: this.lasting }, problems);
    this.lasting.check(
      findingsOf(status).map((entry) => [keyOfEntry(entry), entry]),
      this.core.now(),
    );
    this.#status.check(status, this.core.now());
    yield;
    this.#collect();
  }

  /** Records a reload. `result` is the list of changed keys, or the reason why the reload was refused. */
  reloaded(result: readonly string[] | string): void {
    const now = this.core.now();
    if (typeof result === "string")
      this.#add(now, "reload refused", "the configuration is unchanged", result);
    else {
      // Changes to several keys of the same list entry are shown as one.
      const keys = [...new Set(result.map((key) => key.replace(/\].*/s, "]")))];
      this.#add(now, "reload", keys.length === 0 ? "no changes" : `changed ${namesText(keys)}`);
    }
  }

  /** The last samples of the series `key`, or of all series if `key` is "". */
  traffic(key: string, samples: number): Pick<Historyz, "at" | "series"> {
    const { times, series } = this.#traffic.read(key, samples);
    return { at: times.map((at) => Math.round(dateOf(this.core.environment.clock, at) / 1_000)), series };
  }

  /** Newest first. */
  events(): ServerEvent[] {
    return this.#timeline.read(this.core.environment.clock);
  }

  #collect(): void {
    const { core } = this;
    const from = this.#collectedAt;
    this.#collectedAt = core.now();
    for (const { at, active, before, cause } of core.pair?.status.recent ?? []) {
      if (at <= from) continue;
      if (before === "") this.#add(at, "active", `${active} is active`);
      else this.#add(at, "failover", `${active} replaces ${before}`, CHANGE_REASONS[cause]);
    }
    for (const event of closedEvents(core, this.#region, from)) this.#timeline.add("connections", event);
    for (const event of modeEvents(core, from)) this.#timeline.add("modes", event);
  }

  #add(at: Millis, kind: EventKind, text: string, cause = ""): void {
    this.#timeline.add("server", { at, kind, region: this.#region, text, cause });
  }
}
