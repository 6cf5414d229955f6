// `isthmus traffic`, and the trial of new rules by `isthmus plan`, on sidecars and on tunnels.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { RuleTrial } from "../../../src/monitoring/api/shapes/rule-trial.ts";
import type { Trafficz } from "../../../src/monitoring/api/shapes/trafficz.ts";
import { isthmus } from "../../lab/admin.ts";
import type { JsonObject, Member } from "../../lab/member.ts";
import { commandAt } from "../../lab/monitoring/commands.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { usePair } from "../../lab/scenarios/pair/suite.ts";
import { withGateways } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { collect, publishNumbers, reaches, serve } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

const ORDERS = 600;

/** Gives the entry of the western region these keys. */
function withRules(keys: JsonObject) {
  return withGateways((all) =>
    all.map((each) => (/^west$/i.test(`${each["name"]}`) ? { ...each, ...keys } : each)),
  );
}

/** Returns what `plan` prints for a file with these rules, and its JSON. The file is restored afterwards. */
async function planned(server: Member, keys: JsonObject): Promise<{ text: string; trial: RuleTrial }> {
  const { config } = server;
  await server.edit(withRules(keys));
  const [text, json] = await Promise.all([commandAt(server, "plan"), commandAt(server, "plan", "--json")]);
  await server.edit(() => config);
  expect([text.code, text.err]).toEqual([0, ""]);
  return { text: text.out, trial: JSON.parse(json.out).traffic };
}

describeWith("the traffic of sidecars", ["isthmus", "2.15"], () => {
  const pair = usePair();
  const ALLOW = ["probe.>", "orders.>", "stock"];
  beforeAll(async () => {
    const { world, standby, active } = pair();
    for (const server of [standby, active])
      await server.reload(withRules({ allow: ALLOW, deny: ["orders.secret"] }));
    await pair().settled();
    const [east, west] = [
      await world.client("EAST", { account: "APP" }),
      await world.client("WEST", { account: "APP" }),
    ];
    const orders = await collect(west, "orders.>");
    await serve(east, "stock");
    await reaches(east, west);
    await reaches(west, east);
    for (let i = 0; i < ORDERS; i++) east.publish(`orders.${100_000 + i}.created`, "tea");
    east.publish("orders.secret", "x");
    await west.request("stock", "tea", { timeout: 10_000 });
    await orders.has(ORDERS);
    await eventually(async () => {
      const { totals } = await monitor<Trafficz>(pair().active, "trafficz");
      expect(totals.denied.messages).toBeGreaterThan(0);
    });
  });

  test("is shown by pattern at the active server, which the standby names", async () => {
    const { out } = await commandAt(pair().active, "traffic");
    expect(out).toMatch(/^to WEST +APP +orders\.\*\.created +sent +\d{3} /m);
    expect(out).toMatch(/^to WEST +APP +orders\.secret +denied +1 +1 B /m);
    expect(out).not.toContain("standby");
    // The allow list also denies events of the system account that were on their way during the reload.
    const filters = ["--account", "APP", "--verdict", "denied", "--period", "day"];
    const denied = await commandAt(pair().active, "traffic", ...filters, "--json");
    expect(JSON.parse(denied.out)).toMatchObject({ period: "day", rows: [{ pattern: "orders.secret" }] });
    await eventually(async () =>
      expect((await commandAt(pair().standby, "traffic")).out).toContain(
        `standby: ${pair().active.name} forwards`,
      ),
    );
  });

  test("shows a typo in allow before the reload", async () => {
    const typo = { allow: ["probe.>", "order.>", "stock"] };
    const { text, trial } = await planned(pair().active, typo);
    expect(text).toMatch(
      /They would stop \d+ messages.*\n.*\n +to WEST +APP +orders\.\*\.created .*\/s .*\[WEST\]/,
    );
    expect(trial.stopped.filter(({ pattern }) => !pattern.startsWith("orders."))).toEqual([]);
    expect(trial.stopped.reduce((sum, { messages }) => sum + messages, 0)).toBe(ORDERS);
    expect(trial.allowed).toEqual([]);
    expect((await planned(pair().standby, typo)).text).toContain("This server is a standby");
  });

  test("shows what a removed rule would let through, and nothing if no rule changes", async () => {
    const { text } = await planned(pair().active, { deny: [] });
    expect(text).toMatch(/newly allow 1 message .*\n.*\n +to WEST +APP +orders\.secret /);
    expect(text).toContain("Not known: traffic never sent");
    expect(text).not.toContain("stop");
    expect(await planned(pair().active, {})).toEqual({ text: "no changes\n", trial: undefined! });
  });
});

describeWith("the traffic of tunnels", ["isthmus", "2.15"], () => {
  let cluster: SuperCluster;
  /** The tunnel that the one nats-server of east dials. */
  let busy: Member;
  beforeAll(async () => {
    const entry = () => ({ accounts: { APP: { deny: ["orders.secret"] } } });
    cluster = await SuperCluster.up({ tunnels: (region) => (region === "east" ? 2 : 1), entry });
    const [east, west] = [await cluster.client("east"), await cluster.client("west")];
    const orders = await collect(west, "orders.*");
    await reaches(east, west);
    east.publish("orders.secret", "x");
    await publishNumbers(east, "orders.eu", ORDERS);
    await orders.has(ORDERS);
    // The servers may not have sent any statistics across the new connection yet.
    const system = { account: "SYS" };
    await reaches(await cluster.client("east", system), await cluster.client("west", system));
    busy = cluster.tunnels("east")[0]!;
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  test("counts each message once, also with several --url", async () => {
    const urls = cluster.tunnels("east").flatMap(({ monitorUrl }) => ["--url", monitorUrl]);
    const { out } = await isthmus("traffic", "--account", "APP", ...urls);
    expect(out).toMatch(/^Traffic of .* at 3 tunnels\n/);
    expect(out).toMatch(new RegExp(`^east → west +APP +orders\\.eu +sent +${ORDERS} `, "m"));
  });

  test("shows a typo in accounts before the reload; the system account has no rules", async () => {
    const { text, trial } = await planned(busy, { accounts: { AP: {} } });
    expect(text).toMatch(/They would stop .*\n.*\n +to west +APP +orders\.eu +600 .*\[west\]\.accounts\n/);
    await eventually(async () => {
      expect((await commandAt(busy, "traffic", "--account", "SYS")).out).toMatch(/^east → west +SYS /m);
    });
    expect(new Set(trial.stopped.map(({ account }) => account))).toEqual(new Set(["APP"]));
  });
});
