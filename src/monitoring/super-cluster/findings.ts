// Collects the super-cluster's problems and losses. The tunnels report most of them, but some appear only
// when their responses are compared.

import type { Millis } from "../../lib/clock.ts";
import { readGroup } from "../../protocol/report.ts";
import { namesText } from "../api/format.ts";
import { NEVER_TRIED } from "../api/links.ts";
import type { SuperClusterServer, Superclusterz } from "../api/shapes/superclusterz.ts";
import { joined, recentOf } from "../status/incidents/incident-log.ts";
import { entryOfGroups, problemsAndNotices, worstFirst } from "../status/problems/all-regions.ts";
import type { Found } from "../status/problems/kinds.ts";
import { keyOfGroup } from "../status/problems/own-report.ts";
import { lossOf } from "../status/problems/region-losses.ts";
import { SEVERITIES } from "../status/problems/severity.ts";
import { sumOfDenied } from "../status/tunnel-status.ts";
import type { Finding, Status } from "./responses.ts";
import { isMissing, type Member } from "./roster.ts";
import type { Members } from "./totals.ts";

/** The time that a server may need after its start to connect its routes. */
const ROUTED_MILLIS: Millis = 5_000;

/** A finding and the server that reported it. `server` is "" if it comes from comparing the responses. */
interface ServerFinding {
  readonly server: string;
  readonly group: Finding;
}

export function findingsOfSuperCluster(
  members: Members,
  date: Millis,
): Pick<Superclusterz, "problems" | "notices" | "losses" | "denied"> {
  const [own] = members.keys();
  const regions = [...members].map(([region, all]) => {
    const responses = all.flatMap((member) => ("response" in member ? member.response : []));
    return { region, all, responses };
  });
  const unreached = regions[0]!.responses.flatMap(({ findings }) =>
    findings.flatMap(({ severity, about }) => (severity === "critical" ? about : [])),
  );
  const entries = regions.flatMap(({ region, all, responses }) => {
    const isExplained = unreached.includes(region) && all.every((member) => "failure" in member);
    const compared = [...(isExplained ? [] : missing(all)), ...bypassed(all), ...split(all)];
    return merged(region, region !== own, [
      ...compared.map((group) => ({ server: "", group })),
      ...responses.flatMap(({ name, findings }) =>
        findings.map((group) => ({ server: name, group: asShown(group) })),
      ),
    ]);
  });
  const losses = regions.flatMap(({ region, responses }) => {
    const records = responses.flatMap(({ name, incidents }) =>
      incidents.map((each) => ({ ...each, server: name })),
    );
    return joined(recentOf(records, date)).map((incident) => lossOf(region, incident, region !== own));
  });
  losses.sort((one, other) => Date.parse(other.end) - Date.parse(one.end));
  const denied = sumOfDenied(regions[0]!.responses.flatMap((response) => response.denied));
  return {
    ...problemsAndNotices(entries.sort(worstFirst)),
    ...(losses.length === 0 ? {} : { losses }),
    ...(denied.length === 0 ? {} : { denied }),
  };
}

/** Raises the notice about a first connection attempt to a warning. The tunnel that reports it uses a notice,
 *  so that its start raises no alert. But /superclusterz shows that link as stopped, and so must not also say
 *  "no problems". */
function asShown(finding: Finding): Finding {
  return finding.code === NEVER_TRIED && finding.severity === "notice"
    ? { ...finding, severity: "warning" }
    : finding;
}

/** Merges equal findings from several of a region's servers into one entry. */
function merged(region: string, isRemote: boolean, found: readonly ServerFinding[]) {
  const groups = Map.groupBy(found, ({ group: { kind, code, about, count, hop } }) => {
    return `${keyOfGroup(kind, code, about, count > 0)}\n${hop}`;
  });
  return Array.from(groups.values(), (all) => {
    const severity = SEVERITIES.find((worst) => all.some(({ group }) => group.severity === worst))!;
    const entry = entryOfGroups(region, all, isRemote && all[0]!.server !== "");
    return { ...entry, servers: entry.servers.filter(Boolean), critical: severity === "critical", severity };
  });
}

function findingOf(found: Found, severity: Finding["severity"]): Finding {
  return { ...readGroup(found), severity };
}

/** Returns one finding for each group of servers that are missing for the same reason. */
function missing(members: readonly Member<Status>[]): Finding[] {
  const failed = members.filter((member) => "failure" in member);
  const groups = Map.groupBy(failed, ({ failure }) => failure);
  return Array.from(groups, ([why, all]) => {
    const about = namesOf(all);
    if (!isMissing(all[0]!)) return findingOf({ kind: "server not asked", about, reason: why }, "notice");
    const kind = all[0]!.isSilent ? "server silent" : "server missing";
    return findingOf({ kind, about, reason: why }, "warning");
  });
}

function bypassed(members: readonly Member<Status>[]): Finding[] {
  const all = members.filter(({ isBypassed }) => isBypassed);
  if (all.length === 0) return [];
  const reason = "the nats-server has fallen back to plain gateways, so its filters are off";
  return [findingOf({ kind: "bypass", about: namesOf(all), reason }, "warning")];
}

/** Returns what `isthmus dismiss` would forget under this name; `server` is "" for a whole region. */
export function dismissable({ regions, problems }: Superclusterz, name: string) {
  if (problems.some(({ kind, about }) => kind === "region missing" && about === name))
    return { region: name, server: "" };
  const isTarget = (server: SuperClusterServer): boolean =>
    server.name === name && (server.state === "missing" || server.state === "bypass");
  const region = regions.find(({ servers }) => servers.some(isTarget));
  return region === undefined || name === "" ? null : { region: region.name, server: name };
}

export function isSplit(members: readonly Member<Status>[]): boolean {
  return split(members).length > 0;
}

/** Finds running servers of one cluster that have no route to each other. */
function split(all: readonly Member<Status>[]): Finding[] {
  const members = all.filter((member) => !("failure" in member));
  const pairs = members.flatMap((one) => {
    const others = members.filter((other) => other !== one && lacksRoute(one, other));
    return others.length === 0 ? [] : { one, others };
  });
  const [most] = pairs.sort((a, b) => b.others.length - a.others.length);
  if (most === undefined) return [];
  const reason = `${most.one.name} has no route to ${namesOf(most.others)}, so messages from other regions miss some clients`;
  return [
    findingOf({ kind: "cluster partitioned", about: most.one.region, hop: "routes", reason }, "critical"),
  ];
}

/** Whether `one` is known to have no route to `other`. A tunnel learns its nats-server's routes from
 *  statistics, which count only if they were taken after both servers had time to connect. A server without a
 *  tunnel lists its routes' addresses in every INFO. */
function lacksRoute(one: Member<Status>, other: Member<Status>): boolean {
  if ("failure" in one || "failure" in other || !isServer(other)) return false;
  if ("plain" in one) {
    const isSettled = "plain" in other || other.response.serverAgeMs > 3 * ROUTED_MILLIS;
    const addresses = [other.address, "response" in other ? other.response.address : other.plain.address];
    return isSettled && !one.plain.routed.some((address) => addresses.includes(address));
  }
  if ("plain" in other || !isServer(one)) return false;
  const ageMs = Math.min(one.response.serverAgeMs, other.response.serverAgeMs);
  return ageMs > one.response.routedAgeMs + ROUTED_MILLIS && !one.response.routed.includes(other.name);
}

/** Returns false for a tunnel on a dedicated host, and for a tunnel whose nats-server is down. */
function isServer(member: Member<Status>): boolean {
  if (!("response" in member)) return true;
  const { serverVersion, deliveries } = member.response;
  return serverVersion !== "" && !deliveries.some(({ hop }) => hop === "local server");
}

function namesOf(members: readonly Member<Status>[]): string {
  return namesText(members.map(({ name }) => name));
}
