// Operator mode in virtual time: logins with a JWT, their expiry, and changes while a user is connected.

import { afterAll, beforeAll, describe, expect, setSystemTime, spyOn, test } from "bun:test";
import { createAccount, createOperator } from "@nats-io/nkeys";
import { publicKeyOf, signNonce } from "../../../src/access/jwt/nkey.ts";
import { operatorOf, operatorOfKey } from "../../../src/access/jwt/trust.ts";
import { SubscribeFilter } from "../../../src/access/permissions/subscribe-filter.ts";
import { Source } from "../../../src/connection/session/kind.ts";
import type { Session } from "../../../src/connection/session/session.ts";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { NEVER } from "../../../src/lib/clock.ts";
import { hashBytes, hashStart } from "../../../src/lib/hash.ts";
import { FETCHES_MAX } from "../../../src/lib/limits.ts";
import type { ResolverOptions } from "../../../src/router/auth/options.ts";
import { Exporter } from "../../../src/router/operator/account-traffic.ts";
import { PLAIN_LINK } from "../../../src/wan/options.ts";
import { granted } from "../../access/jwt/corpus.ts";
import {
  account,
  accountJwt,
  type Member,
  NO_LIMITS,
  NOW,
  operator,
  operatorJwt,
  publicKey,
  signed,
  user,
} from "../../access/jwt/identity.ts";
import { DrivenServer } from "../../connection/net/driven-server.ts";
import { DEFAULT_GATEWAY } from "../../support/default-options.ts";
import type { Peer } from "../../support/peer.ts";
import { connectOf, readable, TestServer, type TestServerOptions } from "../../support/test-server.ts";
import { deletion, FULL } from "./deletions.ts";

type Account = Awaited<ReturnType<typeof account>>;

const OPERATOR = granted(operatorOf(operatorJwt));
const SYSTEM = publicKey(createAccount());

// Some JWTs are issued a minute later than others, which may not depend on how long the tests take.
beforeAll(() => void setSystemTime(NOW * 1_000));
afterAll(() => void setSystemTime());

/** Pushes an account's JWT, as `nsc push` does. Returns why it is rejected, or null. */
function update(server: TestServer, jwt: string): string | null {
  const answer = server.core.operator!.resolver.answerRequest("$SYS.REQ.CLAIMS.UPDATE", bytesOf(jwt));
  return answer!.refusal?.text ?? null;
}

/** Connects the server to other resolvers. Returns a function that answers an account's latest lookup. */
function otherResolvers({ core }: TestServer, count: number): (key: string, jwt: string) => void {
  const requests = new Map<string, (payload: Uint8Array) => void>();
  core.system.otherServers = { count, jetStreamDomains: new Map() };
  core.operator!.resolver.peers = {
    reaches: () => true,
    request: (subject, _, onReply) => void requests.set(subject, onReply),
  };
  return (key, jwt) => requests.get(`$SYS.REQ.ACCOUNT.${key}.CLAIMS.LOOKUP`)!(bytesOf(jwt));
}

type OperatorKeys = TestServerOptions & {
  operators?: (typeof OPERATOR)[];
  pinned?: string[];
  systemAccount?: string;
  directory?: ResolverOptions;
};

/** The options of a server that trusts the operator and knows these accounts. */
function optionsOf(accounts: readonly { jwt: string }[], options: OperatorKeys): TestServerOptions {
  const { systemAccount = SYSTEM, operators = [OPERATOR] } = options;
  const trust = { operators, systemAccount, pinnedAccounts: options.pinned ?? null };
  const operator = { trust, preload: accounts.map(({ jwt }) => jwt), directory: options.directory ?? null };
  const names = ["$G", ...(options.accounts?.names ?? [])];
  return { ...options, accounts: { names, systemAccount, users: [], noAuthUser: null, operator } };
}

/** Such a server, with the current date. */
function serverOf(accounts: readonly { jwt: string }[], options: OperatorKeys = {}): TestServer {
  const server = new TestServer(optionsOf(accounts, options));
  server.now = NOW * 1_000;
  return server;
}

function nonceOf(peer: Peer<Session>): string {
  const info = peer.received().find((line) => line.startsWith("INFO "))!;
  return JSON.parse(info.slice(5))["nonce"];
}

const seedOf = ({ keys }: Member): string => Buffer.from(keys.getSeed()).toString();

/** A client that has sent CONNECT with the user's JWT and a valid signature. */
function comes(server: TestServer, who: Member, more: object = {}) {
  const peer = server.rawClient();
  const sig = signNonce(seedOf(who), nonceOf(peer));
  peer.send(
    `CONNECT ${JSON.stringify({ verbose: false, pedantic: false, jwt: who.jwt, sig, ...more })}`,
    "PING",
  );
  return peer;
}

/** The same for a leaf node. */
function leafComes(server: TestServer, who: Member, more: object = {}) {
  const peer = server.rawLeaf();
  const sig = signNonce(seedOf(who), nonceOf(peer));
  peer.send(connectOf("SPOKE", { jwt: who.jwt, sig, ...more }));
  return peer;
}

const VIOLATION = "-ERR 'Authorization Violation'";

const errorsOf = (peer: Peer<Session>): string[] => peer.received().filter((line) => line.startsWith("-ERR"));

async function accountAndUser(nats: object = {}, rights: object = {}): Promise<[Account, Member]> {
  const acc = await account(nats);
  return [acc, await user(acc.keys, { ...NO_LIMITS, ...rights })];
}

/** The JWT of an account with other claims, issued `later` seconds from now. */
async function renewed({ keys }: Member, nats: object, later = 60, signer = operator): Promise<string> {
  const jwt = await accountJwt(keys, nats, { signer });
  const claims = JSON.parse(Buffer.from(jwt.split(".")[1]!, "base64url").toString());
  return signed(signer, { ...claims, iat: NOW + later });
}

describe("a login", () => {
  test("fails with the same error without a JWT, with a wrong signature and for an unknown account", async () => {
    const [[red, bob], [, foreign]] = await Promise.all([accountAndUser(), accountAndUser()]);
    const server = serverOf([red]);
    const wrong = [
      comes(server, bob, { jwt: undefined }),
      comes(server, bob, { jwt: "", user: "bob", pass: "x" }),
      comes(server, bob, { sig: undefined }),
      comes(server, bob, { sig: signNonce(seedOf(bob), "another nonce") }),
      comes(server, bob, { jwt: bob.jwt.slice(0, -4) }),
      comes(server, foreign),
    ];
    for (const peer of wrong) {
      expect(peer.received()).toEqual([VIOLATION]);
      expect(peer.ended).toBe("Authentication Failure");
    }
    expect(server.logged("did not sign the nonce")).toHaveLength(2);
    expect(server.log.some((line) => line.includes(bob.jwt))).toBe(false);
  });

  test("needs an allowed connection type and address", async () => {
    const [red, bob] = await accountAndUser();
    const only = (rights: object) => user(red.keys, { ...NO_LIMITS, ...rights });
    const server = serverOf([red]);
    expect(comes(server, bob).received()).toContain("PONG");
    for (const rights of [{ allowed_connection_types: ["WEBSOCKET"] }, { src: ["192.0.2.0/24"] }]) {
      expect(comes(server, await only(rights)).received()).toEqual([VIOLATION]);
    }
    for (const rights of [{ allowed_connection_types: ["STANDARD"] }, { src: ["10.0.0.0/8"] }]) {
      expect(comes(server, await only(rights)).received()).toContain("PONG");
    }
    const leafOnly = await only({ allowed_connection_types: ["LEAFNODE"] });
    expect(comes(server, leafOnly).received()).toEqual([VIOLATION]);
    expect(leafComes(server, leafOnly).ended).toBeNull();
    expect(leafComes(server, await only({ allowed_connection_types: ["LEAFNODE_WS"] })).ended).not.toBeNull();
  });

  test("with response permissions only can answer each request once", async () => {
    const [red, bob] = await accountAndUser(
      {},
      { sub: { allow: ["ask"] }, resp: { max: 1, ttl: 5_000_000_000 } },
    );
    const server = serverOf([red]);
    const [service, asker] = [comes(server, bob), comes(server, await user(red.keys))];
    service.send("SUB ask 1");
    asker.send("SUB _INBOX.> 1");
    for (const peer of [service, asker]) peer.received();
    const violation = (subject: string) => `-ERR 'Permissions Violation for Publish to "${subject}"'`;
    service.send("PUB _INBOX.1 1", "x");
    expect(service.received()).toEqual([violation("_INBOX.1")]);
    asker.send("PUB ask _INBOX.1 1", "?");
    expect(service.received()).toEqual(["MSG ask 1 _INBOX.1 1", "?"]);
    service.send("PUB _INBOX.1 1", "a", "PUB _INBOX.1 1", "b", "PUB _INBOX.2 1", "c");
    expect(asker.received()).toEqual(["MSG _INBOX.1 1 1", "a"]);
    expect(service.received()).toEqual([violation("_INBOX.1"), violation("_INBOX.2")]);
    asker.send("PUB ask _INBOX.3 1", "?");
    server.wait(5_000);
    service.received();
    service.send("PUB _INBOX.3 4", "late");
    expect(service.received()).toEqual([violation("_INBOX.3")]);
  });

  test("with an unreadable JWT uses default_sentinel, and ends when a reload removes it", async () => {
    const [red, bob] = await accountAndUser({}, { bearer_token: true });
    const server = serverOf([red]);
    const { options } = server.core;
    const operator = { ...options.accounts.operator!, sentinel: bob.jwt };
    server.core.reconfigure({ ...options, accounts: { ...options.accounts, operator } });
    const peer = comes(server, { ...bob, jwt: "x.y.z" });
    expect(peer.ended).toBeNull();
    expect(comes(server, await user(createAccount())).received()).toEqual([VIOLATION]);
    server.core.reconfigure(options);
    peer.received();
    expect(peer.ended).not.toBeNull();
  });

  test("works although the account repeats signing keys and revokes an invalid key", async () => {
    const [keys, signer] = [createAccount(), createAccount()];
    const signing_keys = [keys, signer, signer].map(publicKey);
    const jwt = await accountJwt(keys, { signing_keys, revocations: { INVALID: NOW } });
    expect(comes(serverOf([{ jwt }]), await user(keys)).received()).toContain("PONG");
  });

  test("that also names its nkey survives a reload", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red]);
    const peer = comes(server, bob, { nkey: publicKey(bob.keys) });
    server.core.reconfigure({ ...server.core.options });
    expect(peer.received()).toContain("PONG");
    expect(peer.ended).toBeNull();
  });

  test("with post-quantum keys fails, and the log says why", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red]);
    const jwt = signed(red.keys, {}, { typ: "JWT", alg: "ML-DSA-44" });
    expect(comes(server, { ...bob, jwt }).received()).toEqual([VIOLATION]);
    expect(server.logged("post-quantum keys are not supported")).toHaveLength(1);
  });

  test("fails if the account is not pinned", async () => {
    const [[red, bob], [blue, eve]] = await Promise.all([accountAndUser(), accountAndUser()]);
    const server = serverOf([red, blue], { pinned: [publicKey(red.keys)] });
    expect(comes(server, bob).received()).toContain("PONG");
    expect(comes(server, eve).received()).toEqual([VIOLATION]);
  });
});

describe("limits", () => {
  test.each([2 ** 31, 2 ** 32])("beyond 32 bits do not wrap around: %d", async (max) => {
    const own = { subs: max, payload: max };
    const [red, bob] = await accountAndUser({ limits: { ...own, conn: max, leaf: max } }, own);
    const server = serverOf([red]);
    const peer = comes(server, bob);
    peer.send("SUB a 1", "PUB a 1", "x");
    expect(peer.received().slice(-2)).toEqual(["MSG a 1 1", "x"]);
    expect(leafComes(server, bob).ended).toBeNull();
  });

  test("on connections also stop the commands that follow a refused CONNECT", async () => {
    const [red, bob] = await accountAndUser({ limits: { ...NO_LIMITS, conn: 1 } });
    const server = serverOf([red]);
    const [first, second] = [comes(server, bob), server.rawClient()];
    first.send("SUB a 1");
    first.received();
    const sig = signNonce(seedOf(bob), nonceOf(second));
    second.send(`CONNECT ${JSON.stringify({ jwt: bob.jwt, sig })}`, "PUB a 1", "x");
    expect(second.received()).toEqual(["-ERR 'maximum account active connections exceeded'"]);
    expect(first.received()).toEqual([]);
  });

  test("count leaf nodes and clients separately", async () => {
    const [red, bob] = await accountAndUser({ limits: { leaf: 1 } });
    const server = serverOf([red]);
    expect(leafComes(server, bob).ended).toBeNull();
    expect(leafComes(server, bob, { name: "OTHER", server_id: "NOTHER" }).ended).toBe(
      "Maximum Account Connections Exceeded",
    );
    expect(comes(server, bob).ended).toBeNull();
  });

  test("of 0 subscriptions end the login, as for a scoped user whose key has lost its scope", async () => {
    const role = createAccount();
    const red = await account({ signing_keys: [publicKey(role)] });
    const bob = await user(red.keys, {}, { signer: role });
    const server = serverOf([red]);
    for (const peer of [comes(server, bob), leafComes(server, bob)])
      expect(peer.received().at(-1)).toBe("-ERR 'maximum subscriptions exceeded'");
  });

  test("on subscriptions and payloads are the lower of the user's and the account's", async () => {
    const [red, bob] = await accountAndUser({ limits: { subs: 3, payload: 10 } }, { subs: 1, payload: 5 });
    const peer = comes(serverOf([red]), bob);
    peer.received();
    peer.send("SUB a 1", "SUB b 2");
    expect(peer.received()).toEqual(["-ERR 'maximum subscriptions exceeded'"]);
    peer.send("PUB a 6", "123456");
    expect(peer.received()).toContain("-ERR 'Maximum Payload Violation'");
  });
});

describe("expiration", () => {
  test("closes the user's connections with the reason, and its logins fail", async () => {
    const red = await account();
    const bob = await user(red.keys, NO_LIMITS, { exp: NOW + 60 });
    const server = serverOf([red]);
    const [peer, leaf] = [comes(server, bob), leafComes(server, bob)];
    peer.received();
    leaf.received();
    server.wait(59_900);
    expect(peer.ended).toBeNull();
    server.wait(200);
    expect(peer.received()).toContain("-ERR 'User Authentication Expired'");
    expect(leaf.received()).toContain("-ERR 'User Authentication Expired'");
    expect([peer.ended, leaf.ended]).toEqual(["Authentication Expired", "Authentication Expired"]);
    server.wait(1_000);
    expect(comes(server, bob).received()).toEqual([VIOLATION]);
  });

  test("follows the wall clock, also after a suspend or a clock change", async () => {
    const red = await account();
    const bob = await user(red.keys, NO_LIMITS, { exp: NOW + 60 });
    const server = serverOf([red]);
    const [peer, leaf, lasting] = [
      comes(server, bob),
      leafComes(server, bob),
      comes(server, await user(red.keys, NO_LIMITS)),
    ];
    server.dateAhead = 3_600_000;
    expect(comes(server, bob).received()).toEqual([VIOLATION]);
    server.wait(200);
    expect([peer.ended, leaf.ended]).toEqual(["Authentication Expired", "Authentication Expired"]);
    expect(lasting.ended).toBeNull();
    server.dateAhead = -3_600_000;
    expect(comes(server, bob).ended).toBeNull();
  });

  test("of a connection that is already closing does not keep the timer busy", async () => {
    const red = await account();
    const bob = await user(red.keys, NO_LIMITS, { exp: NOW + 60 });
    const server = serverOf([red]);
    const peer = comes(server, bob);
    server.wait(55_000);
    peer.readableBytes = 0;
    peer.send("PING");
    server.wait(6_000);
    expect(peer.session.closing).toBe("Authentication Expired");
    server.wait(3_000);
    expect(peer.session.deadline).toBe(NEVER);
  });

  test("of the operator refuses logins and pushes, and closes no connection", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red], { operators: [{ ...OPERATOR, expires: NOW + 10 }] });
    const peer = comes(server, bob);
    server.wait(10_000);
    expect(update(server, await renewed(red, {}))).toBe("account JWT issuer is not trusted");
    expect([errorsOf(comes(server, bob)), peer.ended]).toEqual([[VIOLATION], null]);
  });

  test("of an account closes its connections", async () => {
    const red = await account({}, { exp: NOW + 60 });
    const bob = await user(red.keys);
    const server = serverOf([red]);
    const peer = comes(server, bob);
    peer.received();
    server.wait(60_100);
    expect(peer.received()).toContain("-ERR 'Account Authentication Expired'");
    expect(peer.ended).toBe("Authentication Expired");
    expect(comes(server, bob).received()).toEqual([VIOLATION]);
  });
});

describe("an updated account JWT", () => {
  test("has no effect if it is older or has another operator's signature", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red]);
    const peer = comes(server, bob);
    const revoked = await renewed(red, { revocations: { "*": NOW + 60 } });
    expect(update(server, await renewed(red, {}, 65))).toBeNull();
    expect(update(server, revoked)).toMatch(/older than the stored/);
    expect(update(server, await renewed(red, {}, 70, createOperator()))).toMatch(/issuer is not trusted/);
    expect(peer.ended).toBeNull();
  });

  test("with a lower connection limit keeps the oldest connections", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red]);
    const peers = [comes(server, bob), comes(server, bob), comes(server, bob)];
    update(server, await renewed(red, { limits: { conn: 2 } }));
    server.settle();
    expect(peers.map(({ ended }) => ended)).toEqual([null, null, "Maximum Account Connections Exceeded"]);
  });

  test("with a lower connection limit counts leaf nodes and revoked users in the order of their arrival", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red]);
    const eve = await user(red.keys);
    const peers = [comes(server, eve), comes(server, bob), leafComes(server, bob), comes(server, eve)];
    const revocations = { [publicKey(eve.keys)]: NOW + 60 };
    update(server, await renewed(red, { limits: { conn: 2 }, revocations }));
    const full = "-ERR 'maximum account active connections exceeded'";
    expect(peers.map(errorsOf)).toEqual([["-ERR 'User Authentication Revoked'"], [], [full], [full]]);
  });

  test("closes nothing if a cache has removed it and it is looked up again unchanged", async () => {
    const [red, bob] = await accountAndUser({ limits: { conn: 1 } });
    const server = serverOf([], { directory: { ...FULL, type: "cache", ttlMillis: 1_000 } });
    server.core.operator!.reconfigure([red.jwt]);
    const peers = [comes(server, bob), leafComes(server, bob)];
    server.wait(1_000);
    const respond = otherResolvers(server, 1);
    comes(server, bob);
    respond(publicKey(red.keys), red.jwt);
    expect(peers.map(errorsOf)).toEqual([[], []]);
  });

  test("with a lower limit of leaf nodes closes the newest", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red]);
    const leafs = [leafComes(server, bob), leafComes(server, bob, { name: "OTHER", server_id: "NOTHER" })];
    update(server, await renewed(red, { limits: { leaf: 1 } }));
    expect(leafs.map(errorsOf)).toEqual([[], ["-ERR 'maximum account active connections exceeded'"]]);
  });

  describe("ends the connections of a role", () => {
    const role = createAccount();
    const keysWith = (more: object) => {
      const template = { ...NO_LIMITS, bearer_token: true, ...more };
      return { signing_keys: [{ kind: "user_scope", key: publicKey(role), role: "r", template }] };
    };
    const revocations = { "*": NOW + 60 };

    test.each([
      ["without an error if its permissions change", keysWith({ pub: { allow: ["a"] } }), []],
      ["without an error if its key is removed", {}, []],
      ["as revoked, even if its key is removed too", { revocations }, ["-ERR 'User Authentication Revoked'"]],
      [
        "as a violation if bearer tokens are forbidden, even if they are revoked too",
        { ...keysWith({}), revocations, limits: { disallow_bearer: true } },
        [VIOLATION],
      ],
    ])("%s", async (_, nats, errors) => {
      const red = await account(keysWith({}));
      const bob = await user(red.keys, {}, { signer: role });
      const server = serverOf([red]);
      const peers = [comes(server, bob), leafComes(server, bob)];
      expect(peers.map(({ ended }) => ended)).toEqual([null, null]);
      update(server, await renewed(red, nats));
      expect(peers.map(errorsOf)).toEqual([errors, errors]);
      expect(peers.map(({ ended }) => ended)).not.toContain(null);
    });
  });

  test("is refused without a directory unless it is valid now", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red]);
    const peer = comes(server, bob);
    for (const period of [{ nbf: NOW + 60 }, { exp: NOW - 1 }])
      expect(update(server, await accountJwt(red.keys, {}, period))).toBe("account validation failed");
    expect([peer.ended, comes(server, bob).ended]).toEqual([null, null]);
  });

  test("that is not valid yet refuses new logins, and closes no connection", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red], { directory: FULL });
    const peer = comes(server, bob);
    update(server, await accountJwt(red.keys, {}, { nbf: NOW + 60 }));
    expect([errorsOf(comes(server, bob)), peer.ended]).toEqual([[VIOLATION], null]);
    server.wait(60_000);
    expect(comes(server, bob).ended).toBeNull();
  });

  test("that has already expired closes the connections", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red], { directory: FULL });
    const peer = comes(server, bob);
    update(server, await accountJwt(red.keys, { limits: { conn: 0 } }, { exp: NOW - 1 }));
    expect(errorsOf(peer)).toEqual(["-ERR 'Account Authentication Expired'"]);
  });

  test("changes the default permissions of users without their own", async () => {
    const [red, bob] = await accountAndUser();
    const own = await user(red.keys, { ...NO_LIMITS, sub: { allow: ["a", "b"] } });
    const server = serverOf([red]);
    const [peer, other] = [comes(server, bob), comes(server, own)];
    for (const each of [peer, other]) each.send("SUB a 1", "SUB b 2");
    for (const each of [peer, other]) each.received();
    update(server, await renewed(red, { default_permissions: { sub: { deny: ["b"] } } }));
    expect(peer.received()).toEqual([`-ERR 'Permissions Violation for Subscription to "b" (sid "2")'`]);
    expect(other.received()).toEqual([]);
    peer.send("PUB b 2", "hi");
    expect(peer.received()).toEqual([]);
    expect(other.received()).toEqual(["MSG b 2 2", "hi"]);
  });

  test("indexes its exports once for all importers", async () => {
    const [red] = await accountAndUser();
    const imports = [{ name: "a", subject: "a.b", type: "stream", account: publicKey(red.keys) }];
    const server = serverOf([red, await account({ imports }), await account({ imports })]);
    using indexOf = spyOn(Exporter.prototype, "indexOf");
    update(server, await renewed(red, { exports: [{ name: "a", subject: "a.>", type: "stream" }] }));
    const indexes = indexOf.mock.results.map(({ value }) => value);
    expect([indexes.length, new Set(indexes).size]).toEqual([2, 1]);
  });

  test("compiles the default permissions once for all connections", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red]);
    const [one, other] = [comes(server, bob).session, comes(server, bob).session];
    update(
      server,
      await renewed(red, { default_permissions: { pub: { deny: ["a"] }, sub: { deny: ["b"] } } }),
    );
    expect([one.in.isOpen, one.out.isOpen]).toEqual([false, false]);
    expect(other.in).toBe(one.in);
    expect(other.out.plain).toBe(one.out.plain);
  });

  test("reports the subscriptions that it denies before it closes a revoked client", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red]);
    const peer = comes(server, bob);
    peer.send("SUB b 2");
    const revocations = { "*": NOW + 60 };
    update(server, await renewed(red, { default_permissions: { sub: { deny: ["b"] } }, revocations }));
    expect(errorsOf(peer)).toEqual([
      `-ERR 'Permissions Violation for Subscription to "b" (sid "2")'`,
      "-ERR 'User Authentication Revoked'",
    ]);
  });

  test("checks very many subscriptions in slices, and delivers nothing that is denied meanwhile", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red]);
    const [peer, publisher] = [comes(server, bob), comes(server, bob)];
    const count = 30_000;
    peer.send(...Array.from({ length: count }, (_, sid) => `SUB secret.${sid} ${sid}`), "SUB open.* kept");
    const publishAll = (): string[] => {
      const subjects = ["open.a", ...Array.from({ length: 100 }, (_, index) => `secret.${index * 300}`)];
      publisher.send(...subjects.map((subject) => `PUB ${subject} 0\r\n`));
      return peer.received().filter((line) => line.startsWith("MSG"));
    };
    expect(publishAll()).toHaveLength(101);
    update(server, await renewed(red, { default_permissions: { sub: { allow: ["open.>"] } } }));
    expect(peer.session.subscriptions.size).toBeGreaterThan(count / 2);
    expect(publishAll()).toEqual([expect.stringMatching(/^MSG open.a kept 0/)]);
    expect(peer.session.subscriptions.size).toBeGreaterThan(count / 3);
    // These take the ids of removed subscriptions that the check has yet to visit.
    peer.send(...Array.from({ length: 100 }, (_, sid) => `UNSUB ${sid}`));
    publisher.send(...Array.from({ length: 100 }, (_, sid) => `SUB open.b ${sid}`));
    while (server.core.cleanup.step());
    expect([peer.session.subscriptions.size, publisher.session.subscriptions.size]).toEqual([1, 100]);
  });

  test.each([
    ["open.>", null],
    ["secret.>", "Maximum Subscriptions Exceeded"],
  ] as const)("applies a lower limit to the subscriptions that %s still allows", async (allowed, reason) => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red]);
    const peer = comes(server, bob);
    peer.send(...Array.from({ length: 12_000 }, (_, sid) => `SUB secret.${sid} ${sid}`));
    const default_permissions = { sub: { allow: [allowed] } };
    update(server, await renewed(red, { default_permissions, limits: { subs: 100 } }));
    while (server.core.cleanup.step());
    expect(peer.session.closing).toBe(reason);
  });

  describe("while a check is unfinished", () => {
    /** Returns a subscriber whose check comes after that of a client with very many subscriptions. */
    async function waiting(sub: { allow: string[] }, ...lines: string[]) {
      const [red, bob] = await accountAndUser();
      const own = await user(red.keys, { ...NO_LIMITS, sub: { allow: [">"] } });
      const server = serverOf([red]);
      const [busy, peer, publisher] = [comes(server, bob), comes(server, bob), comes(server, own)];
      busy.send(...Array.from({ length: 12_000 }, (_, sid) => `SUB open.${sid} ${sid}`));
      peer.send(...lines);
      const publish = (subject: string): string[] => {
        publisher.send(`PUB ${subject} 0\r\n`);
        return peer.received().filter((line) => line.startsWith("MSG"));
      };
      const jwt = await renewed(red, { default_permissions: { sub } });
      return { server, peer, publish, restrict: () => update(server, jwt) };
    }

    test("cached receivers get nothing that is denied", async () => {
      const { server, publish, restrict } = await waiting({ allow: ["open.>"] }, "SUB secret 1");
      expect(publish("secret")).toHaveLength(1);
      restrict();
      expect(server.core.cleanup.isIdle).toBe(false);
      expect(publish("secret")).toEqual([]);
    });

    test("a queue group that is not allowed gets nothing", async () => {
      const { publish, restrict } = await waiting({ allow: ["open.>", "open.a v1"] }, "SUB open.a v2 1");
      restrict();
      expect(publish("open.a")).toEqual([]);
    });

    test("a permitted subscription gets a subject that looks like a wildcard", async () => {
      const { publish, restrict } = await waiting({ allow: ["open.*"] }, "SUB open.* 1");
      expect(publish("open.>")).toHaveLength(1);
      restrict();
      expect(publish("open.>")).toHaveLength(1);
    });
  });

  test("denies messages to the subscriptions that a second CONNECT is still removing", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red]);
    const [peer, publisher] = [comes(server, bob), comes(server, bob)];
    peer.send(...Array.from({ length: 5_000 }, (_, sid) => `SUB secret ${sid}`), "CONNECT {}");
    update(server, await renewed(red, { default_permissions: { sub: { allow: ["open.>"] } } }));
    publisher.send("PUB secret 0\r\n");
    expect([peer.session.closing, server.core.cleanup.isIdle]).toEqual([null, false]);
    expect(peer.received().filter((line) => line.startsWith("MSG")).length).toBe(0);
    peer.send("SUB open.a 1");
    publisher.send("PUB open.a 2", "hi");
    expect(peer.received()).toEqual(["MSG open.a 1 2", "hi"]);
  });

  test("checks subscriptions without copying them, and only if the permissions have changed", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red]);
    const peer = comes(server, bob);
    peer.send(...Array.from({ length: 100 }, (_, sid) => `SUB a.${sid} q${sid} ${sid}`), "SUB b q last");
    peer.received();
    const default_permissions = { sub: { deny: ["b q", "c.>"] } };
    const first = await renewed(red, { default_permissions });
    const second = await renewed(red, { default_permissions, limits: { conn: 5 } }, 120);
    using subjects = spyOn(server.core.subscriptions, "subject");
    using checks = spyOn(SubscribeFilter.prototype, "allowsSubscription");
    update(server, first);
    expect(peer.received()).toEqual([
      `-ERR 'Permissions Violation for Subscription to "b" using queue "q" (sid "last")'`,
    ]);
    expect([checks.mock.calls.length, subjects.mock.calls.length]).toEqual([101, 0]);
    expect(checks.mock.calls.filter(([, , , queue]) => queue !== null)).toHaveLength(1);
    using changes = spyOn(peer.session, "changePermissions");
    update(server, second);
    expect([changes.mock.calls.length, checks.mock.calls.length]).toEqual([1, 101]);
  });

  test("checks a message against new permissions once for all equal subscriptions of a client", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red]);
    const [peer, publisher] = [comes(server, bob), comes(server, bob)];
    const count = 20_000;
    peer.send(...Array.from({ length: count }, (_, sid) => `SUB > ${sid}`), "SUB * denied");
    update(server, await renewed(red, { default_permissions: { sub: { deny: ["*", "b.>"] } } }));
    expect(peer.session.out.hasUncheckedSubscriptions).toBe(true);
    using subscriptions = spyOn(SubscribeFilter.prototype, "allowsSubscription");
    using messages = spyOn(SubscribeFilter.prototype, "allowsMessage");
    const { forwarder } = server.core;
    const receiversOf = (subject: string): number => {
      const [bytes, { account }] = [Buffer.from(subject), publisher.session];
      const hash = hashBytes(hashStart(server.core.seed, account), bytes, 0, bytes.length);
      return forwarder.lookup(account, Source.Local, hash, bytes, 0, bytes.length).plain.length;
    };
    expect(["a.a", "a", "b.a"].map(receiversOf)).toEqual([count, 0, 0]);
    expect(subscriptions.mock.calls.length + messages.mock.calls.length).toBeLessThan(20);
  });

  test("still allows clients to respond to the requests that they have already received", async () => {
    const rights = {
      default_permissions: { pub: { allow: ["none"] }, resp: { max: 1, ttl: 60_000_000_000 } },
    };
    const [red, bob] = await accountAndUser(rights);
    const own = await user(red.keys, { ...NO_LIMITS, pub: { allow: [">"] } });
    const server = serverOf([red]);
    const [responder, asker] = [comes(server, bob), comes(server, own)];
    responder.send("SUB ask 1");
    asker.send("SUB inbox 1", "PUB ask inbox 1", "?");
    for (const each of [responder, asker]) each.received();
    update(server, await renewed(red, { ...rights, limits: { conn: 7 } }));
    responder.send("PUB inbox 1", "!");
    expect(asker.received()).toEqual(["MSG inbox 1 1", "!"]);
  });

  test("with other default permissions makes leaf nodes reconnect", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red]);
    const leaf = leafComes(server, bob);
    update(server, await renewed(red, { limits: { conn: 5 } }));
    expect(leaf.ended).toBeNull();
    update(server, await renewed(red, { default_permissions: { sub: { deny: ["b"] } } }, 61));
    expect([errorsOf(leaf), leaf.ended]).toEqual([[], "Configuration Changed"]);
  });

  test("is not replaced by an older preloaded one in a reload", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red]);
    update(server, await renewed(red, { revocations: { "*": NOW + 60 } }));
    server.core.operator!.reconfigure([red.jwt, await renewed(red, {}, 30)]);
    expect(comes(server, bob).received()).toEqual([VIOLATION]);
  });

  test("stays in effect after a reload that adds accounts, and connections stay open", async () => {
    const [[red, bob], [blue, eve]] = await Promise.all([accountAndUser(), accountAndUser()]);
    const server = serverOf([red]);
    const peer = comes(server, bob);
    const revoked = comes(server, await user(red.keys));
    const jwt = await renewed(red, { revocations: { [revoked.session.user]: NOW + 60 } });
    const { options } = server.core;
    const operator = { ...options.accounts.operator!, preload: [jwt, blue.jwt] };
    server.core.reconfigure({ ...options, accounts: { ...options.accounts, operator } });
    server.settle();
    expect([peer.ended, revoked.ended]).toEqual([null, "Credentials Revoked"]);
    expect(comes(server, eve).ended).toBeNull();
    expect(server.core.hasAccount(peer.session.account)).toBe(true);
    expect(comes(server, bob).ended).toBeNull();
  });

  test("of a new account sends its interest to gateways whose messages were refused before", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([]);
    const remote = server.inbound("B");
    remote.received();
    const key = publicKey(red.keys);
    remote.send(`RMSG ${key} a 2`, "hi");
    expect(remote.received()).toEqual([`A- ${key}`]);
    expect(update(server, red.jwt)).toBeNull();
    expect(readable(remote.received())).toEqual([`start ${key}`, `complete ${key}`]);
    const peer = comes(server, bob);
    peer.send("SUB a 1");
    expect(remote.received()).toEqual([`RS+ ${key} a`]);
    peer.received();
    remote.send(`RMSG ${key} a 2`, "hi");
    expect(peer.received()).toEqual(["MSG a 1 2", "hi"]);
  });
});

function reload({ core }: TestServer, changes: { preload?: string[]; sentinel?: string }): void {
  const { accounts } = core.options;
  const operator = { ...accounts.operator!, ...changes };
  core.reconfigure({ ...core.options, accounts: { ...accounts, operator } });
}

test("each type of resolver refuses a push with nats-server's text, and names the same account", async () => {
  const [red, blue] = await Promise.all([account(), account()]);
  const [RED, BLUE] = [publicKey(red.keys), publicKey(blue.keys)];
  const exports = [{ subject: "a b", type: "stream" }];
  const invalid = signed(operator, { sub: RED, iat: NOW, nats: { type: "account", version: 2, exports } });
  const refusal = (keys: OperatorKeys, jwt: string): string[] => {
    const { resolver } = serverOf([], keys).core.operator!;
    const { replies } = resolver.answerRequest(`$SYS.REQ.ACCOUNT.${BLUE}.CLAIMS.UPDATE`, bytesOf(jwt))!;
    const { account, description } = JSON.parse(replies[0]!).error;
    return [account, description.split(" - ")[0]];
  };
  expect(refusal({}, "")).toEqual([BLUE, "jwt update error"]);
  expect(refusal({}, invalid)).toEqual([BLUE, "jwt update resulted in error"]);
  expect(refusal({ directory: FULL }, invalid)).toEqual([RED, "jwt validation failed"]);
  const directory = { ...FULL, type: "cache" } as const;
  expect(refusal({ directory }, invalid)).toEqual([BLUE, "jwt update cache resulted in error"]);
});

describe("a reload", () => {
  test("that removes an account from a memory resolver ends its connections as a violation", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red]);
    const peers = [comes(server, bob), leafComes(server, bob)];
    reload(server, { preload: [] });
    expect(peers.map(errorsOf)).toEqual([[VIOLATION], [VIOLATION]]);
  });

  test("does not restore a preloaded account that was deleted without a tombstone", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red], { directory: { ...FULL, hardDelete: true } });
    remove(server, red);
    reload(server, {});
    expect(comes(server, bob).received()).toEqual([VIOLATION]);
  });

  test("replaces a JWT of the same second in a directory only with one that sorts later", async () => {
    const red = await account();
    const [first, last] = [red.jwt, await renewed(red, { description: "other" }, 0)].sort();
    const server = serverOf([], { directory: FULL });
    update(server, last!);
    reload(server, { preload: [first!] });
    expect(server.core.operator!.account(publicKey(red.keys))?.jwt).toBe(last!);
  });

  test("that changes default_sentinel closes its connections without an error", async () => {
    const [red, bob] = await accountAndUser({}, { bearer_token: true });
    const server = serverOf([red]);
    reload(server, { sentinel: bob.jwt });
    const peer = comes(server, bob, { jwt: undefined });
    reload(server, { sentinel: (await user(red.keys, { ...NO_LIMITS, bearer_token: true })).jwt });
    expect([errorsOf(peer), peer.ended]).toEqual([[], "Configuration Changed"]);
  });
});

describe("a leaf node that delays its resumable link until the account's JWT has changed", () => {
  /** Logs in, pushes a JWT with these claims, and only then begins the link with these lines. */
  async function delayed(nats: object, lines = "LMSG pay 1\r\n!\r\n") {
    const [red, bob] = await accountAndUser();
    const resumable = { ...PLAIN_LINK, resumeMillisMax: 10_000 };
    const hub = new DrivenServer(optionsOf([red], { leaf: { resumable } }));
    hub.server.now = NOW * 1_000;
    const leaf = hub.leaf();
    hub.settle();
    const sig = signNonce(seedOf(bob), JSON.parse(leaf.take().slice("INFO ".length)).nonce);
    const bytes = hub.resumableLogin(lines, { jwt: bob.jwt, sig });
    const connectBytes = bytes.indexOf("\n") + 1;
    leaf.send(bytes.subarray(0, connectBytes));
    hub.settle();
    expect(update(hub.server, await renewed(red, nats))).toBeNull();
    leaf.send(bytes.subarray(connectBytes));
    hub.settle();
    return leaf.session.closing;
  }

  test("stays connected if the change does not concern it", async () => {
    expect(await delayed({ description: "newer" })).toBeNull();
  });

  test("does not escape its revocation", async () => {
    expect(await delayed({ revocations: { "*": NOW + 60 } })).toBe("Credentials Revoked");
  });

  test("does not keep the old default permissions", async () => {
    expect(await delayed({ default_permissions: { pub: { deny: ["pay"] } } })).toBe("Configuration Changed");
  });

  test("does not keep the old limits", async () => {
    expect(await delayed({ limits: { payload: 1 } }, "LMSG pay 2\r\n!!\r\n")).toBe(
      "Maximum Message Payload Exceeded",
    );
  });
});

describe("an account that must be fetched", () => {
  test("delays a login, and then the data received meanwhile is read", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([], { fetchesAccounts: true });
    const [one, two] = [comes(server, bob), comes(server, bob)];
    one.send("SUB a 1");
    one.sendRaw("PI");
    one.sendRaw("NG\r\n");
    expect([one.received(), two.received()]).toEqual([[], []]);
    expect(server.fetches).toEqual([publicKey(red.keys)]);
    server.core.operator!.fetched(publicKey(red.keys), red.jwt, "");
    expect(one.received().filter((line) => line === "PONG")).toHaveLength(2);
    two.send("PUB a 2", "hi");
    expect(one.received()).toEqual(["MSG a 1 2", "hi"]);
    expect(comes(server, bob).received()).toContain("PONG");
    expect(server.fetches).toHaveLength(1);
  });

  test("is fetched when another server of the cluster has interest in it, and regions receive the interest", async () => {
    const [red] = await accountAndUser();
    const server = serverOf([], { fetchesAccounts: true, route: {}, gateway: {} });
    const key = publicKey(red.keys);
    const region = server.inbound("R");
    region.received();
    const peer = server.route("B");
    peer.send(`RS+ ${key} a`, `RS+ ${key} b`);
    expect(server.fetches).toEqual([key]);
    server.core.operator!.fetched(key, red.jwt, "");
    expect(region.received().filter((line) => line.startsWith("RS+"))).toEqual([
      `RS+ ${key} a`,
      `RS+ ${key} b`,
    ]);
    region.send(`RMSG ${key} a 2`, "hi");
    expect(peer.received()).toEqual([`RMSG ${key} a 2`, "hi"]);
  });

  test("is looked up later if too many lookups are running", () => {
    const server = serverOf([], { fetchesAccounts: true, route: {} });
    const seeds = Array.from({ length: 300 }, () => Buffer.from(createAccount().getSeed()).toString());
    const keys = seeds.map(publicKeyOf);
    server.route("B").send(...keys.map((key) => `RS+ ${key} a`));
    server.wait(20_000);
    expect(server.fetches).toEqual(keys);
  });

  test("is looked up once the system account's route has followed the one with its interest", () => {
    const [server, key] = [serverOf([], { directory: FULL, route: {} }), publicKey(createAccount())];
    const peer = server.route("B");
    peer.send(`RS+ ${key} a`, `RS+ ${SYSTEM} $SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP`);
    server.wait(1_000);
    expect(peer.received().join()).toContain(`$SYS.REQ.ACCOUNT.${key}.CLAIMS.LOOKUP`);
  });

  test("delays a leaf node too", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([], { fetchesAccounts: true });
    const leaf = leafComes(server, bob);
    leaf.send("PING");
    expect(leaf.received()).toEqual([]);
    server.core.operator!.fetched(publicKey(red.keys), red.jwt, "");
    expect(leaf.received()).toContain("PONG");
    expect(server.core.leafsOf(server.account(publicKey(red.keys)))).toHaveLength(1);
  });

  test("does not delay logins to other accounts", async () => {
    const [[red, bob], [, foreign]] = await Promise.all([accountAndUser(), accountAndUser()]);
    const server = serverOf([red], { fetchesAccounts: true });
    comes(server, foreign);
    expect(comes(server, bob).received()).toContain("PONG");
  });

  test("fails the login if its JWT is missing, unsigned or for another account, and is fetched again", async () => {
    const [[red, bob], [blue]] = await Promise.all([accountAndUser(), accountAndUser()]);
    const server = serverOf([], { fetchesAccounts: true });
    const key = publicKey(red.keys);
    const answers = [
      null,
      blue.jwt,
      "x.y.z",
      red.jwt.slice(0, -4),
      await renewed(red, {}, 0, createOperator()),
    ];
    for (const [at, answer] of answers.entries()) {
      // The result that there is no such account is cached for a second.
      expect(comes(server, bob).received()).toEqual(at === 0 ? [] : [VIOLATION]);
      server.wait(1_000);
      const peer = comes(server, bob);
      server.core.operator!.fetched(key, answer, "404 Not Found");
      expect(peer.received()).toEqual([VIOLATION]);
      expect(server.fetches).toHaveLength(at + 1);
    }
    expect(server.logged(key, "404 Not Found")).toHaveLength(1);
  });

  test.each([{ exp: NOW - 1 }, { nbf: NOW + 600 }])(
    "is stored in a directory even if it is not valid now, so that no older JWT is accepted: %j",
    async (period) => {
      const red = await account({}, period);
      const bob = await user(red.keys);
      const server = serverOf([], { directory: FULL });
      const respond = otherResolvers(server, 1);
      const peer = comes(server, bob);
      respond(publicKey(red.keys), red.jwt);
      expect(peer.received()).toEqual([VIOLATION]);
      expect(update(server, await renewed(red, {}, -60))).toContain("jwt is older than the stored jwt");
    },
  );

  test("fails the login if there is no answer, which may take longer than the authentication timeout", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([], { fetchesAccounts: true });
    const peer = comes(server, bob);
    server.wait(4_000);
    expect(peer.received()).toEqual([]);
    server.wait(3_100);
    expect(peer.received()).toEqual([VIOLATION]);
    server.core.operator!.fetched(publicKey(red.keys), red.jwt, "");
    expect(comes(server, bob).received()).toEqual([]);
    expect(server.fetches).toHaveLength(2);
  });

  test("is fetched again after it has expired", async () => {
    const red = await account({}, { exp: NOW + 60 });
    const bob = await user(red.keys);
    const server = serverOf([red], { fetchesAccounts: true });
    server.wait(61_000);
    const peer = comes(server, bob);
    expect(server.fetches).toEqual([publicKey(red.keys)]);
    server.core.operator!.fetched(publicKey(red.keys), await renewed(red, {}), "");
    expect(peer.received()).toContain("PONG");
  });

  test("is not fetched for a login that is invalid in any case", async () => {
    const [, bob] = await accountAndUser({}, { subs: -1 });
    const server = serverOf([], { fetchesAccounts: true });
    const wrong = [{ sig: "x".repeat(86) }, { sig: undefined }, { jwt: `${bob.jwt.slice(0, -8)}AAAAAAAA` }];
    for (const more of wrong) expect(comes(server, bob, more).received()).toEqual([VIOLATION]);
    expect(server.fetches).toEqual([]);
  });

  test("counts towards a limit for each address, which does not affect other addresses", async () => {
    const bob = await user((await account()).keys);
    const server = serverOf([], { fetchesAccounts: true, maxConnections: 1_000 });
    const foreign = (): Member => {
      const issuer_account = publicKey(createAccount());
      return {
        ...bob,
        jwt: signed(bob.keys, { sub: "U", nats: { type: "user", version: 2, issuer_account } }),
      };
    };
    const most = FETCHES_MAX / 2;
    for (let i = 0; i < most; i++) expect(comes(server, foreign()).received()).toEqual([]);
    expect(comes(server, foreign()).received()).toEqual([VIOLATION]);
    expect(server.fetches).toHaveLength(most);
    server.ip = "10.0.0.2";
    expect(comes(server, foreign()).received()).toEqual([]);
    expect(server.fetches).toHaveLength(most + 1);
    server.ip = "10.0.0.1";
    server.core.operator!.fetched(server.fetches[0]!, null, "404 Not Found");
    expect(comes(server, foreign()).received()).toEqual([]);
  });
});

describe("imports, exports and mappings in account JWTs", () => {
  const importOf = (from: Member, more: object) => ({ name: "i", account: publicKey(from.keys), ...more });

  test("provide exported streams and services under their local names", async () => {
    const [shop, seller] = await accountAndUser({
      exports: [
        { name: "s", subject: "orders.>", type: "stream" },
        { name: "r", subject: "price.*", type: "service" },
      ],
    });
    const [buyer, eve] = await accountAndUser({
      imports: [
        importOf(shop, { subject: "orders.eu.>", type: "stream", local_subject: "shop.eu.>" }),
        importOf(shop, { subject: "price.*", type: "service", local_subject: "ask.*" }),
      ],
    });
    const server = serverOf([buyer, shop]);
    const [one, two] = [comes(server, seller), comes(server, eve)];
    two.send("SUB shop.> 1", "SUB _INBOX.x 2");
    one.send("SUB price.apple 1");
    for (const peer of [one, two]) peer.received();
    one.send("PUB orders.eu.1 2", "hi", "PUB orders.us.1 2", "no");
    expect(two.received()).toEqual(["MSG shop.eu.1 1 2", "hi"]);
    two.send("PUB ask.apple _INBOX.x 1", "?");
    const [asked] = one.received();
    expect(asked).toMatch(/^MSG price\.apple 1 _R_\.\S+ 1$/);
    one.send(`PUB ${asked!.split(" ")[3]} 1`, "7");
    expect(two.received()).toEqual(["MSG _INBOX.x 2 1", "7"]);
  });

  test.each([
    ["secret.>", { subject: "secret.>", to: "public.*" }, "secret.x"],
    ["a literal", { subject: "secret", to: "public.*" }, "secret"],
    ["$0", { subject: "public.*", local_subject: "secret.$0" }, "secret.$0"],
  ])("cannot reach a subject that is not exported by renaming a service to %s", async (_, names, subject) => {
    const [shop, seller] = await accountAndUser({ exports: [{ subject: "public.*", type: "service" }] });
    const [buyer, eve] = await accountAndUser({ imports: [importOf(shop, { ...names, type: "service" })] });
    const server = serverOf([buyer, shop]);
    const [one, two] = [comes(server, seller), comes(server, eve)];
    one.send("SUB > 1");
    one.received();
    two.send(`PUB ${subject} 1`, "a");
    expect(one.received()).toEqual([]);
    expect(server.logged("import of", 'does not match the wildcards of "public.*"')).not.toEqual([]);
  });

  test("are left out if they repeat a stream, or have an invalid subject or prefix", async () => {
    const exports = ["a", "b", "c", "d.>.x"].map((subject) => ({ subject, type: "stream" }));
    const [shop, seller] = await accountAndUser({ exports });
    const imports = [
      { subject: "a", to: "first" },
      { subject: "a", to: "second" },
      { subject: "b", to: "*" },
      { subject: "c", to: "x y" },
      { subject: "d.y.x" },
    ].map((names) => importOf(shop, { ...names, type: "stream" }));
    const [buyer, eve] = await accountAndUser({ imports });
    const server = serverOf([buyer, shop]);
    const [one, two] = [comes(server, seller), comes(server, eve)];
    two.send("SUB > 1");
    two.received();
    one.send(...["a", "b", "c", "d.y.x"].flatMap((subject) => [`PUB ${subject} 1`, "m"]));
    expect(two.received()).toEqual(["MSG first.a 1 1", "m"]);
    for (const why of ["already imported", "prefix cannot have wildcards", "invalid subject", "not export"])
      expect(server.logged("import of", why)).not.toEqual([]);
  });

  test("cannot turn an exported token that looks like a placeholder into a wildcard", async () => {
    const exports = ["stream", "service"].map((type) => ({ subject: `${type}.$1.*`, type }));
    const [shop, seller] = await accountAndUser({ exports });
    const imports = [
      { type: "stream", subject: "stream.$1.*", local_subject: "in.*" },
      { type: "service", subject: "wide.*.*", to: "service.$1.*" },
    ].map((names) => importOf(shop, names));
    const [buyer, eve] = await accountAndUser({ imports });
    const server = serverOf([buyer, shop]);
    const [one, two] = [comes(server, seller), comes(server, eve)];
    one.send("SUB service.> 1");
    two.send("SUB in.secret 1");
    for (const peer of [one, two]) peer.received();
    two.send("PUB wide.secret.x 1", "a");
    one.send("PUB stream.secret.secret 1", "b", "PUB stream.$1.secret 1", "c");
    expect(one.received()).toEqual([]);
    expect(two.received()).toEqual(["MSG in.secret 1 1", "c"]);
  });

  test("pass a request on once if two services of one account have the same local subject", async () => {
    const [shop, seller] = await accountAndUser({ exports: [{ subject: "public.*", type: "service" }] });
    const imports = ["public.a", "public.b"].map((to) =>
      importOf(shop, { subject: "q", to, type: "service" }),
    );
    const [buyer, eve] = await accountAndUser({ imports });
    const server = serverOf([buyer, shop]);
    const [one, two] = [comes(server, seller), comes(server, eve)];
    one.send("SUB > 1");
    one.received();
    two.send("PUB q 1", "a");
    expect(one.received().filter((line) => line.includes("MSG public."))).toHaveLength(1);
    expect(server.logged("import of", "the service is already imported")).not.toEqual([]);
  });

  test("are left out if they are wider than the export, of another kind, or revoked", async () => {
    const revocations = { "*": NOW };
    const [shop, seller] = await accountAndUser({
      exports: [
        { subject: "a.*", type: "stream" },
        { subject: "b.>", type: "service" },
        { subject: "c.>", type: "stream", token_req: true, revocations },
        { subject: "d.*.>", type: "stream" },
      ],
    });
    const buyer = createAccount();
    const nats = { subject: "c.>", kind: "stream", type: "activation", version: 2 };
    const token = signed(shop.keys, { sub: publicKey(buyer), iat: NOW, nats });
    const imports = [
      { subject: "a.>" },
      { subject: "b.x.y" },
      { subject: "c.>", token },
      { subject: "d.x.>" },
    ];
    const jwt = await accountJwt(buyer, {
      imports: imports.map((names) => importOf(shop, { ...names, type: "stream" })),
    });
    const server = serverOf([shop, { jwt }]);
    const [one, two] = [comes(server, seller), comes(server, await user(buyer))];
    two.send("SUB > 1");
    two.received();
    one.send(...["a", "b", "c", "d"].flatMap((first) => [`PUB ${first}.x.y 1`, "m"]));
    expect(two.received()).toEqual(["MSG d.x.y 1 1", "m"]);
  });

  test("make the server fetch only public keys of accounts", async () => {
    const known = publicKey(createAccount());
    const imports = ["../../admin?x=", "a.b", known].map((account) => ({
      account,
      subject: "a",
      type: "stream",
    }));
    const server = serverOf([], { fetchesAccounts: true });
    expect(update(server, (await account({ imports })).jwt)).toBeNull();
    expect(server.fetches).toEqual([known]);
  });

  test("no longer follow an exporter that the account's new JWT does not name", async () => {
    const shop = await account();
    const missing = { account: "missing", subject: "a", type: "stream" };
    const buyer = await account({ imports: [importOf(shop, { subject: "a", type: "stream" })] });
    const server = serverOf([shop, buyer]);
    expect(update(server, await renewed(buyer, { imports: [missing] }))).toBeNull();
    expect(update(server, await renewed(shop, { description: "new" }))).toBeNull();
    expect(server.logged("from missing")).toHaveLength(1);
  });

  test("of private exports need an activation token that has not expired", async () => {
    const [shop, seller] = await accountAndUser({
      exports: [{ name: "s", subject: "orders.>", type: "stream", token_req: true }],
    });
    const buyer = createAccount();
    const key = publicKey(buyer);
    const nats = { subject: "orders.>", kind: "stream", type: "activation", version: 2 };
    const token = signed(shop.keys, { sub: key, iat: NOW, exp: NOW + 60, nats });
    const jwtWith = async (token: string) =>
      await accountJwt(buyer, { imports: [importOf(shop, { subject: "orders.>", type: "stream", token })] });
    const eve = await user(buyer);
    const server = serverOf([shop, { jwt: await jwtWith(token) }]);
    const [one, two] = [comes(server, seller), comes(server, eve)];
    two.send("SUB orders.> 1");
    two.received();
    one.send("PUB orders.1 1", "a");
    expect(two.received()).toEqual(["MSG orders.1 1 1", "a"]);
    server.wait(61_000);
    one.send("PUB orders.1 1", "b");
    expect(two.received()).toEqual([]);
  });

  test("and other settings that are not supported are named in the log", async () => {
    const [shop] = await accountAndUser({ exports: [{ name: "s", subject: "orders.>", type: "stream" }] });
    const latency = { sampling: 100, results: "samples" };
    const [buyer, eve] = await accountAndUser({
      imports: [importOf(shop, { subject: "orders.{{account-hash()}}", type: "stream" })],
      exports: [{ name: "q", subject: "q", type: "service", service_latency: latency, allow_trace: true }],
      mappings: { mapped: [{ subject: "to.{{account-hash()}}" }] },
      trace: { dest: "traces" },
    });
    const server = serverOf([buyer, shop]);
    const client = comes(server, eve);
    for (const named of ["import of", "mapping of"])
      expect(server.logged(named, "account-hash functions are not supported")).not.toEqual([]);
    for (const named of ["service_latency", "allow_trace", ": trace"])
      expect(server.logged(`${named} is not supported`)).not.toEqual([]);
    client.received();
    client.send("SUB > 1", "PUB mapped 1", "a");
    expect(client.received()).toEqual(["MSG mapped 1 1", "a"]);
  });

  test("of an export with an account token position must name the importer there", async () => {
    const exports = [{ name: "s", subject: "to.*", type: "stream", account_token_position: 2 }];
    const [shop, seller] = await accountAndUser({ exports });
    const keys = createAccount();
    const own = `to.${publicKey(keys)}`;
    const imports = [own, "to.other", "to.*"].map((subject) => importOf(shop, { subject, type: "stream" }));
    const server = serverOf([shop, { jwt: await accountJwt(keys, { imports }) }]);
    const [one, two] = [comes(server, seller), comes(server, await user(keys))];
    two.send("SUB > 1");
    two.received();
    one.send("PUB to.other 1", "a", `PUB ${own} 1`, "b");
    expect(two.received()).toEqual([`MSG ${own} 1 1`, "b"]);
  });

  test("have no effect without an export, or after it is removed", async () => {
    const exports = [{ name: "s", subject: "orders.>", type: "stream" }];
    const [shop, seller] = await accountAndUser({ exports });
    const [buyer, eve] = await accountAndUser({
      imports: [
        importOf(shop, { subject: "orders.>", type: "stream" }),
        importOf(shop, { subject: "secret", type: "stream" }),
      ],
    });
    const server = serverOf([buyer, shop]);
    const [one, two] = [comes(server, seller), comes(server, eve)];
    two.send("SUB > 1");
    two.received();
    one.send("PUB orders.1 1", "a", "PUB secret 1", "b");
    expect(two.received()).toEqual(["MSG orders.1 1 1", "a"]);
    expect(server.logged("secret", "the account does not export it").length).toBeGreaterThan(0);
    update(server, await renewed(shop, {}));
    one.send("PUB orders.1 1", "c");
    expect(two.received()).toEqual([]);
    update(server, await renewed(shop, { exports }, 61));
    one.send("PUB orders.1 1", "d");
    expect(two.received()).toEqual(["MSG orders.1 1 1", "d"]);
  });

  test("that are left out are logged once, and again only if they have worked in between", async () => {
    const shop = await account();
    const buyer = await account({ imports: [importOf(shop, { subject: "orders", type: "stream" })] });
    const server = serverOf([buyer, shop]);
    update(server, await renewed(shop, {}));
    expect(server.logged("does not export it")).toHaveLength(1);
    update(server, await renewed(shop, { exports: [{ name: "s", subject: "orders", type: "stream" }] }, 61));
    update(server, await renewed(shop, {}, 62));
    expect(server.logged("does not export it")).toHaveLength(2);
  });

  test("change the subjects of the account's messages", async () => {
    const [red, bob] = await accountAndUser({ mappings: { "a.*": [{ subject: "b.$1" }] } });
    const peer = comes(serverOf([red]), bob);
    peer.send("SUB > 1");
    peer.received();
    peer.send("PUB a.x 1", "1");
    expect(peer.received()).toEqual(["MSG b.x 1 1", "1"]);
  });

  test("keep the previous mapping if a pushed JWT has an invalid one", async () => {
    const [red, bob] = await accountAndUser({ mappings: { "old.*": [{ subject: "new.$1" }] } });
    const server = serverOf([red], { directory: FULL });
    const peer = comes(server, bob);
    peer.send("SUB > 1");
    peer.received();
    const invalid = await renewed(red, { mappings: { "old.*": [{ subject: "new.$2" }] } });
    expect(update(server, invalid)).toContain("wildcard index out of range");
    peer.send("PUB old.x 1", "1");
    expect(peer.received()).toEqual(["MSG new.x 1 1", "1"]);
  });

  test("leave out an invalid mapping of a JWT that was not pushed, and lose no message", async () => {
    const mappings = {
      "old.*": [{ subject: "new.$2" }],
      twice: ["A", "B"].map((cluster) => ({ subject: "b", cluster })),
      good: [{ subject: "mapped" }],
    };
    const [red, bob] = await accountAndUser({ mappings });
    const server = serverOf([red]);
    const peer = comes(server, bob);
    peer.send("SUB > 1");
    peer.received();
    peer.send("PUB old.x 1", "1", "PUB good 1", "2");
    expect(peer.received()).toEqual(["MSG old.x 1 1", "1", "MSG mapped 1 1", "2"]);
    for (const why of ["out of range", "duplicate entry"])
      expect(server.logged("mapping", why)).toHaveLength(1);
  });

  test.each([
    [{ disk_storage: -1 }, true],
    [{ streams: 1 }, false],
  ])("include the JetStream API only if a tier has storage: %j", async (R1, isImported) => {
    const [system, admin] = await accountAndUser();
    const [red, bob] = await accountAndUser({ limits: { tiered_limits: { R1 } } });
    const server = serverOf([system, red], { systemAccount: publicKey(system.keys) });
    const peer = comes(server, admin);
    peer.send("SUB $JS.API.> 1");
    peer.received();
    comes(server, bob).send("PUB $JS.API.INFO 0", "");
    expect(peer.received().some((line) => line.includes("MSG $JS.API.INFO"))).toBe(isImported);
  });

  test("fetch the exporting account", async () => {
    const [shop, seller] = await accountAndUser({ exports: [{ name: "s", subject: "o", type: "stream" }] });
    const [buyer, eve] = await accountAndUser({
      imports: [importOf(shop, { subject: "o", type: "stream" })],
    });
    const server = serverOf([buyer], { fetchesAccounts: true });
    const two = comes(server, eve);
    two.send("SUB o 1");
    two.received();
    expect(server.fetches).toEqual([publicKey(shop.keys)]);
    server.core.operator!.fetched(publicKey(shop.keys), shop.jwt, "");
    comes(server, seller).send("PUB o 1", "1");
    expect(two.received()).toEqual(["MSG o 1 1", "1"]);
  });
});

const remove = (server: TestServer, { keys }: Member): void =>
  void server.core.operator!.resolver.answerRequest(
    "$SYS.REQ.CLAIMS.DELETE",
    bytesOf(deletion([publicKey(keys)])),
  );

describe("the account of a leaf node remote", () => {
  function spokeOf({ keys }: Member, known: readonly Member[], more: OperatorKeys = {}): TestServer {
    const account = publicKey(keys);
    const leaf = { remotes: [{ account }] };
    const accounts = { names: [account] };
    const server = serverOf(known, { directory: FULL, gateway: null, leaf, accounts, ...more });
    server.core.start(server.now);
    return server;
  }

  test("is fetched before the hub is dialed, so its users can log in when the hub is down", async () => {
    const [red, bob] = await accountAndUser();
    const server = spokeOf(red, []);
    expect(server.core.leafs!.remotes.all[0]!.reason).toBe("Missing Account");
    const respond = otherResolvers(server, 1);
    server.wait(2_500);
    expect(server.leafDials).toEqual([]);
    respond(publicKey(red.keys), red.jwt);
    expect(server.leafDials).toHaveLength(1);
    server.core.operator!.resolver.peers = null;
    expect(comes(server, bob).received()).toContain("PONG");
  });

  test.each(["is deleted", "expires"])("closes the link when it %s, until it has a new JWT", async (how) => {
    const red = await account({}, { exp: NOW + 5 });
    const server = spokeOf(red, [red]);
    const hub = server.hub("HUB");
    if (how === "expires") server.wait(5_000);
    else remove(server, red);
    expect(errorsOf(hub)).toEqual(["-ERR 'Account Authentication Expired'"]);
    server.wait(5_000);
    expect(server.leafDials).toEqual([]);
    update(server, await renewed(red, {}));
    server.wait(5_000);
    expect(server.hub("HUB").session.ready).toBe(true);
  });

  test("is not dialed before its JWT is valid", async () => {
    const red = await account({}, { nbf: NOW + 60 });
    const server = spokeOf(red, [red]);
    server.wait(55_000);
    expect(server.leafDials).toEqual([]);
    server.wait(10_000);
    expect(server.hub("HUB").session.ready).toBe(true);
  });

  test("closes the link when a reload removes it from a memory resolver", async () => {
    const red = await account();
    const key = publicKey(red.keys);
    const server = serverOf([red], {
      gateway: null,
      leaf: { remotes: [{ account: key }] },
      accounts: { names: [key] },
    });
    server.core.start(server.now);
    const hub = server.hub("HUB");
    reload(server, { preload: [] });
    expect(errorsOf(hub)).toEqual([VIOLATION]);
    server.wait(5_000);
    expect(server.leafDials).toEqual([]);
  });

  test("is not dialed for a remote that a reload has removed during the lookup", async () => {
    const red = await account();
    const server = spokeOf(red, []);
    const respond = otherResolvers(server, 1);
    server.wait(2_500);
    const { options } = server.core;
    server.core.reconfigure({ ...options, leaf: { ...options.leaf!, remotes: [] } });
    respond(publicKey(red.keys), red.jwt);
    expect(server.leafDials.length).toBe(0);
  });

  test("must still exist when the dial succeeds", async () => {
    const red = await account();
    const server = spokeOf(red, [red]);
    remove(server, red);
    expect(server.rawHub().session.closing).toBe("Missing Account");
  });

  test.each(["east/1", "east"])("needs no JWT in a sidecar named %s", async (gateway) => {
    const identity = { ...DEFAULT_GATEWAY.identity, gateway };
    expect(spokeOf(await account(), [], { gateway: { identity } }).leafDials).toHaveLength(1);
  });
});

describe.each(["full", "cache"] as const)("a %s resolver without the system account's JWT", (type) => {
  async function cold(more: OperatorKeys = {}) {
    const signer = createAccount();
    const [system, admin] = await accountAndUser({ signing_keys: [publicKey(signer)] });
    const key = publicKey(system.keys);
    const server = serverOf([], { directory: { ...FULL, type }, systemAccount: key, ...more });
    return { server, system, admin, key, delegate: await user(system.keys, NO_LIMITS, { signer }) };
  }

  test("admits only the users of the account's own key, who can push the JWT", async () => {
    const { server, system, admin, delegate } = await cold();
    expect(comes(server, delegate).received()).toEqual([VIOLATION]);
    expect(comes(server, admin, { sig: undefined }).received()).toEqual([VIOLATION]);
    expect(comes(server, await user(createAccount())).received()).toEqual([VIOLATION]);
    const peer = comes(server, admin);
    expect(server.core.operator!.resolver.store.size).toBe(0);
    peer.send(`PUB $SYS.REQ.CLAIMS.UPDATE ${system.jwt.length}`, system.jwt);
    expect([peer.ended, comes(server, delegate).ended]).toEqual([null, null]);
  });

  test("looks the JWT up until it arrives, and applies it to the users that it has admitted", async () => {
    const { server, system, admin, key } = await cold();
    const peer = comes(server, admin);
    const respond = otherResolvers(server, 1);
    server.wait(1_000);
    respond(key, "");
    server.wait(1_000);
    respond(key, await renewed(system, { revocations: { "*": NOW + 60 } }));
    expect(errorsOf(peer)).toEqual(["-ERR 'User Authentication Revoked'"]);
    expect(comes(server, admin).received()).toEqual([VIOLATION]);
  });

  test("admits nobody if an operator requires signing keys", async () => {
    const strict = { ...operatorOfKey(publicKey(createOperator())), strictSigningKeyUsage: true };
    const { server, admin } = await cold({ operators: [OPERATOR, strict] });
    expect(comes(server, admin).received()).toEqual([VIOLATION]);
  });
});

describe("a deleted account", () => {
  test("is not created again by a fetched or preloaded JWT from before the deletion", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([], { directory: FULL, fetchesAccounts: true });
    update(server, red.jwt);
    remove(server, red);
    server.core.operator!.reconfigure([red.jwt]);
    server.wait(1_000);
    const peer = comes(server, bob);
    expect(server.fetches).toContain(publicKey(red.keys));
    server.core.operator!.fetched(publicKey(red.keys), red.jwt, "");
    expect(peer.received()).toEqual([VIOLATION]);
  });

  test("refuses a login at once for a second, and then when all other servers have answered", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red], { directory: FULL });
    const respond = otherResolvers(server, 2);
    remove(server, red);
    expect(comes(server, bob).received()).toEqual([VIOLATION]);
    server.wait(1_000);
    const peer = comes(server, bob);
    respond(publicKey(red.keys), "");
    expect(peer.received()).toEqual([]);
    respond(publicKey(red.keys), "");
    expect(peer.received()).toEqual([VIOLATION]);
  });

  test("refuses a login after the first empty answer if no other server is known", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([], { directory: FULL });
    const respond = otherResolvers(server, 0);
    const peer = comes(server, bob);
    expect(peer.received()).toEqual([]);
    respond(publicKey(red.keys), "");
    expect(peer.received()).toEqual([VIOLATION]);
  });

  test("no longer imports services for a hub that still has it", async () => {
    const [shop, seller] = await accountAndUser({
      exports: [{ name: "r", subject: "price", type: "service" }],
    });
    const buyer = await account({
      imports: [{ name: "i", account: publicKey(shop.keys), subject: "price", type: "service" }],
    });
    const leaf = { remotes: [{ account: publicKey(buyer.keys) }] };
    const server = serverOf([buyer, shop], { directory: FULL, leaf });
    const [service, hub] = [comes(server, seller), server.hub("HUB")];
    service.send("SUB price 1");
    service.received();
    const ask = (): string[] => {
      hub.send("LMSG price 1", "?");
      return service.received();
    };
    expect(ask()).toEqual(["MSG price 1 1", "?"]);
    remove(server, buyer);
    expect(ask()).toEqual([]);
  });

  test("exists again if one message of a pack deletes it and has a later JWT", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red], { directory: FULL });
    const { resolver } = server.core.operator!;
    const key = publicKey(red.keys);
    const pack = `-${key}|${deletion([key])}\n${key}|${await renewed(red, {})}`;
    const peer = comes(server, bob);
    peer.received();
    resolver.peers = { reaches: () => true, request: (_, __, onReply) => onReply(bytesOf(pack)) };
    resolver.catchUp(server.now);
    resolver.tick(server.now);
    server.settle();
    expect(peer.received()).toEqual(["-ERR 'Account Authentication Expired'"]);
    expect(server.core.users.own.has(server.core.accounts.idOf(key))).toBe(true);
  });
});

describe("a full cache whose directory also has the system account's file", () => {
  async function restarted() {
    const [[system, admin], red] = await Promise.all([accountAndUser(), account()]);
    const [systemAccount, other] = [publicKey(system.keys), publicKey(red.keys)];
    const server = serverOf([], { directory: { ...FULL, type: "cache", limit: 1 }, systemAccount });
    const jwt = await renewed(system, { revocations: { "*": NOW + 60 } });
    const files = [
      { file: `${systemAccount}.jwt`, key: systemAccount, jwt },
      { file: `${other}.jwt`, key: other, jwt: red.jwt },
    ];
    server.core.operator!.restore(files);
    return { server, admin, files };
  }

  test("applies that account's revocations although the next file evicts it", async () => {
    const { server, admin } = await restarted();
    expect(comes(server, admin).received()).toEqual([VIOLATION]);
  });

  test("finds no change when a reload reads the same files", async () => {
    const { server, files } = await restarted();
    expect(server.core.operator!.restore(files)).toEqual([]);
  });
});

describe.each([
  ["after its TTL", { ttlMillis: 1_000 }],
  ["to make room", { limit: 2 }],
])("an account in use that a cache has removed %s", (_, bounds) => {
  const exports = [{ name: "s", subject: "orders", type: "stream" }];

  /** A seller is connected, and so is a buyer that imports its orders. The cache has neither account. */
  async function evicted(buyerOptions: object = {}) {
    const [shop, seller] = await accountAndUser({ exports });
    const imports = [{ name: "i", account: publicKey(shop.keys), subject: "orders", type: "stream" }];
    const buyer = await account({ imports }, buyerOptions);
    const directory = { ...FULL, type: "cache", hardDelete: true, ...bounds } as const;
    const server = serverOf([], { directory });
    server.core.operator!.reconfigure([shop.jwt, buyer.jwt]);
    const [one, two] = [comes(server, seller), comes(server, await user(buyer.keys))];
    two.send("SUB orders 1");
    server.core.operator!.reconfigure([(await account()).jwt, (await account()).jwt]);
    server.wait(1_000);
    const { resolver } = server.core.operator!;
    expect([shop, buyer].map(({ keys }) => resolver.store.jwt(publicKey(keys)))).toEqual([null, null]);
    two.received();
    const isImported = (): boolean => {
      one.send("PUB orders 1", "a");
      return two.received().length > 0;
    };
    expect(isImported()).toBe(true);
    return { server, resolver, shop, buyer, two, isImported };
  }
  const REVOKED = { revocations: { "*": NOW + 60 } };

  test("loses the users that a pushed JWT revokes", async () => {
    const { server, buyer, two } = await evicted();
    update(server, await renewed(buyer, REVOKED));
    expect(two.received()).toEqual(["-ERR 'User Authentication Revoked'"]);
  });

  test("loses the users that were revoked while the server was a standby", async () => {
    const { server, resolver, buyer, two } = await evicted();
    const jwt = bytesOf(await renewed(buyer, REVOKED));
    resolver.peers = { reaches: () => true, request: (_, __, onReply) => onReply(jwt) };
    resolver.catchUp(server.now);
    expect(two.received()).toEqual(["-ERR 'User Authentication Revoked'"]);
  });

  test("loses its users when it is deleted", async () => {
    const { resolver, buyer, two } = await evicted();
    resolver.answerRequest("$SYS.REQ.CLAIMS.DELETE", bytesOf(deletion([publicKey(buyer.keys)])));
    expect(two.received()).toEqual(["-ERR 'Account Authentication Expired'"]);
  });

  test("loses its users when it expires", async () => {
    const { server, two } = await evicted({ exp: NOW + 10 });
    server.wait(10_000);
    expect(two.received()).toEqual(["-ERR 'Account Authentication Expired'"]);
  });

  test("loses an import whose export is withdrawn", async () => {
    const { server, shop, isImported } = await evicted();
    server.core.operator!.reconfigure([await renewed(shop, {})]);
    expect(isImported()).toBe(false);
  });

  test("admits users while no other resolver can be asked, and is looked up otherwise", async () => {
    const { server, buyer } = await evicted();
    const eve = await user(buyer.keys);
    expect(comes(server, eve).received()).toContain("PONG");
    const respond = otherResolvers(server, 1);
    const peer = comes(server, eve);
    respond(publicKey(buyer.keys), "");
    expect(peer.received()).toEqual([VIOLATION]);
  });

  test("admits users after a lookup without an answer", async () => {
    const { server, buyer } = await evicted();
    otherResolvers(server, 1);
    const peer = comes(server, await user(buyer.keys));
    server.wait(1_900);
    expect(peer.received()).toContain("PONG");
  });

  test("stays unknown in an outage once a resolver has answered that it has no JWT", async () => {
    const { server, resolver, buyer } = await evicted();
    const eve = await user(buyer.keys);
    const respond = otherResolvers(server, 2);
    const peer = comes(server, eve);
    respond(publicKey(buyer.keys), "");
    server.wait(1_900);
    expect(peer.received()).toEqual([VIOLATION]);
    resolver.peers = null;
    expect(comes(server, eve).received()).toEqual([VIOLATION]);
    update(server, await renewed(buyer, {}));
    expect(comes(server, eve).received()).toContain("PONG");
  });

  test("is not replaced by an older JWT", async () => {
    const { server, buyer } = await evicted();
    expect(update(server, await renewed(buyer, {}, -60))).toContain("older");
  });
});

describe("updating accounts by requests", () => {
  const request = (peer: Peer<Session>, subject: string, payload: string): unknown => {
    peer.send(`PUB ${subject} _INBOX.x ${payload.length}`, payload);
    const [head, text] = peer.received();
    expect(head).toMatch(/^MSG _INBOX\.x 1 \d+$/);
    return text === "" ? "" : JSON.parse(text!);
  };

  test("works for users of the system account: they push, look up and list accounts", async () => {
    const [[system, admin], [red, bob]] = await Promise.all([accountAndUser(), accountAndUser()]);
    const server = serverOf([system, red], { systemAccount: publicKey(system.keys) });
    const [peer, cut] = [comes(server, admin), comes(server, bob)];
    peer.send("SUB _INBOX.> 1");
    for (const each of [peer, cut]) each.received();
    const key = publicKey(red.keys);
    const jwt = await renewed(red, { revocations: { "*": NOW + 60 } });
    expect(request(peer, "$SYS.REQ.CLAIMS.UPDATE", jwt)).toMatchObject({
      data: { account: key, code: 200, message: "jwt updated" },
    });
    expect(cut.received()).toEqual(["-ERR 'User Authentication Revoked'"]);
    expect(request(peer, "$SYS.REQ.CLAIMS.LIST", "")).toMatchObject({
      data: [key, publicKey(system.keys)].sort(),
      server: { name: "isthmus-1" },
    });
    expect(request(peer, "$SYS.REQ.CLAIMS.UPDATE", "x.y.z")).toMatchObject({ error: { code: 500 } });
    const blue = await account();
    expect(request(peer, `$SYS.REQ.ACCOUNT.${publicKey(blue.keys)}.CLAIMS.UPDATE`, blue.jwt)).toMatchObject({
      data: { code: 200 },
    });
    expect(comes(server, await user(blue.keys)).ended).toBeNull();
    peer.send(`PUB $SYS.REQ.ACCOUNT.${key}.CLAIMS.LOOKUP _INBOX.x 0`, "");
    expect(peer.received()[1]).toBe(jwt);
  });

  test("ignores the headers of a push", async () => {
    const [[system, admin], [red, bob]] = await Promise.all([accountAndUser(), accountAndUser()]);
    const server = serverOf([system], { systemAccount: publicKey(system.keys) });
    const head = "NATS/1.0\r\nA: b\r\n\r\n";
    const line = `HPUB $SYS.REQ.CLAIMS.UPDATE ${head.length} ${head.length + red.jwt.length}`;
    comes(server, admin, { headers: true }).send(line, head + red.jwt);
    expect(comes(server, bob).received()).toContain("PONG");
  });

  test("does not work for other users", async () => {
    const [red, bob] = await accountAndUser();
    const server = serverOf([red]);
    const peer = comes(server, bob);
    peer.received();
    const jwt = await renewed(red, { revocations: { "*": NOW + 60 } });
    peer.send(`PUB $SYS.REQ.CLAIMS.UPDATE ${jwt.length}`, jwt);
    expect(peer.ended).toBeNull();
    expect(comes(server, bob).ended).toBeNull();
  });
});
