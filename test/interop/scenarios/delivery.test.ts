// A sample of `bun run lab delivery`. All its cells run at once, because each waits for a minute or two.

import { beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { whyNoCertificates } from "../../lab/certificates.ts";
import { whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { describeUnless } from "../../lab/skip.ts";
import { REPO_ROOT } from "../../lab/tools/nats-server.ts";
import { ISOLATED, whyNoLan } from "../../lab/wan/lan.ts";

setDefaultTimeout(300_000);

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
  let output: string;
  beforeAll(async () => {
    const command = [...ISOLATED, process.execPath, "test/lab/main.ts", "delivery", ...SAMPLE];
    const lab = Bun.spawn(command, { cwd: REPO_ROOT, stderr: "inherit", timeout: 290_000 });
    output = Bun.stripANSI(await lab.stdout.text());
  });

  test.each(SAMPLE)("%s", (name) => {
    expect(output).toContain(`✓ ${name}: right\n`);
  });
});
