// The command line tools of a server beside unmodified nats-servers with real clients: their output is
// correct.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { NatsConnection } from "@nats-io/transport-node";
import { isthmus } from "../../lab/admin.ts";
import { type JsonObject, whyNoIsthmus } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import type { World } from "../../lab/topology/world.ts";
import { type Collector, collect, reaches } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

describeUnless(whyNoIsthmus(), "Isthmus between two nats-servers", () => {
  let world: World;
  let url: string;
  let admin: string;
  const dir = mkdtempSync(join(tmpdir(), "isthmus-interop-tools-"));
  let here: NatsConnection;
  let east: Collector;
  let west: Collector;
  beforeAll(async () => {
    const rules = { export: { allow: ["orders.>"] }, import: { deny: ["private.>"] } };
    admin = join(dir, "admin.sock");
    world = await meshRegions(
      { name: "ISTHMUS", kind: "isthmus", accounts: ["EU"], top: { admin } },
      { name: "EAST", kind: "2.15", accounts: ["EU"] },
      { name: "WEST", kind: "2.15", accounts: ["EU"] },
    );
    const server = world.member("ISTHMUS");
    await server.reload((config) => {
      const block = config["gateway"] as JsonObject & { gateways: readonly JsonObject[] };
      const gateways = block.gateways.map((entry) =>
        entry["name"] === "WEST" ? { ...entry, accounts: { EU: rules } } : entry,
      );
      return { ...config, gateway: { ...block, gateways } };
    });
    await world.meshed();
    url = server.monitorUrl;
    here = await world.client("ISTHMUS", { account: "EU", more: { name: "watcher" } });
    east = await collect(await world.client("EAST", { account: "EU" }), "orders.*");
    west = await collect(await world.client("WEST", { account: "EU" }), ">");
    await reaches(here, east.client);
    const probe = await collect(await world.client("WEST", { account: "EU" }), "orders.probe");
    await until("the west hears", async () => {
      here.publish("orders.probe");
      await here.flush();
      return probe.count > 0;
    });
  });
  afterAll(async () => {
    await world?.closeClients();
    await world?.close();
    rmSync(dir, { recursive: true, force: true });
  });

  test("explain lists the receivers of a message, and these receive it", async () => {
    const own = await collect(here, "orders.>");
    const { code, out } = await isthmus("explain", "EU", "orders.eu", "--size", "5", "--url", url);
    expect(out).toStartWith("orders.eu in account EU, from a client\n");
    expect(out).toMatch(/clients \(1\)\n +cid:\d+ +watcher +sid \d+ +by orders\.> +\d+ B/);
    expect(out).toMatch(/EAST +sends +Interest-Only +interest: orders\.\* +28 B/);
    expect(out).toMatch(/WEST +sends +Interest-Only +interest: orders\.> +28 B/);
    expect(code).toBe(0);
    const [before, there] = [east.count, west.count];
    here.publish("orders.eu", "hello");
    await east.has(before + 1);
    await west.has(there + 1);
    await own.has(1);
    own.unsubscribe();
  });

  test("explain names the rule that denies a message, and the message is not sent", async () => {
    const told = JSON.parse((await isthmus("explain", "EU", "secret.a", "--json", "--url", url)).out);
    const gateways = Object.fromEntries(
      (told.gateways as { name: string; reason: string; rule?: string }[]).map((each) => [each.name, each]),
    );
    expect(gateways).toMatchObject({
      EAST: { reason: "no-interest", sends: false },
      WEST: {
        reason: "refused",
        sends: false,
        rule: expect.stringContaining("gateways[WEST].accounts.EU.export"),
      },
    });
    const count = west.count;
    here.publish("secret.a");
    here.publish("orders.after");
    await west.has(count + 1);
    expect(west.messages.at(-1)!.subject).toBe("orders.after");
  });

  test("explain lists no other gateways for a message from a gateway", async () => {
    const { out } = await isthmus("explain", "EU", "orders.eu", "--from", "gateway", "--url", url);
    expect(out).toMatch(/EAST +does not send .*messages from a gateway are not sent to other gateways/);
    const { code, err } = await isthmus("explain", "NOPE", "a", "--url", url);
    expect([code, err]).toEqual([1, `isthmus explain: ${url}: Account NOPE does not exist\n`]);
  });

  test("explain names the rule by which a message from a gateway is not accepted", async () => {
    const { out } = await isthmus("explain", "EU", "private.a", "--from", "gateway", "--url", url);
    const rule = /gateway\.gateways\[WEST\]\.accounts\.EU\.import/.source;
    expect(out).toMatch(new RegExp(`not accepted from regions \\(1\\)\n +WEST +denied by rule: ${rule}\n`));
    const received = await collect(here, ">");
    await reaches(west.client, here);
    west.client.publish("private.a");
    await reaches(west.client, here);
    expect(received.messages.map(({ subject }) => subject)).not.toContain("private.a");
    received.unsubscribe();
  });

  test("tap shows both directions of a gateway, and payloads only with --payload", async () => {
    const tapped = isthmus(
      "tap",
      "EAST",
      "--limit",
      "6",
      "--subject",
      "orders.>",
      "--payload",
      "--json",
      "--admin",
      admin,
    );
    await until("the tap is there", async () => {
      here.publish("orders.tapped", "hello", { reply: "inbox.me" });
      await here.flush();
      return Promise.race([tapped.then(() => true), Bun.sleep(50).then(() => false)]);
    });
    const { code, out } = await tapped;
    expect(code).toBe(0);
    const lines = out
      .trimEnd()
      .split("\n")
      .map((line) => JSON.parse(line));
    expect(lines[0].links).toHaveLength(2);
    expect(lines[1]).toMatchObject({
      link: expect.stringMatching(/^gid:\d+ outbound EAST$/),
      dir: "out",
      verb: "RMSG",
      account: "EU",
      subject: "orders.tapped",
      reply: expect.stringMatching(/inbox\.me$/),
      size: 5,
      payload: Buffer.from("hello").toString("base64"),
    });
    expect(lines.at(-1)).toMatchObject({ ended: "limit", shown: 6, dropped: 0 });
    const before = east.count;
    here.publish("orders.after");
    await east.has(before + 1);
  });

  test("tap of a client shows only the traffic of this client, and counts dropped entries", async () => {
    const other = await world.client("ISTHMUS", { account: "EU", more: { name: "quiet" } });
    const mine = await collect(other, "mine.>");
    const tapped = isthmus("tap", "quiet", "--rate", "20", "--seconds", "2", "--admin", admin);
    await until("the tap is there", async () => {
      for (let i = 0; i < 100; i++) here.publish("mine.a", "x");
      here.publish("orders.secret", "not for quiet");
      other.publish("orders.said", "y");
      await other.flush();
      return Promise.race([tapped.then(() => true), Bun.sleep(100).then(() => false)]);
    });
    const { code, out } = await tapped;
    expect(code).toBe(0);
    expect(out).toMatch(/^tapping cid:\d+ quiet\n/);
    expect(out).toMatch(/cid:\d+ quiet ->> MSG EU mine\.a 1 B\n/);
    expect(out).toMatch(/\n\d+ dropped\n/);
    expect(out).toMatch(/\nended: time; (?:[2-9]\d) shown, \d{2,} dropped\n$/);
    expect(out).not.toContain("secret");
    expect(out).not.toContain("hello");
    expect(mine.count).toBeGreaterThan(100);
    expect(await isthmus("tap", "nobody", "--admin", admin)).toMatchObject({
      code: 1,
      err: 'isthmus tap: link "nobody" not found, or it already has a tap\n',
    });
    expect((await isthmus("tap", "quiet", "--url", url)).err).toContain("unknown flag --url");
  });

  test("healthcheck returns an exit code and a text", async () => {
    for (const flag of [[], ["--ready"], ["--live"]]) {
      expect(await isthmus("healthcheck", ...flag, "--url", url)).toEqual({ code: 0, out: "ok\n", err: "" });
    }
  });
});
