// Formats the part of `isthmus plan` that shows what new rules would do to the counted traffic.

import { bytesPerSecond, count, many, perSecond } from "../monitoring/api/format.ts";
import type { RuleTrial, TriedRow, Uncertainty } from "../monitoring/api/shapes/rule-trial.ts";
import {
  COUNTING_IS_OFF,
  linkText,
  patternText,
  periodText,
  sumOfVolumes,
  uncountedText,
} from "../monitoring/api/traffic.ts";
import { table } from "./output.ts";
import { limitFor, truncate } from "./screen.ts";

/** Number of rows that each list shows on a terminal. */
const ROWS_MAX = 10;

/** Longer names and patterns are truncated on a terminal. */
const CELL_COLUMNS_MAX = 56;

const UNCERTAINTIES: Readonly<Record<Uncertainty, string>> = {
  pattern: "the change affects only some of these subjects",
  remainder: "their accounts and subjects are not known",
  inbox: "an allow list passes responses, but not other messages to inboxes",
  named: "denied because of a reply subject or a header, or by earlier rules",
};

const NOT_TRIED =
  "Not checked: reply subjects and subjects in headers, which can also cause a message to be denied.";
const NOT_KNOWN =
  "Not known: traffic never sent because rules withheld interest, and whether anyone wants denied messages.";

export function trialLines(trial: RuleTrial, columns: number): string[] {
  const { enabled, server_name: name, messages, stopped, allowed } = trial;
  if (!enabled) return ["", `The new rules were not tried: ${COUNTING_IS_OFF}.`];
  const place = trial.tunnels === undefined ? name : `${many(trial.tunnels, "tunnel")} of this region`;
  const tried = `${many(messages, "message")} of ${periodText(trial)} at ${place}`;
  const isHarmless = stopped.length + allowed.length === 0;
  const notes = [
    uncountedText(trial),
    trial.tightens ? NOT_TRIED : "",
    trial.loosens ? NOT_KNOWN : "",
  ].filter((note) => note !== "");
  return [
    "",
    `The new rules were tried on ${tried}${isHarmless ? ", and change nothing for them" : ""}.`,
    ...listLines("stop", stopped, trial, columns),
    ...listLines("newly allow", allowed, trial, columns),
    ...(notes.length === 0 ? [] : ["", ...notes]),
  ];
}

/** Lists the rows that the new rules certainly affect, and then the rows that they may affect. */
function listLines(
  verb: string,
  rows: readonly TriedRow[],
  { seconds }: RuleTrial,
  columns: number,
): string[] {
  const rate = (amount: number): number => amount / Math.max(1, seconds);
  const cellsOf = (row: TriedRow): string[] => [
    ...[linkText(row), row.account, patternText(row)],
    ...[count(row.messages), rateText(rate(row.messages)), bytesPerSecond(rate(row.bytes)), row.rule],
  ];
  const heads = ["LINK", "ACCOUNT", "SUBJECTS", "MESSAGES", "RATE", "BYTES", "RULE"];
  return [...Map.groupBy(rows, ({ unsure }) => unsure === undefined)].flatMap(([isCertain, group]) => {
    const { messages } = sumOfVolumes(group);
    const amount = `${many(messages, "message")} (${rateText(rate(messages))})`;
    const shown = group.slice(0, limitFor(columns, ROWS_MAX));
    const [head, ...lines] = table([
      heads,
      ...shown.map((row) => cellsOf(row).map((text) => truncate(text, limitFor(columns, CELL_COLUMNS_MAX)))),
    ]);
    const more = group.length - shown.length;
    return [
      "",
      isCertain ? `They would ${verb} ${amount}:` : `They may ${verb} up to ${amount}:`,
      `  ${head}`,
      ...shown.flatMap((row, at) => [`  ${lines[at]}`, ...uncertaintyLines(row)]),
      ...(more === 0 ? [] : [`  ${many(more, "more row")}, which --json shows`]),
    ];
  });
}

function uncertaintyLines({ unsure, example }: TriedRow): string[] {
  if (unsure === undefined) return [];
  return [`    unsure: ${UNCERTAINTIES[unsure]}${example === undefined ? "" : `, such as ${example}`}`];
}

/** Formats a message rate. Low rates are shown per hour, because they would be rounded to "0/s". */
function rateText(messagesPerSecond: number): string {
  return messagesPerSecond < 0.1 ? `${count(3_600 * messagesPerSecond)}/h` : perSecond(messagesPerSecond);
}
