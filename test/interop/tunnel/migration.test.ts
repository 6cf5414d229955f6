// A running super-cluster follows docs/guide/tunnel.md under traffic, there and back. The tests build on each
// other. `bun run lab migrate` repeats this, also with the page's other setups.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { whyNoCertificates } from "../../lab/certificates.ts";
import { MachineDelay } from "../../lab/machine-delay.ts";
import { blocksOf, readPage } from "../../lab/page.ts";
import { guardProcesses } from "../../lab/process.ts";
import { type Cost, Migration } from "../../lab/scenarios/migrate/migration.ts";
import { describeUnless, whyNo } from "../../lab/skip.ts";
import { whyMissing } from "../../lab/tools/nats-server.ts";

setDefaultTimeout(400_000);

const INSTALL = "/usr/share/isthmus/install.sh";
const CONF = "etc/nats/nats.conf";

/** A nats-server waits so long before it dials again. */
const REDIAL_MILLIS = 1_100;

/** Servers choose their peers at random, so a plain restart breaks each connection once or twice. A switch
 *  can redirect it besides, and the way back ends with the stop of the tunnels. */
const MORE_REDIALS = 2;

/** A dial through two tunnels waits for the processor about this often. */
const WAITS_PER_DIAL = 10;

const why = whyMissing("2.15") ?? whyNoCertificates() ?? whyNo("curl", Bun.which("curl"));
describeUnless(why, "two regions with TLS and JetStream:", () => {
  let migration: Migration;
  let plain: Cost;

  beforeAll(async () => {
    migration = await Migration.start({ setup: "page", servers: 2, release: "2.15" });
    plain = await migration.restart();
  });
  afterAll(() => migration?.[Symbol.asyncDispose]());

  async function expectLikePlainRestart(step: () => Promise<Cost>): Promise<void> {
    using delay = new MachineDelay([]);
    const { redials, lostMillis, duplicated } = await step();
    const redialMillis = REDIAL_MILLIS + WAITS_PER_DIAL * delay.millis;
    expect(redials).toBeLessThanOrEqual(plain.redials + MORE_REDIALS * migration.servers.length);
    expect(lostMillis).toBeLessThanOrEqual(plain.lostMillis + MORE_REDIALS * redialMillis);
    expect(duplicated).toBe(0);
  }

  test("the switch loses about as much as a restart, and no connection goes around the tunnels", async () => {
    expect(await migration.aroundTunnels()).toHaveLength(4);
    await expectLikePlainRestart(() => migration.there());
    expect(await migration.aroundTunnels()).toEqual([]);
  });

  test("a second run restarts nothing, and renews the tunnel's certificate", async () => {
    const { hosts, servers } = migration;
    const [host, started] = [servers[1]!, hosts.processes.length];
    const renewed = `${hosts.read(host, "etc/nats/nats-2.east.crt")}\n`;
    hosts.write(host, "etc/nats/nats-2.east.crt", renewed);
    await hosts.run(`${INSTALL} apply east ${host}`);
    expect(await hosts.run(`${INSTALL} switch east ${host}`)).toContain("is switched already");
    expect([hosts.read(host, "etc/isthmus/tls/tls.crt"), hosts.processes.length]).toEqual([renewed, started]);
  });

  test("the way back restores each file, keeps later edits, and stops no tunnel before that", async () => {
    const { hosts, servers } = migration;
    for (const host of servers) hosts.write(host, CONF, `max_payload: 2MB\n${hosts.read(host, CONF)}`);
    await expect(hosts.run(`${INSTALL} stop ${servers.join(" ")}`)).rejects.toThrow("still uses the tunnels");
    await expectLikePlainRestart(() => migration.back());
    for (const host of servers) {
      expect(hosts.read(host, CONF)).toBe(`max_payload: 2MB\n${migration.originalOf(host)}`);
      expect(hosts.runs(host, "isthmus")).toBe(false);
    }
  });

  test("a server stays as it is if the tunnels do not fit it, or its health or unit is unknown", async () => {
    const { hosts, servers } = migration;
    const [host, started] = [servers[0]!, hosts.processes.length];
    const before = hosts.read(host, CONF);
    const refusal = (folder: string, variables = "") =>
      hosts.run(`${variables} ${INSTALL} switch ${folder} ${host}`).catch(String);
    expect(await refusal("west")).toContain("needs other tunnels than west/tunnel/appliance.yaml");
    expect(await refusal("east", "READY_SECONDS=0 MONITOR=http://127.0.0.1:1")).toContain("set MONITOR");
    expect(await refusal("east", "NATS_UNIT=nats")).toContain("has no systemd unit nats");
    expect(hosts.read(host, CONF)).toBe(before);
    // As if the server had learned of west from others.
    hosts.write(host, CONF, before.replace("name: west", "name: north"));
    await hosts.run(
      `scp -r root@${host}:/etc/nats other && isthmus import --tunnel other/nats.conf -o other/tunnel`,
    );
    expect(await refusal("other")).toContain("is connected to the region west, which the tunnels lack");
    expect(hosts.processes.length).toBe(started);
  });

  test("a second run does not pass over a server that has not come back", async () => {
    const { hosts, servers } = migration;
    const host = servers[0]!;
    hosts.write(host, CONF, migration.originalOf(host));
    // No tunnel runs, so the switched server reaches no region.
    for (const _run of ["first", "second"]) {
      const said = await hosts.run(`READY_SECONDS=0 ${INSTALL} switch east ${host}`).catch(String);
      expect(said).toContain("is not ready, so the restart stops here");
    }
    expect(await hosts.run(`${INSTALL} revert ${host}`)).toContain("is ready");
    expect(await hosts.run(`${INSTALL} revert ${host}`)).toContain("is not switched");
  });
});

guardProcesses();

test("two regions go there and back with at most 12 commands, and no line that is written by hand", () => {
  const blocks = blocksOf(readPage("docs/guide/tunnel.md"));
  const commands = blocks
    .filter(({ marks }) => marks[0] === "sh")
    .flatMap(({ text }) => text.replaceAll("\\\n", " ").trim().split("\n"));
  expect(blocks.filter(({ marks }) => marks[0] === "yaml")).toEqual([]);
  expect(commands.filter((command) => /[;&|>]/.test(command))).toEqual([]);
  expect(commands.length).toBeLessThanOrEqual(12);
});
