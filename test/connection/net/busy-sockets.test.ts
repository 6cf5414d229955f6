// A flood on one socket loses, duplicates and moves no byte, and all other connections get their turn. Uses a
// real core, real sockets and raw clients.

import { afterAll, expect, test } from "bun:test";
import type { Socket } from "bun";
import { Driver } from "../../../src/connection/net/driver.ts";
import { SystemClock } from "../../../src/lib/clock.ts";
import { freePort } from "../../lab/ports.ts";
import { until } from "../../lab/wait.ts";
import { complete, infoOf, start, TestServer } from "../../support/test-server.ts";
import { ALL_CLEAR } from "./fake-core.ts";

const drivers: Driver[] = [];
afterAll(() => Promise.all(drivers.map((driver) => driver.stop(100))));

/** A server that listens for clients. */
function listening(express: boolean): { driver: Driver; port: number; server: TestServer } {
  const server = new TestServer({ fastPath: express });
  const { core } = server;
  const driver = new Driver(new SystemClock(), ALL_CLEAR);
  driver.core = core;
  const port = driver.listeners.listen("client", "127.0.0.1", freePort());
  driver.start();
  drivers.push(driver);
  return { driver, port, server };
}

/** Numbered messages of many sizes, some larger than one read. */
function* messages(bytes: number): Generator<Buffer> {
  const sizes = [16, 100, 1_000, 70_000, 33, 300_000, 1_000_000, 5];
  for (let sent = 0, i = 0; sent < bytes; i++) {
    const size = Math.max(10, sizes[(i * 7) % sizes.length]! + (i % 13));
    const text = `${i}:`.padEnd(size, String.fromCharCode(97 + (i % 26)));
    sent += size;
    yield Buffer.from(`PUB flood.${i % 3} ${size}\r\n${text}\r\n`);
  }
}

/** A socket that logs in and writes at full speed. */
async function client(port: number, heard: (chunk: Buffer) => void) {
  let room = (): void => {};
  const socket: Socket = await Bun.connect({
    hostname: "127.0.0.1",
    port,
    socket: { data: (_socket, chunk) => heard(Buffer.from(chunk)), drain: () => room() },
  });
  socket.write('CONNECT {"verbose":false,"pedantic":false}\r\n');
  const write = async (bytes: Buffer): Promise<void> => {
    for (let at = 0; at < bytes.length;) {
      const taken = socket.write(bytes, at, bytes.length - at);
      at += Math.max(0, taken);
      if (at < bytes.length)
        await new Promise<void>((resolve) => {
          room = resolve;
        });
    }
  };
  return { socket, write };
}

for (const express of [true, false]) {
  test(`48 MB at full speed arrive complete and in order, ${express ? "with" : "without"} the fast path`, async () => {
    const { port, server } = listening(express);
    const wanted = [...messages(48_000_000)];
    let heard: Buffer[] = [];
    let bytes = 0;
    const sink = await client(port, (chunk) => {
      heard.push(chunk);
      bytes += chunk.length;
    });
    await sink.write(Buffer.from("SUB flood.* 1\r\nPING\r\n"));
    await until("the sink is subscribed", () => Buffer.concat(heard).includes("PONG"));
    // On a busy machine the first PING would be among the messages.
    for (const { keepalive } of server.core.sessions.values()) keepalive.stop();
    heard = [];
    const source = await client(port, () => {});
    // In chunks that end at any position.
    const all = Buffer.concat(wanted);
    for (let at = 0; at < all.length; at += 3_333_333) await source.write(all.subarray(at, at + 3_333_333));
    const expected = Buffer.concat(
      wanted.map((message) => {
        const [, subject] = message.toString("latin1", 0, 40).split(" ");
        return Buffer.concat([Buffer.from(`MSG ${subject} 1 `), message.subarray(5 + subject!.length)]);
      }),
    );
    bytes = heard.reduce((sum, { length }) => sum + length, 0);
    await until("all has arrived", () => bytes >= expected.length, 20_000);
    expect(Buffer.concat(heard).equals(expected)).toBe(true);
    source.socket.end();
    sink.socket.end();
  }, 30_000);
}

test("a peer's disconnect after a flood is detected, and its last messages are forwarded", async () => {
  const { driver, port } = listening(true);
  let bytes = 0;
  const sink = await client(port, (chunk) => {
    bytes += chunk.length;
  });
  await sink.write(Buffer.from("SUB flood.* 1\r\nPING\r\n"));
  await until("the sink is subscribed", () => bytes > 0);
  const info = bytes;
  const flood = Buffer.concat([...messages(8_000_000)]);
  const source = await client(port, () => {});
  await source.write(flood);
  source.socket.end();
  await until("Isthmus has let go of it", () => openClients(driver) === 1);
  await until("all of it has arrived", () => bytes - info >= flood.length);
  sink.socket.end();
});

test("other sockets on the event loop are served during a flood", async () => {
  const { port } = listening(true);
  const web = Bun.serve({ port: 0, hostname: "127.0.0.1", fetch: () => new Response("well") });
  const source = await client(port, () => {});
  const flood = Buffer.concat([...messages(4_000_000)]);
  let isOver = false;
  const flooding = (async () => {
    while (!isOver) await source.write(flood);
  })();
  for (let asked = 0; asked < 50; asked++) {
    const answer = await fetch(`http://127.0.0.1:${web.port}/`);
    expect(await answer.text()).toBe("well");
    await Bun.sleep(1);
  }
  isOver = true;
  await flooding;
  source.socket.end();
  await web.stop(true);
});

test("a remote's long interest snapshot is read completely, and a client gets answers meanwhile", async () => {
  const { driver, port, server } = listening(false);
  const lines = Array.from({ length: 300_000 }, (_, at) => `RS+ ACC orders.${at}`);
  const list = Buffer.from([start("B", "ACC"), ...lines, complete("B", "ACC"), ""].join("\r\n"));
  let told = 0;
  const tell = (socket: Socket): void => {
    for (let taken = 1; taken > 0 && told < list.length; told += taken) {
      // Split at any position.
      taken = Math.max(0, socket.write(list, told, Math.min(33_333, list.length - told)));
    }
  };
  const remote = Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    socket: {
      open: (socket) => void socket.write(`${infoOf("B", { gateway_iom: true })}\r\n`),
      data: (socket) => void (told === 0 && tell(socket)),
      drain: tell,
    },
  });
  let pongs = 0;
  const one = await client(port, () => pongs++);
  server.core.remotes!.learn("B", [`127.0.0.1:${remote.port}`], Date.now());
  await until("it is to be dialled", () => server.dials.length > 0);
  driver.dial(server.takeDial("B"));
  await until("the list begins", () => server.core.store.rows() > 1_000);
  pongs = 0;
  await one.write(Buffer.from("PING\r\n"));
  await until("the client is answered", () => pongs > 0);
  expect(server.core.store.rows()).toBeLessThan(lines.length);
  await until("the list is whole", () => server.core.store.rows() === lines.length, 20_000);
  one.socket.end();
  remote.stop(true);
}, 30_000);

function openClients(driver: Driver): number {
  return (driver.core as unknown as { clients: { all: Set<unknown> } }).clients.all.size;
}
