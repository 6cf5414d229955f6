// Full resolvers in two regions synchronize their accounts over the system account: a server and a
// nats-server, in both roles.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { createHash } from "node:crypto";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { credsAuthenticator, type NatsConnection } from "@nats-io/transport-node";
import { describeKind, type Kind } from "../../lab/member.ts";
import { Operator } from "../../lab/operator.ts";
import { guardProcesses } from "../../lab/process.ts";
import { OLD_LINES } from "../../lab/tools/nats-server.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { rejectionOf, until } from "../../lab/wait.ts";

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

async function startRegions(
  east: Kind,
  west: Kind,
  more: object = {},
): Promise<{ east: string; west: string }> {
  const dirs = { east: mkdtempSync(join(dir, "east-")), west: mkdtempSync(join(dir, "west-")) };
  world = await meshRegions(
    { name: "EAST", kind: east, top: operator.keptIn(dirs.east, { ...more }) },
    { name: "WEST", kind: west, top: operator.keptIn(dirs.west, { ...more }) },
  );
  return dirs;
}

async function comes(cluster: string, account = operator.system): Promise<NatsConnection> {
  const credentials = await operator.credentials(account, "x");
  const authenticator = credsAuthenticator(new TextEncoder().encode(credentials));
  return await world!.client(cluster, { more: { reconnect: false, authenticator } });
}

describe.each<[Kind, Kind]>([
  ["isthmus", "2.15"],
  ["2.15", "isthmus"],
  ["isthmus", "isthmus"],
])("%s and %s", (east, west) => {
  const start = (more: object = {}) => startRegions(east, west, more);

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

const DELETING = { allow_delete: true, interval: "1s", timeout: "500ms" };

/** The content of each file in a resolver's directory. */
const filesIn = (path: string): Record<string, string> =>
  Object.fromEntries(readdirSync(path).map((name) => [name, readFileSync(join(path, name), "utf8")]));

async function asked(cluster: string, what: string, payload: string | Uint8Array): Promise<string> {
  const admin = await comes(cluster);
  return (await admin.request(`$SYS.REQ.CLAIMS.${what}`, payload, { timeout: 10_000 })).string();
}

// With a nats-server in east, these tests show that nats-server behaves as they expect.
for (const east of ["isthmus", "2.15"] as const) {
  describeWith(
    `a deletion between ${describeKind(east)} in east and a nats-server in west`,
    [east, "2.15"],
    () => {
      test.each([
        ["EAST", "WEST"],
        ["WEST", "EAST"],
      ])("reaches %s, which was offline, and the account does not return", async (offline, online) => {
        const dirs = await startRegions(east, "2.15", DELETING);
        const { system } = operator;
        const red = await operator.account("RED");
        await asked("EAST", "UPDATE", red.jwt);
        const all = (has: (files: Record<string, string>) => boolean) => () =>
          Object.values(dirs).map(filesIn).every(has);
        await until(
          "both have the account",
          all((files) => files[`${red.id}.jwt`] === red.jwt),
        );
        await world!.member(offline).stop();
        const request = operator.deletion(red.id);
        expect(await asked(online, "DELETE", request)).toContain("deleted 1 accounts");

        // The user logs in while the only server that knows of the deletion is down.
        await world!.member(online).kill();
        await world!.member(offline).start();
        const user = await comes(offline, red);
        await world!.member(online).start();
        await until("the user is disconnected", () => user.isClosed());
        expect(String(await user.closed())).toMatch(/account authentication expired/i);
        // The file is removed only when the pack has ended and the tombstone is on the disk.
        await until(
          "neither has the JWT",
          all((each) => each[`${red.id}.jwt`] === undefined),
        );
        const files = { [`${system.id}.jwt`]: system.jwt, [`${red.id}.jwt.deleted`]: request };
        expect(Object.values(dirs).map(filesIn)).toEqual([files, files]);
        for (const cluster of [offline, online]) {
          expect(await rejectionOf(comes(cluster, red))).toMatch(/Authorization Violation/);
        }

        // From here on, only east can answer.
        await world!.member("WEST").stop();
        expect(await asked("EAST", "UPDATE", red.jwt)).toContain("jwt was deleted, it must be re-issued");
        expect(await asked("EAST", "PACK", createHash("sha256").update(system.jwt).digest())).toBe("");
        const later = await until("a JWT is issued after the deletion", async () => {
          const renewed = await operator.renew(red, {});
          return (await asked("EAST", "UPDATE", renewed.jwt)).includes("jwt updated") && renewed;
        });
        await world!.member("WEST").start();
        await until(
          "both have the new JWT",
          all((each) => each[`${red.id}.jwt`] === later.jwt),
        );
        const recreated = { ...files, [`${red.id}.jwt`]: later.jwt };
        expect(Object.values(dirs).map(filesIn)).toEqual([recreated, recreated]);
        for (const cluster of [offline, online]) await (await comes(cluster, red)).flush();
      });
    },
  );
}

for (const old of OLD_LINES) {
  describeWith(`a deletion beside ${describeKind(old)}, which knows no tombstones`, ["isthmus", old], () => {
    test("is not undone by that server, and other accounts are still synchronized", async () => {
      const dirs = await startRegions("isthmus", old, DELETING);
      // A pack is sorted, so the lines of the deleted account precede those of the others.
      const accounts = await Promise.all(["A", "B", "C"].map((name) => operator.account(name)));
      const [red, ofEast, ofWest] = accounts.sort((a, b) => (a.id < b.id ? -1 : 1));
      await world!.member("WEST").stop();
      for (const { id, jwt } of [red!, ofWest!]) writeFileSync(join(dirs.west, `${id}.jwt`), jwt);
      for (const { jwt } of [red!, ofEast!]) await asked("EAST", "UPDATE", jwt);
      await asked("EAST", "DELETE", operator.deletion(red!.id));
      await world!.member("WEST").start();
      await until("east has west's account", () => existsSync(join(dirs.east, `${ofWest!.id}.jwt`)));
      await until("west has east's account", () => existsSync(join(dirs.west, `${ofEast!.id}.jwt`)));
      expect(await rejectionOf(comes("EAST", red))).toMatch(/Authorization Violation/);
      expect(existsSync(join(dirs.east, `${red!.id}.jwt`))).toBe(false);
    });
  });
}
