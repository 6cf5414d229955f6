// The status names the real cause of common mistakes in a gateway block. West is a cluster of two
// nats-servers with TLS. Only the first is listed in east, and only its certificate is for the listed host
// name.

import { afterAll, expect, setDefaultTimeout, test } from "bun:test";
import type { RegionProblem } from "../../../src/monitoring/api/shapes/statusz.ts";
import { findingsOf } from "../../../src/monitoring/api/status.ts";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { type JsonObject, type Member, whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { statusAt } from "../../lab/monitoring/commands.ts";
import { loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { useWorld } from "../../lab/topology/sides.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const world = useWorld("all");
const authorization = { user: "gateway", password: "right" };
const DEPLOYMENTS = ["box", "tunnel"] as const;
let serial = 0;

/** Starts west. Returns its first server, its URL, and a tls block for east. `timeout` is the time in seconds
 *  for which west waits for a TLS handshake. */
async function startWest(timeout = 5): Promise<{ first: Member; url: string; tls: JsonObject }> {
  const authority = new Authority(world.dir, `ca-${++serial}`);
  const [listen, route] = [loopback(), loopback()];
  const start = (host: string, listen: string, cluster: JsonObject) =>
    world.run(`west-${++serial}`, "2.15", {
      cluster: { name: "west", ...cluster },
      gateway: {
        name: "west",
        listen,
        authorization,
        tls: { ...authority.tls(host, { names: `DNS:${host}` }), timeout },
      },
    });
  const first = await start("localhost", listen, { listen: route });
  await start("second.invalid", loopback(), { listen: loopback(), routes: [`nats://${route}`] });
  await eventually(() => expect(first.log).toMatch(/Route connection created/), 20_000);
  return { first, url: `nats://${listen.replace("127.0.0.1", "localhost")}`, tls: authority.tls("east") };
}

/** Starts east and returns its Isthmus server, whose gateway block gets the additional `keys`. */
async function startEast(deployment: "box" | "tunnel", url: string, keys: JsonObject): Promise<Member> {
  const [listen, server, tunnelPort] = [loopback(), loopback(), loopback()];
  const gateway = { name: "east", listen, advertise: listen, authorization, ...keys };
  const west = { name: "west", urls: [url] };
  if (deployment === "box")
    return world.run(`box-${++serial}`, "isthmus", { gateway: { ...gateway, gateways: [west] } });
  const toTunnel = { name: "west", url: `nats://${tunnelPort.replace("127.0.0.1", "localhost")}` };
  await world.run(`east-${++serial}`, "2.15", {
    gateway: { ...gateway, listen: server, gateways: [toTunnel] },
  });
  const tunnel = { urls: [`nats://${server}`], system_account: "$SYS" };
  const gateways = [{ ...west, tunnel_port: Number(tunnelPort.split(":")[1]) }];
  return world.run(`tunnel-${++serial}`, "isthmus", {
    listen: undefined,
    gateway: { ...gateway, tunnel, gateways },
  });
}

/** Expects that the status now has an entry with this reason, and returns it. */
async function expectEntry(server: Member, reason: RegExp): Promise<RegionProblem> {
  const entries = findingsOf(await statusAt(server));
  expect(entries).toContainEqual(expect.objectContaining({ reason: expect.stringMatching(reason) }));
  return entries.find((entry) => reason.test(entry.reason))!;
}

describeUnless(whyNoIsthmus() ?? whyNoCertificates() ?? whyAbsent("2.15"), "the status", () => {
  afterAll(() => Promise.all(world.members().map((member) => member.kill())));

  test.concurrent.each([...DEPLOYMENTS])(
    "of a %s reports a refused server until its URL is listed",
    async (deployment) => {
      const { url, tls } = await startWest();
      const east = await startEast(deployment, url, {
        tls: { ...tls, verify_cert_and_check_known_urls: true },
      });
      const refusal = /certificate matches no configured URL/;
      expect(await eventually(() => expectEntry(east, refusal), 20_000)).toMatchObject({
        kind: "server down",
        about: "a server of west",
        reason: expect.not.stringMatching(/localhost|second\.invalid/),
        remedy: expect.stringContaining("urls in gateway.gateways"),
      });
      await east.reload((old) =>
        JSON.parse(JSON.stringify(old).replace(`"${url}"`, `"${url}","nats://second.invalid:7222"`)),
      );
      await eventually(
        async () => expect(JSON.stringify(findingsOf(await statusAt(east)))).not.toMatch(refusal),
        20_000,
      );
    },
  );

  test.concurrent.each([...DEPLOYMENTS])(
    "of a %s blames a wrong password, not the certificate at a learned URL",
    async (deployment) => {
      const { first, url, tls } = await startWest();
      const east = await startEast(deployment, url, {
        tls,
        authorization: { ...authorization, password: "wrong" },
      });
      await eventually(() => expectEntry(east, /Authorization Violation/), 20_000);
      // The URLs are dialed in random order, so it takes several rounds for the learned URL to come last.
      await eventually(
        () => expect(first.log.split("authentication error").length).toBeGreaterThan(8),
        40_000,
      );
      expect(east.log).not.toMatch(/Error connecting to gateway.*altnames/);
      expect(await expectEntry(east, /Authorization Violation/)).toMatchObject({
        code: "Authentication Failure",
      });
    },
  );

  test.concurrent.each(
    DEPLOYMENTS.flatMap(
      (deployment) =>
        [
          [deployment, 0.5],
          [deployment, 30],
        ] as const,
    ),
  )(
    "of a %s without TLS suggests TLS if the peer waits %p s for a handshake",
    async (deployment, timeout) => {
      const east = await startEast(deployment, (await startWest(timeout)).url, {});
      expect(await eventually(() => expectEntry(east, /may require TLS/), 20_000)).toMatchObject({
        kind: "region down",
        remedy: expect.stringContaining("gateway.tls"),
      });
    },
  );
});
