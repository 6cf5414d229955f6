// `isthmus survey` on super-clusters of real nats-servers: its figures against the bytes that pass a tap, and
// its verdicts. `bun run bench tunnel --only survey` measures its accuracy on a packet network.

import { describe, expect, test } from "bun:test";
import { throttle } from "../../lab/faults/faults.ts";
import { linkOf, listen, Steady, savedPercent, survey } from "../../lab/survey.ts";
import { sum } from "../../lab/traffic/delivery.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

import { bytesPerMessage, crossed, events, expectNear, SECONDS, up } from "./tapped-regions.ts";

/** A tolerance that only tells a rate from one that counts messages twice or not at all. */
const COUNTED_ONCE = 0.6;

describe("isthmus survey", () => {
  test("counts the bytes of each account with their protocol lines, and predicts how they compress", async () => {
    const accounts = ["SHOP", "SENSORS", "VIDEO"];
    await using cluster = await up({ accounts, servers: 2 });
    using _shop = await events(cluster, "SHOP", 300, "JSON", 1_000);
    using _sensors = await events(cluster, "SENSORS", 300, "binary records", 32);
    using _video = await events(cluster, "VIDEO", 10, "noise", 10_000);
    // These stay in east. Its subscriptions do not show that, and they would spoil the prediction.
    const local = await cluster.client("east", { account: "VIDEO" });
    await listen(local, "logs");
    using _logs = new Steady(local, "logs", 100, "JSON", 1_000);
    const found = await survey(cluster.servers("east")[1]!, 2 * SECONDS, accounts, "--price", "1");
    const causeOf = (account: string) => found.causes.find((cause) => cause.account === account)!;
    for (const account of accounts) {
      const cause = causeOf(account);
      expectNear(cause.bytes_per_second / cause.messages_per_second, bytesPerMessage(cluster, account), 0.05);
      expect(cause.links).toEqual(["west → east"]);
    }
    expectNear(linkOf(found, "west", "east").messages_per_second, 610, COUNTED_ONCE);
    expect(savedPercent(causeOf("SHOP"))).toBeWithin(70, 90);
    expect(savedPercent(causeOf("VIDEO"))).toBeLessThan(3);
    expectNear(found.totals.cost, (found.totals.bytes_per_second * 30 * 86_400) / 1e9, 0.001);
    expect([found.verdict.kind, found.unseen]).toEqual(["expensive", []]);
    expect(JSON.stringify(found)).not.toContain("orders");
  });

  test("predicts the saving of a subject that is published in both regions", async () => {
    await using cluster = await up();
    using _west = await events(cluster, "APP", 100, "JSON", 1_000);
    await listen(await cluster.client("west"), "orders.>");
    using _east = new Steady(await cluster.client("east"), "orders.america.created", 200, "JSON", 1_000);
    const { links } = await survey(cluster.servers("east")[0]!, SECONDS, ["APP"]);
    expect(links).toHaveLength(2);
    for (const link of links) expect(savedPercent(link)).toBeWithin(60, 90);
  });

  test("says that a quiet link does not need Isthmus, and leaves out its own traffic", async () => {
    await using cluster = await up({ regions: ["east", "west", "north"] });
    const found = await survey(cluster.servers("east")[0]!, 2 * SECONDS);
    expect(found.verdict.title).toBe("You do not need Isthmus.");
    expect(found.links.map(({ state }) => state)).toEqual(Array(6).fill("ok"));
    const isResponse = ({ args }: { args: readonly string[] }) => args[1]!.includes("_INBOX.");
    const own = sum(
      crossed(cluster, "SYS")
        .filter(isResponse)
        .map(({ size }) => size),
    );
    expect(found.own_bytes).toBeWithin(own, 3 * own);
    // What remains is the statistics that the servers send each other.
    const others = sum(crossed(cluster, "SYS").map(({ size }) => size + 50)) - own;
    const toEast = sum(["west", "north"].map((from) => linkOf(found, from, "east").bytes_per_second));
    expect(toEast * 2 * SECONDS).toBeLessThan(others);
    expect((await survey(cluster.servers("east")[0]!, 1)).verdict.reasons.join()).toContain("too short");
  });

  test("asks for a sample if the cost is high, and says no if that does not compress", async () => {
    await using cluster = await up();
    using _ = await events(cluster, "APP", 200, "noise", 2_000);
    const [east] = cluster.servers("east");
    const [blind, sampled] = await Promise.all(
      [[], ["APP"]].map((each) => survey(east!, 2 * SECONDS, each, "--price", "1")),
    );
    const link = linkOf(blind!, "west", "east");
    expectNear(link.bytes_per_second / link.messages_per_second, bytesPerMessage(cluster), 0.05);
    expect(link).not.toHaveProperty("saved_bytes_per_second");
    expect(blind!.unseen.join()).toContain("add --sample with a login for APP in east");
    expect([blind!.verdict.kind, sampled!.verdict.kind]).toEqual(["unclear", "not needed"]);
  });

  test("waits for the end of a sender's long write, instead of reporting a congested link as idle", async () => {
    await using cluster = await up();
    throttle(cluster.taps("east"), 200_000);
    for (const tap of cluster.taps()) tap.cut();
    const [east, west] = [await cluster.client("east"), await cluster.client("west")];
    await listen(east, "bulk");
    await reaches(west, east);
    for (let at = 0; at < 2_000; at++) west.publish("bulk", new Uint8Array(10_000));
    await west.flush();
    const found = await survey(cluster.servers("west")[0]!, 1);
    expect(linkOf(found, "west", "east").bytes_per_second).toBeWithin(20_000, 1_000_000);
    expect(found.unseen.join()).toContain("the exact rate of west → east (the figure can be far off");
    expect(found.seconds).toBeGreaterThanOrEqual(15);
  });

  test("finds a congested link from either end", async () => {
    await using cluster = await up();
    throttle(cluster.taps("east"), 200_000);
    for (const tap of cluster.taps()) tap.cut();
    await until("the gateways are back", () =>
      cluster.taps("east")[0]!.connections.some(({ closed }) => !closed),
    );
    using _ = await events(cluster, "APP", 100, "noise", 10_000);
    const before = crossed(cluster).length;
    await until("a backlog has grown", () => crossed(cluster).length > before + 40);
    const [east, west] = await Promise.all(cluster.servers().map((server) => survey(server, SECONDS)));
    const link = linkOf(west!, "west", "east");
    expect([west!.verdict.kind, link.state, linkOf(west!, "east", "west").state]).toEqual([
      "congested",
      "congested",
      "ok",
    ]);
    expect(link.signs[0]).toMatch(/^up to .* pending$/);
    // The responses of west wait behind the backlog, but east counts what arrives of the 1 MB per second.
    expect(linkOf(east!, "west", "east").bytes_per_second).toBeWithin(1, 500_000);
    expect(east!.verdict.title + east!.verdict.reasons[0]).toMatch(
      /west → east is congested|from west. A link may be congested/,
    );
  });

  test("stops asking a region whose lists are large, and does not blame the link for them", async () => {
    await using cluster = await up();
    const west = await cluster.client("west", { account: "SYS" });
    // A client of the system account adds responses in the name of its server, which has no streams itself.
    const server = { id: west.info!.server_id, name: "west-1", cluster: "west" };
    west.subscribe("$SYS.REQ.SERVER.PING.JSZ", {
      callback: (_, request) => void request.respond(JSON.stringify({ server, data: { streams: 1 } })),
    });
    const list = JSON.stringify({ server, data: { padding: "x".repeat(800_000) } });
    const requests = west.subscribe(`$SYS.REQ.SERVER.${server.id}.JSZ`, {
      callback: (_, request) => void [list, list, list].map((each) => request.respond(each)),
    });
    await reaches(await cluster.client("east", { account: "SYS" }), west);
    const { verdict } = await survey(cluster.servers("east")[0]!, SECONDS);
    expect(requests.getReceived()).toBe(1);
    expect(verdict).toMatchObject({ kind: "unclear", reasons: [expect.stringContaining("own responses")] });
  });

  test("goes on when a remote server restarts, and does not blame the link", async () => {
    await using cluster = await up({ servers: 2 });
    using _ = await events(cluster, "APP", 200, "JSON", 1_000);
    const polls = await listen(
      await cluster.client("west", { account: "SYS" }),
      "$SYS.REQ.SERVER.PING.GATEWAYZ",
    );
    const running = survey(cluster.servers("east")[0]!, 2 * SECONDS);
    await until("it has polled twice", () => polls.getReceived() >= 2, 30_000);
    await cluster.servers("west")[1]!.restart();
    const found = await running;
    expect([...found.signs, ...found.unseen].join()).toContain("west-2");
    expect(linkOf(found, "west", "east")).toMatchObject({ state: "ok", signs: ["1 connection lost"] });
    expectNear(linkOf(found, "west", "east").messages_per_second, 200, COUNTED_ONCE);
  });

  test("goes on when its own server restarts", async () => {
    await using cluster = await up({ servers: 2 });
    const polls = await listen(
      await cluster.client("west", { account: "SYS" }),
      "$SYS.REQ.SERVER.PING.GATEWAYZ",
    );
    const home = cluster.servers("east")[1]!;
    const running = survey(home, 3 * SECONDS);
    await until("it has polled twice", () => polls.getReceived() >= 2, 30_000);
    await home.restart();
    const found = await running;
    expect([found.seconds >= 3 * SECONDS, found.links.length, found.signs]).toEqual([
      true,
      2,
      ["east-2 restarted"],
    ]);
  });

  test("calls a link unstable that loses a connection while its servers run", async () => {
    await using cluster = await up();
    const polls = await listen(
      await cluster.client("east", { account: "SYS" }),
      "$SYS.REQ.SERVER.PING.GATEWAYZ",
    );
    const running = survey(cluster.servers("east")[0]!, 2 * SECONDS);
    await until("it has polled twice", () => polls.getReceived() >= 2, 30_000);
    cluster.taps("west")[0]!.cut();
    expect((await running).verdict.title).toBe("Tunnels would help: east → west is unstable.");
  });
});
