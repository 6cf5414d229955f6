// Functions marked `@hot` run for each message, and must not allocate.

import { expect, test } from "bun:test";
import { join } from "node:path";
import { scratchFolder } from "../runner/group.ts";
import { checkHot } from "./hot.ts";
import { ROOT, sourcesOf } from "./sources.ts";

test("nothing that a @hot function runs allocates, unless it is @cold or its comment says when", async () => {
  const sources = sourcesOf("src").filter(({ text }) => text.includes("@hot"));
  const { marked, allocations } = await checkHot(sources.map(({ path }) => join(ROOT, path)));
  expect(marked).toBeGreaterThan(80);
  expect(marked).toBe(sources.flatMap(({ text }) => text.match(/@hot\b/g)).length);
  expect(allocations).toEqual([]);
}, 60_000);

/** A comment behind a statement names the allocation that the check must find there. */
const SAMPLE = `/** @hot */
function hot(use: (...values: unknown[]) => void, buf: Uint8Array, text: string) {
  use(new Date()); // object
  use({ text }); // object
  use([text]); // array
  use(() => text); // closure
  use(...buf); // spread
  for (const byte of buf) use(byte); // iterator
  use(\`$\{text}.\`); // string
  use(text + "."); // string
  use(buf.subarray(1)); // copy
  use(Uint8Array.of(1)); // copy
  // Allocates only in this statement.
  use([text]);
  const { length } = buf;
  use(other.called(), rare(), "new [x]", buf[length]);
}
const other = { called() { return []; } }; // array
/** @cold */
function rare() { return []; }`;

test("the check finds each kind of allocation, also behind a call, and nothing else", async () => {
  await using folder = scratchFolder("isthmus-hot-");
  const file = join(folder.path, "sample.ts");
  await Bun.write(file, SAMPLE);
  const found = (await checkHot([file])).allocations.map((each) => /:(\d+ \w+)/.exec(each)![1]);
  const marks = SAMPLE.split("\n").map((line, i) => `${i + 1} ${line.split("; // ")[1] ?? ""}`);
  expect(found).toEqual(marks.filter((mark) => !mark.endsWith(" ")));
}, 60_000);
