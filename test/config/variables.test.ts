// A bare $NAME is the value of an environment variable; other texts that begin with $ are not.

import { describe, expect, test } from "bun:test";
import { configuration, diagnostics, read } from "./support.ts";

const ENVIRONMENT = {
  PORT: "5222",
  HOST: "10.0.0.1",
  SIZE: "2MB",
  ON: "true",
  DIGITS: "0123456",
  WEIRD: "p: [w",
  TRUE_PASSWORD: "true",
  EMPTY: "",
  BAD: "hunter2-hunter2",
};
const source = { environment: ENVIRONMENT };

test("numbers, booleans and sizes keep their type", () => {
  const { client, log } = configuration("port: $PORT\nhost: $HOST\nmax_payload: $SIZE\ndebug: $ON", source);
  expect(client.listen).toEqual({ host: "10.0.0.1", port: 5222 });
  expect(client.maxPayload).toBe(2 * 1024 * 1024);
  expect(log.debug).toBe(true);
});

test.each([
  ["$DIGITS", "0123456"],
  ["$WEIRD", "p: [w"],
  ["$TRUE_PASSWORD", "true"],
])("the value of %s is used unchanged if the key needs a text", (variable, password) => {
  const { accounts } = configuration(`authorization: {user: u, password: ${variable}}`, source);
  expect(accounts.users).toMatchObject([{ user: "u", password }]);
});

test.each(['"$PORT"', "'$PORT'"])("%s in quotes is not a variable", (written) => {
  expect(
    configuration(`authorization: {user: u, password: ${written}}`, source).accounts.users,
  ).toMatchObject([{ user: "u", password: "$PORT" }]);
});

test.each(["$2a$11$abc", "$2b$11$abc", "$2y$11$abc"])("the hash %s is not a variable", (hash) => {
  const { accounts } = configuration(`authorization: {user: u, password: ${hash}}`, source);
  expect(accounts.users[0]?.password).toBe(hash);
});

test("a variable within a URL may have any characters", () => {
  const url = `nats://gate:\${PASSWORD}@west:7222`;
  const { gateway } = configuration(`gateway: {name: A, gateways: [{name: B, url: "${url}"}]}`, {
    environment: { PASSWORD: "a@b:c/d %" },
  });
  expect(gateway?.remotes[0]?.urls).toMatchObject([{ host: "west", user: "gate", password: "a@b:c/d %" }]);
});

describe("the path of a remote's credentials", () => {
  const remote = (path: string): string =>
    `leafnodes: {remotes: [{url: "nats://h", credentials: "${path}"}]}`;
  const environment = { HOME: "/var/lib/nats", DIR: "/run/secrets", SHORT: "~/keys" };

  test.each([
    ["~/u.creds", "/var/lib/nats/u.creds"],
    ["~/creds/", "/var/lib/nats/creds/"],
    ["$DIR/u.creds", "/run/secrets/u.creds"],
    [`\${DIR}_old/u.creds`, "/run/secrets_old/u.creds"],
    ["$SHORT/u.creds", "/var/lib/nats/keys/u.creds"],
    [`\${UNSET}u.creds`, "u.creds"],
    ["old/~/u$.creds", "old/~/u$.creds"],
  ])("%s is expanded as in nats-server", (written, file) => {
    const checked: string[] = [];
    const unreadable = (name: string) => (checked.push(name) > 0 ? null : "");
    const { leaf } = configuration(remote(written), { environment, unreadable });
    expect([leaf?.remotes[0]?.credentialsFile, checked]).toEqual([file, [file]]);
  });

  test("cannot begin with ~ without a home folder", () => {
    expect(diagnostics(remote("~/u.creds"))).toEqual([expect.stringContaining("variable HOME")]);
  });

  test("is the only path that is expanded", () => {
    const { client } = configuration('tls: {cert_file: "~/c", key_file: "$DIR/k"}', { environment });
    expect(client.tls).toMatchObject({ certFile: "~/c", keyFile: "$DIR/k" });
  });
});

describe("unquoted text that begins with $", () => {
  const denying = (subject: string): string =>
    `authorization:\n  users:\n  - user: a\n    password: b\n    permissions:\n      publish:\n        deny:\n        - ${subject}`;

  test.each(["$JS.API.>", "$SYS.REQ.*.PING", "$KV.orders.>", "$O.files.>"])("%s is a subject", (subject) => {
    expect(configuration(denying(subject))).toEqual(configuration(denying(`"${subject}"`)));
  });

  test("$SYS is an account, unless there is such a variable", () => {
    const text = "accounts: [A]\nsystem_account: $SYS";
    expect(configuration(text).accounts.systemAccount).toBe("$SYS");
    expect(configuration(text, { environment: { SYS: "A" } }).accounts.systemAccount).toBe("A");
  });

  test.each([denying("$TENANT.>"), denying("$JSON"), "authorization: {token: $SYS}"])(
    "is an unset variable in %j",
    (text) => expect(diagnostics(text)).toContainEqual(expect.stringContaining("is not set")),
  );
});

describe("diagnostics", () => {
  test("an unset variable within a URL", () => {
    expect(diagnostics(`gateway: {name: A, gateways: [{name: B, url: "nats://g:\${NO}@h"}]}`)).toContain(
      "isthmus.yaml:1:46 gateway.gateways[0].url: environment variable NO is not set",
    );
  });

  test("an unset variable is reported once, without diagnostics about a missing value", () => {
    expect(diagnostics("gateway:\n  host: h\n  name: $NAME", source)).toEqual([
      "isthmus.yaml:3:9 gateway.name: environment variable NAME is not set; set it, or write a text " +
        'that begins with $ in quotes: "$NAME"',
    ]);
  });

  test("names of object properties are not variables", () => {
    expect(diagnostics("server_name: $constructor")).toHaveLength(1);
  });

  test("a diagnostic about a variable's value names the variable and does not show the value", () => {
    expect(diagnostics("max_payload: $BAD\nport: $BAD\nhost: h", source)).toEqual([
      "isthmus.yaml:1:14 max_payload: expected a size in bytes such as 64KB or 1MB, got a text " +
        "(from $BAD); use 1MB",
      "isthmus.yaml:2:7 port: expected a port, got a text (from $BAD); use 4222",
    ]);
  });

  test("an empty variable is not accepted as a password", () => {
    expect(diagnostics("authorization: {user: u, password: $EMPTY}", source)).toEqual([
      "isthmus.yaml:1:36 authorization.password: cannot be empty (from $EMPTY)",
    ]);
  });
});

test("the digest depends on the values, not on the format", () => {
  const one = read("debug: true\nport: $PORT # a comment\nhost: h", source).digest;
  const same = read('{"host": "h", "port": 5222, "debug": true}').digest;
  const other = read("debug: true\nport: 5223\nhost: h").digest;
  expect(one).toMatch(/^sha256:[0-9a-f]{64}$/);
  expect(same).toBe(one);
  expect(other).not.toBe(one);
});

test.each([
  "authorization: {user: a, password: SECRET}",
  "authorization: {token: SECRET}",
  "leafnodes: {remotes: [{urls: [nats://a:SECRET@hub]}]}",
])("the digest reveals nothing of the secret in %p", (text) => {
  expect(read(text.replace("SECRET", "one")).digest).toBe(read(text.replace("SECRET", "two")).digest);
});
