// `isthmus explain`: prints who receives a message, by which rule and over which link, from /explainz.

import { type ExplanationLine, explanationOf } from "../monitoring/api/explanation.ts";
import type { Explainz } from "../monitoring/api/shapes/explainz.ts";
import type { Invocation } from "./command.ts";
import { type Out, table } from "./output.ts";
import type { ServerClient } from "./server-client.ts";

export async function explainMessage(
  server: ServerClient,
  { words, flags }: Invocation,
  out: Out,
): Promise<number> {
  const query = new URLSearchParams({ acc: words[0]!, subject: words[1]! });
  for (const name of ["reply", "from", "leaf", "size"])
    if (flags[name] !== undefined) query.set(name, flags[name]);
  const found = (await server.get(`/explainz?${query}`)) as Explainz;
  if (flags["json"] === "true") out.line(JSON.stringify(found, null, 2));
  else out.lines(printed([explanationOf(found)]), false);
  return 0;
}

/** Formats the lines that have cells as a table, followed by the other lines with their children indented. */
function printed(lines: readonly ExplanationLine[]): string[] {
  const rows = lines.flatMap(({ cells }) => (cells === undefined ? [] : [cells]));
  const others = lines.filter(({ cells }) => cells === undefined);
  return [
    ...table(rows),
    ...others.flatMap(({ text, below = [] }) => [text, ...printed(below).map((line) => `  ${line}`)]),
  ];
}
