// The commands and metrics of a tunnel. Both connections of east's two nats-servers pass its one tunnel.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import type { Gatewayz } from "../../../src/monitoring/api/shapes/gatewayz.ts";
import { type JsonObject, type Member, whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import {
  commandAt,
  expectNoProblem,
  expectProblem,
  statusAt,
  superClusterAt,
} from "../../lab/monitoring/commands.ts";
import { countedAt, metricsAt, monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { seededBytes } from "../../lab/seed.ts";
import { describeUnless } from "../../lab/skip.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { collect, publishNumbers, reaches } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

/** The default would compress only while the measured round trip is long, and one test expects savings. */
const LINK = {
  compression: 1,
  max_rate: "500KB",
  traffic_classes: [{ name: "bulk", subjects: ["bulk.>"], max_age: "2s" }],
};
const ORDER = JSON.stringify({ item: "tea", note: "the same in each order ".repeat(10) });

let cluster: SuperCluster;
let east: Member;
let west: Member;
/** In APP: at east-1, at east-2, and in west. */
let senders: NatsConnection[];
let receiver: NatsConnection;

/** Returns the configuration with these keys in the entry of the other region. */
function withEntry(keys: JsonObject): (config: JsonObject) => JsonObject {
  return (config) => {
    const gateway = config["gateway"] as { name: string; gateways: JsonObject[] };
    const gateways = gateway.gateways.map((each) =>
      each["name"] === gateway.name ? each : { ...each, ...keys },
    );
    return { ...config, gateway: { ...gateway, gateways } };
  };
}

async function countersOf(member: Member): Promise<Map<string, number>> {
  const samples = (await metricsAt(member)).matchAll(/^(\w+_total\S*(?:\{.*\})?) (\S+)$/gm);
  return new Map(samples.map(([, series, value]) => [series!, Number(value)]));
}

describeUnless(whyAbsent("2.15") ?? whyNoIsthmus(), "the tools of a tunnel", () => {
  beforeAll(async () => {
    cluster = await SuperCluster.up({
      servers: 2,
      accounts: ["APP", "PAY"],
      gateway: { link: LINK },
      entry: (region) => (region === "east" ? { export: { deny: ["secret.>"] } } : {}),
    });
    [east, west] = cluster.tunnels() as [Member, Member];
    senders = await Promise.all([0, 1].map((index) => cluster.client("east", { index })));
    receiver = await cluster.client("west");
    const orders = await collect(receiver, "orders");
    for (const sender of senders) {
      await reaches(sender, receiver);
      for (let i = 0; i < 500; i++) sender.publish("orders", ORDER);
    }
    await orders.has(1_000);
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  test("status shows the regions, the nats-servers and the saved bytes", async () => {
    await eventually(async () => {
      const { problems, regions } = await superClusterAt(east);
      expect([problems, regions[1]!.servers[0]!.state]).toEqual([[], "tunnel"]);
      const { code, out } = await commandAt(east, "status");
      expect(out).toStartWith("no problems in 2 regions");
      expect(out).toMatch(/^east → west +in time .* [\d.]+ kB +\d\d % +0$/m);
      expect((await commandAt(west, "status", "--server", "gw-1.east")).out).toContain(
        "used by east-1, east-2",
      );
      expect(code).toBe(0);
      expect(east.log).toMatch(/Tunnel for the nats-servers at \S+, \S+, with system account "SYS"/);
    });
  });

  test("the metrics add up the connections to a region, and both ends agree", async () => {
    const of = (direction: string) =>
      new RegExp(`^isthmus_gateway_account_messages_total.*"APP".*"${direction}"`);
    await eventually(async () => {
      const sent = await countedAt([east], of("outbound"));
      expect(sent).toBeGreaterThanOrEqual(1_002);
      expect(await countedAt([west], of("inbound"))).toBe(sent);
      const text = await metricsAt(east);
      const link = 'gateway="west",region="west"';
      expect(text).toContain(`isthmus_gateway_connections{${link},direction="outbound"} 2`);
      expect(text).toContain(`account_mode{${link},account="APP",direction="inbound",mode="InterestOnly"} 1`);
      expect(text).toContain(
        `isthmus_gateway_traffic_class_pending_bytes{${link},traffic_class="default"} 0`,
      );
      expect(text).toContain('isthmus_region_up{region="west",own_region="east"} 1');
    });
    const bytes = (kind: string) =>
      countedAt([east], new RegExp(`^isthmus_gateway_sent_${kind}_bytes.*outbound`));
    expect(await bytes("plain")).toBeGreaterThan(1_000 * ORDER.length);
    expect(await bytes("wire")).toBeLessThan(500 * ORDER.length);
  });

  test.each([
    ["west", "->>"],
    ["east-2", "<<-"],
  ])("tap %s shows the messages on its sockets", async (link, arrow) => {
    const timer = setInterval(() => senders[1]!.publish("orders", "tapped"), 20);
    const filter = ["--account", "APP", "--subject", "orders", "--limit", "1", "--payload"];
    const { code, out } = await commandAt(east, "tap", link, ...filter).finally(() => clearInterval(timer));
    expect(out).toMatch(new RegExp(`outbound east-2 to west-\\d ${arrow} RMSG APP orders 6 B "tapped"`));
    expect(code).toBe(0);
  });

  test.each([
    ["connz", { num_connections: 0, connections: [] }],
    ["subsz", { num_subscriptions: 0 }],
    ["accountz", { accounts: [] }],
    ["routez", { num_routes: 0, routes: [] }],
    ["leafz", { leafnodes: 0, leafs: [] }],
    ["varz", { connections: 0, routes: 0, leafnodes: 0, subscriptions: 0, system_account: "SYS" }],
  ])("/%s shows none of what only a router has", async (endpoint, fields) => {
    expect(await monitor(east, endpoint)).toMatchObject({ server_id: expect.any(String), ...fields });
  });

  test("explain names the traffic class, or the rule that denies a message", async () => {
    expect((await commandAt(east, "explain", "APP", "bulk.1")).out).toMatch(
      /west +sends +Interest-Only .*traffic class bulk/,
    );
    expect((await commandAt(east, "explain", "APPP", "bulk.1")).err).toContain("Account APPP is unknown");
    const explained = async (query: string) => JSON.stringify(await monitor(east, `explainz?${query}`));
    expect(await explained("acc=APP&subject=secret.1")).toContain('"rule":"gateway.gateways[west].export"');
    expect(await explained("acc=SYS&subject=secret.1")).toContain('"traffic_class":"default"');
    expect(await explained("acc=SYS&subject=bulk.1")).toContain('"traffic_class":"default"');
    expect(await explained("acc=APP&subject=secret.1&from=gateway")).toContain('"passed_from":["west"]');
  });

  test("plan and reload keep the connections for a new rule, and the other region explains it", async () => {
    const closed = () => countedAt([east, west], /^isthmus_gateway_closed_total/);
    const closedBefore = await closed();
    await west.edit(withEntry({ import: { deny: ["private.>"] } }));
    const line = "gateway.gateways[east].import: this applies at once";
    expect((await commandAt(west, "plan")).out).toContain(line);
    expect((await commandAt(west, "reload")).out).toContain(line);
    const explained = async () => JSON.stringify(await monitor(east, "explainz?acc=APP&subject=private.1"));
    await eventually(async () => expect(await explained()).toContain("refused-there"));
    expect(await closed()).toBe(closedBefore);
  });

  test("yield says that tunnels have no standby", async () => {
    const { code, out, err } = await commandAt(east, "yield");
    expect([code, out + err]).toEqual([1, expect.stringContaining("all tunnels are active")]);
  });

  test("an account that fills the link is named, and its drops are shown in both regions", async () => {
    const bulk = await collect(receiver, "bulk.>");
    await reaches(senders[0]!, receiver);
    const timer = setInterval(() => senders[0]!.publish("bulk.1", seededBytes(50_000)), 20);
    try {
      await eventually(async () => {
        expect(await expectProblem(east, "link congested")).toMatchObject({
          accounts: ["APP"],
          about: "west",
          reason: expect.stringMatching(/mostly its clients' messages; .* subjects: \["bulk.1"\]/),
        });
      }, 40_000);
      await eventually(() => expectProblem(east, "link too slow"), 40_000);
      const slow = { kind: "link too slow", reported: true, servers: ["gw-1.east"] };
      await eventually(async () => {
        const { problems, losses } = await superClusterAt(west);
        expect(losses).toBeDefined();
        expect(problems).toContainEqual(expect.objectContaining(slow));
      }, 40_000);
      await eventually(async () => {
        const { code, out } = await commandAt(east, "status", "--all");
        expect(out).toMatch(
          /ago between east and west: [\d,]+ messages? of APP lost \(messages waited longer than max_age\)/,
        );
        expect([code, out]).toEqual([
          1,
          expect.stringMatching(/^notice: link congested in east for .*: APP$/m),
        ]);
      });
    } finally {
      clearInterval(timer);
      bulk.unsubscribe();
    }
    await eventually(() => expectNoProblem([east], "link congested"), 40_000);
  });

  test("denied messages are counted, and those for a queue group are a problem", async () => {
    const subscriptions = [await collect(receiver, "*.plan", "workers"), await collect(receiver, "secret.x")];
    await reaches(senders[0]!, receiver);
    await publishNumbers(senders[0]!, "secret.plan", 7);
    await reaches(senders[0]!, receiver);
    for (const { unsubscribe } of subscriptions) unsubscribe();
    await eventually(async () => {
      const problem = await expectProblem(east, "queue messages denied");
      expect(problem).toMatchObject({ accounts: ["APP"], about: "west" });
      expect((await superClusterAt(east)).denied?.[0]).toMatchObject({ queue_messages: 7 });
      const { out } = await commandAt(east, "status", "--all");
      expect(out).toContain("denied: 7 messages of APP to west, 7 of them for queue groups");
    });
    const refused = /^isthmus_gateway_account_refused_interest_total.*"APP"/;
    await eventually(async () => expect(await countedAt([east], refused)).toBeGreaterThan(0));
  });

  test("no counter decreases, and no loss is forgotten, when the connections close", async () => {
    const shown = async () => {
      const { outbound_gateways } = await monitor<Gatewayz>(east, "gatewayz?acc_name=APP");
      const { accounts, traffic_class_drops, connection } = outbound_gateways!["west"]!;
      return [accounts![0]!.messages, accounts![0]!.refused, traffic_class_drops, connection.dropped];
    };
    const [counters, figures] = [await countersOf(east), await shown()];
    const { losses, denied } = await statusAt(east);
    for (const server of cluster.servers("east")) await server.stop();
    await eventually(async () => expect(await countedAt([east], /^isthmus_gateway_connections/)).toBe(0));
    const after = await countersOf(east);
    expect([...counters].filter(([series, value]) => !(after.get(series)! >= value))).toEqual([]);
    expect(await shown()).toEqual(figures);
    const status = await statusAt(east);
    expect(status.losses![0]!.lost_messages).toBeGreaterThanOrEqual(Math.max(1, losses![0]!.lost_messages));
    expect(status.denied).toEqual(denied!);
    await eventually(() => expectNoProblem([east], "queue messages denied"), 40_000);
  });
});
