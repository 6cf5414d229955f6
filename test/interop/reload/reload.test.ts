// A running server reloads new regions, rules and users, beside unmodified nats-servers. Connections that
// the change doesn't concern lose no message under load.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { type JsonObject, type Member, whyNoIsthmus } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { startRegions } from "../../lab/topology/clusters.ts";
import type { World } from "../../lab/topology/world.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { collect, reaches, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

type Gateway = JsonObject & { readonly gateways: readonly JsonObject[] };
const gatewayOf = (config: JsonObject): Gateway => config["gateway"] as Gateway;

/** The same with other entries in gateway.gateways. */
function withGateways(
  config: JsonObject,
  change: (all: readonly JsonObject[]) => readonly JsonObject[],
): JsonObject {
  const gateway = gatewayOf(config);
  return { ...config, gateway: { ...gateway, gateways: change(gateway.gateways) } };
}

interface Gatewayz {
  readonly outbound_gateways: Record<
    string,
    { readonly state: string; readonly connection?: { readonly cid: number } }
  >;
}

const gatewayz = async (member: Member): Promise<Gatewayz> =>
  (await fetch(`${member.monitorUrl}/gatewayz?accs=1`)).json() as Promise<Gatewayz>;

// nats-server reloads no gateway settings, so it can't run in place of Isthmus.
describeUnless(whyNoIsthmus(), "Isthmus between two nats-servers", () => {
  let world: World;
  let isthmus: Member;
  beforeAll(async () => {
    world = await startRegions(
      {
        name: "A",
        kind: "isthmus",
        accounts: ["ONE", "TWO"],
        gateways: ["B"],
        gateway: { reject_unknown: true },
      },
      { name: "B", kind: "2.15", accounts: ["ONE", "TWO"], gateways: ["A"] },
      { name: "C", kind: "2.15", accounts: ["ONE", "TWO"], gateways: ["A"] },
    );
    isthmus = world.member("A");
    await world.gatewayLinked("A", "B");
    await world.gatewayLinked("B", "A");
  });
  afterEach(() => world?.closeClients());
  afterAll(() => world?.close());

  test("a reload that adds a region does not affect messages and connections of another region", async () => {
    const [here, there] = await Promise.all([
      world.client("A", { account: "ONE" }),
      world.client("B", { account: "ONE" }),
    ]);
    const rate = { batch: 50, everyMillis: 2 };
    const flows = [await Flow.established(here, there, rate), await Flow.established(there, here, rate)];
    const before = (await gatewayz(isthmus)).outbound_gateways["B"];
    await flows[0]!.flows(500);
    const { gateway } = world.member("C").ports;
    const said = await isthmus.reload((config) =>
      withGateways(config, (all) => [...all, { name: "C", url: `nats://127.0.0.1:${gateway}` }]),
    );
    expect(said).toContain("added   gateway.gateways[C]");
    expect(said).toContain("Reloaded configuration: 1 change");
    await world.gatewayLinked("A", "C");
    await world.gatewayLinked("C", "A");
    await flows[0]!.flows(500);
    await Promise.all(flows.map((flow) => flow.intact()));
    const after = (await gatewayz(isthmus)).outbound_gateways["B"];
    expect(after?.connection?.cid).toBe(before!.connection!.cid);
  });

  test("a reload with new rules immediately stops denied messages", async () => {
    const [here, there] = await Promise.all([
      world.client("A", { account: "ONE" }),
      world.client("B", { account: "ONE" }),
    ]);
    const stem = unique("rules");
    const got = await collect(there, `${stem}.>`);
    await reaches(here, there);
    const rule = { export: { allow: [`${stem}.open`] } };
    await isthmus.reload((config) =>
      withGateways(config, (all) => all.map((each) => (each["name"] === "B" ? { ...each, ...rule } : each))),
    );
    here.publish(`${stem}.closed`, "closed");
    here.publish(`${stem}.open`, "last");
    await until("the last message arrives", () => got.texts.includes("last"));
    expect(got.texts).toEqual(["last"]);
    const text = JSON.stringify(await gatewayz(isthmus));
    expect(text).toContain('"refused_by":"gateway.gateways[B].export"');
    await isthmus.reload((config) =>
      withGateways(config, (all) => all.map(({ export: _, ...rest }) => rest)),
    );
    await until("everything leaves again", async () => {
      here.publish(`${stem}.closed`, "free");
      await here.flush();
      return got.texts.includes("free");
    });
  });

  test("a reload that removes a region closes its connections and rejects new ones", async () => {
    const said = await isthmus.reload((config) =>
      withGateways(config, (all) => all.filter(({ name }) => name !== "C")),
    );
    expect(said).toContain("removed gateway.gateways[C]");
    await eventually(async () => expect((await gatewayz(isthmus)).outbound_gateways).not.toHaveProperty("C"));
    const from = world.member("C").log.length;
    await eventually(
      () => expect(world.member("C").log.slice(from)).toMatch(/Connection to gateway "A" rejected/),
      10_000,
    );
    expect(Object.keys((await gatewayz(isthmus)).outbound_gateways)).toEqual(["B"]);
  });

  test("a reload adds an account with a user, and disconnects a removed user", async () => {
    await isthmus.reload((config) => ({
      ...config,
      accounts: {
        ...(config["accounts"] as JsonObject),
        NEW: { users: [{ user: "new", password: "new" }] },
      },
    }));
    const client = await world.client("A", { more: { user: "new", pass: "new" } });
    expect(client.isClosed()).toBe(false);
    let closed = false;
    void client.closed().then(() => {
      closed = true;
    });
    await isthmus.reload((config) => {
      const { NEW: _, ...accounts } = config["accounts"] as Record<string, JsonObject>;
      return { ...config, accounts };
    });
    await until("the client is cut", () => closed || client.isClosed());
  });

  test("a reload logs the warnings of the file, like a start", async () => {
    const said = await isthmus.reload((config) => ({ ...config, prof_port: 6060 }));
    expect(said).toContain("prof_port: without effect");
    await isthmus.reload(({ prof_port: _, ...config }) => config);
  });

  test("a reload with an invalid file or a key that requires a restart changes nothing", async () => {
    const kept = await gatewayz(isthmus);
    const wrong = await isthmus.reload((config) => ({ ...config, gatewayy: {} }));
    expect(wrong).toContain("Reload failed, configuration not changed");
    expect(wrong).toContain("gatewayy");
    const restart = await isthmus.reload(({ gatewayy: _, ...config }) => ({
      ...withGateways(config, () => []),
      server_name: "other",
    }));
    expect(restart).toContain("server_name cannot be changed by a reload; restart the server");
    expect(Object.keys((await gatewayz(isthmus)).outbound_gateways)).toEqual(
      Object.keys(kept.outbound_gateways),
    );
  });
});
