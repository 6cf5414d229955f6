// A peer may send input behind its CONNECT, which the server holds until the login is decided. That input
// must neither be refused nor lost, and must not be read in the middle of another connection's work.

import { expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { credsAuthenticator } from "@nats-io/transport-node";
import { FrameType, openFrame } from "../../../src/wan/frame.ts";
import { freeze } from "../../lab/faults/faults.ts";
import { LinkTap } from "../../lab/faults/link-tap.ts";
import { type AccountKeys, Operator } from "../../lab/operator.ts";
import { freePorts, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { connectRaw, dialRaw } from "../../lab/raw/raw-client.ts";
import { dialLeafPort, leafConnect } from "../../lab/raw/raw-leaf.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import { World } from "../../lab/topology/world.ts";
import { allReach, collect, numbers, publishNumbers, reaches } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

test("input behind a login that waits for its account neither reads nor forges another account's messages", async () => {
  await using files = new World();
  const operator = await Operator.create(files.dir);
  const [pay, evil] = [await operator.account("PAY"), await operator.account("EVIL")];
  const patient = { authorization: { timeout: 30 } };
  const cache = operator.keptIn(join(files.dir, "box"), { type: "cache", timeout: "5s" });
  const full = { ...operator.config(), resolver: { type: "full", dir: join(files.dir, "west") } };
  await using world = await meshRegions(
    { name: "BOX", kind: "isthmus", tapped: true, top: { ...cache, ...patient } },
    { name: "WEST", kind: "2.15", top: full },
  );
  const credentialsOf = async (account: AccountKeys) =>
    credsAuthenticator(Buffer.from(await operator.credentials(account, "user")));
  const client = async (cluster: string, account: AccountKeys) =>
    world.client(cluster, { more: { reconnect: false, authenticator: await credentialsOf(account) } });
  const admin = await client("WEST", operator.system);
  await allReach(admin, await client("BOX", operator.system));
  const [publisher, subscriber] = [await client("WEST", pay), await client("BOX", pay)];
  const payments = await collect(subscriber, "pay.>");
  await reaches(publisher, subscriber);

  // The answer to the lookup and PAY's messages wait in the tap, so that the box gets them in one read.
  const lookup = `$SYS.REQ.ACCOUNT.${evil.id}.CLAIMS.LOOKUP`;
  const lookups = await collect(admin, lookup);
  world.tap("BOX").stall("forth");
  const { link: attacker, info } = await dialRaw(world.member("BOX").ports.client);
  const login = { ...(await credentialsOf(evil))(String(info["nonce"])), verbose: false };
  const forgery = `RMSG ${pay.id} pay.forged 8\r\nFORGERY!\r\nRMSG ${evil.id} loot 9000\r\n`;
  const filler = forgery.repeat(300);
  attacker.send(
    `CONNECT ${JSON.stringify(login)}\r\nSUB loot 1\r\nPUB own ${filler.length}\r\n${filler}\r\nPING\r\n`,
  );
  await lookups.has(1);
  await admin.request(lookup);
  await publishNumbers(publisher, "pay.card", 300);
  await admin.request(lookup);
  const logged = world.member("BOX").logFromNow();
  world.tap("BOX").resume("forth");

  await attacker.next("PONG");
  await reaches(publisher, subscriber);
  await attacker.barrier();
  expect(payments.texts).toEqual(numbers(300));
  expect(attacker.frames.filter(({ verb }) => verb === "MSG")).toEqual([]);
  expect(logged()).not.toMatch(/gid:/);
  attacker.close();
});

test("a large message behind a leaf node's login does not silence another account's connection", async () => {
  await using world = new World();
  const ports = freePorts();
  const accountOf = (user: string) => ({ users: [{ user, password: user }] });
  const keys = {
    accounts: { A: accountOf("a"), B: accountOf("b") },
    leafnodes: { listen: loopback(ports.leaf), compression: "off", authorization: { timeout: 30 } },
  };
  const box = await world.run("BOX", "isthmus", keys, ports);
  const { link: accomplice } = await connectRaw(ports.client, { user: "a", pass: "a" });
  const { link: victim } = await connectRaw(ports.client, { user: "b", pass: "b" });
  const COPIES = 40;
  for (let sid = 0; sid < COPIES; sid++) accomplice.send(`SUB large ${sid}\r\n`);
  await accomplice.barrier();
  const message = Buffer.from(`LMSG large 40000\r\n${"x".repeat(40_000)}\r\n`);

  for (let round = 1; round <= 10; round++) {
    const edge = await dialLeafPort(ports.leaf);
    // The three inputs are read in one turn, so the victim's output is flushed right after the edge's.
    const thaw = freeze(box);
    accomplice.send("PING\r\n");
    edge.send(
      Buffer.concat([
        Buffer.from(leafConnect({ user: "a", pass: "a", name: `edge${round}`, isthmus_link: 1 })),
        openFrame({ id: String(round).padStart(32, "0"), exists: false, received: 0 }),
        Uint8Array.of(FrameType.Plain, message.length >> 8, message.length),
        message,
      ]),
    );
    const answered = victim.barrier();
    thaw();
    await answered;
    const copies = (): number => accomplice.frames.filter(({ verb }) => verb === "MSG").length;
    await until("the edge's message is delivered", () => copies() === round * COPIES);
    edge.close();
  }
  await victim.barrier();
  for (const link of [accomplice, victim]) link.close();
});

/** A check takes about a tenth of a second. nats-server knows only the prefix `$2a$`. */
const HASH = Bun.password.hashSync("secret", { algorithm: "bcrypt", cost: 11 }).replace("$2b$", "$2a$");

test.each([
  ["isthmus", 100_000],
  ["2.15", 10_000],
] as const)(
  "with a hashed route password, %s reconnects to a box with %i subscriptions",
  async (kind, count) => {
    await using world = new World();
    const ports = [freePorts(), freePorts()] as const;
    const tap = new LinkTap(ports[0].route);
    using _ = { [Symbol.dispose]: () => tap.close() };
    tap.dialerAt = () => "";
    const clusterAt = (port: number) => ({
      name: "C",
      listen: loopback(port),
      authorization: { user: "route", password: HASH, timeout: 10 },
    });
    const routes = [`nats-route://route:secret@${loopback(tap.port)}`];
    const box = await world.run("BOX", "isthmus", { cluster: clusterAt(ports[0].route) }, ports[0]);
    await world.run("DIALER", kind, { cluster: { ...clusterAt(ports[1].route), routes } }, ports[1]);
    const clients = await world.clients();
    const subscribers = await Promise.all(ports.map(async ({ client }) => (await connectRaw(client)).link));
    for (const [side, link] of subscribers.entries()) {
      link.send(
        numbers(count)
          .map((i) => `SUB orders.of.side${side}.number${i} ${i}\r\n`)
          .join(""),
      );
      await link.barrier();
    }
    await allReach(...clients);

    const logged = box.logFromNow();
    tap.cut();
    await eventually(() => expect(logged()).toMatch(/rid:\d+ - .*closed/i));
    await allReach(...clients);
    for (const [side, link] of subscribers.entries()) {
      await until("the last subscription gets a message", () => {
        clients[1 - side]!.publish(`orders.of.side${side}.number${count - 1}`);
        return link.frames.at(-1)?.verb === "MSG";
      });
      link.close();
    }
    expect(logged()).not.toMatch(/Authentication Failure|Authorization Violation/);
  },
);

test.each(["isthmus", "2.15"] as const)(
  "%s delivers what a script publishes before it closes",
  async (kind) => {
    await using world = new World();
    const websocket = { listen: loopback(), no_tls: true };
    const users = [{ user: "script", password: HASH }];
    const { ports } = await world.run("BOX", kind, { authorization: { users }, websocket });
    const subscriber = await world.client("BOX", { more: { user: "script", pass: "secret" } });
    const script = (subject: string, count: number): string =>
      `CONNECT {"user":"script","pass":"secret","verbose":false}\r\n` +
      numbers(count)
        .map((text) => `PUB ${subject} ${text.length}\r\n${text}\r\n`)
        .join("");

    for (const count of [10, 5_000]) {
      const received = await collect(subscriber, `tcp${count}`);
      const { link } = await dialRaw(ports.client);
      link.send(script(`tcp${count}`, count));
      link.close();
      await eventually(() => expect(received.texts).toEqual(numbers(count)));
    }

    const received = await collect(subscriber, "websocket");
    const socket = new WebSocket(`ws://${websocket.listen}`);
    await new Promise((gotInfo) => socket.addEventListener("message", gotInfo));
    socket.send(script("websocket", 10));
    socket.close();
    await eventually(() => expect(received.texts).toEqual(numbers(10)));
  },
);
