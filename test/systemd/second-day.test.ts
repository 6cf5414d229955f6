// The changes of docs/how-to/regions.md, made on Debian machines with a real systemd, under traffic:
// `bun run test systemd`. The tests of a group build on each other.

import { beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { blocksOf, commandsFor, readPage, sectionOf } from "../lab/page.ts";
import { describeUnless } from "../lab/skip.ts";
import {
  answers,
  at,
  boot,
  edit,
  expectDenied,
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

const GUIDE = "docs/tutorials/sidecar.md";

/** Copies the edited files of a region to these sidecars and reloads them, in this order. */
function apply(region: string, hosts: string): Promise<string> {
  const loop = commandsFor(GUIDE, "Change the configuration", `${region}-files`, hosts);
  return run(loop);
}

async function startSidecar(region: string, host: string): Promise<void> {
  await run(`scp isthmus_*.deb root@${host}:/srv/`);
  await at(host, "dpkg --install isthmus_*.deb");
  await run(commandsFor(GUIDE, "4. Start the first sidecar", `${region}-files`, host));
}

async function setUp(region: string, server: string, sidecar: string, regions: string): Promise<void> {
  await run(`scp -r root@${server}:/etc/nats ${region}-files
    isthmus import --sidecar ${region}-files/nats.conf -o ${region}-files \
      --region ${region} --servers ${server} ${regions}`);
  await run(commandsFor(GUIDE, "3. Add the leaf node listener", `${region}-files`, server));
  await startSidecar(region, sidecar);
}

describeUnless(whyNoFleet, "sidecars:", () => {
  const CONF = "accounts {\n  APP { users: [{ user: app, password: app }] }\n}\n";
  const [EAST, WEST] = ["east-files/sidecar/appliance.yaml", "west-files/sidecar/appliance.yaml"];
  const CERTIFICATES = `certificates.sh --region east certificates gw-1 gw-2 nats
    certificates.sh --region west certificates west`;
  let losesNothing: Awaited<ReturnType<typeof startFlow>>;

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

  async function applyEverywhere(): Promise<void> {
    await apply("east", (await byRole()).join(" "));
    await apply("west", "west");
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
    await losesNothing(async () => {
      await apply("west", "west");
      await apply("east", "gw-1");
      await run("isthmus import --sidecar east-files/nats.conf -o east-files --region east east=gw-1,gw-2");
      await startSidecar("east", "gw-2");
    });
    expect(await byRole()).toEqual(["gw-2", "gw-1"]);
  });

  test("a new rule loses nothing, and also applies after the standby has taken over", async () => {
    await answers("nats", "west.secret");
    edit(EAST, '- name: "*"', '$&\n      deny: ["west.secret"]');
    await losesNothing(() => apply("east", "gw-2 gw-1"));
    await expectDenied("nats", "west.secret");
    await byRole();
    await at("gw-1", "isthmus yield");
    await answers("nats", "west.open");
    await expectDenied("nats", "west.secret");
  });

  test("an invalid file stops at the standby", async () => {
    const [standby, active] = await byRole();
    const good = read(EAST);
    edit(EAST, /^http:/m, "htp:");
    expect(await losesNothing(() => rejectionOf(apply("east", `${standby} ${active}`)))).toMatch("htp");
    expect(await at(active!, "cat /etc/isthmus/appliance.yaml")).toBe(good);
    write(EAST, good);
    await apply("east", standby!);
  });

  test("a new account crosses", async () => {
    const [conf, yaml] = blocksOf(sectionOf(readPage("docs/how-to/regions.md"), "A new account"));
    const account = conf!.text.replace("password: SECRET", "password: orders");
    const login = [...yaml!.text.matchAll(/^ *(?:- )?((?:user|password|account): \S+)/gm)];
    const copy = `    - ${login.map(([, key]) => key).join("\n      ")}\n$1`;
    for (const region of ["east", "west"])
      edit(`${region}-files/nats.conf.new`, /^accounts \{\n/m, `$&${account}`);
    for (const file of [EAST, WEST])
      edit(file, / {4}- user: isthmus-APP\n.*\n.*\n((?: {6}.*\n)+)/, `$&${copy}`);
    await losesNothing(async () => {
      await run(`scp east-files/nats.conf.new root@nats:/etc/nats/nats.conf
        scp west-files/nats.conf.new root@west:/etc/nats/nats.conf`);
      for (const host of ["nats", "west"]) await at(host, "systemctl kill --signal=HUP nats-server");
      await applyEverywhere();
    });
    await serve("west", "orders", "orders");
    await answers("nats", "orders", "orders");
  });

  test("a new region is reached", async () => {
    const entry = "    - { name: north, urls: [nats://north:7222] }\n";
    for (const file of [EAST, WEST]) edit(file, / {2}gateways:\n/, `$&${entry}`);
    await losesNothing(async () => {
      await run("certificates.sh --region north certificates north");
      await applyEverywhere();
      await setUp("north", "north", "north", "east=gw-1,gw-2 west=west north=north");
    });
    await answers("north", "west.open");
  });

  test("a new CA takes three rounds, and each server can restart after each of them", async () => {
    const renew = commandsFor("docs/how-to/certificates.md", "Replace the CA", "", "");
    await run(`${renew}\n${CERTIFICATES}`);
    await run("certificates.sh --region north certificates north");
    expect(read("certificates/ca.crt")).not.toBe(read("old-certificates/ca.crt"));
    const [servers, sidecars] = [
      ["nats", "west", "north"],
      ["gw-1", "gw-2", "west", "north"],
    ];
    const places = [
      ...servers.map((host) => [host, "/etc/nats/leaf-tls"]),
      ...sidecars.map((host) => [host, "/etc/isthmus/tls"]),
    ];
    for (const [files, folders] of [
      ["ca.crt region.crt", ["old-certificates", "certificates"]],
      ["tls.key tls.crt", ["certificates"]],
      ["ca.crt region.crt", ["certificates"]],
    ] as const) {
      for (const [host, place] of places) {
        const sources = folders.map((folder) => `${folder}/${host}/$file`).join(" ");
        await run(`for file in ${files}; do cat ${sources} | ssh root@${host} "cat >${place}/$file"; done`);
      }
      for (const host of servers) await at(host, "systemctl restart nats-server");
      for (const host of sidecars) await at(host, "systemctl restart isthmus");
      for (const host of ["nats", "north"]) await answers(host, "west.open");
      await byRole();
    }
  });
});
