// Measures parsing and writing of messages and interest, and the complete path of a message, without sockets.

import { bytesOf } from "../../src/lib/bytes.ts";
import { type InterestLine, writeInterest } from "../../src/protocol/interest-writer.ts";
import type { LineReader } from "../../src/protocol/line-reader.ts";
import { Op } from "../../src/protocol/op.ts";
import type { Session } from "../../src/sessions/common/session.ts";
import { Desk } from "../../test/support/readings.ts";
import { complete, start, TestServer } from "../../test/support/test-server.ts";
import type { Work } from "./measure.ts";

const CHUNK_BYTES = 64 << 10;
const SUBJECTS = 100;
const ACCOUNT = "$G";

interface Chunk {
  readonly bytes: Uint8Array;
  readonly frames: number;
}

/** Complete messages of `head subject size` with payloads of `size` bytes, as many as one read returns. */
function chunkOf(head: string, size: number): Chunk {
  const payload = "x".repeat(size);
  const frame = (at: number): string => `${head}${subjectOf(at)} ${size}\r\n${payload}\r\n`;
  const frames = Math.floor(CHUNK_BYTES / frame(0).length);
  return { bytes: bytesOf(Array.from({ length: frames }, (_, at) => frame(at)).join("")), frames };
}

export function readers(): Work[] {
  const desk = new Desk();
  return [16, 128, 1_024].flatMap((size) => [
    reading(`read PUB, ${size} B`, desk.client(), chunkOf("PUB ", size)),
    reading(`read RMSG, ${size} B`, desk.gateway(), chunkOf(`RMSG ${ACCOUNT} `, size)),
    reading(`read LMSG, ${size} B`, desk.leaf(), chunkOf("LMSG ", size)),
  ]);
}

export function interestLines(): Work[] {
  const lines = Array.from({ length: 1_000 }, (_, at) => `RS+ ${ACCOUNT} ${subjectOf(at)}\r\n`);
  const line: InterestLine = { verb: "RS", origin: null, account: bytesOf(ACCOUNT), queue: null, weight: 1 };
  const subject = bytesOf(subjectOf(1));
  const target = new Uint8Array(CHUNK_BYTES);
  const per = 1_000;
  return [
    reading("read RS+", new Desk().gateway(), { bytes: bytesOf(lines.join("")), frames: lines.length }),
    {
      name: "write RS+",
      per,
      run() {
        let at = 0;
        for (let n = 0; n < per; n++) {
          at = writeInterest(line, subject, 0, subject.length, target, at);
        }
        return at;
      },
    },
  ];
}

/** From the chunk of one peer to the output for another, through the whole core. */
export function ways(): Work[] {
  return [16, 128, 1_024].flatMap((size) => {
    const out = new TestServer();
    const remote = out.outbound("B");
    const wanted = Array.from({ length: SUBJECTS }, (_, at) => `RS+ ${ACCOUNT} ${subjectOf(at)}`);
    remote.send(start("B", ACCOUNT), ...wanted, complete("B", ACCOUNT));
    const home = new TestServer();
    const subscriber = home.client();
    subscriber.send(...Array.from({ length: SUBJECTS }, (_, at) => `SUB ${subjectOf(at)} ${at}`));
    subscriber.received();
    const inbound = home.inbound("B");
    inbound.received();
    return [
      carrying(`client→gateway in memory, ${size} B`, out, out.client().session, chunkOf("PUB ", size)),
      carrying(
        `gateway→client in memory, ${size} B`,
        home,
        inbound.session,
        chunkOf(`RMSG ${ACCOUNT} `, size),
      ),
    ];
  });
}

function reading(name: string, reader: LineReader, { bytes, frames }: Chunk): Work {
  return {
    name,
    per: frames,
    run() {
      let read = 0;
      reader.feed(bytes);
      for (let op = reader.next(); op !== Op.Starved; op = reader.next()) {
        if (op === Op.Broken) throw new Error(`${name}: ${reader.fault}`);
        read++;
      }
      if (read !== frames) throw new Error(`${name}: ${frames} frames, ${read} read`);
      return read;
    },
  };
}

function carrying(name: string, server: TestServer, from: Session, { bytes, frames }: Chunk): Work {
  return {
    name,
    per: frames,
    run() {
      from.receive(bytes, server.now);
      const written = drained(server);
      if (written < bytes.length / 2) throw new Error(`${name}: ${bytes.length} bytes in, ${written} out`);
      return written;
    },
  };
}

/** Acts as a transport that accepts everything; returns the number of bytes. */
function drained(server: TestServer): number {
  let written = 0;
  const { list } = server.core.dirties;
  for (const egress of list) {
    egress.dirty = false;
    for (let block = egress.head(); block !== null; block = egress.head()) {
      written += block.to - block.from;
      egress.consumed(block.to - block.from);
    }
  }
  list.length = 0;
  return written;
}

function subjectOf(at: number): string {
  return `bench.orders.${10_000 + (at % SUBJECTS)}`;
}
