// The cached receivers of subjects stay within their limit, whatever makes them large.

import { expect, test } from "bun:test";
import { Source } from "../../../src/connection/session/kind.ts";
import { retainedBytes } from "../../support/heap.ts";
import { TestServer } from "../../support/test-server.ts";
import { service, traffic } from "../../support/traffic.ts";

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

test("shared and unshared target sets count towards the same memory limit", () => {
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

const A = { user: "a", pass: "a" };
const B = { user: "b", pass: "b" };
const LONG = "x".repeat(60_000);

/** Each prepares a server, and returns the work that fills its cache with sets that are not shared. */
const LARGE_SETS: Record<string, () => [TestServer, () => void]> = {
  "long subjects that a stream import builds"() {
    const streams = [{ account: "ACC", subject: "st.>", to: `${LONG}.>` }];
    const server = new TestServer({ traffic: [traffic("ACC2", { streams })] });
    server.client(B).send("SUB > 1");
    return [server, () => lookUp(server, "ACC", "st", 1_000)];
  },
  "long subjects that a service import builds"() {
    const services = [service("ACC", `${LONG}.>`, "call.>")];
    const server = new TestServer({ traffic: [traffic("ACC2", { services })] });
    return [server, () => lookUp(server, "ACC2", "call", 1_000)];
  },
  "queue groups with members on many servers"() {
    const server = new TestServer({ route: {} });
    for (let i = 0; i < 12; i++) server.route(`r${i}`).send(...numbered(2_000, (q) => `RS+ $G > q${q} 1`));
    return [server, () => lookUp(server, "$G", "$single", 70)];
  },
  "many leaf nodes behind a route"() {
    const server = new TestServer({ route: {} });
    server.route("r").send(...numbered(10_000, (i) => `LS+ edge${i} $G >`));
    return [server, () => lookUp(server, "$G", "$single", 500)];
  },
  "long names of a leaf node's queue groups"() {
    const server = new TestServer();
    const [edge, client] = [server.spoke("s1"), server.client()];
    edge.send(...numbered(8, (i) => `LS+ > ${LONG}${i} 1`));
    const publish = (i: number): void => {
      client.send(`PUB $single.${i} 0`, "");
      edge.receivedRaw();
    };
    return [server, () => numbered(200, publish)];
  },
  "a second set for imported requests"() {
    const streams = [{ account: "ACC", subject: "call.>", to: "seen.>" }];
    const services = [service("ACC", "call.>", "call.>")];
    const server = new TestServer({ traffic: [traffic("ACC2", { streams, services })] });
    const [exporter, importer] = [server.client(A), server.client(B)];
    exporter.send(...numbered(8_000, (i) => `SUB > q${i} ${i}`));
    importer.send("SUB seen.> 1");
    const publish = (i: number): void => {
      importer.send(`PUB call.${i} 0`, "");
      exporter.receivedRaw();
    };
    return [server, () => numbered(20, publish)];
  },
};

test.each(Object.keys(LARGE_SETS))("the cache of subjects keeps to its half of the limit with %s", (name) => {
  const [server, fill] = LARGE_SETS[name]!();
  expect(retainedBytes(fill)).toBeLessThan(BYTES_MAX / 2);
  expect(server.core.forwarder.cache.count).toBeGreaterThan(0);
});
