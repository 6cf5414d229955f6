// A TLS client that connects to a listener correctly or with a chosen mistake.

import { readFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { connect as connectTls, type SecureVersion } from "node:tls";
import type { JsonObject } from "../member.ts";
import { within } from "../wait.ts";

export interface Call {
  readonly port: number;
  /** The server sends INFO in plain text before the TLS handshake. */
  readonly afterInfo: boolean;
  /** A tls block with the client certificate; null for no certificate. */
  readonly certificate: JsonObject | null;
  /** The latest TLS version that the client speaks; absent: all. */
  readonly maxVersion?: SecureVersion;
  /** What it sends after the TLS handshake, and the response that shows that it was accepted. */
  readonly request: string;
  readonly response: RegExp;
}

/** Whether the listener accepts the client. Otherwise waits until the listener closes the connection. */
export async function acceptsTls(call: Call, withinMillis = 10_000): Promise<boolean> {
  const socket = connect(call.port, "127.0.0.1");
  try {
    return await within("it is known who is let in", outcome(socket, call), withinMillis);
  } finally {
    socket.destroy();
  }
}

/** The same in plain text on a listener that requires TLS. */
export async function acceptsPlainText(
  { port, request, response }: Omit<Call, "certificate" | "afterInfo">,
  withinMillis = 10_000,
): Promise<boolean> {
  const socket = connect(port, "127.0.0.1");
  socket.on("connect", () => socket.write(request));
  try {
    return await within("it is known who is let in", responds(socket, response), withinMillis);
  } finally {
    socket.destroy();
  }
}

async function outcome(
  socket: Socket,
  { afterInfo, certificate, maxVersion, request, response }: Call,
): Promise<boolean> {
  if (afterInfo && !(await responds(socket, /INFO /))) return false;
  socket.removeAllListeners("data");
  const read = (file: string): string => readFileSync(String(certificate?.[file]), "utf8");
  const secure = connectTls({
    socket,
    rejectUnauthorized: false,
    ...(maxVersion === undefined ? {} : { maxVersion }),
    ...(certificate === null ? {} : { cert: read("cert_file"), key: read("key_file") }),
  });
  secure.on("secureConnect", () => secure.write(request));
  return await responds(secure, response);
}

/** Resolves to false if the connection closes first. */
function responds(socket: Socket, wanted: RegExp): Promise<boolean> {
  return new Promise((resolve) => {
    let text = "";
    socket.on("data", (chunk: Uint8Array) => {
      text += Buffer.from(chunk).toString("latin1");
      if (wanted.test(text)) resolve(true);
    });
    socket.on("error", () => resolve(false));
    socket.on("close", () => resolve(false));
    socket.on("end", () => resolve(false));
  });
}
