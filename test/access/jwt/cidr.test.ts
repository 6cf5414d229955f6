// IP addresses and CIDR blocks.

import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { parseBlock } from "../../../src/access/jwt/cidr.ts";

const isIn = (ip: string, block: string): boolean => parseBlock(block)!(ip);

test("an address is in a CIDR block if it begins with the block's prefix", () => {
  expect(["10.0.15.255", "10.0.16.0"].map((ip) => isIn(ip, "10.0.1.1/20"))).toEqual([true, false]);
  expect(["2001:db8:7fff::", "2001:db8:8000::"].map((ip) => isIn(ip, "2001:DB8::/33"))).toEqual([
    true,
    false,
  ]);
  expect([isIn("10.0.0.1", "0.0.0.0/0"), isIn("::1", "::/0")]).toEqual([true, true]);
});

test("no text makes a block throw, and a block contains its own address", async () => {
  const text = fc.oneof(fc.ipV4(), fc.ipV6(), fc.stringMatching(/^[0-9a-f:.%]{1,20}$/));
  await fc.assert(
    fc.property(text, text, (network, ip) => {
      const contains = parseBlock(`${network}/${network.includes(":") ? 128 : 32}`);
      contains?.(ip);
      expect(contains?.(network)).not.toBe(false);
    }),
    { numRuns: 3_000 },
  );
  expect(["", "host", "010.0.0.1"].filter((ip) => isIn(ip, "0.0.0.0/0") || isIn(ip, "::/0"))).toEqual([]);
});

test("IPv4 addresses are in no IPv6 block and vice versa, except IPv4-mapped ones", () => {
  expect(isIn("10.0.0.1", "::/0")).toBe(false);
  expect(isIn("::ffff:a00:1", "::/0")).toBe(false);
  expect(isIn("::1", "0.0.0.0/0")).toBe(false);
  expect(isIn("::ffff:10.0.0.1", "10.0.0.0/8")).toBe(true);
  expect(isIn("10.0.0.1", "::ffff:10.0.0.0/104")).toBe(true);
  expect(isIn("11.0.0.1", "::ffff:10.0.0.0/104")).toBe(false);
  expect(isIn("fe80::1%eth0", "fe80::/10")).toBe(true);
});

test("an invalid block is rejected", () => {
  const wrong = [
    "",
    "/",
    "10.0.0.0",
    "10.0.0.0/",
    "10.0.0.0/33",
    "10.0.0.0/8/8",
    "10.0.0/8",
    "::/129",
    "x/8",
    "1.2.3.4/-1",
    "fe80::%eth0/10",
  ];
  expect(wrong.filter((text) => parseBlock(text) !== null)).toEqual([]);
});
