// The plan of a server beside a nats-server cluster: accounts, hosts, and the traps of nats-server.

import { expect, test } from "bun:test";
import { parse } from "yaml";
import { parseNatsConf } from "../../src/config/nats-conf/parser.ts";
import { planSidecar } from "../../src/config/nats-conf/sidecar.ts";

function plan(text: string) {
  const source = { file: "nats.conf", environment: { GW: "x" }, readFile: () => ({ problem: "no file" }) };
  const planned = planSidecar(parseNatsConf(text, source).root, () => "secret");
  if (typeof planned === "string") throw new Error(planned);
  return { ...planned, yaml: parse(planned.yaml) };
}

const ACCOUNTS =
  "accounts { A { users: [{user: a, password: a}] }, SYS { users: [{user: s, password: s}] } }";

test("each account has a connection to every server, but the system account has none", () => {
  const routes = 'cluster { name: east, routes: ["nats-route://n1:6222", "nats-route://u:p@n2:6222"] }';
  const { yaml, conf } = plan(`${routes}\n${ACCOUNTS}\nsystem_account: SYS`);
  expect(yaml.leafnodes.remotes).toEqual([
    {
      urls: ["nats-leaf://n1:7422", "nats-leaf://n2:7422"],
      user: "isthmus-A",
      password: "secret",
      account: "A",
      tls: { ca_file: "tls/ca.crt" },
    },
  ]);
  expect(conf).toContain('{ user: "isthmus-A", password: "secret", account: "A" }');
});

test("clients without an account are connected too", () => {
  expect(plan("port: 4222").yaml.leafnodes.remotes).toEqual([
    {
      urls: ["nats-leaf://127.0.0.1:7422"],
      user: "isthmus-$G",
      password: "secret",
      tls: { ca_file: "tls/ca.crt" },
    },
  ]);
});

test("a cluster with gateways keeps them until Isthmus takes over, and needs a system account", () => {
  const gateway =
    'gateway { name: east, authorization { user: g, password: $GW }, gateways: [{name: w, url: "nats://w:1"}] }';
  const { yaml, steps, conf } = plan(`${gateway}\n${ACCOUNTS}`);
  expect(yaml.gateway).toMatchObject({
    name: "east/1",
    authorization: { user: "g", password: "$GW" },
    gateways: [{ name: "w" }],
  });
  expect(yaml.leafnodes.remotes[0].disabled).toBe(true);
  expect(steps[0]).toContain("Write a system account");
  expect(steps.some((step) => step.includes("remove `disabled: true`"))).toBe(true);
  expect(conf).not.toContain("system_account");
  expect(plan(gateway).conf).toContain('system_account: "$SYS"');
});

test.each([
  ["a leaf node listener", "leafnodes { listen: 0.0.0.0:7999 }", 7999],
  ["connections to a hub", 'leaf { remotes: [ { url: "nats-leaf://hub" } ] }', 7422],
])("%s of the nats-servers: the file does not replace the block", (_, block, port) => {
  const { yaml, steps } = plan(block);
  expect(yaml.leafnodes.remotes[0].urls).toEqual([`nats-leaf://127.0.0.1:${port}`]);
  expect(steps[1]).toContain("Do not include leafnodes.conf");
  // The file that is not included cannot contain the system account.
  const withGateway = plan(`${block}\ngateway { name: east }`);
  expect(withGateway.steps[0]).toContain("Write a system account");
  expect(withGateway.conf).not.toContain("system_account");
});

test("streams of both regions are mentioned before the start", () => {
  const { steps } = plan("jetstream { store_dir: /data }");
  const at = (text: string) => steps.findIndex((step) => step.includes(text));
  expect(at("JetStream")).toBeLessThan(at("start Isthmus"));
});

test("an operator's accounts are not planned, and the reason says what to do", () => {
  expect(() => plan("operator: some.jwt")).toThrow("nsc add user");
});

test("a leaf node listener that exists stays with or without TLS", () => {
  const clear = plan("leafnodes { port: 7422 }");
  expect(clear.yaml.leafnodes.remotes[0].tls).toBeUndefined();
  expect(clear.steps[0]).toContain("not encrypted");
  const secure = plan("leafnodes { port: 7422, tls { cert_file: c, key_file: k } }");
  expect(secure.yaml.leafnodes.remotes[0].tls).toEqual({ ca_file: "tls/ca.crt" });
  expect(clear.conf + secure.conf).not.toContain("cert_file");
});
