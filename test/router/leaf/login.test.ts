// The login of a leaf node, and the account that it gets: leafnode.md §7.

import { describe, expect, test } from "bun:test";
import { createUser, type KeyPair } from "@nats-io/nkeys";
import type { LeafAuthorization } from "../../../src/router/leaf/options.ts";
import { documentOf } from "../../support/leaf-peer.ts";
import { connectOf, TestServer, type TestServerOptions } from "../../support/test-server.ts";

const REFUSED = "refused";

/** The account and user that a leaf node gets. */
function outcome(
  options: TestServerOptions,
  connect: object | ((nonce: string) => object),
  how = {},
): string {
  const server = new TestServer(options);
  const leaf = server.rawLeaf(how);
  const nonce = String(documentOf(leaf.received()[0])["nonce"]);
  leaf.send(connectOf("one", typeof connect === "function" ? connect(nonce) : connect));
  const [heard] = leaf.received();
  if (heard === "-ERR 'Authorization Violation'") {
    expect(leaf.ended).toBe("Authentication Failure");
    expect(server.logged("authentication error")).toHaveLength(1);
    return REFUSED;
  }
  const account = String(documentOf(heard)["remote_account"]);
  expect(server.core.accounts.text(leaf.session.account)).toBe(account);
  expect(server.core.leafsOf(server.account(account))).toHaveLength(1);
  return `${account} ${(leaf.session as unknown as { user: string }).user}`.trim();
}

const blockOf = (
  authorization: Partial<LeafAuthorization>,
  more: TestServerOptions = {},
): TestServerOptions => ({
  ...more,
  leaf: { listen: { authorization: { users: [], nkey: null, account: null, ...authorization } } },
});

const signed =
  (pair: KeyPair, text?: string) =>
  (nonce: string): object => ({
    nkey: pair.getPublicKey(),
    sig: Buffer.from(pair.sign(Buffer.from(text ?? nonce))).toString("base64url"),
  });

describe("without an authorization block, leaf nodes log in like clients", () => {
  test("with user and password, to the user's account", () => {
    expect(outcome({}, { user: "a", pass: "a" })).toBe("ACC a");
    expect(outcome({}, { user: "b", pass: "b" })).toBe("ACC2 b");
    expect(outcome({}, { user: "b", pass: "a" })).toBe(REFUSED);
    expect(outcome({}, { user: "nobody", pass: "" })).toBe(REFUSED);
  });

  test("without credentials as no_auth_user, and not at all if there is none", () => {
    expect(outcome({}, {})).toBe("$G g");
    expect(outcome({ accounts: { noAuthUser: null } }, {})).toBe(REFUSED);
  });

  test("with a token, to the global account", () => {
    const accounts = { token: "sesame", users: [] };
    expect(outcome({ accounts }, { auth_token: "sesame", user: "sesame" })).toBe("$G");
    expect(outcome({ accounts }, { auth_token: "other" })).toBe(REFUSED);
  });

  test("with an nkey and a signature of the connection's nonce", () => {
    const [pair, other] = [createUser(), createUser()];
    const users = [{ user: null, password: null, nkey: pair.getPublicKey(), account: "ACC" }];
    const accounts = { users, noAuthUser: null };
    expect(outcome({ accounts }, signed(pair))).toBe(`ACC ${pair.getPublicKey()}`);
    expect(outcome({ accounts }, signed(pair, "another nonce"))).toBe(REFUSED);
    expect(outcome({ accounts }, signed(other))).toBe(REFUSED);
    expect(outcome({ accounts }, { nkey: pair.getPublicKey() })).toBe(REFUSED);
  });

  test("with any credentials if no users are configured", () => {
    expect(outcome({ accounts: { users: [], noAuthUser: null } }, { user: "x", pass: "y" })).toBe("$G");
  });

  test("without credentials over WebSocket as no_auth_user of the websocket block", () => {
    const accounts = { webSocketNoAuthUser: "b" };
    expect(outcome({ accounts }, {}, { webSocket: true })).toBe("ACC2 b");
    expect(outcome({ accounts }, {})).toBe("$G g");
  });

  test("to the system account, which INFO announces", () => {
    const server = new TestServer();
    const leaf = server.rawLeaf();
    leaf.received();
    leaf.send(connectOf("one", { user: "s", pass: "s" }));
    expect(documentOf(leaf.received()[0])).toMatchObject({ remote_account: "$SYS", acc_is_sys: true });
  });
});

describe("with an authorization block, only its users can log in", () => {
  const users = [
    { user: "east", password: "e", account: "ACC" },
    { user: "west", password: "w", account: null },
  ];

  test("a user's account defaults to the block's account, and then to the global account", () => {
    expect(outcome(blockOf({ users }), { user: "east", pass: "e" })).toBe("ACC east");
    expect(outcome(blockOf({ users }), { user: "west", pass: "w" })).toBe("$G west");
    expect(outcome(blockOf({ users, account: "ACC2" }), { user: "west", pass: "w" })).toBe("ACC2 west");
    expect(outcome(blockOf({ users, account: "ACC2" }), { user: "east", pass: "e" })).toBe("ACC east");
  });

  test("a wrong password, a client's user and no credentials are refused, even with no_auth_user", () => {
    for (const connect of [{ user: "east", pass: "w" }, { user: "a", pass: "a" }, {}, { user: "east" }]) {
      expect(outcome(blockOf({ users }), connect)).toBe(REFUSED);
    }
  });

  test("the nkey of the block needs a signature of the nonce", () => {
    const [pair, other] = [createUser(), createUser()];
    const options = blockOf({ nkey: pair.getPublicKey(), account: "ACC" });
    expect(outcome(options, signed(pair))).toBe(`ACC ${pair.getPublicKey()}`);
    expect(outcome(options, signed(pair, "replayed"))).toBe(REFUSED);
    expect(outcome(options, signed(other))).toBe(REFUSED);
    expect(outcome(options, { user: "a", pass: "a" })).toBe(REFUSED);
  });

  test("a block with only an account assigns it to all leaf nodes if no users are configured", () => {
    const nobody = { accounts: { users: [], noAuthUser: null } };
    expect(outcome(blockOf({ account: "ACC" }, nobody), {})).toBe("ACC");
    expect(outcome(blockOf({ account: "ACC" }), { user: "b", pass: "b" })).toBe("ACC2 b");
    expect(outcome(blockOf({ account: "ACC" }), { user: "b", pass: "x" })).toBe(REFUSED);
  });
});

describe("certificates", () => {
  const certificate = { hosts: ["leaf.example"], all: ["leaf@example", "leaf.example", "CN=leaf"] };
  const mapped = (authorization: Partial<LeafAuthorization> | null): TestServerOptions => {
    const { listen } = authorization === null ? { listen: {} } : blockOf(authorization).leaf!;
    const users = [{ user: "CN=leaf", password: null, account: "ACC" }];
    return { accounts: { users }, leaf: { listen: { ...listen, verifyAndMap: true } } };
  };
  const how = { secure: true, certificate };

  test("are mapped to a user of the block or of the clients", () => {
    const users = [{ user: "leaf.example", password: "y", account: "ACC2" }];
    expect(outcome(mapped({ users }), { pass: "y" }, how)).toBe("ACC2 leaf.example");
    expect(outcome(mapped(null), {}, how)).toBe("ACC CN=leaf");
  });

  test("do not replace the signature of an nkey user, whether in the block or among the clients", () => {
    const [pair, other] = [createUser(), createUser()];
    const own = mapped({ nkey: pair.getPublicKey(), account: "ACC2" });
    expect(outcome(own, {}, how)).toBe(REFUSED);
    expect(outcome(own, { user: "CN=leaf" }, how)).toBe(REFUSED);
    expect(outcome(own, signed(other), how)).toBe(REFUSED);
    expect(outcome(own, signed(pair), how)).toBe(`ACC2 ${pair.getPublicKey()}`);
    const users = [
      { user: "CN=leaf", password: null, account: "ACC" },
      { user: null, password: null, nkey: pair.getPublicKey(), account: "ACC2" },
    ];
    const shared = { ...mapped(null), accounts: { users } };
    expect(outcome(shared, signed(pair), how)).toBe(`ACC2 ${pair.getPublicKey()}`);
    expect(outcome(shared, {}, how)).toBe("ACC CN=leaf");
  });

  test("do not replace the password of a user in the authorization block", () => {
    const users = [{ user: "leaf.example", password: "y", account: "ACC2" }];
    expect(outcome(mapped({ users }), {}, how)).toBe(REFUSED);
  });

  test("do not replace the password of a client user", () => {
    const options = mapped(null);
    const users = [{ user: "CN=leaf", password: "x", account: "ACC" }];
    expect(outcome({ ...options, accounts: { users } }, {}, how)).toBe(REFUSED);
    expect(outcome({ ...options, accounts: { users } }, { pass: "x" }, how)).toBe("ACC CN=leaf");
  });

  test("without a matching user are refused, whatever the password; so are connections without one", () => {
    const users = [{ user: "other", password: "y", account: "ACC2" }];
    expect(outcome(mapped({ users }), { user: "other", pass: "y" }, how)).toBe(REFUSED);
    expect(outcome(mapped(null), { user: "CN=leaf", pass: "x" }, {})).toBe(REFUSED);
  });

  test("are used when TLS is established after INFO", () => {
    const options = mapped(null);
    const listen = { ...options.leaf!.listen!, tlsRequired: true };
    const server = new TestServer({ ...options, leaf: { listen } });
    const leaf = server.rawLeaf();
    leaf.received();
    leaf.session.tlsEstablished(certificate, server.now);
    leaf.send(connectOf("one"));
    expect(documentOf(leaf.received()[0])["remote_account"]).toBe("ACC");
  });
});

test("leaf nodes receive messages and interest only from their own account", () => {
  const server = new TestServer();
  const leafs = ["g", "a", "b"].map((user) => server.spoke(user, { user, pass: user }));
  const clients = ["g", "a", "b"].map((user) => server.client({ user, pass: user }));
  for (const each of [...leafs, ...clients]) each.received();
  for (const leaf of leafs) leaf.send("LS+ x", "LS+ x q 1");
  clients[1]!.send("PUB x 1\r\n1");
  expect(leafs.map((leaf) => leaf.received())).toEqual([[], ["LMSG x | q 1", "1"], []]);
  for (const client of clients) client.send("SUB y 1");
  expect(leafs.map((leaf) => leaf.received())).toEqual([["LS+ y"], ["LS+ y"], ["LS+ y"]]);
  leafs[2]!.send("LMSG y 1\r\n2");
  expect(clients.map((client) => client.received())).toEqual([[], [], ["MSG y 1 1", "2"]]);
});

test("a remote uses the account that it is configured with", () => {
  const server = new TestServer({ leaf: { remotes: [{ account: "ACC" }, { account: "ACC2" }] } });
  const [first, second] = [server.hub("e1"), server.hub("e2")];
  expect([first, second].map(({ session }) => server.core.accounts.text(session.account))).toEqual([
    "ACC",
    "ACC2",
  ]);
  server.client({ user: "a", pass: "a" }).send("SUB x 1");
  expect([first.received(), second.received()]).toEqual([["LS+ x"], []]);
});

test("a leaf node with allow_responses can respond to each of its requests", () => {
  const permissions = {
    publish: { allow: [], deny: [] },
    subscribe: { allow: null, deny: [] },
    responses: { max: 1, expiresMillis: 5_000 },
  };
  const users = [
    { user: "svc", password: "s", account: "$G", permissions },
    { user: "g", password: "g", account: "$G" },
  ];
  const server = new TestServer({ fastPath: true, accounts: { users } });
  const leaf = server.spoke("s1", { user: "svc", pass: "s" });
  leaf.send("LS+ svc");
  const asker = server.client({ user: "g", pass: "g" });
  asker.send("SUB _INBOX.> 1");
  for (let i = 0; i < 9; i++) {
    asker.send(`PUB svc _INBOX.${i} 1`, "?");
    leaf.send(`LMSG _INBOX.${i} 1`, "!");
    expect(asker.received()).toEqual([`MSG _INBOX.${i} 1 1`, "!"]);
  }
});
