// The changes of docs/operate/changes.md, made with install.sh on Debian machines with a real systemd, under
// traffic: `bun run test systemd`. The tests of a group build on each other.

import { beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { blocksOf, readPage } from "../lab/page.ts";
import { describeUnless } from "../lab/skip.ts";
import {
  answers,
  at,
  boot,
  edit,
  expectDenied,
  filesOf,
  pidOf,
  read,
  run,
  serve,
  startFlow,
  useFleet,
  WAIT_MILLIS,
  whyNoFleet,
  write,
} from "../lab/systemd/fleet.ts";
import { rejectionOf, until } from "../lab/wait.ts";

setDefaultTimeout(900_000);
useFleet();

const SECRETS_PAGE = readPage("docs/operate/certificates-and-passwords.md");

/** The first line of the commands in a section of the page, which prepares the folder `certificates`. */
function firstCommandOf(title: string): string {
  return blocksOf(SECRETS_PAGE.split(`## ${title}\n`)[1]!)[0]!.text.split("\n")[0]!;
}

describeUnless(whyNoFleet, "sidecars:", () => {
  const CONF = "accounts {\n  APP { users: [{ user: app, password: app }] }\n}\n";
  const [EAST, WEST] = ["east-files/sidecar/appliance.yaml", "west-files/sidecar/appliance.yaml"];
  const INSTALL_EAST = "install.sh apply east-files gw-1 gw-2 nats";
  const INSTALL_WEST = "install.sh apply west-files west";
  const CERTIFICATES = `certificates.sh --region east certificates gw-1 gw-2 nats
    certificates.sh --region west certificates west`;
  let losesNothing: Awaited<ReturnType<typeof startFlow>>;

  const setUp = (region: string, server: string, sidecar: string, regions: string) =>
    run(`scp -r root@${server}:/etc/nats ${region}-files
      isthmus import --sidecar ${region}-files/nats.conf -o ${region}-files/sidecar \
        --region ${region} --servers ${server} ${regions}
      install.sh apply ${region}-files ${[...new Set([server, sidecar])].join(" ")}
      ssh root@${server} systemctl restart nats-server`);

  /** The standby of east, then its active server. */
  async function byRole(): Promise<string[]> {
    const status = (host: string) => at(host, "systemctl show isthmus --value --property StatusText");
    return until(
      "one is active, and one the standby",
      async () => {
        const roles = `${await status("gw-1")}${await status("gw-2")}`;
        if (roles === "standby, ready\nactive, ready\n") return ["gw-1", "gw-2"];
        return roles === "active, ready\nstandby, ready\n" ? ["gw-2", "gw-1"] : undefined;
      },
      WAIT_MILLIS,
    );
  }

  beforeAll(async () => {
    for (const host of ["gw-1", "gw-2"]) await boot(host);
    for (const host of ["nats", "west", "north"]) await boot(host, CONF);
    await run(CERTIFICATES);
    await setUp("east", "nats", "gw-1", "east=gw-1 west=west");
    await setUp("west", "west", "west", "east=gw-1 west=west");
    await serve("west", "west.*");
    losesNothing = await startFlow("nats", "west");
  }, 900_000);

  test("a new host becomes the standby", async () => {
    for (const file of [EAST, WEST]) edit(file, "nats://gw-1:7222", "$&, nats://gw-2:7222");
    await losesNothing(() => run(`${INSTALL_WEST}\n${INSTALL_EAST}`));
    expect(await byRole()).toEqual(["gw-2", "gw-1"]);
  });

  test("a new rule is shown first, and reaches the standby before the active server", async () => {
    await answers("nats", "west.secret");
    edit(EAST, '- name: "*"', '$&\n      deny: ["west.secret"]');
    const before = await filesOf("gw-1");
    const shown = await run(INSTALL_EAST.replace(" ", " --dry-run "));
    expect(shown).toMatch(/gw-1: changed appliance\.yaml\ngw-1: \w+ +gateway\.gateways\[\*\]\.deny/);
    expect(shown).toMatch(/^gw-1: They would stop .*\n.*\ngw-1: +to west +APP +west\.secret /m);
    expect(await filesOf("gw-1")).toBe(before);
    const said = await losesNothing(() => run(INSTALL_EAST));
    expect(said.match(/^gw-\d(?=.*deny)/gm)).toEqual(["gw-1", "gw-2", "gw-2", "gw-1"]);
    await expectDenied("nats", "west.secret");
    await answers("nats", "west.open");
  });

  test("a rebuilt host equals the other one, and applies the rule when it takes over", async () => {
    const [standby, active] = (await byRole()) as [string, string];
    const before = await filesOf(standby);
    await at(standby, "apt-get purge --yes isthmus && rm -r /etc/isthmus");
    await at(active, "echo by hand >/etc/isthmus/stray");
    expect(await losesNothing(() => run(INSTALL_EAST))).toContain(`${active}: removed stray`);
    expect(await filesOf(standby)).toBe(before);
    await byRole();
    await at(active, "isthmus yield");
    await answers("nats", "west.open");
    await expectDenied("nats", "west.secret");
  });

  test("an invalid file, a needed restart, and a wrong password change nothing", async () => {
    const [standby] = await byRole();
    const state = () => Promise.all(["gw-1", "gw-2"].flatMap((host) => [filesOf(host), pidOf(host)]));
    const [before, good] = [await state(), read(EAST)];
    for (const [from, to, reason] of [
      [/^http:/m, "htp:", "refuses the files of east-files/sidecar, so nothing was changed"],
      [/^http:/m, "fast_path: false\n$&", "write --restart"],
      [/^http:.*/m, "http: 203.0.113.1:8221", `${standby} refuses the change, so it has its previous files`],
      [/ password: /, "$&wrong-secret", `${standby} is not ready`],
    ] as const) {
      edit(EAST, from, to);
      const said = await losesNothing(() => run(`READY_SECONDS=1 ${INSTALL_EAST}`).catch(String));
      write(EAST, good);
      expect(said).toContain(reason);
      expect(said).not.toContain("wrong-secret");
      expect(await state()).toEqual(before);
      await byRole();
    }
  });

  test("--restart restarts both, with a switchover; Prometheus can then reach them", async () => {
    const [standby, active] = await byRole();
    edit(EAST, /^http:.*/m, "fast_path: false\nhttp: 0.0.0.0:8221");
    await losesNothing(() => run(INSTALL_EAST.replace(" ", " --restart ")));
    expect(await byRole()).toEqual([active!, standby!]);
    expect(await at("nats", "curl -s gw-1:8221/metrics")).toContain("isthmus_ready");
  });

  test("a file that a nats-server refuses does not stay, and no sidecar changes", async () => {
    const state = () =>
      Promise.all([at("nats", "cat /etc/nats/nats.conf"), filesOf("gw-1"), filesOf("gw-2")]);
    const before = await state();
    edit("east-files/nats.conf.new", /^accounts \{/m, "$& mistake");
    edit(EAST, "west.secret", "west.mistake");
    const refused = run(`READY_SECONDS=3 ${INSTALL_EAST}`);
    expect(await rejectionOf(refused)).toMatch("did not reload, so it has its previous files again");
    expect(await state()).toEqual(before);
    edit("east-files/nats.conf.new", " mistake", "");
    edit(EAST, "west.mistake", "west.secret");
  });

  test("one command for each region adds an account, and one removes it", async () => {
    const [conf, yaml] = blocksOf(readPage("docs/operate/changes.md").split("## A new account")[1]!);
    const account = conf!.text.replace("password: SECRET", "password: orders");
    const login = [...yaml!.text.matchAll(/^ *(?:- )?((?:user|password|account): \S+)/gm)];
    const copy = `    - ${login.map(([, key]) => key).join("\n      ")}\n$1`;
    const before = [EAST, "east-files/nats.conf.new"].map((path) => [path, read(path)] as const);
    for (const region of ["east", "west"])
      edit(`${region}-files/nats.conf.new`, /^accounts \{\n/m, `$&${account}`);
    for (const file of [EAST, WEST])
      edit(file, / {4}- user: isthmus-APP\n.*\n.*\n((?: {6}.*\n)+)/, `$&${copy}`);
    await losesNothing(() => run(`${INSTALL_EAST}\n${INSTALL_WEST}`));
    await serve("west", "orders", "orders");
    await answers("nats", "orders", "orders");
    expect(await run(INSTALL_EAST)).toContain("nats: no file of the nats-server differs\n");
    for (const [path, text] of before) write(path, text);
    await losesNothing(() => run(INSTALL_EAST));
    expect(await at("nats", "cat /etc/nats/nats.conf")).not.toContain("ORDERS");
    await byRole();
  });

  test("a new region is reached", async () => {
    const entry = "    - { name: north, urls: [nats://north:7222] }\n";
    for (const file of [EAST, WEST]) edit(file, / {2}gateways:\n/, `$&${entry}`);
    await losesNothing(async () => {
      await run(`certificates.sh --region north certificates north\n${INSTALL_EAST}\n${INSTALL_WEST}`);
      await setUp("north", "north", "north", "east=gw-1,gw-2 west=west north=north");
    });
    await answers("north", "west.open");
  });

  test("a new gateway password needs rotate, which can be interrupted, and loses nothing", async () => {
    const old = read("certificates/password").trim();
    await run(firstCommandOf("Change the gateway password"));
    const password = read("certificates/password").trim();
    expect(await rejectionOf(run(INSTALL_EAST))).toMatch("run install.sh rotate first");
    const said = await losesNothing(() => run("install.sh rotate 2\ninstall.sh rotate"));
    expect([said.includes(password), said.includes(old)]).toEqual([false, false]);
    for (const host of ["gw-1", "gw-2", "west", "north"])
      expect(await at(host, "cat /etc/isthmus/tls/*password")).toBe(`${password}\n${password}\n`);
    expect(await run(INSTALL_EAST)).toContain("gw-2: no file differs");
  });

  test("a new CA reaches the nats-servers too, and each server can restart after each round", async () => {
    const old = read("certificates/ca.crt");
    await run(`${firstCommandOf("Replace the CA")}\n${CERTIFICATES.replace(" nats", "")}`);
    expect(await rejectionOf(run("install.sh rotate"))).toMatch("certificates/nats has no valid certificate");
    await run(`${CERTIFICATES}\ncertificates.sh --region north certificates north`);
    expect(read("certificates/ca.crt")).not.toBe(old);
    for (const command of [INSTALL_EAST, "install.sh apply east-files nats"])
      expect(await rejectionOf(run(command))).toMatch("run install.sh rotate first");
    for (const round of ["1", "2", ""]) {
      await run(`install.sh rotate ${round}`);
      for (const host of ["nats", "west", "north"]) await at(host, "systemctl restart nats-server");
      for (const host of ["gw-1", "gw-2", "west", "north"]) await at(host, "systemctl restart isthmus");
      for (const host of ["nats", "north"]) await answers(host, "west.open");
      await byRole();
    }
    expect(await at("nats", "cat /etc/nats/leaf-tls/region.crt")).toBe(read("certificates/east.ca.crt"));
    expect(await at("gw-1", "cat /etc/isthmus/tls/ca.crt")).toBe(read("certificates/ca.crt"));
  });
});
