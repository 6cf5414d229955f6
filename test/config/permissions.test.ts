// Users by name and by nkey, and their publish and subscribe permissions.

import { describe, expect, test } from "bun:test";
import { createAccount, createUser } from "@nats-io/nkeys";
import type { UserOptions } from "../../src/router/auth/options.ts";
import { configuration, diagnostics } from "./support.ts";

const ALL = { allow: null, deny: [] };

function usersOf(text: string): readonly UserOptions[] {
  return configuration(text).accounts.users;
}

function permissionsOf(text: string): UserOptions["permissions"] | undefined {
  return usersOf(`accounts: {A: {users: [{user: u, password: p, permissions: ${text}}]}}`)[0]?.permissions;
}

describe("permissions", () => {
  test.each([
    ["{}", { publish: ALL, subscribe: ALL }],
    ["{publish: orders.eu}", { publish: { allow: ["orders.eu"], deny: [] }, subscribe: ALL }],
    ["{pub: [a, 'b.*']}", { publish: { allow: ["a", "b.*"], deny: [] }, subscribe: ALL }],
    [
      "{import: a, export: b}",
      { publish: { allow: ["a"], deny: [] }, subscribe: { allow: ["b"], deny: [] } },
    ],
    ["{sub: {deny: '>'}}", { publish: ALL, subscribe: { allow: null, deny: [">"] } }],
    ["{publish: {}}", { publish: ALL, subscribe: ALL }],
    [
      "{subscribe: {Allow: [a, b], deny: [c]}, allow_responses: false}",
      { publish: ALL, subscribe: { allow: ["a", "b"], deny: ["c"] } },
    ],
    [
      "{allow_responses: true}",
      {
        publish: { allow: [], deny: [] },
        subscribe: ALL,
        responses: { max: 1, expiresMillis: 120_000 },
      },
    ],
    [
      "{publish: {deny: c}, allow_responses: {max: 0}}",
      {
        publish: { allow: [], deny: ["c"] },
        subscribe: ALL,
        responses: { max: 1, expiresMillis: 120_000 },
      },
    ],
    [
      "{publish: a, allow_responses: {max: 5, expires: 10s}}",
      {
        publish: { allow: ["a"], deny: [] },
        subscribe: ALL,
        responses: { max: 5, expiresMillis: 10_000 },
      },
    ],
  ])("%s", (text, permissions) => {
    expect(permissionsOf(text)).toEqual(permissions);
  });

  test("that are missing allow everything", () => {
    expect(usersOf("accounts: {A: {users: [{user: u, password: p}]}}")[0]?.permissions).toBeNull();
  });

  test("by default apply to users of the same block that have none of their own", () => {
    const own = "{user: b, password: p, permissions: {}}";
    const accounts = `{A: {default_permissions: {publish: x}, users: [{user: a, password: p}, ${own}]}}`;
    const authorization = "{permissions: {publish: y}, users: [{user: c, password: p}]}";
    const users = usersOf(`accounts: ${accounts}\nauthorization: ${authorization}`);
    expect(users.map(({ user, permissions }) => [user, permissions?.publish.allow])).toEqual([
      ["c", ["y"]],
      ["a", ["x"]],
      ["b", null],
    ]);
  });

  test("by default do not apply to a single user, as in nats-server, which gives a warning", () => {
    const text = "authorization: {user: u, password: p, default_permissions: {publish: x}}";
    expect(usersOf(text)[0]?.permissions).toBeNull();
    expect(diagnostics(text)).toEqual([
      "isthmus.yaml:1:39 authorization.default_permissions: warning: without effect on the only user, as in " +
        "nats-server; move the user to a list of users",
    ]);
  });
});

test("a subscribe permission may contain a queue group after any number of blanks", () => {
  const text =
    "accounts: {A: {users: [{user: u, password: p, permissions: {subscribe: {allow: ['a  b.*', c]}}}]}}";
  expect(usersOf(text)[0]?.permissions?.subscribe).toEqual({ allow: ["a b.*", "c"], deny: [] });
});

describe("invalid permissions", () => {
  const at = "accounts.A.users[0].permissions";
  test.each([
    [
      "{publish: a..b}",
      [
        `79 ${at}.publish: not a subject: tokens are separated by dots and have no spaces, got "a..b"; write "orders.>"`,
      ],
    ],
    [
      "{publish: ['>.a']}",
      [
        `80 ${at}.publish[0]: not a subject: tokens are separated by dots and have no spaces, got ">.a"; write "orders.>"`,
      ],
    ],
    [
      "{subscribe: {allow: 'orders workers two'}}",
      [
        `89 ${at}.subscribe.allow: not a subject: tokens are separated by dots and have no spaces, got "orders workers two"; write "orders.>"`,
      ],
    ],
    [
      "{publish: {deny: 'orders workers'}}",
      [
        `86 ${at}.publish.deny: only subscriptions have queue groups, got "orders workers"; write the subject alone`,
      ],
    ],
    ["{publish: 5}", [`79 ${at}.publish: expected a subject, got the number 5; use "5"`]],
    ["{publish: {allwo: a}}", [`80 ${at}.publish.allwo: unknown key; did you mean allow?`]],
    ["{publsh: a}", [`70 ${at}.publsh: unknown key; did you mean publish?`]],
    [
      "{publish: []}",
      [
        `79 ${at}.publish: warning: an empty list allows everything, as in nats-server; write deny: ">" ` +
          "to allow nothing",
      ],
    ],
    [
      "{subscribe: {allow: []}}",
      [
        `89 ${at}.subscribe.allow: warning: an empty list allows everything, as in nats-server; write ` +
          'deny: ">" to allow nothing',
      ],
    ],
  ])("%s", (text, told) => {
    const lines = diagnostics(
      `accounts: {A: {users: [{user: u, password: p123456789, permissions: ${text}}]}}`,
    );
    expect(lines).toEqual(told.map((line) => `isthmus.yaml:1:${line}`));
  });
});

describe("nkeys", () => {
  const nkey = createUser().getPublicKey();

  test("a user may have an nkey instead of a name", () => {
    const text = `accounts: {A: {users: [{nkey: ${nkey}, permissions: {publish: x}}]}}`;
    expect(usersOf(text)).toEqual([
      {
        user: null,
        password: null,
        nkey,
        account: "A",
        permissions: { publish: { allow: ["x"], deny: [] }, subscribe: ALL },
      },
    ]);
    expect(usersOf(`authorization: {users: [{nkey: ${nkey}}]}`)[0]?.nkey).toBe(nkey);
  });

  const seed = new TextDecoder().decode(createUser().getSeed());
  const NOT_A_KEY = "not the public key of a user: 56 letters and digits that begin with U";
  test.each([
    ["another letter", nkey.slice(0, -1) + (nkey.endsWith("A") ? "B" : "A"), NOT_A_KEY],
    ["an account", createAccount().getPublicKey(), NOT_A_KEY],
    ["a short text", "UABC", NOT_A_KEY],
    ["a seed", seed, "a seed is secret; write the public key, which begins with U"],
  ])("%s is refused", (_, text, problem) => {
    const told = diagnostics(`authorization: {users: [{nkey: ${text}}]}`);
    const got = problem === NOT_A_KEY ? `, got "${text}"` : "";
    expect(told).toEqual([`isthmus.yaml:1:32 authorization.users[0].nkey: ${problem}${got}`]);
    expect(told.join()).not.toContain(seed);
  });

  test("an nkey replaces name and password, and must be unique", () => {
    const text = `
accounts:
  A: {users: [{nkey: ${nkey}, user: u}]}
  B: {users: [{nkey: ${nkey}, password: p}, {}]}`;
    const column = `  A: {users: [{nkey: ${nkey}, `.length + 1;
    expect(diagnostics(text)).toEqual([
      `isthmus.yaml:3:${column} accounts.A.users[0].user: cannot be combined with nkey`,
      `isthmus.yaml:4:22 accounts.B.users[0].nkey: the nkey ${nkey} already exists in account A`,
      `isthmus.yaml:4:${column} accounts.B.users[0].password: cannot be combined with nkey`,
      `isthmus.yaml:4:${column + 14} accounts.B.users[1]: an entry without a user; write user: NAME and ` +
        'password: "...", or nkey: U...',
    ]);
  });
});
