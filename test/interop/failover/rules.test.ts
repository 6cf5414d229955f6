// Rules change on open connections, under traffic to and from a region of nats-servers: at a pair of
// sidecars, and at a box whose region begins in optimistic mode.

import { expect, setDefaultTimeout, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import type { Gatewayz } from "../../../src/monitoring/api/shapes/gatewayz.ts";
import { isthmus } from "../../lab/admin.ts";
import type { JsonObject, Member } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { gatewayz, inbound, outbound } from "../../lab/monitoring/gatewayz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { regionAt } from "../../lab/scenarios/pair/pair.ts";
import { usePair } from "../../lab/scenarios/pair/suite.ts";
import { socketOf, withGateways } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { collect, serve, unique } from "../../lab/traffic/messages.ts";
import { eventually, rejectionOf, until } from "../../lab/wait.ts";

setDefaultTimeout(120_000);
guardProcesses();

const WITHIN_MILLIS = 30_000;

type Ends = readonly [east: NatsConnection, west: NatsConnection];

const forWest = (keys: JsonObject) =>
  withGateways((all) =>
    all.map((entry) => {
      const { allow: _allow, deny: _deny, accounts: _accounts, link: _link, ...rest } = entry;
      return entry["name"] === "WEST" ? { ...rest, ...keys } : entry;
    }),
  );

async function setRules(server: Member, keys: JsonObject): Promise<void> {
  expect(await server.reload(forWest(keys))).toContain("Reloaded configuration");
}

async function connectionIds(server: Member): Promise<unknown[]> {
  return [await outbound(server, "WEST"), ...(await inbound(server, "WEST"))].map((each) => each!.cid);
}

/** Earlier messages have arrived, and earlier subscriptions are known. Each rule here allows `open.>`. The
 *  probe is a queue group, because an optimistic region sends other messages before it knows any interest. */
async function synced(ends: Ends): Promise<void> {
  for (const [at, from] of ends.entries()) {
    const subject = unique("open");
    const got = await collect(ends[1 - at]!, subject, "probe");
    const hasArrived = (): boolean => {
      from.publish(subject);
      return got.count > 0;
    };
    await until("a message crosses", hasArrived, WITHIN_MILLIS);
    got.unsubscribe();
  }
}

/** Tightens and loosens the rules twice, while messages and jobs on allowed subjects cross. */
async function changesRules(server: Member, ends: Ends): Promise<void> {
  const ids = await connectionIds(server);
  const stem = unique("secret");
  const both = <T>(make: (own: NatsConnection, at: number) => T) => Promise.all(ends.map(make));
  const secrets = [
    ...(await both((own, at) => collect(own, `${stem}.${at}`))),
    ...(await both((own, at) => collect(own, `${stem}.job.${at}`, "workers"))),
  ];
  // Under the allow list, only a part of this pattern crosses.
  const wide = await both((own, at) => collect(own, `*.wide.${at}`));
  await both((own, at) => serve(own, `open.service.${at}`));
  const flows = ends.flatMap((from, at) =>
    (["messages", "queue group"] as const).map(
      (kind) => new Flow(from, [ends[1 - at]!], { kind, subject: unique("open") }),
    ),
  );
  await synced(ends);
  const each = flows.map((flow) => flow.start());
  const send = async (text: string): Promise<void> => {
    for (const [at, from] of ends.entries()) {
      for (const start of [stem, `${stem}.job`, "open.wide"]) from.publish(`${start}.${1 - at}`, text);
      await from.flush();
    }
    await synced(ends);
    await both((own, at) => own.request(`open.service.${1 - at}`, "", { timeout: WITHIN_MILLIS }));
  };
  for (const rules of [{ deny: [`${stem}.>`] }, { allow: ["open.>"] }]) {
    await setRules(server, rules);
    await send(Object.keys(rules).join());
    // The interest is withdrawn, so nobody sends a request and waits for its response.
    await both(async (own, at) => {
      for (const start of [stem, `${stem}.job`])
        expect(await rejectionOf(own.request(`${start}.${1 - at}`, "", { timeout: 10_000 }))).toMatch(
          /no responders/,
        );
    });
    await setRules(server, {});
    await synced(ends);
    await send("none");
  }
  // First, because a failover on an overloaded machine would also lose messages.
  expect(await connectionIds(server)).toEqual(ids);
  expect(secrets.map(({ texts }) => texts)).toEqual(Array(4).fill(["none", "none"]));
  expect(wide.map(({ texts }) => texts)).toEqual(Array(2).fill(["deny", "none", "allow", "none"]));
  await Promise.all(each.map((flow) => flow.intact()));
}

describeWith("the rules of a pair of sidecars", ["2.15"], () => {
  const pair = usePair();
  const clients = (): Promise<Ends> =>
    Promise.all([
      pair().world.client("EAST", { account: "APP" }),
      pair().world.client("WEST", { account: "APP" }),
    ]);

  test("change without a reconnection, a failover or a loss", async () => {
    const { active } = pair();
    await changesRules(active, await clients());
    expect((await regionAt(active)).active).toBe(active.name);
  });

  test("close an account and open it again", async () => {
    const { active } = pair();
    const [ends, ids] = [await clients(), await connectionIds(active)];
    await setRules(active, { accounts: {} });
    const got = await Promise.all(ends.map((own, at) => collect(own, `late.${at}`)));
    for (const [at, own] of ends.entries())
      expect(await rejectionOf(own.request(`late.${1 - at}`, "", { timeout: 10_000 }))).toMatch(
        /no responders/,
      );
    await setRules(active, { accounts: { APP: {} } });
    await synced(ends);
    for (const [at, own] of ends.entries()) own.publish(`late.${1 - at}`);
    await Promise.all(got.map((each) => each.has(1)));
    expect(await connectionIds(active)).toEqual(ids);
  });

  test("are applied to thousands of subscriptions even if the region sends nothing more", async () => {
    const { active } = pair();
    const ends = await clients();
    for (let i = 0; i < 5_000; i++) ends[1].subscribe(`many.${i}`);
    await synced(ends);
    const hasSubscriber = (): Promise<boolean> =>
      ends[0]
        .request("many.4999", "", { timeout: 200 })
        .then(Boolean, (error) => !/no responders/.test(error));
    // Less than the time to the next PING, which would also continue the work.
    await setRules(active, { deny: ["many.>"] });
    await until("it is withdrawn", async () => !(await hasSubscriber()), 10_000);
    await setRules(active, {});
    await until("it is back", hasSubscriber, 10_000);
    await ends[1].close();
  });

  test("apply to messages that are already queued for a slow link", async () => {
    const { active } = pair();
    const ends = await clients();
    const got = await collect(ends[1], "bulk");
    const link = { max_rate: 100_000 };
    await setRules(active, { link });
    await synced(ends);
    const counts = async () => {
      const { outbound_gateways } = await monitor<Gatewayz>(active, "gatewayz?accs=1&acc_name=APP");
      const { refused = 0, messages } = outbound_gateways!["WEST"]!.accounts![0]!;
      return { refused, sent: messages };
    };
    const before = await counts();
    for (let i = 0; i < 1_000; i++) ends[0].publish("bulk", new Uint8Array(10_000));
    await eventually(
      async () => expect((await counts()).sent).toBeGreaterThanOrEqual(before.sent + 1_000),
      WITHIN_MILLIS,
    );
    await setRules(active, { link, deny: ["bulk"] });
    const denied = (await counts()).refused - before.refused;
    await setRules(active, { deny: ["bulk"] });
    await synced(ends);
    expect(denied).toBeGreaterThan(500);
    expect(got.count + denied).toBe(1_000);
  });

  test("must match, or the standby is not ready and a yield to it is refused", async () => {
    const { active, standby } = pair();
    const readiness = async (query = "") => (await fetch(`${standby.monitorUrl}/readyz${query}`)).text();
    await setRules(active, { deny: ["new"] });
    await eventually(async () => expect(await readiness()).toContain("rules for regions differ"));
    await eventually(async () => expect(await readiness("?any_rules=1")).toContain('"ok"'));
    const { code, err } = await isthmus("yield", "--admin", socketOf(active.name));
    expect([code, (await regionAt(active)).active]).toEqual([1, active.name]);
    expect(err).toMatch(/has different region rules.*give both servers the same rules/);
    await setRules(standby, { deny: ["new"] });
    await eventually(async () => expect(await readiness()).toContain('"ok"'));
    // The active server learns the new rules from the next heartbeat.
    await until(
      "it yields",
      async () => (await isthmus("yield", "--admin", socketOf(active.name))).code === 0,
    );
    await pair().settled();
    // A stop yields whatever the rules are.
    await setRules(standby, { deny: ["newer"] });
    await standby.stop();
    expect(standby.log).not.toContain("Stopping will interrupt traffic");
  });
});

describeWith("the rules of a box", ["2.8"], () => {
  test("change for a region that is in optimistic mode", async () => {
    await using world = await World.start({
      clusters: [
        { name: "EAST", kind: "isthmus", gateways: ["WEST"], gateway: { interest_only_threshold: 1_000 } },
        { name: "WEST", kind: "2.8", gateways: ["EAST"] },
      ],
    });
    const ends = [await world.client("EAST"), await world.client("WEST")] as const;
    await synced(ends);
    const { outbound_gateways } = await gatewayz(world.member("WEST"), "?acc_name=$G");
    expect(JSON.stringify(outbound_gateways)).not.toContain("Interest-Only");
    await changesRules(world.member("EAST"), ends);
  });
});
