// What the configuration of a tunnel refuses. ../interop/tunnel/reload.test.ts has the refusals of a reload.

import { expect, test } from "bun:test";
import { createAccount } from "@nats-io/nkeys";
import { readConfiguration } from "../../src/config/read/read.ts";
import { diagnostics } from "./support.ts";

function tunnel(systemAccount: string, account: string): string {
  return `gateway:
  name: east
  listen: 127.0.0.1:7300
  tunnel: { urls: ["nats://e1:7223"], system_account: ${systemAccount} }
  link: { weights: { ${account}: 2 } }
  gateways:
    - name: west
      urls: ["nats://w1:7300"]
      tunnel_port: 7301
      accounts: { ${account}: { deny: [a] } }
      link: { traffic_classes: [{ name: urgent, accounts: [${account}], priority: 1 }] }
`;
}

test("with an operator, weights, rules and traffic classes must name an account by its public key", () => {
  const [system, orders] = [createAccount().getPublicKey(), createAccount().getPublicKey()];
  expect(diagnostics(tunnel("SYS", "ORDERS"))).toEqual([]);
  expect(diagnostics(tunnel(system, orders))).toEqual([]);
  expect(diagnostics(tunnel(system, "ORDERS"))).toEqual(
    ["weights.ORDERS", "accounts.ORDERS", "accounts[0]"].map((key) =>
      expect.stringContaining(`${key}: with an operator`),
    ),
  );
});

test("a traffic class for the system account gets a warning", () => {
  expect(diagnostics(tunnel("SYS", "SYS"))).toEqual([
    expect.stringContaining(
      "traffic_classes[0].accounts[0]: warning: without effect: no traffic class applies to the system",
    ),
  ]);
});

test("beside a nats-server, the TLS timeout of the gateway also applies to a region's own tls block", () => {
  const files = "cert_file: c, key_file: k, ca_file: a";
  const text = `gateway:
  name: east
  tls: { ${files}, timeout: 10s }
  tunnel: { urls: ["nats://127.200.0.1:722"] }
  gateways: [{ name: west, url: "nats://w1:7222", tls: { ${files} } }]`;
  const { gateway } = readConfiguration(text, { file: "tunnel.yaml", environment: {} }).configuration;
  expect(gateway!.remotes[0]!.tls!.timeoutMillis).toBe(10_000);
});
