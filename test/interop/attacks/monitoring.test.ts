// Attacks on the monitoring port of a server. Messages between two regions continue, none is lost,
// and the memory stays below a limit.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { connect, type Socket } from "node:net";
import { type Member, whyNoIsthmus } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { startRegions } from "../../lab/topology/clusters.ts";
import type { World } from "../../lab/topology/world.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

/** Duration of each attack in milliseconds. */
const ATTACK_MILLIS = 3_000;

/** Maximum additional memory in bytes. */
const GROWTH_BYTES = 400 * 1024 * 1024;

describeUnless(whyNoIsthmus(), "Isthmus between two regions whose monitoring port is", () => {
  let world: World;
  let isthmus: Member;
  const sockets = new Set<Socket>();
  beforeAll(async () => {
    world = await startRegions(
      { name: "A", kind: "isthmus", accounts: ["ONE"], gateways: ["B"] },
      { name: "B", kind: "2.15", accounts: ["ONE"], gateways: ["A"] },
    );
    isthmus = world.member("A");
    await Promise.all([world.gatewayLinked("A", "B"), world.gatewayLinked("B", "A")]);
  });
  afterEach(() => {
    for (const socket of sockets) socket.destroy();
    sockets.clear();
    world?.closeClients();
  });
  afterAll(() => world?.close());

  /** A connection for writing, which is read only on request. */
  function open(): Promise<Socket> {
    return new Promise((answer) => {
      const socket = connect(isthmus.ports.monitor, "127.0.0.1", () => answer(socket));
      socket.pause();
      socket.on("error", () => {});
      socket.on("close", () => {
        sockets.delete(socket);
        answer(socket); // It may have been closed before it was open.
      });
      sockets.add(socket);
    });
  }

  const memory = async (): Promise<number> => {
    const varz = (await (await fetch(`${isthmus.monitorUrl}/varz`)).json()) as { mem: number };
    return varz.mem;
  };

  /** Sends messages from A to B during `attack`, and expects all of them to arrive. */
  async function underAttack(attack: (isOver: () => boolean) => Promise<unknown>): Promise<void> {
    const [here, there] = await Promise.all([
      world.client("A", { account: "ONE" }),
      world.client("B", { account: "ONE" }),
    ]);
    const before = await memory();
    const flow = await Flow.established(here, there);
    let isOver = false;
    const attacked = attack(() => isOver);
    await Bun.sleep(ATTACK_MILLIS);
    await until("over 100 messages are sent", () => flow.fates.length > 100, 30_000);
    isOver = true;
    for (const socket of sockets) socket.destroy();
    await flow.intact();
    await attacked;
    await eventually(async () => expect((await fetch(`${isthmus.monitorUrl}/varz`)).status).toBe(200));
    expect((await memory()) - before).toBeLessThan(GROWTH_BYTES);
    expect(isthmus.log).not.toMatch(/Slow Consumer|panic|failed:/);
  }

  /** Runs `count` loops of this action in parallel until it is over. */
  async function crowd(count: number, isOver: () => boolean, act: (i: number) => Promise<unknown>) {
    const one = async (i: number): Promise<void> => {
      while (!isOver()) await act(i).catch(() => {});
    };
    await Promise.all(Array.from({ length: count }, (_, i) => one(i)));
  }

  test("scraped by many clients at the same time", async () => {
    const paths = [
      "/metrics",
      "/connz?subs=detail&state=all",
      "/gatewayz?accs=1&subs=detail",
      "/subsz?subs=1",
    ];
    await underAttack((isOver) =>
      crowd(64, isOver, async (i) => {
        await (
          await fetch(`${isthmus.monitorUrl}${paths[i % paths.length]}`, { keepalive: false })
        ).arrayBuffer();
      }),
    );
  });

  test("given invalid requests", async () => {
    const hostile = [
      `/connz?${"subs=detail&".repeat(600)}`,
      `/subsz?subs=1&test=${"a.".repeat(3_000)}b`,
      `/connz?acc=${"%00%ff%0d%0aX:y".repeat(300)}`,
      `/connz?filter_subject=${"*.".repeat(2_000)}>&acc=ONE`,
      `/connz?limit=99999999999999999999&offset=-9223372036854775809`,
      `/gatewayz?gw_name=__proto__&accs=1&acc_name=constructor`,
      `/connz?sort=${"(a+)+".repeat(500)}`,
      `/accountz?acc=${encodeURIComponent("<script>alert(1)</script>")}`,
      `/${"../".repeat(500)}etc/passwd`,
      `/varz?${"%".repeat(5_000)}`,
    ];
    const statuses = new Set<number>();
    await underAttack((isOver) =>
      crowd(32, isOver, async (i) => {
        const answer = await fetch(`${isthmus.monitorUrl}${hostile[i % hostile.length]}`, {
          keepalive: false,
        });
        const text = await answer.text();
        statuses.add(answer.status);
        expect(text).not.toContain("<script>alert");
      }),
    );
    expect([...statuses].filter((status) => ![200, 400, 404, 414, 503].includes(status))).toEqual([]);
  });

  test("used by clients that do not read, and by thousands of requests on one connection", async () => {
    const request = "GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n";
    const wrong = "GET /nothing HTTP/1.1\r\nHost: a\r\n\r\n";
    await underAttack((isOver) =>
      crowd(200, isOver, async (i) => {
        const socket = await open();
        socket.write(i % 2 === 0 ? request : (i % 4 === 1 ? request : wrong).repeat(500));
        await Bun.sleep(500);
        if (i % 8 < 4) socket.destroy();
      }),
    );
  });

  test("flooded with headers, incomplete requests and other protocols", async () => {
    const floods = [
      `GET /varz HTTP/1.1\r\nHost: a\r\n${"X-Flood: y\r\n".repeat(10_000)}`,
      `GET /varz HTTP/1.1\r\nHost: a\r\nX: ${"y".repeat(500_000)}`,
      `GET /varz HTTP/1.1\r\nHost: a\r\nContent-Length: 999999999\r\n\r\n${"z".repeat(100_000)}`,
      `POST /varz HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n${"5\r\nhello\r\n".repeat(9_000)}`,
      `${"A".repeat(300_000)}\r\n\r\n`,
      'INFO {}\r\nCONNECT {"verbose":true}\r\nSUB > 1\r\n',
      "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
      "GET /varz HTT",
    ];
    await underAttack((isOver) =>
      crowd(48, isOver, async (i) => {
        const socket = await open();
        socket.resume();
        socket.write(floods[i % floods.length]!);
        await Bun.sleep(50);
        if (i % 3 !== 0) socket.destroy();
      }),
    );
  });
});
