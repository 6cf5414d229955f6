// The WebAssembly fast path reads message lines like the parser: it gets the same lines with the same
// expected results, and may leave any of them to the parser.

import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import type { Session } from "../../../src/connection/session/session.ts";
import { FAULTS, type FaultName } from "../../../src/protocol/fault.ts";
import { bytes, everyCut, joined } from "../../support/bytes.ts";
import { isAccounted, PROTOCOLS, VECTORS, type Vector } from "../../support/line-vectors.ts";
import type { Peer } from "../../support/peer.ts";
import type { Protocol } from "../../support/readings.ts";
import { TestServer } from "../../support/test-server.ts";

/** A server with a client that gets all messages of the account of the lines. */
class Scene {
  readonly #server: TestServer;
  readonly #subscriber: Peer<Session>;
  #sources = 0;

  constructor(
    readonly protocol: Protocol,
    express = true,
  ) {
    this.#server = new TestServer({ fastPath: express, route: {} });
    this.#subscriber = this.#server.client(isAccounted(protocol) ? { user: "a", pass: "a" } : {});
    this.#subscriber.send("SUB > 1");
  }

  /** Sends the chunks on a new connection. Returns the delivered messages, and why the connection closed. */
  send(...chunks: (string | Uint8Array)[]): { heard: string; ended: string | null } {
    const source = this.#source();
    this.#subscriber.receivedRaw();
    for (const chunk of chunks) source.sendRaw(chunk);
    const { ended } = source;
    if (ended === null) source.disconnect();
    return { heard: this.#subscriber.receivedRaw(), ended };
  }

  /** Caches so many subjects that the fast path looks ahead. */
  fillCache(): this {
    const publisher = this.#server.client();
    for (let i = 0; i < 2_000; i++) publisher.send(`PUB fill.${i} 0\r\n`, `PUB fill.${i} 0\r\n`);
    return this;
  }

  get hasLookedAhead(): boolean {
    const { words, layout } = this.#server.core.fastPathMemory!;
    return words[layout.TOUCHED >> 2] !== 0;
  }

  /** Number of messages that the fast path took. */
  get taken(): number {
    return this.#server.core.forwarder.fastPath?.messages ?? 0;
  }

  #source(): Peer<Session> {
    const name = `s${this.#sources++}`;
    if (this.protocol === "client") return this.#server.client();
    if (this.protocol === "route") return this.#server.route(name);
    return this.protocol === "gateway" ? this.#server.inbound("B") : this.#server.spoke(name);
  }
}

const isFault = ({ result }: Vector): boolean => result.split(" at ")[0]! in FAULTS;
const isMessage = ({ result }: Vector): boolean => result.split("/").length === 4;

/** What the subscriber gets for a vector. */
function delivered({ text, result }: Vector): string {
  const [subject, reply, , header] = result.split("/") as [string, string, string, string];
  const lineTo = text.indexOf("\r\n");
  const size = text.slice(text.lastIndexOf(" ", lineTo) + 1, lineTo);
  const hasHeader = Number(header) > 0;
  const words = [hasHeader ? "HMSG" : "MSG", subject, "1", reply, hasHeader ? header : "", size];
  return words.filter((word) => word !== "").join(" ") + text.slice(lineTo);
}

/** Lines that must take the fast path: plain ones, except those with unusual replies or sizes. */
function isUsual({ text, result }: Vector): boolean {
  const [, reply, queues, header] = result.split("/");
  const isPlain = /^[A-Z]+( [!-~]+)+\r\n/.test(text) && !text.includes(" 00");
  const hasUsualReply = reply === "" ? !text.includes("@") : reply === "my.reply";
  const hasUsualHeader = header !== "0" || text.startsWith("LMSG");
  return isPlain && hasUsualReply && hasUsualHeader && (queues !== "" || !text.includes("+"));
}

describe.each(PROTOCOLS)("%s", (protocol) => {
  const vectors = VECTORS.filter((vector) => vector.protocol === protocol);

  test("the fast path delivers each part of a message, however its bytes are split", () => {
    const scene = new Scene(protocol);
    for (const vector of vectors.filter(isMessage)) {
      const { text } = vector;
      const before = scene.taken;
      const { heard } = scene.send(text.repeat(8));
      const taken = scene.taken - before;
      if (isUsual(vector)) expect([text, taken > 0]).toEqual([text, true]);
      if (taken === 0) continue;
      expect(heard).toBe(delivered(vector).repeat(8));
      for (const chunks of everyCut(bytes(text)))
        expect(scene.send(text, ...chunks, text).heard).toBe(delivered(vector).repeat(3));
    }
  });

  test("the fast path takes no line that violates the protocol", () => {
    const scene = new Scene(protocol);
    const usual = vectors.find(isUsual)!;
    for (const { text, result } of vectors.filter(isFault)) {
      const fault = result.split(" at ")[0] as FaultName;
      // The rest of the input is then the payload that is left out.
      const isSkipped = fault === "payload-too-large" && (protocol === "gateway" || protocol === "route");
      const close = isSkipped ? null : FAULTS[fault].close;
      const { heard, ended } = scene.send(usual.text.repeat(4) + text + usual.text);
      expect([text, heard, ended]).toEqual([text, delivered(usual).repeat(4), close]);
    }
  });

  test("lines of all forms may be in one batch, and the fast path takes most of them", async () => {
    const scene = new Scene(protocol).fillCache();
    // A route names the origin in the prefix of a line, which is the same for a whole run.
    const usual = vectors.filter((one) => isMessage(one) && isUsual(one) && !one.text.startsWith("LMSG E"));
    const textOf = (lines: readonly Vector[]): string => lines.map(({ text }) => text).join("");
    await fc.assert(
      fc.property(fc.array(fc.constantFrom(...usual), { minLength: 200, maxLength: 300 }), (lines) => {
        const before = scene.taken;
        expect(scene.send(textOf(lines)).heard).toBe(lines.map(delivered).join(""));
        // The first messages to each subject of a new connection take the slow path.
        expect(scene.taken - before).toBeGreaterThan(lines.length / 2);
      }),
      { numRuns: 20 },
    );
  });

  test("whatever follows the messages of a batch, they are delivered as by the slow path", () => {
    const [fast, slow] = [new Scene(protocol).fillCache(), new Scene(protocol, false)];
    const usual = vectors.find(isUsual)!.text;
    const head = usual.slice(0, usual.lastIndexOf(" ", usual.indexOf("\r")));
    const odd = [
      ...[
        " 99999999",
        " 4294967295",
        ` ${"9".repeat(40)}`,
        " ",
        " | ",
        " + ",
        " | 1",
        ` | ${"q ".repeat(200)}1`,
      ],
      ...[`${"x".repeat(300)} 1`, `${"x".repeat(3_000)} 1`, `${" ".repeat(600)}1`],
    ].flatMap((rest) => [head + rest, `${head}${rest}\r\nx\r\n`]);
    for (const text of [...vectors.map((vector) => vector.text), ...odd, "PING\r\n", "\r\n".repeat(50)]) {
      for (const chunk of [usual.repeat(4) + text, usual.repeat(4) + text + usual.repeat(4)])
        expect([text, fast.send(chunk)]).toEqual([text, slow.send(chunk)]);
    }
    expect(fast.hasLookedAhead).toBe(true);
  });

  test("corrupted lines have the same effect with and without the fast path", async () => {
    const fast = new Scene(protocol).fillCache();
    const before = fast.taken;
    const slow = new Scene(protocol, false);
    const byte = fc.oneof(fc.constantFrom(...bytes("HPUBRLMSGAC+-|0129 \t\r\n\0")), fc.nat(255));
    await fc.assert(
      fc.property(
        fc.constantFrom(...vectors.filter(isUsual)),
        fc.array(fc.tuple(fc.nat(60), byte), { minLength: 1, maxLength: 2 }),
        ({ text }, changes) => {
          const damaged = bytes(text);
          for (const [at, byte] of changes) damaged[at % damaged.length] = byte;
          const chunks = [joined([bytes(text.repeat(3)), damaged, bytes(text)])];
          expect(fast.send(...chunks)).toEqual(slow.send(...chunks));
        },
      ),
      { numRuns: 1_000 },
    );
    expect(fast.taken - before).toBeGreaterThan(1_000);
  });
});
