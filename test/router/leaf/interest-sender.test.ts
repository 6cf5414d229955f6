// Long interest snapshots: leafnode.md §3. They are sent in slices, and changes in the meantime are included
// at the end.

import { expect, test } from "bun:test";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { SNAPSHOT_SLICE_BYTES } from "../../../src/lib/limits.ts";
import { below, SeededRandom } from "../../../src/lib/random.ts";
import type { LeafSession } from "../../../src/router/leaf/session.ts";
import { BytePeer } from "../../support/leaf-peer.ts";
import type { Peer } from "../../support/peer.ts";
import { connectOf, TestServer } from "../../support/test-server.ts";

const SUBJECTS = 50_000;
/** Space for the lines besides the list. */
const SLACK_BYTES = 16 * 1024;

/** A server whose only client has subscribed to s.0, s.1, … with sid 0, 1, … */
function crowded(count: number, queue = "") {
  const server = new TestServer();
  const client = server.client();
  const lines: string[] = [];
  for (let i = 0; i < count; i++) lines.push(`SUB s.${i} ${queue}${i}\r\n`);
  client.sendRaw(lines.join(""));
  return { server, client };
}

/** A leaf node that has logged in and doesn't read yet. */
function stuckLeaf(server: TestServer, connect: object = {}): Peer<LeafSession> {
  const leaf = server.rawLeaf();
  leaf.received();
  leaf.readableBytes = 0;
  leaf.send(connectOf("one", connect));
  return leaf;
}

/** Lets the leaf node read in small steps until everything is sent, and checks the pending output each time.
 *  Returns the received lines. */
function readAll(leaf: Peer<LeafSession>, between = () => {}): string[] {
  const heard: string[] = [];
  let left = 10_000;
  do {
    expect(leaf.session.egress.pendingBytes).toBeLessThan(SNAPSHOT_SLICE_BYTES + SLACK_BYTES);
    between();
    leaf.resumeReading(20_000);
    heard.push(leaf.receivedRaw());
  } while (leaf.session.egress.pendingBytes > 0 && left-- > 0);
  return heard.join("").replace(/\r\n$/, "").split("\r\n");
}

/** The interest after these lines, without loop detection subjects and routed replies: `subject` or `subject
 *  queue`, and the weight. */
function known(lines: readonly string[]): Map<string, string> {
  const into = new Map<string, string>();
  for (const line of lines) {
    const [, sign, subject, queue, weight] = /^LS([+-]) ([^ ]+)(?: ([^ ]+))?(?: (\d+))?$/.exec(line) ?? [];
    if (subject === undefined || /^(\$LDS|_GR_|\$GR)\./.test(subject)) continue;
    const key = queue === undefined ? subject : `${subject} ${queue}`;
    if (sign === "+") into.set(key, weight ?? "");
    else into.delete(key);
  }
  return into;
}

test("an interest snapshot of 50,000 subjects is sent in slices and contains each subject once", () => {
  const { server } = crowded(SUBJECTS);
  const leaf = stuckLeaf(server);
  expect(leaf.session.egress.pendingBytes).toBeGreaterThan(SNAPSHOT_SLICE_BYTES / 2);
  const lines = readAll(leaf).filter((line) => line.startsWith("LS+ s."));
  expect([lines.length, known(lines).size]).toEqual([SUBJECTS, SUBJECTS]);
  expect(server.core.store.hasOpenCursor).toBe(false);
});

test("a snapshot is processed in slices even if all of its subjects are filtered out", () => {
  const server = new TestServer();
  const leaf = server.spoke("one");
  leaf.send(...Array.from({ length: 5_000 }, (_, i) => `LS+ s.${i}`));
  leaf.session.interestSender.again(() => false);
  expect(leaf.session.isSnapshotSent).toBeFalse();
  server.settle();
  expect(leaf.session.isSnapshotSent).toBeTrue();
  expect(leaf.received().filter((line) => line.startsWith("LS+ s."))).toEqual([]);
});

test("queue groups that need several slices are sent once each", () => {
  const { server } = crowded(20_000, "q ");
  const lines = readAll(stuckLeaf(server)).filter((line) => line.endsWith(" q 1"));
  expect([lines.length, new Set(lines).size]).toEqual([20_000, 20_000]);
});

test("interest of clients and spokes that changes while the snapshot is sent is correct at its end", () => {
  const { server, client } = crowded(20_000);
  const spoke = server.spoke("other");
  const random = new SeededRandom(11);
  const subs = new Map<string, string[]>();
  for (let i = 0; i < 20_000; i++) subs.set(`s.${i}`, [`${i}`]);
  const ofSpoke = new Map<string, number>();
  let sid = 20_000;
  const leaf = stuckLeaf(server);
  const heard = readAll(leaf, () => {
    const lines: string[] = [];
    const advertised: string[] = [];
    for (let i = 0; i < 40; i++) {
      const key = `s.${below(random, 25_000)}${below(random, 4) === 0 ? " q" : ""}`;
      const held = subs.get(key) ?? [];
      if (held.length > 0 && below(random, 2) === 0) lines.push(`UNSUB ${held.pop()}\r\n`);
      else {
        held.push(`${sid}`);
        lines.push(`SUB ${key} ${sid++}\r\n`);
      }
      subs.set(key, held);
      const theirs = `s.${below(random, 25_000)}${below(random, 2) === 0 ? " q" : ""}`;
      if (ofSpoke.delete(theirs)) advertised.push(`LS- ${theirs}\r\n`);
      else {
        const weight = 1 + below(random, 3);
        ofSpoke.set(theirs, weight);
        advertised.push(theirs.endsWith("q") ? `LS+ ${theirs} ${weight}\r\n` : `LS+ ${theirs}\r\n`);
      }
    }
    client.session.receive(bytesOf(lines.join("")), server.now);
    spoke.session.receive(bytesOf(advertised.join("")), server.now);
  });
  heard.push(...leaf.received());
  const expected = new Map<string, string>();
  for (const key of new Set([...subs.keys(), ...ofSpoke.keys()])) {
    const weight = (subs.get(key)?.length ?? 0) + (ofSpoke.get(key) ?? 0);
    if (weight > 0) expected.set(key, key.endsWith(" q") ? `${weight}` : "");
  }
  expect([...known(heard)].sort()).toEqual([...expected].sort());
});

test("a compressed snapshot is sent in slices too, and compressed bytes count as pending", () => {
  const server = new TestServer({
    leaf: { listen: { compression: { mode: "s2_fast", rttThresholdsMillis: [10, 50, 100] } } },
  });
  const client = server.client();
  for (let at = 0; at < 20_000; at += 1_000) {
    client.send(...Array.from({ length: 1_000 }, (_, i) => `SUB ${"long.".repeat(10)}${at + i} ${at + i}`));
  }
  const leaf = server.rawLeaf();
  leaf.received();
  const end = new BytePeer(leaf);
  leaf.send('INFO {"compression":"s2_fast"}');
  end.received();
  end.send(connectOf("one"));
  expect(leaf.session.egress.pendingBytes).toBeLessThan(SNAPSHOT_SLICE_BYTES + SLACK_BYTES);
  const heard: string[] = [];
  for (let lines = end.received(); lines.length > 0; lines = end.received()) heard.push(...lines);
  expect(known(heard).size).toBe(20_000);
});

test("messages to and from a leaf node do not wait until its interest snapshot is complete", () => {
  const { server, client } = crowded(SUBJECTS);
  const leaf = stuckLeaf(server);
  leaf.send("LS+ up", "LMSG s.49999 2\r\nhi");
  expect(client.received()).toEqual(["MSG s.49999 49999 2", "hi"]);
  client.send("PUB up 2\r\nyo");
  const lines = readAll(leaf);
  expect(lines.indexOf("LMSG up 2")).toBeGreaterThan(0);
  expect(lines.indexOf("LMSG up 2")).toBeLessThan(SUBJECTS / 2);
});

test("a connection that is lost during a snapshot leaves no cursor in the interest store", () => {
  const { server } = crowded(SUBJECTS);
  const leaf = stuckLeaf(server);
  expect(server.core.store.hasOpenCursor).toBe(true);
  leaf.disconnect();
  expect(server.core.store.hasOpenCursor).toBe(false);
});

test("a leaf node that does not read interest changes is disconnected; they cannot be dropped", () => {
  const limits = { pendingMax: 2 * SNAPSHOT_SLICE_BYTES };
  const server = new TestServer({ leaf: { limits } });
  const leaf = server.spoke("one");
  leaf.readableBytes = 0;
  const client = server.client();
  for (let i = 0; i < 60_000 && leaf.ended === null; i++) client.send(`SUB c.${i} ${i}`, `UNSUB ${i}`);
  expect(leaf.ended).toBe("Slow Consumer (Pending Bytes)");
  expect(server.core.past.slowConsumers.leafs).toBe(1);
});

test("a connection that is lost during a snapshot removes its own interest", () => {
  const { server } = crowded(1_000);
  const leaf = stuckLeaf(server);
  leaf.send("LS+ a", "LS+ b q 1");
  leaf.disconnect();
  expect(server.core.store.rows()).toBe(1_000);
});
