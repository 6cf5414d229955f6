// Gateway names of the form region/server in a configuration.

import { expect, test } from "bun:test";
import { readConfiguration } from "../../src/config/read/read.ts";
import { optionsOf } from "../../src/connection/gateway/options.ts";
import { diagnostics } from "./support.ts";

const BESIDE = "\nleafnodes: {remotes: [{url: nats://127.0.0.1}]}";
const read = (text: string) => readConfiguration(text, { file: "f", environment: {} }).configuration;

test.each([
  ["gateway: {name: east/1}", "gateway.name: a name with a slash needs leafnodes.remotes"],
  ["gateway: {name: east/1}\ncluster: {port: 6222}", "gateway.name: a name with a slash cannot be combined"],
  [
    "gateway: {name: east/1}\nleafnodes: {remotes: [{url: nats://a}, {url: nats://b, hub: true}]}",
    "gateway.name: a name with a slash cannot be combined with hub: true",
  ],
  ...["east/", "/1", "east/1/2", "eu.east/1"].map((name) => [
    `gateway: {name: ${name}}${BESIDE}`,
    "gateway.name: expected region/server",
  ]),
  [
    "gateway: {name: a, gateways: [{name: b, url: nats://b}, {name: b/1, url: nats://b1}]}",
    "gateway.gateways[1].name: the entry b already includes b/1",
  ],
  ...[
    "{name: east, urls: [nats://a, nats://b, nats://c]}",
    "{name: east/2, url: nats://b}, {name: east/3, url: nats://c}",
  ].map((entries) => [
    `gateway: {name: east/1, gateways: [${entries}]}${BESIDE}`,
    "gateway.name: a region has at most two sidecars, but gateways lists 3 for east",
  ]),
])("%j is an error", (text, message) => {
  expect(diagnostics(text)).toContainEqual(expect.stringContaining(message));
});

test("a cluster, and another region, may have any number of servers", () => {
  const entry = (name: string) => `gateways: [{name: ${name}, urls: [nats://a, nats://b, nats://c]}]`;
  expect(() => read(`gateway: {name: east, ${entry("east")}}\ncluster: {port: 6222}`)).not.toThrow();
  expect(() => read(`gateway: {name: east/1, ${entry("west")}}${BESIDE}`)).not.toThrow();
});

test("server_name follows a name with a slash, unless it is set", () => {
  expect(read(`gateway: {name: east/1}${BESIDE}`).serverName).toBe("east/1");
  expect(read(`server_name: s\ngateway: {name: east/1}${BESIDE}`).serverName).toBe("s");
  expect(read(`gateway: {name: east}${BESIDE}`).serverName).toBeNull();
});

test("the link of an entry applies to all servers of its region", () => {
  const { gateway } = read(
    "gateway: {name: a, gateways: [{name: b, url: nats://b, link: {price_per_gb: 2}}]}",
  );
  expect(["b", "b/1", "bb/1"].map((name) => optionsOf(gateway!.links, name).pricePerGb)).toEqual([2, 2, 0]);
});
