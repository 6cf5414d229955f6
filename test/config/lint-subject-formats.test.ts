// The warnings about lists that name a JetStream subject in only one format. The formats are those in
// feature_flags.go and consumer.go of nats-server 2.15.4.

import { expect, test } from "bun:test";
import { of, table } from "./lint-table.ts";

const V1 = "$JS.ACK.S.C.>";
const V2 = "$JS.ACK.*.*.S.C.*.*.*.*.>";
const ruled = (rules: string): string => `gateway: {name: a, gateways: [{name: "*", ${rules}}]}`;
const warnings = (...entries: string[]): string[] =>
  of("subject-format", ruled(`allow: ${JSON.stringify(entries)}`)).map((line) => line.split("warning: ")[1]!);

table("subject-format", [
  [
    ruled(`allow: ["${V1}"]`),
    `1:50 gateway.gateways[0].allow: warning: ${V1} matches acknowledgements only from nats-servers without js_ack_fc_v2; add "${V2}"`,
    ruled(`allow: ["${V1}", "${V2}"]`),
  ],
]);

test.each([
  ["$JS.ACK.S.>", "$JS.ACK.*.*.S.*.*.*.*.*.>"],
  ["$JS.ACK.*.C.>", "$JS.ACK.*.*.*.C.*.*.*.*.>"],
  ["$JS.ACK.S.C.*.*.*.*.*", V2],
  ["$JS.ACK.*.*.*.*.*.*.*", "$JS.ACK.*.*.*.*.*.*.*.*.>"],
  [V2, "$JS.ACK.S.C.*.*.*.*.*"],
  ["$JS.ACK.hub.*.S.C.>", "$JS.ACK.S.C.*.*.*.*.*"],
  ["$JS.FC.S.C.>", "$JS.FC.*.*.S.C.*"],
  ["$JS.FC.S.>", "$JS.FC.*.*.S.*.*"],
  ["$JS.FC.*.*.S.>", "$JS.FC.S.*.*"],
  ["$JSC.R.*", "$JSC.R.*.*.*.*.*"],
])("%s needs %s, which ends the warning", (entry, missing) => {
  expect(warnings(entry)).toEqual([expect.stringContaining(`; add "${missing}"`)]);
  expect(warnings(entry, missing)).toEqual([]);
});

test.each([
  [["$JS.ACK.>", "$JS.FC.>", "$JSC.R.>"]],
  [[V1, "$JS.>"]],
  [[V1, "$JS.ACK.hub.*.S.C.*.*.*.*.>"]],
  [["$JS.*.API.>", "$JS.ACK.hub.*.*.*.*.*.*.*.>"]],
  [["$JSC.R.hub.*.S.C.*"]],
])("%j gets no warning", (entries) => {
  expect(warnings(...entries)).toEqual([]);
});

test("the other format of another consumer does not count", () => {
  expect(warnings(V1, "$JS.ACK.S.other.>", V2)).toEqual([expect.stringContaining("$JS.ACK.S.other.> ")]);
  expect(warnings("$JS.ACK.S.>", V2)).toEqual([expect.stringContaining("$JS.ACK.S.> ")]);
});

test("a pattern for v2 must be too long for the v1 subjects of other streams", () => {
  expect(warnings(V1, "$JS.ACK.*.*.S.C.>")).toEqual([
    `$JS.ACK.*.*.S.C.> also matches the acknowledgements of all other streams; write "${V2}" instead`,
  ]);
});

const user = (permissions: string): string =>
  `accounts: {A: {users: [{user: a, password: a, permissions: ${permissions}}]}}`;
const shared = (exported: string[], imported: string[]): string =>
  JSON.stringify({
    accounts: {
      A: { exports: exported.map((service) => ({ service })) },
      B: { imports: imported.map((subject) => ({ service: { account: "A", subject } })) },
    },
  });
const json = JSON.stringify;

test.each<[string, (list: string[]) => string]>([
  ["gateways[0].deny", (list) => ruled(`deny: ${json(list)}`)],
  ["$G.import.allow", (list) => ruled(`accounts: {$G: {import: {allow: ${json(list)}}}}`)],
  ["permissions.publish", (list) => user(`{publish: ${json(list)}}`)],
  ["publish.deny", (list) => user(`{publish: {deny: ${json(list)}}}`)],
  ["deny_exports", (list) => `leafnodes: {remotes: [{url: "nats://hub", deny_exports: ${json(list)}}]}`],
  ["subjects", (list) => `gateway: {name: a, link: {traffic_classes: [{name: a, subjects: ${json(list)}}]}}`],
  ["A.exports", (list) => shared(list, [])],
  ["B.imports", (list) => shared(["$JS.ACK.>"], list)],
])("%s is checked too", (path, configOf) => {
  expect(of("subject-format", configOf([V1]))).toEqual([expect.stringContaining(`${path}: warning: ${V1} `)]);
  expect(of("subject-format", configOf([V1, V2]))).toEqual([]);
});
