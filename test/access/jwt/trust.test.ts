// Connected users in operator mode: their permissions, their expiry, and the effect of new account claims.

import { describe, expect, test } from "bun:test";
import { encodeOperator } from "@nats-io/jwt";
import { createAccount, createOperator } from "@nats-io/nkeys";
import type { AccountClaims } from "../../../src/access/jwt/claims.ts";
import { isRefusal } from "../../../src/access/jwt/refusal.ts";
import { operatorOf, Trust } from "../../../src/access/jwt/trust.ts";
import { connectionLimits, defaultPermissions, type UserLogin } from "../../../src/access/jwt/user-login.ts";
import { codeOf, granted } from "./corpus.ts";
import { account, accountJwt, login, NO_LIMITS, NOW, operator, publicKey, trust, user } from "./identity.ts";

const in60 = NOW + 60;

describe("the login of a user", () => {
  test("has the name in its JWT, and the public keys of the user and its account", async () => {
    const home = await account();
    const bob = await user(home.keys, { ...NO_LIMITS, tags: ["team:red"] }, { exp: in60 });
    expect(granted(login(bob, home.claims))).toMatchObject({
      ...{ userKey: publicKey(bob.keys), name: "bob", tags: ["team:red"] },
      ...{ publish: null, subscribe: null, allowResponses: null, expiresAt: in60, usesDefaults: true },
      ...{ limits: { subs: -1, payload: -1, data: -1 }, issuer: publicKey(home.keys), bearer: false },
    });
    expect(trust.readUser(bob.jwt)).toMatchObject({ account: publicKey(home.keys) });
  });

  test("with response permissions can answer once within two minutes by default, and not publish", async () => {
    const home = await account();
    const responses = async (resp: object, more: object = {}) =>
      granted(login(await user(home.keys, { ...NO_LIMITS, resp, ...more }), home.claims));
    const plain = await responses({});
    expect(plain.allowResponses).toEqual({ max: 1, expiresMillis: 120_000 });
    expect(plain.publish).toEqual({ allow: [], deny: [] });
    expect((await responses({ max: -1, ttl: -1 })).allowResponses).toEqual({ max: -1, expiresMillis: -1 });
    const more = await responses({ max: 3, ttl: 5_000_000 }, { pub: { allow: ["a"] } });
    expect(more.allowResponses).toEqual({ max: 3, expiresMillis: 5 });
    expect(more.publish).toEqual({ allow: ["a"], deny: [] });
  });

  test("ends when its JWT expires or its permitted hours end, whichever is first", async () => {
    const home = await account();
    const midnight = NOW - (NOW % 86_400);
    const times = [
      { start: "08:00:00", end: "09:00:00" },
      { start: "08:30:00", end: "10:00:00" },
    ];
    const until = async (exp: number | undefined, nowSeconds: number) => {
      const options = exp === undefined ? {} : { exp };
      const member = await user(home.keys, { ...NO_LIMITS, times, times_location: "UTC" }, options);
      return granted(login(member, home.claims, { nowSeconds })).expiresAt - midnight;
    };
    const at = midnight + 8.75 * 3_600;
    expect(await until(undefined, at)).toBe(10 * 3_600);
    expect(await until(at + 60, at)).toBe(8.75 * 3_600 + 60);
    expect(await until(at + 86_400, at)).toBe(10 * 3_600);
  });

  test("has the lower limits of the user and its account", async () => {
    const home = await account({ limits: { subs: 10, payload: -1 } });
    const limits = async (nats: object) =>
      connectionLimits(granted(login(await user(home.keys, nats), home.claims)), home.claims);
    expect(await limits(NO_LIMITS)).toEqual({ subs: 10, payload: -1 });
    expect(await limits({ ...NO_LIMITS, subs: 5, payload: 7 })).toEqual({ subs: 5, payload: 7 });
    expect(await limits({})).toEqual({ subs: 0, payload: 0 });
  });

  test("has no room under a limit below -1, which does not mean unlimited", async () => {
    const [home, full] = [
      await account(),
      await account({ limits: { subs: -2, payload: -2, conn: -2, leaf: -2 } }),
    ];
    const bob = granted(login(await user(home.keys, { subs: -2, payload: -2 }), home.claims));
    expect(connectionLimits(bob, home.claims)).toEqual({ subs: 0, payload: 0 });
    expect(full.claims.limits).toMatchObject({ subs: 0, payload: 0, connections: 0, leafs: 0 });
  });

  test("needs a permitted connection type", async () => {
    const home = await account();
    const member = await user(home.keys, {
      ...NO_LIMITS,
      allowed_connection_types: ["WEBSOCKET", "leafnode_ws"],
    });
    const codes = (["STANDARD", "WEBSOCKET", "LEAFNODE", "LEAFNODE_WS", "MQTT"] as const).map(
      (connectionType) => codeOf(login(member, home.claims, { connectionType })),
    );
    const no = "connection-type";
    expect(codes).toEqual([no, "granted", no, "granted", no]);
  });

  test("needs a permitted address, and fails if the address is unknown", async () => {
    const home = await account();
    const member = await user(home.keys, { ...NO_LIMITS, src: ["10.0.0.0/8", "2001:db8::/32"] });
    const from = (sourceIp: string) => codeOf(login(member, home.claims, { sourceIp }));
    expect(["10.1.2.3", "::ffff:10.1.2.3", "2001:db8:1::"].map(from)).toEqual(Array(3).fill("granted"));
    const others = ["11.1.2.3", "::1", "", "localhost", "10.1.2.3:80"].map(from);
    expect(others).toEqual(Array(5).fill("source-address"));
  });
});

describe("new claims of an account", () => {
  const [signing, role] = [createAccount(), createAccount()];
  const scope = (template: object) => ({ kind: "user_scope", key: publicKey(role), role: "r", template });
  const BEFORE = { signing_keys: [publicKey(signing), scope(NO_LIMITS)] };

  /** Creates an account with a logged-in user. The returned function changes the account's claims and returns
   *  their effect on the login. */
  async function followed(nats: object, signer?: ReturnType<typeof createAccount>, before: object = BEFORE) {
    const home = await account(before);
    const member = await user(home.keys, nats, signer === undefined ? {} : { signer });
    const known = granted(login(member, home.claims));
    return async (after: object, options: object = {}, now = NOW) => {
      const claims = granted(trust.signedAccount(await accountJwt(home.keys, after, options)));
      return [known, claims, trust.review(known, claims, now)] as const;
    };
  }
  const codes = async (
    follow: Awaited<ReturnType<typeof followed>>,
    after: object,
    options = {},
    now = NOW,
  ) => (await follow(after, options, now))[2]?.code ?? "stays";

  test("keep all logins that they would accept", async () => {
    for (const signer of [undefined, signing]) {
      const follow = await followed(NO_LIMITS, signer);
      expect(await codes(follow, { ...BEFORE, description: "new" })).toBe("stays");
      expect(await codes(follow, { ...BEFORE, revocations: { "*": NOW - 60 } })).toBe("stays");
    }
    expect(await codes(await followed({}, role), BEFORE)).toBe("stays");
  });

  test("can revoke one user or all", async () => {
    const home = await account();
    const [bob, eve] = [await user(home.keys), await user(home.keys)];
    const known = granted(login(bob, home.claims));
    const after = async (revocations: object): Promise<AccountClaims> =>
      granted(trust.signedAccount(await accountJwt(home.keys, { revocations })));
    const review = async (revocations: object) => trust.review(known, await after(revocations), NOW)?.code;
    expect(await review({ [publicKey(bob.keys)]: NOW + 3_600 })).toBe("revoked");
    expect(await review({ [publicKey(bob.keys)]: known.issuedAt })).toBe("revoked");
    expect(await review({ [publicKey(bob.keys)]: known.issuedAt - 1 })).toBeUndefined();
    expect(await review({ [publicKey(eve.keys)]: NOW + 3_600 })).toBeUndefined();
    expect(await review({ "*": NOW + 3_600 })).toBe("revoked");
  });

  test("end logins whose signing key is removed or has another scope, and no others", async () => {
    const bySigner = await followed(NO_LIMITS, signing);
    expect(await codes(bySigner, {})).toBe("untrusted");
    expect(await codes(bySigner, { signing_keys: [{ ...scope(NO_LIMITS), key: publicKey(signing) }] })).toBe(
      "untrusted",
    );
    const byRole = await followed({}, role);
    expect(await codes(byRole, { signing_keys: [scope({ ...NO_LIMITS, subs: 5 })] })).toBe("untrusted");
    expect(await codes(byRole, { signing_keys: [publicKey(role)] })).toBe("untrusted");
    expect(await codes(await followed(NO_LIMITS), {})).toBe("stays");
  });

  test("end logins of the main key if they demand strict signing key usage", async () => {
    const strict = { ...BEFORE, strict_signing_key_usage: true };
    expect(await codes(await followed(NO_LIMITS), strict)).toBe("untrusted");
    expect(await codes(await followed(NO_LIMITS, signing), strict)).toBe("stays");
  });

  test("end logins of bearer tokens if they are forbidden, and all when the account expires", async () => {
    const bearer = await followed({ ...NO_LIMITS, bearer_token: true });
    expect(await codes(bearer, { ...BEFORE, limits: { disallow_bearer: true } })).toBe("bearer-forbidden");
    const other = await followed(NO_LIMITS);
    expect(await codes(other, { ...BEFORE, limits: { disallow_bearer: true } })).toBe("stays");
    expect(await codes(other, BEFORE, { exp: in60 }, in60 - 1)).toBe("stays");
    expect(await codes(other, BEFORE, { exp: in60 }, in60)).toBe("account-expired");
  });

  test("change the default permissions of users without permissions of their own", async () => {
    const [known, claims] = await (await followed(NO_LIMITS))({
      default_permissions: { pub: { deny: ["x"] } },
    });
    expect(known.usesDefaults).toBe(true);
    expect(defaultPermissions(claims).publish).toEqual({ allow: null, deny: ["x"] });
    const own = await followed({ ...NO_LIMITS, sub: { allow: ["a"] } });
    expect((await own({}))[0].usesDefaults).toBe(false);
  });
});

describe("trusted keys", () => {
  test("include every operator's keys, but only the signing keys of a strict operator", async () => {
    const [other, strict, signer] = [createOperator(), createOperator(), createOperator()];
    const jwt = await encodeOperator("strict", strict, {
      signing_keys: [publicKey(signer), publicKey(strict)],
      ...{ strict_signing_key_usage: true },
    });
    const operators = [await encodeOperator("other", other), jwt].map((text) => granted(operatorOf(text)));
    const both = new Trust({ operators, systemAccount: null });
    const keys = createAccount();
    const by = async (key: ReturnType<typeof createOperator>) =>
      codeOf(both.account(await accountJwt(keys, {}, { signer: key }), NOW));
    expect(await Promise.all([other, signer, strict, operator].map(by))).toEqual([
      ...["granted", "granted", "untrusted", "untrusted"],
    ]);
    expect([other, strict, signer].map((key) => both.signsAccounts(publicKey(key), NOW))).toEqual([
      true,
      false,
      true,
    ]);
  });

  test("an account JWT for another account is rejected", async () => {
    const home = await account();
    expect(codeOf(trust.account(home.jwt, NOW, publicKey(home.keys)))).toBe("granted");
    expect(codeOf(trust.account(home.jwt, NOW, publicKey(createAccount())))).toBe("wrong-subject");
  });

  test("with pinned accounts only those and the system account are looked up and accepted", async () => {
    const [pinned, system, other] = [await account(), await account(), await account()];
    const only = new Trust({
      operators: trust.operators,
      systemAccount: publicKey(system.keys),
      pinnedAccounts: [publicKey(pinned.keys)],
    });
    const asked = [];
    for (const home of [pinned, system, other]) asked.push(only.readUser((await user(home.keys)).jwt));
    expect(asked).toEqual([
      expect.objectContaining({ account: publicKey(pinned.keys) }),
      expect.objectContaining({ account: publicKey(system.keys) }),
      expect.objectContaining({ code: "not-pinned" }),
    ]);
    const attempt = {
      nonce: "",
      signature: "",
      connectionType: "STANDARD",
      sourceIp: "",
      nowSeconds: NOW,
    } as const;
    expect(
      codeOf(only.user(granted(trust.readUser((await user(other.keys)).jwt)), other.claims, attempt)),
    ).toBe("not-pinned");
  });

  test("an operator JWT is read with and without a header and footer", async () => {
    const jwt = await encodeOperator("O", operator);
    const file = `-----BEGIN NATS OPERATOR JWT-----\r\n${jwt}\r\n------END NATS OPERATOR JWT------\r\n`;
    for (const text of [jwt, ` ${jwt}\n`, file, `# mine\n${file}`]) {
      const read = operatorOf(text);
      expect(isRefusal(read) ? read : read.subject).toBe(publicKey(operator));
    }
    expect(codeOf(operatorOf(`-----\n-----\n${jwt}`))).toBe("malformed");
  });
});

test("a login contains no JWT or signature", async () => {
  const home = await account();
  const text = JSON.stringify(granted<UserLogin>(login(await user(home.keys), home.claims)));
  expect(text).not.toContain("eyJ");
});
