// Listeners with a maximum number of new connections per second. Further ones are refused with an error and
// counted, and existing ones are not affected. nats-server has no such limit, so it can't run in place of the
// appliance.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { whyNoIsthmus } from "../../lab/member.ts";
import { metricsAt, monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { connectRaw } from "../../lab/raw/raw-client.ts";
import { RawLink } from "../../lab/raw/raw-link.ts";
import { describeUnless } from "../../lab/skip.ts";
import { World } from "../../lab/topology/world.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

let world: World | undefined;
afterEach(async () => {
  await world?.close();
  world = undefined;
});

const RATE = 4;
const FLOOD = 40;

/** The most connections that the limit can have admitted since this time. */
function admittedMax(since: number): number {
  return RATE * (Math.ceil((performance.now() - since) / 1_000) + 1);
}

const refusedAt = async (): Promise<Record<string, number>> => {
  return (
    (await monitor<{ refused_connections?: Record<string, number> }>(world!.member("ISTHMUS"), "varz"))
      .refused_connections ?? {}
  );
};

describeUnless(whyNoIsthmus(), "Isthmus with connection_rate", () => {
  const start = async (): Promise<void> => {
    world = await World.start({
      clusters: [
        {
          name: "ISTHMUS",
          kind: "isthmus",
          gateways: [],
          leafnodes: { connection_rate: RATE },
          websocket: { no_tls: true, connection_rate: RATE },
          top: { connection_rate: RATE },
        },
      ],
      links: [],
    });
  };

  test.each(["client", "leaf"] as const)(
    "connections over the limit at the %s listener are rejected, logged and counted",
    async (kind) => {
      await start();
      const member = world!.member("ISTHMUS");
      const port = kind === "client" ? member.ports.client : member.ports.leaf!;
      const begun = performance.now();
      const links = await Promise.all(Array.from({ length: FLOOD }, () => RawLink.dial(port)));
      await until("everybody was told something", () => links.every(({ text }) => text !== ""));
      const taken = links.filter(({ text }) => text.startsWith("INFO "));
      const away = links.filter(({ text }) => text.startsWith("-ERR 'Connection throttling is active."));
      expect(taken.length + away.length).toBe(FLOOD);
      expect(taken.length).toBeGreaterThanOrEqual(RATE);
      expect(taken.length).toBeLessThanOrEqual(admittedMax(begun));
      expect(await refusedAt()).toEqual({ [kind]: away.length });
      await until("who was sent away is cut", () => away.every(({ closed }) => closed));
      expect(taken.every(({ closed }) => closed)).toBe(false);
      await eventually(
        () => expect(member.log).toMatch(new RegExp(`Rejected \\d+ ${kind} connections`)),
        10_000,
      );
      const metrics = await metricsAt(member);
      expect(metrics).toContain(`isthmus_connections_refused_total{listener="${kind}"} ${away.length}\n`);
      for (const link of links) link.close();
    },
  );

  test("a WebSocket connection over the limit gets status 429", async () => {
    await start();
    const { url } = {
      url: world!.wiring.urlsOf({ from: "ISTHMUS", to: "ISTHMUS", scheme: "ws" })[0]!.replace("ws:", "http:"),
    };
    const begun = performance.now();
    const answers = await Promise.all(Array.from({ length: FLOOD }, () => fetch(url)));
    const away = answers.filter(({ status }) => status === 429);
    expect(away.length).toBeGreaterThanOrEqual(FLOOD - admittedMax(begun));
    expect(await refusedAt()).toEqual({ websocket: away.length });
  });

  test("connected clients are not affected, and a reload without the limit accepts all again", async () => {
    await start();
    const member = world!.member("ISTHMUS");
    const { link } = await connectRaw(member.ports.client);
    const flood = await Promise.all(Array.from({ length: FLOOD }, () => RawLink.dial(member.ports.client)));
    await link.barrier();
    await eventually(async () => expect((await refusedAt())["client"] ?? 0).toBeGreaterThan(0));
    await member.reload(({ connection_rate: _, ...config }) => config);
    const after = await Promise.all(Array.from({ length: FLOOD }, () => connectRaw(member.ports.client)));
    await link.barrier();
    for (const { link: each } of after) each.close();
    for (const each of flood) each.close();
  });
});
