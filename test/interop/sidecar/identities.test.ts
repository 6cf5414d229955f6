// Logins that belong to another account than their name says. A pair in east and one sidecar in west have the
// same operator. North has nats-server's gateways and passwords, so it compares nothing.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { credsAuthenticator, type NatsConnection } from "@nats-io/transport-node";
import type { Leafz } from "../../../src/monitoring/api/shapes/leafz.ts";
import type { Problem } from "../../../src/monitoring/api/shapes/servers.ts";
import { isthmus } from "../../lab/admin.ts";
import type { JsonObject } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { type AccountKeys, Operator } from "../../lab/operator.ts";
import { guardProcesses } from "../../lab/process.ts";
import { regionAt } from "../../lab/scenarios/pair/pair.ts";
import { withGateways } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { underTraffic } from "../../lab/traffic/flow.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

const PAIR = ["east/1", "east/2"];
const SIDECARS = [...PAIR, "west/1"];
const WITHIN_MILLIS = 30_000;

const dir = mkdtempSync(join(tmpdir(), "isthmus-identities-"));
const pathOf = (server: string, rest: string): string => join(dir, server.replace("/", "-") + rest);
const fileOf = (server: string, name: string): string => pathOf(server, `/${name}.creds`);
let world: World;
let operator: Operator;
const accounts = {} as Record<"MAIN" | "SHOP" | "LATE" | "ALONE" | "OTHER", AccountKeys>;
type Name = keyof typeof accounts;

/** Writes the file `name`.creds with a user of `owner`. */
async function give(server: string, name: Name, owner = name): Promise<void> {
  writeFileSync(fileOf(server, name), await operator.credentials(accounts[owner], "sidecar"));
}

async function clientOf(cluster: string, name: Name): Promise<NatsConnection> {
  const authenticator = credsAuthenticator(Buffer.from(await operator.credentials(accounts[name], "client")));
  return world.client(cluster, { more: { authenticator } });
}

async function reasonOf(server: string, kind: string, account: Name): Promise<string | undefined> {
  const answer = await fetch(`${world.member(server).monitorUrl}/healthz?details=1`);
  const { problems = [] } = (await answer.json()) as { problems?: Problem[] };
  return problems.find((each) => each.kind === kind && each.account === account)?.reason;
}

function problemAt(server: string, kind: string, account: Name, text = ""): Promise<string> {
  return eventually(async () => {
    const reason = await reasonOf(server, kind, account);
    expect(reason, `"${kind}" for ${account} at ${server}`).toBeTruthy();
    expect(reason).toContain(text);
    return reason!;
  }, WITHIN_MILLIS);
}

async function hasState(server: string, account: Name, state: string | undefined): Promise<void> {
  await eventually(async () => {
    const { remotes } = await monitor<Leafz>(world.member(server), "leafz");
    expect<unknown>(remotes.find((remote) => remote.account === account)?.state, server).toBe(state);
  }, WITHIN_MILLIS);
}

function roles(): Promise<{ active: string; standby: string }> {
  const find = async () => {
    const { active, servers } = await regionAt(world.member(PAIR[0]!));
    const standby = servers.find(({ role }) => role === "standby")?.name;
    return active !== "" && standby !== undefined && { active, standby };
  };
  return until("east has an active server and a standby", find, WITHIN_MILLIS);
}

async function reachEachOther(one: NatsConnection, other: NatsConnection): Promise<void> {
  await reaches(one, other);
  await reaches(other, one);
}

/** Two tenants subscribe to each other and publish all the time. Returns a function that ends this, and says
 *  what has crossed: messages, and interest that a cluster has from its sidecar. */
async function tenants(...clients: [NatsConnection, NatsConnection]) {
  const crossed = new Set<string>();
  const timers = clients.map((client, at) => {
    client.subscribe(`secret.${at}`, { callback: (_, { subject }) => void crossed.add(subject) });
    return setInterval(() => client.publish(`secret.${1 - at}`), 2);
  });
  await Promise.all(clients.map((client) => client.flush()));
  return async (): Promise<string[]> => {
    await reachEachOther(await clientOf("EAST", "MAIN"), await clientOf("WEST", "MAIN"));
    for (const timer of timers) clearInterval(timer);
    for (const cluster of ["EAST", "WEST"]) {
      const { leafs } = await monitor<Leafz>(world.member(cluster), "leafz?subs=1");
      const misled = [accounts.OTHER.id, ...(cluster === "EAST" ? [accounts.SHOP.id] : [])];
      const theirs = leafs.filter(({ account }) => misled.includes(account));
      if (JSON.stringify(theirs).includes("secret.")) crossed.add(`interest at ${cluster}`);
    }
    await Promise.all(clients.map((client) => client.close()));
    return [...crossed];
  };
}

async function losesNothing(change: () => Promise<unknown>): Promise<void> {
  const [east, west] = [await clientOf("EAST", "MAIN"), await clientOf("WEST", "MAIN")];
  for (const each of await underTraffic([[east, west]], change, { withinMillis: WITHIN_MILLIS }))
    expect(each).toMatchObject({ lost: 0, duplicated: 0 });
}

describeWith("sidecars whose files belong to other accounts", ["2.15"], () => {
  beforeAll(async () => {
    operator = await Operator.create(dir);
    for (const name of ["MAIN", "SHOP", "LATE", "ALONE", "OTHER"] as const)
      accounts[name] = await operator.account(name);
    for (const server of SIDECARS) {
      mkdirSync(pathOf(server, "/"));
      await give(server, "MAIN");
      await give(server, "SHOP", PAIR.includes(server) ? "SHOP" : "OTHER");
    }
    // Member writes the file as JSON, which omits a key without a value.
    const noAccounts = { accounts: undefined, system_account: undefined } as unknown as JsonObject;
    const inspect = { inspect: true, credentials: await operator.credentialsFile(operator.system, "west") };
    world = await World.start({
      clusters: [
        ...["EAST", "WEST"].map((name) => ({ name, kind: "2.15" as const, top: operator.config() })),
        { name: "NORTH", kind: "2.15", accounts: ["ALONE"], gateways: PAIR },
        ...SIDECARS.map((name) => ({
          name,
          kind: "isthmus" as const,
          gateways: ["east", "west", ...(PAIR.includes(name) ? ["NORTH"] : [])],
          top: { ...noAccounts, admin: pathOf(name, ".sock") },
        })),
      ],
      links: [
        ...SIDECARS.map((from) => ({
          from,
          to: PAIR.includes(from) ? "EAST" : "WEST",
          remote: { credentials: pathOf(from, "/") },
        })),
        { from: "west/1", to: "WEST", remote: inspect },
      ],
    });
  });
  afterAll(async () => {
    for (const name of SIDECARS) await world?.member(name).kill();
    await world?.close();
    rmSync(dir, { recursive: true, force: true });
  });

  test("a misnamed file lets no message or interest cross, after a start or a yield", async () => {
    const crossed = await tenants(await clientOf("EAST", "SHOP"), await clientOf("WEST", "OTHER"));
    await world.member("west/1").restart();
    await hasState("west/1", "SHOP", "connected");
    const { active, standby } = await roles();
    await until(
      "east yields",
      async () => (await isthmus("yield", "--admin", pathOf(active, ".sock"))).code === 0,
    );
    await hasState(standby, "SHOP", "connected");
    expect(await crossed()).toEqual([]);
    const west = await problemAt(
      "west/1",
      "account differs",
      "SHOP",
      'calls the account of this file "OTHER"',
    );
    expect(west).toStartWith(
      `${fileOf("west/1", "SHOP")} belongs to account ${accounts.OTHER.id}, but SHOP is ${accounts.SHOP.id} at east/`,
    );
    await problemAt(standby, "account differs", "SHOP", `${accounts.OTHER.id} at west/1`);
    expect(await reasonOf("west/1", "account unmatched", "SHOP")).toBeUndefined();
    // Until west sends its next report, the explanation rests on the one from just after its restart.
    const explain = ["explain", "SHOP", "a", "--from", "leaf", "--admin", pathOf(standby, ".sock")];
    await eventually(
      async () =>
        expect((await isthmus(...explain)).out).toContain("this name refers to a different account"),
      WITHIN_MILLIS,
    );
  });

  test("the account crosses when the file is corrected, and no other account notices", async () => {
    await problemAt("west/1", "account differs", "SHOP");
    await losesNothing(async () => {
      await give("west/1", "SHOP");
      await eventually(
        async () => expect(await reasonOf("west/1", "account differs", "SHOP")).toBeFalsy(),
        WITHIN_MILLIS,
      );
      await reachEachOther(await clientOf("EAST", "SHOP"), await clientOf("WEST", "SHOP"));
    });
  });

  test("the identities are compared again when a rule shares the account again", async () => {
    const west = world.member("west/1");
    const { config } = west;
    const [here, there] = [await clientOf("EAST", "SHOP"), await clientOf("WEST", "SHOP")];
    const log = west.logFromNow();
    await losesNothing(async () => {
      await west.reload(withGateways((all) => [...all, { name: "*", accounts: { MAIN: {} } }]));
      await west.reload(() => config);
      await reachEachOther(here, there);
    });
    expect(log()).not.toContain("Gateway connection closed");
  });

  test("a file that changes its tenant is refused, also by a reload", async () => {
    const crossed = await tenants(await clientOf("EAST", "SHOP"), await clientOf("WEST", "OTHER"));
    await give("west/1", "SHOP", "OTHER");
    await problemAt(
      "west/1",
      "credentials unusable",
      "SHOP",
      `another account, ${accounts.OTHER.id} (if that is intended`,
    );
    expect((await isthmus("reload", "--admin", pathOf("west/1", ".sock"))).code).toBe(0);
    await reachEachOther(await clientOf("EAST", "SHOP"), await clientOf("WEST", "SHOP"));
    expect(await crossed()).toEqual([]);
  });

  test("an account that is removed first can get a new tenant, which does not cross under the old name", async () => {
    const crossed = await tenants(await clientOf("EAST", "SHOP"), await clientOf("WEST", "OTHER"));
    rmSync(fileOf("west/1", "SHOP"));
    await hasState("west/1", "SHOP", undefined);
    await give("west/1", "SHOP", "OTHER");
    for (const server of SIDECARS) await problemAt(server, "account differs", "SHOP");
    expect(await crossed()).toEqual([]);
    rmSync(fileOf("west/1", "SHOP"));
  });

  test("a standby with a wrong file does not join the account, and the active server continues because west agrees", async () => {
    const { active, standby } = await roles();
    for (const server of [active, "west/1"]) await give(server, "LATE");
    for (const server of [active, "west/1"]) await hasState(server, "LATE", "connected");
    const [east, west] = [await clientOf("EAST", "LATE"), await clientOf("WEST", "LATE")];
    const mistake = async () => {
      await give(standby, "LATE", "OTHER");
      await problemAt(standby, "account down", "LATE", `at ${active} and west/1, so this file is wrong`);
      await give(standby, "LATE");
      await hasState(standby, "LATE", "standby");
    };
    for (const each of await underTraffic([[east, west]], mistake, { withinMillis: WITHIN_MILLIS }))
      expect(each).toMatchObject({ lost: 0, duplicated: 0 });
  });

  test("if no region can decide which file is right, neither server joins the account, even after a failover", async () => {
    const { active, standby } = await roles();
    const north = await world.client("NORTH", { account: "ALONE" });
    await give(active, "ALONE");
    await hasState(active, "ALONE", "connected");
    await reaches(north, await clientOf("EAST", "ALONE"));
    const crossed = await tenants(north, await clientOf("EAST", "OTHER"));
    await give(standby, "ALONE", "OTHER");
    for (const server of PAIR)
      await problemAt(server, "account down", "ALONE", "ALONE.creds belongs to account");
    await world.member(active).kill();
    await hasState(standby, "MAIN", "connected");
    const log = world.member(standby).logFromNow();
    await eventually(() => expect(log()).toContain("Account Mismatch"), WITHIN_MILLIS);
    expect(await crossed()).toEqual([]);
    await give(standby, "ALONE");
    await hasState(standby, "ALONE", "connected");
  });
});
