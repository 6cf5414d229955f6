// Account mappings apply to messages of clients and leaf nodes. Messages from gateways have already been
// mapped.

import { describe, expect, test } from "bun:test";
import { TestServer } from "../../support/test-server.ts";
import { maps, service, traffic } from "../../support/traffic.ts";

const A = { user: "a", pass: "a" };

const world = (...mappings: ReturnType<typeof maps>[]) =>
  new TestServer({ traffic: [traffic("ACC", { mappings })] });

describe("a message under a mapped subject", () => {
  test("is mapped if it is from a leaf node, and not if it is from a gateway", () => {
    const server = world(maps("old", ["new", 100]));
    const client = server.client(A);
    client.send("SUB old 1", "SUB new 2");
    server.spoke("s1", { user: "a", pass: "a" }).send("LMSG old 1\r\na");
    server.inbound("B").send("RMSG ACC old 1\r\nb");
    expect(client.received()).toEqual(["MSG new 2 1", "a", "MSG old 1 1", "b"]);
  });

  test("is not mapped in another account", () => {
    const server = world(maps("old", ["new", 100]));
    const client = server.client({ user: "b", pass: "b" });
    client.send("SUB > 1");
    server.client({ user: "b", pass: "b" }).send("PUB old 1\r\na");
    expect(client.received()).toEqual(["MSG old 1 1", "a"]);
  });

  test("is mapped only once, also if the destination has a mapping", () => {
    const server = world(maps("a", ["b", 100]), maps("b", ["a", 100]));
    const client = server.client(A);
    client.send("SUB * 1");
    server.client(A).send("PUB a 1\r\n1", "PUB b 1\r\n2");
    expect(client.received()).toEqual(["MSG b 1 1", "1", "MSG a 1 1", "2"]);
  });

  test("uses a literal mapping before one with wildcards", () => {
    const server = world(maps("a.*", ["wild", 100]), maps("a.b", ["literal", 100]));
    const client = server.client(A);
    client.send("SUB > 1");
    server.client(A).send("PUB a.b 1\r\n1", "PUB a.c 1\r\n2");
    expect(client.received()).toEqual(["MSG literal 1 1", "1", "MSG wild 1 1", "2"]);
  });
});

describe("weights", () => {
  function shares(server: TestServer, count = 2_000): Map<string, number> {
    const client = server.client(A);
    client.send("SUB > 1");
    const publisher = server.client(A);
    for (let i = 0; i < count; i++) publisher.send("PUB src 1\r\na");
    const seen = new Map<string, number>();
    for (const line of client.received().filter((each) => each.startsWith("MSG "))) {
      const subject = line.split(" ")[1]!;
      seen.set(subject, (seen.get(subject) ?? 0) + 1);
    }
    return seen;
  }

  test("distribute messages, and the remaining share keeps the source subject", () => {
    const seen = shares(world(maps("src", ["x", 60], ["y", 10])));
    expect(seen.get("x")! / 2_000).toBeCloseTo(0.6, 1);
    expect(seen.get("y")! / 2_000).toBeCloseTo(0.1, 1);
    expect(seen.get("src")! / 2_000).toBeCloseTo(0.3, 1);
  });

  test("drop the remaining share if the source is one of the destinations", () => {
    const seen = shares(world(maps("src", ["src", 50])));
    expect([...seen.keys()]).toEqual(["src"]);
    expect(seen.get("src")! / 2_000).toBeCloseTo(0.5, 1);
  });

  test("for the local cluster replace the weights that name no cluster", () => {
    expect([...shares(world(maps("src", ["here", 100, "A"], ["all", 100])), 50).keys()]).toEqual(["here"]);
    expect([...shares(world(maps("src", ["there", 100, "C"], ["all", 100])), 50).keys()]).toEqual(["all"]);
  });

  test("of a random partition reach each partition", () => {
    expect(shares(world(maps("src", ["p.{{random(3)}}", 100])), 200).size).toBe(3);
  });
});

test("an account without mappings and imports has no tables for them", () => {
  const server = new TestServer();
  server.client(A).send("SUB a 1");
  server.client(A).send("PUB a 1\r\na");
  expect(server.core.traffic.mappingOf(server.account("ACC"), new Uint8Array([97]), 0, 1)).toBeUndefined();
  expect(server.core.traffic.streamsOf(server.account("ACC"))).toBeUndefined();
});

describe("a destination that uses a long token many times", () => {
  const token = "x".repeat(60_000);
  const repeated = (part: string): string => Array<string>(3).fill(part).join(".");

  test.each([repeated("{{left(1,1)}}"), repeated("{{partition(2)}}"), "{{partition(2,1,1,1)}}"])(
    "drops the message in a mapping to %s",
    (destination) => {
      const server = world(maps("a.*", [destination, 100]));
      const [client, edge] = [server.client(A), server.spoke("s1", A)];
      client.send("SUB > 1");
      edge.send(`LMSG a.${token} 4\r\nlong`, "LMSG a.x 5\r\nshort");
      expect([client.received().slice(1), edge.ended]).toEqual([["short"], null]);
      expectReported(server, edge.session.name, "ACC", 1);
    },
  );

  test("drops a request to an imported service whose own subject is long", () => {
    const services = [service("ACC2", `${token}.${token}.*`, "a.$1")];
    const server = new TestServer({ traffic: [traffic("ACC", { services })] });
    const exporter = server.client({ user: "b", pass: "b" });
    exporter.send("SUB > 1");
    const edge = server.spoke("s1", A);
    edge.send(`LMSG a.${token} 4\r\nlong`);
    expect(exporter.received()).toEqual([]);
    expectReported(server, edge.session.name, "ACC", 1);
  });

  test("withholds the message from a stream's importers, but not from the exporting account", () => {
    const streams = [{ account: "ACC", subject: "a.*", to: repeated("$1") }];
    const server = new TestServer({ traffic: [traffic("ACC2", { streams })] });
    const [exporter, importer] = [server.client(A), server.client({ user: "b", pass: "b" })];
    for (const client of [exporter, importer]) client.send("SUB > 1");
    const edge = server.spoke("s1", A);
    edge.send(`LMSG a.${token} 4\r\nlong`, "LMSG a.x 5\r\nshort");
    expect([exporter.received().length, importer.received()]).toEqual([4, ["MSG x.x.x 1 5", "short"]]);
    edge.send(`LMSG a.${token} 4\r\nlong`);
    expectReported(server, edge.session.name, "ACC2", 2);
  });
});

// A line without a subject would make the region close the connection, which all accounts share.
test("a request that the exporter maps to an empty subject is not sent to a region", () => {
  const server = new TestServer({
    traffic: [
      traffic("ACC", { services: [service("ACC2", "ask.*", "ask.*")] }),
      traffic("ACC2", { mappings: [maps("ask.*", ["{{split(1,-)}}", 100])] }),
    ],
  });
  const region = server.outbound("B", { gateway_iom: false });
  const client = server.client(A);
  client.send("PUB ask.-- 1\r\nx", "PUB ask.a-b 1\r\nx");
  const lines = region.received().filter((line) => /^[RH]MSG ACC2 /.test(line));
  expect(lines.map((line) => line.split(" ")[2])).toEqual(["a.b"]);
  expectReported(server, client.session.name, "ACC2", 1);
});

/** Checks that the dropped messages are counted, and that one line of the log names sender and account. */
function expectReported(server: TestServer, sender: string, account: string, count: number): void {
  expect(server.core.refusals.recent(server.now)).toMatchObject([{ account, count }]);
  expect(server.logged(sender, `account "${account}"`, "empty or too long")).toHaveLength(1);
}

test("a mapping or service import whose subject is too long for the store gets no interest", () => {
  const long = "x".repeat(200_000);
  const server = new TestServer();
  const rows = server.core.store.rows();
  const options = { mappings: [maps(long, ["a", 100])], services: [service("ACC2", "a", long)] };
  server.core.traffic.replace([traffic("ACC", options)]);
  expect(server.core.store.rows()).toBe(rows);
  server.core.traffic.replace([]);
  expect(server.core.store.rows()).toBe(rows);
});
