// A mistyped key gets a suggestion, and a key with another meaning gets none.

import { expect, test } from "bun:test";
import { nearest } from "../../src/config/schema/nearest.ts";
import { diagnostics } from "./support.ts";

const KEYS = [
  "host",
  "port",
  "listen",
  "gateway",
  "max_payload",
  "max_pending",
  "server_name",
  "certs",
  "cert_file",
];

test.each([
  ["gatway", "gateway"],
  ["max_paylod", "max_payload"],
  ["servername", "server_name"],
  ["prot", "port"],
  ["cert", "cert_file"],
  ["x", null],
  ["completely_different", null],
  ["g".repeat(10_000), null],
])("%p gives the suggestion %p", (written, meant) => {
  expect(nearest(written, KEYS)).toBe(meant);
});

test.each([
  ["gateway: {name: a, host: h, no_advertise: true}", "no_advertise"],
  ["gateway: {name: a, host: h, no_tls: true}", "no_tls"],
  ["gateway: {name: a, host: h, accept_unknown: true}", "accept_unknown"],
  ["gateway: {name: a, host: h, gateways: [{name: b, url: nats://b, deny_import: a}]}", "deny_import"],
  ["leafnodes: {remotes: [{url: nats://h, enabled: true}]}", "enabled"],
  ["leafnodes: {remotes: [{url: nats://h, randomize: true}]}", "randomize"],
  ["leafnodes: {remotes: [{url: nats://h, deny: a}]}", "deny"],
  ["leafnodes: {remotes: [{url: nats://h, allow_imports: a}]}", "allow_imports"],
  ["leafnodes: {remotes: [{url: nats://h, tls: {secure: true}}]}", "secure"],
  ['tls: {cert_file: c, key_file: k, max_version: "1.2"}', "max_version"],
  ["cluster_advertise: h", "cluster_advertise"],
])("%p does not lead to a similar key that means something else", (text, key) => {
  expect(diagnostics(text)).toEqual([expect.stringMatching(new RegExp(`[ .]${key}: unknown key$`))]);
});
