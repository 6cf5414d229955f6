// Long interest snapshots: gateway.md §3.5. They are sent in slices, and changes in the meantime are included
// at the end.

import { expect, test } from "bun:test";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { SNAPSHOT_SLICE_BYTES } from "../../../src/lib/limits.ts";
import { below, SeededRandom } from "../../../src/lib/random.ts";
import type { Peer } from "../../support/peer.ts";
import { infoOf, readable, TestServer } from "../../support/test-server.ts";

const SUBJECTS = 50_000;

/** A server whose only client has subscribed to s.0, s.1, … with sid 0, 1, … */
function crowded(count: number) {
  const server = new TestServer();
  const client = server.client();
  const lines: string[] = [];
  for (let i = 0; i < count; i++) lines.push(`SUB s.${i} ${i}\r\n`);
  client.sendRaw(lines.join(""));
  return { server, client };
}

/** An inbound gateway connection that doesn't read yet. */
function stuckInbound(server: TestServer, info: object = {}) {
  const remote = server.rawInbound();
  remote.received();
  remote.readableBytes = 0;
  remote.send('CONNECT {"gateway":"B"}', infoOf("B", info));
  return remote;
}

/** The plain subjects of $G with interest after these lines. */
function known(lines: readonly string[], into = new Set<string>()): Set<string> {
  for (const line of lines) {
    const [word, account, subject, queue] = line.split(" ");
    if (account !== "$G" || subject === undefined || queue !== undefined) continue;
    if (word === "RS+") into.add(subject);
    if (word === "RS-") into.delete(subject);
  }
  return into;
}

/** Space for the lines besides the list. */
const SLACK_BYTES = 16 * 1024;

/** Lets the remote read in small steps until everything is sent, and checks the pending output each time.
 *  Returns the received lines. */
function readAll(
  remote: Peer<import("../../../src/router/gateway/inbound.ts").GatewayInbound>,
  between = () => {},
): string[] {
  const heard: string[] = [];
  let left = 10_000;
  do {
    expect(remote.session.egress.pendingBytes).toBeLessThan(SNAPSHOT_SLICE_BYTES + SLACK_BYTES);
    between();
    remote.resumeReading(20_000);
    heard.push(remote.receivedRaw());
  } while (remote.session.egress.pendingBytes > 0 && left-- > 0);
  return readable(heard.join("").replace(/\r\n$/, "").split("\r\n"));
}

test("a snapshot of 50,000 subjects is sent in slices and contains each subject once", () => {
  const { server } = crowded(SUBJECTS);
  const remote = stuckInbound(server);
  expect(remote.session.egress.pendingBytes).toBeGreaterThan(SNAPSHOT_SLICE_BYTES / 2);
  const heard = readAll(remote);
  const list = heard.slice(heard.indexOf("start $G") + 1, heard.indexOf("complete $G"));
  expect(list.filter((line) => line.startsWith("RS+ $G "))).toHaveLength(SUBJECTS);
  expect(known(list).size).toBe(SUBJECTS);
  expect(heard.filter((line) => line.startsWith("complete"))).toHaveLength(4);
  const state = remote.session.accounts.get(server.account("$G"))!;
  expect([state.mode, state.transitions.count]).toEqual(["InterestOnly", 1]);
});

test("subscriptions that change while the snapshot is sent are correct at its end", () => {
  const { server, client } = crowded(20_000);
  const random = new SeededRandom(11);
  const wanted = new Map<number, number>();
  for (let i = 0; i < 20_000; i++) wanted.set(i, i);
  let sid = 20_000;
  const remote = stuckInbound(server);
  const heard = readAll(remote, () => {
    const lines: string[] = [];
    for (let i = 0; i < 40; i++) {
      const subject = below(random, 25_000);
      const held = wanted.get(subject);
      if (held === undefined) {
        wanted.set(subject, sid);
        lines.push(`SUB s.${subject} ${sid++}\r\n`);
      } else {
        wanted.delete(subject);
        lines.push(`UNSUB ${held}\r\n`);
      }
    }
    client.session.receive(bytesOf(lines.join("")), server.now);
  });
  heard.push(...readable(remote.received()));
  expect([...known(heard)].sort()).toEqual([...wanted.keys()].map((subject) => `s.${subject}`).sort());
});

test("a message to another connection does not wait for a snapshot", () => {
  const { server, client } = crowded(SUBJECTS);
  const remote = stuckInbound(server);
  client.send("PUB s.7 2\r\nhi");
  expect(client.received()).toEqual(["MSG s.7 7 2", "hi"]);
  expect(remote.session.egress.pendingBytes).toBeLessThan(SNAPSHOT_SLICE_BYTES + SLACK_BYTES);
});

test("messages that arrive while the snapshot is sent are delivered", () => {
  const { server, client } = crowded(SUBJECTS);
  const remote = stuckInbound(server);
  remote.send("RMSG $G s.49999 2\r\nhi");
  expect(client.received()).toEqual(["MSG s.49999 49999 2", "hi"]);
});

test("a connection that is lost during a snapshot leaves no interest behind", () => {
  const { server, client } = crowded(SUBJECTS);
  const remote = stuckInbound(server);
  remote.disconnect();
  const lines: string[] = [];
  for (let i = 0; i < SUBJECTS; i++) lines.push(`UNSUB ${i}\r\n`);
  client.sendRaw(lines.join(""));
  expect(server.core.store.rows()).toBe(0);
  expect(server.core.store.nodes).toBe(0);
});

test("queue groups that need several slices are sent once each, before their account is complete", () => {
  const server = new TestServer();
  const client = server.client();
  const lines: string[] = [];
  for (let i = 0; i < 20_000; i++) lines.push(`SUB s.${i} q ${i}\r\n`);
  client.sendRaw(lines.join(""));
  const heard = readAll(stuckInbound(server));
  const queues = heard.filter((line) => line.endsWith(" q 1"));
  expect(new Set(queues).size).toBe(20_000);
  expect(queues).toHaveLength(20_000);
  expect(heard.lastIndexOf(queues.at(-1)!)).toBeLessThan(heard.indexOf("complete $G"));
});

test("the snapshot that follows the interest-only threshold is sent in slices", () => {
  const { server } = crowded(SUBJECTS);
  const remote = stuckInbound(server, { gateway_iom: false });
  for (let i = 0; i <= 1_000; i++) {
    remote.session.receive(bytesOf(`RMSG $G miss.${i} 0\r\n\r\n`), server.now);
  }
  const heard = readAll(remote);
  expect(heard.filter((line) => line.startsWith("RS- $G miss."))).toHaveLength(1_000);
  expect(known(heard).size).toBe(SUBJECTS);
  expect(heard.at(-1)).toBe("complete $G");
});

test("a remote that does not read interest changes is disconnected at the write deadline, and not for their volume", () => {
  const server = new TestServer({ gateway: { pendingMax: 2 * SNAPSHOT_SLICE_BYTES } });
  const remote = server.inbound("B");
  remote.received();
  remote.readableBytes = 0;
  const client = server.client();
  for (let i = 0; i < 80_000 && remote.ended === null; i++) client.send(`SUB c.${i} ${i}`, `UNSUB ${i}`);
  expect(remote.session.closing).toBeNull();
  expect(remote.session.egress.pendingBytes).toBeLessThan(2 * SNAPSHOT_SLICE_BYTES);
  server.wait(60_000);
  expect(remote.session.closing).toBe("Slow Consumer (Write Deadline)");
});

test("a connection that is lost during a snapshot leaves no cursor in the interest store", () => {
  const { server } = crowded(SUBJECTS);
  const remote = stuckInbound(server);
  expect(server.core.store.hasOpenCursor).toBe(true);
  remote.disconnect();
  expect(server.core.store.hasOpenCursor).toBe(false);
});
