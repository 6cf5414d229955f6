// Planned changes to a region of two servers, under numbered traffic to and from a region of nats-servers:
// reloads, a third region that comes and goes, and the rolling changes of docs/how-to/regions.md.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import type { NatsConnection } from "@nats-io/transport-node";
import { ServerClient } from "../../../src/cli/server-client.ts";
import type { Gatewayz } from "../../../src/monitoring/api/shapes/gatewayz.ts";
import { isthmus } from "../../lab/admin.ts";
import type { JsonObject, Kind, Member } from "../../lab/member.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";
import { underTraffic } from "../../lab/traffic/flow.ts";
import { collect, reaches } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const world = useWorld("all");
const { dir } = world;

const NAMES = ["east/1", "east/2"];
const ADDRESSES = new Map(
  [...NAMES, "west", "north", "hub"].map((name) => [name, `127.0.0.1:${freePort()}`]),
);
const entry = (name: string, ...servers: string[]) => ({
  name,
  urls: (servers.length === 0 ? [name] : servers).map((server) => `nats://${ADDRESSES.get(server)}`),
});
const gatewayOf = (name: string, ...gateways: JsonObject[]) => ({
  gateway: { name, listen: ADDRESSES.get(name)!, reject_unknown: true, gateways },
});
const pathOf = (name: string, ending: string): string => join(dir, name.replace("/", "-") + ending);
const socketOf = (name: string): string => pathOf(name, ".sock");

/** `gateways`: those that are connected in both directions. */
async function stateOf(name: string) {
  const gatewayz = (await new ServerClient({ admin: socketOf(name) }).get("/gatewayz")) as Gatewayz;
  const gateways = Object.entries(gatewayz.outbound_gateways ?? {})
    .filter(([gateway, { state }]) => state === "connected" && gateway in gatewayz.inbound_gateways)
    .map(([gateway]) => gateway);
  return { id: gatewayz.server_id, region: gatewayz.region!, gateways };
}

function start(name: string, kind: Kind, settings: JsonObject): Promise<Member> {
  const account = (user: string) => ({ users: [{ user, password: user }] });
  const accounts = { APP: account("app"), SYS: account("sys") };
  return world.run(name, kind, { accounts, system_account: "SYS", ...settings });
}

const clientOf = (name: string, user = "app") => world.client(name, { more: { user, pass: user } });

interface EastSettings {
  gateway: { gateways: object[] };
  leafnodes: { remotes: object[] };
}

/** Changes the file of a server of east. */
async function edit(name: string, change: (settings: EastSettings) => unknown): Promise<void> {
  const file = pathOf(name, ".yaml");
  const settings = (await Bun.file(file).json()) as EastSettings;
  change(settings);
  await Bun.write(file, JSON.stringify(settings));
}

const forWest = (keys: object) => (settings: EastSettings) =>
  Object.assign(settings.gateway.gateways[1]!, keys);

async function reload(name: string): Promise<number> {
  return (await new ServerClient({ admin: socketOf(name) }).request("/-/reload", { method: "POST" })).status;
}

/** Waits until both servers agree that nothing is missing. */
function roles(): Promise<{ active: string; standby: string }> {
  return eventually(async () => {
    const states = await Promise.all(NAMES.map(stateOf));
    for (const { gateways, region } of states) {
      const seen = region.servers.flatMap(({ role, missing }) => [role, ...missing]);
      expect(gateways).toContain("west");
      expect(seen.sort()).toEqual(["active", "standby"]);
    }
    const { active } = states[0]!.region;
    return { active, standby: NAMES.find((name) => name !== active)! };
  });
}

const roleChanges = (): number => world.member("east/1").log.split("is active, no longer").length - 1;

const readiness = (name: string, ...flags: string[]) =>
  isthmus("healthcheck", "--ready", ...flags, "--admin", socketOf(name));

async function reloadByCommand(name: string): Promise<void> {
  expect(await isthmus("reload", "--admin", socketOf(name))).toMatchObject({ code: 0, err: "" });
}

/** Changes the standby and then the active server, and expects each to become ready. */
async function roll(change = reloadByCommand): Promise<void> {
  const { active } = (await stateOf(NAMES[0]!)).region;
  const standby = NAMES.find((name) => name !== active)!;
  await change(standby);
  expect(await readiness(standby, "--any-rules", "--timeout", "30")).toMatchObject({ code: 0 });
  await change(active);
  expect(await readiness(active, "--timeout", "30")).toMatchObject({ code: 0 });
}

describeWith("a region of two servers", ["isthmus", "2.15"], () => {
  let east: NatsConnection;
  let west: NatsConnection;

  beforeAll(async () => {
    await start("hub", "2.15", { leafnodes: { listen: ADDRESSES.get("hub")! } });
    const leafnodes = { remotes: [{ account: "APP", url: `nats://app:app@${ADDRESSES.get("hub")}` }] };
    const regions = [entry("east", ...NAMES), entry("west")];
    await Promise.all([
      ...NAMES.map((name) =>
        start(name, "isthmus", { ...gatewayOf(name, ...regions), leafnodes, admin: socketOf(name) }),
      ),
      start("west", "2.15", gatewayOf("west", ...NAMES.map((name) => entry(name)))),
    ]);
    [east, west] = [await clientOf("hub"), await clientOf("west")];
  });
  // Stopped together, the two would try to yield to each other.
  afterAll(() => Promise.all(world.members().map((member) => member.kill())));

  /** Expects that each message arrives once in both directions while `change` runs. */
  async function losesNothing(change: () => Promise<unknown>): Promise<void> {
    const deliveries = await underTraffic([[east, west]], () => change().then(roles));
    for (const each of deliveries) expect(each).toMatchObject({ lost: 0, duplicated: 0 });
  }

  /** Expects that a change of roles in `change` duplicates nothing, and that messages flow after it. */
  async function failsOver(change: () => Promise<unknown>): Promise<void> {
    const deliveries = await underTraffic([[east, west]], () => change().then(roles));
    for (const each of deliveries) expect(each.duplicated).toBe(0);
  }

  async function bySignal(name: string): Promise<void> {
    const { process, log } = world.member(name);
    process.signal("SIGHUP");
    await eventually(() => expect(process.log.slice(log.length)).toMatch(/Reloaded/), 10_000);
  }

  async function bySystemAccount(name: string): Promise<void> {
    const subject = `$SYS.REQ.SERVER.${(await stateOf(name)).id}.RELOAD`;
    const [client, log] = [await clientOf("west", "sys"), world.member(name).logFromNow()];
    await client.request(subject, "", { timeout: 10_000 }).then(
      (answer) => expect(answer.json<object>()).not.toHaveProperty("error"),
      async (error) => {
        // If west is slow to confirm, the yield resets the connection that the response needs.
        if (!log().includes('Gateway connection closed: Standby - Remote: "west"')) throw error;
        await eventually(() => expect(log()).toContain("Reloaded"));
      },
    );
  }

  async function byCommand(name: string): Promise<void> {
    const { out } = await isthmus("reload", "--admin", socketOf(name));
    expect(out).toContain(`Yielded to "${NAMES.find((other) => other !== name)}": the changes have no`);
  }

  const forHub = (subject: string) => (settings: EastSettings) =>
    Object.assign(settings.leafnodes.remotes[0]!, { deny_exports: subject });

  test.each([
    ["a signal", forHub("a"), bySignal],
    ["the admin socket", forHub("b"), byCommand],
    ["the system account", forHub("c"), bySystemAccount],
  ])("yields before a reload of the hub by %s", async (_, change, ask) => {
    const { active, standby } = await roles();
    await edit(active, change);
    await failsOver(() => ask(active));
    await eventually(() => expect(world.member(active).log).toContain(`[WRN] Yielded to "${standby}"`));
    expect((await stateOf(standby)).region).toMatchObject({
      active: standby,
      reason: "it reloads its configuration",
    });
  });

  test("waits for a standby that was reloaded just before", async () => {
    const { active, standby } = await roles();
    for (const name of NAMES)
      for (const change of [forWest({ deny: "h" }), forHub("h")]) await edit(name, change);
    await failsOver(async () => expect([await reload(standby), await reload(active)]).toEqual([200, 200]));
  });

  test("does not yield to a standby without the new rules, which is then not ready", async () => {
    const { active, standby } = await roles();
    for (const change of [forWest({ deny: "i" }), forHub("i")]) await edit(active, change);
    const { code, out } = await isthmus("reload", "--admin", socketOf(active));
    expect([code, (await roles()).active]).toEqual([0, active]);
    expect(out).toMatch(/the reload will interrupt traffic: the standby .* has different region rules/);
    expect((await readiness(standby, "--timeout", "1")).out).toContain("its rules for regions differ");
  });

  test("does not yield for a reload that fails", async () => {
    const { active } = await roles();
    await edit(active, forHub("d"));
    await edit(active, forWest({ tls: { ca_file: pathOf(active, ".yaml") } }));
    expect(await reload(active)).toBe(409);
    expect(await roles()).toMatchObject({ active });
    for (const change of [forWest({ tls: undefined }), forHub("i")]) await edit(active, change);
  });

  test("keeps its roles in a rolling reload of new rules", async () => {
    const before = await roles();
    for (const name of NAMES) await edit(name, forWest({ deny: "e" }));
    await losesNothing(() => roll());
    expect(await roles()).toEqual(before);
  });

  test("keeps its roles when a region with one entry for both is added and removed", async () => {
    const { active, standby } = await roles();
    const before = roleChanges();
    await start("north", "isthmus", gatewayOf("north", { ...entry("east", ...NAMES), deny: "secret" }));
    const north = await clientOf("north");
    await losesNothing(async () => {
      // Twice, only the standby has the region. If the active server missed it, it would leave after 1 s.
      for (const name of NAMES)
        await edit(name, ({ gateway }) => gateway.gateways.push({ ...entry("north"), deny: "f" }));
      await reload(standby);
      await eventually(async () => expect((await stateOf(standby)).gateways).toContain("north"));
      await Bun.sleep(1_500);
      await reload(active);
      const secrets = await collect(north, "secret");
      await reaches(east, north);
      east.publish("secret");
      await reaches(east, north);
      await reaches(north, east);
      expect(secrets.count).toBe(0);
      for (const name of NAMES) await edit(name, ({ gateway }) => gateway.gateways.pop());
      await reload(active);
      await Bun.sleep(1_500);
      await roll();
    });
    expect([roleChanges(), (await stateOf(standby)).gateways.toSorted()]).toEqual([before, [active, "west"]]);
  });

  test("a rolling reload removes a region that is down for all servers", async () => {
    await world
      .members()
      .find(({ name }) => name === "north")
      ?.kill();
    for (const name of NAMES) {
      await edit(name, ({ gateway }) => gateway.gateways.push(entry("north")));
      await reload(name);
      await edit(name, ({ gateway }) => gateway.gateways.pop());
    }
    const servers = async () => (await stateOf("east/1")).region.servers;
    await eventually(async () => {
      for (const { missing } of await servers()) expect(missing).toEqual(["north"]);
    });
    await roll();
  });

  test("a rolling reload stops at a standby that its new file breaks", async () => {
    const { active, standby } = await roles();
    await edit(standby, forWest({ authorization: { user: "u", password: "wrong" } }));
    await reloadByCommand(standby);
    expect(await readiness(standby, "--any-rules", "--timeout", "1")).toMatchObject({
      code: 1,
      out: expect.stringContaining(`missing connections that "${active}" has: region west`),
    });
    await reaches(west, east);
    await edit(standby, forWest({ authorization: undefined }));
    await reload(standby);
  });

  test.each([
    ["", false],
    [", also with new rules", true],
  ])("a rolling restart duplicates nothing%s", async (_, hasNewRules) => {
    await roles();
    if (hasNewRules) for (const name of NAMES) await edit(name, forWest({ deny: "j" }));
    await failsOver(() =>
      roll(async (name) => {
        await world.member(name).stop();
        // start() would write the file of the first start again.
        const edited = (await Bun.file(pathOf(name, ".yaml")).json()) as JsonObject;
        await world.member(name).reconfigured(() => edited);
      }),
    );
  });
});
