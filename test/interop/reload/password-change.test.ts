// The steps of docs/how-to/certificates.md: the password between two regions is changed in its files. No
// connection is closed, and at each step a server can restart.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { readPage } from "../../lab/page.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { startRegions } from "../../lab/topology/clusters.ts";
import type { World } from "../../lab/topology/world.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

/** The content of the two files in each step, from the table of the page. */
type Passwords = readonly [password: string, other: string];
const STEPS = [...readPage("docs/how-to/certificates.md").matchAll(/^\| \d \| `(\w+)` \| `(\w+)` \|/gm)].map(
  ([, password, other]): Passwords => [password!, other!],
);

const REGIONS = ["EAST", "WEST"] as const;
type Region = (typeof REGIONS)[number];

describeUnless(whyNoIsthmus() ?? whyAbsent("2.15"), "a password is changed in its files", () => {
  let world: World;
  const clients: NatsConnection[] = [];
  const dir = mkdtempSync(join(tmpdir(), "isthmus-passwords-"));

  const write = async (region: Region, password: string, other: string): Promise<void> => {
    await Bun.write(join(dir, region, "other"), `${other}\n`);
    await Bun.write(join(dir, region, "password"), `${password}\n`);
  };

  /** Writes the files, and waits until the region uses them. */
  async function change(region: Region, password: string, other: string): Promise<void> {
    const { process } = world.member(region);
    const from = process.log.length;
    await write(region, password, other);
    await eventually(() => expect(process.log.slice(from)).toMatch(/Reloaded configuration/), 20_000);
  }

  /** Connects a client to each region. */
  async function connectClients(): Promise<[NatsConnection, NatsConnection]> {
    const at = (region: Region) => connect({ servers: world.member(region).clientUrl, reconnect: false });
    const pair = await Promise.all([at("EAST"), at("WEST")]);
    clients.push(...pair);
    return pair;
  }

  /** The ids of the gateway connections. */
  async function connections(): Promise<string> {
    const ids = REGIONS.map(async (region) => {
      const response = await fetch(`${world.member(region).monitorUrl}/gatewayz`);
      return JSON.stringify(await response.json()).match(/"(cid|id)":\d+/g);
    });
    return (await Promise.all(ids)).join();
  }

  beforeAll(async () => {
    for (const region of REGIONS) mkdirSync(join(dir, region), { recursive: true });
    await Promise.all(REGIONS.map((region) => write(region, "old", "old")));
    const secrets = (region: Region) => ({
      password_file: join(dir, region, "password"),
      other_password_file: join(dir, region, "other"),
    });
    const cluster = (name: Region) => ({
      name,
      kind: "isthmus" as const,
      gateway: { authorization: { user: "gate", ...secrets(name) } },
    });
    world = await startRegions(cluster("EAST"), cluster("WEST"));
    await world.meshed();
  });
  afterAll(async () => {
    await Promise.all(clients.map((client) => client.close()));
    await world?.close();
    rmSync(dir, { recursive: true, force: true });
  });

  test("no connection is closed by the steps", async () => {
    const [first, second, third] = STEPS as [Passwords, Passwords, Passwords];
    const [east, west] = await connectClients();
    await reaches(east, west);
    const before = await connections();
    expect(before.match(/cid/g)!.length).toBeGreaterThanOrEqual(4);
    for (const region of REGIONS) await change(region, ...first);
    const froms = REGIONS.map((region) => world.member(region).process.log.length);
    for (const region of REGIONS) await change(region, ...second);
    expect(await connections()).toBe(before);
    await reaches(east, west);
    // The regions log in with the new password at once.
    for (const [at, region] of REGIONS.entries())
      await eventually(
        () =>
          expect(world.member(region).log.slice(froms[at])).toMatch(
            /Connection to gateway .* logged in again/,
          ),
        20_000,
      );
    const gateways = await connections();
    for (const region of REGIONS) await change(region, ...third);
    expect(await connections()).toBe(gateways);
    await reaches(east, west);
    await reaches(west, east);
  });

  test("a region that restarts between the steps is connected again", async () => {
    await change("EAST", "new", "next");
    await change("WEST", "new", "next");
    await change("EAST", "next", "new");
    await world.member("WEST").restart();
    await world.meshed();
    await reaches(...(await connectClients()));
  });

  test("after the last step the old password is rejected", async () => {
    await change("EAST", "next", "next");
    const west = world.member("WEST");
    await west.restart();
    await eventually(
      () => expect(west.log).toMatch(/Error connecting to gateway "EAST" .*Authorization Violation/),
      20_000,
    );
    expect(world.member("EAST").log).not.toContain("Reload failed");
  });

  test("a password that only one region knows yet leaves the connection as it is", async () => {
    await change("WEST", "next", "next");
    await world.meshed();
    const [east, west] = await connectClients();
    await reaches(east, west);
    const before = await connections();
    const { process } = world.member("EAST");
    const from = process.log.length;
    await change("EAST", "later", "next");
    await eventually(
      () =>
        expect(process.log.slice(from)).toMatch(
          /Error connecting to gateway "WEST" .*Authorization Violation/,
        ),
      20_000,
    );
    expect(await connections()).toBe(before);
    const health = await fetch(`${world.member("EAST").monitorUrl}/healthz?details=1`);
    expect(((await health.json()) as { problems?: object[] }).problems ?? []).toEqual([]);
    await reaches(east, west);
    await change("WEST", "later", "next");
    await eventually(
      () => expect(process.log.slice(from)).toMatch(/Connection to gateway "WEST" logged in again/),
      20_000,
    );
    expect(await connections()).toBe(before);
    await reaches(east, west);
  });
});
