// /statusz: every region and every problem, as this server knows them.

import { dateOf, NEVER } from "../../lib/clock.ts";
import { printable } from "../../lib/printable.ts";
import { regionOf } from "../../lib/region-name.ts";
import { PRODUCT_VERSION } from "../../lib/version.ts";
import type { Problem } from "../../monitoring-api/shapes/servers.ts";
import type { RegionReport, RegionStatus, Statusz } from "../../monitoring-api/shapes/statusz.ts";
import type { Core } from "../../server/core.ts";
import { regionStates } from "../../server/gateways/region-states.ts";
import type { GatewayOutbound } from "../../sessions/gateway/outbound.ts";
import { lossesOf } from "../../status/losses.ts";
import { dateText, rttText, timeText } from "../common/format.ts";
import { problemsOfRegions, reportsByRegion, type ServerReport } from "../problems/all-regions.ts";
import { type ProblemSource, problemsOfServer } from "../problems/problems.ts";

export function statusz(source: ProblemSource): Statusz {
  const { core } = source;
  const losses = lossesOf(core, (at) => timeText(core.world.clock, at));
  return { ...statusOf(core, problemsOfServer(source)), ...(losses.length === 0 ? {} : { losses }) };
}

/** `problems`: those of this server. */
export function statusOf(core: Core, problems: readonly Problem[]): Statusz {
  const reports = reportsByRegion(core, problems);
  const [own] = reports.values();
  const others = [...regionStates(core)].map(([name, { state }]): RegionStatus => {
    const sessions = core.outbounds.filter(({ gateway }) => regionOf(gateway) === name);
    const rtt = state === "up" ? (sessions[0]?.keepalive.rttMillis ?? 0) : 0;
    const first = reports.get(name)?.[0];
    return {
      name: printable(name),
      link: state,
      ...(rtt > 0 ? { rtt: rttText(rtt) } : {}),
      ...(first === undefined ? { unknown: whyUnknown(sessions) } : { report: figuresOf(first) }),
    };
  });
  const name = regionOf(core.options.gateway?.identity.gateway ?? "");
  return {
    now: dateText(dateOf(core.world.clock)),
    server_name: core.options.client.serverName,
    version: PRODUCT_VERSION,
    regions: [{ name, link: "own", report: ownFigures(own!) }, ...others],
    problems: problemsOfRegions(core, reports),
  };
}

function figuresOf({ report: { active, standbys, accounts, accountsUp } }: ServerReport): RegionReport {
  return { active, standbys, accounts, accounts_up: accountsUp };
}

/** The accounts are those of the active server. Heartbeats bring the roles sooner than its report. */
function ownFigures(reports: readonly ServerReport[]): RegionReport {
  const { active, standbys } = reports.find(({ session }) => session === null)!.report;
  return { ...figuresOf(reports[0]!), active, standbys };
}

function whyUnknown(sessions: readonly GatewayOutbound[]): string {
  const connected = sessions.filter(({ confirmed, disconnectedAt }) => confirmed && disconnectedAt === NEVER);
  if (connected.length === 0) return "not connected, so its state is unknown";
  if (connected.some(({ sendsReports }) => sendsReports)) return "its report has not arrived yet";
  return "nats-servers send no report, so only the link is known";
}
