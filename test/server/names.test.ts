// Names of queue groups and accounts that peers choose: they are reference-counted, charged to the peers that
// use them, and removed.

import { describe, expect, test } from "bun:test";
import { InterestStore } from "../../src/interest/store.ts";
import { Op } from "../../src/protocol/op.ts";
import { bytes } from "../support/bytes.ts";
import { rowOf } from "../support/interest-row.ts";
import { Desk } from "../support/readings.ts";
import { complete, start, TestServer, url } from "../support/test-server.ts";

/** Gives an account the maximum number of queue group names. */
function exhaust(server: TestServer, payer: number): void {
  const { queues } = server.core;
  for (let n = 0; ; n++) {
    const name = bytes(`q${n}`);
    const id = queues.internBytes(name, 0, name.length, payer);
    if (id === 0) return;
    queues.hold(id);
  }
}

describe("names of queue groups", () => {
  test("are removed with the last subscription that uses them", () => {
    const server = new TestServer();
    const one = server.client({ user: "a", pass: "a" });
    for (let n = 0; n < 5_000; n++) one.send(`SUB foo group-${n} 1`, "UNSUB 1");
    expect(server.core.queues.count).toBeLessThanOrEqual(1);
    one.send(...Array.from({ length: 100 }, (_, n) => `SUB foo group-${n} ${n}`));
    const spoke = server.spoke("edge", { remote_account: "ACC" });
    spoke.send(...Array.from({ length: 100 }, (_, n) => `LS+ foo leaf-${n} 1`));
    const remote = server.outbound("B");
    remote.send(...Array.from({ length: 100 }, (_, n) => `RS+ ACC foo remote-${n} 1`));
    expect(server.core.queues.count).toBe(300);
    one.disconnect();
    expect(server.core.queues.count).toBeLessThanOrEqual(201);
    spoke.disconnect();
    remote.disconnect();
    server.wait(1_000);
    expect(server.core.queues.count).toBeLessThanOrEqual(1);
  });

  test("have a limit for each account, which does not affect other accounts", () => {
    const server = new TestServer();
    exhaust(server, server.account("ACC"));
    const [one, other] = [server.client({ user: "a", pass: "a" }), server.client({ user: "b", pass: "b" })];
    one.send("SUB foo another 1", "SUB foo q1 2", "SUB foo 3", "PING");
    expect(one.received()).toEqual(["-ERR 'maximum subscriptions exceeded'", "PONG"]);
    expect(server.logged("too many queue groups in its account")).toHaveLength(1);
    expect([...one.session.subscriptions.values()].map(({ name }) => name)).toEqual(["2", "3"]);
    other.send("SUB foo workers 1", "PING");
    expect(other.received()).toEqual(["PONG"]);
  });

  test("over a remote's limit are ignored, and its connection stays open", () => {
    const server = new TestServer();
    const remote = server.outbound("B");
    const [loud, quiet] = [server.account("ACC"), server.account("ACC2")];
    remote.send("RS+ ACC foo q0 1");
    exhaust(server, remote.session.memory.budget.id * 2 ** 24 + loud);
    remote.send("RS+ ACC foo one 1", "RS+ ACC foo two 1", "RS+ ACC2 foo workers 1", "RS- ACC foo one");
    expect(remote.ended).toBeNull();
    expect([loud, quiet].map((account) => server.core.store.queueGroups(account))).toEqual([1, 1]);
    expect(server.logged('Too many queue groups of account "ACC" from gateway "B"')).toHaveLength(1);
  });
});

describe("names of accounts that only a remote has", () => {
  test("are removed when no connection uses them any more", () => {
    const server = new TestServer();
    const before = server.core.accounts.count;
    const [one, two] = [server.outbound("B"), server.outbound("C")];
    const names = Array.from({ length: 1_000 }, (_, n) => `INVENTED-${n}`);
    one.send(...names.slice(0, 600).map((name) => `RS+ ${name} foo`));
    two.send(
      ...names.slice(500).flatMap((name) => [start("C", name), `RS+ ${name} foo`, complete("C", name)]),
    );
    expect(server.core.accounts.count).toBe(before + 1_000);
    one.disconnect();
    server.wait(1_000);
    // The last unused name is kept until another one is added.
    expect(server.core.accounts.count).toBe(before + 501);
    expect(names.slice(500).filter((name) => server.account(name) === 0)).toEqual([]);
    two.disconnect();
    server.wait(1_000);
    expect([server.core.accounts.count, server.core.store.rows()]).toEqual([before + 1, 0]);
  });

  test("have a limit for each region, and its connection stays open", () => {
    const server = new TestServer({ gateway: { remotes: [{ name: "C", urls: [url("c")] }] } });
    const [one, two] = [server.outbound("B"), server.outbound("C")];
    const { accounts } = server.core;
    for (let n = 0; ; n++) {
      const name = bytes(`A${n}`);
      const id = accounts.internBytes(name, 0, name.length, one.session.memory.budget.id);
      if (id === 0) break;
      accounts.hold(id);
    }
    one.send("RS+ INVENTED foo", start("B", "INVENTED"), "RS+ INVENTED bar", complete("B", "INVENTED"));
    one.send("A- INVENTED", start("B", "ACC"), "RS+ ACC foo");
    expect([one.ended, server.account("INVENTED")]).toEqual([null, 0]);
    expect(server.core.store.rows(server.account("ACC"))).toBe(1);
    expect(server.logged('Too many accounts from gateway "B"')).toHaveLength(1);
    two.send(start("C", "OTHER"), "RS+ OTHER foo");
    expect(server.core.store.rows(server.account("OTHER"))).toBe(1);
  });

  test("are never confused with another account that later got the same id", () => {
    const desk = new Desk([]);
    const { accounts, frame } = desk;
    const name = bytes("GONE");
    const gone = accounts.internBytes(name, 0, name.length, 1);
    accounts.hold(gone);
    const reader = desk.gateway();
    const accountOf = (line: string): number => {
      reader.feed(bytes(line));
      expect(reader.next()).toBe(Op.Message);
      expect(reader.next()).toBe(Op.Starved);
      return frame.account;
    };
    expect([accountOf("RMSG GONE a 1\r\nx\r\n"), accountOf("RMSG GONE a 1\r\nx\r\n")]).toEqual([gone, gone]);
    accounts.release(gone);
    expect(accounts.intern("NEW")).toBe(gone);
    expect(accountOf("RMSG GONE a 1\r\nx\r\n")).toBe(0);
    expect(accountOf("RMSG NEW a 1\r\nx\r\n")).toBe(gone);
  });
});

describe("memory for interest", () => {
  test("stays available to accounts that use little of it", () => {
    const store = new InterestStore(1, undefined, 8 * 1024 * 1024);
    const fill = (account: number, length: number, isOwn = true): number => {
      for (let n = 0; ; n++) {
        if (!store.hasRoom(account, isOwn)) return n;
        const subject = bytes(`${n}.${"x".repeat(length)}`);
        store.add(rowOf(subject, { account }));
      }
    };
    expect(fill(1, 1_000, false)).toBeGreaterThan(1_000);
    expect(fill(2, 1_000)).toBeGreaterThan(500);
    expect([1, 2, 3].map((account) => store.hasRoom(account, account !== 1))).toEqual([false, false, true]);
    expect(store.reservedBytes).toBeLessThan(8 * 1024 * 1024);
  });

  test("has a limit, over which no connection is closed and no other account is affected", () => {
    const server = new TestServer();
    const full = [server.account("ACC"), server.account("$G")];
    const [client, other] = [
      server.client({ user: "a", pass: "a" }),
      server.client({ user: "b", pass: "b" }),
    ];
    const [spoke, remote] = [server.spoke("edge"), server.outbound("B")];
    remote.send(start("B", "ACC"), start("B", "ACC2"));
    server.core.store.hasRoom = (account) => !full.includes(account);
    client.send("SUB foo 1", "PING");
    other.send("SUB foo 1", "PING");
    spoke.send("LS+ foo", "PING");
    remote.send("RS+ ACC foo", "RS+ ACC bar q 1", "RS+ ACC2 foo");
    expect(client.received()).toEqual(["-ERR 'maximum subscriptions exceeded'", "PONG"]);
    expect([other.received(), spoke.received().at(-1)]).toEqual([["PONG"], "PONG"]);
    expect([remote.ended, spoke.session.rows.count, remote.session.interestCount]).toEqual([null, 0, 1]);
    expect(server.logged('Too many subjects from gateway "B"')).toHaveLength(1);
  });
});

test("long subjects and account names from a remote are not stored", () => {
  const server = new TestServer();
  const [old, dialer] = [server.outbound("B", { gateway_iom: false }), server.inbound("C")];
  const long = "x".repeat(10_000);
  old.send(`RS- ACC ${long}`, "RS- ACC short", "RS- INVENTED foo");
  const muted = (name: string) => [...(old.session.accounts.get(server.account(name))?.noInterest ?? [])];
  expect([muted("ACC"), muted("INVENTED")]).toEqual([["short"], []]);
  dialer.received();
  dialer.send(`RMSG ${long} foo 1\r\nx`, "RMSG INVENTED2 foo 1\r\nx");
  expect(dialer.received()).toEqual(["A- INVENTED2"]);
});
