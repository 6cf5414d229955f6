// Failures between real servers: each is shown everywhere with the same reason code, and
// docs/how-to/troubleshooting.md has the log lines.

import { beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { readFileSync } from "node:fs";
import { whyNoCertificates } from "../../lab/certificates.ts";
import { whyAbsent } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { FAILURES } from "../../lab/scenarios/failures/failures.ts";
import { isWhole, type Tour, walk } from "../../lab/scenarios/failures/tour.ts";
import { PEERS } from "../../lab/scenarios/failures/world.ts";
import { describeUnless, whyNo } from "../../lab/skip.ts";
import { findChromium } from "../../lab/tools/browser.ts";

setDefaultTimeout(240_000);
guardProcesses();

const why =
  whyNoCertificates() ?? whyAbsent(PEERS) ?? whyAbsent("isthmus") ?? whyNo("Chromium", findChromium());
const PAGE = readFileSync(`${import.meta.dir}/../../../docs/how-to/troubleshooting.md`, "utf8");

describeUnless(why, "the failure tour", () => {
  let tour: Tour;
  beforeAll(async () => {
    tour = await walk();
  });

  for (const [i, { title, code, subject }] of FAILURES.entries()) {
    test(`${title}: every surface says ${code}, and all links come back`, () => {
      const stop = tour.stops[i]!;
      expect([...stop.seen].map(([surface, seen]) => [surface, seen?.code])).toEqual(
        [...stop.seen.keys()].map((surface) => [surface, code]),
      );
      expect(stop.seen.size).toBe("name" in subject ? 5 : 4);
      expect(isWhole(stop)).toBe(true);
    });
  }

  test("the page on troubleshooting has the log line of each failure in the section of its reason", () => {
    for (const { failure, seen } of tour.stops) {
      const section = PAGE.split(/^### /m).find((part) => part.startsWith(`${failure.code}\n`));
      expect(plain(section!)).toContain(plain(seen.get("log")!.text));
    }
  });
});

/** Without addresses, ids, names and sizes, which differ from run to run. */
function plain(text: string): string {
  return text
    .replace(/[\d.]+:\d+/g, "ADDRESS")
    .replace(/\b([gcl]id):\d+/g, "$1")
    .replace(/"[^"\n]*"/g, "NAME")
    .replace(/\d+ bytes/g, "BYTES");
}
