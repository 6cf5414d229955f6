// Routed replies: when a reply subject is mapped, where the response is sent, and the meaning of received
// mapped subjects. Source: gateway.md §4.

import { describe, expect, test } from "bun:test";
import { hash4, hash6 } from "../../../src/lib/digest.ts";
import { complete, MAPPED, OLD_MAPPED, SERVER_ID, start, TestServer } from "../../support/test-server.ts";

const OWN = `${MAPPED}${hash6(SERVER_ID)}.`;
const OF_B = `_GR_.${hash6("B")}.tmG6pR.`;
const OF_C = `_GR_.${hash6("C")}.tmG6pR.`;

test("the hashes match the specification", () => {
  expect(["A", "B", "C", "east"].map(hash6)).toEqual(["NUmM6c", "b2oh2L", "jZ6RvV", "jXch21"]);
  expect(hash6("NDWNVYW6YTG367R7WEQYORVDIRYDJQXAE6ZVATO3EI5X7UFUXNHJMG2D")).toBe("zzo0Oc");
  expect(["A", "B"].map(hash4)).toEqual(["559a", "df7e"]);
  expect(OWN).toHaveLength(19);
});

describe("an outgoing request", () => {
  /** A server whose remote B has interest in svc. */
  function asking(info: object = {}) {
    const server = new TestServer();
    const remote = server.outbound("B", info);
    remote.send(start("B", "$G"), "RS+ $G svc", complete("B", "$G"));
    return { server, remote, client: server.client() };
  }

  test("has a routed reply if the inbox was subscribed to recently", () => {
    const { remote, client } = asking();
    client.send("SUB _INBOX.abc.1 1", "PUB svc _INBOX.abc.1 3\r\nreq");
    expect(remote.receivedRaw()).toBe(`RMSG $G svc ${OWN}_INBOX.abc.1 3\r\nreq\r\n`);
  });

  test("has a routed reply with headers, with queue groups, and to a remote without headers", () => {
    const { remote, client } = asking();
    remote.send("RS+ $G svc q 1");
    client.send("SUB _INBOX.> 1", "HPUB svc _INBOX.abc.1 12 15\r\nNATS/1.0\r\n\r\nreq");
    expect(remote.receivedRaw()).toBe(`HMSG $G svc + ${OWN}_INBOX.abc.1 q 12 15\r\nNATS/1.0\r\n\r\nreq\r\n`);
    const old = asking({ headers: false });
    old.client.send("SUB _INBOX.> 1", "HPUB svc _INBOX.abc.1 12 15\r\nNATS/1.0\r\n\r\nreq");
    expect(old.remote.receivedRaw()).toBe(`RMSG $G svc ${OWN}_INBOX.abc.1 3\r\nreq\r\n`);
  });

  test("has the plain reply two seconds after the subscription to the inbox", () => {
    const { server, remote, client } = asking();
    client.send("SUB _INBOX.> 1");
    server.wait(1_999);
    client.send("PUB svc _INBOX.abc.1 3\r\nreq");
    expect(remote.received()[0]).toBe(`RMSG $G svc ${OWN}_INBOX.abc.1 3`);
    server.wait(1);
    client.send("PUB svc _INBOX.abc.1 3\r\nreq");
    expect(remote.received()[0]).toBe("RMSG $G svc _INBOX.abc.1 3");
  });

  test("has the plain reply if no recent subscription matches it", () => {
    const { remote, client } = asking();
    client.send("SUB _INBOX.other 1", "PUB svc _INBOX.abc.1 3\r\nreq", "PUB svc 3\r\nreq");
    expect(remote.received().filter((line) => line.startsWith("RMSG"))).toEqual([
      "RMSG $G svc _INBOX.abc.1 3",
      "RMSG $G svc 3",
    ]);
  });

  test("has a routed reply after any recent subscription of the account, also of a queue group", () => {
    const { server, remote, client } = asking();
    server.client().send("SUB _INBOX.abc.* q 1");
    client.send("PUB svc _INBOX.abc.1 3\r\nreq");
    expect(remote.received()[0]).toBe(`RMSG $G svc ${OWN}_INBOX.abc.1 3`);
  });

  test("has the plain reply after a subscription in another account", () => {
    const { server, remote, client } = asking();
    server.client({ user: "a", pass: "a" }).send("SUB _INBOX.> 1");
    client.send("PUB svc _INBOX.abc.1 3\r\nreq");
    expect(remote.received()[0]).toBe("RMSG $G svc _INBOX.abc.1 3");
  });

  test("has a routed reply if there are too many recent subscriptions to compare", () => {
    const { remote, client } = asking();
    for (let i = 0; i < 100; i++) client.send(`SUB _INBOX.${i} ${i}`);
    client.send("PUB svc _INBOX.99 3\r\nreq");
    expect(remote.received()[0]).toBe(`RMSG $G svc ${OWN}_INBOX.99 3`);
  });

  test("has the same reply for each remote", () => {
    const { server, remote, client } = asking();
    const other = server.outbound("C");
    other.send(start("C", "$G"), "RS+ $G svc", complete("C", "$G"));
    client.send("SUB _INBOX.> 1", "PUB svc _INBOX.1 3\r\nreq");
    expect(other.received()).toEqual(remote.received());
  });

  test("has a $GR reply for a remote without gateway_nrp", () => {
    const { remote, client } = asking({ gateway_nrp: false });
    client.send("SUB _INBOX.> 1", "PUB svc _INBOX.1 3\r\nreq");
    expect(remote.receivedRaw()).toBe(`RMSG $G svc ${OLD_MAPPED}_INBOX.1 3\r\nreq\r\n`);
  });

  test("reaches local subscribers with the plain reply", () => {
    const { server, client } = asking();
    const local = server.client();
    local.send("SUB svc 9");
    client.send("SUB _INBOX.> 1", "PUB svc _INBOX.1 3\r\nreq");
    expect(local.received()[0]).toBe("MSG svc 9 _INBOX.1 3");
  });
});

describe("an incoming request", () => {
  /** A server with inbound and outbound connections to B and C, and a service. */
  function serving(sub = "SUB svc 1") {
    const server = new TestServer();
    const [toB, toC] = [server.outbound("B"), server.outbound("C")];
    const service = server.client();
    service.send(sub);
    const fromB = server.inbound("B");
    fromB.received();
    return { server, toB, toC, fromB, service };
  }

  test("is answered only to the cluster in its routed reply, over the outbound connection", () => {
    const { toB, toC, fromB, service } = serving();
    fromB.send(`RMSG $G svc ${OF_B}_INBOX.1 3\r\nreq`);
    expect(service.receivedRaw()).toBe("MSG svc 1 _INBOX.1 3\r\nreq\r\n");
    service.send("PUB _INBOX.1 4\r\nresp");
    expect([toB.receivedRaw(), toC.receivedRaw()]).toEqual([`RMSG $G ${OF_B}_INBOX.1 4\r\nresp\r\n`, ""]);
  });

  test("can be answered with headers and with a reply subject, which is routed by the same rule", () => {
    const { toB, fromB, service, server } = serving();
    fromB.send(`RMSG $G svc ${OF_B}_INBOX.1 3\r\nreq`);
    server.wait(2_000);
    service.send("HPUB _INBOX.1 more 12 16\r\nNATS/1.0\r\n\r\nresp");
    expect(toB.receivedRaw()).toBe(`HMSG $G ${OF_B}_INBOX.1 more 12 16\r\nNATS/1.0\r\n\r\nresp\r\n`);
    service.send("SUB more 2", "PUB _INBOX.1 more 4\r\nresp");
    expect(toB.receivedRaw()).toBe(`RMSG $G ${OF_B}_INBOX.1 ${OWN}more 4\r\nresp\r\n`);
  });

  test("can be answered several times, for at least two and little more than four seconds", () => {
    const { server, toB, fromB, service } = serving();
    fromB.send(`RMSG $G svc ${OF_B}_INBOX.1 3\r\nreq`);
    for (let i = 0; i < 2; i++) {
      service.send("PUB _INBOX.1 4\r\nresp");
      expect(toB.received()[0]).toBe(`RMSG $G ${OF_B}_INBOX.1 4`);
      server.wait(1_000);
    }
    server.wait(2_500);
    service.send("PUB _INBOX.1 4\r\nresp");
    expect(toB.received()).toEqual([]);
  });

  test("has no effect on other clients: their messages to its reply subject are ordinary ones", () => {
    const { server, toB, fromB } = serving();
    const [other, watcher] = [server.client(), server.client()];
    watcher.send("SUB _INBOX.> 1");
    fromB.send(`RMSG $G svc ${OF_B}_INBOX.1 3\r\nreq`);
    other.send("PUB _INBOX.1 4\r\nresp");
    expect([toB.received(), watcher.received()]).toEqual([[], ["MSG _INBOX.1 1 4", "resp"]]);
  });

  test("whose cluster is not connected cannot be answered, and the response is counted as lost", () => {
    const { server, toB, toC, service } = serving();
    server.inbound("D").send(`RMSG $G svc _GR_.${hash6("D")}.tmG6pR._INBOX.1 3\r\nreq`);
    service.send("PUB _INBOX.1 4\r\nresp");
    expect([toB.received(), toC.received()]).toEqual([[], []]);
    expect(server.core.forwarder.lostResponses).toBe(1);
  });

  test("can be answered by the queue group member that received it", () => {
    const { toB, fromB, service } = serving("SUB svc q 1");
    fromB.send(`RMSG $G svc + ${OF_B}_INBOX.1 q 3\r\nreq`);
    expect(service.received()[0]).toBe("MSG svc 1 _INBOX.1 3");
    service.send("PUB _INBOX.1 4\r\nresp");
    expect(toB.received()[0]).toBe(`RMSG $G ${OF_B}_INBOX.1 4`);
  });

  test("replaces an earlier one with the same inbox from another cluster", () => {
    const { server, toB, toC, fromB, service } = serving();
    fromB.send(`RMSG $G svc ${OF_B}_INBOX.1 1\r\nb`);
    server.inbound("C").send(`RMSG $G svc ${OF_C}_INBOX.1 1\r\nc`);
    service.send("PUB _INBOX.1 4\r\nresp");
    expect([toB.received(), toC.received()[0]]).toEqual([[], `RMSG $G ${OF_C}_INBOX.1 4`]);
  });

  test("with a plain reply is answered by interest", () => {
    const { toB, fromB, service } = serving();
    toB.send(start("B", "$G"), "RS+ $G _INBOX.1", complete("B", "$G"));
    fromB.send("RMSG $G svc _INBOX.1 3\r\nreq");
    expect(service.received()[0]).toBe("MSG svc 1 _INBOX.1 3");
    service.send("PUB _INBOX.1 4\r\nresp");
    expect(toB.received()[0]).toBe("RMSG $G _INBOX.1 4");
  });

  test("with a $GR reply is answered with a $GR subject", () => {
    const { toB, toC, fromB, service } = serving();
    fromB.send("RMSG $G svc $GR.df7e._INBOX.1 3\r\nreq");
    expect(service.received()[0]).toBe("MSG svc 1 _INBOX.1 3");
    service.send("PUB _INBOX.1 4\r\nresp");
    expect([toB.received()[0], toC.received()]).toEqual(["RMSG $G $GR.df7e._INBOX.1 4", []]);
  });

  test("from JetStream is acknowledged on the reply subject that the client received", () => {
    const { toB, fromB, service } = serving();
    const ack = "$JS.ACK.TS.cons.1.1.1.1700000000.0";
    fromB.send(`RMSG $G svc ${OF_B}${ack}@ts.1 3\r\nmsg`);
    expect(service.received()[0]).toBe(`MSG ts.1 1 ${ack} 3`);
    service.send(`PUB ${ack} 4\r\n+ACK`);
    expect(toB.received()[0]).toBe(`RMSG $G ${OF_B}${ack} 4`);
  });
});

describe("a response to a routed reply of this cluster", () => {
  test("is delivered without its prefix, to plain subscribers and to queue groups", () => {
    const server = new TestServer();
    const [plain, queue] = [server.client(), server.client()];
    plain.send("SUB _INBOX.abc.* 1");
    queue.send("SUB _INBOX.> q 2");
    const fromB = server.inbound("B");
    fromB.send(`RMSG $G ${OWN}_INBOX.abc.1 4\r\nresp`);
    expect([plain.receivedRaw(), queue.receivedRaw()]).toEqual([
      "MSG _INBOX.abc.1 1 4\r\nresp\r\n",
      "MSG _INBOX.abc.1 2 4\r\nresp\r\n",
    ]);
  });

  test("keeps its headers and its own reply, routed or not", () => {
    const server = new TestServer();
    const client = server.client();
    client.send("SUB _INBOX.> 1");
    const toB = server.outbound("B");
    const fromB = server.inbound("B");
    fromB.send(`HMSG $G ${OWN}_INBOX.1 ${OF_B}more 12 16\r\nNATS/1.0\r\n\r\nresp`);
    expect(client.receivedRaw()).toBe("HMSG _INBOX.1 1 more 12 16\r\nNATS/1.0\r\n\r\nresp\r\n");
    client.send("PUB more 2\r\nhi");
    expect(toB.received()[0]).toBe(`RMSG $G ${OF_B}more 2`);
  });

  test("is dropped if the hash is that of another cluster", () => {
    const server = new TestServer();
    const client = server.client();
    client.send("SUB > 1");
    const fromB = server.inbound("B");
    fromB.received();
    fromB.send(`RMSG $G ${OF_C}_INBOX.1 4\r\nresp`, "RMSG $G $GR.df7e._INBOX.1 4\r\nresp");
    expect([client.received(), fromB.received()]).toEqual([[], []]);
    expect(server.core.forwarder.lostResponses).toBe(2);
  });

  test("is delivered if the server's hash is unknown", () => {
    const server = new TestServer();
    const client = server.client();
    client.send("SUB _INBOX.> 1");
    server.inbound("B").send(`RMSG $G ${MAPPED}zzzzzz._INBOX.1 4\r\nresp`);
    expect(client.received()).toEqual(["MSG _INBOX.1 1 4", "resp"]);
  });

  test("is delivered with the $GR prefix too", () => {
    const server = new TestServer();
    const client = server.client();
    client.send("SUB _INBOX.> 1");
    server.inbound("B").send(`RMSG $G ${OLD_MAPPED}_INBOX.1 4\r\nresp`);
    expect(client.received()).toEqual(["MSG _INBOX.1 1 4", "resp"]);
  });

  test("is forwarded to remotes with interest in it, including its sender, and to no others", () => {
    const server = new TestServer();
    const [toB, toC] = [server.outbound("B"), server.outbound("C")];
    toB.send(start("B", "$G"), "RS+ $G >", complete("B", "$G"));
    toC.send(start("C", "$G"), complete("C", "$G"));
    const fromB = server.inbound("B");
    fromB.send(`RMSG $G ${OWN}_INBOX.1 4\r\nresp`);
    expect([toB.receivedRaw(), toC.receivedRaw()]).toEqual(["RMSG $G _INBOX.1 4\r\nresp\r\n", ""]);
    fromB.send(`RMSG $G ${OWN}_R_.abcdef.ghijkl 4\r\nresp`);
    expect(toB.received()).toEqual([]);
  });

  test("for an unknown account is refused like any message", () => {
    const server = new TestServer();
    const fromB = server.inbound("B");
    fromB.received();
    fromB.send(`RMSG NOPE ${OWN}_INBOX.1 4\r\nresp`);
    expect(fromB.received()).toEqual(["A- NOPE"]);
  });

  test("in another account is not delivered", () => {
    const server = new TestServer();
    const client = server.client();
    client.send("SUB _INBOX.> 1");
    server.inbound("B").send(`RMSG ACC ${OWN}_INBOX.1 4\r\nresp`);
    expect(client.received()).toEqual([]);
  });

  test("of an invalid form is delivered as an ordinary message", () => {
    const server = new TestServer();
    const client = server.client();
    client.send("SUB _GR_.> 1", "SUB _GR_X.> 2", "SUB $GR.> 3");
    server
      .inbound("B")
      .send("RMSG $G _GR_.short 1\r\nx", "RMSG $G _GR_X.NUmM6c.zzzzzz.foo 1\r\nx", "RMSG $G $GR.a 0\r\n");
    expect(client.received().filter((line) => line.startsWith("MSG"))).toEqual([
      "MSG _GR_.short 1 1",
      "MSG _GR_X.NUmM6c.zzzzzz.foo 2 1",
      "MSG $GR.a 3 0",
    ]);
  });
});

test("a request between two Isthmus servers is answered, and so is a request in the response", () => {
  const [a, b] = [new TestServer(), new TestServer({ gateway: identityOfB() })];
  const [aToB, bToA] = [a.outbound("B"), b.outbound("A")];
  const [aFromB, bFromA] = [a.inbound("B"), b.inbound("A")];
  const service = b.client();
  service.send("SUB svc 1");
  const pump = (): void => {
    bFromA.sendRaw(aToB.receivedRaw());
    aFromB.sendRaw(bToA.receivedRaw());
    aToB.sendRaw(bFromA.receivedRaw());
    bToA.sendRaw(aFromB.receivedRaw());
  };
  pump();
  const client = a.client();
  client.send("SUB _INBOX.1 1", "PUB svc _INBOX.1 3\r\nreq");
  pump();
  expect(service.received()).toEqual(["MSG svc 1 _INBOX.1 3", "req"]);
  service.send("PUB _INBOX.1 4\r\nresp");
  pump();
  expect(client.received()).toEqual(["MSG _INBOX.1 1 4", "resp"]);
});

function identityOfB() {
  return {
    identity: {
      serverId: "NB",
      serverName: "server-of-B",
      version: "2.15.2",
      gateway: "B",
      host: "b",
      port: 7222,
      url: "b:7222",
      maxPayload: 1_048_576,
      authRequired: false,
      tlsRequired: false,
    },
  };
}
