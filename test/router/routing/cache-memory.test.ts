// The cached receivers of subjects stay within their limit, whatever makes them large.

import { expect, test } from "bun:test";
import { Source } from "../../../src/connection/session/kind.ts";
import { retainedBytes } from "../../support/heap.ts";
import { TestServer } from "../../support/test-server.ts";

/** The limit in memory.md, and a tenth more for what the limit leaves out of each set. */
const BYTES_MAX = 1.1 * 262_144 * 250;

const numbered = <T>(count: number, each: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => each(at));

/** Finds the receivers of the subjects `prefix`.0.a, `prefix`.1.a and so on. */
function lookUp(server: TestServer, account: string, prefix: string, count: number): void {
  for (let at = 0; at < count; at++) {
    const subject = Buffer.from(`${prefix}.${at}.a`);
    server.core.forwarder.lookup(server.account(account), Source.Local, at, subject, 0, subject.length);
  }
}

test("the sets that subjects share and those of single subjects have one limit together", () => {
  const server = new TestServer();
  server.client().send(...numbered(8_000, (i) => `SUB > q${i} ${i}`));
  server.client().send(...numbered(32, (i) => `SUB shared.${i}.* ${i}`));
  const bytes = retainedBytes(() => {
    lookUp(server, "$G", "shared", 32);
    // Reserved subjects share no set.
    lookUp(server, "$G", "$single", 100);
  });
  expect(bytes).toBeLessThan(BYTES_MAX);
  expect(server.core.forwarder.cache.count).toBeGreaterThan(0);
});
