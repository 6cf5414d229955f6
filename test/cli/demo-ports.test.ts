// How `isthmus demo` chooses the ports of its servers.

import { expect, test } from "bun:test";
import { FreePorts, LOOPBACK, portOf } from "../../src/cli/demo/ports.ts";

/** The start of Linux's default ephemeral range. That of macOS starts higher. */
const EPHEMERAL_PORT_MIN = 32_768;

function occupy(port: number): Bun.TCPSocketListener {
  return Bun.listen({ hostname: LOOPBACK, port, socket: { data() {} } });
}

test("two demos that start together get different ports, which the kernel assigns to no other socket", () => {
  using first = FreePorts.claim();
  using second = FreePorts.claim();
  const ports = Array.from({ length: 50 }, () => [first.address(), second.address()].map(portOf)).flat();
  expect(new Set(ports).size).toBe(100);
  expect(Math.max(...ports)).toBeLessThan(EPHEMERAL_PORT_MIN);
});

test("a port that is in use is skipped, even a preferred one", () => {
  using ports = FreePorts.claim();
  const [free, busy] = [ports.address(), ports.address()].map(portOf) as [number, number];
  using _busy = occupy(busy);
  using next = occupy(busy + 1);
  expect(portOf(ports.preferring(free))).toBe(free);
  expect(portOf(ports.preferring(busy))).toBeGreaterThan(next.port);
});

test("when the ports run out, the error names their range", () => {
  using ports = FreePorts.claim();
  expect(() => Array.from({ length: 100 }, () => ports.address())).toThrow(
    /^too many ports from 11\d00 to 11\d99 are in use; stop /,
  );
});
