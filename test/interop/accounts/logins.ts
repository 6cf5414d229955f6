// Logs in as a client or leaf node, over TCP or WebSocket, and returns the server's responses.

import type { JsonObject } from "../../lab/member.ts";
import { DEADLINE_MILLIS } from "../../lab/wait.ts";
import type { Attempt } from "./login-configurations.ts";

export interface Answer {
  /** `in`, or the error that the server sent before it closed the connection. */
  readonly says: string;
  /** The last INFO before the answer. */
  readonly info: JsonObject;
  /** Sends these lines, and waits until the server has handled them. Returns all errors since the last call,
   *  and then `closed` if the connection has ended. */
  exchange(lines?: string): Promise<string[]>;
  close(): void;
}

interface Ports {
  readonly client: number;
  readonly leaf: number;
  readonly webSocket: number;
}

/** `name` is the connection's name in the monitoring. */
export async function login(ports: Ports, { way, connect, signer }: Attempt, name: string): Promise<Answer> {
  const isLeaf = way.startsWith("leaf");
  let send: (line: string) => void = () => {};
  let [unread, isGreeted, isClosed] = ["", false, false];
  let info: JsonObject = {};
  const heard: string[] = [];
  let answered = Promise.withResolvers<void>();
  const greet = (): void => {
    isGreeted = true;
    const { nonce = "" } = info as { nonce?: string };
    const sig = signer === undefined ? {} : { sig: base64Url(signer.sign(Buffer.from(nonce))) };
    const who = isLeaf ? { server_id: name.padEnd(56, "N"), cluster: name, version: "2.15.2" } : {};
    const more = { verbose: false, pedantic: false, headers: true, no_responders: true, protocol: 1 };
    send(
      `CONNECT ${JSON.stringify({ ...(isLeaf ? who : more), name, headers: true, ...connect, ...sig })}\r\nPING\r\n`,
    );
  };
  const hear = (chunk: string): void => {
    const lines = (unread + chunk).split("\r\n");
    unread = lines.pop()!;
    for (const line of lines) {
      if (line.startsWith("INFO ")) {
        info = JSON.parse(line.slice("INFO ".length)) as JsonObject;
        if (!isGreeted) greet();
      } else if (line.startsWith("-ERR")) heard.push(/^-ERR '(.*)'$/.exec(line)?.[1] ?? line);
      else if (line === "PING") send("PONG\r\n");
      else if (line === "PONG") answered.resolve();
    }
  };
  const gone = (): void => {
    if (!isClosed) heard.push(isGreeted ? "closed" : "closed before INFO");
    isClosed = true;
    answered.resolve();
  };
  const untilAnswered = async (): Promise<string[]> => {
    const timer = setTimeout(() => {
      heard.push("silence");
      answered.resolve();
    }, DEADLINE_MILLIS);
    if (!isClosed) await answered.promise;
    clearTimeout(timer);
    answered = Promise.withResolvers();
    return heard.splice(0);
  };
  const close = await (way.includes("websocket")
    ? overWebSocket(
        `ws://127.0.0.1:${ports.webSocket}${isLeaf ? "/leafnode" : ""}`,
        hear,
        gone,
        (to) => (send = to),
      )
    : overTcp(isLeaf ? ports.leaf : ports.client, hear, gone, (to) => (send = to)));
  const [says = "in"] = await untilAnswered();
  const exchange = (lines = ""): Promise<string[]> => {
    if (!isClosed) send(`${lines}PING\r\n`);
    return untilAnswered();
  };
  return { says, info, exchange, close };
}

type Open = (send: (line: string) => void) => void;

async function overTcp(port: number, hear: (text: string) => void, gone: () => void, open: Open) {
  const socket = await Bun.connect({
    hostname: "127.0.0.1",
    port,
    socket: {
      open: (socket) => open((line) => void socket.write(line)),
      data: (_, chunk) => hear(chunk.toString("latin1")),
      close: gone,
      error: gone,
    },
  });
  return () => void socket.end();
}

async function overWebSocket(url: string, hear: (text: string) => void, gone: () => void, open: Open) {
  const socket = new WebSocket(url);
  socket.binaryType = "arraybuffer";
  socket.onopen = () => open((line) => socket.send(Buffer.from(line)));
  socket.onmessage = ({ data }) => hear(Buffer.from(data as ArrayBuffer).toString("latin1"));
  socket.onclose = gone;
  socket.onerror = gone;
  return () => socket.close();
}

function base64Url(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("base64url");
}

interface Listed {
  readonly name: string;
  readonly account?: string;
  readonly authorized_user?: string;
}

/** Account and user of each open connection, by its name; for a leaf node only the account. */
export async function whoIsIn(monitor: number): Promise<Map<string, string>> {
  const ask = async (path: string) => (await fetch(`http://127.0.0.1:${monitor}/${path}`)).json();
  const { connections = [] } = (await ask("connz?auth=1&limit=1000")) as { connections?: Listed[] };
  const { leafs = [] } = (await ask("leafz")) as { leafs?: Listed[] };
  return new Map([
    ...connections.map(({ name, account = "$G", authorized_user: user = "" }) => {
      // nats-server creates a user name for connections without credentials, and shows this text for a token.
      const isNobody = user === "" || /^nats-\w{8}$|^\[REDACTED\]$/.test(user);
      return [name, `in ${account}${isNobody ? "" : ` as ${user}`}`] as const;
    }),
    ...leafs.map(({ name, account }) => [name, `in ${account}`] as const),
  ]);
}
