// A peer may send input behind its CONNECT, which the server holds until the login is decided. That input
// must not be read in the middle of another connection's work.

import { expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { credsAuthenticator } from "@nats-io/transport-node";
import { FrameType, openFrame } from "../../../src/wan/frame.ts";
import { freeze } from "../../lab/faults/faults.ts";
import { type AccountKeys, Operator } from "../../lab/operator.ts";
import { freePorts, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { connectRaw, dialRaw } from "../../lab/raw/raw-client.ts";
import { dialLeafPort, leafConnect } from "../../lab/raw/raw-leaf.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import { World } from "../../lab/topology/world.ts";
import { allReach, collect, numbers, publishNumbers, reaches } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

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
