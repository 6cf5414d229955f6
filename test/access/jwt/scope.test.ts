// Templates that a tenant has written to make a login expensive.

import { expect, test } from "bun:test";
import { createAccount } from "@nats-io/nkeys";
import { codeOf, granted } from "./corpus.ts";
import { account, login, publicKey, user } from "./identity.ts";

const role = createAccount();

async function loginWith(entry: string, names: { name?: string; tags?: string[] } = {}) {
  const scope = { kind: "user_scope", key: publicKey(role), template: { pub: { allow: [entry] } } };
  const { claims } = await account({ signing_keys: [scope] });
  return login(await user(role, { issuer_account: claims.subject }), { ...claims, ...names });
}

test("a name that contains a placeholder is not expanded again", async () => {
  const name = "{{account-name()}}".repeat(2);
  const { publish } = granted(await loginWith("{{account-name()}}".repeat(3), { name }));
  expect(publish?.allow).toEqual([name.repeat(3)]);
});

test("a subject of gigabytes is refused before it is built", async () => {
  const name = "x".repeat(300_000);
  expect(codeOf(await loginWith("{{account-name()}}".repeat(20_000), { name }))).toBe("template");
});

test("a template that searches thousands of tags thousands of times is refused", async () => {
  const tags = new Array<string>(2_000).fill("a:b");
  expect(codeOf(await loginWith("{{account-tag(c)}}".repeat(2_000), { tags }))).toBe("template");
});

// With a search that is quadratic in the entry's length, this test would run for minutes.
test("a run of opening braces is read in linear time", async () => {
  expect(codeOf(await loginWith("{".repeat(700_000)))).toBe("granted");
});
