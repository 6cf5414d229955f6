// Handshakes of the load as a client, a spoke, and a dialing or accepting remote gateway, limited to what the
// load needs. Source: gateway.md §1.2–1.4, §3.5; leafnode.md §2, §9.2.

import { until } from "../../test/lab/wait.ts";
import { gatewayCommand, gatewayInfo, LOAD_GATEWAY } from "../lib/load-gateway.ts";
import { ACCOUNT, type Compression } from "./frames.ts";
import type { RawEnd } from "./raw-end.ts";
import { encoderOf } from "./s2-encode.ts";

/** Time limit for a handshake: nats-server may need a minute for interest in a million subjects. */
export const HANDSHAKE_MILLIS = 180_000;

/** Logs a client in; fails without an answer. */
export async function loginClient(end: RawEnd): Promise<void> {
  let greeted = false;
  end.onLine = (line) => {
    if (line.startsWith("INFO ")) greeted = true;
  };
  await held(end, "INFO to a client", () => greeted);
  end.send('CONNECT {"verbose":false,"pedantic":false,"headers":true,"name":"bench","lang":"bench"}\r\n');
  await answered(end);
}

/** Subscribes a client to each subject with its subscription id, and waits until the server has processed
 *  that. */
export async function subscribe(
  end: RawEnd,
  subjects: readonly [subject: string, sid: string][],
): Promise<void> {
  end.send(subjects.map(([subject, sid]) => `SUB ${subject} ${sid}\r\n`).join(""));
  await answered(end);
}

/** Logs in as a dialing remote gateway, and waits until the remote end has sent all of `interest`. */
export async function loginGateway(
  end: RawEnd,
  listenPort: number,
  interest: ReadonlySet<string>,
): Promise<void> {
  const received = new Set<string>();
  let hasInfo = false;
  end.onLine = (line) => {
    hasInfo ||= line.startsWith("INFO ");
    const [verb, account, ...args] = line.split(" ");
    if (verb === "RS+" && account === ACCOUNT) recordInterest(args, interest, received);
  };
  await held(end, "INFO to a gateway", () => hasInfo);
  const connect = {
    verbose: false,
    pedantic: false,
    tls_required: false,
    name: "BENCHLOAD",
    gateway: LOAD_GATEWAY,
  };
  end.send(`CONNECT ${JSON.stringify(connect)}\r\n${gatewayInfo(listenPort)}`);
  await held(end, "interest in every subject", () => received.size === interest.size);
}

/** Logs in as a spoke with a cluster of its own, and waits until the hub has sent all of `interest`. Both
 *  directions are compressed at `compression`; the hub must be configured with the same level. */
export async function loginLeaf(
  end: RawEnd,
  name: string,
  compression: Compression,
  interest: ReadonlySet<string>,
): Promise<void> {
  const received = new Set<string>();
  let info: Record<string, unknown> | undefined;
  let bound = false;
  end.onLine = (line) => {
    const [verb, ...args] = line.split(" ");
    if (verb === "INFO") {
      info = JSON.parse(line.slice("INFO ".length)) as Record<string, unknown>;
      bound ||= info["connect_info"] === true;
    }
    if (verb === "LS+") recordInterest(args, interest, received);
  };
  await held(end, "INFO to a leaf", () => info !== undefined);
  if (compression !== "off") {
    if (info?.["compression"] !== compression) {
      throw new Error(`its leaf listener announces compression ${info?.["compression"]}, not ${compression}`);
    }
    info = undefined;
    end.send(`INFO ${JSON.stringify({ compression })}\r\n`);
    end.compress(encoderOf(compression));
    await held(end, "compressed INFO to a leaf", () => info !== undefined);
  }
  const connect = {
    version: "2.15.2",
    server_id: name,
    name,
    cluster: name,
    headers: true,
    compress_mode: compression,
    remote_account: ACCOUNT,
    protocol: 1,
  };
  end.send(`CONNECT ${JSON.stringify(connect)}\r\n`);
  await held(end, "INFO that answers CONNECT", () => bound);
  await held(end, "interest in every subject", () => received.size === interest.size);
}

/** Sends the interest of a spoke to the hub, and resolves when the hub has processed it. */
export async function sendInterest(end: RawEnd, interest: readonly string[]): Promise<void> {
  end.send(interest.map((key) => `LS+ ${key}\r\n`).join(""));
  await answered(end);
}

/** Accepts a dialing gateway: sends INFO and the interest of the global account, and resolves when the remote
 *  end has processed it. */
export async function welcomeGateway(
  end: RawEnd,
  listenPort: number,
  interest: readonly string[],
): Promise<void> {
  let introduced = false;
  end.onLine = (line) => {
    if (line.startsWith("INFO ")) introduced = true;
  };
  end.send(gatewayInfo(listenPort));
  await held(end, "CONNECT and INFO of a gateway", () => introduced);
  const lines = interest.map((key) => `RS+ ${ACCOUNT} ${key}\r\n`).join("");
  end.send(gatewayCommand(2, ACCOUNT) + lines + gatewayCommand(3, ACCOUNT));
  await answered(end);
}

/** Sends PING and waits for PONG. The remote end reads in order, so it has then processed everything
 *  before. */
async function answered(end: RawEnd): Promise<void> {
  let pong = false;
  const before = end.onLine;
  end.onLine = (line) => {
    if (line === "PONG") pong = true;
    else before(line);
  };
  end.send("PING\r\n");
  await held(end, "PONG", () => pong);
  end.onLine = before;
}

/** Records the subject of a received interest line if it is expected. */
function recordInterest(
  [subject]: readonly string[],
  interest: ReadonlySet<string>,
  received: Set<string>,
): void {
  if (interest.has(subject!)) received.add(subject!);
}

async function held(end: RawEnd, what: string, holds: () => boolean): Promise<void> {
  await until(`${what} is there`, () => end.closed !== null || holds(), HANDSHAKE_MILLIS);
  if (end.closed !== null) throw new Error(`waiting for ${what}: ${end.closed}`);
}
