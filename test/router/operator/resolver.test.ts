// Accounts that are kept in a directory and synchronized with other resolvers: two servers in virtual
// time, with directories in memory.

import { afterAll, beforeAll, describe, expect, setSystemTime, spyOn, test } from "bun:test";
import { createAccount, createOperator } from "@nats-io/nkeys";
import { readDeletion } from "../../../src/access/jwt/deletion.ts";
import { resolverRequest } from "../../../src/access/jwt/resolver-messages.ts";
import { operatorOf, Trust } from "../../../src/access/jwt/trust.ts";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { Log } from "../../../src/lib/log.ts";
import { SeededRandom } from "../../../src/lib/random.ts";
import type { ResolverOptions } from "../../../src/router/auth/options.ts";
import type { ResolverPeers } from "../../../src/router/operator/resolver.ts";
import { AccountResolver } from "../../../src/router/operator/resolver.ts";
import { SystemPeers } from "../../../src/router/operator/resolver-peers.ts";
import { granted } from "../../access/jwt/corpus.ts";
import {
  account,
  accountJwt,
  NOW,
  operator,
  operatorJwt,
  publicKey,
  signed,
  trust,
} from "../../access/jwt/identity.ts";
import { deletion, FULL, MemoryDisk } from "./deletions.ts";

const CACHE: ResolverOptions = {
  ...FULL,
  type: "cache",
  allowDelete: false,
  hardDelete: true,
  limit: 2,
  ttlMillis: 10_000,
};

class Side {
  readonly disk: MemoryDisk;
  readonly resolver: AccountResolver;
  readonly changed: string[] = [];
  readonly deleted: string[] = [];
  readonly told: string[] = [];
  now = NOW * 1_000;

  constructor(options: ResolverOptions | null = FULL, disk = new MemoryDisk()) {
    this.disk = disk;
    const own = new Trust({ operators: [granted(operatorOf(operatorJwt))], systemAccount: SYSTEM });
    const log = new Log(
      { write: (_, __, line) => void this.told.push(line) },
      { now: () => this.now },
      "info",
    );
    this.resolver = new AccountResolver(own, options, options && disk, () => ({ name: "S" }), log, {
      now: () => this.now,
    });
    this.resolver.onChange = (changed, deleted) => {
      this.changed.push(...changed);
      this.deleted.push(...deleted);
    };
    this.resolver.restore(this.resolver.read());
  }

  /** The only response, as JSON. */
  asks(subject: string, payload = ""): Record<string, Record<string, unknown>> {
    return JSON.parse(this.resolver.answerRequest(subject, bytesOf(payload))!.replies[0]!);
  }

  push(jwt: string): unknown {
    const { data, error } = this.asks("$SYS.REQ.CLAIMS.UPDATE", jwt);
    return data?.["message"] ?? error?.["description"];
  }

  delete(request: string): unknown {
    const { data, error } = this.asks("$SYS.REQ.CLAIMS.DELETE", request);
    return data?.["message"] ?? error?.["description"];
  }

  /** The response to a pack request with another digest. */
  get pack(): readonly string[] {
    return this.resolver.answerRequest("$SYS.REQ.CLAIMS.PACK", bytesOf("x"))!.replies;
  }

  /** Synchronizes with a peer that sends these messages. */
  receives(...messages: string[]): void {
    this.resolver.peers = {
      reaches: () => true,
      request: (_, __, onReply) => {
        for (const message of [...messages, ""]) onReply(bytesOf(message));
      },
    };
    this.wait(60_000);
  }

  /** Forwards requests of this side to the others, and returns their responses. */
  joins(...others: Side[]): this {
    const peers: ResolverPeers = {
      reaches: () => true,
      request: (subject, payload, onReply) => {
        for (const other of others) {
          for (const reply of other.resolver.answerRequest(subject, payload)?.replies ?? [])
            onReply(bytesOf(reply));
        }
      },
    };
    this.resolver.peers = peers;
    return this;
  }

  wait(millis: number): void {
    this.now += millis;
    this.resolver.tick(this.now);
  }
}

const SYSTEM = publicKey(createAccount());

// Which JWT is newer may not depend on how long the tests take.
beforeAll(() => void setSystemTime(NOW * 1_000));
afterAll(() => void setSystemTime());

describe("a full resolver", () => {
  test("reads files that changed when it is reloaded", async () => {
    const side = new Side();
    const red = await account();
    side.push(red.jwt);
    const later = signed(operator, { ...claimsOf(red.jwt), iat: NOW + 5, jti: "x" });
    side.disk.files.set(publicKey(red.keys), later);
    expect(side.resolver.restore(side.resolver.read())).toEqual([publicKey(red.keys)]);
    expect(side.resolver.store.jwt(publicKey(red.keys))).toBe(later);
  });

  test("rejects a JWT that it cannot store, and continues", async () => {
    const side = new Side();
    side.disk.isBroken = true;
    const red = await account();
    expect(side.push(red.jwt)).toBe("jwt update resulted in error - unable to store the jwt");
    expect([side.resolver.store.size, side.changed]).toEqual([0, []]);
    side.disk.isBroken = false;
    expect(side.push(red.jwt)).toBe("jwt updated");
  });

  test("stores accounts up to its limit, and still accepts updates to the stored accounts", async () => {
    const side = new Side({ ...FULL, limit: 1 });
    const [red, blue] = [await account(), await account()];
    expect(side.push(red.jwt)).toBe("jwt updated");
    expect(side.push(blue.jwt)).toBe("jwt update resulted in error - jwt store is full");
    expect(side.push(await accountJwt(red.keys, { description: "newer" }))).toBe("jwt updated");
    expect(side.disk.files.size).toBe(1);
  });
});

describe("resolver synchronization", () => {
  test("copies missing accounts between two resolvers once in each interval", async () => {
    const [one, two] = [new Side(), new Side()];
    const [red, blue] = [await account(), await account()];
    one.push(red.jwt);
    two.push(blue.jwt);
    expect([one.resolver.looksUp("A"), one.resolver.deadline]).toEqual([false, Number.POSITIVE_INFINITY]);
    one.joins(two);
    two.joins(one);
    expect(one.resolver.deadline).toBe(one.now + 60_000);
    one.wait(59_999);
    expect(one.resolver.store.size).toBe(1);
    one.wait(1);
    expect([one.resolver.store.size, two.resolver.store.size]).toEqual([2, 1]);
    two.wait(60_000);
    expect(one.resolver.store.digest(NOW)).toEqual(two.resolver.store.digest(NOW));
    expect([one.disk.files.size, two.disk.files.size]).toEqual([2, 2]);
    expect([one.changed.at(-1), two.changed.at(-1)]).toEqual([publicKey(blue.keys), publicKey(red.keys)]);
    const before = one.changed.length;
    one.wait(60_000);
    expect(one.changed.length).toBe(before);
  });

  test("ignores invalid packs", async () => {
    const [one, two] = [new Side(), new Side()];
    const red = await account();
    one.resolver.peers = {
      reaches: () => true,
      request: (_, __, onReply) => {
        onReply(bytesOf("x|y\n\n||"));
        onReply(bytesOf(`${publicKey(createAccount())}|${red.jwt}`));
        onReply(new Uint8Array(5_000_000).fill(0x41));
        onReply(bytesOf(`${publicKey(red.keys)}|${red.jwt}`));
      },
    };
    one.wait(60_000);
    expect([one.changed, two.changed]).toEqual([[publicKey(red.keys)], []]);
  });
});

describe("a deleted account", async () => {
  const red = await account();
  const key = publicKey(red.keys);
  const issuedAt = (iat: number): string => signed(operator, { ...claimsOf(red.jwt), iat });
  const [jwt, request, later] = [issuedAt(NOW - 10), deletion([key]), issuedAt(NOW + 1)];
  const DELETED = "jwt update resulted in error - jwt was deleted, it must be re-issued";
  const withAccount = (options = FULL): Side => {
    const side = new Side(options);
    side.resolver.store.put(jwt, granted(trust.signedAccount(jwt)));
    side.disk.writes.length = 0;
    return side;
  };

  test("is also deleted by a resolver that missed the request, and is not restored from there", () => {
    const [one, two] = [withAccount(), withAccount()];
    one.delete(request);
    one.joins(two).wait(60_000);
    two.joins(one).wait(60_000);
    for (const side of [one, two]) {
      expect([side.deleted, side.pack]).toEqual([[key], [`-${key}|${request}`, ""]]);
      expect([side.disk.files.size, side.disk.tombstones.get(key)]).toEqual([0, request]);
      expect(side.push(jwt)).toBe(DELETED);
    }
  });

  test("is created again by a later JWT, which the tombstone does not affect", () => {
    const [one, two] = [withAccount(), withAccount()];
    one.delete(request);
    expect(one.push(later)).toBe("jwt updated");
    two.joins(one).wait(60_000);
    expect([two.deleted, two.told, two.pack]).toEqual([[], [], [`${key}|${later}`, ""]]);
    expect(new Side(FULL, one.disk).resolver.store.jwt(key)).toBe(later);
  });

  test("stays deleted after a restart, even if allow_delete is then off", () => {
    const side = withAccount();
    side.delete(request);
    const restarted = new Side({ ...FULL, allowDelete: false }, side.disk);
    expect([restarted.push(jwt), restarted.pack]).toEqual([DELETED, [`-${key}|${request}`, ""]]);
  });

  test("loses its JWT only after the tombstone is on the disk, and a restart completes the deletion", () => {
    const side = withAccount();
    side.delete(request);
    expect(side.disk.writes).toEqual(["saveTombstone", "flush", "remove"]);
    side.disk.files.set(key, jwt);
    const restarted = new Side(FULL, side.disk);
    expect([restarted.resolver.store.size, side.disk.files.size]).toEqual([0, 0]);
  });

  test("loses its users even if the disk fails, and the operator is told to repeat the request", () => {
    const side = withAccount();
    side.disk.isBroken = true;
    expect(side.delete(request)).toBe(
      "deleted 0 accounts, failed for 1 - unable to store the deletion: no space left",
    );
    expect([side.deleted, side.resolver.store.size]).toEqual([[key], 0]);
    side.disk.isBroken = false;
    expect(side.push(jwt)).toContain("jwt was deleted");
    expect(side.delete(request)).toBe("deleted 1 accounts");
    expect([side.disk.files.size, side.disk.tombstones.size]).toEqual([0, 1]);
  });

  test("can be pushed again after its tombstone file is removed and the resolver is reloaded", () => {
    const side = withAccount();
    side.delete(request);
    side.disk.tombstones.clear();
    side.resolver.restore(side.resolver.read());
    expect(side.push(jwt)).toBe("jwt updated");
  });

  test("whose JWT an older nats-server renamed is refused, but that file is not sent to others", () => {
    const disk = new MemoryDisk();
    disk.tombstones.set(key, jwt);
    const side = new Side(FULL, disk);
    expect([side.push(jwt), side.pack]).toEqual([DELETED, [""]]);
    // Such a server accepts the same JWT again, and then has both files.
    disk.files.set(key, jwt);
    expect(new Side(FULL, disk).pack).toEqual([`${key}|${jwt}`, ""]);
    const proof = deletion([key], { iat: NOW - 10 });
    side.delete(proof);
    expect(side.pack).toEqual([`-${key}|${proof}`, ""]);
  });

  test("is kept by a resolver without allow_delete", () => {
    const side = withAccount({ ...FULL, allowDelete: false });
    side.receives(`-${key}|${request}`);
    expect([side.deleted, side.disk.writes]).toEqual([[], []]);
  });

  test("leaves no tombstone with hard_delete or in a cache", () => {
    const [hard, cache] = [withAccount({ ...FULL, hardDelete: true }), withAccount(CACHE)];
    hard.receives(`-${key}|${request}`);
    cache.delete(request);
    for (const side of [hard, cache]) {
      expect([side.deleted, side.disk.writes]).toEqual([[key], ["remove", "flush"]]);
    }
    expect(hard.push(jwt)).toBe("jwt updated");
  });

  test("without a tombstone does not return with a JWT that is older than its last one", () => {
    const side = withAccount({ ...FULL, hardDelete: true });
    side.delete(request);
    side.receives(`${key}|${issuedAt(NOW - 11)}`);
    expect([side.resolver.store.size, side.push(jwt)]).toEqual([0, "jwt updated"]);
  });

  test("is restored in a cache only by a later JWT", () => {
    const [side, other] = [withAccount(CACHE), new Side(CACHE)];
    for (const each of [side, other]) each.delete(request);
    expect([side.push(jwt), other.push(later)]).toEqual(Array(2).fill("jwt update cache skipped"));
    expect(side.push(later)).toBe("jwt updated cache");
  });

  test("is deleted by a tombstone whose request has expired", () => {
    const side = withAccount();
    side.receives(`-${key}|${deletion([key], { exp: NOW - 1 })}`);
    expect(side.deleted).toEqual([key]);
  });

  test("is not written to the disk again when a peer repeats its deletions", () => {
    const side = withAccount();
    side.delete(request);
    side.disk.writes.length = 0;
    const others = [deletion([key], { jti: "other" }), deletion([key], { iat: NOW - 1 })];
    side.receives(...[request, ...others].map((proof) => `-${key}|${proof}`));
    expect(side.disk.writes.filter((write) => write !== "remove")).toEqual([]);
  });

  const stranger = createOperator();
  const other = publicKey(createAccount());
  test.each([
    ["a stranger's signature", key, deletion([key], {}, stranger), "not trusted"],
    ["a forged signature", key, deletion([key], { iss: publicKey(operator) }, stranger), "signature"],
    ["no signature", key, request.replace(/[^.]*$/, ""), "signature"],
    ["the account's own JWT", key, jwt, "malformed request"],
    ["the deletion of another account", key, deletion([other]), "does not include"],
    ["a deletion that is not valid yet", key, deletion([key], { nbf: NOW + 3_600 }), "not yet valid"],
    ["the system account", SYSTEM, deletion([SYSTEM]), "system account"],
    ["the system account among others", key, deletion([key, SYSTEM]), "system account"],
    ["a path for a key", "../x", deletion(["../x"]), "malformed request"],
    ["nothing", "", "", "expected 3 chunks"],
  ])("is not the result of a tombstone with %s", (_, of, proof, reason) => {
    const side = withAccount();
    side.receives(`-${of}|${proof}`, `-${of}|${proof}`);
    expect([side.deleted, side.disk.writes, side.pack]).toEqual([[], [], [`${key}|${jwt}`, ""]]);
    expect(side.told).toEqual([expect.stringContaining(reason)]);
  });

  test("is not the result of a request by an operator that has expired", () => {
    const operators = [{ ...granted(operatorOf(operatorJwt)), expires: NOW }];
    const expired = new Trust({ operators, systemAccount: SYSTEM });
    expect(readDeletion(request, expired, NOW - 1)).toMatchObject({ accounts: [key] });
    expect(readDeletion(request, expired, NOW)).toMatchObject({ text: "not trusted" });
  });
});

describe("the deletion of many accounts", () => {
  const keys = Array.from({ length: 40 }, () => publicKey(createAccount()));
  const requests = [deletion(keys.slice(0, 20)), deletion(keys.slice(20))];
  const pack = keys.map((key, at) => `-${key}|${requests[Math.floor(at / 20)]}`).sort();
  const flushesOf = ({ disk }: Side): number => disk.writes.filter((write) => write === "flush").length;

  /** Counts how often the signer of a JWT is checked, which precedes each check of a signature. */
  function verificationsIn(work: () => void): number {
    using checks = spyOn(Trust.prototype, "signsAccounts");
    work();
    return checks.mock.calls.length;
  }

  test.each([false, true])("flushes once for a request, with hard_delete: %p", async (hardDelete) => {
    const side = new Side({ ...FULL, hardDelete });
    const accounts = [await account(), await account(), await account()];
    for (const { jwt } of accounts) side.push(jwt);
    expect(side.delete(deletion(accounts.map((each) => publicKey(each.keys))))).toBe("deleted 3 accounts");
    expect([flushesOf(side), side.disk.files.size]).toEqual([1, 0]);
  });

  test("flushes once for a pack, and verifies each request once there and at the next start", () => {
    const side = new Side();
    expect(verificationsIn(() => side.receives(...pack))).toBe(2);
    expect([flushesOf(side), side.disk.tombstones.size]).toEqual([1, 40]);
    expect(verificationsIn(() => expect(new Side(FULL, side.disk).pack).toEqual([...pack, ""]))).toBe(2);
  });

  test("is flushed even if the pack never ends, and spares an account that was issued again", async () => {
    const side = new Side();
    const accounts = [await account(), await account()];
    for (const { jwt } of accounts) side.push(jwt);
    const deleted = accounts.map((each) => publicKey(each.keys));
    const lines = deleted.map((key) => `-${key}|${deletion(deleted)}`).join("\n");
    side.resolver.peers = { reaches: () => true, request: (_, __, onReply) => onReply(bytesOf(lines)) };
    side.wait(60_000);
    expect(side.deleted).toEqual(deleted);
    side.push(signed(operator, { ...claimsOf(accounts[0]!.jwt), iat: NOW + 1 }));
    expect(side.resolver.deadline).toBe(side.now + 1_000);
    side.wait(1_000);
    expect([flushesOf(side), [...side.disk.files.keys()]]).toEqual([1, [deleted[0]!]]);
  });
});

describe("a cache resolver", () => {
  test("looks up accounts, and accepts only newer JWTs for accounts in its cache", async () => {
    const full = new Side();
    const red = await account();
    const key = publicKey(red.keys);
    full.push(red.jwt);
    const cache = new Side(CACHE).joins(new Side(), full);
    const found: (string | null)[] = [];
    cache.resolver.lookUp(key, 2, (jwt) => found.push(jwt));
    cache.resolver.lookUp(publicKey(createAccount()), 3, (jwt) => found.push(jwt));
    expect(found).toEqual([red.jwt]);
    expect(cache.push(red.jwt)).toBe("jwt update cache skipped");
    cache.resolver.store.put(red.jwt, red.claims);
    expect(cache.push(await accountJwt(red.keys, { description: "newer" }))).toBe("jwt updated cache");
    for (const subject of [`$SYS.REQ.ACCOUNT.${key}.CLAIMS.LOOKUP`, "$SYS.REQ.CLAIMS.PACK"]) {
      expect(resolverRequest(subject)).not.toBeNull();
      expect(cache.resolver.answerRequest(subject, bytesOf(""))).toBeNull();
    }
  });

  test("removes the least recently used account when it is full, and each account after its TTL", async () => {
    const cache = new Side(CACHE);
    const accounts = [await account(), await account(), await account()];
    const keys = accounts.map(({ keys: of }) => publicKey(of));
    const put = (i: number): void => {
      cache.resolver.store.put(accounts[i]!.jwt, accounts[i]!.claims);
      cache.resolver.cached(keys[i]!);
    };
    put(0);
    cache.now += 1_000;
    put(1);
    cache.resolver.store.claims(keys[0]!);
    put(2);
    expect(cache.resolver.store.keys()).toEqual([keys[0]!, keys[2]!]);
    expect([...cache.disk.files.keys()]).toEqual([keys[0]!, keys[2]!]);
    cache.wait(9_000);
    expect(cache.resolver.store.keys()).toEqual([keys[2]!]);
    expect(cache.resolver.deadline).toBe(cache.now + 1_000);
    cache.wait(1_000);
    expect([cache.resolver.store.size, cache.disk.files.size]).toEqual([0, 0]);
  });

  test("keeps the system account's file, whose revocations must survive a restart", async () => {
    const cache = new Side(CACHE);
    const jwt = signed(operator, { sub: SYSTEM, iat: NOW, nats: { type: "account", version: 2 } });
    expect(cache.push(jwt)).toBe("jwt updated cache");
    cache.wait(10_000);
    expect(cache.resolver.store.size).toBe(0);
    expect(new Side(CACHE, cache.disk).resolver.store.jwt(SYSTEM)).toBe(jwt);
  });

  test("does not evict another account when a reload reads the evicted system account's file", async () => {
    const cache = new Side({ ...CACHE, limit: 1 });
    cache.push(signed(operator, { sub: SYSTEM, iat: NOW, nats: { type: "account", version: 2 } }));
    const { jwt, claims } = await account();
    cache.resolver.store.put(jwt, claims);
    cache.resolver.restore(cache.resolver.read());
    expect([...cache.disk.files.keys()]).toEqual([SYSTEM, claims.subject]);
    expect(cache.resolver.store.keys()).toEqual([claims.subject]);
  });
});

const claimsOf = (jwt: string): object => JSON.parse(Buffer.from(jwt.split(".")[1]!, "base64url").toString());

test("a cache updates its first account, however many accounts it has stored since", async () => {
  const cache = new Side(CACHE);
  const { store } = cache.resolver;
  const keys = createAccount();
  setSystemTime((NOW - 10) * 1_000);
  const before = await accountJwt(keys);
  setSystemTime(NOW * 1_000);
  const after = await accountJwt(keys, { limits: { conn: 0 } });
  const claims = granted(trust.signedAccount(before));
  store.put(before, claims);
  for (let at = 0; at < 2_000; at++) store.put(`jwt${at}`, { ...claims, subject: `other${at}` });
  const replies: string[] = [];
  let deliver = (_: { subject: string; payload: Uint8Array }): void => {};
  const system = {
    subscribe: (_: string, handler: typeof deliver) => {
      deliver = handler;
    },
    publish: (_: string, __: Uint8Array, reply: string) => replies.push(reply),
  };
  cache.resolver.peers = new SystemPeers(system as never, new SeededRandom(1));
  cache.resolver.catchUp(cache.now);
  deliver({ subject: replies[0]!, payload: bytesOf(after) });
  expect(cache.changed).toEqual([claims.subject]);
});
