// The problems of tunnels, each provoked and then cured. East has three tunnels for its one nats-server, so
// at least one of them is idle.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { RegionProblem } from "../../../src/monitoring/api/shapes/statusz.ts";
import { findingsOf } from "../../../src/monitoring/api/status.ts";
import { whyNoCertificates } from "../../lab/certificates.ts";
import { type JsonObject, type Member, whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { commandAt, expectNoProblem, expectProblem, statusAt } from "../../lab/monitoring/commands.ts";
import { metricsAt } from "../../lab/monitoring/endpoints.ts";
import { freePort, freePorts, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { firedAlerts, isLossAlert, PROMTOOL, type Scrapes } from "../../lab/tools/promtool.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(120_000);
guardProcesses();

const WAIT_MILLIS = 40_000;

let cluster: SuperCluster;
let east: Member[];
let west: Member;
/** The metrics of the tunnels in each situation, for the test of the alerts. */
const scrapes = new Map<string, Scrapes>();

/** Waits until the tunnels have this problem and no other. */
async function scrape(situation: string, members: readonly Member[], kind?: string): Promise<void> {
  const texts = await eventually(async () => {
    const texts = await Promise.all(members.map(async (each) => [each.name, await metricsAt(each)] as const));
    const kinds = texts.flatMap(([, text]) => [...text.matchAll(/^isthmus_problems.*kind="(.*?)"/gm)]);
    expect([...new Set(kinds.map(([, name]) => name))]).toEqual(kind === undefined ? [] : [kind]);
    return texts;
  }, WAIT_MILLIS);
  scrapes.set(situation, Object.fromEntries(texts));
}

async function expectListed(member: Member, fields: Partial<RegionProblem>): Promise<void> {
  expect(findingsOf(await statusAt(member))).toContainEqual(expect.objectContaining(fields));
}

function gatewayOf({ config }: Member): JsonObject {
  return config["gateway"] as JsonObject;
}

/** Returns the configuration with other keys in its gateway block. */
function withGateway(keys: object): (config: JsonObject) => JsonObject {
  return (config) => ({ ...config, gateway: { ...(config["gateway"] as JsonObject), ...keys } });
}

describeUnless(whyAbsent("2.15") ?? whyNoIsthmus() ?? whyNoCertificates(), "problems of tunnels", () => {
  beforeAll(async () => {
    cluster = await SuperCluster.up({ tunnels: (region) => (region === "east" ? 3 : 1), isSecure: true });
    east = cluster.tunnels("east");
    west = cluster.tunnels("west")[0]!;
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  test("a healthy super-cluster has none, also at an idle tunnel", async () => {
    const idle = await eventually(async () => {
      const links = await Promise.all(east.map(async (each) => (await statusAt(each)).regions[1]!.link));
      expect(links).not.toContain("down");
      expect(links).toContain("idle");
      return east[links.indexOf("idle")]!;
    });
    // The tunnels of a region learn of each other one by one.
    await eventually(async () => {
      const { code, out } = await commandAt(idle, "status");
      expect(out).toContain("east: tunnels: gw-1.east, gw-2.east, gw-3.east");
      expect(code, out).toBe(0);
      expect((await commandAt(idle, "status", "--server", idle.name)).out).toContain(
        "used by no nats-server",
      );
    }, WAIT_MILLIS);
    expect((await commandAt(idle, "healthcheck", "--ready")).code).toBe(0);
    await scrape("healthy", cluster.tunnels());
  });

  test("a cluster that is down is a problem at its tunnel, and its region at the others", async () => {
    const [server] = cluster.servers("west") as [Member];
    await cluster.linked();
    await server.stop();
    const down = await eventually(() => expectProblem(west, "cluster down"));
    expect(down).toMatchObject({ critical: true, reason: expect.stringContaining("gateway.tunnel.urls") });
    await eventually(
      () => expectListed(east[0]!, { kind: "region down", about: "west", critical: true }),
      40_000,
    );
    expect((await commandAt(west, "healthcheck", "--ready", "--timeout", "0.5")).code).toBe(1);
    await scrape("cluster down", [west], "cluster down");
    await server.start();
    await eventually(() => expectNoProblem([west], "cluster down"), 40_000);
  });

  test("a login that the other region refuses is named", async () => {
    const { authorization } = gatewayOf(west);
    await cluster.linked();
    await west.reload(withGateway({ authorization: { user: "gateway", password: "another" } }));
    await eventually(
      () => expectListed(east[0]!, { kind: "region down", code: "Authentication Failure" }),
      40_000,
    );
    await west.reload(withGateway({ authorization }));
    await cluster.linked();
    await eventually(() => expectNoProblem([west, ...east], "region down"), 40_000);
  });

  test("a region without an entry is listed until it has one", async () => {
    const ports = freePorts();
    const { tls, authorization } = gatewayOf(cluster.servers("west")[0]!);
    const gateways = [{ name: "west", urls: [`nats://${loopback(west.ports.gateway)}`] }];
    const gateway = {
      name: "north",
      listen: loopback(ports.gateway),
      tls: tls!,
      authorization: authorization!,
      gateways,
    };
    await cluster.world.run("north-1", "2.15", { gateway }, ports);
    await eventually(() => expectListed(west, { kind: "region without entry", about: "north" }));
    await scrape("unlisted", [west], "region without entry");
    const entry = { name: "north", urls: [`nats://${loopback(ports.gateway)}`], tunnel_port: freePort() };
    await west.reload(withGateway({ gateways: [...(gatewayOf(west)["gateways"] as JsonObject[]), entry] }));
    await eventually(async () => {
      const { regions, problems } = await statusAt(west);
      expect(regions).toContainEqual(expect.objectContaining({ name: "north", link: "up" }));
      expect(problems.filter(({ region, about }) => region === "west" && about === "north")).toEqual([]);
    });
  });

  describeUnless(PROMTOOL === undefined ? "promtool is missing" : undefined, "in Prometheus", () => {
    test.each([
      ["healthy", []],
      ["unlisted", ["warning IsthmusProblem west"]],
      ["cluster down", ["critical IsthmusOutage west"]],
    ])("%s raises %j", async (situation, alerts) => {
      const fired = await firedAlerts(scrapes.get(situation)!);
      // East may have reported the same. The restart of its only nats-server was a loss for west's tunnel.
      const isOfSituation = (alert: string) => alert.endsWith("west") && !isLossAlert(alert);
      expect(fired.filter((alert) => alerts.length === 0 || isOfSituation(alert))).toEqual(alerts);
    });
  });
});
