// Attacks on every limited resource of Isthmus. Each test shows the limit that stops the attack, that
// another client is not affected, and that everything is released afterwards.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { constants, deflateRawSync } from "node:zlib";
import { type JsonObject, whyNoIsthmus } from "../../lab/member.ts";
import type { Ports } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { RawLink } from "../../lab/raw/raw-link.ts";
import { describeUnless } from "../../lab/skip.ts";
import { eventually, until } from "../../lab/wait.ts";
import { AttackedServer, Pinger } from "./attacked-server.ts";

setDefaultTimeout(60_000);
guardProcesses();

/** Maximum slowdown for other clients, as a factor and in milliseconds, compared with a server without
 *  attack. The attacking processes use CPU time of the same machine, which Isthmus can't prevent. */
const SLOWER_MAX = 10;
const SLOWER_MILLIS = 20;

/** The garbage collector decides when resident memory is reused. Under a flood of short-lived objects, the
 *  process grows by up to 400 MiB while its live objects stay the same. */
const GARBAGE_MEBIBYTES = 400;

const USER = { user: "a", pass: "b" };
const LOGIN = { authorization: { user: "a", password: "b" } };

const CONNECT = `CONNECT ${JSON.stringify({ verbose: false, ...USER })}\r\n`;

interface Attack {
  readonly title: string;
  readonly config: (ports: Ports) => JsonObject;
  readonly descriptorsMax?: number;
  /** Maximum additional memory during the attack, and after it. */
  readonly mebibytesMax: number;
  /** Whether the attack allocates so fast that the server may also hold GARBAGE_MEBIBYTES while it lasts. */
  readonly makesGarbage?: boolean;
  /** Starts the attack; returns a function that ends it. */
  begin(server: AttackedServer): Promise<() => Promise<void> | void>;
  /** Checks the limit during the attack. */
  bound?(server: AttackedServer): Promise<void>;
}

/** Connections that send this and then nothing; each one that is closed is replaced. */
async function crowd(port: number, count: number, says = ""): Promise<() => Promise<void>> {
  const links = new Set<Promise<RawLink | null>>();
  for (let i = 0; i < count; i++) {
    links.add(RawLink.dial(port).catch(() => null));
    if (i % 50 === 49) await Promise.all(links);
  }
  for (const link of await Promise.all(links)) if (says !== "") link?.send(says);
  return async () => {
    for (const link of await Promise.all(links)) link?.close();
  };
}

/** A client that says all this at once, and closes when it was read. */
async function burst(port: number, lines: string): Promise<void> {
  const link = await RawLink.dial(port);
  link.send(`${CONNECT.replace("{", '{"headers":true,')}${lines}PING\r\n`);
  await until("it was read", () => link.closed || link.text.includes("PONG\r\n"), 20_000);
  link.close();
}

/** A request for a WebSocket with compression. */
const UPGRADE = [
  "GET / HTTP/1.1",
  "Host: a",
  "Upgrade: websocket",
  "Connection: Upgrade",
  "Sec-WebSocket-Key: qNrNZDoJNiJ9xdIS0AXrJA==",
  "Sec-WebSocket-Version: 13",
  "Sec-WebSocket-Extensions: permessage-deflate",
  "\r\n",
].join("\r\n");

/** 64 KB that expand to 64 MB, as one masked frame. A mask of zeros changes nothing. */
function bomb(): Buffer {
  const packed = deflateRawSync(new Uint8Array(64 * 1024 * 1024));
  const head = Buffer.from([0xc2, 0xff, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
  head.writeUInt32BE(packed.length, 6);
  return Buffer.concat([head, packed]);
}

/** One masked frame for each line, compressed. A mask of zeros changes nothing. */
function framesOf(lines: readonly string[]): Buffer {
  const frameOf = (line: string): Buffer => {
    const packed = deflateRawSync(line, { finishFlush: constants.Z_SYNC_FLUSH }).subarray(0, -4);
    return Buffer.concat([Buffer.from([0xc2, 0x80 | packed.length, 0, 0, 0, 0]), packed]);
  };
  return Buffer.concat(lines.map(frameOf));
}

/** Repeats an action in `count` parallel loops. */
function repeatedly(count: number, act: () => Promise<unknown>): () => Promise<void> {
  let isOver = false;
  const one = async (): Promise<void> => {
    while (!isOver) await act().catch(() => {});
  };
  const all = Array.from({ length: count }, one);
  return async () => {
    isOver = true;
    await Promise.all(all);
  };
}

const HASH = Bun.password.hashSync("right", { algorithm: "bcrypt", cost: 11 });

const ATTACKS: readonly Attack[] = [
  {
    title: "file descriptors, by silent clients",
    config: () => LOGIN,
    descriptorsMax: 256,
    mebibytesMax: 60,
    begin: ({ ports }) => crowd(ports.client, 400),
    async bound(server) {
      expect(server.readings().descriptors).toBeLessThan(250);
      await eventually(async () =>
        expect(await server.varz()).toMatchObject({ refused_connections: { client: expect.any(Number) } }),
      );
      await eventually(() => expect(server.process.log.match(/file descriptors/g)).toHaveLength(1));
    },
  },
  {
    title: "file descriptors, by visitors of the WebSocket port that say nothing",
    config: ({ websocket }) => ({
      ...LOGIN,
      websocket: { listen: `127.0.0.1:${websocket}`, no_tls: true },
    }),
    descriptorsMax: 256,
    mebibytesMax: 60,
    begin: ({ ports }) => crowd(ports.websocket, 400),
    bound: ({ process }) => eventually(() => expect(process.log).toContain("Rejecting new connections")),
  },
  {
    title: "connections, by clients that stay",
    config: () => ({ ...LOGIN, max_connections: 100 }),
    mebibytesMax: 60,
    begin: ({ ports }) => crowd(ports.client, 300, CONNECT),
    async bound(server) {
      expect((await server.varz())["connections"]).toBeLessThanOrEqual(100);
    },
  },
  {
    title: "patterns, by a client that subscribes to everything one by one",
    config: () => ({ ...LOGIN, max_subscriptions: 5_000 }),
    mebibytesMax: 80,
    async begin({ ports }) {
      const link = await RawLink.dial(ports.client);
      link.send(CONNECT);
      for (let i = 0; i < 50_000; i++) link.send(`SUB a.${i}.* ${i}\r\n`);
      await link.barrier();
      return () => link.close();
    },
    async bound(server) {
      expect((await server.varz())["subscriptions"]).toBeLessThan(6_000);
    },
  },
  {
    title: "processor time, by monitoring requests",
    config: () => LOGIN,
    mebibytesMax: 150,
    async begin({ ports }) {
      const link = await RawLink.dial(ports.client);
      link.send(CONNECT);
      for (let i = 0; i < 5_000; i++) link.send(`SUB a.${i}.* ${i}\r\n`);
      await link.barrier();
      const url = `http://127.0.0.1:${ports.monitor}/connz?subs=detail`;
      const ask = async (): Promise<unknown> =>
        (await fetch(url, { headers: { Connection: "close" } })).arrayBuffer();
      const end = repeatedly(8, ask);
      return async () => {
        await end();
        link.close();
      };
    },
  },
  {
    title: "processor time, by requests in the system account",
    config: () => ({
      accounts: {
        A: { users: [{ user: "a", password: "b" }] },
        $SYS: { users: [{ user: "s", password: "s" }] },
      },
    }),
    mebibytesMax: 150,
    async begin({ ports }) {
      const link = await RawLink.dial(ports.client);
      link.send(CONNECT);
      for (let i = 0; i < 5_000; i++) link.send(`SUB a.${i}.* ${i}\r\n`);
      await link.barrier();
      const body = '{"subscriptions_detail":true}';
      const requests = ["CONNZ", "SUBSZ", "ACCSTATZ"].map(
        (name) => `PUB $SYS.REQ.SERVER.PING.${name} in ${body.length}\r\n${body}\r\n`,
      );
      const end = repeatedly(8, async () => {
        const asker = await RawLink.dial(ports.client);
        asker.send(`CONNECT {"verbose":false,"user":"s","pass":"s"}\r\nSUB in 1\r\n${requests.join("")}`);
        await until("it is answered", () => asker.closed || asker.text.split("MSG in 1 ").length > 3);
        asker.close();
      });
      return async () => {
        await end();
        link.close();
      };
    },
  },
  {
    title: "processor time, by clients that subscribe 20,000 times and close",
    config: () => LOGIN,
    mebibytesMax: 150,
    makesGarbage: true,
    async begin({ ports }) {
      const lines = Array.from({ length: 20_000 }, (_, i) => `SUB a.${i}.* ${i}\r\n`).join("");
      return repeatedly(2, () => burst(ports.client, lines));
    },
  },
  {
    title: "processor time, by traced messages",
    config: () => LOGIN,
    mebibytesMax: 150,
    makesGarbage: true,
    async begin({ ports }) {
      const header = "NATS/1.0\r\nNats-Trace-Dest: told\r\n\r\n";
      const message = `HPUB foo ${header.length} ${header.length}\r\n${header}\r\n`;
      return repeatedly(2, () => burst(ports.client, message.repeat(5_000)));
    },
  },
  {
    title: "memory, by compressed WebSocket messages",
    config: ({ websocket }) => ({
      ...LOGIN,
      websocket: { listen: `127.0.0.1:${websocket}`, no_tls: true, compression: true },
    }),
    mebibytesMax: 80,
    async begin({ ports }) {
      const message = bomb();
      return repeatedly(4, async () => {
        const link = await RawLink.dial(ports.websocket);
        link.send(UPGRADE);
        await until("it is a WebSocket", () => link.text.includes("\r\n\r\n"));
        link.send(message);
        await link.gone();
      });
    },
  },
  {
    title: "processor time, by tiny compressed WebSocket messages",
    config: ({ websocket }) => ({
      ...LOGIN,
      websocket: { listen: `127.0.0.1:${websocket}`, no_tls: true, compression: true },
    }),
    mebibytesMax: 150,
    makesGarbage: true,
    async begin({ ports }) {
      const login = Buffer.concat([
        Buffer.from([0x82, 0x80 | CONNECT.length, 0, 0, 0, 0]),
        Buffer.from(CONNECT),
      ]);
      const lines = framesOf([
        ...Array.from({ length: 20_000 }, (_, i) => `SUB a.${i}.* ${i}\r\n`),
        "PING\r\n",
      ]);
      return repeatedly(2, async () => {
        const link = await RawLink.dial(ports.websocket);
        link.send(UPGRADE);
        await until("it is a WebSocket", () => link.text.includes("\r\n\r\n"));
        link.send(Buffer.concat([login, lines]));
        await until("it was read", () => link.closed || link.text.includes("PONG\r\n"), 20_000);
        link.close();
      });
    },
  },
  {
    title: "processor time, by wrong passwords for users with bcrypt hashes",
    config: ({ leaf }) => ({
      accounts: {
        A: {
          users: [
            { user: "h", password: HASH },
            { user: "a", password: "b" },
          ],
        },
      },
      leafnodes: { listen: `127.0.0.1:${leaf}` },
    }),
    mebibytesMax: 60,
    async begin({ ports }) {
      let tries = 0;
      return repeatedly(8, async () => {
        const link = await RawLink.dial(tries++ % 2 === 0 ? ports.client : ports.leaf);
        link.send('CONNECT {"user":"h","pass":"wrong"}\r\n');
        await link.gone();
      });
    },
  },
];

describeUnless(
  whyNoIsthmus(),
  "authenticated connections are not affected when unauthenticated peers use up",
  () => {
    let quiet: AttackedServer;
    let control: Pinger;
    beforeAll(async () => {
      quiet = await AttackedServer.start(() => LOGIN);
      control = await Pinger.at(quiet.ports.client, USER);
    });
    afterAll(async () => {
      control?.stop();
      await quiet?.stop();
    });

    let server: AttackedServer | undefined;
    let pinger: Pinger | undefined;
    afterEach(async () => {
      pinger?.stop();
      await server?.stop();
    });

    test.each(ATTACKS.map((attack) => [attack.title, attack] as const))("%s", async (_, attack) => {
      server = await AttackedServer.start(attack.config, attack.descriptorsMax);
      pinger = await Pinger.at(server.ports.client, USER);
      const before = server.readings();
      const end = await attack.begin(server);
      const [attacked, normal] = await Promise.all([pinger.median(), control.median()]);
      expect(attacked).toBeLessThan(normal * SLOWER_MAX + SLOWER_MILLIS);
      await attack.bound?.(server);
      const during = server.readings();
      await end();
      const garbage = attack.makesGarbage === true ? GARBAGE_MEBIBYTES : 0;
      expect(during.mebibytes - before.mebibytes).toBeLessThan(attack.mebibytesMax + garbage);
      const growthOf = (what: "descriptors" | "mebibytes") => server!.readings()[what] - before[what];
      await eventually(() => expect(growthOf("descriptors")).toBeLessThanOrEqual(2), 20_000);
      await eventually(() => expect(growthOf("mebibytes")).toBeLessThan(attack.mebibytesMax), 20_000);
      await until("a new client is let in", async () => {
        (await Pinger.at(server!.ports.client, USER)).stop();
        return true;
      });
      await pinger.median();
      expect((await server.varz())["unexpected_errors"]).toBeUndefined();
    });
  },
);
