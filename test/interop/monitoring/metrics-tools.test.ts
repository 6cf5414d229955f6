// Tools of Prometheus with Isthmus: promtool checks /metrics, and prometheus-nats-exporter reads the
// endpoints that it knows from nats-server.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { MonitorServer } from "../../../src/monitoring/server.ts";
import { freePort } from "../../lab/ports.ts";
import { describeUnless, whyNo } from "../../lab/skip.ts";
import { findTool } from "../../lab/tools/find.ts";
import { until } from "../../lab/wait.ts";
import { readPrometheus } from "../../monitoring/prometheus.ts";
import { MonitoredInstance } from "../../monitoring/support.ts";

setDefaultTimeout(60_000);

const promtool = findTool("promtool");
const exporter = findTool("prometheus-nats-exporter");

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
  server.stage({ clear: { host: "127.0.0.1", port: 0 }, secure: null, basePath: "" }).use();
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

describeUnless(whyNo("promtool", promtool), "promtool", () => {
  test("finds no problems in the metrics, except for one name", async () => {
    expect(await check(await read(`${peopled()}/metrics`))).toEqual({
      code: 3,
      said: `${PRICE}\n`,
    });
  });

  test("rejects invalid metrics", async () => {
    expect((await check('m{a="} 1\n')).code).toBe(1);
  });
});

/** Values of `peopled()`, at least one from each endpoint. */
const EXPORTED = {
  varz_connections: [1],
  varz_in_bytes: [9],
  connz_num_connections: [2],
  subsz_num_subscriptions: [2],
  routez_num_routes: [0],
  gatewayz_outbound_gateway_conn_out_bytes: [0, 5],
  gatewayz_inbound_gateway_conn_in_bytes: [4],
  leafz_conn_nodes_total: [1],
  leafz_conn_out_bytes: [4],
  accstatz_current_connections: [1, 0, 0],
  healthz_status: [0],
};

describeUnless(whyNo("prometheus-nats-exporter", exporter), "prometheus-nats-exporter", () => {
  test("makes its metrics from the endpoints of Isthmus", async () => {
    // NATS's Helm chart writes the URL with this slash, so the exporter asks for `//varz`.
    const url = `${peopled()}/`;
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
    const lines = (await read(`http://127.0.0.1:${port}/metrics`)).split("\n");
    // The exporter adds metrics of its own process.
    const families = readPrometheus(`${lines.filter((line) => line.includes("gnatsd_")).join("\n")}\n`);
    const valuesOf = (name: string) => families.get(`gnatsd_${name}`)?.samples.map(({ value }) => value);
    expect(families.size).toBeGreaterThan(80);
    expect(Object.fromEntries(Object.keys(EXPORTED).map((name) => [name, valuesOf(name)]))).toEqual(EXPORTED);
  });
});
