// A connection of the load. It only searches what it receives, so that a thousand of them cost little.

import { randomBytes } from "node:crypto";
import { constants, deflateRawSync } from "node:zlib";
import { Frame, openFrame } from "../../src/net/resumable/frame.ts";
import { until } from "../lib/process.ts";
import { encoderOf } from "../lib/s2-encode.ts";
import type { Ports } from "../lib/systems.ts";
import { dialWire, type WireEnd } from "../lib/wire-end.ts";

export const LOGIN = { user: "load", pass: "bench" };
/** Longer than the round trip from which resumable links compress. */
const DISTANCE_MILLIS = 20;
const WAIT_MILLIS = 30_000;
/** A peer keeps this many of the last bytes that it received. */
const TAIL_BYTES = 2_048;

const UPGRADE = [
  "GET / HTTP/1.1",
  "Host: bench",
  "Upgrade: websocket",
  "Connection: Upgrade",
  "Sec-WebSocket-Key: qNrNZDoJNiJ9xdIS0AXrJA==",
  "Sec-WebSocket-Version: 13",
  "Sec-WebSocket-Extensions: permessage-deflate",
  "\r\n",
].join("\r\n");

export class Peer {
  receivedBytes = 0;
  tail = "";
  /** Turns lines into what the transport sends. */
  encode = (lines: Uint8Array): Uint8Array => lines;

  constructor(readonly end: WireEnd) {
    end.receive = (chunk) => {
      this.receivedBytes += chunk.length;
      const last = Buffer.from(chunk.subarray(-TAIL_BYTES)).toString("latin1");
      this.tail = this.tail.slice(-TAIL_BYTES) + last;
    };
  }

  send(lines: string): void {
    this.end.send(this.encode(Buffer.from(lines, "latin1")));
  }

  /** Sends encoded bytes and a PING, and waits for the PONG. */
  sync(encoded?: Uint8Array): Promise<void> {
    this.tail = "";
    if (encoded !== undefined) this.end.send(encoded);
    this.send("PING\r\n");
    return this.hears("PONG\r\n");
  }

  hears(text: string): Promise<void> {
    return this.#until(text.trim(), () => this.tail.includes(text));
  }

  /** Waits until this many bytes have arrived since the connection began. */
  receives(bytes: number): Promise<void> {
    return this.#until(`${bytes} bytes`, () => this.receivedBytes >= bytes);
  }

  #until(what: string, holds: () => boolean): Promise<void> {
    const check = (): boolean => {
      if (holds()) return true;
      if (this.end.closed !== null) throw new Error(`waiting for ${what}: ${this.end.closed}`);
      return false;
    };
    return until(what, check, WAIT_MILLIS);
  }
}

/** Opens connections to one server. Those that take `lines` send them after the login. */
export class Peers {
  readonly #all: Peer[] = [];
  #leafs = 0;

  constructor(readonly ports: Ports & { readonly webSocket: number }) {}

  async dial(port: number, isTls = false): Promise<Peer> {
    const made = Promise.withResolvers<Peer>();
    await dialWire(port, { isTls, onEnd: (end) => made.resolve(new Peer(end)) });
    this.#all.push(await made.promise);
    return made.promise;
  }

  /** A connection that has received INFO. */
  async greeted(port = this.ports.client, isTls = false): Promise<Peer> {
    const peer = await this.dial(port, isTls);
    await peer.hears("\r\n");
    return peer;
  }

  async client(lines = ""): Promise<Peer> {
    return loggedIn(await this.greeted(), LOGIN, lines);
  }

  /** A client with permessage-deflate. */
  async webSocket(lines = ""): Promise<Peer> {
    const peer = await this.dial(this.ports.webSocket);
    peer.send(UPGRADE);
    // The frame with INFO. Sent together with it, the PONG would be compressed.
    await peer.hears("\r\n\r\n\xc2");
    peer.encode = deflatedFrame;
    return loggedIn(peer, LOGIN, lines);
  }

  async leaf(lines = ""): Promise<Peer> {
    const peer = await this.greeted(this.ports.leaf);
    peer.send(connectLine(this.#leafLogin()) + lines);
    await peer.hears("LS+ ");
    return peer;
  }

  async s2Leaf(lines = ""): Promise<Peer> {
    const peer = await this.greeted(this.ports.leaf);
    peer.send('INFO {"compression":"s2_best"}\r\n');
    await peer.hears("S2sTwO");
    peer.encode = encoderOf("s2_fast");
    const before = peer.receivedBytes;
    peer.send(connectLine(this.#leafLogin()) + lines);
    await peer.receives(before + 1);
    await peer.sync();
    return peer;
  }

  /** A distant leaf node that is an Isthmus server. Resolves with the first part of the resumable link. */
  async resumable(lines = ""): Promise<Peer> {
    const peer = await this.greeted(this.ports.leaf);
    await Bun.sleep(DISTANCE_MILLIS);
    const before = peer.receivedBytes;
    const connect = Buffer.from(connectLine({ ...this.#leafLogin(), isthmus_resumable: 1 }));
    const open = openFrame({ id: randomBytes(16).toHex(), exists: false, received: 0 });
    peer.end.send(Buffer.concat([connect, open]));
    peer.encode = (part) => chunkFrame(Frame.Plain, part);
    await peer.receives(before + 100);
    if (lines !== "") await peer.sync(peer.encode(Buffer.from(lines)));
    return peer;
  }

  #leafLogin(): object {
    const name = `leaf-${++this.#leafs}`;
    return { ...LOGIN, name, server_id: name, version: "2.15.2", headers: true, protocol: 1 };
  }

  close(): void {
    for (const { end } of this.#all.splice(0)) end.end();
  }
}

export function connectLine(fields: object): string {
  return `CONNECT ${JSON.stringify({ verbose: false, headers: true, ...fields })}\r\n`;
}

export async function loggedIn(peer: Peer, login: object, lines = ""): Promise<Peer> {
  await peer.sync(peer.encode(Buffer.from(connectLine(login) + lines)));
  return peer;
}

function chunkFrame(frame: number, part: Uint8Array): Uint8Array {
  return Buffer.concat([Uint8Array.of(frame, part.length >> 8, part.length), part]);
}

/** With a mask of zeros, which changes nothing. */
function deflatedFrame(message: Uint8Array): Uint8Array {
  const payload = deflateRawSync(message, { finishFlush: constants.Z_SYNC_FLUSH }).subarray(0, -4);
  const head = Buffer.alloc(14);
  head.set([0xc2, 0xff]);
  head.writeUInt32BE(payload.length, 6);
  return Buffer.concat([head, payload]);
}
