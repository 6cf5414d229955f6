// What happens to connections and links when an account's JWT changes, expires or is deleted. The tests that
// also run with a nats-server show that it behaves as they expect. Source: account-updates.md.

import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { encodeUser } from "@nats-io/jwt";
import { createAccount, createUser } from "@nats-io/nkeys";
import { credsAuthenticator } from "@nats-io/transport-node";
import { describeKind, type JsonObject } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { type AccountKeys, Operator } from "../../lab/operator.ts";
import { guardProcesses } from "../../lab/process.ts";
import { leafConnect } from "../../lab/raw/raw-leaf.ts";
import { RawLink } from "../../lab/raw/raw-link.ts";
import { testUnless, whyNo } from "../../lab/skip.ts";
import { findTool } from "../../lab/tools/find.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { eventually, rejectionOf, until } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

const login = (world: World, cluster: string, credentials: string) =>
  world.client(cluster, {
    more: { reconnect: false, authenticator: credsAuthenticator(Buffer.from(credentials)) },
  });

const ROLE = createAccount();

/** The claims of an account with one scoped signing key, whose users are bearer tokens. */
function withRole(more: JsonObject = {}): JsonObject {
  const template = { subs: -1, data: -1, payload: -1, bearer_token: true, ...more };
  return { signing_keys: [{ kind: "user_scope", key: ROLE.getPublicKey(), role: "r", template }] };
}

/** Returns a client and a leaf node that have logged in with the role. */
async function connectRole(world: World, account: AccountKeys): Promise<RawLink[]> {
  const jwt = await encodeUser("bob", createUser(), account.keys, {}, { signer: ROLE, scopedUser: true });
  const { ports } = world.member("box");
  const [client, leaf] = [await RawLink.dial(ports.client), await RawLink.dial(ports.leaf!)];
  for (const link of [client, leaf]) await link.next("INFO");
  client.send(`CONNECT ${JSON.stringify({ jwt, verbose: false })}\r\n`);
  leaf.send(leafConnect({ jwt }));
  for (const link of [client, leaf]) await link.barrier();
  return [client, leaf];
}

const REVOKED = { revocations: { "*": 2 ** 32 } };

/** Each change, with the new claims or null for a deletion, and the error that the connections receive. */
const CHANGES: readonly [string, JsonObject | null, string | null][] = [
  ["a role is edited", withRole({ pub: { allow: ["a"] } }), null],
  ["its key is removed", {}, null],
  ["its users are revoked too", REVOKED, "User Authentication Revoked"],
  [
    "bearer tokens are forbidden too",
    { ...REVOKED, limits: { disallow_bearer: true } },
    "Authorization Violation",
  ],
  [
    "no connection is allowed either",
    { ...REVOKED, limits: { conn: 0 } },
    "maximum account active connections exceeded",
  ],
  ["the account is deleted", null, "Account Authentication Expired"],
];

for (const kind of ["isthmus", "2.15"] as const) {
  describeWith(`${describeKind(kind)} with a directory of accounts`, [kind, "2.15"], () => {
    const { dir } = useWorld("all");

    test("admits a system user without a preloaded JWT, and ends connections with these errors", async () => {
      const operator = await Operator.create(dir);
      const { resolver_preload: _, ...top } = operator.keptIn(join(dir, "box"), { allow_delete: true });
      await using world = await World.start({ clusters: [{ name: "box", kind, top }], links: [] });
      const admin = await login(world, "box", await operator.credentials(operator.system, "admin"));
      const ask = async (what: string, jwt: string): Promise<void> => {
        const answer = await admin.request(`$SYS.REQ.CLAIMS.${what}`, jwt, { timeout: 10_000 });
        expect(answer.json()).toMatchObject({ data: { code: 200 } });
      };
      await ask("UPDATE", operator.system.jwt);
      for (const [change, claims, error] of CHANGES) {
        const red = await operator.renew(await operator.account("RED"), withRole());
        await ask("UPDATE", red.jwt);
        const links = await connectRole(world, red);
        if (claims === null) await ask("DELETE", operator.deletion(red.id));
        else await ask("UPDATE", (await operator.renew(red, claims)).jwt);
        for (const link of links) await link.gone(30_000);
        const errors = links.map(({ text }) => /-ERR '([^']*)'/.exec(text)?.[1] ?? null);
        expect([change, ...errors]).toEqual([change, error, error]);
      }
    });

    test("as a spoke stores a remote's account before it links, and unlinks it when it is deleted", async () => {
      const operator = await Operator.create(dir);
      const red = await operator.account("RED");
      const preload = { resolver_preload: operator.config()["resolver_preload"]! };
      const linkOf = async (account: AccountKeys) => {
        const remote = { credentials: await operator.credentialsFile(account, "spoke") };
        return { from: "spoke", to: "hub", account: account.id, remote };
      };
      await using world = await World.up({
        clusters: [
          { name: "hub", kind: "2.15", top: { ...operator.keptIn(join(dir, "hub")), ...preload } },
          { name: "spoke", kind, top: operator.keptIn(join(dir, "spoke"), { type: "cache" }) },
        ],
        links: [await linkOf(operator.system), await linkOf(red)],
      });
      const hub = world.member("hub");
      await hub.stop();
      await (await login(world, "spoke", await operator.credentials(red, "first"))).flush();
      await hub.start();
      await world.linked();

      // The hub has no allow_delete, so only the spoke deletes the account.
      const links = async () =>
        (await monitor<{ leafs: { id: number; account: string }[] }>(hub, "leafz")).leafs;
      const { id } = (await links()).find(({ account }) => account === red.id)!;
      const admin = await login(world, "spoke", await operator.credentials(operator.system, "admin"));
      await admin.request("$SYS.REQ.CLAIMS.DELETE", operator.deletion(red.id), { timeout: 10_000 });
      await eventually(async () => expect((await links()).map((link) => link.id)).not.toContain(id));
    });
  });
}

describe("two boxes, of which one is offline at each step", () => {
  const { dir } = useWorld("all");
  const nsc = async (line: string): Promise<string> =>
    (await Bun.$`${findTool("nsc")!} --all-dirs ${join(dir, "nsc")} ${line.split(" ")}`.text()).trim();
  const filesOf = (box: string): Record<string, string> => {
    const names = readdirSync(join(dir, box)).filter((name) => !name.endsWith(".new"));
    return Object.fromEntries(names.map((name) => [name, readFileSync(join(dir, box, name), "utf8")]));
  };
  const BOXES = ["east", "west"] as const;

  testUnless(
    whyNo("nsc", findTool("nsc")),
    "agree after nsc adds, changes and removes a tenant",
    async () => {
      await nsc("add operator --name OP --sys");
      await nsc("add account ORDERS");
      for (const name of ["bob", "eve"]) await nsc(`add user ${name}`);
      const bob = `${await nsc("generate creds --name bob")}\n`;
      const eve = `${await nsc("generate creds --name eve")}\n`;
      const system = JSON.parse(await nsc("describe account SYS --field sub"));
      const orders = JSON.parse(await nsc("describe account ORDERS --field sub"));
      const [operator, systemJwt] = [
        await nsc("describe operator --raw"),
        await nsc("describe account SYS --raw"),
      ];
      const boxOf = (name: string) => {
        // A login that waited for this timeout would end with another error than those below.
        const resolver = {
          type: "full",
          dir: join(dir, name),
          allow_delete: true,
          interval: "1s",
          timeout: "1m",
        };
        const top = { operator, system_account: system, resolver, resolver_preload: { [system]: systemJwt } };
        return { name, kind: "isthmus" as const, top };
      };
      await using world = await meshRegions(...BOXES.map(boxOf));

      /** Pushes to one box while the other is offline. nsc waits a second, so its next JWT is a later one. */
      const push = async (what: string, online: string, offline: string): Promise<void> => {
        await world.member(offline).stop();
        await nsc(`push ${what} --account-jwt-server-url ${world.member(online).clientUrl}`);
        await world.member(offline).start();
        await world.meshed();
      };
      const bothStore = async (files: Record<string, string>): Promise<void> => {
        const names = Object.keys(files);
        const has = (box: string, name: string) =>
          existsSync(join(dir, box, name)) && readFileSync(join(dir, box, name), "utf8") === files[name];
        await until("both have the files", () => BOXES.every((box) => names.every((name) => has(box, name))));
      };
      const bothRefuse = async (credentials: string): Promise<void> => {
        for (const box of BOXES)
          expect(await rejectionOf(login(world, box, credentials))).toMatch(/Authorization Violation/);
      };

      await push("--account ORDERS", "east", "west");
      await bothStore({ [`${orders}.jwt`]: await nsc("describe account ORDERS --raw") });
      await allReach(await login(world, "east", bob), await login(world, "west", eve));

      await nsc("revocations add-user --account ORDERS --name eve");
      await push("--account ORDERS", "west", "east");
      await bothStore({ [`${orders}.jwt`]: await nsc("describe account ORDERS --raw") });
      await bothRefuse(eve);
      await allReach(await login(world, "east", bob), await login(world, "west", bob));

      await push("--account-removal ORDERS", "east", "west");
      const tombstone = `${orders}.jwt.deleted`;
      const end = { [`${system}.jwt`]: systemJwt, [tombstone]: filesOf("east")[tombstone]! };
      await bothStore(end);
      await bothRefuse(bob);

      for (const box of BOXES) await world.member(box).kill();
      for (const box of BOXES) await world.member(box).start();
      await world.meshed();
      await bothRefuse(bob);
      expect(BOXES.map(filesOf)).toEqual([end, end]);
    },
  );
});
