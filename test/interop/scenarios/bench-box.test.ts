// The benchmark of a gateway box runs with real servers, and notices a lost message. No speed is judged here.

import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Ledger, payloadFor } from "../../../bench/box/ledger.ts";
import { failuresOf, type WholeReport } from "../../../bench/lib/report.ts";
import { whyNoCertificates } from "../../lab/certificates.ts";
import { ISTHMUS_COMMAND } from "../../lab/member.ts";
import { testUnless } from "../../lab/skip.ts";
import { REPO_ROOT, whyMissing } from "../../lab/tools/nats-server.ts";
import { World } from "../../lab/topology/world.ts";
import { rejectionOf } from "../../lab/wait.ts";

/** Isthmus with a mapping that drops half of the requests between local clients. */
const LOSSY_ISTHMUS = `#!/bin/sh
mapping='"mappings": { "local": [{ "destination": "local", "weight": "50%" }] },'
[ "$1" = -c ] && sed -i "s/\\"SHOP\\": {/& $mapping/" "$2"
exec ${ISTHMUS_COMMAND.join(" ")} "$@"
`;

testUnless(
  whyMissing("2.15") ?? whyNoCertificates(),
  "a box that loses messages fails that load, and the later loads have a ratio",
  async () => {
    await using world = new World();
    const lossy = join(world.dir, "lossy");
    writeFileSync(lossy, LOSSY_ISTHMUS, { mode: 0o755 });
    const options = ["--quick", "--json", "--warm-up", "0.1", "--rounds", "1", "--seconds", "0.1"];
    const cases = ["box", "--only", "0 requests per second"];
    const command = [process.execPath, "bench/main.ts", ...cases, ...options, "--isthmus", lossy];
    const child = Bun.spawn(command, { cwd: REPO_ROOT, stderr: "ignore" });
    const report = (await child.stdout.json()) as WholeReport;

    expect(failuresOf(report)).toEqual([
      expect.stringMatching(/between local clients: with Isthmus .*, messages were lost \(\d+\)$/),
    ]);
    expect(await child.exited).toBe(1);
    const cpuRows = report.suites[0]!.answer!.rows.filter(({ name }) => name.includes("CPU"));
    expect(cpuRows.map(({ ratio }) => ratio! > 0)).toEqual(Array(3).fill(true));
  },
  180_000,
);

test("a message that reaches one receiver twice and another one changed is a fault", async () => {
  const ledger = new Ledger();
  const payload = Buffer.from(payloadFor(ledger.expect(0, 0b11)));
  ledger.received(0b01, payload, 0, payload.length);
  ledger.received(0b01, payload, 0, payload.length);
  ledger.received(0b10, payload.fill("?", 100, 101), 0, payload.length);
  expect(await rejectionOf(ledger.settle())).toBe("messages were duplicated (1) and changed (1)");
});
