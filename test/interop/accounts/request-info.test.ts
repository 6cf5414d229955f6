// The header Nats-Request-Info, compared field by field with the one that a nats-server writes for the same
// request. Source: rewrites.md §3.

import { expect, setDefaultTimeout, test } from "bun:test";
import { credsAuthenticator, headers, type NodeConnectionOptions } from "@nats-io/transport-node";
import type { JsonObject, Kind } from "../../lab/member.ts";
import { Operator } from "../../lab/operator.ts";
import { guardProcesses } from "../../lab/process.ts";
import { accountsOf } from "../../lab/topology/description.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { allReach, type Collector, collect } from "../../lab/traffic/messages.ts";

setDefaultTimeout(60_000);
guardProcesses();

const { A, B, C } = accountsOf(["A", "B", "C"]) as Readonly<Record<string, JsonObject>>;

/** A imports B's subjects, and B passes on to C those that begin with `…on.`. */
const ACCOUNTS = {
  SYS: {},
  A: {
    ...A,
    imports: [importOf("B", "plain.>"), importOf("B", "shared.>", true), importOf("B", "$JS.ACK.>")],
  },
  B: {
    ...B,
    exports: [{ service: "plain.>" }, { service: "shared.>" }, { service: "$JS.ACK.>" }],
    imports: ["plain", "shared"].flatMap((first) => [
      importOf("C", `${first}.on.plain`),
      importOf("C", `${first}.on.shared`, true),
    ]),
  },
  C: { ...C, exports: [{ service: "*.on.*" }] },
};

const REQUESTS: readonly (readonly [subject: string, reply: string, body?: string])[] = [
  ["plain.x", "inbox"],
  ["shared.x", "inbox"],
  ["plain.on.plain", "inbox"],
  ["plain.on.shared", "inbox"],
  ["shared.on.plain", "inbox"],
  ["shared.on.shared", "inbox"],
  ["plain.on.plain", "inbox.1.fail.1.0.$FI"],
  ["$JS.ACK.S.C.1.1.1.1.0", "inbox", "+NXT"],
  ["$JS.ACK.S.C.1.1.1.1.0", "inbox", "+ACK"],
];

const FORGED = JSON.stringify({
  acc: "SYS",
  svc: "SYS",
  user: "root",
  reply: "other",
  jwt: "x",
  alts: ["x"],
});

function importOf(account: string, subject: string, share = false): JsonObject {
  return { service: { account, subject }, share };
}

/** Returns each message's subject and header. Fields that differ between any two runs keep only their
 *  type. */
function infosOf({ messages }: Collector): unknown[] {
  return messages.map((message) => {
    const [text, ...others] = message.headers!.values("Nats-Request-Info");
    const vary = ["start", "id", "rtt"];
    const info = JSON.parse(text!, (name, value) => (vary.includes(name) ? typeof value : value));
    return { subject: message.subject, others, ...info };
  });
}

describeWith("Nats-Request-Info", ["isthmus", "2.15"], () => {
  async function received(kind: Kind, place: "box" | "edge", isForged: boolean): Promise<unknown[]> {
    const top = { accounts: ACCOUNTS, system_account: "SYS" };
    await using world = await World.up({
      clusters: [
        { name: "box", kind, gateways: ["west"], top },
        { name: "west", kind: "2.15", gateways: ["box"], top },
        { name: "edge", kind: "2.15", accounts: ["A"] },
      ],
      links: [{ from: "edge", to: "box", account: "A", login: "A-user:A-pass" }],
    });
    const from = await world.client(place, { account: "A", more: { name: "worker" } });
    const [b, c] = [await world.client("box", { account: "B" }), await world.client("box", { account: "C" })];
    await allReach(from, await world.client("box", { account: "A" }));
    const [atB, atC] = [await collect(b, "*.*.>"), await collect(c, "*.on.*")];
    const atFirst = await collect(b, "*.x");
    for (const [subject, reply, body] of REQUESTS) {
      const forged = headers();
      forged.set("Nats-Request-Info", FORGED);
      from.publish(subject, body, { reply, ...(isForged && { headers: forged }) });
    }
    await Promise.all([atFirst.has(2), atB.has(7), atC.has(5)]);
    return [atFirst, atB, atC].flatMap(infosOf);
  }

  test.each([
    ["a client", "box", false],
    ["a client that sends its own header", "box", true],
    ["a leaf node", "edge", false],
    ["a leaf node that sends its own header", "edge", true],
  ] as const)("of %s is the same after one import and after two", async (_, place, isForged) => {
    expect(await received("isthmus", place, isForged)).toEqual(await received("2.15", place, isForged));
  });

  /** Returns the accounts that the header names at the other end of a leaf node connection. The spoke knows
   *  the hub's account A as LOCAL. */
  async function acrossLeaf(hub: Kind, spoke: Kind, from: string, to: string, account: string) {
    const top = (...names: string[]) => ({ accounts: accountsOf([...names, "SYS"]), system_account: "SYS" });
    await using world = await World.up({
      clusters: [
        { name: "hub", kind: hub, top: top("A") },
        { name: "spoke", kind: spoke, top: top("LOCAL") },
      ],
      links: [
        { from: "spoke", to: "hub", account: "LOCAL", login: "A-user:A-pass" },
        { from: "spoke", to: "hub", account: "SYS", login: "SYS-user:SYS-pass" },
      ].slice(0, account === "SYS" ? 2 : 1),
    });
    const client = (place: string) =>
      world.client(place, { account: place === "spoke" && account === "A" ? "LOCAL" : account });
    const [sender, receiver] = [await client(from), await client(to)];
    const received = await collect(receiver, "call");
    await allReach(sender, receiver);
    const claims = [
      '{"acc":"LOCAL","user":"u","other":1}',
      '{"acc":"A"}',
      '{"acc":"A","ACC":"B"}',
      "{}",
      "{",
    ];
    // The repetitions give the fast path its chance.
    const all = [...claims, ...claims, ...claims];
    for (const claim of all) {
      const own = headers();
      own.set("Nats-Request-Info", claim);
      sender.publish("call", "", { reply: "inbox", headers: own });
    }
    await received.has(all.length);
    const texts = received.messages.map((message) => message.headers!.get("Nats-Request-Info"));
    return texts.map((text) => (text === "{" ? text : JSON.parse(text)));
  }

  test.each([
    ["from a spoke gets the account of its connection", "isthmus", "2.15", "spoke", "hub", "A"],
    ["from a hub gets the account of its connection", "2.15", "isthmus", "hub", "spoke", "A"],
    ["from a spoke in the system account may name any account", "isthmus", "2.15", "spoke", "hub", "SYS"],
  ] as const)("%s", async (_, hub, spoke, from, to, account) => {
    const expected = await acrossLeaf("2.15", "2.15", from, to, account);
    expect(await acrossLeaf(hub, spoke, from, to, account)).toEqual(expected);
  });

  test.each(["2.15", "isthmus"] as const)(
    "of a client of %s names an account as its hub does",
    async (kind) => {
      const top = (name: string) => ({ accounts: accountsOf([name, "SYS"]), system_account: "SYS" });
      await using world = await World.up({
        clusters: [
          { name: "hub", kind: "2.15", top: top("A") },
          { name: "box", kind, top: top("LOCAL") },
        ],
        links: [
          { from: "box", to: "hub", account: "LOCAL", login: "A-user:A-pass", remote: { hub: true } },
          { from: "box", to: "hub", account: "SYS", login: "SYS-user:SYS-pass", remote: { hub: true } },
        ],
      });
      const client = (place: string) => world.client(place, { account: "SYS" });
      const [sender, receiver] = [await client("box"), await client("hub")];
      const received = await collect(receiver, "call");
      await allReach(sender, receiver);
      const own = headers();
      own.set("Nats-Request-Info", '{"acc":"LOCAL"}');
      // The repetitions give the fast path its chance.
      for (let count = 1; count <= 10; count++) {
        sender.publish("call", "", { reply: "inbox", headers: own });
        await received.has(count);
      }
      const names = received.messages.map(({ headers }) => JSON.parse(headers!.get("Nats-Request-Info")).acc);
      expect(names).toEqual(Array(10).fill("A"));
    },
  );

  const world = useWorld("each");

  test("has the JWT, issuer, name and tags of a user in operator mode", async () => {
    const operator = await Operator.create(world.dir);
    const exports = [{ name: "s", subject: "shared", type: "service" }];
    const exporter = await operator.renew(await operator.account("B"), { exports });
    const imports = [{ ...exports[0]!, account: exporter.id, share: true }];
    const importer = await operator.renew(await operator.account("A"), { imports });
    const login = async (...user: Parameters<Operator["credentials"]>): Promise<NodeConnectionOptions> => ({
      authenticator: credsAuthenticator(Buffer.from(await operator.credentials(...user))),
    });
    const [service, caller] = [
      await login(exporter, "b"),
      await login(importer, "a", { nats: { tags: ["eu"] } }),
    ];
    const infos: unknown[] = [];
    for (const kind of ["isthmus", "2.15"] as const) {
      await world.run("box", kind, operator.config());
      const requests = await collect(await world.client("box", { more: service }), "shared");
      (await world.client("box", { more: caller })).publish("shared");
      await requests.has(1);
      infos.push(...infosOf(requests));
      await world.clear();
    }
    expect(infos[0]).toEqual(infos[1]);
    expect(infos[1]).toMatchObject({ issuer_key: importer.id, name_tag: "a", tags: ["eu"] });
  });
});
