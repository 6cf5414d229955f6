// A peer that begins resumable links by hand: who may continue them, and what ends them.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { ZstdEncoder } from "../../../src/wan/compression/zstd.ts";
import type { ChunkFrame } from "../../../src/wan/frame.ts";
import { acknowledgeFrame, End, FrameType, openFrame } from "../../../src/wan/frame.ts";
import { guardProcesses } from "../../lab/process.ts";
import { connectLine, infoLine, type RawIdentity } from "../../lab/raw/raw-gateway.ts";
import { RawLink } from "../../lab/raw/raw-link.ts";
import { startRegions } from "../../lab/topology/clusters.ts";
import type { World } from "../../lab/topology/world.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);

const RAW = { gateway: "RAW" };
let region: World;
let serial = 0;
const newId = (): string => (++serial).toString(16).padStart(32, "0");

beforeAll(async () => {
  region = await startRegions({
    name: "ISTHMUS",
    kind: "isthmus",
    gateway: { link: { compression: "off" } },
  });
});
afterAll(() => region?.close());
guardProcesses();

/** Logs in and sends the frames. */
async function resumableOf(who: RawIdentity, ...frames: Uint8Array[]): Promise<RawLink> {
  const link = await RawLink.dial(region.member("ISTHMUS").ports.gateway);
  await link.next("INFO");
  const connect = connectLine(who).replace("}\r\n", ',"isthmus_link":1}\r\n');
  link.send(Buffer.concat([Buffer.from(connect), ...frames]));
  return link;
}

/** What follows the first INFO. */
const answerOf = (link: RawLink): Buffer =>
  Buffer.from(link.text.slice(link.text.indexOf("\r\n") + 2), "latin1");

async function answers(link: RawLink, frame: Uint8Array): Promise<void> {
  await until("the answer comes", () => answerOf(link).length >= frame.length);
  expect([...answerOf(link).subarray(0, frame.length)]).toEqual([...frame]);
}

function chunk(content: string | Uint8Array, frame: ChunkFrame = FrameType.Plain): Uint8Array {
  const { length } = content;
  return Buffer.concat([Uint8Array.of(frame, length >> 8, length & 0xff), Buffer.from(content as string)]);
}

test("a resumable link continues on the next connection, and does not send its interest again", async () => {
  const id = newId();
  const info = chunk(infoLine(RAW));
  const first = await resumableOf(RAW, openFrame({ id, exists: false, received: 0 }), info);
  await until("the interest comes", () => first.text.includes("gateway_cmd"));
  await until("everything came", async () => {
    const { length } = first.text;
    await Bun.sleep(200);
    return first.text.length === length;
  });
  // The first frame is an Acknowledge, and others may follow.
  const received = chunksIn(answerOf(first));
  first.close();
  const second = await resumableOf(RAW, openFrame({ id, exists: true, received }));
  await answers(second, acknowledgeFrame(info.length));
  second.send(chunk("PING\r\n"));
  await until("the session answers", () => second.text.includes("PONG"));
  expect(second.text).not.toContain("gateway_cmd");
  second.close();
});

test("only its owner can resume a resumable link, even after others have tried", async () => {
  const id = newId();
  const opening = openFrame({ id, exists: false, received: 0 });
  const resuming = openFrame({ id, exists: true, received: 0 });
  const own = await resumableOf(RAW, opening);
  await answers(own, acknowledgeFrame(0));
  for (const other of [{ gateway: "OTHER" }, { gateway: "RAW", serverId: "IDOTHER" }]) {
    const thief = await resumableOf(other, resuming);
    await answers(thief, Uint8Array.of(FrameType.End, End.Unknown));
    await until("the connection closes", () => thief.closed);
  }
  const copy = await resumableOf(RAW, opening);
  await answers(copy, Uint8Array.of(FrameType.End, End.Unknown));
  expect(own.closed).toBe(false);
  const next = await resumableOf(RAW, resuming);
  await answers(next, acknowledgeFrame(0));
  await until("the connection before is closed", () => own.closed);
  next.close();
});

test.each([
  ["a first frame without an id", [chunk("PING\r\n")]],
  ["an unknown frame", [openFrame({ id: newId(), exists: false, received: 0 }), Uint8Array.of(99)]],
  [
    "bytes that it cannot have",
    [openFrame({ id: newId(), exists: false, received: 0 }), acknowledgeFrame(7)],
  ],
  [
    "a damaged chunk",
    [openFrame({ id: newId(), exists: false, received: 0 }), Uint8Array.of(FrameType.Compressed, 0, 2, 1, 1)],
  ],
])("%s ends the connection", async (_, frames) => {
  const link = await resumableOf(RAW, ...frames);
  await until("the connection closes", () => link.closed);
  expect(region.member("ISTHMUS").running).toBe(true);
});

test("a new resumable link is refused if the dialer claims to have received bytes on it", async () => {
  const link = await resumableOf(RAW, openFrame({ id: newId(), exists: false, received: 5 }));
  await answers(link, Uint8Array.of(FrameType.End, End.Unknown));
  await until("the connection closes", () => link.closed);
});

test("chunks that expand use no memory before they are read", async () => {
  const encoder = new ZstdEncoder(1);
  const line = Buffer.from(`INFO ${" ".repeat(59_000)}\r\n`);
  const first = chunk(encoder.encode(line), FrameType.Compressed);
  const next = chunk(encoder.encode(line), FrameType.Compressed);
  const { monitor } = region.member("ISTHMUS").ports;
  const mebibytes = async (): Promise<number> => {
    const varz = await (await fetch(`http://127.0.0.1:${monitor}/varz`)).json();
    return (varz as { mem: number }).mem / 2 ** 20;
  };
  const before = await mebibytes();
  const opening = openFrame({ id: newId(), exists: false, received: 0 });
  const link = await resumableOf(RAW, opening, chunk(infoLine(RAW)), first);
  // All together are 225 MiB. They arrive at once, and the PING is read before most of them.
  const chunks = Array<Uint8Array>(4_000).fill(next);
  link.send(Buffer.concat([...chunks.slice(0, 300), chunk("PING\r\n"), ...chunks.slice(300)]));
  await until("PING was read", () => link.text.includes("PONG"), 25_000);
  const during = await mebibytes();
  link.close();
  expect(during - before).toBeLessThan(110);
});

/** Bytes of whole frames with chunks. */
function chunksIn(frames: Buffer): number {
  let count = 0;
  for (let at = 0; at < frames.length;) {
    if (frames[at] === FrameType.Acknowledge) at += acknowledgeFrame(0).length;
    else {
      const bytes = 3 + frames.readUInt16BE(at + 1);
      count += bytes;
      at += bytes;
    }
  }
  return count;
}
