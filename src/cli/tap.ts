// `isthmus tap`: prints the messages on a link until a limit is reached.

import { parseJson, readLines, readText } from "../connection/net/http-client.ts";
import type { TapEvent } from "../server/tap-events.ts";
import type { Invocation } from "./command.ts";
import type { Out } from "./output.ts";
import type { ServerClient } from "./server-client.ts";

/** The server ends a tap after an hour at the latest. This time limit is for a server that does not. */
const TAP_MILLIS_MAX = 3_660_000;

/** A line of the tap, described in docs/reference/endpoints.md. */
interface Line extends Partial<Omit<TapEvent, "payload">> {
  readonly links?: readonly string[];
  readonly dropped?: number;
  readonly ended?: string;
  readonly shown?: number;
  readonly at?: string;
  readonly link?: string;
  readonly payload?: string;
  readonly cut?: boolean;
}

/** Exits with 0 if the tap reached its limit, 1 if the link does not exist or the connection was lost. */
export async function tap(server: ServerClient, { words, flags }: Invocation, out: Out): Promise<number> {
  server.requireAdmin();
  const query = new URLSearchParams({ link: words[0]! });
  for (const name of ["account", "subject", "limit", "rate", "seconds"]) {
    if (flags[name] !== undefined) query.set(name, flags[name]);
  }
  if (flags["payload"] === "true") query.set("payload", "1");
  const response = await server.open(`/-/tap?${query}`, { timeoutMillis: TAP_MILLIS_MAX });
  if (response.status !== 200) {
    const { error } = parseJson(await readText(response)) as { error: string };
    throw new Error(error);
  }
  let isOver = false;
  for await (const line of readLines(response)) {
    const event = parseJson(line) as Line;
    isOver = event.ended !== undefined;
    out.lines([flags["json"] !== "true" ? lineText(event) : line], false);
    // Otherwise the lines would pile up in memory while the reader of a pipe is slow.
    await out.flushed();
  }
  if (isOver) return 0;
  throw new Error("the server closed the tap");
}

function lineText(line: Line): string {
  if (line.links !== undefined) return `tapping ${line.links.join(", ")}`;
  if (line.ended !== undefined) return `ended: ${line.ended}; ${line.shown} shown, ${line.dropped} dropped`;
  if (line.at === undefined) return `${line.dropped} dropped`;
  const { at, link, dir, verb } = line;
  return `${at.slice(11, 23)} ${link} ${dir === "in" ? "<<-" : "->>"} ${verb}${rest(line)}`;
}

function rest({ args, account, subject, reply, queues = [], size, payload, cut }: Line): string {
  if (args !== undefined) return args === "" ? "" : ` ${args}`;
  const parts = [
    account,
    subject,
    reply === undefined ? "" : `reply ${reply}`,
    ...queues.map((queue) => `group ${queue}`),
  ];
  const text =
    payload === undefined
      ? ""
      : ` ${JSON.stringify(Buffer.from(payload, "base64").toString())}${cut ? " …" : ""}`;
  return ` ${parts.filter((part) => part !== "").join(" ")} ${size} B${text}`;
}
