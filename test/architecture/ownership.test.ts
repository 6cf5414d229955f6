// Checks that the classes which many files use keep their state to themselves.

import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { codeOf, ROOT } from "./sources.ts";

const OWNERS = [
  ["ReadAllowance", "src/connection/session/read-allowance.ts"],
  ["ResumableState", "src/connection/session/resumable-state.ts"],
  ["GatewaySession", "src/router/gateway/session.ts"],
  ["GatewayInbound", "src/router/gateway/inbound.ts"],
  ["GatewayOutbound", "src/router/gateway/outbound.ts"],
];

/** A field, a constructor's parameter property or a setter, in the formatter's layout. */
const WRITABLE =
  /^ {2}(?:(?:override|abstract|declare|static) )*(\w+)[?!]?(?::| =|;)|\bpublic (?:override )?(\w+)[?!]?(?::| =)|^ {2}(?:override )?set (\w+)/gm;

/** Returns the names of the class's members that other code can assign. */
function writableMembers(name: string, text: string): string[] {
  const body = new RegExp(`\\bclass ${name}\\b.*?^}`, "ms").exec(codeOf(text));
  if (body === null) throw new Error(`there is no class ${name}`);
  return [...body[0].matchAll(WRITABLE)].map((found) => found.slice(1).join(""));
}

test.each(OWNERS)("%s has no public mutable fields", (name, path) => {
  expect(writableMembers(name, readFileSync(join(ROOT, path), "utf8"))).toEqual([]);
});

// Other files assign these fields. A setter would only hide that.
test.each([
  ["Session", "session/session.ts", ["region", "lastError", "tooLargeAt"]],
  ["LinkInput", "link/link-input.ts", ["transport"]],
])("%s has only the listed public mutable fields", (name, path, fields) => {
  expect(writableMembers(name, readFileSync(join(ROOT, "src/connection", path), "utf8"))).toEqual(fields);
});

// Routing reads these fields from several kinds of session, or they change throughout a session's life.
test.each([
  ["LeafSession", "leaf", ["originKey", "account", "ready", "wasReady", "ignoredInterestCount"]],
  ["RouteSession", "route", ["originKey", "ready", "isMutual"]],
])("%s keeps what it knows of its peer in read-only values", (name, folder, others) => {
  const text = readFileSync(join(ROOT, "src/router", folder, "session.ts"), "utf8");
  expect(writableMembers(name, text)).toEqual(others);
});

test("the check for mutable fields finds fields, parameter properties and setters", () => {
  const members = [
    "a = 0;",
    "override b: number;",
    "constructor(public c: number, readonly d: number) {}",
    "set e(value: number) {}",
    "readonly f = 0;",
    "#g = 0;",
    "protected h = 0;",
    "i(): void {}",
  ];
  expect(writableMembers("Sample", `class Sample {\n  ${members.join("\n  ")}\n}`)).toEqual([..."abce"]);
});
