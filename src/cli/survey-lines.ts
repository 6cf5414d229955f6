// Formats a survey's result for one terminal screen, with the verdict last.

import { largestFitting, narrowTable, type Screen, wrapped } from "./screen.ts";
import type { Survey } from "./survey/shape.ts";
import {
  CAUSE_HEADS,
  causeCells,
  headline,
  LINK_HEADS,
  legend,
  linkCells,
  ownText,
  signsOf,
  totalCells,
} from "./survey/tables.ts";

/** Returns the lines. They exceed the screen only with `isWhole`, or if even one entry per list does not
 *  fit. */
export function surveyLines(found: Survey, { columns, rows }: Screen, isWhole = false): string[] {
  const { links, causes, unseen, verdict, regions } = found;
  const signs = signsOf(found);
  const paragraph = (text: string): string[] => wrapped(text, columns, "");
  const draw = (limit: number): string[] => {
    const listed = (title: string, items: readonly string[]): string[] => {
      const more = items.length > limit ? [`${items.length - limit} more`] : [];
      return items.length === 0
        ? []
        : paragraph(`${title}: ${[...items.slice(0, limit), ...more].join("; ")}`);
    };
    const isTruncated = [links, causes, signs, unseen].some(({ length }) => length > limit);
    const sections = [
      paragraph(headline(found) + (isTruncated ? "; --all shows more" : "")),
      links.length === 0
        ? listed(
            "servers",
            regions.flatMap(({ servers }) => servers.map((each) => `${each.name} (${each.version})`)),
          )
        : narrowTable([LINK_HEADS, ...links.slice(0, limit).map(linkCells), totalCells(found)], columns, 2),
      causes.length === 0
        ? []
        : narrowTable([CAUSE_HEADS, ...causes.slice(0, limit).map(causeCells)], columns, 2),
      [
        ...(links.length === 0 ? [] : paragraph(legend(found) + (isWhole ? ` ${ownText(found)}` : ""))),
        ...listed("Signs", signs),
        ...listed("Not seen", unseen),
      ],
      paragraph([verdict.title, ...verdict.reasons].join(" ")),
    ];
    return sections.flatMap((lines) => (lines.length === 0 ? [] : ["", ...lines])).slice(1);
  };
  return isWhole ? draw(Number.POSITIVE_INFINITY) : largestFitting(rows, rows, draw);
}
