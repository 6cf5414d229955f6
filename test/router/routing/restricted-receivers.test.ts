// What it costs to check a message against the permissions of its receivers.

import { expect, spyOn, test } from "bun:test";
import { SubjectFilter } from "../../../src/access/permissions/permission.ts";
import { retainedBytes } from "../../support/heap.ts";
import { TestServer } from "../../support/test-server.ts";
import { service, traffic } from "../../support/traffic.ts";

const MIB = 2 ** 20;
const RESTRICTED = { user: "restricted", pass: "x" };
const OTHER = { user: "other", pass: "x" };

const numbered = <T>(count: number, each: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => each(at));

function accountsDenying(...deny: string[]) {
  const permissions = { publish: { allow: null, deny: [] }, subscribe: { allow: null, deny } };
  const users = [
    { user: RESTRICTED.user, password: "x", account: "ACC", permissions },
    { user: "edge", password: "x", account: "ACC" },
    { user: OTHER.user, password: "x", account: "ACC2" },
  ];
  return { users };
}

test.each([
  ["plain subscriptions", "", 1_000],
  ["queue subscriptions", "q ", 1],
])("a consumer's message is checked once for all of a client's %s", (_, queue, count) => {
  const server = new TestServer({ accounts: accountsDenying("*.secret") });
  const client = server.client(RESTRICTED);
  client.send(...numbered(1_000, (at) => `SUB inbox.* ${queue}${at}`));
  const leaf = server.spoke("edge", { user: "edge", pass: "x" });
  using checks = spyOn(SubjectFilter.prototype, "denies");
  const deliveriesOf = (stored: string): number => {
    leaf.send(`LMSG inbox.1 + $JS.ACK.s.c.1.1.1.1.0@${stored} q 0`, "");
    return client.received().filter((line) => line.startsWith("MSG")).length;
  };
  expect(["a.open", "a.secret", "a.open"].map(deliveriesOf)).toEqual([count, 0, count]);
  expect(checks.mock.calls.length).toBeLessThan(20);
});

test.each(["client", "route"])("the receivers of a restricted %s keep no message in memory", (kind) => {
  const server = new TestServer({
    accounts: accountsDenying("secret"),
    traffic: [traffic("ACC2", { services: [service("ACC", "call.>", "call.>")] })],
    ...(kind === "route" && { route: { export: { allow: null, deny: ["secret"] } } }),
  });
  const exporter = kind === "client" ? server.client(RESTRICTED) : server.route("r");
  exporter.send(
    ...numbered(100, (at) => (kind === "client" ? `SUB call.${at} ${at}` : `RS+ ACC call.${at} q 1`)),
  );
  const importer = server.client(OTHER);
  const bytes = retainedBytes(() => {
    // Each request is a little larger than the last, so it is rewritten in a new buffer.
    for (let at = 0; at < 100; at++) {
      importer.send(`PUB call.${at} ${500_000 + at}`, "x".repeat(500_000 + at));
      expect(exporter.receivedRaw().length).toBeGreaterThan(500_000);
    }
  });
  expect(bytes).toBeLessThan(20 * MIB);
});
