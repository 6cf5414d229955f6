// /metrics with other tools: Prometheus's own checker, and the exporter whose metric names Isthmus
// uses, run against the same server.

import { afterEach, describe, expect, setDefaultTimeout, test } from "bun:test";
import { MonitorServer } from "../../../src/monitoring/server.ts";
import { freePort } from "../../lab/ports.ts";
import { findTool } from "../../lab/tools/promtool.ts";
import { until } from "../../lab/wait.ts";
import { readPrometheus, type Sample } from "../../monitoring/prometheus.ts";
import { MonitoredInstance } from "../../monitoring/support.ts";

setDefaultTimeout(30_000);

const promtool = findTool("promtool");
const exporter = findTool("prometheus-nats-exporter");
if (promtool === undefined) console.error("SKIPPED /metrics by promtool: it is not here");
if (exporter === undefined) console.error("SKIPPED /metrics beside prometheus-nats-exporter: it is not here");

let server: MonitorServer | null = null;
let child: Bun.Subprocess | null = null;
afterEach(async () => {
  child?.kill("SIGKILL");
  await child?.exited;
  await server?.stop();
  server = child = null;
});

/** Starts a server with some of everything; returns its monitoring URL. */
function peopled(): string {
  const instance = new MonitoredInstance();
  instance.core.start(instance.now);
  const outbound = instance.dialed("EAST");
  instance.command(outbound, 2, "$G");
  instance.feed(outbound, "RS+ $G there\r\n");
  instance.command(outbound, 3, "$G");
  const inbound = instance.accepted("EAST");
  instance.feed(instance.spoke("edge"), "LS+ here\r\n");
  instance.feed(instance.client("ann"), "SUB a 1\r\nPUB there 5\r\nhello\r\n");
  instance.feed(inbound, "RMSG $G here 4\r\nfour\r\n");
  instance.now += 90_000;
  server = new MonitorServer(instance.source);
  server.open({ clear: { host: "127.0.0.1", port: 0 }, secure: null, basePath: "" });
  return `http://127.0.0.1:${server.port}`;
}

const read = async (url: string): Promise<string> => (await fetch(url, { keepalive: false })).text();

async function check(text: string): Promise<{ code: number; said: string }> {
  const tool = Bun.spawn([promtool!, "check", "metrics"], { stdin: Buffer.from(text), stderr: "pipe" });
  const [code, said] = await Promise.all([tool.exited, new Response(tool.stderr).text()]);
  return { code, said };
}

/** The name has the unit of its key in the configuration, `price_per_gb`. */
const PRICE = "isthmus_gateway_price_per_gb metric names should not contain abbreviated units";

describe.skipIf(promtool === undefined)("promtool", () => {
  test("finds no problems in Isthmus's own metrics, except for one name", async () => {
    expect(await check(await read(`${peopled()}/metrics?only=isthmus`))).toEqual({
      code: 3,
      said: `${PRICE}\n`,
    });
  });

  test("finds further problems only in the names of the exporter's metrics", async () => {
    const { said } = await check(await read(`${peopled()}/metrics`));
    const others = said
      .trim()
      .split("\n")
      .filter((line) => !line.startsWith("gnatsd_"));
    expect(others).toEqual([PRICE]);
  });

  test("rejects invalid metrics", async () => {
    expect((await check('m{a="} 1\n')).code).toBe(1);
  });
});

/** Values that differ between two requests, or belong to one page of a list. */
const MOVING = /_(?:now|uptime\w*|mem|cpu|http_req_stats_\w+|limit|idle_seconds)$/;

/** Go's zero time in seconds, which the exporter shows for a remote that is not connected; Isthmus
 *  shows 0. */
const ZERO_TIME = -62_135_596_800;

describe.skipIf(exporter === undefined)("prometheus-nats-exporter", () => {
  test("reports the same metrics from Isthmus's endpoints as /metrics", async () => {
    const url = peopled();
    const port = freePort();
    const flags = ["-varz", "-connz", "-subz", "-routez", "-gatewayz", "-leafz", "-accstatz", "-healthz"];
    child = Bun.spawn(
      [exporter!, "-addr", "127.0.0.1", "-port", String(port), ...flags, "-use_internal_server_id", url],
      { stdout: "ignore", stderr: "ignore", stdin: "ignore" },
    );
    await until("the exporter answers", () =>
      read(`http://127.0.0.1:${port}/metrics`).then(
        (text) => text.includes("gnatsd_gatewayz_"),
        () => false,
      ),
    );
    const theirs = gnatsd(await read(`http://127.0.0.1:${port}/metrics`));
    const ours = gnatsd(await read(`${url}/metrics`));
    expect(theirs.size).toBeGreaterThan(120);
    expect([...theirs.keys()].filter((key) => !ours.has(key))).toEqual([]);
    const differs = [...theirs].filter(([key, value]) => {
      const name = key.slice(0, key.indexOf("{"));
      return !MOVING.test(name) && value !== ZERO_TIME && ours.get(key) !== value;
    });
    expect(differs.map(([key, value]) => `${key} ${value} (we say ${ours.get(key)})`)).toEqual([]);
  });
});

/** Values by name and labels; times are rounded to seconds, because the exporter truncates some of them. */
function gnatsd(text: string): Map<string, number> {
  const all = new Map<string, number>();
  // The exporter adds metrics of its own process.
  const lines = text.split("\n").filter((line) => /^(?:# (?:HELP|TYPE) )?gnatsd_/.test(line));
  const families = readPrometheus(`${lines.join("\n")}\n`).values();
  const samples: Sample[] = [...families].flatMap(({ samples: of }) => [...of]);
  for (const { name, labels, value } of samples) {
    const key = `${name}{${JSON.stringify(Object.entries(labels).sort())}}`;
    all.set(key, value > 1e9 ? Math.floor(value) : value);
  }
  return all;
}
