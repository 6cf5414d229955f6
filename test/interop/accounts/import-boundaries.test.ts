// What must not pass from one account to another through a service import. Every test also runs with a
// nats-server, which proves the expected values. Source: rewrites.md §2.

import { expect, setDefaultTimeout, test } from "bun:test";
import { headers, type NatsConnection } from "@nats-io/transport-node";
import { describeKind, type JsonObject } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { accountsOf } from "../../lab/topology/description.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { allReach, collect } from "../../lab/traffic/messages.ts";

setDefaultTimeout(60_000);
guardProcesses();

const { A, B } = accountsOf(["A", "B"]) as Readonly<Record<string, JsonObject>>;

const CALL = {
  A: { ...A, imports: [{ service: { account: "B", subject: "call" } }] },
  B: { ...B, exports: [{ service: "call" }] },
};

function tracedTo(destination: string) {
  const traced = headers();
  traced.set("Nats-Trace-Dest", destination);
  return traced;
}

for (const kind of ["2.15", "isthmus"] as const) {
  describeWith(`a service import on ${describeKind(kind)}`, [kind], () => {
    const world = useWorld("each");

    async function clientsOf(accounts: JsonObject): Promise<[NatsConnection, NatsConnection]> {
      await world.run("box", kind, { accounts });
      return [await world.client("box", { account: "A" }), await world.client("box", { account: "B" })];
    }

    test.each(["_GR_.aaaaaa.bbbbbb.victim", "$NRG.AE.group"])(
      "gets no request that is traced to %s",
      async (destination) => {
        const [a, b] = await clientsOf(CALL);
        const requests = await collect(b, "call");
        a.publish("call", "traced", { headers: tracedTo(destination) });
        a.publish("call", "plain");
        await requests.has(1);
        expect(requests.texts).toEqual(["plain"]);
      },
    );

    test("disables a trace in a request and in its response", async () => {
      const [a, b] = await clientsOf(CALL);
      const [requests, responses] = [await collect(b, "call"), await collect(a, "inbox")];
      a.publish("call", "", { reply: "inbox", headers: tracedTo("victim") });
      await requests.has(1);
      requests.messages[0]!.respond("", { headers: tracedTo("victim") });
      await responses.has(1);
      for (const { messages } of [requests, responses])
        expect(messages[0]!.headers!.values("Nats-Trace-Dest")).toEqual(["trace disabled"]);
    });

    test("passes a request to each export only once, even if a mapping closes a cycle", async () => {
      const account = (own: JsonObject | undefined, other: string) => ({
        ...own,
        exports: [{ service: "in.>" }],
        mappings: { "in.>": "out.>" },
        imports: ["x.y", "*.y", "x.*"].map((tail) => ({
          service: { account: other, subject: `in.${tail}` },
          to: `out.${tail}`,
        })),
      });
      const [a, b] = await clientsOf({ A: account(A, "B"), B: account(B, "A") });
      const copies = await collect(b, "out.>");
      a.publish("out.x.y");
      await a.flush();
      await b.flush();
      expect(copies.messages).toHaveLength(3);
    });
  });
}

// Isthmus does not copy this bug of nats-server; see docs/explanation/sidecar-differences.md.
describeWith("a leaf node that is denied only the exporter's name of a stream", ["isthmus", "2.15"], () => {
  test.each([
    ["isthmus", ["before", "after", "last"]],
    ["2.15", ["before", "last"]],
  ] as const)("receives from %s, before and after an unrelated subscription: %j", async (kind, expected) => {
    const leaf = {
      user: "leaf",
      password: "leaf",
      permissions: { subscribe: { deny: ["news.a", "other.a"] } },
    };
    const imports = [{ stream: { account: "B", subject: "news.*" }, prefix: "in" }];
    const accounts = {
      A: { users: [...(A!["users"] as JsonObject[]), leaf], imports },
      B: { ...B, exports: [{ stream: "news.*" }] },
    };
    await using world = await World.up({
      clusters: [
        { name: "hub", kind, top: { accounts } },
        { name: "edge", kind: "2.15" },
      ],
      links: [{ from: "edge", to: "hub", account: "$G", login: "leaf:leaf" }],
    });
    const [a, b] = [await world.client("hub", { account: "A" }), await world.client("hub", { account: "B" })];
    const edge = await world.client("edge");
    const news = await collect(edge, "in.news.*");
    await allReach(a, edge);
    b.publish("news.a", "before");
    await news.has(1);
    await collect(a, "other.*");
    b.publish("news.a", "after");
    b.publish("news.b", "last");
    await news.has(expected.length);
    expect(news.texts).toEqual([...expected]);
  });
});
