// The digests by which the boxes of a cluster compare their files.

import { expect, expectTypeOf, test } from "bun:test";
import { encodeAccount, encodeOperator } from "@nats-io/jwt";
import { createAccount, createOperator } from "@nats-io/nkeys";
import { coreOptions } from "../../src/appliance/core-options.ts";
import type { CoreOptions } from "../../src/server/options.ts";
import { Digests, type Public, type Value } from "../../src/server/settings-digests.ts";
import { configuration } from "../config/support.ts";

const FILE = {
  server_name: "gw-1",
  listen: "10.0.0.1:4222",
  accounts: {
    SHOP: {
      users: [
        { user: "shop", password: "secret-1", permissions: { publish: { allow: ["a", "b"], deny: ["c"] } } },
        { user: "audit", password: "secret-2" },
      ],
      limits: { max_connections: 100 },
      exports: [{ stream: "orders.>" }, { service: "price", response_type: "singleton" }],
      mappings: { old: "new", older: "newer" },
    },
    BILLING: {
      users: [{ user: "billing", password: "secret-3" }],
      imports: [
        { stream: { account: "SHOP", subject: "orders.>" }, prefix: "shop" },
        { service: { account: "SHOP", subject: "price" } },
      ],
    },
    SPARE: {},
  },
  cluster: {
    name: "east",
    listen: "10.0.0.1:6222",
    authorization: { user: "route", password: "secret-4" },
    routes: ["nats://route:secret-4@10.0.0.2:6222"],
  },
  leafnodes: {
    listen: "10.0.0.1:7422",
    authorization: { users: [{ user: "edge", password: "secret-5", account: "SHOP" }] },
  },
  gateway: {
    name: "east",
    listen: "10.0.0.1:7222",
    authorization: { user: "gateway", password: "secret-6" },
    gateways: [
      {
        name: "west",
        urls: ["nats://gateway:secret-7@west:7222"],
        accounts: { SHOP: { export: { deny: ["private.>", "local.>"] } }, BILLING: {} },
      },
    ],
  },
};
const TEXT = JSON.stringify(FILE);
const BCRYPT = "$2a$11$W2zko751KUvVy59mUTWmpOdWjpEm5qhcCZRd05GjI/sSOT.xtiHyG";

const digestsOf = (text: string): Record<string, string> =>
  new Digests().of(coreOptions(configuration(text), "N"));

function partsThatDiffer(text: string, other = TEXT): string[] {
  expect(text).not.toBe(other);
  const [ours, theirs] = [digestsOf(text), digestsOf(other)];
  return Object.keys(ours).filter((part) => ours[part] !== theirs[part]);
}

test.each([
  ["rules", '"private.>"', '"personal.>"'],
  ["accounts", '"SPARE"', '"Spare"'],
  ["users", '"audit"', '"auditor"'],
  ["users", '"deny":["c"]', '"deny":["d"]'],
  ["leaf node users", '"edge"', '"edge-2"'],
  ["imports and exports", '"prefix":"shop"', '"prefix":"store"'],
  ["imports and exports", '"singleton"', '"stream"'],
  ["mappings", '"newer"', '"newest"'],
])("only the digest of the %s changes if %s becomes %s", (part, before, after) => {
  expect(partsThatDiffer(TEXT.replace(before, after))).toEqual([part]);
});

test("preloaded accounts count with a memory resolver, but not with a directory", async () => {
  const [signer, system, shop] = [createOperator(), createAccount(), createAccount()];
  const operator = await encodeOperator("acme", signer, { system_account: system.getPublicKey() });
  const few = { [system.getPublicKey()]: await encodeAccount("SYS", system, {}, { signer }) };
  const more = { ...few, [shop.getPublicKey()]: await encodeAccount("SHOP", shop, {}, { signer }) };
  const file = (resolver: unknown, preload: object): string =>
    JSON.stringify({ operator, resolver, resolver_preload: preload });
  expect(partsThatDiffer(file("MEMORY", few), file("MEMORY", more))).toEqual(["accounts"]);
  const full = (dir: string) => ({ type: "full", dir });
  expect(partsThatDiffer(file(full("/a"), few), file(full("/b"), more))).toEqual([]);
});

test("no digest depends on the order of the file", () => {
  const reversed = JSON.stringify(FILE, (_, value) => {
    if (Array.isArray(value)) return value.toReversed();
    return typeof value === "object" ? Object.fromEntries(Object.entries(value).reverse()) : value;
  });
  expect(partsThatDiffer(reversed)).toEqual([]);
});

test("no digest depends on a box's own name, addresses or limits", () => {
  const other = TEXT.replaceAll("10.0.0.", "10.0.1.").replace("gw-1", "gw-2").replace("@west", "@west-2");
  expect(partsThatDiffer(other.replace(":100", ":50"))).toEqual([]);
});

test("no digest depends on a password, a hash, a token or the login at a hub", () => {
  expect(partsThatDiffer(TEXT.replaceAll("secret-", "other-"))).toEqual([]);
  expect(partsThatDiffer(TEXT.replaceAll(/secret-[1235]/g, () => BCRYPT))).toEqual([]);
  const withToken = (token: string): string =>
    JSON.stringify({
      authorization: { token },
      leafnodes: { remotes: [{ url: `nats://${token}@hub:7422` }] },
    });
  expect(partsThatDiffer(withToken("one"), withToken("other"))).toEqual([]);
});

test("the type checker keeps secrets, and objects that have them, away from the digests", () => {
  type Accounts = Public<CoreOptions["accounts"]>;
  type User = Accounts["users"][number];
  expectTypeOf<Accounts>().not.toHaveProperty("token");
  expectTypeOf<User>().not.toHaveProperty("password");
  expectTypeOf<User>().not.toExtend<Value>();
});
