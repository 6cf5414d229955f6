// What the monitoring endpoints of a server respond.

import type { Problem } from "../../../src/monitoring/api/shapes/servers.ts";
import type { Member } from "../member.ts";

/** One monitoring response of a server, such as `varz`. Throws unless the status is 200. */
export async function monitor<T>(member: Member, path: string): Promise<T> {
  const answer = await fetch(`${member.monitorUrl}/${path}`, { keepalive: false });
  if (!answer.ok) throw new Error(`${member.name} /${path}: ${answer.status} ${await answer.text()}`);
  return (await answer.json()) as T;
}

/** The list of problems, also of a server that is not healthy. */
export async function problemsAt(member: Member): Promise<Problem[]> {
  const answer = await fetch(`${member.monitorUrl}/healthz?details=1`, { keepalive: false });
  return ((await answer.json()) as { problems?: Problem[] }).problems ?? [];
}

export async function metricsAt(member: Member): Promise<string> {
  return (await fetch(`${member.monitorUrl}/metrics`, { keepalive: false })).text();
}

/** The sum of the counters whose name and labels match, over these servers. */
export async function countedAt(members: readonly Member[], series: RegExp): Promise<number> {
  const lines = (await Promise.all(members.map(metricsAt))).flatMap((text) => text.split("\n"));
  return lines.reduce((sum, line) => sum + (series.test(line) ? Number(line.split(" ").at(-1)) : 0), 0);
}
