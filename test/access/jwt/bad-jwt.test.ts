// Every kind of invalid JWT is refused with its reason, without an exception and at low cost.

import { describe, expect, test } from "bun:test";
import { encodeUser } from "@nats-io/jwt";
import { createAccount, createOperator, createUser } from "@nats-io/nkeys";
import * as fc from "fast-check";
import { readClaims } from "../../../src/access/jwt/claims.ts";
import { isRefusal } from "../../../src/access/jwt/refusal.ts";
import { operatorOf } from "../../../src/access/jwt/trust.ts";
import { processorMillis } from "../../support/processor-time.ts";
import { codeOf } from "./corpus.ts";
import {
  account,
  accountJwt,
  login,
  type Member,
  NO_LIMITS,
  NOW,
  operator,
  operatorJwt,
  publicKey,
  signed,
  signedText,
  trust,
  user,
} from "./identity.ts";

const home = await account();
const bob = await user(home.keys);
const asUser = (jwt: string, { keys }: Member = bob): string => codeOf(login({ keys, jwt }, home.claims));
const asAccount = (jwt: string): string => codeOf(trust.account(jwt, NOW));
const dated = (options: object) => user(home.keys, NO_LIMITS, options);
const claimsOf = (more: object = {}): object => ({
  sub: publicKey(bob.keys),
  nats: { type: "user", version: 2, ...NO_LIMITS, ...more },
});

test("a valid user JWT is accepted, also with the old algorithm name", async () => {
  expect(asUser(bob.jwt)).toBe("granted");
  const keys = createUser();
  const old = await encodeUser("old", keys, home.keys, {}, { algorithm: "ed25519" as never });
  expect(codeOf(login({ keys, jwt: old }, home.claims))).toBe("granted");
});

describe("validity period", () => {
  test("a JWT is valid until the end of the second in which it expires", async () => {
    const until = await dated({ exp: NOW });
    expect(codeOf(login(until, home.claims))).toBe("granted");
    expect(codeOf(login(until, home.claims, { nowSeconds: NOW + 1 }))).toBe("expired");
    expect(asAccount(await accountJwt(createAccount(), {}, { exp: NOW - 1 }))).toBe("expired");
  });

  test("a JWT with a negative expiry has expired", async () => {
    expect(codeOf(login(await dated({ exp: -1 }), home.claims))).toBe("expired");
    expect(asAccount(await accountJwt(createAccount(), {}, { exp: -1 }))).toBe("expired");
  });

  test("a JWT is valid from the second in its nbf", async () => {
    const from = await dated({ nbf: NOW + 1 });
    expect(codeOf(login(from, home.claims))).toBe("not-yet-valid");
    expect(codeOf(login(from, home.claims, { nowSeconds: NOW + 1 }))).toBe("granted");
    expect(asAccount(await accountJwt(createAccount(), {}, { nbf: NOW + 1 }))).toBe("not-yet-valid");
  });

  test("a user is rejected after its account has expired, and before the account is valid", async () => {
    const short = await account({}, { exp: NOW + 10 });
    const member = await user(short.keys);
    expect(codeOf(login(member, short.claims, { nowSeconds: NOW + 9 }))).toBe("granted");
    expect(codeOf(login(member, short.claims, { nowSeconds: NOW + 10 }))).toBe("account-expired");
    const later = await account({}, { nbf: NOW + 10 });
    expect(codeOf(login(await user(later.keys), later.claims))).toBe("account-not-yet-valid");
  });
});

describe("rejected because of the signer", () => {
  test("an account signed by another operator, by itself or with a wrong issuer", async () => {
    const keys = createAccount();
    expect(asAccount(await accountJwt(keys, {}, { signer: createOperator() }))).toBe("untrusted");
    expect(asAccount(await accountJwt(keys, {}, { signer: keys }))).toBe("untrusted");
    const claims = { iss: publicKey(operator), sub: publicKey(keys) };
    const forged = signed(createOperator(), { ...claims, nats: { type: "account", version: 2 } });
    expect(asAccount(forged)).toBe("bad-signature");
  });

  test("a user signed by another account or with a wrong issuer", async () => {
    expect(asUser((await user(createAccount())).jwt)).toBe("account-unknown");
    expect(asUser((await user(home.keys, NO_LIMITS, { signer: createAccount() })).jwt)).toBe("untrusted");
    const iss = publicKey(home.keys);
    expect(asUser(signed(createAccount(), { iss, ...claimsOf() }))).toBe("bad-signature");
  });

  test("an operator signed by another key", () => {
    const nats = { type: "operator", version: 2 };
    const sub = publicKey(operator);
    expect(codeOf(operatorOf(signed(createOperator(), { sub, nats })))).toBe("untrusted");
    expect(codeOf(operatorOf(signed(createOperator(), { iss: sub, sub, nats })))).toBe("bad-signature");
    expect(codeOf(operatorOf(signed(createAccount(), { sub, nats })))).toBe("malformed");
    expect(codeOf(operatorOf(operatorJwt))).toBe("granted");
  });

  test("a JWT that was changed anywhere", () => {
    const [head = "", body = "", tail = ""] = bob.jwt.split(".");
    const claims = JSON.parse(Buffer.from(body, "base64url").toString()) as object;
    const other = Buffer.from(JSON.stringify({ ...claims, name: "eve" })).toString("base64url");
    expect(asUser(`${head}.${other}.${tail}`)).toBe("bad-signature");
    const spaced = Buffer.from(JSON.stringify({ alg: "ed25519-nkey", typ: "JWT" })).toString("base64url");
    expect(asUser(`${spaced}.${body}.${tail}`)).toBe("bad-signature");
  });
});

describe("rejected because of the type", () => {
  test("an account or operator as a user, and a user or operator as an account", () => {
    expect(asUser(home.jwt)).toBe("wrong-kind");
    expect(asAccount(bob.jwt)).toBe("wrong-kind");
    expect([asUser(operatorJwt), asAccount(operatorJwt)]).toEqual(["wrong-kind", "wrong-kind"]);
    expect(codeOf(operatorOf(home.jwt))).toBe("wrong-kind");
  });

  test("an unknown type, no type, and the name of a JavaScript object property", () => {
    for (const type of ["pet", "", "constructor", "__proto__"]) {
      expect(asUser(signed(home.keys, { ...claimsOf({ type }) }))).toBe("wrong-kind");
    }
  });

  test("an account with the key of a user, and a user with the key of an account", () => {
    const nats = { type: "account", version: 2 };
    expect(asAccount(signed(operator, { sub: publicKey(bob.keys), nats }))).toBe("malformed");
    expect(asUser(signed(home.keys, { ...claimsOf(), sub: publicKey(home.keys) }))).toBe("malformed");
  });
});

describe("rejected because of damage", () => {
  test("a JWT truncated at any position", () => {
    for (let length = 0; length < bob.jwt.length; length++) {
      expect(isRefusal(login({ ...bob, jwt: bob.jwt.slice(0, length) }, home.claims))).toBe(true);
    }
  });

  test("a JWT with one changed character", async () => {
    // The last character of a signature contains four unused bits.
    const place = fc.integer({ min: 0, max: bob.jwt.length - 2 });
    await fc.assert(
      fc.property(place, fc.constantFrom(..."AZaz09-_.+/= \n\0é"), (at, char) => {
        fc.pre(bob.jwt[at] !== char);
        expect(asUser(bob.jwt.slice(0, at) + char + bob.jwt.slice(at + 1))).not.toBe("granted");
      }),
      { numRuns: 500 },
    );
  });

  test("keys with a wrong checksum or invalid base32, in any field", async () => {
    const key = publicKey(home.keys);
    for (const bad of [
      `${key.slice(0, -1)}${key.endsWith("A") ? "B" : "A"}`,
      key.toLowerCase(),
      `${key}=`,
      "A",
    ]) {
      expect(asUser(signed(home.keys, { ...claimsOf(), iss: bad }))).toBe("account-unknown");
      expect(asUser(signed(home.keys, claimsOf({ issuer_account: bad })))).toBe("account-unknown");
      expect(asUser(signed(home.keys, { ...claimsOf(), sub: bad }))).toBe("malformed");
      const named = trust.readUser(signed(home.keys, claimsOf({ issuer_account: bad })));
      expect(named).toMatchObject({ code: "account-unknown" });
      expect(asAccount(await accountJwt(home.keys, { signing_keys: [bad] }))).toBe("malformed");
    }
  });

  test("any other text", async () => {
    await fc.assert(
      fc.property(fc.string(), (text) => {
        expect(isRefusal(readClaims(text, "user"))).toBe(true);
        expect(trust.readUser(text)).toMatchObject({ code: "malformed" });
      }),
    );
  });
});

describe("claims with any content", () => {
  const HEAD = Buffer.from(JSON.stringify({ typ: "JWT", alg: "ed25519-nkey" })).toString("base64url");
  const bodyOf = (json: string): string => Buffer.from(json).toString("base64url");

  test("of any type are accepted or rejected, and nothing throws", async () => {
    const name = fc.constantFrom(
      "pub",
      "sub",
      "resp",
      "src",
      "times",
      "subs",
      "tags",
      "signing_keys",
      "limits",
    );
    const more = fc.constantFrom("imports", "exports", "mappings", "revocations", "authorization", "trace");
    const members = fc.dictionary(fc.oneof(name, more), fc.jsonValue());
    await fc.assert(
      fc.property(members, fc.constantFrom("user", "account", "operator"), (nats, type) => {
        const jwt = signed(operator, { sub: publicKey(home.keys), nats: { ...nats, type, version: 2 } });
        trust.account(jwt, NOW);
        trust.readUser(jwt);
        operatorOf(jwt);
        login({ ...bob, jwt: signed(home.keys, claimsOf(nats as object)) }, home.claims);
      }),
      { numRuns: 500 },
    );
  });

  test("with very deep nesting are rejected", () => {
    for (const [open, close] of ["[]", '{"a":}'].map((pair) => [pair.slice(0, -1), pair.slice(-1)])) {
      const deep = `{"nats":${open!.repeat(100_000)}${close!.repeat(100_000)}}`;
      expect(asUser(signedText(home.keys, `${HEAD}.${bodyOf(deep)}`))).toBe("malformed");
    }
  });

  test("of ten megabytes are rejected before they are parsed", () => {
    const large = signed(home.keys, claimsOf({ tags: ["x".repeat(10_000_000)] }));
    const before = processorMillis();
    expect([asUser(large), asAccount(large), codeOf(operatorOf(large))]).toEqual(Array(3).fill("too-large"));
    expect(processorMillis() - before).toBeLessThan(100);
    expect(asUser(`${"A".repeat(2_000)}.${bob.jwt.split(".").slice(1).join(".")}`)).toBe("malformed");
  });

  test("with as many exports, imports and tokens as fit are checked within two seconds", async () => {
    const keys = createAccount();
    const names = Array.from({ length: 10_000 }, (_, i) => `${i}.*`);
    const exports = names.map((subject) => ({ subject, type: "stream" }));
    const imports = names.map((subject) => ({ subject, type: "service", account: publicKey(keys) }));
    const long = [{ subject: "a.".repeat(300_000).slice(0, -1), type: "stream" }];
    const shared = [{ exports }, { imports: imports.slice(0, 5_000) }, { exports: long }];
    const jwts = await Promise.all(shared.map((nats) => accountJwt(keys, nats)));
    const before = processorMillis();
    expect(jwts.map(asAccount)).toEqual(["granted", "granted", "malformed"]);
    expect(processorMillis() - before).toBeLessThan(2_000);
  });

  const subjects = (length: number): string[] => Array.from({ length }, (_, i) => `a.${i}`);
  const scope = (template: object) => ({ kind: "user_scope", key: publicKey(createAccount()), template });

  test.each<[string, (list: string[]) => object]>([
    ["mappings", (list) => ({ mappings: Object.fromEntries(list.map((from) => [from, []])) })],
    ["destinations", (list) => ({ mappings: { b: list.map((subject) => ({ subject, cluster: subject })) } })],
    ["default permissions", (deny) => ({ default_permissions: { sub: { deny } } })],
    ["permissions in a template", (allow) => ({ signing_keys: [scope({ pub: { allow } })] })],
  ])("with more than 4,096 %s are refused", (_, claims) => {
    const read = (count: number) => {
      const nats = { type: "account", version: 2, ...claims(subjects(count)) };
      return trust.account(signed(operator, { sub: publicKey(home.keys), nats }), NOW);
    };
    expect(codeOf(read(4_096))).toBe("granted");
    expect(read(4_097)).toMatchObject({ text: expect.stringMatching(/4097 \w+, but Isthmus allows 4096/) });
  });

  test.each<[string, (subject: string) => object]>([
    ["exports", (subject) => ({ subject, type: "stream" })],
    ["imports", (subject) => ({ subject, type: "stream", account: publicKey(createAccount()) })],
  ])("with more than 131,072 tokens in their %s are refused", (field, entry) => {
    const read = (count: number) => {
      const list = subjects(count).map((start) => entry(start + ".a".repeat(1_022)));
      const nats = { type: "account", version: 2, limits: { [field]: -1 }, [field]: list };
      return asAccount(signed(operator, { sub: publicKey(home.keys), nats }));
    };
    expect([read(128), read(129)]).toEqual(["granted", "malformed"]);
  });
});

test("no rejection contains a JWT, or more than a line of text from it", async () => {
  const name = "n".repeat(5_000);
  const jwt = signed(home.keys, { ...claimsOf({ src: [name] }), name });
  const foreign = signed(createAccount(), { ...claimsOf(), sub: name });
  for (const bad of [jwt, foreign, `${bob.jwt.slice(0, -10)}AAAAAAAAAA`, (await dated({ exp: 1 })).jwt]) {
    const answer = login({ ...bob, jwt: bad }, home.claims);
    if (!isRefusal(answer)) throw new Error("it was let in");
    expect(answer.text.length).toBeLessThan(400);
    expect(answer.text).not.toContain("eyJ");
  }
});
