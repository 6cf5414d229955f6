// Logins of configured users and their accounts: client-and-auth.md §1.3, §2.

import { describe, expect, test } from "bun:test";
import type { ConnectionType } from "../../../src/access/jwt/user-login.ts";
import { Kind } from "../../../src/connection/session/kind.ts";
import type { CertificateNames } from "../../../src/connection/session/transport.ts";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { NameTable } from "../../../src/lib/intern.ts";
import { connect } from "../../../src/protocol/connect.ts";
import { readObject } from "../../../src/protocol/documents.ts";
import { ConfiguredUsers } from "../../../src/router/auth/configured-users.ts";
import type { AccountsOptions } from "../../../src/router/auth/options.ts";
import { DEFAULT_CORE } from "../../support/default-options.ts";

const OPTIONS: AccountsOptions = {
  ...DEFAULT_CORE.accounts,
  names: ["$G", "ACC"],
  users: [{ user: "a", password: "pa", account: "ACC" }],
};

/** `account user` for these credentials, "" if they are refused, and the passwords that were compared. */
function login(
  options: Partial<AccountsOptions>,
  credentials: object,
  certificate: CertificateNames | null = null,
  webSocket = false,
): [string, [string, string][]] {
  const names = new NameTable(1, 100);
  const compared: [string, string][] = [];
  const directory = new ConfiguredUsers({ ...OPTIONS, ...options }, names);
  const matches = (given: string, wanted: string): boolean => {
    compared.push([given, wanted]);
    return given === wanted;
  };
  const bytes = bytesOf(JSON.stringify(credentials));
  const from = { nonce: "", kind: Kind.Client, webSocket, certificate };
  const login = directory.login(connect(readObject(bytes, 0, bytes.length)!, false), from, matches);
  return [login === null || login === "waits" ? "" : `${names.text(login.account)} ${login.user}`, compared];
}

test("a user with the right password is logged in to its account", () => {
  expect(login({}, { user: "a", pass: "pa" })[0]).toBe("ACC a");
  expect(login({}, { user: "a", pass: "no" })[0]).toBe("");
});

test("a user can log in only with its allowed connection types", () => {
  const only = (...connectionTypes: ConnectionType[]) => ({
    users: [{ user: "a", password: "pa", account: "ACC", connectionTypes }],
  });
  const asked = { user: "a", pass: "pa" };
  expect(login(only(), asked)[0]).toBe("ACC a");
  expect(login(only("STANDARD"), asked)[0]).toBe("ACC a");
  expect(login(only("STANDARD", "LEAFNODE"), asked, null, true)[0]).toBe("");
  expect(login(only("LEAFNODE", "WEBSOCKET"), asked)[0]).toBe("");
  expect(login(only("LEAFNODE", "WEBSOCKET"), asked, null, true)[0]).toBe("ACC a");
});

test("a login as an unknown user compares a password too, and always fails", () => {
  const [account, compared] = login({}, { user: "x", pass: "-" });
  expect(account).toBe("");
  expect(compared).toHaveLength(1);
});

test("an unknown user name is always compared with the password of the same user", () => {
  const users = ["fast", "slow", "slower"].map((password, i) => ({
    user: `u${i}`,
    password,
    account: "ACC",
  }));
  const checkedAgainst = (user: string): string => {
    const [account, compared] = login({ users }, { user, pass: "slow" });
    expect(account).toBe("");
    return compared.map(([, wanted]) => wanted).join();
  };
  const names = Array.from({ length: 100 }, (_, i) => `nobody${i}`);
  const first = names.map(checkedAgainst);
  expect(new Set(first)).toEqual(new Set(["fast", "slow", "slower"]));
  expect(names.map(checkedAgainst)).toEqual(first);
});

test("no credentials are needed if neither users nor a token are configured", () => {
  expect(login({ users: [] }, {})[0]).toBe("$G ");
  expect(login({ users: [] }, { user: "x", pass: "y" })[0]).toBe("$G ");
});

test("no_auth_user applies only to connections without any credentials", () => {
  expect(login({ noAuthUser: "a" }, {})[0]).toBe("ACC a");
  expect(login({ noAuthUser: "a" }, { user: "x" })[0]).toBe("");
  expect(login({ noAuthUser: "a" }, { pass: "x" })[0]).toBe("");
  expect(login({ noAuthUser: "gone" }, {})[0]).toBe("");
});

test("no_auth_user may be an nkey, which needs no signature then", () => {
  const users = [{ user: null, password: null, nkey: "UKEY", account: "ACC" }];
  expect(login({ users, noAuthUser: "UKEY" }, {})[0]).toBe("ACC UKEY");
  expect(login({ users, noAuthUser: "UKEY" }, { nkey: "UKEY" })[0]).toBe("ACC UKEY");
  expect(login({ users, noAuthUser: "UKEY" }, { nkey: "OTHER" })[0]).toBe("");
});

test("connections without credentials are in $G if users exist only for other accounts", () => {
  expect(login({ admitsGuests: true }, {})[0]).toBe("$G ");
  expect(login({ admitsGuests: true }, { user: "a", pass: "pa" })[0]).toBe("ACC a");
  for (const wrong of [{ user: "a" }, { user: "x" }, { pass: "x" }, { auth_token: "x" }]) {
    expect(login({ admitsGuests: true }, wrong)[0]).toBe("");
  }
  expect(login({ admitsGuests: true, webSocketNoAuthUser: "a" }, {}, null, true)[0]).toBe("ACC a");
  expect(login({ admitsGuests: true, users: [] }, { user: "x", pass: "x" })[0]).toBe("");
});

test("a connection with the right token is in the global account", () => {
  expect(login({ users: [], token: "t" }, { auth_token: "t" })[0]).toBe("$G ");
  expect(login({ users: [], token: "t" }, { auth_token: "x" })[0]).toBe("");
  expect(login({ users: [], token: "t" }, {})[0]).toBe("");
  expect(login({ token: "t" }, { user: "a", pass: "pa" })[0]).toBe("ACC a");
});

test("names of JavaScript's object properties are not users", () => {
  for (const user of ["__proto__", "constructor", "toString"]) {
    expect(login({}, { user, pass: "" })[0]).toBe("");
  }
});

/** In the format that namesOf reads from a certificate. */
function certificateOf(subject: string, ...names: string[]): CertificateNames {
  return { hosts: [], all: [...names, subject], subject };
}

describe("with verify_and_map", () => {
  const user = (name: string, password: string | null = null) => ({ user: name, password, account: "ACC" });
  const MAPPED: Partial<AccountsOptions> = {
    mapsCertificates: true,
    users: [user("a@x"), user("b.x"), user("O=Acme,CN=c"), user("d", "pd")],
  };

  test("the user is the first matching name of the certificate, then its subject in any spelling", () => {
    expect(login(MAPPED, {}, certificateOf("CN=c,O=Acme", "nobody", "b.x", "a@x"))[0]).toBe("ACC b.x");
    expect(login(MAPPED, {}, certificateOf("CN=c,O=Acme", "nobody"))[0]).toBe("ACC O=Acme,CN=c");
    expect(login(MAPPED, {}, certificateOf("CN=c,O=Acme,DC=org"))[0]).toBe("");
  });

  test("a certificate without a matching user is rejected, whatever CONNECT says", () => {
    expect(login(MAPPED, {}, certificateOf("CN=c", "x"))[0]).toBe("");
    expect(login(MAPPED, { user: "d", pass: "pd" }, certificateOf("CN=c"))[0]).toBe("");
    expect(login(MAPPED, { user: "a@x" }, null)[0]).toBe("");
    expect(login({ ...MAPPED, noAuthUser: "a@x" }, {}, null)[0]).toBe("");
  });

  test("a user with a password must send it too", () => {
    expect(login(MAPPED, {}, certificateOf("", "d"))[0]).toBe("");
    expect(login(MAPPED, { pass: "no" }, certificateOf("", "d"))[0]).toBe("");
    expect(login(MAPPED, { pass: "pd" }, certificateOf("", "d"))[0]).toBe("ACC d");
  });

  test("each listener has its own setting, and without it users log in with passwords", () => {
    const elsewhere = { ...MAPPED, mapsCertificates: false, webSocketMapsCertificates: true };
    expect(login(elsewhere, {}, certificateOf("", "b.x"), true)[0]).toBe("ACC b.x");
    expect(login(elsewhere, {}, certificateOf("", "b.x"))[0]).toBe("");
    expect(login(MAPPED, {}, certificateOf("", "b.x"), true)[0]).toBe("");
    expect(login(MAPPED, { user: "d", pass: "pd" }, null, true)[0]).toBe("ACC d");
    for (const pass of ["", "-"]) expect(login(MAPPED, { user: "a@x", pass }, null, true)[0]).toBe("");
  });
});

test("a user without a password cannot log in with one", () => {
  const users = [{ user: "a", password: null, account: "ACC" }];
  for (const pass of ["", "-", "null"]) expect(login({ users }, { user: "a", pass })[0]).toBe("");
});
