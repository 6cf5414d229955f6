// The choice of the system account: the configured one, that of an operator, or `$SYS` without either; and
// its treatment by gateway rules and older servers.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { credsAuthenticator } from "@nats-io/transport-node";
import type { JsonObject, Kind } from "../../lab/member.ts";
import {
  asked,
  askedAll,
  idOf,
  type ServerReply,
  SYSTEM_ACCOUNTS,
  shown,
} from "../../lab/monitoring/system.ts";
import { type AccountKeys, Operator, type UserOptions } from "../../lab/operator.ts";
import { guardProcesses } from "../../lab/process.ts";
import { OLD_LINES } from "../../lab/tools/nats-server.ts";
import { startRegions } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { collect, reaches, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

let world: World | undefined;
afterEach(async () => {
  await world?.close();
  world = undefined;
});

describe.each<Kind>(["isthmus", "2.15"])("%s in operator mode", (kind) => {
  let dir: string;
  let operator: Operator;
  let red: AccountKeys;
  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-system-"));
    operator = await Operator.create(dir);
    red = await operator.account("RED");
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  const comes = async (account: AccountKeys, options: UserOptions = {}) => {
    const credentials = await operator.credentials(account, "visitor", options);
    const authenticator = credsAuthenticator(new TextEncoder().encode(credentials));
    return await world!.client("HUB", { more: { reconnect: false, authenticator } });
  };

  test("the operator's system account can send requests, and users receive the permissions in their JWT", async () => {
    world = await World.start({ clusters: [{ name: "HUB", kind, top: operator.config() }], links: [] });
    const sys = await comes(operator.system);
    expect((await asked(sys, "$SYS.REQ.SERVER.PING.VARZ")).data).toMatchObject({
      system_account: operator.system.id,
    });
    const told: ServerReply[] = [];
    sys.subscribe(`$SYS.ACCOUNT.${red.id}.CONNECT`, {
      callback: (_, message) => void told.push(message.json<ServerReply>()),
    });
    await reaches(sys, sys);
    const permissions = { pub: { allow: ["a.>", "$SYS.REQ.USER.INFO"] }, sub: { deny: ["b"] } };
    const user = await comes(red, { permissions, expires: Math.floor(Date.now() / 1_000) + 3_600 });
    const info = (await asked(user, "$SYS.REQ.USER.INFO")).data as {
      account: string;
      account_name: string;
      user_name: string;
      expires: number;
      permissions: { publish: { allow: string[] }; subscribe: { deny: string[] } };
    };
    expect([info.account, info.account_name, info.user_name]).toEqual([red.id, "RED", "visitor"]);
    expect(info.permissions.publish.allow.sort()).toEqual(["$SYS.REQ.USER.INFO", "a.>"]);
    expect(info.permissions.subscribe.deny).toEqual(["b"]);
    expect(Math.round(info.expires / 60e9)).toBe(60);
    const event = await until("the connection is told", () => told[0]);
    expect(event["client"]).toMatchObject({ acc: red.id, name_tag: "RED", issuer_key: red.id });
  });
});

describe.each<Kind>(["isthmus", "2.15"])("%s without a configured system account", (kind) => {
  test("has $SYS without users, and answers requests for user information", async () => {
    world = await World.start({ clusters: [{ name: "HUB", kind }], links: [] });
    expect(await shown(world, "HUB", "accountz")).toMatchObject({ system_account: "$SYS" });
    const client = await world.client("HUB");
    const { data } = await asked(client, "$SYS.REQ.USER.INFO");
    expect(data).toMatchObject({ account: "$G" });
    const { data: connz } = await asked(client, "$SYS.REQ.ACCOUNT.PING.CONNZ");
    expect((connz!["connections"] as unknown[]).length).toBe(1);
  });
});

for (const line of OLD_LINES) {
  describeWith(`Isthmus and a nats-server ${line}`, ["isthmus", line], () => {
    test("answer each other's requests over their gateways", async () => {
      world = await startRegions(
        { name: "ISTHMUS", kind: "isthmus", ...SYSTEM_ACCOUNTS },
        { name: "OLD", kind: line, ...SYSTEM_ACCOUNTS },
      );
      await world.meshed();
      for (const at of ["ISTHMUS", "OLD"]) {
        const client = await world.client(at, { account: "SYS" });
        await eventually(async () =>
          expect((await askedAll(client, "$SYS.REQ.SERVER.PING", 2)).size).toBe(2),
        );
        for (const name of ["ISTHMUS", "OLD"]) {
          const id = await idOf(world, name);
          expect((await asked(client, `$SYS.REQ.SERVER.${id}.GATEWAYZ`)).server.name).toBe(`${name}1`);
        }
      }
    });
  });
}

describeWith(
  "Isthmus with a gateway for one account only, and a nats-server 2.15",
  ["isthmus", "2.15"],
  () => {
    test("the system accounts are separate", async () => {
      world = await startRegions(
        { name: "ISTHMUS", kind: "isthmus", ...SYSTEM_ACCOUNTS },
        { name: "EAST", kind: "2.15", ...SYSTEM_ACCOUNTS },
      );
      await world.meshed();
      await world.member("ISTHMUS").reload((config) => {
        const gateway = config["gateway"] as { gateways: JsonObject[] };
        const gateways = gateway.gateways.map((remote) => ({ ...remote, accounts: { APP: {} } }));
        return { ...config, gateway: { ...gateway, gateways } };
      });
      await world.meshed();
      const [near, far] = [
        await world.client("ISTHMUS", { account: "APP" }),
        await world.client("EAST", { account: "APP" }),
      ];
      await reaches(near, far);
      for (const [at, name] of [
        ["ISTHMUS", "ISTHMUS1"],
        ["EAST", "EAST1"],
      ] as const) {
        const client = await world.client(at, { account: "SYS" });
        const inbox = unique("_INBOX");
        const answers = await collect(client, inbox);
        client.publish("$SYS.REQ.SERVER.PING", "", { reply: inbox });
        await answers.has(1);
        // An answer of the other server would come later.
        await Bun.sleep(500);
        const servers = answers.messages.map((message) => message.json<ServerReply>().server.name);
        expect(servers).toEqual([name]);
      }
    });
  },
);
