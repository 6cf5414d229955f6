// A super-cluster with one JetStream runs behind tunnels, and gets a third region as docs/operate/regions.md
// says, under traffic: `bun run test systemd`. The tests build on each other.

import { beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { HEALTHY } from "../lab/monitoring/commands.ts";
import { describeUnless } from "../lab/skip.ts";
import {
  answers,
  at,
  boot,
  edit,
  pidOf,
  prints,
  run,
  serve,
  startFlow,
  useFleet,
  whyNoFleet,
} from "../lab/systemd/fleet.ts";

setDefaultTimeout(900_000);
useFleet();

const HOSTS = { east: ["east-1", "east-2"], west: ["west-1"], north: ["north-1", "north-2"] } as const;
type Region = keyof typeof HOSTS;

const OLD_REGIONS = ["east", "west"] as const;
const OLD_HOSTS = OLD_REGIONS.flatMap((region) => HOSTS[region]);
const NATS = "nats -s app:app@127.0.0.1:4222";

const urlsOf = (hosts: readonly string[], port: number): string =>
  JSON.stringify(hosts.map((host) => `nats://${host}:${port}`));

const install = (words: string, region: Region) =>
  run(`install.sh ${words} ${region} ${HOSTS[region].join(" ")}`);

function confOf(host: string, region: Region, regions: readonly Region[]): string {
  const entries = regions.map((name) => `    { name: ${name}, urls: ${urlsOf(HOSTS[name], 7222)} }`);
  const files = `cert_file: "/etc/nats/${host}/tls.crt", key_file: "/etc/nats/${host}/tls.key"`;
  return `server_name: ${host}
jetstream { store_dir: /tmp/nats }
accounts { APP { jetstream: enabled, users: [{ user: app, password: app }] }, SYS {} }
system_account: SYS
cluster { name: ${region}, port: 6222, routes: ${urlsOf(HOSTS[region], 6222)} }
gateway {
  name: ${region}
  port: 7222
  advertise: ${host}:7222
  authorization { user: gateway, password: secret }
  tls { ${files}, ca_file: "/etc/nats/ca.crt" }
  gateways: [
${entries.join("\n")}
  ]
}
`;
}

/** Boots the hosts of a region with stopped nats-servers, and imports the file of the first one. */
async function prepare(region: Region, regions: readonly Region[]): Promise<void> {
  for (const host of HOSTS[region]) {
    await boot(host, confOf(host, region, regions));
    await run(
      `certificates.sh theirs ${host} && scp -r theirs/${host} theirs/ca.crt root@${host}:/etc/nats/`,
    );
    await at(host, "chown -R nats /etc/nats");
  }
  await run(`scp -r root@${HOSTS[region][0]}:/etc/nats ${region}
    isthmus import --tunnel ${region}/nats.conf -o ${region}/tunnel`);
}

describeUnless(whyNoFleet, "a new region behind tunnels:", () => {
  let losesNothing: Awaited<ReturnType<typeof startFlow>>;

  beforeAll(async () => {
    for (const region of OLD_REGIONS) await prepare(region, OLD_REGIONS);
    for (const host of OLD_HOSTS) await at(host, "systemctl start nats-server");
    for (const step of ["apply", "switch"]) for (const region of OLD_REGIONS) await install(step, region);
    await serve("west-1", "west");
    losesNothing = await startFlow("east-1", "west-1");
  }, 900_000);

  test("without --restart, the edit changes no host", async () => {
    for (const region of OLD_REGIONS) {
      const entry = `    - { name: north, urls: ${urlsOf(HOSTS.north, 7300)}, tunnel_port: 7302 }\n`;
      edit(`${region}/tunnel/appliance.yaml`, / {2}gateways:\n/, `$&${entry}`);
      const line = `    { name: north, urls: ${urlsOf(HOSTS[region], 7302)} }\n`;
      edit(`${region}/nats.conf.new`, /gateways: \[\n/, `$&${line}`);
    }
    expect(await losesNothing(() => install("apply", "east").catch(String))).toContain("write --restart");
    expect(await at("east-1", "cat /etc/nats/nats.conf /etc/isthmus/appliance.yaml")).not.toContain("north");
  });

  test("a nats-server that does not start with the edit gets its previous file back", async () => {
    const files = () => Promise.all(HOSTS.east.map((host) => at(host, "cat /etc/nats/nats.conf")));
    const before = await files();
    edit("east/nats.conf.new", "{ name: north", "{ mistake: north");
    const refused = run("READY_SECONDS=20 install.sh --restart apply east east-1 east-2");
    await expect(refused).rejects.toThrow("east-1 did not come back with the change");
    expect(await files()).toEqual(before);
    edit("east/nats.conf.new", "{ mistake: north", "{ name: north");
    await answers("east-1", "west");
  });

  test("one command for each region lists the new one on all servers, and restarts no tunnel", async () => {
    const pids = () => Promise.all(OLD_HOSTS.map(pidOf));
    const before = await pids();
    for (const region of OLD_REGIONS) await install("--restart apply", region);
    expect(await pids()).toEqual(before);
    for (const host of OLD_HOSTS) expect(await at(host, "cat /etc/nats/nats.conf")).toContain(":7302");
    const again = await losesNothing(() => install("apply", "east"));
    expect(again).toContain("east-2: no file of the nats-server differs");
  });

  test("the new region joins, and the others lose no message meanwhile", async () => {
    await losesNothing(async () => {
      await prepare("north", [...OLD_REGIONS, "north"]);
      for (const step of ["apply", "switch"]) await install(step, "north");
      await serve("north-1", "north");
      for (const host of HOSTS.north) await answers(host, "west");
      for (const host of OLD_HOSTS) await answers(host, "north");
    });
    await prints(
      "east-1",
      `${NATS} stream add NORTH --subjects stored --cluster north --defaults`,
      /created/,
    );
    await prints("west-1", `${NATS} request stored ''`, /"stream":"NORTH"/);
    for (const host of [...OLD_HOSTS, ...HOSTS.north]) await prints(host, "isthmus status", HEALTHY);
  });

  test("revert leaves a server alone whose gateways were edited", async () => {
    const before = await at("east-1", "cat /etc/nats/nats.conf");
    await expect(run("install.sh revert east-1")).rejects.toThrow("take back the changes");
    expect(await at("east-1", "cat /etc/nats/nats.conf")).toBe(before);
  });

  test("a rebuilt nats-server gets the new region from switch and apply", async () => {
    await at("east-2", "systemctl stop nats-server && cd /etc/nats && rm nats.conf.*");
    const conf = `http: 127.0.0.1:8222\n${confOf("east-2", "east", OLD_REGIONS)}`;
    await at("east-2", `cat >/etc/nats/nats.conf <<END\n${conf}END`);
    await run("install.sh switch east east-2");
    await install("--restart apply", "east");
    expect(await at("east-2", "cat /etc/nats/nats.conf")).toContain("east-2:7302");
    await answers("east-2", "north");
  });
});
