// A sample of `bun run lab delivery`. All its cells run at once, because each waits for a minute or two.

import { beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { whyNoCertificates } from "../../lab/certificates.ts";
import { whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { CELLS, type Judged, judgeAll } from "../../lab/scenarios/delivery/cell.ts";
import { executableToTest } from "../../lab/scenarios/seeded-command.ts";
import { describeUnless } from "../../lab/skip.ts";
import { whyNoLan } from "../../lab/wan/lan.ts";

setDefaultTimeout(300_000);
guardProcesses();

/** The first waits longest, so it starts first. */
const SAMPLE = [
  "one box: deny rule added",
  "one box: firewall drops everything",
  "route: wrong password",
  "route: flapping",
  "route: healthy",
  "edge: healthy",
  "sidecar leaf: healthy",
  "tunnel: healthy",
];

const why = whyNoCertificates() ?? whyAbsent("2.15") ?? whyNoIsthmus() ?? whyNoLan();

describeUnless(why, "the status agrees with the traffic", () => {
  let results: Judged[];
  beforeAll(async () => {
    const cells = SAMPLE.map((name) => CELLS.find((cell) => cell.name === name)!);
    results = await judgeAll(cells, await executableToTest(), cells.length);
  });

  test.each(SAMPLE)("%s", (name) => {
    const { verdict, lines } = results[SAMPLE.indexOf(name)]!;
    expect(verdict, lines.join("\n")).toBe("right");
  });
});
