// The link between two servers breaks and comes back: clients notice only that messages come later.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { seededId } from "../../lab/seed.ts";
import { testUnless } from "../../lab/skip.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import type { World } from "../../lab/topology/world.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { losesNothing } from "../../lab/traffic/outage.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const NAMES = ["EAST", "WEST"] as const;

let regions: World | undefined;
afterEach(async () => {
  await regions?.close();
  regions = undefined;
});

async function linked(
  gatewayOf: (name: string) => object = () => ({ link: { resume: true } }),
): Promise<World> {
  regions = await meshRegions(
    ...NAMES.map(
      (name) => ({ name, kind: "isthmus", tapped: true, gateway: { ...gatewayOf(name) } }) as const,
    ),
  );
  return regions;
}

async function carriesAll(all: World): Promise<void> {
  const [east, west] = await Promise.all(NAMES.map((name) => all.client(name)));
  await losesNothing(
    [east!, west!],
    NAMES.map((name) => all.tap(name)),
  );
}

testUnless(whyNoCertificates(), "no message is lost with TLS and compression", async () => {
  const dir = mkdtempSync(join(tmpdir(), "isthmus-away-"));
  try {
    const authority = new Authority(dir, "authority");
    await carriesAll(await linked((name) => ({ tls: authority.tls(name), link: { compression: 3 } })));
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
});

test("almost no interest is sent again after an outage, although the regions have 50,000 subscriptions", async () => {
  const all = await linked();
  const [near, far] = await Promise.all(NAMES.map((name) => all.client(name)));
  for (let i = 0; i < 50_000; i++) far!.subscribe(seededId(), { callback: () => {} });
  await far!.flush();
  await reaches(near!, far!);
  const told = all.tap("WEST").bytes("back");
  expect(told).toBeGreaterThan(500_000);
  for (const name of NAMES) all.tap(name).sever();
  await eventually(async () => expect((await remoteOf(all)).state).not.toBe("connected"));
  for (const name of NAMES) all.tap(name).restore();
  await eventually(async () => expect((await remoteOf(all)).resumptions).toBe(1));
  await reaches(near!, far!);
  expect(all.tap("WEST").bytes("back") - told).toBeLessThan(20_000);
});

async function remoteOf(all: World): Promise<{ state: string; resumptions?: number }> {
  const { outbound_gateways: remotes } = await monitor<{
    outbound_gateways: Record<string, { state: string; resumptions?: number }>;
  }>(all.member("EAST"), "gatewayz");
  return remotes["WEST"]!;
}
