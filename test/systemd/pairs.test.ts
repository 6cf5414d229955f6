// Two pairs of sidecars on one Debian machine with a real systemd: `bun run test systemd`. The tests build on
// each other.

import { beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { commandsFor } from "../lab/page.ts";
import { describeUnless } from "../lab/skip.ts";
import { at, boot, prints, run, useFleet, whyNoFleet } from "../lab/systemd/fleet.ts";

setDefaultTimeout(300_000);
useFleet();

const CONF =
  "accounts { A { users: [{ user: a, password: a }] }, B { users: [{ user: b, password: b }] } }\n";

describeUnless(whyNoFleet, "isthmus@b:", () => {
  beforeAll(async () => {
    await boot("gw", CONF);
    await run(`certificates.sh --region east certificates gw
      scp isthmus_*.deb root@gw:/srv/
      scp -r root@gw:/etc/nats east
      isthmus import --sidecar east/nats.conf -o east --region east --servers gw east=gw --pairs 2`);
    await at("gw", "dpkg --install isthmus_*.deb");
    for (const title of ["3. Add the leaf node listener", "4. Start the first sidecar"])
      await run(commandsFor("docs/tutorials/sidecar.md", title, "east", "gw"));
    await at("gw", "systemctl enable --now isthmus@b");
  }, 300_000);

  test("it runs beside isthmus, and commands reach the pair that they name", async () => {
    for (const pair of ["a", "b"]) await at("gw", `isthmus healthcheck --ready --timeout 60 --pair ${pair}`);
    await prints("gw", "isthmus status --pair b", /east@b\/1/);
    await prints("gw", "isthmus status", /select another pair with --pair b/);
    await prints("gw", "curl -s http://127.0.0.1:8231/varz", /east@b\/1/);
    await at("gw", "systemctl reload 'isthmus@*'; isthmus yield --pair b || true");
    await prints("gw", "journalctl -u isthmus@b", /POST \/-\/reload.*POST \/-\/yield/s);
    expect(await at("gw", "journalctl -u isthmus")).not.toContain("Admin request");
  });

  test("each pair keeps its admin socket when the other stops, and has its own state file", async () => {
    await at("gw", "systemctl stop isthmus && isthmus healthcheck --pair b && systemctl start isthmus");
    await at("gw", "systemctl restart isthmus@b && isthmus healthcheck --pair a");
    expect(await at("gw", "ls /var/lib/isthmus")).toMatch(/^([\w-]+)\.json$.*^\1@b\.json$/ms);
  });

  test("removing the package stops and disables it", async () => {
    await at("gw", "dpkg --remove isthmus");
    expect(await at("gw", "systemctl is-active isthmus@b || true")).toBe("inactive\n");
    expect(await at("gw", "find /etc/systemd/system -name 'isthmus*'")).toBe("");
  });
});
