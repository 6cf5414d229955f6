// Builds this tunnel's responses to the queries of other tunnels. A reader in another region gets only what
// its gateway login could learn anyway, through the system account or by subscribing. It gets no text about
// files, rules or prices, and no subject that our rules deny it. The full list is in
// docs/develop/security-guarantees.md.

import { dateOf, dayText, type Millis } from "../../lib/clock.ts";
import { digest } from "../../lib/digest.ts";
import { printableName } from "../../lib/printable.ts";
import { PRODUCT_VERSION } from "../../lib/version.ts";
import { readGroup } from "../../protocol/report.ts";
import { RulesDigest } from "../../router/peers/rules-digest.ts";
import type { TunnelCore } from "../../server/tunnel-core.ts";
import type { RegionProblem } from "../api/shapes/statusz.ts";
import type { TrafficRow } from "../api/shapes/trafficz.ts";
import { sortedRows, sumOfVolumes } from "../api/traffic.ts";
import { deliveriesOf } from "../status/delivery/delivery.ts";
import type { IncidentLog } from "../status/incidents/incident-log.ts";
import { problemsOfRegions, reportsByRegion } from "../status/problems/all-regions.ts";
import type { Found } from "../status/problems/kinds.ts";
import { type ProblemSource, problemsOfServer } from "../status/problems/problems.ts";
import type { TrafficPeriods } from "../status/traffic/periods.ts";
import { type TrafficQuery, trafficOf } from "../status/traffic/report.ts";
import { isVisibleTo } from "../status/traffic/rule-trial.ts";
import { deniedMessagesOf, serverNameOf } from "../status/tunnel-status.ts";
import {
  countAt,
  Ledgers,
  type LedgerTotals,
  lossCountsBy,
  NOTHING_COUNTED,
  type RegionCounts,
} from "./ledgers.ts";
import type { Membership } from "./membership.ts";
import {
  FINDINGS_MAX,
  type Figures,
  type Finding,
  LIST_MAX,
  type ResponseHeader,
  type Status,
  type Traffic,
} from "./responses.ts";
import type { Roster } from "./roster.ts";

export interface SuperClusterSource extends ProblemSource {
  readonly core: TunnelCore;
  readonly incidents: IncidentLog;
  readonly history: { readonly subjects: TrafficPeriods | null };
}

/** The region for which a response is built, or null for a tunnel that has proven that it is in our
 *  region. */
export type Reader = string | null;

/** The kinds of problems whose texts other regions may see. They describe connections, which the system
 *  account shows too. Other regions may also see the text of any problem that has a `hop`. */
const CONNECTION_PROBLEMS: ReadonlySet<string> = new Set<Found["kind"]>([
  "region down",
  "region missing",
  "server down",
  "cluster down",
  "link congested",
  "backlog high",
  "link too slow",
]);

/** A rate is measured over at least this time. */
const RATE_MILLIS: Millis = 5_000;

export class OwnResponses {
  readonly ledgers: Ledgers;
  /** True if this tunnel is being removed on purpose. Every response tells the other tunnels so. */
  isRetiring = false;
  readonly #rules = new RulesDigest();
  readonly #digests = new WeakMap<readonly string[], string>();
  /** One or two samples of this process's counts, from which rates are computed. The older sample comes
   *  first, and was taken at least RATE_MILLIS before the newer one. */
  #samples: { readonly at: Millis; readonly counted: LedgerTotals }[];

  constructor(
    private readonly source: SuperClusterSource,
    private readonly roster: Roster,
    private readonly membership: Membership,
  ) {
    const { tunnel, regions, startedAt } = source.core;
    this.ledgers = new Ledgers(tunnel.options.identity.serverId, regions.own);
    this.#samples = [{ at: startedAt, counted: NOTHING_COUNTED }];
  }

  get month(): string {
    return dayText(dateOf(this.source.core.environment.clock)).slice(0, "2026-12".length);
  }

  get #name(): string {
    const { options, localRegion } = this.source.core.tunnel;
    return (options.hop !== null && localRegion.server?.name) || printableName(options.identity.serverName);
  }

  get #accountsDigest(): string {
    const names = this.source.core.tunnel.options.accountNames;
    return names === null ? "" : this.#digests.getOrInsertComputed(names, () => digest(...names.toSorted()));
  }

  /** Updates our ledger, which holds the counts that survive a restart. Returns the counts of this process
   *  alone. */
  count(): LedgerTotals {
    const { core, incidents } = this.source;
    core.regions.updateCounts();
    const sent = [...core.regions.usage.total.clusters];
    const counted = {
      wire: Object.fromEntries(sent.map(([region, { all }]) => [region, all.wireBytes])),
      plain: Object.fromEntries(sent.map(([region, { all }]) => [region, all.plainBytes])),
      received: Object.fromEntries(core.regions.directBytes),
      ...lossCountsBy((name) => Object.fromEntries(incidents.totals[name])),
    };
    this.ledgers.update(this.#name, this.month, counted);
    const last = this.#samples.at(-1)!;
    if (core.now() - last.at >= RATE_MILLIS) this.#samples = [last, { at: core.now(), counted }];
    return counted;
  }

  #header(): ResponseHeader {
    const { core } = this.source;
    const { options, localRegion, serverProbe } = core.tunnel;
    return {
      id: options.identity.serverId,
      name: this.#name,
      address: (options.hop !== null && localRegion.server?.address) || options.identity.url,
      routed: serverProbe?.clusterPeers ?? [],
      routedAgeMs: Math.round(
        Math.min(core.now() - (serverProbe?.countedAt ?? 0), core.now() - core.startedAt),
      ),
      roster: this.roster.entries,
      isRetiring: this.isRetiring,
      isUnnamed: options.hop !== null && localRegion.server === null,
    };
  }

  figures(reader: Reader): Figures {
    const { tunnel, regions } = this.source.core;
    this.count();
    return {
      ...this.#header(),
      ledgers: this.ledgers.all.filter(({ region }) => region === regions.own || region === reader),
      demands: [...tunnel.regions.keys()].flatMap((to) =>
        tunnel.demandsOf(to).map((each) => ({ to, ...each })),
      ),
      rules: reader === null ? this.#rules.of(tunnel.options) : "",
      accounts: reader === null ? this.#accountsDigest : "",
    };
  }

  status(reader: Reader): Status {
    const { core, incidents } = this.source;
    const { localRegion, options } = core.tunnel;
    const counted = this.count();
    const before = this.#samples[0]!;
    const ratesOf = (name: keyof LedgerTotals): RegionCounts => {
      const rateOf = (bytes: number): number =>
        Math.round((1_000 * bytes) / Math.max(1, core.now() - before.at));
      const all = Object.entries(counted[name]);
      return Object.fromEntries(
        all.map(([to, bytes]) => [to, rateOf(bytes - countAt(before.counted[name], to))]),
      );
    };
    const dialers = core.regions.connections.slice(0, LIST_MAX).map(({ gateway, direction, tunneled }) => {
      const [from, to] = direction === "outbound" ? [localRegion.name, gateway] : [gateway, localRegion.name];
      return { name: serverNameOf(tunneled!.accepted), from, to };
    });
    return {
      ...this.figures(reader),
      version: PRODUCT_VERSION,
      serverVersion: options.hop === null ? "" : (localRegion.server?.version ?? ""),
      serverAgeMs: Math.round(core.now() - (localRegion.server?.since ?? core.now())),
      deliveries: deliveriesOf(core),
      sentRates: ratesOf("wire"),
      receivedRates: ratesOf("received"),
      dialers,
      findings: this.#findings(reader),
      incidents: incidents.recent.slice(0, FINDINGS_MAX),
      denied: reader === null ? deniedMessagesOf(core) : [],
      unresolved: this.membership.unresolved.slice(0, LIST_MAX),
    };
  }

  #findings(reader: Reader): Finding[] {
    const { source } = this;
    const reports = reportsByRegion(source.core, problemsOfServer(source));
    const { problems, notices = [] } = problemsOfRegions(source.core, reports, source.lasting);
    const findingOf = (entry: RegionProblem): Finding => {
      const isDisclosed = reader === null || entry.hop !== undefined || CONNECTION_PROBLEMS.has(entry.kind);
      const disclosed = isDisclosed
        ? { ...entry, count: entry.account_count }
        : { kind: entry.kind, since: entry.since };
      const severity = entry.critical ? "critical" : notices.includes(entry) ? "notice" : "warning";
      return { ...readGroup(disclosed), severity };
    };
    return [...problems, ...notices].slice(0, FINDINGS_MAX).map(findingOf);
  }

  /** Builds the response to "traffic". Rows beyond `limit`, and rows that the reader may not see, are added
   *  to their link's remainder row. */
  *traffic(reader: Reader, { limit, ...query }: TrafficQuery & { limit: number }): Generator<void, Traffic> {
    const { core, history } = this.source;
    const { enabled, seconds, links, rows } = yield* trafficOf(core, history.subjects, query);
    const visible: TrafficRow[] = [];
    for (const row of rows) {
      if (reader === null || isVisibleTo(core, reader, row)) visible.push(row);
      yield;
    }
    // Denied and dropped rows get up to half of the limit. They are often small, but they are what an
    // operator looks for.
    const unsent = visible.filter(({ verdict }) => verdict !== "sent").slice(0, limit / 2);
    const shown = new Set(new Set([...unsent, ...visible]).values().take(limit));
    const rest = Map.groupBy(new Set(rows).difference(shown), ({ region, direction, verdict }) =>
      JSON.stringify([region, direction, verdict]),
    );
    const remainders = Array.from(rest.values(), (all): TrafficRow => {
      const { region, direction, verdict } = all[0]!;
      return {
        region,
        direction,
        verdict,
        account: query.account ?? "",
        pattern: ">",
        ...sumOfVolumes(all),
        share: 0,
      };
    });
    return {
      ...this.#header(),
      enabled,
      seconds,
      links: links.map(({ cost, ...link }) => link),
      rows: sortedRows([...shown, ...remainders], "bytes").map(({ cost, ...row }) => row),
    };
  }
}
