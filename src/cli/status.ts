// `isthmus status`: shows every region and problem on one screen, from /statusz or a tunnel's /superclusterz.

import { namesServer } from "../lib/region-name.ts";
import { many, namesText, timeOf } from "../monitoring/api/format.ts";
import { lossLine } from "../monitoring/api/losses.ts";
import type {
  DeniedMessages,
  RegionLoss,
  RegionProblem,
  RegionStatus,
  Statusz,
} from "../monitoring/api/shapes/statusz.ts";
import type { Superclusterz } from "../monitoring/api/shapes/superclusterz.ts";
import { accountsText, ageText, findingsOf } from "../monitoring/api/status.ts";
import { AbsentTunnelError } from "./absent-tunnels.ts";
import { EXIT_REFUSED, type Invocation } from "./command.ts";
import type { Out } from "./output.ts";
import { largestFitting, limitFor, paragraphs, type Screen, screenOf, truncate, wrapped } from "./screen.ts";
import { ServerClient } from "./server-client.ts";
import { oneServerLines, routerLines, superClusterLines } from "./status-tables.ts";

/** The findings that both routers and tunnels list below their tables. */
type Findings = Pick<Statusz, "now" | "problems" | "notices" | "losses" | "denied"> & {
  readonly regions?: readonly Pick<RegionStatus, "name" | "report">[];
};

/** Exits with 1 if a region has a problem, or if the server does not respond. Notices do not count. */
export async function status({ flags }: Invocation, out: Out): Promise<number> {
  const { server: name, price, json, all } = flags;
  const server = await ServerClient.find(flags).catch((error: Error) => {
    if (error instanceof AbsentTunnelError) return error;
    throw error;
  });
  if (server instanceof AbsentTunnelError) {
    out.line(json === "true" ? JSON.stringify({ problems: server.problems }, null, 2) : server.message);
    return EXIT_REFUSED;
  }
  const found = await server
    .getForSuperCluster(`/superclusterz?price=${price ?? ""}`, "/statusz")
    .catch((error: Error) => {
      const remedy = "check that the server runs (systemctl status 'isthmus*'), or ask another server";
      throw new Error(`${error.message}\nremedy: ${remedy}`);
    });
  const shown = found as Statusz | Superclusterz;
  await server.mentionOtherPairs(out, (found as Statusz).other_pairs);
  if ((name ?? price) !== undefined && !("links" in shown))
    throw new Error("--server and --price need a tunnel");
  if (json === "true") out.line(JSON.stringify(shown, null, 2));
  else out.lines(statusLines(shown, screenOf(process.stdout), all === "true", name), false);
  return shown.problems.length === 0 ? 0 : EXIT_REFUSED;
}

/**
 * Returns the output for a router or a tunnel, which differ only in the tables above the findings. With
 * `server`, a tunnel's output has only that server and what concerns it. The lines exceed the screen only
 * with `isWhole`, or if the tables and one problem do not fit.
 */
export function statusLines(
  status: Statusz | Superclusterz,
  { columns, rows }: Screen,
  isWhole = false,
  server?: string,
): string[] {
  const head = !("links" in status)
    ? routerLines(status, columns, isWhole)
    : server === undefined
      ? superClusterLines(status, columns, isWhole)
      : oneServerLines(status, server, columns);
  const found = server === undefined ? status : findingsAbout(server, status);
  const draw = (limit: number): string[] => [...head, ...problemLines(found, columns, limit)];
  let lines = isWhole ? draw(Number.POSITIVE_INFINITY) : largestFitting(rows, findingsOf(found).length, draw);
  // Past losses and denials are shown only if they fit below the current problems.
  for (const past of pastLists(found, columns, isWhole))
    if (isWhole || lines.length + past.length <= rows) lines = [...lines, ...past];
  return lines;
}

function findingsAbout(server: string, { now, problems, notices, losses }: Findings): Findings {
  const own = <T extends RegionProblem | RegionLoss>(all: readonly T[] = []): T[] =>
    all.filter(({ servers, about = "" }) => [...servers, ...about.split(", ")].includes(server));
  return { now, problems: own(problems), notices: own(notices), losses: own(losses) };
}

/** Number of losses, and of links with denied messages, that the first screen shows. */
const LOSSES_MAX = 2;

/** Lists the incidents of the last hour, and what our region's tunnels have denied since their start. */
function pastLists({ losses = [], denied = [], now }: Findings, columns: number, isWhole: boolean) {
  const list = (texts: readonly string[], restText: (count: number) => string): string[] => {
    const shown = isWhole ? texts : texts.slice(0, limitFor(columns, LOSSES_MAX));
    const lines = paragraphs(shown, columns);
    const more = texts.length - shown.length;
    if (more > 0) lines.push(`${restText(more)}, which isthmus status --all shows`);
    return lines.length === 0 ? [] : ["", ...lines];
  };
  const incidents = losses.map((loss) => lossLine(loss, now));
  return [
    list(incidents, (more) => many(more, "more incident")),
    list(denied.map(deniedText), (more) => `denied: messages on ${many(more, "more link")}`),
  ];
}

function deniedText({
  about,
  direction,
  messages,
  queue_messages: queued,
  accounts,
}: DeniedMessages): string {
  const whose = accounts.length === 0 ? "" : ` of ${accounts.join(", ")}`;
  const what = `${many(messages, "message")}${whose} ${direction === "outbound" ? "to" : "from"} ${about}`;
  return `denied: ${what}${queued === 0 ? "" : `, ${queued} of them for queue groups`}`;
}

/** Shows `limit` entries, and names the rest. Entries with the same remedy are grouped. */
function problemLines(found: Findings, columns: number, limit: number): string[] {
  const ordered = [found.problems, found.notices ?? []].flatMap(firstOfEachKindFirst);
  const groups = Map.groupBy(ordered.slice(0, limit), (each) => prefixOf(each, found) + each.remedy);
  const shown = [...groups.values()].flatMap((group) => [
    "",
    ...group.flatMap((problem) => [
      truncate(titleOf(problem, found), columns),
      ...wrapped(reasonOf(problem, columns), columns),
    ]),
    ...wrapped(`remedy: ${group[0]!.remedy}`, columns),
  ]);
  const rest = ordered.slice(limit);
  if (rest.length === 0) return shown;
  const nameOf = ({ kind, region, about }: RegionProblem): string =>
    kind.startsWith("region ") ? `${kind}: ${about}` : `${kind} in ${region}`;
  const names = [...new Set(rest.map(nameOf))].join(", ");
  return [
    ...shown,
    "",
    `${rest.length} more, which isthmus status --all shows:`,
    ...wrapped(names, columns).slice(0, 2),
  ];
}

function firstOfEachKindFirst(problems: readonly RegionProblem[]): RegionProblem[] {
  const kinds = Map.groupBy(problems, ({ kind, region }) => `${kind} ${region}`);
  const firsts = new Set(kinds.values().map((group) => group[0]!));
  return [...firsts, ...problems.filter((problem) => !firsts.has(problem))];
}

function prefixOf(entry: RegionProblem, { notices }: Findings): string {
  return notices?.includes(entry) ? "notice: " : "";
}

/** Such as "region down for 5 s: west", or "notice: account unmatched in west: 1000 accounts: EU, US, …". */
function titleOf(problem: RegionProblem, found: Findings): string {
  const { now, regions = [] } = found;
  const { region, about = region } = problem;
  const kind = prefixOf(problem, found) + problem.kind;
  const age = ` ${ageText(problem, timeOf(now)!)}`.trimEnd();
  const whose = accountsText(problem);
  const hop = problem.hop === undefined ? "" : ` (${problem.hop})`;
  // A server that has never responded is known only by the name of its region.
  if (problem.kind === "server down" && regions.some(({ name }) => name === about))
    return `${kind}${age}: a server of ${about}${hop}`;
  if (whose === "") return `${kind}${age}${about === "" ? "" : `: ${about}`}${hop}`;
  const active = regions.find(({ name }) => name === region)?.report?.active ?? "";
  const isAtStandby = namesServer(active) && !problem.servers.includes(active);
  const where = region === "" ? "" : ` ${isAtStandby ? "at the standby of" : "in"} ${region}`;
  return `${kind}${where}${age}: ${whose}`;
}

function reasonOf({ servers, reported, reason }: RegionProblem, columns: number): string {
  const finders = namesText(servers, limitFor(columns, 3));
  if (reported) return `${finders} ${servers.length === 1 ? "says" : "say"}: ${reason}`;
  return finders === "" ? reason : `at ${finders}: ${reason}`;
}
