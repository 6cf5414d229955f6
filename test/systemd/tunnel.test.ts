// Three regions get their tunnels and lose them again, host by host in a random order and under traffic.
// Meanwhile they grow, and renew their certificates: `bun run test systemd`. The tests build on each other.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { createHash, X509Certificate } from "node:crypto";
import { HEALTHY } from "../lab/monitoring/commands.ts";
import { seededInteger } from "../lab/seed.ts";
import { describeUnless } from "../lab/skip.ts";
import { at, prints, read, useFleet, whyNoFleet } from "../lab/systemd/fleet.ts";
import {
  gatewayHolders,
  Mesh,
  type NatsHost,
  property,
  renewCertificate,
  startNatsHost,
} from "../lab/systemd/nats-hosts.ts";
import { whyMissing } from "../lab/tools/nats-server.ts";
import { eventually } from "../lab/wait.ts";

setDefaultTimeout(900_000);
useFleet();

const SHAPES = {
  "east-1": "upstream",
  "east-2": "debian",
  "west-1": "hardened",
  "west-2": "upstream",
  "north-1": "template",
} as const;
const FIRST = Object.keys(SHAPES);

function shuffled<Item>(items: readonly Item[]): Item[] {
  const rest = [...items];
  return items.map(() => rest.splice(seededInteger(rest.length), 1)[0]!);
}

describeUnless(whyNoFleet ?? whyMissing("2.10"), "a super-cluster:", () => {
  const servers: NatsHost[] = [];
  const mesh = new Mesh();
  /** What each command has said of the time from the nats-server's start until its gateways were back. */
  const times: string[] = [];
  const serverOf = (host: string) => servers.find(({ name }) => name === host)!;
  const pids = (among = servers) =>
    Promise.all(among.map(({ name, unit }) => property(name, `${unit} isthmus-tunnel@${unit}`, "MainPID")));

  async function add(...words: Parameters<typeof startNatsHost>): Promise<void> {
    servers.push(await startNatsHost(...words));
    await mesh.add(words[0]);
  }

  /** Runs the command, which must restart the nats-server once, in lame duck mode. Returns its output. */
  async function change({ name, unit }: NatsHost, verb: "enable" | "disable"): Promise<string> {
    const count = async (line: string) => (await at(name, `journalctl -u ${unit}`)).split(line).length - 1;
    const counts = async () => [await count("Starting nats-server"), await count("Entering lame duck mode")];
    const before = await counts();
    const said = await at(name, `isthmus tunnel ${verb}`);
    times.push(`${verb} ${name}: ${/[\d.]+ s(?= after its start)/.exec(said)?.[0] ?? "no monitoring port"}`);
    await mesh.flows();
    await eventually(async () => expect(await counts()).toEqual(before.map((each) => each + 1)));
    expect(await gatewayHolders(name)).toEqual([verb === "enable" ? "isthmus" : "nats-server"]);
    return said;
  }

  async function enable(server: NatsHost): Promise<void> {
    await at(server.name, "apt install --yes ./isthmus_*.deb");
    const files = () => at(server.name, "find /etc/nats* -type f -exec sha256sum {} +");
    const before = await files();
    await change(server, "enable");
    expect(await files()).toBe(before);
  }

  beforeAll(async () => {
    for (const [name, shape] of Object.entries(SHAPES)) await add(name, shape, FIRST);
    await mesh.flows();
  }, 900_000);
  afterAll(() => console.log(`Gateways were back after:\n${times.join("\n")}`));

  test("two commands give each host its tunnel, and each mixture on the way works", async () => {
    for (const server of shuffled(servers)) await enable(server);
    for (const { name } of servers) await prints(name, "isthmus status", HEALTHY);
  });

  test("a repeated command restarts nothing", async () => {
    const before = await pids();
    for (const { name } of servers) expect(await at(name, "isthmus tunnel enable")).toContain("already runs");
    expect(await pids()).toEqual(before);
  });

  test("a new server and a new region need no edit and no restart of the others", async () => {
    const [old, before] = [[...servers], await pids()];
    await mesh.losesNothing(async () => {
      await add("east-3", "upstream", FIRST);
      await add("south-1", "debian", ["east-1"]);
      await mesh.flows();
    });
    for (const host of ["east-3", "south-1"]) await enable(serverOf(host));
    expect(await pids(old)).toEqual(before);
    for (const { name } of servers) expect([name, await gatewayHolders(name)]).toEqual([name, ["isthmus"]]);
  });

  test("a reload that withdraws a pin shuts that region out", async () => {
    const { name, unit, conf } = serverOf("south-1");
    const pinOf = (host: string): string => {
      const { publicKey } = new X509Certificate(read(`theirs/${host}/tls.crt`));
      return createHash("sha256")
        .update(publicKey.export({ type: "spki", format: "der" }))
        .digest("hex");
    };
    const pin = (among: readonly string[]) =>
      at(
        name,
        `sed -i '/pinned_certs/d; /^  tls {/a pinned_certs: ${JSON.stringify(among.map(pinOf))}' ${conf} && systemctl reload ${unit}`,
      );
    const all = servers.map((server) => server.name);
    const others = all.filter((host) => host !== "north-1");
    await mesh.losesNothing(() => pin(all));
    await pin(others);
    await mesh.stops("north-1", name);
    await mesh.stops(name, "north-1");
    await mesh.flows(others);
    await at(name, `sed -i /pinned_certs/d ${conf} && systemctl reload ${unit}`);
    // A nats-server does not dial a region again that it knew only by gossip.
    await at(name, "systemctl restart nats-server");
    await mesh.flows();
  });

  test("certificates that are renewed in place take effect, and no message is lost", async () => {
    const before = await pids();
    await mesh.losesNothing(async () => {
      for (const { name, unit } of servers) {
        await renewCertificate(name);
        const { serialNumber } = new X509Certificate(read(`theirs/${name}/tls.crt`));
        const serial = `openssl s_client -connect ${name}:7222 </dev/null 2>&1 | openssl x509 -noout -serial`;
        await prints("east-1", serial, new RegExp(serialNumber, "i"));
        await at(name, `systemctl reload ${unit}`);
      }
    });
    expect(await pids()).toEqual(before);
  });

  test("a broken nats.conf at a reload leaves both programs running as they were", async () => {
    const [{ name, unit, conf }, before] = [serverOf("east-1"), await pids()];
    await mesh.losesNothing(async () => {
      await at(name, `cp ${conf} good && echo 'gateway {{' >>${conf} && systemctl reload ${unit}`);
      await prints(name, `journalctl -u ${unit}`, /Failed to reload/);
      await prints(name, `journalctl -u isthmus-tunnel@${unit}`, /nats-server\.conf:\d+/);
      await at(name, `cat good >${conf} && systemctl reload ${unit}`);
    });
    expect(await pids()).toEqual(before);
  });

  test("one command takes each host back, and leaves no file", async () => {
    for (const server of shuffled(servers)) {
      const said = await change(server, "disable");
      // A tunnel cannot verify one that plain servers announce only by its IP address, and then says so.
      if (said.includes("run isthmus dismiss"))
        for (const { name } of servers) await at(name, `isthmus dismiss ${server.name}`).catch(String);
      const folders = "/etc/systemd /run/systemd/system /var/lib/isthmus-tunnel/ /run/isthmus-tunnel*/";
      expect(await at(server.name, `find ${folders} -mindepth 1 -path '*isthmus*'`)).toBe("");
      for (const { name } of servers)
        expect(await at(name, "isthmus status").catch(String)).not.toContain("bypass");
    }
  });
});
