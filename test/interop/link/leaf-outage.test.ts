// The link between a leaf node and its hub breaks and comes back. Both are Isthmus: clients notice only that
// messages come later.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { NatsConnection } from "@nats-io/transport-node";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import type { JsonObject } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { seededId } from "../../lab/seed.ts";
import { testUnless } from "../../lab/skip.ts";
import { World } from "../../lab/topology/world.ts";
import { collect, publishNumbers, reaches, unique } from "../../lab/traffic/messages.ts";
import { losesNothing } from "../../lab/traffic/outage.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

let world: World | undefined;
afterEach(async () => {
  await world?.close();
  world = undefined;
});

interface Pair {
  readonly all: World;
  readonly hub: NatsConnection;
  readonly edge: NatsConnection;
}

async function linked(hub: JsonObject = {}, remote: JsonObject = {}): Promise<Pair> {
  const link = { resume: true };
  world = await World.up({
    clusters: [
      { name: "HUB", kind: "isthmus", tapped: true, accounts: ["APP"], leafnodes: { link, ...hub } },
      { name: "EDGE", kind: "isthmus", accounts: ["APP"], leafnodes: { link: hub["link"] ?? link } },
    ],
    links: [{ from: "EDGE", to: "HUB", account: "APP", remote }],
  });
  const login = { account: "APP" };
  return { all: world, hub: await world.client("HUB", login), edge: await world.client("EDGE", login) };
}

/** What EDGE says of its hub. */
async function remoteOf(all: World): Promise<{ state: string; resumptions?: number }> {
  const { remotes } = await monitor<{ remotes: { state: string; resumptions?: number }[] }>(
    all.member("EDGE"),
    "leafz",
  );
  return remotes[0]!;
}

async function away(all: World): Promise<void> {
  all.tap("HUB").sever();
  await eventually(async () => expect((await remoteOf(all)).state).not.toBe("connected"));
}

async function back(all: World): Promise<void> {
  all.tap("HUB").restore();
  await eventually(async () => expect((await remoteOf(all)).resumptions).toBe(1), 20_000);
}

test("messages in both directions arrive once and in order although the link is disconnected", async () => {
  const { all, hub, edge } = await linked();
  await losesNothing([hub, edge], [all.tap("HUB")]);
  expect(await remoteOf(all)).toMatchObject({ state: "connected", resumptions: 1, reconnects: 0 });
});

testUnless(whyNoCertificates(), "no message is lost with TLS and compression", async () => {
  const dir = mkdtempSync(join(tmpdir(), "isthmus-leaf-away-"));
  try {
    const authority = new Authority(dir, "authority");
    const [tls, own] = [authority.tls("hub"), authority.tls("edge")];
    const { all, hub, edge } = await linked({ tls, link: { compression: 3 } }, { tls: own });
    await losesNothing([hub, edge], [all.tap("HUB")]);
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
});

test("almost no interest is sent again after an outage, although the hub has 20,000 subscriptions", async () => {
  const { all, hub, edge } = await linked();
  for (let i = 0; i < 20_000; i++) hub.subscribe(seededId(), { callback: () => {} });
  await hub.flush();
  await reaches(edge, hub);
  const told = all.tap("HUB").bytes("back");
  expect(told).toBeGreaterThan(200_000);
  await away(all);
  await back(all);
  await reaches(edge, hub);
  expect(all.tap("HUB").bytes("back") - told).toBeLessThan(20_000);
});

test("while a leaf node is disconnected, other members of its queue groups get all messages", async () => {
  const { all, hub, edge } = await linked();
  const subject = unique("work");
  const here = await collect(hub, subject, "crew");
  const there = await collect(edge, subject, "crew");
  await reaches(hub, edge);
  here.unsubscribe();
  await publishNumbers(hub, subject, 10);
  await there.has(10);
  await away(all);
  await until("nobody responds", async () => {
    const answer = await hub.request(subject, "", { timeout: 100 }).catch((error: Error) => error);
    return String(answer).includes("responders");
  });
  const other = await collect(hub, subject, "crew");
  await publishNumbers(hub, subject, 10);
  await other.has(10);
  other.unsubscribe();
  await back(all);
  const before = there.count;
  await publishNumbers(hub, subject, 10);
  await there.has(before + 10);
});

test("requests to a disconnected leaf node fail after a second, and other messages wait for it", async () => {
  const { all, hub, edge } = await linked();
  const subject = unique("service");
  const there = await collect(edge, subject);
  await reaches(hub, edge);
  await away(all);
  await until("nobody responds", async () => {
    const answer = await hub.request(subject, "", { timeout: 100 }).catch((error: Error) => error);
    return String(answer).includes("responders");
  });
  const asked = hub.request(subject, "late", { timeout: 10_000 }).catch((error: Error) => error);
  expect(String(await asked)).toContain("responders");
  hub.publish(subject, "kept");
  await back(all);
  await until("the message comes", () => there.texts.includes("kept"));
  expect(there.texts).not.toContain("late");
});

test("a leaf node that restarts while its link is disconnected gets a new session at once", async () => {
  const { all, hub } = await linked();
  await away(all);
  await all.member("EDGE").kill();
  all.tap("HUB").restore();
  await all.member("EDGE").start();
  const edge = await all.client("EDGE", { account: "APP" });
  await reaches(hub, edge);
  await reaches(edge, hub);
  expect(await remoteOf(all)).toMatchObject({ state: "connected", reconnects: 0 });
});

test("a hub that restarts gets a new session", async () => {
  const { all, edge } = await linked();
  await all.member("HUB").kill();
  await all.member("HUB").start();
  const hub = await all.client("HUB", { account: "APP" });
  await reaches(hub, edge);
  await reaches(edge, hub);
});

test("a leaf node with a wrong password learns why it is refused", async () => {
  world = await World.start({
    clusters: [
      { name: "HUB", kind: "isthmus", accounts: ["APP"] },
      { name: "EDGE", kind: "isthmus", accounts: ["APP"] },
    ],
    links: [{ from: "EDGE", to: "HUB", account: "APP", login: "APP-user:wrong" }],
  });
  const all = world;
  const expected = { reason: "Authentication Failure", last_error: "'Authorization Violation'" };
  await eventually(async () => expect(await remoteOf(all)).toMatchObject(expected));
});

test("a leaf node that reaches only another server of the hub's cluster continues there, without a loop", async () => {
  const ports = [freePort(), freePort()];
  const routes = ports.map((port) => `nats-route://127.0.0.1:${port}`);
  const [first, second] = ports.map((port) => ({
    cluster: { name: "HUB", listen: `127.0.0.1:${port}`, routes },
  }));
  const leafnodes = { link: { resume: true } };
  world = await World.start({
    clusters: [
      { name: "HUB", kind: "isthmus", tapped: true, leafnodes, top: first! },
      { name: "OTHER", kind: "isthmus", leafnodes, top: second! },
      { name: "EDGE", kind: "isthmus" },
    ],
    links: [{ from: "EDGE", to: "HUB", or: "OTHER", remote: { no_randomize: true } }],
  });
  const all = world;
  const [hub, edge] = [await all.client("HUB"), await all.client("EDGE")];
  const received = await collect(edge, "news");
  await reaches(hub, edge);
  expect(all.tap("HUB").connections).toHaveLength(1);
  all.tap("HUB").sever();
  await eventually(async () => expect(await remoteOf(all)).toMatchObject({ state: "connected" }));
  await reaches(hub, edge);
  await reaches(edge, hub);
  await publishNumbers(hub, "news", 100);
  await received.has(100);
  await reaches(hub, edge);
  expect(received.count).toBe(100);
  expect(await remoteOf(all)).toMatchObject({ state: "connected", reconnects: 1, loops: 0 });
});
