// All spellings of a certificate's subject are equal, and different subjects are not.

import { describe, expect, test } from "bun:test";
import { nameKey } from "../../../src/access/accounts/distinguished-name.ts";

describe("a distinguished name is equal", () => {
  test.each([
    ["in the other order", "CN=bob,OU=Ops,O=Acme", "O=Acme,OU=Ops,CN=bob"],
    ["with blanks after commas", "CN=bob,O=Acme", "CN=bob, O=Acme "],
    ["with types in another case", "CN=bob,O=Acme", "cn=bob,o=Acme"],
    ["with another escape", "CN=bob,O=Acme\\, Inc", "CN=bob,O=Acme\\2C Inc"],
    ["with several attributes in one part", "OU=Ops+CN=bob,O=Acme", "CN=bob + OU=Ops,O=Acme"],
    ["with non-ASCII characters", "CN=Jürgen 😀", "CN=J\\C3\\BCrgen 😀"],
    ["by its number", "2.5.4.17=1234,CN=bob", "CN=bob,POSTALCODE=1234"],
  ])("%s", (_, one, other) => {
    expect(nameKey(one)).not.toBeNull();
    expect(nameKey(one)).toBe(nameKey(other)!);
  });
});

describe("a distinguished name is different", () => {
  test.each([
    ["with an additional attribute", "CN=bob", "CN=bob,O=Acme"],
    ["with a repeated attribute", "CN=bob,OU=a", "CN=bob,OU=a,OU=a"],
    ["with a value in another case", "CN=bob", "CN=Bob"],
    ["with several attributes in one part", "CN=bob,OU=Ops", "CN=bob+OU=Ops"],
    ["with an escaped comma", "CN=bob\\,O=Acme", "CN=bob,O=Acme"],
    ["with an escaped blank", "CN=bob\\ ", "CN=bob"],
    ["with quotes inside", 'CN="bob"', "CN=bob"],
  ])("%s", (_, one, other) => {
    expect(nameKey(one)).not.toBe(nameKey(other));
  });
});

test("invalid distinguished names are rejected", () => {
  for (const text of [
    "",
    "bob",
    "bob@example.org",
    "CN",
    "CN=a,",
    "CN=a,bob",
    "=a",
    "CN=#04",
    "CN=\\x",
    "CN=a\\",
  ]) {
    expect([text, nameKey(text)]).toEqual([text, null]);
  }
});
