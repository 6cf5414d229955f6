// Leaf node connections over WebSocket, with and without TLS and compression, at either end.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { NatsConnection } from "@nats-io/transport-node";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { acrossLeafs, newest, startPair } from "../../lab/topology/leaf-sides.ts";
import { World } from "../../lab/topology/world.ts";
import { bodiesOf, carriesBothWays } from "../../lab/traffic/bodies.ts";
import { allReach, collect, reaches, unique } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const BODIES = bodiesOf(300);

let world: World | undefined;
afterEach(async () => {
  await world?.close();
  world = undefined;
});

/** Whether the hub allows compression, and whether the spoke requests it; each in its own account. */
const CHOICES = {
  BOTH: { hub: "DENSE", remote: { ws_compression: true } },
  HUB_ONLY: { hub: "DENSE", remote: {} },
  SPOKE_ONLY: { hub: "PLAIN", remote: { ws_compression: true } },
  NEITHER: { hub: "PLAIN", remote: {} },
  UNMASKED: { hub: "PLAIN", remote: { ws_no_masking: true } },
} as const;

acrossLeafs((pair) => {
  test("messages arrive complete, whichever end compresses, also with no_masking", async () => {
    const accounts = Object.keys(CHOICES);
    world = await World.up({
      clusters: [
        { name: "DENSE", kind: pair.hub, accounts, websocket: { no_tls: true, compression: true } },
        { name: "PLAIN", kind: pair.hub, accounts, websocket: { no_tls: true } },
        { name: "SPOKE", kind: pair.spoke, accounts },
      ],
      links: Object.entries(CHOICES).map(([account, { hub, remote }]) => ({
        from: "SPOKE",
        to: hub,
        account,
        scheme: "ws",
        remote,
      })),
    });
    for (const [account, { hub }] of Object.entries(CHOICES)) {
      const [near, far] = [await world.client("SPOKE", { account }), await world.client(hub, { account })];
      await carriesBothWays(near, far, BODIES);
      for (const [from, to] of [
        [near, far],
        [far, near],
      ] as const)
        await largest(from, to, account === "BOTH");
    }
  });
});

acrossLeafs(
  (pair) => {
    test("the URL may have a path", async () => {
      world = await startPair(pair, {
        hub: { websocket: { no_tls: true } },
        link: { scheme: "ws", path: "/some/path" },
      });
      await allReach(await world.client("HUB"), await world.client("SPOKE"));
    });
  },
  // 2.9 supports only the path /leafnode.
  ({ hub, spoke }) => hub !== "2.9" && spoke !== "2.9",
);

acrossLeafs((pair) => {
  test("users, accounts and rejections are the same as without WebSocket", async () => {
    world = await World.start({
      clusters: [
        { name: "HUB", kind: pair.hub, accounts: ["RED"], websocket: { no_tls: true } },
        { name: "GOOD", kind: pair.spoke },
        { name: "BAD", kind: pair.spoke },
      ],
      links: [
        { from: "GOOD", to: "HUB", scheme: "ws", login: "RED-user:RED-pass" },
        { from: "BAD", to: "HUB", scheme: "ws", login: "RED-user:wrong" },
      ],
    });
    await world.leafLinked({ from: "GOOD", to: "HUB" });
    await allReach(await world.client("GOOD"), await world.client("HUB", { account: "RED" }));
    await eventually(() => expect(world!.member("BAD").log).toMatch(/Authorization Violation/i));
    expect((await leafs(world.member("HUB"))).map(({ name }) => name)).toEqual(["GOOD"]);
  });

  test("a leaf node reconnects after its hub was killed", async () => {
    world = await startPair(pair, { hub: { websocket: { no_tls: true } }, link: { scheme: "ws" } });
    const subject = unique("again");
    const received = await collect(await world.client("SPOKE"), subject);
    await world.member("HUB").kill();
    await eventually(async () => expect(await leafs(world!.member("SPOKE"))).toEqual([]));
    await world.member("HUB").start();
    await world.linked();
    const hub = await world.client("HUB");
    await reaches(hub, await world.client("SPOKE"));
    hub.publish(subject, "after");
    await received.has(1);
    expect(received.texts).toEqual(["after"]);
  });
}, newest);

const noCertificates = whyNoCertificates();

describeUnless(noCertificates, "over wss", () => {
  let dir: string;
  let ours: Authority;
  beforeAll(() => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-leaf-wss-"));
    ours = new Authority(dir, "ours");
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  acrossLeafs((pair) => {
    test("messages arrive complete with and without compression", async () => {
      const accounts = ["DENSE", "PLAIN"];
      world = await World.up({
        clusters: [
          { name: "HUB", kind: pair.hub, accounts, websocket: { tls: ours.tls("hub"), compression: true } },
          { name: "SPOKE", kind: pair.spoke, accounts },
        ],
        links: accounts.map((account) => ({
          from: "SPOKE",
          to: "HUB",
          account,
          scheme: "wss",
          remote: { tls: { ca_file: ours.certificate }, ws_compression: account === "DENSE" },
        })),
      });
      for (const account of accounts) {
        const [near, far] = [
          await world.client("SPOKE", { account }),
          await world.client("HUB", { account }),
        ];
        await carriesBothWays(near, far, BODIES);
        await largest(near, far, account === "DENSE");
        await largest(far, near, account === "DENSE");
      }
    });
  });
});

/** A message of the maximum size. With compression, nats-server closes a connection with a frame that expands
 *  to more than max_payload, and it puts the message line into the same frame. */
async function largest(from: NatsConnection, to: NatsConnection, compressed: boolean): Promise<void> {
  const subject = unique("largest");
  const received = await collect(to, subject);
  await reaches(from, to);
  const body = Uint8Array.from({ length: compressed ? 1_000_000 : 1_048_576 }, (_, i) => (i * i) & 255);
  from.publish(subject, body);
  await received.has(1);
  expect(Buffer.from(received.messages[0]!.data).equals(body)).toBe(true);
}
