// Full resolvers in two regions synchronize their accounts over the system account: a server and a
// nats-server, in both roles.

import { afterAll, afterEach, beforeAll, describe, setDefaultTimeout, test } from "bun:test";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { credsAuthenticator, type NatsConnection } from "@nats-io/transport-node";
import type { Kind } from "../../lab/member.ts";
import { Operator } from "../../lab/operator.ts";
import { guardProcesses } from "../../lab/process.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import type { World } from "../../lab/topology/world.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

let dir: string;
let operator: Operator;
let world: World | undefined;
beforeAll(async () => {
  dir = mkdtempSync(join(tmpdir(), "isthmus-resolvers-"));
  operator = await Operator.create(dir);
});
afterEach(async () => {
  await world?.close();
  world = undefined;
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));

describe.each<[Kind, Kind]>([
  ["isthmus", "2.15"],
  ["2.15", "isthmus"],
  ["isthmus", "isthmus"],
])("%s and %s", (east, west) => {
  const start = async (more: object = {}): Promise<{ east: string; west: string }> => {
    const dirs = { east: mkdtempSync(join(dir, "east-")), west: mkdtempSync(join(dir, "west-")) };
    world = await meshRegions(
      { name: "EAST", kind: east, top: operator.keptIn(dirs.east, { ...more }) },
      { name: "WEST", kind: west, top: operator.keptIn(dirs.west, { ...more }) },
    );
    return dirs;
  };
  const comes = async (cluster: string, account = operator.system): Promise<NatsConnection> => {
    const credentials = await operator.credentials(account, "x");
    const authenticator = credsAuthenticator(new TextEncoder().encode(credentials));
    return await world!.client(cluster, { more: { reconnect: false, authenticator } });
  };

  test("an account pushed to one is stored by the other, and its users can log in there", async () => {
    const dirs = await start();
    const red = await operator.account("RED");
    const admin = await comes("EAST");
    await allReach(admin, await comes("WEST"));
    await admin.request("$SYS.REQ.CLAIMS.UPDATE", red.jwt, { timeout: 3_000 });
    await until("the other has the account", () => existsSync(join(dirs.west, `${red.id}.jwt`)));
    await (await comes("WEST", red)).flush();
  });

  test("an account that one has missed is requested from the other when a user logs in", async () => {
    const dirs = await start({ interval: "1m" });
    const member = world!.member("WEST");
    await member.stop();
    const red = await operator.account("RED");
    const admin = await comes("EAST");
    await admin.request("$SYS.REQ.CLAIMS.UPDATE", red.jwt, { timeout: 3_000 });
    await until("the first has the account", () => existsSync(join(dirs.east, `${red.id}.jwt`)));
    await member.start();
    await world!.meshed();
    await allReach(admin, await comes("WEST"));
    // The regular synchronization takes a minute, but a login with an unknown account triggers a lookup.
    await (await comes("WEST", red)).flush();
    await until("the other has it too", () => existsSync(join(dirs.west, `${red.id}.jwt`)));
  });
});
