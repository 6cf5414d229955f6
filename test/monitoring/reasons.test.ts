// docs/how-to/troubleshooting.md has every reason of a connection that was closed or is down.

import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";

const read = (path: string): string => readFileSync(`${import.meta.dir}/../../${path}`, "utf8");
const PAGE = read("docs/how-to/troubleshooting.md");

const SOURCE = read("src/connection/session/close.ts");

/** From the types of the reasons. */
const REASONS = ["CloseReason", "DownReason"].flatMap((type) => {
  const text = new RegExp(`type ${type} =([^;]+);`).exec(SOURCE)![1]!;
  return [...text.matchAll(/"([^"]+)"/g)].map(([, reason]) => reason!);
});

/** The frequent reasons have a section each; the others are in one list. */
const [FREQUENT, OTHERS] = PAGE.split("\n## Reasons\n")[1]!.split("\n### Other reasons\n");

const HEADINGS = FREQUENT!.match(/(?<=^### ).*/gm)!;

/** A connection with this one is slow, but neither closed nor down. */
const SLOW = "Link Too Slow";

test("the page explains each reason once, and no other", () => {
  expect(REASONS.length).toBeGreaterThanOrEqual(35);
  const listed = [...OTHERS!.matchAll(/\*\*([^*]+)\*\*/g)].map(([, reason]) => reason!);
  expect([...HEADINGS, ...listed].sort()).toEqual([...REASONS, SLOW].sort());
});
