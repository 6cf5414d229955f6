// Checks a version of Bun that is newer than the tested one, before a server starts on it.
//
// Isthmus relies on behavior that Bun does not document. Most changes to that behavior would cause an obvious
// error. This file probes the few that could instead corrupt messages or weaken TLS without any sign.
// test/connection/net/runtime*.test.ts covers the rest.

import type { Socket, SocketHandler, TLSOptions } from "bun";
import { issue, newKey } from "../connection/tls/issue.ts";
import { freeBytes } from "../lib/bytes.ts";
import type { Millis } from "../lib/clock.ts";
import { BUN_VERSION, USE_TESTED_BUN } from "../lib/version.ts";
import { ZstdDecoder, ZstdEncoder } from "../wan/compression/zstd.ts";

const HOST = "127.0.0.1";

/** A probe takes milliseconds, so this limit only ends one that waits for an event that never comes. */
const PROBE_MILLIS: Millis = 20_000;

/** More than Linux buffers for a loopback connection by default, so that some writes are partial. */
const TRANSFER_BYTES = 8 * 1024 * 1024;

/** Each probe returns whether Bun behaves as expected. It adds its sockets to `opened`, which closes them. */
type Probe = (opened: DisposableStack) => boolean | Promise<boolean>;

const PROBES: Readonly<Record<string, Probe>> = {
  "partial socket writes and the ownership of read buffers": socketsKeepBytes,
  "the synchronous interface of zlib streams": compressionKeepsBytes,
  "the TLS options for versions, ciphers, curves and client certificates": tlsOptionsApply,
};

/** Runs the probes over loopback connections. Rejects with an Error that names the behavior that differs. */
export async function checkRuntime(): Promise<void> {
  for (const [behavior, probe] of Object.entries(PROBES)) {
    using opened = new DisposableStack();
    const timeout = Promise.withResolvers<never>();
    const timer = setTimeout(() => timeout.reject(new Error("timeout")), PROBE_MILLIS);
    opened.defer(() => clearTimeout(timer));
    let cause = "";
    try {
      if (await Promise.race([probe(opened), timeout.promise])) continue;
    } catch (error) {
      cause = ` (${(error as Error).message})`;
    }
    throw new Error(
      `Bun ${Bun.version} does not behave like Bun ${BUN_VERSION} in a check of ${behavior}${cause}; ` +
        USE_TESTED_BUN,
    );
  }
}

/** Returns bytes that repeat with a prime period, so that a lost or repeated block changes them. */
function patternOf(length: number): Buffer {
  const period = Uint8Array.from({ length: 251 }, (_, i) => i);
  return Buffer.alloc(length, period);
}

/** Listens on a free loopback port, and connects to it. */
async function connectPair(
  opened: DisposableStack,
  server: SocketHandler,
  client: SocketHandler,
  tls: TLSOptions | false = false,
): Promise<void> {
  const listener = Bun.listen({ hostname: HOST, port: 0, socket: server });
  opened.defer(() => listener.stop(true));
  const socket = await Bun.connect({ hostname: HOST, port: listener.port, socket: client, tls });
  opened.defer(() => socket.terminate());
}

/** A write must send exactly the bytes that it reports. Each read must have a buffer of its own, because the
 *  socket handlers free that buffer. */
async function socketsKeepBytes(opened: DisposableStack): Promise<boolean> {
  const bytes = patternOf(TRANSFER_BYTES);
  const outcome = Promise.withResolvers<boolean>();
  let [sentBytes, receivedBytes] = [0, 0];
  const send = (socket: Socket): void => {
    sentBytes += Math.max(0, socket.write(bytes, sentBytes, bytes.length - sentBytes));
    if (sentBytes === bytes.length) socket.end();
  };
  const receive = (_: Socket, chunk: Uint8Array): void => {
    const expected = bytes.subarray(receivedBytes, receivedBytes + chunk.length);
    if (chunk.length !== chunk.buffer.byteLength || !expected.equals(chunk)) outcome.resolve(false);
    else {
      receivedBytes += chunk.length;
      freeBytes(chunk);
    }
  };
  const close = (): void => outcome.resolve(receivedBytes === bytes.length);
  const error = (): void => outcome.resolve(false);
  await connectPair(opened, { open: send, drain: send, data() {}, error }, { data: receive, close, error });
  return outcome.promise;
}

/** The zstd codecs use private members of node:zlib. Inflating a WebSocket message uses the same ones. */
function compressionKeepsBytes(opened: DisposableStack): boolean {
  const [encoder, decoder] = [new ZstdEncoder(1), new ZstdDecoder(0)];
  for (const codec of [encoder, decoder]) opened.defer(() => codec.close());
  const out = new Uint8Array(4_096);
  return [1_000, 3_000].map(patternOf).every((chunk) => {
    const decoded = decoder.decode(encoder.encode(chunk), out);
    return decoded !== null && chunk.equals(decoded);
  });
}

/** A server must accept a matching client, and refuse each client that its options exclude. */
async function tlsOptionsApply(opened: DisposableStack): Promise<boolean> {
  const [key, otherKey] = [newKey(), newKey()];
  const files = { key, cert: issue(key, "leaf", ["localhost"]), ca: issue(key, "authority", ["localhost"]) };
  const accepts = (server: object, client: object): Promise<boolean> =>
    acceptsClient(opened, { ...files, ...server }, { ...files, serverName: "localhost", ...client });
  const verify = { requestCert: true, rejectUnauthorized: true };
  const tls12 = { maxVersion: "TLSv1.2" };
  const exclusions = [
    [verify, { key: otherKey, cert: issue(otherKey, "leaf", ["localhost"]) }],
    [{ minVersion: "TLSv1.3" }, tls12],
    [{ ciphers: "ECDHE-ECDSA-AES256-GCM-SHA384" }, { ...tls12, ciphers: "ECDHE-ECDSA-AES128-GCM-SHA256" }],
    [{ ecdhCurve: "P-384" }, { ecdhCurve: "X25519" }],
  ] as const;
  for (const [server, client] of exclusions)
    if (!(await accepts(server, {})) || (await accepts(server, client))) return false;
  return true;
}

/** Returns whether a handshake succeeds at a server that upgrades its socket, as Isthmus's listeners do. */
async function acceptsClient(
  opened: DisposableStack,
  server: TLSOptions,
  client: TLSOptions,
): Promise<boolean> {
  const outcome = Promise.withResolvers<boolean>();
  const ignore = { data() {}, error() {} };
  const secure: SocketHandler = {
    ...ignore,
    // Bun reports success even if the client's certificate does not verify.
    handshake: (socket, success) => outcome.resolve(success && (socket.authorized || !server.requestCert)),
    close: () => outcome.resolve(false),
  };
  const upgrade = { isServer: true, tls: server, data: undefined, socket: secure };
  await connectPair(opened, { ...ignore, open: (socket) => void socket.upgradeTLS(upgrade) }, ignore, client);
  return outcome.promise;
}
