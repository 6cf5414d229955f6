import { expect, test } from "bun:test";
import { loginFor, withOther } from "../../../src/access/accounts/passwords.ts";

const NO_LOGIN = { user: null, password: null };

test("a URL without a login gets our current password, but never a hash", () => {
  expect(loginFor(NO_LOGIN, { user: "east", password: withOther("new", "old") })).toEqual(["east", "new"]);
  expect(loginFor(NO_LOGIN, { user: "east", password: "$2a$11$abc" })).toEqual(["east", null]);
});
