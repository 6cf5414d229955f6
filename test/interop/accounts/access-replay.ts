// Runs the steps of a scene against one server and records what each client receives after each step.

import type { Socket } from "bun";
import { FrameReader } from "../../lab/raw/gateway-frames.ts";
import type { Step } from "./access-scene.ts";

/** A client that can wait, without polling, until the server has processed what it sent. */
class Client {
  readonly #reader = new FrameReader();
  #socket: Socket<undefined> | null = null;
  #taken = 0;
  #answered: (() => void) | null = null;
  /** The reply subject of the latest message that had one. */
  lastReply = "";

  static async connect(port: number, user: string): Promise<Client> {
    const client = new Client();
    client.#socket = await Bun.connect({
      hostname: "127.0.0.1",
      port,
      socket: {
        data: (_, chunk) => client.#received(chunk),
        close: () => client.#answered?.(),
      },
    });
    const login = { user, pass: user, verbose: false, pedantic: false, headers: true, no_responders: true };
    await client.send(`CONNECT ${JSON.stringify(login)}\r\n`);
    client.received();
    return client;
  }

  async send(text: string): Promise<void> {
    const answered = new Promise<void>((resolve) => {
      this.#answered = resolve;
    });
    this.#socket?.write(`${text}PING\r\n`);
    await answered;
  }

  /** The frames received since the last call, sorted so that they don't depend on the server. */
  received(): string[] {
    const frames = this.#reader.frames.slice(this.#taken);
    this.#taken = this.#reader.frames.length;
    const lines: string[] = [];
    for (const { verb, args, line, payload } of frames) {
      if (["PING", "PONG", "INFO"].includes(verb)) continue;
      if (!verb.endsWith("MSG")) {
        lines.push(line);
        continue;
      }
      const reply = args.length > (verb === "HMSG" ? 4 : 3) ? args[2]! : "";
      if (reply !== "") this.lastReply = reply;
      lines.push(`${verb} ${args[0]} ${args[1]} ${reply} ${payload}`);
    }
    return lines.map(shown).sort();
  }

  close(): void {
    this.#socket?.end();
  }

  #received(chunk: Uint8Array): void {
    const from = this.#reader.frames.length;
    this.#reader.feed(chunk);
    for (const { verb } of this.#reader.frames.slice(from)) {
      if (verb === "PING") this.#socket?.write("PONG\r\n");
      if (verb === "PONG") this.#answered?.();
    }
  }
}

/** Removes values that differ from run to run: reply subjects of imported requests, and details of the
 *  requester such as its round-trip time. */
function shown(line: string): string {
  return line
    .replace(/_R_\.[\w.]+/g, "_R_")
    .replace(/Nats-Request-Info: *(\{.*?\})\r\n/g, (_, info: string) => {
      const { acc, user } = JSON.parse(info) as Record<string, string>;
      return `Nats-Request-Info of ${acc} ${user ?? ""}`;
    })
    .replaceAll("\r\n", "|");
}

/** What all clients received, as one text per step. */
export async function replay(port: number, steps: readonly Step[]): Promise<string[]> {
  const clients = new Map<string, Client>();
  for (const { user } of steps) if (!clients.has(user)) clients.set(user, await Client.connect(port, user));
  const results: string[] = [];
  for (const [at, { user, text }] of steps.entries()) {
    const client = clients.get(user)!;
    await client.send(lineOf(text, client.lastReply, at));
    await Promise.all([...clients.values()].map((each) => each.send("")));
    const received = [...clients].map(([name, each]) => ({ name, lines: each.received() }));
    results.push(
      received
        .filter(({ lines }) => lines.length > 0)
        .map(({ name, lines }) => `${name}: ${lines.join("\n    ")}`)
        .join("\n  "),
    );
  }
  for (const client of clients.values()) client.close();
  return results;
}

function lineOf(text: string, lastReply: string, at: number): string {
  const body = `${at}`;
  if (text === "ANSWER") return lastReply === "" ? "" : `PUB ${lastReply} ${body.length}\r\n${body}\r\n`;
  if (text.startsWith("PUB")) return `${text} ${body.length}\r\n${body}\r\n`;
  if (!text.startsWith("HPUB")) return `${text}\r\n`;
  const header = "NATS/1.0\r\nA: b\r\n\r\n";
  return `${text} ${header.length} ${header.length + body.length}\r\n${header}${body}\r\n`;
}
