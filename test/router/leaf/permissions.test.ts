// Messages and interest that a leaf node connection allows, at both ends, and the subjects that JetStream
// keeps local: leafnode.md §8, §14.

import { describe, expect, test } from "bun:test";
import type { Permission } from "../../../src/access/permissions/permission.ts";
import { Count } from "../../../src/lib/counters.ts";
import { hash6 } from "../../../src/lib/digest.ts";
import type { LeafRemoteOptions } from "../../../src/router/leaf/options.ts";
import { documentOf, interest } from "../../support/leaf-peer.ts";
import {
  complete,
  connectOf,
  leafInfoOf,
  MAPPED,
  SERVER_ID,
  start,
  TestServer,
} from "../../support/test-server.ts";

const EVERYTHING: Permission = { allow: null, deny: [] };

/** A server whose user p has these publish and subscribe permissions. */
function restricted(publish: Permission, subscribe: Permission): TestServer {
  const users = [
    { user: "g", password: "g", account: "$G" },
    { user: "p", password: "p", account: "$G", permissions: { publish, subscribe } },
  ];
  return new TestServer({ accounts: { users } });
}

const LOGIN = { user: "p", pass: "p" };

test("prefixes of routed replies hide no subject from permissions, nor from JetStream's own rules", () => {
  const server = restricted({ allow: null, deny: ["secret"] }, EVERYTHING);
  const region = server.outbound("B");
  region.send(start("B", "$G"), "RS+ $G >", complete("B", "$G"));
  const client = server.client();
  client.send("SUB > 1");
  const leaf = server.spoke("one", LOGIN);
  for (const peer of [region, client]) peer.received();
  const own = `${MAPPED}${hash6(SERVER_ID)}.`;
  leaf.send(`LMSG ${own}$NRG.V.g 1\r\nx`, `LMSG ${own}$KV.b.k 1\r\nx`, `LMSG ${own}fine 1\r\nx`);
  expect(client.received().filter((line) => line.startsWith("MSG"))).toEqual(["MSG fine 1 1"]);
  leaf.send(`LMSG ${own}_GR_.${hash6("B")}.dddddd.secret 1\r\nx`);
  for (const peer of [region, client]) expect(peer.received().join()).not.toContain("secret");
});

describe("a spoke", () => {
  const publish = { allow: ["up.>", "both"], deny: ["up.no.>"] };
  const subscribe = { allow: ["down.*", "both"], deny: ["down.no"] };

  test("receives its publish permissions as export and its subscribe permissions as import", () => {
    const leaf = restricted(publish, subscribe).rawLeaf();
    leaf.received();
    leaf.send(connectOf("one", LOGIN));
    const info = documentOf(leaf.received()[0]);
    expect([info["export"], info["import"]]).toEqual([publish, subscribe]);
  });

  test("receives no permissions if it has none", () => {
    const leaf = restricted(EVERYTHING, EVERYTHING).rawLeaf();
    leaf.received();
    leaf.send(connectOf("one"));
    expect(Object.keys(documentOf(leaf.received()[0]))).not.toContain("export");
  });

  test("may send what its user may publish", () => {
    const server = restricted(publish, subscribe);
    const client = server.client();
    client.send("SUB > 1");
    const leaf = server.spoke("one", LOGIN);
    leaf.send("LMSG up.a 1\r\nx", "LMSG both 1\r\ny", "LMSG _R_.abc 1\r\nz");
    expect(client.received().filter((line) => line.startsWith("MSG"))).toEqual([
      "MSG up.a 1 1",
      "MSG both 1 1",
      "MSG _R_.abc 1 1",
    ]);
    expect([leaf.ended, leaf.session.counters[Count.Refused]]).toEqual([null, 0]);
  });

  test.each(["down.a", "up.no.x", "up", "_INBOX.1", "$JS.ACK.a"])(
    "is disconnected for a message to %s, which its user may not publish",
    (subject) => {
      const server = restricted(publish, subscribe);
      const client = server.client();
      client.send("SUB > 1");
      const leaf = server.spoke("one", LOGIN);
      leaf.send(`LMSG ${subject} 1\r\nx`, "LMSG both 1\r\ny");
      expect(leaf.received()).toEqual([`-ERR 'Permissions Violation for Publish to "${subject}"'`]);
      expect([leaf.ended, leaf.session.counters[Count.Refused], client.received()]).toEqual([
        "Protocol Violation",
        1,
        [],
      ]);
      expect(server.logged("Permissions Violation", subject)).toHaveLength(1);
    },
  );

  test("may not send to a denied subject with a routed reply prefix", () => {
    for (const prefix of ["_GR_.NUmM6c.abcdef.", "_GR_.zzzzzz.abcdef.", "$GR.559a.", "$GR.zzzz."]) {
      const server = restricted(publish, subscribe);
      const client = server.client();
      client.send("SUB > 1");
      const leaf = server.spoke("one", LOGIN);
      leaf.send(`LMSG ${prefix}both 1\r\nx`);
      expect(leaf.ended).toBeNull();
      leaf.send(`LMSG ${prefix}secret 1\r\nx`);
      expect([prefix, leaf.ended]).toEqual([prefix, "Protocol Violation"]);
      expect(client.received().join()).not.toContain("secret");
    }
  });

  test("is disconnected for LS+ of a denied subject; a wildcard covers its allowed subjects", () => {
    const server = restricted(publish, subscribe);
    const leaf = server.spoke("one", LOGIN);
    leaf.send("LS+ >", "LS+ down.a", "LS+ down.b q 1", "LS+ other.>");
    expect([leaf.received(), leaf.ended]).toEqual([[], null]);
    const client = server.client();
    for (const subject of ["down.a", "down.no", "down.a.b", "both", "up.a"])
      client.send(`PUB ${subject} 1\r\nx`);
    expect(leaf.received().filter((line) => line.startsWith("LMSG"))).toEqual([
      "LMSG down.a 1",
      "LMSG both 1",
    ]);
    leaf.send("LS+ down.no q 1");
    expect(leaf.received()).toEqual(["-ERR 'Permissions Violation for Subscription to \"down.no\"'"]);
    expect(leaf.ended).toBe("Protocol Violation");
  });

  test("receives interest in subjects that it may publish to, and wildcards that include one", () => {
    const server = restricted(publish, subscribe);
    const client = server.client();
    const wants = ["up.a", "up.no.a", "up.no.>", "up.>", ">", "down.a", "down.>", "both", "*.x"];
    wants.forEach((subject, sid) => {
      client.send(`SUB ${subject} ${sid}`);
    });
    const leaf = server.rawLeaf();
    leaf.send(connectOf("one", LOGIN));
    const allowed = ["LS+ *.x", "LS+ >", "LS+ both", "LS+ up.>", "LS+ up.a"];
    expect(interest(leaf.received())).toEqual(allowed);
    wants.forEach((_subject, sid) => {
      client.send(`UNSUB ${sid}`);
    });
    expect(interest(leaf.received())).toEqual(allowed.map((line) => line.replace("+", "-")));
  });

  test("gets only loop detection subjects when a region reconnects, and no subject that is denied", () => {
    const server = restricted({ allow: ["up.>"], deny: [] }, EVERYTHING);
    server.spoke("other", { user: "g", pass: "g" }).send("LS+ $LDS.other", "LS+ up.a", "LS+ secret");
    const leaf = server.spoke("one", LOGIN);
    leaf.received();
    leaf.session.sendLoopSubjectsAgain();
    expect(leaf.received()).toEqual(["LS+ $LDS.other"]);
  });

  test("with is_hub loses messages on denied subjects without -ERR", () => {
    const server = restricted(publish, subscribe);
    const client = server.client();
    client.send("SUB > 1");
    const leaf = server.spoke("boss", { ...LOGIN, is_hub: true });
    leaf.send("LMSG secret 1\r\nx", "LMSG up.a 1\r\ny", "LS+ down.no", "PING");
    expect([leaf.received(), leaf.ended, leaf.session.counters[Count.Refused]]).toEqual([["PONG"], null, 1]);
    expect(client.received()).toEqual(["MSG up.a 1 1", "y"]);
  });

  test("exchanges loop detection subjects and routed replies whatever its permissions", () => {
    const server = restricted({ allow: [], deny: [] }, { allow: [], deny: [] });
    const other = server.spoke("two");
    other.send("LS+ $LDS.abcdefghijabcdefghijab");
    const leaf = server.rawLeaf();
    leaf.received();
    leaf.send(connectOf("one", LOGIN));
    const advertised = leaf.received().slice(1).sort();
    expect(advertised.map((line) => line.replace(/(LDS\.).*/, "$1"))).toEqual([
      "LS+ $GR.*.>",
      "LS+ $LDS.",
      "LS+ $LDS.",
      "LS+ _GR_.>",
    ]);
    leaf.send("LS+ _GR_.>", "LS+ $GR.*.>", "LS+ $LDS.zzzzzzzzzzzzzzzzzzzzzz");
    expect([leaf.ended, leaf.session.rows.count]).toEqual([null, 3]);
    expect(other.received()).toEqual(["LS+ $LDS.zzzzzzzzzzzzzzzzzzzzzz"]);
  });
});

/** A hub whose INFO contains these permissions, for a remote with these options. */
function hubOf(second: object, remote: Partial<LeafRemoteOptions> = {}) {
  const server = new TestServer({ leaf: { remotes: [remote] } });
  return { server, hub: server.hub("east", {}, second), client: server.client() };
}

describe("a hub", () => {
  const second = {
    export: { allow: ["up.>", "both"], deny: ["up.no"] },
    import: { allow: ["down.>"], deny: ["down.no"] },
  };

  test("receives messages on subjects that its export allows; others are dropped without -ERR", () => {
    const { hub, client } = hubOf(second);
    hub.send("LS+ >");
    for (const subject of ["up.a", "up.no", "down.a", "both", "_R_.x"]) client.send(`PUB ${subject} 1\r\nx`);
    expect(hub.received().filter((line) => line.startsWith("LMSG"))).toEqual([
      "LMSG up.a 1",
      "LMSG both 1",
      "LMSG _R_.x 1",
    ]);
  });

  test("does not count as a responder for subjects that its export denies", () => {
    const { hub, client } = hubOf(second);
    hub.send("LS+ >");
    client.send("SUB _INBOX.> 1", "PUB secret _INBOX.1 0\r\n");
    expect(client.received()[0]).toStartWith("HMSG _INBOX.1 1 ");
  });

  test("receives interest in subjects that its import allows", () => {
    const { hub, client } = hubOf(second);
    client.send("SUB down.a 1", "SUB down.no 2", "SUB up.a 3", "SUB > 4", "SUB down.no q 5", "SUB d.> 6");
    expect(interest(hub.received())).toEqual(["LS+ >", "LS+ down.a"]);
  });

  test("stays connected when it sends messages on denied subjects, which are dropped", () => {
    const { server, hub, client } = hubOf(second);
    client.send("SUB > 1");
    hub.received();
    hub.send("LMSG down.a 1\r\nx", "LMSG down.no 1\r\nx", "LMSG up.a 1\r\nx", "LMSG _R_.a 1\r\ny");
    hub.send("LMSG $JS.ACK.x 1\r\nz");
    expect(client.received().filter((line) => line.startsWith("MSG"))).toEqual([
      "MSG down.a 1 1",
      "MSG _R_.a 1 1",
    ]);
    expect([hub.received(), hub.ended, hub.session.counters[Count.Refused]]).toEqual([[], null, 3]);
    expect(server.logged("Violation")).toEqual([]);
  });

  test("stays connected when it sends interest in denied subjects, which is ignored", () => {
    const { server, hub } = hubOf(second);
    const inbound = server.inbound("B");
    for (const peer of [inbound, hub]) peer.received();
    hub.send("LS+ down.a", "LS+ secret.>", "LS+ up.no q 1", "LS+ up.a", "LS+ up.>");
    expect(inbound.received()).toEqual(["RS+ $G up.a", "RS+ $G up.>"]);
    expect([hub.received(), hub.ended, hub.session.rows.count]).toEqual([[], null, 2]);
  });

  test("receives routed replies only on subjects that its export allows", () => {
    const { hub, client } = hubOf({ export: { allow: ["svc.reply"], deny: [] } });
    client.send("SUB svc 1");
    hub.received();
    hub.send("LMSG svc _GR_.cccccc.dddddd.svc.reply 1\r\n?", "LMSG svc _GR_.cccccc.dddddd.secret 1\r\n?");
    client.send("PUB svc.reply 1\r\n1", "PUB secret 1\r\n2");
    expect(hub.received()).toEqual(["LMSG _GR_.cccccc.dddddd.svc.reply 1", "1"]);
  });

  test("may send routed replies whatever its import allows", () => {
    const { hub, client } = hubOf(second);
    client.send("SUB _INBOX.> 1");
    hub.received();
    hub.send("LMSG _GR_.NUmM6c.dddddd._INBOX.1 1\r\n!");
    expect(client.received()).toEqual(["MSG _INBOX.1 1 1", "!"]);
  });
});

describe("deny_imports and deny_exports of a remote", () => {
  const denied = { denyImports: ["in.>"], denyExports: ["out.>"] };
  const allowing = { export: { allow: ["out.a", "b"], deny: ["x"] }, import: { allow: ["in.a", "b"] } };

  test("apply to the subject behind the prefix of a routed reply", () => {
    const { hub, client } = hubOf({}, denied);
    client.send("SUB > 1");
    for (const prefix of ["_GR_.NUmM6c.aaaaaa.", "$GR.559a."])
      hub.send(`LMSG ${prefix}in.a 1\r\nx`, `LMSG ${prefix}b 1\r\ny`);
    expect(client.received()).toEqual(["MSG b 1 1", "y", "MSG b 1 1", "y"]);
  });

  test.each([
    ["alone", {}],
    ["together with the hub's permissions", allowing],
  ])("apply to messages and interest, %s", (_what, second) => {
    const { hub, client } = hubOf(second, denied);
    client.send("SUB in.a 1", "SUB in.> 2", "SUB b 3");
    expect(interest(hub.received())).toEqual(["LS+ b"]);
    hub.send("LMSG in.a 1\r\nx", "LMSG b 1\r\ny", "LS+ out.a", "LS+ out.>", "LS+ b", "LS+ *.a");
    expect(client.received()).toEqual(["MSG b 3 1", "y"]);
    expect([hub.session.counters[Count.Refused], hub.session.rows.count]).toEqual([1, 2]);
    client.send("PUB out.a 1\r\nx", "PUB b 1\r\ny");
    expect(hub.received()).toEqual(["LMSG b 1", "y"]);
  });

  test("filter single messages if a wildcard subscription includes denied subjects", () => {
    const { hub, client } = hubOf({}, denied);
    client.send("SUB > 1");
    expect(interest(hub.received())).toEqual(["LS+ >"]);
    hub.send("LMSG in.a 1\r\nx", "LMSG out.a 1\r\ny", "LS+ >");
    expect(client.received()).toEqual(["MSG out.a 1 1", "y"]);
    client.send("UNSUB 1", "PUB out.a 1\r\nx", "PUB in.a 1\r\ny");
    expect(hub.received().filter((line) => line.startsWith("LMSG"))).toEqual(["LMSG in.a 1"]);
  });
});

test("a spoke that we dialed as its hub stays connected when it uses denied subjects", () => {
  const server = new TestServer({
    leaf: { remotes: [{ hub: true, denyImports: ["in.>"], denyExports: ["out.>"] }] },
  });
  const client = server.client();
  client.send("SUB > 1");
  const spoke = server.hub("edge");
  expect(spoke.session.peer.isSpoke).toBe(true);
  spoke.send("LMSG in.a 1\r\nx", "LMSG b 1\r\ny", "LS+ out.a", "LS+ b", "PING");
  expect([spoke.received(), spoke.ended, spoke.session.rows.count]).toEqual([["PONG"], null, 1]);
  expect([client.received(), spoke.session.counters[Count.Refused]]).toEqual([["MSG b 1 1", "y"], 1]);
});

describe("permissions in a hub's later INFO", () => {
  const changed = (more: object): string => leafInfoOf("east", { client_id: undefined, ...more });

  test("apply to messages at once, in both directions, together with our own denied subjects", () => {
    const { hub, client } = hubOf({ export: { allow: ["a"] } }, { denyExports: ["never"] });
    hub.send("LS+ >");
    client.send("SUB > 1", "PUB a 0\r\n", "PUB b 0\r\n");
    expect(hub.received().filter((line) => line.startsWith("LMSG"))).toEqual(["LMSG a 0"]);
    hub.send(changed({ export: { allow: ["b", "never"] }, import: { deny: ["c"] } }));
    client.received();
    client.send("PUB a 0\r\n", "PUB b 0\r\n", "PUB never 0\r\n");
    expect(hub.received().filter((line) => line.startsWith("LMSG"))).toEqual(["LMSG b 0"]);
    client.received();
    hub.send("LMSG c 1\r\nx", "LMSG d 1\r\ny");
    expect(client.received()).toEqual(["MSG d 1 1", "y"]);
  });

  test("add and remove interest that was sent before", () => {
    const { hub, client } = hubOf({ import: { allow: ["a"] } });
    client.send("SUB a 1", "SUB b 2", "SUB c q 3");
    expect(interest(hub.received())).toEqual(["LS+ a"]);
    hub.send(changed({ import: { allow: ["b", "c"] } }));
    expect(interest(hub.received())).toEqual(["LS+ b", "LS+ c q 1", "LS- a"]);
    client.send("SUB b 4", "UNSUB 2", "UNSUB 4");
    expect(interest(hub.received())).toEqual(["LS- b"]);
  });

  test("are unchanged if the INFO contains none", () => {
    const { hub, client } = hubOf({ import: { allow: ["a"] }, export: { allow: ["a"] } });
    hub.send("LS+ *", leafInfoOf("east", { leafnode_urls: ["e2:1"] }));
    client.send("SUB b 1", "PUB b 0\r\n", "PUB a 0\r\n");
    expect(hub.received()).toEqual(["LMSG a 0", ""]);
  });
});

describe("JetStream", () => {
  const RAFT = ["$NRG.V.x", "$NRG.AE.x", "$JSC.SI.A.s", "$SYS.JSC.STREAM.ASSIGNMENT.RESULT"];
  const OWN = ["$JS.API.INFO", "$JS.API.>", "$KV.b.k", "$KV.>", "$OBJ.x", ...RAFT, "$NRG.>"];
  const PASSING = ["$JS.hub.API.INFO", "$JSC.R.x", "$JS.ACK.s.c.1", "$JS.FC.x", "$KVX.a", "JS.API.x"];

  test.each(["spoke", "hub"])("API subjects do not cross the connection to a %s", (role) => {
    const server = new TestServer({ leaf: { remotes: [{}] } });
    const peer = role === "spoke" ? server.spoke("one") : server.hub("east");
    const client = server.client();
    [...OWN, ...PASSING].forEach((subject, sid) => {
      client.send(`SUB ${subject} ${sid}`);
    });
    const advertised = PASSING.map((subject) => `LS+ ${subject}`).sort();
    expect(interest(peer.received())).toEqual(advertised);
    peer.send(...[...OWN, ...PASSING].map((subject) => `LS+ ${subject}`), "LS+ >");
    expect(peer.session.rows.count).toBe(PASSING.length + 1);
    for (const subject of [...OWN, ...PASSING])
      if (!subject.endsWith(">")) client.send(`PUB ${subject} 0\r\n`);
    expect(peer.received().filter((line) => line.startsWith("LMSG"))).toEqual(
      PASSING.map((subject) => `LMSG ${subject} 0`),
    );
    client.received();
    for (const subject of [...OWN, ...PASSING])
      if (!subject.endsWith(">")) peer.send(`LMSG ${subject} 0\r\n`);
    expect(client.received().filter((line) => line.startsWith("MSG"))).toHaveLength(PASSING.length);
    expect([peer.session.counters[Count.Refused], peer.ended]).toEqual([7, null]);
  });

  test("Raft subjects in the system account cross neither leaf node nor gateway connections", () => {
    const server = new TestServer({ leaf: { remotes: [{ account: "$SYS" }, { account: "$SYS" }] } });
    const login = { user: "s", pass: "s" };
    const leafs = [
      server.hub("east"),
      server.hub("west"),
      server.spoke("one", login),
      server.spoke("two", login),
    ];
    const [inbound, outbound] = [server.inbound("B"), server.outbound("B")];
    outbound.send(start("B", "$SYS"), ...RAFT.map((subject) => `RS+ $SYS ${subject}`), complete("B", "$SYS"));
    for (const peer of [...leafs, inbound, outbound]) peer.received();
    for (const leaf of leafs) leaf.send(...RAFT.map((subject) => `LS+ ${subject}`), "LS+ $SYS.REQ.x");
    expect(interest(leafs.flatMap((leaf) => leaf.received()))).toEqual(Array(4).fill("LS+ $SYS.REQ.x"));
    expect(inbound.received()).toEqual(["RS+ $SYS $SYS.REQ.x"]);
    for (const peer of leafs) {
      peer.send("LS+ >");
      for (const subject of RAFT) peer.send(`LMSG ${subject} 1\r\nx`);
    }
    for (const subject of RAFT) inbound.send(`RMSG $SYS ${subject} 1\r\nx`);
    for (const peer of [...leafs, outbound])
      expect(peer.received().filter((line) => /^[LR]MSG/.test(line))).toEqual([]);
  });

  test("API subjects do not cross between a leaf node and another region", () => {
    const server = new TestServer();
    const remote = server.outbound("B");
    remote.send(start("B", "$G"), "RS+ $G $JS.API.INFO", "RS+ $G $KV.>", complete("B", "$G"));
    const leaf = server.rawLeaf();
    leaf.send(connectOf("one"));
    expect(interest(leaf.received())).toEqual([]);
    leaf.send("LMSG $JS.API.INFO 1\r\nx", "LMSG $KV.a 1\r\nx");
    expect([remote.received(), leaf.ended]).toEqual([[], null]);
  });
});

describe("$SYS", () => {
  test("outside the system account, a sidecar ignores its cluster's interest, and a hub ignores only USER.INFO", () => {
    const server = new TestServer({ leaf: { remotes: [{}] } });
    const [hub, spoke] = [server.hub("east"), server.spoke("one")];
    const inbound = server.inbound("B");
    inbound.received();
    for (const peer of [hub, spoke]) peer.send("LS+ $SYS.REQ.USER.INFO", "LS+ $SYS.>", "LS+ $SYSTEM.a");
    expect([hub.session.rows.count, spoke.session.rows.count]).toEqual([1, 2]);
    expect(inbound.received()).toEqual(["RS+ $G $SYSTEM.a", "RS+ $G $SYS.>"]);
    spoke.send("LS- $SYS.>");
    const client = server.client();
    client.send("SUB _INBOX.1 1", "PUB $SYS.REQ.USER.INFO _INBOX.1 0\r\n");
    expect(client.received()[0]).toStartWith("HMSG _INBOX.1 1 ");
  });

  test("a sidecar does not advertise a spoke's interest in an account's requests to its cluster", () => {
    const server = new TestServer({ leaf: { remotes: [{}] } });
    const [hub, one, two] = [server.hub("east"), server.spoke("one"), server.spoke("two")];
    hub.received();
    one.send("LS+ $SYS.REQ.ACCOUNT.PING.CONNZ");
    expect([interest(hub.received()), interest(two.received())]).toEqual([
      [],
      ["LS+ $SYS.REQ.ACCOUNT.PING.CONNZ"],
    ]);
  });

  test("interest crosses leaf node and gateway connections in the system account", () => {
    const server = new TestServer();
    const login = { user: "s", pass: "s" };
    const [one, two] = [server.spoke("one", login), server.spoke("two", login)];
    const inbound = server.inbound("B");
    inbound.received();
    one.send("LS+ $SYS.a");
    expect(interest(two.received())).toEqual(["LS+ $SYS.a"]);
    expect(inbound.received()).toEqual(["RS+ $SYS $SYS.a"]);
    two.send("LMSG $SYS.a 1\r\nx");
    expect(one.received()).toEqual(["LMSG $SYS.a 1", "x"]);
  });

  test("leaf nodes in the system account receive the interest of gateways and interest in routed replies", () => {
    const server = new TestServer();
    const remote = server.outbound("B");
    remote.send(start("B", "$SYS"), "RS+ $SYS there", "RS+ $SYS jobs q 1", complete("B", "$SYS"));
    const leaf = server.rawLeaf();
    leaf.send(connectOf("one", { user: "s", pass: "s" }));
    const advertised = leaf.received().filter((line) => line.startsWith("LS"));
    expect(advertised.slice(1).sort()).toEqual(["LS+ $GR.*.>", "LS+ _GR_.>", "LS+ jobs q 1", "LS+ there"]);
    leaf.send("LMSG there 1\r\nx");
    expect(remote.received()).toEqual(["RMSG $SYS there 1", "x"]);
    remote.send("RS- $SYS there", "RS+ $SYS more");
    expect(leaf.received()).toEqual(["LS- there", "LS+ more"]);
  });
});

test("a hub gets no interest in the API of its own JetStream domain, which it would treat as a violation", () => {
  const server = new TestServer({ leaf: { remotes: [{}] } });
  const remote = server.outbound("B");
  remote.send(start("B", "$G"), "RS+ $G $JS.own.API.INFO", "RS+ $G $JS.own2.API.INFO", complete("B", "$G"));
  const hub = server.rawHub();
  hub.send(leafInfoOf("east", { domain: "own" }));
  hub.received();
  hub.send(leafInfoOf("east", { domain: "own", connect_info: true, remote_account: "HUB" }));
  remote.send("RS+ $G $JS.own.API.STREAM.NAMES", "RS+ $G $JS.own");
  expect(
    hub
      .received()
      .filter((line) => line.startsWith("LS+ $JS."))
      .sort(),
  ).toEqual(["LS+ $JS.own", "LS+ $JS.own2.API.INFO"]);
});
