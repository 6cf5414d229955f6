// The address to which a listener is bound. test/interop/network/addresses.test.ts compares with nats-server.

import { expect, spyOn, test } from "bun:test";
import { bindAddress } from "../../../src/connection/net/bind-address.ts";

test("0.0.0.0 stays an IPv4 address on a system without IPv6", () => {
  using _ = spyOn(Bun, "listen").mockImplementation(() => {
    throw Object.assign(new Error("Failed to listen"), { code: "EAFNOSUPPORT" });
  });
  expect(bindAddress("0.0.0.0")).toBe("0.0.0.0");
});

test.each(["127.0.0.1", "::1", "10.0.0.0", "fd09::", "unlisted.invalid"])("%s is not widened", (host) => {
  expect(bindAddress(host)).toBe(host);
});
