// A NATS client that does no more than the load needs. A client library costs more for a message than the
// servers that are measured, and would take their cores.

import type { Socket, SocketHandler } from "bun";
import { PASSWORD } from "./regions.ts";

/** `bytes[from, to)` are headers and payload, valid only during the call. `reply` is "" if there is none. */
export type Handler = (subject: string, reply: string, bytes: Buffer, from: number, to: number) => void;

const HOST = "127.0.0.1";
const LF = 0x0a;
const CRLF_BYTES = 2;

export class Connection {
  /** Why the connection is of no more use; undefined while it works. */
  failure: string | undefined;
  #socket!: Socket;
  readonly #handlers = new Map<string, Handler>();
  #nextSid = 1;
  readonly #pings: (() => void)[] = [];
  #egress = Buffer.allocUnsafe(1 << 14);
  #egressFrom = 0;
  #egressTo = 0;
  /** The start of a message whose rest has not arrived. */
  #ingress = Buffer.allocUnsafe(0);
  #ingressBytes = 0;

  /** `afterRead` is called when the handlers have seen all messages of one read; by default, the connection
   *  is flushed then. With `caFile`, the connection has TLS. */
  static async open(
    port: number,
    user: string,
    afterRead?: () => void,
    caFile?: string,
  ): Promise<Connection> {
    const connection = new Connection();
    const handlers: SocketHandler<undefined> = {
      data(_, chunk) {
        connection.#read(chunk);
        if (afterRead === undefined) connection.flush();
        else afterRead();
      },
      drain: () => connection.flush(),
      close() {
        connection.failure ??= `the cluster closed the connection of ${user}`;
      },
    };
    connection.#socket = await (caFile === undefined
      ? Bun.connect({ hostname: HOST, port, socket: handlers })
      : dialTls(port, caFile, handlers));
    connection.#socket.setNoDelay(true);
    const login = { user, pass: PASSWORD, verbose: false, headers: true, protocol: 1 };
    connection.write(`CONNECT ${JSON.stringify(login)}\r\n`);
    return connection;
  }

  /** Resolves when the server has processed everything that was written so far. */
  ping(): Promise<void> {
    this.write("PING\r\n");
    this.flush();
    return new Promise((resolve) => this.#pings.push(resolve));
  }

  close(): void {
    this.#socket.end();
  }

  /** `subject` may be followed by a space and a queue group. Returns the sid. */
  subscribe(subject: string, handler: Handler): string {
    const sid = `${this.#nextSid++}`;
    this.#handlers.set(sid, handler);
    this.write(`SUB ${subject} ${sid}\r\n`);
    return sid;
  }

  unsubscribe(sid: string): void {
    if (this.#handlers.delete(sid)) this.write(`UNSUB ${sid}\r\n`);
  }

  /** Buffers `text`, and `bytes` after it, until `flush`. */
  write(text: string, bytes?: Buffer): void {
    this.#reserve(text.length + (bytes?.length ?? 0));
    this.#egressTo += this.#egress.write(text, this.#egressTo, "latin1");
    if (bytes === undefined) return;
    this.#egress.set(bytes, this.#egressTo);
    this.#egressTo += bytes.length;
  }

  flush(): void {
    if (this.#egressFrom === this.#egressTo) return;
    const written = this.#socket.write(this.#egress, this.#egressFrom, this.#egressTo - this.#egressFrom);
    this.#egressFrom += Math.max(0, written);
    if (this.#egressFrom === this.#egressTo) this.#egressFrom = this.#egressTo = 0;
  }

  #reserve(bytes: number): void {
    if (this.#egressTo + bytes <= this.#egress.length) return;
    const pending = this.#egress.subarray(this.#egressFrom, this.#egressTo);
    const needed = 2 * (pending.length + bytes);
    if (needed > this.#egress.length) this.#egress = Buffer.allocUnsafe(needed);
    this.#egress.set(pending);
    [this.#egressFrom, this.#egressTo] = [0, pending.length];
  }

  #read(chunk: Buffer): void {
    let bytes = chunk;
    const needed = this.#ingressBytes + chunk.length;
    if (needed > this.#ingress.length) this.#ingress = Buffer.concat([this.#ingress], 2 * needed);
    if (this.#ingressBytes > 0) {
      this.#ingress.set(chunk, this.#ingressBytes);
      bytes = this.#ingress.subarray(0, needed);
    }
    const parsedBytes = this.#parse(bytes);
    this.#ingress.set(bytes.subarray(parsedBytes));
    this.#ingressBytes = bytes.length - parsedBytes;
  }

  /** Returns the number of bytes in complete operations. */
  #parse(bytes: Buffer): number {
    for (let at = 0; ;) {
      const from = bytes.indexOf(LF, at) + 1;
      if (from === 0) return at;
      const words = bytes.toString("latin1", at, from - CRLF_BYTES).split(" ");
      const verb = words[0];
      if (verb === "HMSG" || verb === "MSG") {
        const to = from + Number(words[words.length - 1]);
        if (to + CRLF_BYTES > bytes.length) return at;
        const reply = words.length === (verb === "MSG" ? 5 : 6) ? words[3]! : "";
        this.#handlers.get(words[2]!)?.(words[1]!, reply, bytes, from, to);
        at = to + CRLF_BYTES;
        continue;
      }
      if (verb === "PING") this.write("PONG\r\n");
      if (verb === "PONG") this.#pings.shift()?.();
      if (verb === "-ERR") this.failure ??= `the cluster says ${words.join(" ")}`;
      at = from;
    }
  }
}

/** Starts TLS after the server's INFO, and resolves after the handshake. */
function dialTls(port: number, caFile: string, handlers: SocketHandler<undefined>): Promise<Socket> {
  return new Promise((resolve, reject) => {
    let isUpgraded = false;
    const handshake: SocketHandler<undefined>["handshake"] = (socket, isDone, error) =>
      isDone ? resolve(socket) : reject(error);
    const data = (plain: Socket, chunk: Buffer): void => {
      if (isUpgraded || chunk.at(-1) !== LF) return;
      isUpgraded = true;
      const tls = { ca: Bun.file(caFile), serverName: "localhost" };
      plain.upgradeTLS({ tls, socket: { ...handlers, handshake } });
    };
    const close = (): void =>
      reject(new Error(`port ${port} closed the connection before the TLS handshake`));
    Bun.connect({ hostname: HOST, port, socket: { data, close } }).catch(reject);
  });
}
