// What `isthmus top` prints for a server whose figures the test sets.

import { expect, test } from "bun:test";
import { MonitorServer } from "../../src/monitoring/server.ts";
import { isthmus } from "../lab/admin.ts";
import { MonitoredInstance } from "../monitoring/support.ts";

test("round trips of regions, leaf nodes and clients have three digits, and a link that is down has none", async () => {
  const server = new MonitoredInstance();
  server.core.start(server.now);
  Object.defineProperty(server.dialed("EAST").keepalive, "rttMillis", { value: 13.097_168 });
  server.accepted("EAST");
  Object.defineProperty(server.spoke("edge").keepalive, "rttMillis", { value: 1.579_402 });
  Object.defineProperty(server.client("ann", "worker").keepalive, "rttMillis", { value: 148.6 });
  const monitor = new MonitorServer(server.source);
  monitor.open({ clear: { host: "127.0.0.1", port: 0 }, secure: null, basePath: "" });
  try {
    const { out } = await isthmus(
      "top",
      "--once",
      "--interval",
      "0.1",
      "--url",
      `http://127.0.0.1:${monitor.port}`,
    );
    expect(out).toMatch(/^EAST +connected +13\.1ms /m);
    expect(out).toMatch(/^WEST +connecting +0 B /m);
    expect(out).toMatch(/^leaf edge-cluster +connected +1\.58ms /m);
    expect(out).toMatch(/^worker +cid:\d+ +149ms /m);
  } finally {
    await monitor.stop();
  }
});
