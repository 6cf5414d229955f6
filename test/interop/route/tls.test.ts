// TLS on routes, between Isthmus servers and a nats-server.

import { afterAll, beforeAll, expect, setDefaultTimeout } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import type { JsonObject } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { testUnless } from "../../lab/skip.ts";
import { startRegions } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { allReach, collect, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const why = whyNoCertificates();

describeWith("routes with TLS", ["isthmus", "2.15"], () => {
  let dir: string;
  let authority: Authority;
  let world: World;
  beforeAll(async () => {
    if (why !== undefined) return;
    dir = mkdtempSync(join(tmpdir(), "isthmus-route-tls-"));
    authority = new Authority(dir, "authority");
    const cluster = { tls: authority.tls("member") };
    world = await startRegions({ name: "M", kind: ["isthmus", "2.15", "isthmus"], cluster });
  });
  afterAll(async () => {
    await world?.close();
    if (dir !== undefined) rmSync(dir, { recursive: true, force: true });
  });

  /** The TLS versions of all routes of the first server. It has several to the nats-server. */
  async function versions(): Promise<string[]> {
    const { routes } = await monitor<{ routes: { tls_version: string }[] }>(world.member("M", 0), "routez");
    return routes.map(({ tls_version }) => tls_version);
  }

  testUnless(why, "carry messages, and are shown with their TLS version", async () => {
    const clients = await Promise.all([0, 1, 2].map((index) => world.client("M", { index })));
    await allReach(...clients);
    const subject = unique("secret");
    const heard = await Promise.all(clients.map((client) => collect(client, subject)));
    await allReach(...clients);
    for (const client of clients) client.publish(subject, "x");
    for (const one of heard) await one.has(3);
    expect([...new Set(await versions())]).toEqual(["1.3"]);
  });

  testUnless(why, "are closed if a reload trusts another authority", async () => {
    const other = new Authority(dir, "other");
    const member = world.member("M", 0);
    // The four routes to the nats-server are opened one after the other.
    await until("the pool is complete", async () => (await versions()).length >= 5);
    const from = member.log.length;
    const { length: count } = await versions();
    expect(count).toBeGreaterThanOrEqual(2);
    await member.reload((settings) => {
      const cluster = settings["cluster"] as { tls: JsonObject };
      return { ...settings, cluster: { ...cluster, tls: { ...cluster.tls, ca_file: other.certificate } } };
    });
    await eventually(() =>
      expect(member.log.slice(from).match(/Closed after the reload: the CA/g)).toHaveLength(count),
    );
  });
});
