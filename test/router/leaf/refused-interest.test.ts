// Interest that a hub refuses for its max_subscriptions. The hub here counts as nats-server does: leafnode.md
// §3.

import { expect, test } from "bun:test";
import { below, SeededRandom } from "../../../src/lib/random.ts";
import { problemsOf } from "../../../src/monitoring/status/problems/problems.ts";
import { TestServer } from "../../support/test-server.ts";

class LimitedHub {
  readonly server = new TestServer({ gateway: null, leaf: { remotes: [{}] } });
  readonly peer = this.server.hub("H");
  readonly client = this.server.client();
  /** Weights by `subject` or `subject queue`. */
  readonly has = new Map<string, string>();
  readonly repeated: string[] = [];
  readonly read: string[] = [];

  constructor(public limit: number) {
    this.peer.answersPings = false;
  }

  /** Reads what was sent, and answers. Returns false if there was nothing. */
  step(): boolean {
    const lines = this.peer.received();
    this.read.push(...lines);
    const answers = lines.flatMap((line) => this.#answer(line));
    if (answers.length > 0) this.peer.send(...answers);
    return lines.length > 0;
  }

  settle(): void {
    for (let steps = 0; this.step(); steps++) if (steps > 100) throw new Error("a hot loop");
  }

  wait(seconds: number): void {
    for (let i = 0; i < seconds; i++) {
      this.server.wait(1_000);
      this.settle();
    }
  }

  #answer(line: string): string[] {
    if (line === "PING") return ["PONG"];
    const [verb, subject, queue, weight = ""] = line.split(" ");
    const key = queue === undefined ? subject! : `${subject} ${queue}`;
    if (verb === "LS-") this.has.delete(key);
    if (verb !== "LS+") return [];
    if (this.has.size >= this.limit) return ["-ERR 'maximum subscriptions exceeded'"];
    if (queue === undefined && this.has.has(key)) this.repeated.push(key);
    this.has.set(key, weight);
    return [];
  }

  subscribe(count: number): void {
    this.client.send(...Array.from({ length: count }, (_, i) => `SUB s.${i} ${i}`));
    this.settle();
  }

  get problems(): string[] {
    return problemsOf(this.server.core).map(({ kind, account, reason }) => `${kind} ${account}: ${reason}`);
  }
}

test("a hub that refused interest receives all of it once it has room, and no line twice", () => {
  for (let seed = 1; seed <= 12; seed++) {
    const random = new SeededRandom(seed);
    const hub = new LimitedHub(5 + below(random, 60));
    const keys = new Map<number, string>();
    for (let step = 0; step < 600; step++) {
      const sid = below(random, 150);
      const key = below(random, 3) === 0 ? `s.${below(random, 10)} q` : `s.${below(random, 100)}`;
      if (keys.delete(sid)) hub.client.send(`UNSUB ${sid}`);
      else hub.client.send(`SUB ${keys.set(sid, key).get(sid)} ${sid}`);
      if (below(random, 30 * seed) < 5) hub.step();
      if (below(random, 200) === 0) hub.server.wait(700);
    }
    hub.limit = Infinity;
    hub.settle();
    hub.wait(2);
    // The loop detection subject may have been in doubt.
    for (const key of hub.has.keys()) if (key.startsWith("$LDS.")) hub.has.delete(key);
    const groups = Map.groupBy(keys.values(), (key) => key);
    const wanted = [...groups].map(
      ([key, { length }]) => [key, key.includes(" ") ? `${length}` : ""] as const,
    );
    expect([hub.has, hub.repeated, hub.problems]).toEqual([new Map(wanted), [], []]);
  }
}, 0);

test("a subscription limit that stays too low is reported, and causes only one retry per second", () => {
  const hub = new LimitedHub(1_000);
  hub.subscribe(3_000);
  expect(hub.problems).toEqual([expect.stringContaining('subscription refused $G: "H" has refused 2000 ')]);
  const before = new Map(hub.has);
  hub.read.length = 0;
  hub.wait(10);
  const removed = hub.read.filter((line) => line.startsWith("LS- ")).map((line) => line.slice(4));
  expect(hub.read.filter((line) => line.startsWith("LS+")).length).toBe(10);
  expect([removed.filter((key) => before.has(key)), hub.has]).toEqual([[], before]);
  expect(hub.server.logged("maximum subscriptions exceeded").length).toBe(1);
  hub.limit = 4_000;
  hub.wait(1);
  expect([hub.has.size, hub.problems, hub.peer.ended]).toEqual([3_000, [], null]);
});

test("a new presence subscription can replace the old one at a hub that is at its subscription limit", () => {
  const hub = new LimitedHub(10);
  hub.client.send("SUB $LDS.old old");
  hub.subscribe(20);
  hub.client.send("SUB $LDS.new new", "UNSUB old");
  hub.settle();
  expect(hub.has.has("$LDS.new")).toBe(true);
});

test("a hub's interest that exceeds this server's limit is reported as a problem until the connection closes", () => {
  const hub = new LimitedHub(10);
  hub.peer.session["grant"]({ interestMax: 1 });
  hub.peer.send("LS+ a", "LS+ b");
  expect(hub.problems).toEqual([expect.stringContaining('no room for 1 subscriptions of "H"')]);
  hub.peer.session.close("Client Closed");
  expect(hub.problems).toEqual([]);
});
