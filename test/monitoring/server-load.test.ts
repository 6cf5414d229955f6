// Thousands of scrapes, clients that don't read and requests that never end. Isthmus continues to
// forward messages and to answer probes, and its memory for all of them is limited.

import { afterEach, beforeEach, expect, setDefaultTimeout, test } from "bun:test";
import { connect, type Socket } from "node:net";
import { MonitorServer } from "../../src/monitoring/server.ts";
import { eventually } from "../lab/wait.ts";
import { processorMillis } from "../support/processor-time.ts";
import { MonitoredInstance } from "./support.ts";

setDefaultTimeout(120_000);

/** Only a limit for a test that fails: how long monitoring waits depends on the load of the machine. */
const FAILOVER_TIMEOUT_MILLIS = 60_000;

let instance: MonitoredInstance;
let server: MonitorServer;
let port: number;
const sockets: Socket[] = [];

beforeEach(() => {
  instance = new MonitoredInstance();
  instance.core.start(instance.now);
  server = new MonitorServer(instance.source);
  server.stage({ clear: { host: "127.0.0.1", port: 0 }, secure: null, basePath: "" }).use();
  port = server.port;
});

afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  await server.stop();
});

const ask = (path: string): Promise<Response> =>
  fetch(`http://127.0.0.1:${port}${path}`, { keepalive: false });

/** A connection that sends these bytes and reads nothing. */
function silent(bytes: string): Promise<Socket> {
  const { promise, resolve, reject } = Promise.withResolvers<Socket>();
  const socket = connect(port, "127.0.0.1", () => {
    socket.pause();
    socket.write(bytes, () => resolve(socket));
  });
  socket.on("error", reject);
  sockets.push(socket);
  return promise;
}

/** Adds so many leaf nodes that a response fills every buffer on the way. */
function crowd(leafs: number): void {
  for (let i = 0; i < leafs; i++) instance.spoke(`edge-${i}-${"x".repeat(200)}`);
}

/** The most processor time in milliseconds that passed between two turns of the event loop during `work`. */
async function longestPause(work: Promise<unknown>): Promise<number> {
  let isOver = false;
  const done = work.finally(() => {
    isOver = true;
  });
  let longest = 0;
  for (let last = processorMillis(); !isOver;) {
    await Bun.sleep(1);
    const now = processorMillis();
    longest = Math.max(longest, now - last);
    last = now;
  }
  await done;
  return longest;
}

test("/livez reports whether the process responds, and /readyz whether listeners accept, with the reason", async () => {
  const shown = async (path: string): Promise<unknown> => {
    const answer = await ask(path);
    return [answer.status, answer.headers.get("content-type"), await answer.json()];
  };
  const ok = [200, "application/json", { status: "ok" }];
  expect(await Promise.all(["/livez", "/readyz", "/healthz"].map(shown))).toEqual([ok, ok, ok]);
  instance.notReady = "server is not ready";
  const why = { error: "server is not ready" };
  expect(await Promise.all(["/livez", "/readyz", "/healthz"].map(shown))).toEqual([
    ok,
    [503, "application/json", { status: "unavailable", ...why }],
    [500, "application/json", { status: "error", ...why }],
  ]);
});

test("/metrics has the content type of Prometheus, and an invalid query is rejected", async () => {
  const answer = await ask("/metrics");
  expect(answer.headers.get("content-type")).toBe("text/plain; version=0.0.4; charset=utf-8");
  expect(await answer.text()).toContain('isthmus_http_requests_total{path="/metrics"} 1\n');
  expect((await ask("/connz?sort=%22%0A")).status).toBe(400);
  expect((await ask(`/metrics?${"a=b&".repeat(2_000)}`)).status).toBe(200);
});

test("a thousand scrapes, 200 at a time, are answered or rejected without long delays for others", async () => {
  crowd(200);
  const statuses = new Map<number, number>();
  const scrape = async (): Promise<void> => {
    const answer = await ask("/metrics");
    await answer.arrayBuffer();
    statuses.set(answer.status, (statuses.get(answer.status) ?? 0) + 1);
  };
  const flood = async (): Promise<void> => {
    for (let round = 0; round < 5; round++) await Promise.all(Array.from({ length: 200 }, scrape));
  };
  const probes: number[] = [];
  let isOver = false;
  const probing = (async () => {
    while (!isOver) {
      probes.push((await ask("/livez")).status);
      await Bun.sleep(20);
    }
  })();
  const pause = await longestPause(flood());
  isOver = true;
  await probing;
  expect([...statuses.keys()].sort()).toEqual([200, 503]);
  expect([...statuses.values()].reduce((sum, count) => sum + count)).toBe(1_000);
  expect(probes.length).toBeGreaterThan(0);
  expect(new Set(probes)).toEqual(new Set([200]));
  // Without the limit this would be the time for 200 scrapes at once: many seconds.
  expect(pause).toBeLessThan(1_500);
  expect((await ask("/metrics")).status).toBe(200);
});

test("clients that do not read are disconnected, and probes are still answered", async () => {
  crowd(3_000);
  const request = "GET /leafz HTTP/1.1\r\nHost: a\r\n\r\n";
  for (let i = 0; i < 40; i++) await Promise.all(Array.from({ length: 8 }, () => silent(request)));
  const status = async (path: string): Promise<number> => {
    const answer = await ask(path);
    await answer.arrayBuffer();
    return answer.status;
  };
  await eventually(async () => expect(await status("/leafz")).toBe(503), FAILOVER_TIMEOUT_MILLIS);
  expect(await status("/livez")).toBe(200);
  await eventually(async () => expect(await status("/varz")).toBe(200), FAILOVER_TIMEOUT_MILLIS);
  for (const socket of sockets.splice(0)) socket.destroy();
  await eventually(async () => expect(await status("/leafz")).toBe(200), FAILOVER_TIMEOUT_MILLIS);
});

test("unfinished requests do not block others", async () => {
  for (let i = 0; i < 300; i++) await silent("GET /metrics HTTP/1.1\r\nHost: a\r\nX-Endless: ");
  for (const path of ["/livez", "/metrics", "/varz"]) expect((await ask(path)).status).toBe(200);
});

test("requests with endless headers are rejected", async () => {
  const socket = await silent(`GET /metrics HTTP/1.1\r\nHost: a\r\n${"X-A: b\r\n".repeat(20_000)}`);
  let answer = "";
  const closed = new Promise((resolve) => socket.on("close", resolve));
  socket.on("data", (chunk) => {
    answer += chunk.toString("latin1");
  });
  socket.removeAllListeners("error");
  socket.on("error", () => {});
  socket.resume();
  await closed;
  expect(answer).not.toContain(" 200 ");
  expect((await ask("/livez")).status).toBe(200);
});
