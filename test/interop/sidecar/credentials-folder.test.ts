// A pair in east and one sidecar in west, beside clusters with an operator. Their accounts are the files of a
// folder. Messages of one account flow through all tests, and none may be lost.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { credsAuthenticator } from "@nats-io/transport-node";
import type { Leafz } from "../../../src/monitoring/api/shapes/leafz.ts";
import type { Problem } from "../../../src/monitoring/api/shapes/servers.ts";
import { isthmus } from "../../lab/admin.ts";
import type { JsonObject } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { type AccountKeys, Operator, type UserOptions } from "../../lab/operator.ts";
import { guardProcesses } from "../../lab/process.ts";
import { regionAt } from "../../lab/scenarios/pair/pair.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { underTraffic } from "../../lab/traffic/flow.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const PAIR = ["east/1", "east/2"];
const SIDECARS = [...PAIR, "west/1"];
const WITHIN_MILLIS = 20_000;
/** Longer than a standby must be better before it takes over. */
const ELECTION_MILLIS = 2_000;

const dir = mkdtempSync(join(tmpdir(), "isthmus-folder-"));
const pathOf = (server: string, rest: string): string => join(dir, server.replace("/", "-") + rest);
const fileOf = (server: string, account: string): string => pathOf(server, `/${account}.creds`);
let world: World;
let operator: Operator;
let main: AccountKeys;
let added: AccountKeys;

async function give(server: string, account: AccountKeys, options: UserOptions = {}): Promise<void> {
  writeFileSync(fileOf(server, account.name), await operator.credentials(account, "sidecar", options));
}

async function clientOf(cluster: string, account: AccountKeys) {
  const authenticator = credsAuthenticator(Buffer.from(await operator.credentials(account, "client")));
  return world.client(cluster, { more: { authenticator } });
}

async function remoteOf(server: string, account: string) {
  const { remotes } = await monitor<Leafz>(world.member(server), "leafz");
  return remotes.find((remote) => remote.account === account);
}

async function hasState(server: string, account: string, state: string | undefined): Promise<void> {
  await eventually(
    async () => expect((await remoteOf(server, account))?.state as unknown).toBe(state),
    WITHIN_MILLIS,
  );
}

async function problemsAt(server: string): Promise<string[]> {
  const answer = await fetch(`${world.member(server).monitorUrl}/healthz?details=1`);
  const { problems = [] } = (await answer.json()) as { problems?: Problem[] };
  return problems
    .filter(({ kind }) => kind.startsWith("credentials"))
    .map((one) => `${one.account}: ${one.kind}`);
}

const hasProblems = (server: string, ...wanted: string[]) =>
  eventually(async () => expect(await problemsAt(server)).toEqual(wanted), WITHIN_MILLIS);

async function roles(): Promise<{ active: string; standby: string }> {
  const find = async () => {
    const { active, servers } = await regionAt(world.member(PAIR[0]!));
    const standby = servers.find(({ role }) => role === "standby")?.name;
    return active !== "" && standby !== undefined && { active, standby };
  };
  return until("east has an active server and a standby", find, WITHIN_MILLIS);
}

/** Expects that each message of the main account arrives once. Returns what the sidecars logged meanwhile. */
async function losesNothing(change: () => Promise<unknown>, { failsOver = false } = {}): Promise<string> {
  const [east, west] = [await clientOf("EAST", main), await clientOf("WEST", main)];
  let logs: (() => string)[] = [];
  const logged = (): Promise<unknown> => {
    logs = SIDECARS.map((name) => world.member(name).logFromNow());
    return change();
  };
  for (const each of await underTraffic([[east, west]], logged, { withinMillis: WITHIN_MILLIS }))
    expect(each).toMatchObject(failsOver ? { duplicated: 0 } : { lost: 0, duplicated: 0 });
  return logs.map((read) => read()).join("");
}

const INTERRUPTION = /is active|Gateway connection closed|closed.*"MAIN"|Reload/i;

/** Gives a cluster the JWT of an account, as `nsc push` does. */
async function push(cluster: string, account: AccountKeys): Promise<void> {
  const admin = await clientOf(cluster, operator.system);
  await admin.request("$SYS.REQ.CLAIMS.UPDATE", account.jwt, { timeout: 5_000 });
}

describeWith("sidecars with a folder of credentials", ["2.15"], () => {
  beforeAll(async () => {
    operator = await Operator.create(dir);
    main = await operator.account("MAIN");
    const { resolver_preload } = operator.config();
    const topOf = (name: string) => ({ ...operator.keptIn(join(dir, name)), resolver_preload }) as JsonObject;
    for (const name of SIDECARS) mkdirSync(pathOf(name, "/"));
    // West begins with an empty folder.
    for (const name of PAIR) await give(name, main);
    // Member writes the file as JSON, which omits a key without a value.
    const noAccounts = { accounts: undefined, system_account: undefined } as unknown as JsonObject;
    world = await World.start({
      clusters: [
        ...["EAST", "WEST"].map((name) => ({ name, kind: "2.15" as const, top: topOf(name) })),
        ...SIDECARS.map((name) => ({
          name,
          kind: "isthmus" as const,
          gateways: ["east", "west"],
          top: { ...noAccounts, admin: pathOf(name, ".sock") },
        })),
      ],
      links: SIDECARS.map((from) => ({
        from,
        to: PAIR.includes(from) ? "EAST" : "WEST",
        remote: { credentials: pathOf(from, "/") },
      })),
    });
    await give("west/1", main);
    await hasState((await roles()).standby, "MAIN", "standby");
  });
  afterAll(async () => {
    for (const name of SIDECARS) await world?.member(name).kill();
    await world?.close();
    rmSync(dir, { recursive: true, force: true });
  });

  test("a new account interrupts nothing, although the standby has it long before the active server", async () => {
    const { active, standby } = await roles();
    added = await operator.account("ADDED");
    const configuration = join(world.dir, `${active.replace("/", "-")}.yaml`);
    const text = await Bun.file(configuration).text();
    const log = await losesNothing(async () => {
      await Bun.write(configuration, text.slice(0, 100));
      for (const cluster of ["EAST", "WEST"]) await push(cluster, added);
      await give(standby, added);
      // The cluster refuses this user for some seconds.
      const notBefore = Math.floor(Date.now() / 1_000) + 6;
      await give(active, added, { notBefore });
      await hasState(standby, "ADDED", "standby");
      await hasState(active, "ADDED", "connected");
      await give("west/1", added);
      await hasState("west/1", "ADDED", "connected");
    });
    await Bun.write(configuration, text);
    expect(log).toContain("Authorization Violation");
    expect(log).not.toMatch(INTERRUPTION);
    const [east, west] = [await clientOf("EAST", added), await clientOf("WEST", added)];
    await reaches(east, west);
    await reaches(west, east);
  });

  test("nothing is interrupted if the active server and the other region get an account first, or when it is removed", async () => {
    const { active, standby } = await roles();
    const brief = await operator.account("BRIEF");
    const log = await losesNothing(async () => {
      for (const cluster of ["EAST", "WEST"]) await push(cluster, brief);
      const [east, west] = [await clientOf("EAST", brief), await clientOf("WEST", brief)];
      for (const name of ["west/1", active]) await give(name, brief);
      for (const name of ["west/1", active]) await hasState(name, "BRIEF", "connected");
      await reaches(east, west);
      await reaches(west, east);
      await give(standby, brief);
      await hasState(standby, "BRIEF", "standby");
      rmSync(fileOf(active, "BRIEF"));
      await hasState(active, "BRIEF", undefined);
      await Bun.sleep(ELECTION_MILLIS);
      expect(
        (await monitor<Leafz>(world.member("EAST"), "leafz")).leafs.filter(
          ({ account }) => account === brief.id,
        ),
      ).toHaveLength(1);
      for (const name of [standby, "west/1"]) rmSync(fileOf(name, "BRIEF"));
    });
    expect(log).not.toMatch(INTERRUPTION);
  });

  test("a bad file is listed, and renewed credentials wait while the old ones are valid", async () => {
    const { active, standby } = await roles();
    const log = await losesNothing(async () => {
      writeFileSync(fileOf(active, "MAIN"), "-----BEGIN NATS USER JWT-----\n");
      writeFileSync(fileOf(active, "COPY"), await operator.credentials(added, "copy"));
      await hasProblems(active, "COPY: credentials unusable", "MAIN: credentials unusable");
      rmSync(fileOf(active, "COPY"));
      await give(active, main, { expires: Math.floor(Date.now() / 1_000) + 3_600 });
      await hasProblems(active, "MAIN: credentials expire");
    });
    expect(log).not.toMatch(INTERRUPTION);
    expect(await problemsAt(standby)).toEqual([]);
  });

  test("renewed credentials are in use before the old ones expire, after a single yield", async () => {
    const { active, standby } = await roles();
    const expires = Math.floor(Date.now() / 1_000) + 50;
    await give(standby, main, { expires });
    await hasProblems(standby, "MAIN: credentials expire");
    await hasState(standby, "MAIN", "standby");
    const yields = async () => (await isthmus("yield", "--admin", pathOf(active, ".sock"))).code === 0;
    await until("east yields", yields, WITHIN_MILLIS);
    await hasState(active, "MAIN", "standby");
    // The revocation below covers every user that was issued in its second.
    await until("the next second begins", () => Date.now() / 1_000 >= expires - 49);
    const renew = async (): Promise<void> => {
      for (const name of PAIR) await give(name, main);
      await hasState(standby, "MAIN", "standby");
      for (const name of PAIR) await hasProblems(name);
    };
    const log = await losesNothing(renew, { failsOver: true });
    expect(log.match(/is active, no longer/g)).toHaveLength(2);
    // The cluster closes every connection whose user was issued before the renewal.
    const old = await operator.renew(main, { revocations: { "*": expires - 50 } });
    expect(await losesNothing(() => push("EAST", old).then(() => Bun.sleep(500)))).not.toMatch(INTERRUPTION);
  });

  test("a revoked account does not block a rolling reload", async () => {
    await push("EAST", await operator.renew(added, { revocations: { "*": Math.ceil(Date.now() / 1_000) } }));
    for (const name of PAIR) await hasState(name, "ADDED", "waiting");
    await roles();
    await losesNothing(async () => {
      for (const name of PAIR)
        for (const words of [["reload"], ["healthcheck", "--ready", "--timeout", "30"]])
          expect(await isthmus(...words, "--admin", pathOf(name, ".sock"))).toMatchObject({
            code: 0,
            err: "",
          });
    });
  });
});
