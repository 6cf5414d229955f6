// The store of known accounts, and its synchronization between two resolvers.

import { describe, expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { createAccount, createOperator } from "@nats-io/nkeys";
import type { AccountClaims } from "../../../src/access/jwt/claims.ts";
import { TombstoneReader } from "../../../src/access/jwt/deletion.ts";
import {
  answerRequest,
  merge,
  RESOLVER_PACK,
  RESOLVER_SUBJECTS,
  type ResolverHost,
  resolverRequest,
} from "../../../src/access/jwt/resolver-messages.ts";
import { ResolverStore } from "../../../src/access/jwt/resolver-store.ts";
import { processorMillis } from "../../support/processor-time.ts";
import { account, accountJwt, NOW, operator, publicKey, signed, trust } from "./identity.ts";

const home = await account();
const key = publicKey(home.keys);
const hostOf = (store: ResolverStore): ResolverHost => ({
  trust,
  store,
  allowDelete: true,
  hardDelete: false,
  server: () => ({}),
});
const reader = new TombstoneReader(trust, NOW);
const at = (issuedAt: number): AccountClaims => ({ ...home.claims, issuedAt });

describe("a resolver store", () => {
  test("accepts a JWT that is newer or equally old, and rejects an older one", () => {
    const store = new ResolverStore();
    expect(store.put("one", at(10))).toBe("added");
    expect(store.put("one", at(10))).toBe("same");
    expect(store.put("two", at(9))).toBe("older");
    expect(store.put("three", at(10))).toBe("changed");
    expect(store.put("four", at(11))).toBe("changed");
    expect([store.jwt(key), store.claims(key)?.issuedAt, store.size]).toEqual(["four", 11, 1]);
  });

  test("accepts accounts and bytes up to its limits, and reuses freed space", () => {
    const store = new ResolverStore({ accountsMax: 2, bytesMax: 10 });
    const named = (subject: string): AccountClaims => ({ ...home.claims, subject });
    expect(store.put("12345", named("A"))).toBe("added");
    expect(store.put("123456", named("B"))).toBe("full");
    expect(store.put("12345", named("B"))).toBe("added");
    expect(store.put("", named("C"))).toBe("full");
    expect(store.put("123456", named("B"))).toBe("full");
    expect(store.put("1", named("B"))).toBe("changed");
    expect(store.put("123456789", named("A"))).toBe("changed");
    expect([store.delete("A"), store.delete("A")]).toEqual([true, false]);
    expect(store.put("123456789", named("C"))).toBe("added");
  });

  test("keeps tombstones up to its limit of bytes, and still removes accounts beyond it", () => {
    const store = new ResolverStore({ accountsMax: 2, bytesMax: 10 });
    const deletion = { jwt: "123456", by: "O", issuedAt: 10, expires: 0, accounts: ["A", key] };
    store.put("one", at(10));
    expect(store.applyDeletion("A", deletion, true)).toEqual({ isRemoved: false, problem: null });
    const problem = expect.stringContaining("too many deletions");
    expect(store.applyDeletion(key, deletion, true)).toEqual({ isRemoved: true, problem });
    expect([...store.tombstones.keys()]).toEqual(["A"]);
  });

  test("lists accounts in order, without expired ones", () => {
    const store = new ResolverStore();
    const put = (subject: string, expires: number) =>
      store.put(subject, { ...home.claims, subject, expires });
    for (const [subject, expires] of [
      ["C", 0],
      ["A", NOW],
      ["B", NOW - 1],
    ] as const)
      put(subject, expires);
    expect(store.accounts(NOW)).toEqual(["A", "C"]);
  });

  test("has a digest of exactly its JWTs that have not expired", () => {
    const digest = (text: string): Buffer => createHash("sha256").update(text).digest();
    const store = new ResolverStore();
    const other = { ...home.claims, subject: "A" };
    store.put("gone", at(1));
    store.put("one", at(2));
    store.put("two", other);
    store.put("expired", { ...home.claims, subject: "B", expires: NOW - 1 });
    const both = digest("one").map((byte, i) => byte ^ digest("two")[i]!);
    expect(Buffer.from(store.digest(NOW)).equals(both)).toBe(true);
    store.delete("A");
    expect(Buffer.from(store.digest(NOW)).equals(digest("one"))).toBe(true);
    store.delete(key);
    expect(store.digest(NOW)).toEqual(new Uint8Array(32));
  });
});

describe("resolver requests", () => {
  test("are recognized by their subjects, and other subjects are not", () => {
    const asked = RESOLVER_SUBJECTS.map((subject) => resolverRequest(subject.replace("*", key)));
    expect(asked).toEqual([
      { ask: "update", account: null },
      { ask: "list" },
      { ask: "delete" },
      { ask: "lookup", account: key },
      { ask: "update", account: key },
      { ask: "update", account: key },
    ]);
    expect(resolverRequest(RESOLVER_PACK)).toEqual({ ask: "pack" });
    const others = [
      "",
      "$SYS.REQ.CLAIMS",
      `$SYS.ACCOUNT.${key}.CLAIMS.LOOKUP`,
      "$SYS.REQ.ACCOUNT.a.b.CLAIMS.LOOKUP",
    ];
    expect(others.filter((subject) => resolverRequest(subject) !== null)).toEqual([]);
  });

  test("that are far too large are rejected before they are parsed", () => {
    const payload = new Uint8Array(20_000_000).fill(0x41);
    const host = hostOf(new ResolverStore());
    const before = processorMillis();
    for (const ask of ["update", "delete"] as const) {
      const { refusal, replies } = answerRequest({ ask, account: null }, payload, host, NOW);
      expect(refusal?.code).toBe("too-large");
      expect(replies[0]!.length).toBeLessThan(200);
    }
    expect(processorMillis() - before).toBeLessThan(500);
  });
});

describe("two resolvers", () => {
  test("have the same accounts after an exchange of packs, and then send none", async () => {
    const [one, two] = [new ResolverStore(), new ResolverStore()];
    const [first, second] = [await account(), await account()];
    one.put(first.jwt, first.claims);
    two.put(second.jwt, second.claims);
    const packs = (from: ResolverStore, digest: Uint8Array): readonly string[] =>
      answerRequest({ ask: "pack" }, digest, hostOf(from), NOW).replies;
    const take = (to: ResolverStore, from: ResolverStore) =>
      packs(from, to.digest(NOW)).flatMap((pack) => merge(pack, hostOf(to), reader).changed);
    expect(take(one, two)).toEqual([publicKey(second.keys)]);
    expect(take(two, one)).toEqual([publicKey(first.keys)]);
    expect(one.digest(NOW)).toEqual(two.digest(NOW));
    expect(packs(one, two.digest(NOW))).toEqual([""]);
  });

  test("agree on the JWT that sorts last if two were issued in the same second", () => {
    const claims = JSON.parse(Buffer.from(home.jwt.split(".")[1]!, "base64url").toString());
    const jwts = ["a", "b"].map((jti) => signed(operator, { ...claims, jti })).sort();
    for (const [ours, theirs] of [jwts, jwts.toReversed()]) {
      const store = new ResolverStore();
      store.put(ours!, home.claims);
      merge(`${key}|${theirs}`, hostOf(store), reader);
      expect(store.jwt(key)).toBe(jwts[1]!);
    }
  });

  test("accept no account that is older, untrusted or listed under another key", async () => {
    const store = new ResolverStore();
    store.put(home.jwt, { ...home.claims, issuedAt: NOW + 3_600 });
    const newer = await accountJwt(home.keys, { description: "other" });
    const foreign = await accountJwt(createAccount(), {}, { signer: createOperator() });
    const good = await account();
    const lines = [
      `${key}|${newer}`,
      ...["", "x", "a|b|c", `${key}|`, `${publicKey(createAccount())}|${good.jwt}`, `${key}|${foreign}`],
      `${publicKey(good.keys)}|${good.jwt}`,
    ];
    expect(merge(lines.join("\n"), hostOf(store), reader).changed).toEqual([publicKey(good.keys)]);
    expect(store.jwt(key)).toBe(home.jwt);
  });
});
