// Messages and requests between three regions whose gateways pass through tunnels.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { whyNoCertificates } from "../../lab/certificates.ts";
import { whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { collect, numbers, publishNumbers, reaches, serve } from "../../lab/traffic/messages.ts";

setDefaultTimeout(60_000);
guardProcesses();

describeUnless(whyAbsent("2.15") ?? whyNoIsthmus() ?? whyNoCertificates(), "tunnels with TLS", () => {
  let cluster: SuperCluster;
  beforeAll(async () => {
    cluster = await SuperCluster.up({ regions: ["east", "west", "north"], isSecure: true });
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  test("each region gets the messages of another one once and in order", async () => {
    const [east, ...others] = await Promise.all(cluster.regions.map((region) => cluster.client(region)));
    const collectors = await Promise.all(others.map((client) => collect(client, "orders")));
    for (const client of others) await reaches(east!, client);
    await publishNumbers(east!, "orders", 5_000);
    for (const collector of collectors) {
      await collector.has(5_000);
      expect(collector.texts).toEqual(numbers(5_000));
    }
  });

  test("a request of a new client gets its response", async () => {
    const west = await cluster.client("west");
    await serve(west, "price");
    await reaches(await cluster.client("east"), west);
    const response = await (await cluster.client("east")).request("price", "tea", { timeout: 10_000 });
    expect(response.string()).toBe("answer to tea");
  });
});
