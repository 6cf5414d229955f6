// The errors of `default_js_domain`. ../interop/leaf/default-domain.test.ts compares them with nats-server.

import { expect, test } from "bun:test";
import { imported } from "./import-support.ts";
import { configuration, diagnostics } from "./support.ts";

const ACCOUNTS = "accounts: {SHOP: {}, PAY: {jetstream: true}, SYS: {}}\nsystem_account: SYS";

test.each([
  ["SHOB: east", "4:3 default_js_domain.SHOB: there is no account SHOB; did you mean SHOP?"],
  ["SYS: east", "4:3 default_js_domain.SYS: the system account cannot have a default domain"],
  ["PAY: east", "4:3 default_js_domain.PAY: an account with jetstream: true cannot have a default domain"],
  ["SHOP: ACK", "4:9 default_js_domain.SHOP: this name is reserved"],
  ...["'a b'", "'*'", "'>'", "a..b", "'$1'", "'{{wildcard(1)}}'"].map((domain) => [
    `SHOP: ${domain}`,
    "4:9 default_js_domain.SHOP: a domain must be part of a subject",
  ]),
])("%s is an error with its line", (entry, error) => {
  expect(diagnostics(`${ACCOUNTS}\ndefault_js_domain:\n  ${entry}`)).toEqual([
    expect.stringContaining(`isthmus.yaml:${error}`),
  ]);
});

test("a sidecar refuses only an empty domain", () => {
  const sidecar = "gateway: {name: east, port: 7222}\nleafnodes: {remotes: [{url: 'nats://hub:7422'}]}";
  const errorsOf = (domain: string) =>
    diagnostics(`${sidecar}\ndefault_js_domain: {$G: "${domain}"}`).filter((line) => /default_js/.test(line));
  expect(errorsOf("west")).toEqual([]);
  expect(errorsOf("")).toEqual([expect.stringContaining("a sidecar cannot have an empty domain")]);
});

test("a tunnel refuses the key", () => {
  const tunnel = "gateway: {name: east, port: 7222, tunnel: {urls: ['nats://nats-1:7223']}}";
  expect(diagnostics(`${tunnel}\ndefault_js_domain: {$G: west}`)).toContainEqual(
    expect.stringContaining("2:1 default_js_domain: a tunnel has no clients"),
  );
});

test("isthmus import keeps the domains, including an empty one", () => {
  const { yaml, notes } = imported('accounts: [Shop]\ndefault_js_domain { Shop: east, "$G": "" }');
  expect(notes).toEqual([]);
  expect(Object.fromEntries(configuration(yaml).accounts.defaultDomains)).toEqual({ Shop: "east", $G: "" });
});
