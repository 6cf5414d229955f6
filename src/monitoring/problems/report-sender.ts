// Sends our report to the Isthmus servers that have connected to this one: once, and then when it changes.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { arePeers } from "../../lib/region-name.ts";
import type { Problem } from "../../monitoring-api/shapes/servers.ts";
import {
  REPORT_FIELD,
  REPORT_NAMES_MAX,
  REPORT_PROBLEMS_MAX,
  type Report,
  type ReportedRule,
  reportLine,
} from "../../protocol/report.ts";
import type { Core } from "../../server/core.ts";
import type { RegionConnection } from "../../server/statistics/region-connection.ts";
import type { Session } from "../../sessions/common/session.ts";
import { GatewayInbound } from "../../sessions/gateway/inbound.ts";
import type { RemoteRuleOptions } from "../../sessions/gateway/rules.ts";
import { connectionsOf, gatewayOptionsOf } from "../../status/region-links.ts";
import { ownReport, rulesOfReader } from "./own-report.ts";
import { reportedRules } from "./reported-rules.ts";

/** The shortest time between two calls of send(), and so between two reports on one connection. */
export const REPORT_MILLIS: Millis = 1_000;

/** A reason may contain a count that always grows. A report in which nothing else is new waits this long. */
const NEW_REASON_MILLIS: Millis = 30_000;

/** A longer report names fewer accounts. A link of 128 kbit/s needs a quarter of a second for it. */
const REPORT_BYTES = 4_096;

interface SentReport {
  readonly line: string;
  readonly facts: string;
  readonly at: Millis;
  /** The position of its end in the connection's output. */
  readonly end: number;
  /** The rules that the reader knows. A tunnel keeps its connections when they change. */
  readonly rules: RemoteRuleOptions | null;
}

export class ReportSender {
  readonly #sent = new WeakMap<Session, SentReport>();
  /** A region can connect as often as it likes, so its rules are computed once for each configuration. */
  readonly #rules = new WeakMap<RemoteRuleOptions, ReportedRule[] | null>();

  constructor(private readonly core: Core) {}

  /** `problems` is only called if a connection can take a report. */
  send(problems: () => readonly Problem[]): void {
    const { core } = this;
    const readers = connectionsOf(core).filter((each) => readsReports(each) && this.#canTake(each.session));
    if (readers.length === 0) return;
    const found = problems();
    const options = gatewayOptionsOf(core)!;
    const audienceOf = ({ gateway }: RegionConnection) => rulesOfReader(options, gateway) && gateway;
    for (const audience of Map.groupBy(readers, audienceOf).values()) {
      const report = ownReport(core, found, audience[0]!.gateway);
      for (const { session, gateway } of audience) {
        const isPeer = arePeers(options.identity.gateway, gateway);
        const forPeer = isPeer ? { rulesDigest: core.rulesDigest.of(options) } : {};
        const removed = session instanceof GatewayInbound ? this.#removed(session) : [];
        this.#sendTo(session, rulesOfReader(options, gateway), { ...report, ...forPeer, removed });
      }
    }
  }

  /** At most one report waits in the output of a connection. */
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
    const facts = JSON.stringify(report, (key, value) => (isDetail(key) ? undefined : value));
    const last = this.#sent.get(session);
    const knowsRules = last?.rules === rules;
    if (knowsRules && last.facts === facts && (last.line === line || now - last.at < NEW_REASON_MILLIS))
      return;
    egress.text(knowsRules ? line : reportLine({ ...report, rules: this.#reported(rules) }));
    this.#sent.set(session, { line, facts, at: now, end: egress.position, rules });
  }

  #reported(rules: RemoteRuleOptions | null): ReportedRule[] | null {
    if (rules === null) return [];
    if (!this.#rules.has(rules)) this.#rules.set(rules, reportedRules(rules));
    return this.#rules.get(rules) ?? null;
  }

  /** The gateway protocol has no line for this: the reader only sees that the account's interest ends. */
  #removed({ accounts }: GatewayInbound): string[] {
    const names: string[] = [];
    for (const [account, { mode }] of accounts) {
      if (mode === "InterestOnly" && !this.core.hasAccount(account))
        names.push(this.core.accounts.text(account));
    }
    return names;
  }
}

/** A nats-server, which may dial a tunnel too, would take a report for gossip. The near tunnel would
 *  take an early one as the sign that its login is accepted. */
function readsReports({ session, tunneled }: RegionConnection): boolean {
  if (tunneled !== null) return tunneled.accepted.login!.purpose === "connect" && tunneled.dialed!.confirmed;
  return session instanceof GatewayInbound && session.readsReports;
}

/** Returns our report as a field of an INFO, for the other tunnels of this region. */
export function reportField(core: Core, problems: readonly Problem[]): object {
  const rulesDigest = core.rulesDigest.of(gatewayOptionsOf(core)!);
  return { [REPORT_FIELD]: shortened({ ...ownReport(core, problems), rulesDigest }) };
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
