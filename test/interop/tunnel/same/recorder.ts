// A TLS proxy between a nats-server and a tunnel that keeps every byte of both directions in clear.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect, createServer, type Server, type TLSSocket } from "node:tls";
import type { Way } from "../../../lab/faults/link-tap.ts";
import type { JsonObject } from "../../../lab/member.ts";

/** A recorder listens here, on the port of its target at 127.0.0.1. */
export const RECORDER_HOST = "127.0.0.3";

/** One direction of a connection. */
export class Recording {
  /** Each protocol line with its payload and line ends, a character for each byte. */
  readonly frames: string[] = [];
  isClosed = false;
  #rest = "";
  /** The length that `#rest` must reach before it has another frame. */
  #needed = 0;
  #holdsAt: RegExp | null = null;
  #held: Buffer[] | null = null;

  constructor(
    from: TLSSocket,
    private readonly to: TLSSocket,
  ) {
    from.on("data", (chunk: Buffer) => this.#arrived(chunk));
    from.on("close", () => {
      this.isClosed = true;
      to.end();
    });
    from.on("error", () => to.destroy());
  }

  /** Holds back the next frame that matches, and all behind it, until `release`. */
  holdAt(pattern: RegExp): void {
    this.#holdsAt = pattern;
  }

  release(): void {
    for (const bytes of this.#held ?? []) this.to.write(bytes);
    this.#holdsAt = this.#held = null;
  }

  #arrived(chunk: Buffer): void {
    const before = this.frames.length;
    this.#rest += chunk.toString("latin1");
    this.#cutFrames();
    const matching = this.frames.slice(before).findIndex((frame) => this.#holdsAt?.test(frame));
    if (this.#held !== null) this.#held.push(chunk);
    else if (matching < 0) this.to.write(chunk);
    else {
      const heldBytes = this.frames.slice(before + matching).join("").length + this.#rest.length;
      const at = Math.max(0, chunk.length - heldBytes);
      this.to.write(chunk.subarray(0, at));
      this.#held = [chunk.subarray(at)];
    }
  }

  #cutFrames(): void {
    while (this.#rest.length >= this.#needed) {
      const lineBytes = this.#rest.indexOf("\n") + 1;
      if (lineBytes === 0) return;
      const size = /^[RH]MSG .* (\d+)\r\n$/s.exec(this.#rest.slice(0, lineBytes))?.[1];
      this.#needed = lineBytes + (size === undefined ? 0 : Number(size) + 2);
      if (this.#rest.length < this.#needed) return;
      this.frames.push(this.#rest.slice(0, this.#needed));
      this.#rest = this.#rest.slice(this.#needed);
      this.#needed = 0;
    }
  }
}

export type RecordedConnection = Readonly<Record<Way, Recording>>;

export class Recorder {
  connections: RecordedConnection[] = [];
  readonly #sockets: TLSSocket[] = [];
  readonly #server: Server;

  /** `tls`: the block of a gateway, whose certificate it shows to both sides. */
  constructor(
    private readonly port: number,
    tls: JsonObject,
  ) {
    const [cert, key, ca] = ["cert_file", "key_file", "ca_file"].map((name) => readFileSync(`${tls[name]}`));
    this.#server = createServer({ cert, key, ca, requestCert: true }, (near) => {
      const far = connect({ host: "127.0.0.1", port, cert, key, ca });
      this.#sockets.push(near.setNoDelay(), far.setNoDelay());
      this.connections.push({ forth: new Recording(near, far), back: new Recording(far, near) });
    });
  }

  async listen(): Promise<void> {
    await once(this.#server.listen(this.port, RECORDER_HOST), "listening");
  }

  forgetClosed(): void {
    this.connections = this.connections.filter(({ forth, back }) => !forth.isClosed && !back.isClosed);
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}
