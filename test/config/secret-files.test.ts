// Passwords and tokens in files, and second ones that are accepted too.

import { expect, test } from "bun:test";
import { currentOf } from "../../src/access/accounts/passwords.ts";
import { passwordMatches } from "../../src/appliance/password.ts";
import { configuration, diagnostics, read } from "./support.ts";

const FILES: Record<string, string> = {
  "/run/password": "sesame\n",
  "/run/spaces": " a b \r\n",
  "/run/empty": "\n",
  "/run/lines": "one\ntwo\n",
};
const source = {
  environment: { FILE: "/run/password" },
  readFile: (file: string) => (file in FILES ? { text: FILES[file]! } : { problem: "no such file" }),
};

test.each([
  ["password_file: /run/password", "sesame"],
  ["PASS_FILE: $FILE", "sesame"],
  ["password_file: /run/spaces", " a b "],
])("%s is the password without the line end", (written, password) => {
  const { accounts } = configuration(`authorization: {user: u, ${written}}`, source);
  expect(accounts.users).toMatchObject([{ user: "u", password }]);
});

test("the files are known, so that their changes are noticed", () => {
  const text =
    "gateway: {name: A, authorization: {user: u, password_file: /run/password, other_password_file: /run/spaces}}";
  expect(read(text, source).secretFiles).toEqual(["/run/password", "/run/spaces"]);
});

test.each([
  ["password_file: /run/nothing", "/run/nothing: no such file"],
  ["password_file: /run/empty", "/run/empty must hold the secret in a single line"],
  ["password_file: /run/lines", "/run/lines must hold the secret in a single line"],
  ["password_file: 7", "expected the name of a file"],
  ["password: a, password_file: /run/password", "duplicate key: line 1 already has it as password"],
  ['password: "a\\nb"', "cannot contain line breaks"],
])("%s: %s", (written, message) => {
  const found = diagnostics(`authorization: {user: u, ${written}}`, source);
  expect(found).toHaveLength(1);
  expect(found[0]).toContain(`authorization.password: ${message}`);
});

test("a name that begins with other_ is no second secret", () => {
  expect(diagnostics("accounts: {other_team: {}}")).toEqual([]);
});

test.each([
  ["authorization:\n  token: a\n  other_token: b", "3:3 authorization.other_token"],
  ["authorization:\n  user: u\n  password: a\n  other_password: b", "4:3 authorization.other_password"],
])("clients have no second secret: %j", (text, place) => {
  expect(diagnostics(text)).toEqual([`isthmus.yaml:${place}: unknown key`]);
});

test("a second password alone has no effect, and is an error", () => {
  expect(diagnostics("gateway: {name: A, authorization: {user: u, other_password: a}}")).toContain(
    "isthmus.yaml:1:45 gateway.authorization.other_password: other_password needs password beside it",
  );
});

test("a login is accepted with both passwords, of which the first is sent to others", async () => {
  const hash = await Bun.password.hash("hashed", { algorithm: "bcrypt", cost: 4 });
  const written = `gateway: {name: A, authorization: {user: u, password: "plain", other_password: "${hash}"}}`;
  const wanted = configuration(written).gateway!.password!;
  const accepts = async (given: string): Promise<boolean> => {
    const answer = passwordMatches(given, wanted);
    return typeof answer === "boolean" ? answer : answer();
  };
  expect(await Promise.all(["plain", "hashed", "", "plai", `plain\n${hash}`].map(accepts))).toEqual([
    true,
    true,
    false,
    false,
    false,
  ]);
  expect(currentOf(wanted)).toBe("plain");
});
