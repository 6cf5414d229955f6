// Service imports: a request is forwarded to another account, and its responses return. Source:
// client-and-auth.md §2, gateway.md §7.5, leaf-imports.txt.

import { describe, expect, test } from "bun:test";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { Count } from "../../../src/lib/counters.ts";
import { hash6 } from "../../../src/lib/digest.ts";
import { SeededRandom } from "../../../src/lib/random.ts";
import { ServiceImport } from "../../../src/router/routing/imports/imports.ts";
import { ServiceResponses } from "../../../src/router/routing/imports/service-responses.ts";
import { complete, MAPPED, SERVER_ID, start, TestServer } from "../../support/test-server.ts";
import { maps, service, traffic } from "../../support/traffic.ts";

const A = { user: "a", pass: "a" };
const B = { user: "b", pass: "b" };
const OWN = `${MAPPED}${hash6(SERVER_ID)}.`;

const SERVICES = traffic("ACC2", {
  services: [
    service("ACC", "svc.>", "my.>"),
    service("ACC", "many", "many", { response: "stream", thresholdMillis: 1_000 }),
    service("ACC", "chunks", "chunks", { response: "chunked" }),
    service("ACC", "shared", "shared", { share: true }),
  ],
});

const world = () => new TestServer({ traffic: [SERVICES] });

/** What a responder received: the reply subject and the headers. */
function heardRequest(
  lines: readonly string[],
  subject: string,
): { reply: string; info: string; body: string } {
  const [line = "", version, info = "", blank, body = ""] = lines;
  const [verb, heard, , reply = ""] = line.split(" ");
  expect({ verb, heard, version, blank }).toEqual({
    verb: "HMSG",
    heard: subject,
    version: "NATS/1.0",
    blank: "",
  });
  expect(reply).toMatch(/^_R_\.[0-9A-Za-z]{6}\.[0-9A-Za-z]{6}$/);
  return { reply, info, body };
}

describe("a request", () => {
  test("from a client is sent in the exporting account, and the response returns to the client", () => {
    const server = world();
    const responder = server.client(A);
    responder.send("SUB svc.> 1");
    const client = server.client(B);
    client.send("SUB inbox.* 7", "PUB my.x.y inbox.1 3\r\nreq");
    const { reply, info, body } = heardRequest(responder.received(), "svc.x.y");
    expect(info).toStartWith('Nats-Request-Info: {"acc":"ACC2","rtt":');
    expect(body).toBe("req");
    responder.send(`PUB ${reply} 3\r\nans`);
    expect(client.received()).toEqual(["MSG inbox.1 7 3", "ans"]);
    expect(server.core.forwarder.importRouter.answers.size).toBe(0);
  });

  test("from a leaf node names that leaf node's account, whatever caller its header claims", () => {
    const server = world();
    const responder = server.client(A);
    responder.send("SUB svc.x 1");
    const header = 'NATS/1.0\r\nNats-Request-Info: {"acc":"$SYS","user":"admin"}\r\n\r\n';
    server.spoke("edge", B).sendRaw(`HMSG my.x ${header.length} ${header.length}\r\n${header}\r\n`);
    const heard = responder.receivedRaw();
    expect(heard).toContain('Nats-Request-Info: {"acc":"ACC2"');
    expect(heard).not.toMatch(/\$SYS|admin/);
  });

  test("is dropped and counted if it names a subject outside the import", () => {
    const server = world();
    const responder = server.client(A);
    responder.send("SUB svc.x 1");
    const edge = server.spoke("edge", B);
    const ack = "$JS.ACK.s.c.1.1.1.1.0";
    const withHeader = (line: string): string => {
      const block = `NATS/1.0\r\n${line}\r\n\r\n`;
      return `HMSG my.x ${block.length} ${block.length}\r\n${block}`;
    };
    const naming = (subject: string): string[] => [
      ...[`${ack}@`, `${MAPPED}aaaaaa.${ack}@`, `${ack}@svc.y@`, "$JS.ACK.s@"].map(
        (reply) => `LMSG my.x ${reply}${subject} 0\r\n`,
      ),
      ...["Schedule-Target", "Schedule-Source", "Scheduler", "Expected-Last-Subject-Sequence-Subject"].map(
        (name) => withHeader(`Nats-${name}: ${subject}`),
      ),
    ];
    const outside = ["secret.delete", "my.y", "*.y"].flatMap(naming);
    edge.send(...outside);
    expect(responder.received()).toEqual([]);
    expect([edge.session.counters[Count.Refused], edge.ended]).toEqual([outside.length, null]);
    edge.send(...naming("svc.y"));
    const lines = responder.received().filter((line) => line.startsWith("HMSG"));
    expect(lines).toHaveLength(naming("svc.y").length);
    expect(lines[0]).toStartWith(`HMSG svc.y 1 ${ack} `);
  });

  test("keeps its headers, except a Nats-Request-Info of its own", () => {
    const server = world();
    const responder = server.client(A);
    responder.send("SUB svc.x 1");
    const header = 'NATS/1.0\r\nA: b\r\nnats-request-info: {"acc":"$SYS"}\r\nC: d\r\n\r\n';
    server.client(B).sendRaw(`HPUB my.x ${header.length} ${header.length + 2}\r\n${header}hi\r\n`);
    const heard = responder.received();
    expect(heard.slice(1, 3)).toEqual(["NATS/1.0", "A: b"]);
    expect(heard[3]).toBe("C: d");
    expect(heard[4]).toStartWith('Nats-Request-Info: {"acc":"ACC2"');
    expect(heard.slice(5)).toEqual(["", "hi"]);
    const [, header2, total] = /(\d+) (\d+)$/.exec(heard[0]!)!;
    expect(Number(total) - Number(header2)).toBe(2);
  });

  test("to an export with `share` has the requester's details in Nats-Request-Info", () => {
    const server = world();
    const responder = server.client(A);
    responder.send("SUB shared 1");
    server.client({ ...B, name: "me", lang: "x", version: "1" }).send("PUB shared 0\r\n");
    const info = JSON.parse(responder.received()[2]!.slice("Nats-Request-Info: ".length));
    expect(info).toMatchObject({ acc: "ACC2", user: "b", name: "me", lang: "x", ver: "1", host: "10.0.0.1" });
  });

  test("without a reply subject is forwarded without one", () => {
    const server = world();
    const responder = server.client(A);
    responder.send("SUB svc.x 1");
    server.client(B).send("PUB my.x 2\r\nhi");
    expect(responder.received()[0]).toMatch(/^HMSG svc.x 1 \d+ \d+$/);
    expect(server.core.forwarder.importRouter.answers.size).toBe(0);
  });

  test("without responders is answered with 503, and leaves no pending response", () => {
    const server = world();
    const client = server.client(B);
    client.send("SUB inbox 1", "PUB my.x inbox 1\r\na");
    expect(client.received().slice(0, 3)).toEqual([
      "HMSG inbox 1 36 36",
      "NATS/1.0 503",
      "Nats-Subject: my.x",
    ]);
    expect(server.core.forwarder.importRouter.answers.size).toBe(0);
  });

  test("is also delivered to subscribers in its own account", () => {
    const server = world();
    const watcher = server.client(B);
    watcher.send("SUB my.> 1");
    const responder = server.client(A);
    responder.send("SUB svc.x 1");
    server.client(B).send("PUB my.x 1\r\na");
    expect(watcher.received()).toEqual(["MSG my.x 1 1", "a"]);
    expect(responder.received()).toHaveLength(5);
  });

  test("is delivered to one member of a queue group", () => {
    const server = world();
    const [one, two] = [server.client(A), server.client(A)];
    for (const each of [one, two]) each.send("SUB svc.x q 1");
    const client = server.client(B);
    for (let i = 0; i < 40; i++) client.send("PUB my.x 1\r\na");
    const counts = [one, two].map((each) => each.received().length / 5);
    expect(counts[0]! + counts[1]!).toBe(40);
    expect(Math.min(...counts)).toBeGreaterThan(5);
  });
});

describe("responses", () => {
  function asked(subject: string, exported = subject) {
    const server = world();
    const responder = server.client(A);
    responder.send(`SUB ${exported} 1`);
    const client = server.client(B);
    client.send("SUB inbox 1", `PUB ${subject} inbox 0\r\n`);
    const { reply } = heardRequest(responder.received(), exported);
    return {
      server,
      responder,
      client,
      answer: (body: string) => responder.send(`PUB ${reply} ${body.length}\r\n${body}`),
    };
  }

  test("to a single request: the first is delivered, the second is dropped and counted", () => {
    const { server, client, answer } = asked("my.x", "svc.x");
    answer("a");
    answer("b");
    expect(client.received()).toEqual(["MSG inbox 1 1", "a"]);
    expect(server.core.forwarder.importRouter.answers.counts.unknown).toBe(1);
  });

  test("of a stream are delivered until the threshold passes without one", () => {
    const { server, client, answer } = asked("many");
    for (const body of ["a", "b", "c"]) {
      server.wait(900);
      answer(body);
    }
    expect(client.received()).toEqual(["MSG inbox 1 1", "a", "MSG inbox 1 1", "b", "MSG inbox 1 1", "c"]);
    server.wait(1_000);
    answer("d");
    expect(client.received()).toEqual([]);
    expect(server.core.forwarder.importRouter.answers.counts.unknown).toBe(1);
  });

  test("in chunks are delivered up to the first empty one", () => {
    const { client, answer } = asked("chunks");
    for (const body of ["a", "b", "", "c"]) answer(body);
    expect(client.received()).toEqual(["MSG inbox 1 1", "a", "MSG inbox 1 1", "b", "MSG inbox 1 0", ""]);
  });

  test("without a receiver end the request", () => {
    const { server, client, answer } = asked("many");
    client.send("UNSUB 1");
    answer("a");
    expect(server.core.forwarder.importRouter.answers.size).toBe(0);
  });

  test("published in another account are not delivered", () => {
    const { client, server } = asked("my.x", "svc.x");
    const [subject] = [...server.core.forwarder.importRouter.answers.subjects()];
    server.client(B).send(`PUB ${subject} 1\r\na`);
    expect(client.received()).toEqual([]);
  });

  test("are limited to a number of pending requests in each account: the oldest is removed", () => {
    const rows: number[] = [];
    const add = (): number => rows.push(1);
    const interest = {
      add,
      addOnce: add,
      receiveInterest: () => 0,
      remove: () => {},
      changeWeight: () => {},
    };
    const answers = new ServiceResponses(
      { random: new SeededRandom(1), interest, recentInterest: () => {} },
      3,
    );
    const response = "single";
    const open = (importer: number, now = 0) =>
      answers.open({ exporter: 1, importer, response, thresholdMillis: 9 }, new Uint8Array(1), now);
    const other = open(3);
    const [first] = [open(2), open(2), open(2), open(2)];
    expect([answers.size, answers.counts.displaced, rows.length]).toEqual([4, 1, 1]);
    expect(answers.find(1, first!, 0, first!.length, 0)).toBeUndefined();
    expect(answers.find(1, other, 0, other.length, 0)).toBeDefined();
    expect(answers.find(1, other, 0, other.length, 9)).toBeUndefined();
    open(2, 10_000);
    expect(answers.size).toBe(1);
  });

  test("have a lower limit of pending requests if the reply subjects are long", () => {
    const interest = {
      add: () => 1,
      addOnce: () => 1,
      receiveInterest: () => 0,
      remove: () => {},
      changeWeight: () => {},
    };
    const answers = new ServiceResponses(
      { random: new SeededRandom(1), interest, recentInterest: () => {} },
      100,
    );
    const rest = { exporter: 1, response: "single", thresholdMillis: 9 } as const;
    answers.open({ ...rest, importer: 3 }, new Uint8Array(20), 0);
    for (let i = 0; i < 100; i++) answers.open({ ...rest, importer: 2 }, new Uint8Array(2_560), 0);
    expect([answers.size, answers.counts.displaced]).toEqual([11, 90]);
  });
});

describe("import chains", () => {
  test("forward the request to the last account, and the response back", () => {
    const names = ["$G", "ACC", "ACC2"];
    const server = new TestServer({
      accounts: { names },
      traffic: [
        traffic("ACC2", { services: [service("ACC", "mid.*", "first.*")] }),
        traffic("ACC", { services: [service("$G", "last.*", "mid.*")] }),
      ],
    });
    const responder = server.client({ user: "g", pass: "g" });
    responder.send("SUB last.* 1");
    const client = server.client(B);
    client.send("SUB inbox 1", "PUB first.x inbox 1\r\nq");
    const { reply, info } = heardRequest(responder.received(), "last.x");
    expect(info).toContain('"acc":"ACC2"');
    responder.send(`PUB ${reply} 1\r\na`);
    expect(client.received()).toEqual(["MSG inbox 1 1", "a"]);
    expect(server.core.forwarder.importRouter.answers.size).toBe(0);
  });

  test("that form a cycle end, and are counted", () => {
    const server = new TestServer({
      traffic: [
        traffic("ACC2", { services: [service("ACC", "x", "x")] }),
        traffic("ACC", { services: [service("ACC2", "x", "x")] }),
      ],
    });
    const client = server.client(B);
    client.send("SUB inbox 1", "PUB x inbox 1\r\nq");
    expect(client.received()[0]).toStartWith("HMSG inbox 1 ");
    expect(server.core.forwarder.importRouter.counts.looped).toBe(1);
  });

  test("that multiply a request forward at most 256 further copies for each first import", () => {
    // With these 12 separate exports in each account, there are billions of paths.
    const services = (account: string) =>
      Array.from({ length: 12 }, (_, index) => service(account, "x", "x", { exported: `x${index}` }));
    const server = new TestServer({
      traffic: [
        traffic("ACC2", { services: services("ACC") }),
        traffic("ACC", { services: services("ACC2") }),
      ],
    });
    const [importer, exporter] = [server.client(B), server.client(A)];
    for (const client of [importer, exporter]) client.send("SUB x 1");
    importer.send("PUB x 0\r\n");
    const copies = [...importer.received(), ...exporter.received()].filter((line) => /^HMSG /.test(line));
    expect(copies).toHaveLength(12 * (1 + 256));
  });
});

describe("over gateways", () => {
  function regions() {
    const server = world();
    const inbound = server.inbound("B");
    inbound.received();
    const remote = server.outbound("B");
    for (const account of ["ACC", "ACC2"]) remote.send(start("B", account), complete("B", account));
    return { server, inbound, remote };
  }

  test("a request is sent in the exporting account with a routed reply, and interest in replies once", () => {
    const { server, inbound, remote } = regions();
    remote.send("RS+ ACC svc.x");
    const client = server.client(B);
    client.send("SUB inbox 1", "PUB my.x inbox 3\r\nreq", "PUB my.x inbox 3\r\nreq");
    const [line = ""] = remote.received();
    const reply = line.split(" ")[3]!;
    expect(line).toStartWith("HMSG ACC svc.x _GR_.");
    expect(reply).toMatch(new RegExp(`^${OWN.replaceAll(".", "\\.")}_R_\\.\\w{6}\\.\\w{6}$`));
    const space = inbound.received().filter((each) => each.includes(" _R_."));
    expect(space).toEqual([`RS+ ACC ${reply.slice(OWN.length).replace(/\w{6}$/, ">")}`]);
    inbound.send(`RMSG ACC ${reply} 3\r\nans`);
    expect(client.received()).toEqual(["MSG inbox 1 3", "ans"]);
  });

  test("a response without the routed reply's prefix is delivered too", () => {
    const { server, inbound, remote } = regions();
    remote.send("RS+ ACC svc.x");
    const client = server.client(B);
    client.send("SUB inbox 1", "PUB my.x inbox 3\r\nreq");
    const reply = remote.received()[0]!.split(" ")[3]!.slice(OWN.length);
    inbound.send(`RMSG ACC ${reply} 3\r\nans`);
    expect(client.received()).toEqual(["MSG inbox 1 3", "ans"]);
  });

  test("an import's local subject is not sent as interest, and a gateway's request is not imported", () => {
    const { server, inbound } = regions();
    expect(inbound.received()).toEqual([]);
    expect(server.inbound("C").received().join(" ")).not.toContain("my.>");
    const responder = server.client(A);
    responder.send("SUB svc.x 1");
    inbound.send("RMSG ACC2 my.x 1\r\na");
    expect(responder.received()).toEqual([]);
  });
});

describe("over leaf nodes", () => {
  test("a leaf node receives interest in imported and mapped subjects, when it connects and later", () => {
    const server = new TestServer({
      traffic: [SERVICES, traffic("ACC", { mappings: [maps("old.*", ["new.$1", 100])] })],
    });
    const leaf = server.rawLeaf();
    leaf.received();
    leaf.send(
      `CONNECT ${JSON.stringify({ user: "b", pass: "b", name: "s1", cluster: "s1", headers: true })}`,
    );
    const heard = leaf.received();
    for (const subject of ["my.>", "many", "chunks", "shared"]) expect(heard).toContain(`LS+ ${subject}`);
    server.core.traffic.replace([]);
    expect(leaf.received().sort()).toEqual(["LS- chunks", "LS- many", "LS- my.>", "LS- shared"]);
  });

  test("a leaf node's request is answered from the other account, without an _R_ subject", () => {
    const server = world();
    const leaf = server.spoke("s1", { user: "b", pass: "b" });
    const responder = server.client(A);
    responder.send("SUB svc.> 1");
    leaf.send("LS+ _INBOX.1", "LMSG my.x _INBOX.1 1\r\nq");
    const { reply } = heardRequest(responder.received(), "svc.x");
    responder.send(`PUB ${reply} 3\r\nans`);
    expect(leaf.received()).toEqual(["LMSG _INBOX.1 3", "ans"]);
  });

  test("a leaf node with few publish permissions can answer its requests", () => {
    const permissions = { publish: { allow: ["x"], deny: [] }, subscribe: { allow: null, deny: [] } };
    const users = [
      { user: "a", password: "a", account: "ACC", permissions },
      { user: "b", password: "b", account: "ACC2" },
    ];
    const server = new TestServer({ traffic: [SERVICES], accounts: { users, noAuthUser: null } });
    const leaf = server.spoke("s1", { user: "a", pass: "a" });
    leaf.send("LS+ svc.x");
    const client = server.client(B);
    client.send("SUB inbox 1", "PUB my.x inbox 1\r\nq");
    const heard = leaf.received();
    const reply = heard.find((line) => line.startsWith("HMSG svc.x"))!.split(" ")[2]!;
    expect(heard).toContain(`LS+ ${reply.replace(/\w{6}$/, ">")}`);
    leaf.send(`LMSG ${reply} 3\r\nans`);
    expect(client.received()).toEqual(["MSG inbox 1 3", "ans"]);
  });

  test("a leaf node that responds receives interest in the reply subject", () => {
    const server = world();
    const leaf = server.spoke("s1", { user: "a", pass: "a" });
    leaf.send("LS+ svc.x");
    const client = server.client(B);
    client.send("SUB inbox 1", "PUB my.x inbox 1\r\nq");
    const heard = leaf.received();
    const reply = heard.find((line) => line.startsWith("HMSG svc.x"))!.split(" ")[2]!;
    expect(heard).toContain(`LS+ ${reply.replace(/\w{6}$/, ">")}`);
    leaf.send(`LMSG ${reply} 3\r\nans`);
    expect(client.received()).toEqual(["MSG inbox 1 3", "ans"]);
  });
});

describe("a queue group with members that only import the subject as a stream", () => {
  const streams = [{ account: "ACC", subject: "svc.>", to: "copy.>" }];

  test.each(["client", "leaf node"])("is served by a region, not by such a %s", (importer) => {
    const server = new TestServer({ traffic: [{ ...SERVICES, streams }], leaf: {} });
    const region = server.outbound("B", { gateway_iom: true });
    region.send(start("B", "ACC"), complete("B", "ACC"), "RS+ ACC svc.x crew 1");
    const member = importer === "client" ? server.client(B) : server.spoke("EDGE", B);
    member.send(importer === "client" ? "SUB copy.x crew 1" : "LS+ copy.x crew 1");
    for (const peer of [region, member]) peer.received();
    server.client(B).send("PUB my.x 3", "req");
    expect(region.receivedRaw()).toStartWith("HMSG ACC svc.x | crew ");
    expect(member.received()).toEqual([]);
    // The importer is still the nearest member for messages of the account itself.
    server.client(A).send("PUB svc.x 3", "own");
    expect([member.received().at(-1), region.received()]).toEqual(["own", []]);
  });
});

test.each(["hub", "spoke"] as const)("an isolated leaf node serves the imported requests of a %s", (kind) => {
  const server = new TestServer({ traffic: [SERVICES], leaf: { remotes: [{ account: "ACC2" }] } });
  const responder = server.spoke("s1", { ...A, isolate: true });
  responder.send("LS+ svc.a");
  responder.received();
  server[kind]("h1", kind === "spoke" ? B : {}).send("LMSG my.a 2\r\nhi");
  expect(responder.received().at(-1)).toBe("hi");
});

describe("a consumer's message that answers an imported pull request", () => {
  const ACK = "$JS.ACK.JOBS.worker.1.1.1.1700000000000000000.0";
  const login = { ...A, remote_account: "ACC" };

  test.each([
    ["a spoke", (server: TestServer) => server.spoke("edge", login), ""],
    ["a hub", (server: TestServer) => server.hub("hub"), ""],
    [
      "a leaf node, with a routing prefix",
      (server: TestServer) => server.spoke("edge", login),
      "_GR_.abcdef.ghijkl.",
    ],
  ])(
    "has its stored subject and a plain acknowledgement subject if it comes from %s",
    (_, connect, prefix) => {
      const leaf = { listen: {}, remotes: [{ account: "ACC" }] };
      const server = new TestServer({ traffic: [SERVICES], gateway: null, leaf });
      const jetStream = connect(server);
      jetStream.send("LS+ many");
      const client = server.client(B);
      client.send("SUB inbox 1", "PUB many inbox 0\r\n");
      const request = jetStream.received().find((line) => line.startsWith("HMSG many "))!;
      jetStream.send(`LMSG ${request.split(" ")[2]} ${prefix}${ACK}@jobs.eu.new 2\r\nhi`);
      expect(client.received()).toEqual([`MSG jobs.eu.new 1 ${ACK} 2`, "hi"]);
    },
  );
});

test("a request has no subject in the exporting account if its import cannot rename it", () => {
  const names = { account: "A", subject: "public.*", to: "secret.>" };
  const service = new ServiceImport(1, 2, { ...names, response: "single", thresholdMillis: 1, share: false });
  const subject = bytesOf("secret.x");
  expect(service.subjectOf(subject, 0, subject.length)).toBeNull();
});
