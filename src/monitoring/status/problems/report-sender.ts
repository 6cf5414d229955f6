// Sends our status report to each Isthmus server that has dialed our gateway or has a route to us, and again
// whenever it changes.

import type { RemoteRuleOptions } from "../../../access/border/rules.ts";
import type { Session } from "../../../connection/session/session.ts";
import { dateOf, type Millis, NEVER } from "../../../lib/clock.ts";
import { arePeers, regionOf } from "../../../lib/region-name.ts";
import {
  REPORT_NAMES_MAX,
  REPORT_PROBLEMS_MAX,
  type Report,
  type ReportedRule,
  reportLine,
} from "../../../protocol/report.ts";
import { GatewayInbound } from "../../../router/gateway/inbound.ts";
import { REPEAT_REPORT_MILLIS } from "../../../router/known-servers/cluster-links.ts";
import type { AnyCore } from "../../../server/any-core.ts";
import type { Core } from "../../../server/router-core.ts";
import type { RegionConnection } from "../../../server/statistics/region-connection.ts";
import type { Problem } from "../../api/shapes/servers.ts";
import type { IncidentLog } from "../incidents/incident-log.ts";
import { figuresOfBox } from "./boxes.ts";
import { ownReport, rulesOfReader } from "./own-report.ts";
import { incidentsFor } from "./region-losses.ts";
import { reportedRules } from "./reported-rules.ts";

/** The shortest time between two calls of send(), and so between two reports on one connection. */
export const REPORT_MILLIS: Millis = 1_000;

/**
 * Minimum time between two reports that differ only in their reason texts, which may contain a growing count.
 */
const NEW_REASON_MILLIS: Millis = 30_000;

/**
 * An incident counts as ongoing for this long after its latest loss. The growing counts of an ongoing
 * incident cause a new report at most every NEW_REASON_MILLIS.
 */
const ONGOING_MILLIS: Millis = 3_000;

/**
 * Target size of a report in bytes; a longer one is shortened by naming fewer accounts. At 128 kbit/s this
 * size takes a quarter of a second.
 */
const REPORT_BYTES = 4_096;

interface SentReport {
  readonly line: string;
  readonly facts: string;
  readonly at: Millis;
  /** The byte offset in the connection's output at which the report ends. */
  readonly end: number;
  /** The rules that were last reported on this connection. If a reload replaces them, they are sent again. */
  readonly rules: RemoteRuleOptions | null;
}

export class ReportSender {
  readonly #sent = new WeakMap<Session, SentReport>();
  /**
   * Caches the reported rules for each configuration, so that a region cannot cause work by reconnecting
   * often.
   */
  readonly #rules = new WeakMap<RemoteRuleOptions, ReportedRule[] | null>();

  constructor(
    private readonly core: AnyCore,
    private readonly incidents: IncidentLog,
  ) {}

  /** Sends the reports that are due. `problems` is called only if some connection is ready for a report. */
  send(problems: () => readonly Problem[], certificateChanges = 0): void {
    const { core } = this;
    const readers = core.regions.connections.filter(
      (each) => readsReports(each) && this.#canTake(each.session),
    );
    const routes = core.routes?.servers.filter((route) => route.peer.isIsthmus && this.#canTake(route)) ?? [];
    if (readers.length + routes.length === 0) return;
    // A tunnel reports only its rules and certificate changes. Other tunnels query it for the rest; see
    // src/monitoring/super-cluster.
    const found = core.isTunnel ? [] : problems();
    if (!core.isTunnel && routes.length > 0) this.#sendToBoxes(core, routes, found);
    const options = core.regions.options!;
    const audienceOf = ({ gateway }: RegionConnection) => rulesOfReader(options, gateway) && gateway;
    for (const audience of Map.groupBy(readers, audienceOf).values()) {
      const own = ownReport(core, found, audience[0]!.gateway);
      const report = certificateChanges === 0 ? own : { ...own, certificateChanges };
      for (const { session, gateway } of audience) {
        const isPeer = !core.isTunnel && arePeers(options.identity.gateway, gateway);
        const forPeer = isPeer ? { settings: { rules: core.rulesDigest.of(options) } } : {};
        const removed = session instanceof GatewayInbound ? this.#removed(session) : [];
        const losses = core.isTunnel ? {} : lossFields(core, this.incidents, gateway);
        const whole = { ...report, ...forPeer, removed, ...losses, ...pairsField(core, gateway) };
        this.#sendTo(session, rulesOfReader(options, gateway), whole);
      }
    }
  }

  #sendToBoxes(core: Core, routes: readonly Session[], problems: readonly Problem[]): void {
    const settings = core.lame === null ? core.digests.of(core.options) : {};
    const report = shortened({ ...ownReport(core, problems), settings });
    const line = reportLine({ ...report, box: figuresOfBox(core) }, core.options.client.serverId);
    for (const route of routes) {
      const last = this.#sent.get(route);
      if (last?.line === line && core.now() - last.at < REPEAT_REPORT_MILLIS) continue;
      route.egress.text(line);
      this.#sent.set(route, { line, facts: "", at: core.now(), end: route.egress.position, rules: null });
    }
  }

  /**
   * Whether a report can be sent now: the connection is up, and the previous report has left its output
   * buffer.
   */
  #canTake(session: Session): boolean {
    const { closing, disconnectedAt, egress } = session;
    const isWaiting = egress.sentBytes < (this.#sent.get(session)?.end ?? 0);
    return closing === null && disconnectedAt === NEVER && !isWaiting;
  }

  #sendTo(session: Session, rules: RemoteRuleOptions | null, whole: Report): void {
    const { egress } = session;
    const now = this.core.now();
    const report = shortened(whole);
    const line = reportLine(report);
    const date = dateOf(this.core.environment.clock);
    const incidents = report.incidents?.map((each) => (date - each.end < ONGOING_MILLIS ? each.start : each));
    const facts = JSON.stringify({ ...report, incidents }, (key, value) =>
      isDetail(key) ? undefined : value,
    );
    const last = this.#sent.get(session);
    const knowsRules = last?.rules === rules;
    if (knowsRules && last.facts === facts && (last.line === line || now - last.at < NEW_REASON_MILLIS))
      return;
    egress.text(knowsRules ? line : reportLine({ ...report, rules: this.#reported(rules) }));
    this.#sent.set(session, { line, facts, at: now, end: egress.position, rules });
  }

  #reported(rules: RemoteRuleOptions | null): ReportedRule[] | null {
    if (rules === null) return [];
    return this.#rules.getOrInsertComputed(rules, reportedRules);
  }

  /**
   * Returns the accounts that were removed from this server. The gateway protocol cannot say that: the peer
   * would only see the account's interest end.
   */
  #removed({ accounts }: GatewayInbound): string[] {
    const names: string[] = [];
    for (const [account, { mode, in: rules }] of accounts) {
      if (mode === "InterestOnly" && (rules.isClosed || !this.core.hasAccount(account)))
        names.push(this.core.accounts.text(account));
    }
    return names;
  }
}

/**
 * Whether to send reports on this connection. A nats-server gets no reports, even if it has dialed a tunnel,
 * because it would treat them as gossip. A tunnel that has dialed us gets none before its login is confirmed,
 * because it would mistake the report for that confirmation.
 */
function readsReports({ session, tunneled }: RegionConnection): boolean {
  if (tunneled !== null) return tunneled.accepted.login.purpose === "connect" && tunneled.dialed.confirmed;
  return session instanceof GatewayInbound && session.peer.hasReports;
}

function lossFields(core: AnyCore, log: IncidentLog, reader: string): Pick<Report, "incidents"> {
  const incidents = incidentsFor(core, log, reader);
  return incidents.length === 0 ? {} : { incidents };
}

/** An undivided region gets no digest, against which it could test guessed account names. */
function pairsField(core: AnyCore, reader: string): Pick<Report, "pairsDigest"> {
  const pairs = core.isTunnel ? undefined : core.options.pairs;
  if (pairs === undefined || pairs.undividedRegions.includes(regionOf(reader))) return {};
  return { pairsDigest: pairs.digest };
}

function isDetail(key: string): boolean {
  return key === "reason" || key === "since";
}

function shortened(whole: Report): Report {
  const groups = whole.problems.slice(0, REPORT_PROBLEMS_MAX);
  for (let names = REPORT_NAMES_MAX; ; names /= 2) {
    const problems = groups.map((group) => ({ ...group, accounts: group.accounts.slice(0, names) }));
    const report = { ...whole, problems, removed: whole.removed.slice(0, names) };
    if (names === 1 || Buffer.byteLength(JSON.stringify(report)) <= REPORT_BYTES) return report;
  }
}
