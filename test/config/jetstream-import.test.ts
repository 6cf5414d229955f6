// Which accounts may use JetStream of other servers: the same as with a nats-server that has no JetStream
// itself.

import { expect, test } from "bun:test";
import { readConfiguration } from "../../src/config/read/read.ts";

const GATEWAY = "gateway: {name: E, listen: 127.0.0.1:7222}";

test.each([
  ["$G where there is no other account", GATEWAY, ["$G from $SYS"]],
  ["$G in a cluster without gateways", "cluster: {name: E, listen: 127.0.0.1:6222}", ["$G from $SYS"]],
  ["no account of a single server", "listen: 127.0.0.1:4222", []],
  ["no account in a cluster that has only a name", "cluster: {name: E}", []],
  ["no account without a jetstream key", `${GATEWAY}\naccounts: {A: {}}`, []],
  ["an account that enables it", `${GATEWAY}\naccounts: {A: {jetstream: enabled}, B: {}}`, ["A from $SYS"]],
  [
    "an account with limits, from the system account by its name",
    `${GATEWAY}\naccounts: {A: {jetstream: {max_mem: 1G}}, S: {jetstream: true}}\nsystem_account: S`,
    ["A from S"],
  ],
  ["no account that disables it", `${GATEWAY}\naccounts: {A: {jetstream: disabled}}`, []],
])("%s", (_who, text, expected) => {
  const { configuration } = readConfiguration(text, { file: "isthmus.yaml", environment: {} });
  const found = configuration.traffic.flatMap(({ account, services }) =>
    services
      .filter(({ subject, share }) => subject === "$JS.API.>" && share)
      .map((service) => `${account} from ${service.account}`),
  );
  expect(found).toEqual(expected);
});

const HUB = "leafnodes: {cluster_has_no_imports: true, remotes: [{url: nats://127.0.0.1:7422}]}";

test.each([
  ["jetstream: {domain: hub}", "not supported yet: JetStream"],
  [
    "jetstream: {enabled: false, domain: a.b}",
    "jetstream.domain: a domain cannot contain blanks, dots or wildcards",
  ],
  ["jetstream: {enabled: false, domain: ACK}", "jetstream.domain: this name is reserved"],
  ["jetstream: {enabled: false, extension_hint: will_extend}", "jetstream.extension_hint: not supported yet"],
  [
    `jetstream: {enabled: false, domain: hub}\n${GATEWAY}\n${HUB}`,
    "a sidecar cannot have a JetStream domain",
  ],
])("%p is refused by name", (text, error) => {
  expect(() => readConfiguration(text, { file: "isthmus.yaml", environment: {} })).toThrow(error);
});
