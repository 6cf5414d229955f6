// Other clusters receive an address that they can dial.

import { expect, test } from "bun:test";
import type { NetworkInterfaceInfo } from "node:os";
import { announcedAddress, announcedAddresses } from "../../src/appliance/announced-addresses.ts";
import { coreOptions } from "../../src/appliance/core-options.ts";
import { readConfiguration } from "../../src/config/read/read.ts";
import { urlKey } from "../../src/connection/gateway/options.ts";
import { UNKNOWN_LINE_BYTES } from "../../src/lib/limits.ts";
import { infoOf, SERVER_ID, TestServer, url } from "../support/test-server.ts";

const at = (address: string, internal = false): NetworkInterfaceInfo =>
  ({ address, internal, family: address.includes(":") ? "IPv6" : "IPv4" }) as NetworkInterfaceInfo;

const LOOPBACK = { lo: [at("127.0.0.1", true), at("::1", true)] };
const MACHINE = {
  ...LOOPBACK,
  eth0: [at("169.254.1.1"), at("fe80::1"), at("2001:db8::1"), at("10.0.0.1")],
  eth1: [at("10.0.0.2")],
};

test.each([
  ["0.0.0.0", MACHINE, "2001:db8::1"],
  ["::", MACHINE, "2001:db8::1"],
  ["10.0.0.2", MACHINE, "10.0.0.2"],
  ["0.0.0.0", LOOPBACK, "0.0.0.0"],
])("listening on %s", (host, interfaces, told) => {
  const listen = { host, port: 7222 };
  expect(announcedAddress({ listen, advertise: null }, interfaces)).toEqual({ host: told, port: 7222 });
});

test("a route accepts the addresses of a machine that has a thousand", () => {
  const eth0 = Array.from({ length: 1_000 }, (_, i) => at(`2001:db80:1111:2222:3333:4444:5555:${1_000 + i}`));
  const listen = { host: "0.0.0.0", port: 14_222 };
  const urls = announcedAddresses({ listen, advertise: null }, { eth0 }).map(urlKey);
  const info = `INFO ${JSON.stringify({ connect_urls: urls, ws_connect_urls: urls })}`;
  expect(info.length).toBeLessThan(UNKNOWN_LINE_BYTES * 0.75);
});

test("an advertised address has priority, and its port is optional", () => {
  const listen = { host: "0.0.0.0", port: 7222 };
  const told = (port: number | null) =>
    announcedAddress({ listen, advertise: { host: "gw.example.org", port } }, MACHINE);
  expect(told(null)).toEqual({ host: "gw.example.org", port: 7222 });
  expect(told(443)).toEqual({ host: "gw.example.org", port: 443 });
});

// "One direction is missing" in docs/how-to/troubleshooting.md.
test.each([
  ["", "10.0.0.2:7222"],
  [", advertise: 'gw.example.org:443'", "gw.example.org:443"],
])("a region that we dial adds our address to the URLs that it lists for us%s", (keys, address) => {
  const text = `server_name: east\ngateway: { name: east, listen: '10.0.0.2:7222'${keys} }`;
  const { configuration } = readConfiguration(text, { file: "isthmus.yaml", environment: {} });
  const { identity } = coreOptions(configuration, SERVER_ID).gateway!;
  const connection = new TestServer({ gateway: { identity } }).rawOutbound("west");
  connection.send(infoOf("west"));
  const { gateway_urls } = JSON.parse(connection.received()[1]!.slice("INFO ".length));

  const urlsInWest = (remotes: { name: string; urls: ReturnType<typeof url>[] }[]) => {
    const west = new TestServer({ gateway: { remotes } });
    west.core.start(west.now);
    west.inbound("east", { gateway_urls });
    return west.core.remotes!.all.get("east")!.urls.all.map(urlKey);
  };
  expect(urlsInWest([])).toEqual([address]);
  expect(urlsInWest([{ name: "east", urls: [url("listed")] }])).toEqual(["listed:7222", address]);
});
