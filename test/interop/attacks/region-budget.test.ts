// A region with its own login tries to use up the memory of a sidecar, and that of the nats-server beside it.
// An honest region of nats-servers must not notice the limits that stop it.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { readFileSync } from "node:fs";
import { ZstdEncoder } from "../../../src/wan/compression/zstd.ts";
import { FrameType, openFrame } from "../../../src/wan/frame.ts";
import type { JsonObject, Member } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { loopback as at, freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import {
  connectLine,
  dialAsGateway,
  infoLine,
  RawAcceptor,
  receivesInterest,
  wholeInterest,
} from "../../lab/raw/raw-gateway.ts";
import { RawLink } from "../../lab/raw/raw-link.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(120_000);
guardProcesses();

const MIB = 1024 * 1024;
const WAIT_MILLIS = 60_000;
const GROWTH_MEBIBYTES_MAX = 256;
const US = { gateway: "us", user: "us", pass: "us" };

/** The most memory that the process has had so far. */
function peakMebibytes({ process }: Member): number {
  return Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${process.pid}/status`, "utf8"))![1]) / 1024;
}

async function problemsOf(sidecar: Member): Promise<string> {
  return JSON.stringify(await monitor(sidecar, "statusz"));
}

/** Returns when the server has read everything that was sent. */
async function settled(link: RawLink): Promise<void> {
  link.send("PING\r\n");
  await link.next("PONG", WAIT_MILLIS);
}

/** A message with a payload of zeros. */
function messageOf(names: string, bytes: number): Buffer {
  return Buffer.concat([Buffer.from(`RMSG ${names} ${bytes}\r\n`), Buffer.alloc(bytes), Buffer.from("\r\n")]);
}

let linkCount = 0;

/** Logs in as an Isthmus server would, and sends these frames over a resumable link. */
async function dialResumable(port: number, frames: Buffer): Promise<RawLink> {
  const link = await RawLink.dial(port);
  link.send(connectLine(US).replace("{", '{"isthmus_link":1,'));
  link.send(openFrame({ id: String(++linkCount).padStart(32, "0"), exists: false, received: 0 }));
  link.send(frames);
  return link;
}

/** The compressed frames of a resumable link, with the INFO of us and then these bytes. */
function framesOf(plain: Buffer): Buffer {
  const encoder = new ZstdEncoder(1);
  const chunks: Uint8Array[] = [Buffer.from(infoLine(US))];
  for (let from = 0; from < plain.length; from += 60_000) chunks.push(plain.subarray(from, from + 60_000));
  const frames = chunks.map((chunk) => {
    const bytes = encoder.encode(chunk);
    return Buffer.concat([
      Uint8Array.of(FrameType.Compressed, bytes.length >> 8, bytes.length & 0xff),
      bytes,
    ]);
  });
  encoder.close();
  return Buffer.concat(frames);
}

describeWith("the budget of a region", ["2.15"], () => {
  const world = useWorld("each");
  let us: RawAcceptor;
  afterEach(() => us.close());

  /** Starts a nats-server and its sidecar. `entry`: further keys for the region us. */
  async function start(entry: JsonObject) {
    us = new RawAcceptor(US);
    const [port, leaf] = [freePort(), at(freePort())];
    const hub = await world.run("hub", "2.15", {
      max_payload: 64 * MIB,
      max_pending: 512 * MIB,
      leafnodes: { listen: leaf },
    });
    const login = { user: "us", password: "us" };
    const sidecar = await world.run("sidecar", "isthmus", {
      gateway: {
        name: "east",
        listen: at(port),
        gateways: [{ name: "us", urls: [`nats://${at(us.port)}`], authorization: login, ...entry }],
      },
      leafnodes: { remotes: [{ urls: [`nats-leaf://${leaf}`] }] },
    });
    return { hub, sidecar, port, outbound: await us.dialed(WAIT_MILLIS) };
  }

  test("holds against compressed messages of 64 MiB that never end", async () => {
    const { sidecar, port } = await start({ allow: ["public.>"] });
    const before = peakMebibytes(sidecar);
    const links: RawLink[] = [];
    for (const names of ["$G public.a", "$G secret.a", "INVENTED public.a"]) {
      const frames = framesOf(messageOf(names, 64 * MIB).subarray(0, -100));
      for (let i = 0; i < 4; i++) links.push(await dialResumable(port, frames));
    }
    const isOver = async () =>
      peakMebibytes(sidecar) - before > GROWTH_MEBIBYTES_MAX ||
      (await problemsOf(sidecar)).includes("gateway.budget.memory: 4 messages were refused");
    await until("the messages without room are refused", isOver, WAIT_MILLIS);
    expect(peakMebibytes(sidecar) - before).toBeLessThan(GROWTH_MEBIBYTES_MAX);
    expect(links.filter((link) => link.closed)).toEqual([]);
  });

  test("holds against PINGs whose PONGs the region does not read", async () => {
    const { sidecar, outbound } = await start({ allow: ["public.>"] });
    outbound.pause();
    const before = peakMebibytes(sidecar);
    // The PONGs have 30 MB, which is just below the limit for one connection.
    outbound.send(Buffer.alloc(30_000_000, "PING\r\n"));
    outbound.send(wholeInterest("us", "$G", ["public.last"]));
    const isRead = async () =>
      JSON.stringify(await monitor(sidecar, "gatewayz?accs=1&subs=1")).includes("public.last");
    await until("the PINGs are read", isRead, WAIT_MILLIS);
    expect(peakMebibytes(sidecar) - before).toBeLessThan(GROWTH_MEBIBYTES_MAX / 2);
  });

  test("holds against a flood of the largest messages, while the region reads none of ours", async () => {
    const { sidecar, port, outbound } = await start({ allow: ["in", "out"] });
    const client = await world.client("hub");
    let received = 0;
    client.subscribe("in", { callback: () => void received++ });
    await receivesInterest(await dialAsGateway(port, US), "$G", "in");
    outbound.send(wholeInterest("us", "$G", ["out"]));
    const isForwarded = (): boolean => outbound.text.includes("RMSG $G out");
    await until("our messages reach the region", () => client.publish("out") ?? isForwarded(), WAIT_MILLIS);
    outbound.pause();
    const before = peakMebibytes(sidecar);
    const frames = framesOf(Buffer.concat(Array(10).fill(messageOf("$G in", 2 * MIB))));
    for (let i = 0; i < 4; i++) await dialResumable(port, frames);
    for (let i = 0; i < 300; i++) {
      client.publish("out", Buffer.alloc(MIB / 2), { reply: "_INBOX.1" });
      await client.flush();
    }
    await until("the region's messages arrive", () => received === 40, WAIT_MILLIS);
    await eventually(async () => expect(await problemsOf(sidecar)).toContain('"losses"'), WAIT_MILLIS);
    expect(peakMebibytes(sidecar) - before).toBeLessThan(GROWTH_MEBIBYTES_MAX);
  });

  test.each([
    ["many large messages at once wait for each other", { allow: ["large"] }, 12, 4, 2 * MIB],
    ["a message of 64 MiB passes within the defaults", {}, 1, 0, 64 * MIB],
  ])("loses nothing: %s", async (_, entry, plain, compressed, bytes) => {
    const { port } = await start(entry);
    const sizes: number[] = [];
    const client = await world.client("hub");
    client.subscribe("large", { callback: (_error, { data }) => void sizes.push(data.length) });
    const links = await Promise.all(Array.from({ length: plain }, () => dialAsGateway(port, US)));
    for (const link of links) await receivesInterest(link, "$G", "large");
    const message = messageOf("$G large", bytes);
    const frames = framesOf(message);
    for (const link of links) link.send(message);
    for (let i = 0; i < compressed; i++) await dialResumable(port, frames);
    await until("all messages arrive", () => sizes.length === plain + compressed, WAIT_MILLIS);
    expect(new Set(sizes)).toEqual(new Set([bytes]));
  });

  test("keeps 6 MB of long subjects from growing the nats-server, and lets usual ones pass", async () => {
    const { hub, sidecar, outbound } = await start({ allow: ["public.>"] });
    const before = peakMebibytes(hub);
    const long = Array.from({ length: 3_000 }, (_, i) => `public.${i}${".a".repeat(1_000)}`);
    outbound.send(wholeInterest("us", "$G", [...long, "public.usual"]));
    const client = await world.client("hub");
    const arrives = () => {
      client.publish("public.usual");
      return outbound.frames.some(({ verb }) => verb === "RMSG");
    };
    await until("a message on the last subject crosses", arrives, WAIT_MILLIS);
    expect(peakMebibytes(hub) - before).toBeLessThan(128);
    await eventually(async () =>
      expect(await problemsOf(sidecar)).toMatch(
        /has reached gateway.budget.interest: \d+ subscriptions to long/,
      ),
    );
  });

  test("holds against invented accounts, and monitoring goes on", async () => {
    const { sidecar, outbound } = await start({});
    const before = peakMebibytes(sidecar);
    outbound.send(Array.from({ length: 400_000 }, (_, i) => `RS+ X${i} y\r\n`).join(""));
    await settled(outbound);
    expect((await fetch(`http://${at(sidecar.ports.monitor)}/metrics`)).status).toBe(200);
    await eventually(async () =>
      expect(await problemsOf(sidecar)).toContain("lines for unknown accounts were refused"),
    );
    expect(peakMebibytes(sidecar) - before).toBeLessThan(GROWTH_MEBIBYTES_MAX);
  });
});
