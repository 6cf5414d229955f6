// An HTTP client for admin sockets and monitoring ports. Commands often run as root, while the responding
// server runs as an unprivileged user and may be compromised. So a response must not be able to redirect the
// client, or make it use unlimited memory or time.

import { closeSync, constants, fstatSync, openSync } from "node:fs";

/** The maximum size of a response body, or of one line of a streamed body, in bytes. */
export const RESPONSE_BYTES_MAX = 32 * 1024 * 1024;

/** Limits for a JSON document. Limiting its size is not enough: `{},` takes dozens of bytes once it is
 *  parsed, and each level of nesting indents every line that is printed. */
const JSON_VALUES_MAX = 1_000_000;
const JSON_DEPTH_MAX = 32;

/** This flag opens a reference to a file without access to its content, so it also works for a socket.
 *  Source: Linux's open(2). */
const O_PATH = 0o10_000_000;

export interface HttpRequest extends Pick<BunFetchRequestInit, "method" | "body" | "tls"> {
  /** Time limit for the whole response, including its body. */
  readonly timeoutMillis: number;
  /** The path of a Unix socket, which is used instead of the URL's host. */
  readonly unix?: string | undefined;
}

/**
 * Sends one request, and returns the response once its headers have arrived. Read the body with `readText` or
 * `readLines`. Throws if the server cannot be reached in time, if the socket is a symbolic link, or if the
 * response is a redirect or compressed.
 */
export async function sendRequest(url: string, request: HttpRequest): Promise<Response> {
  const { timeoutMillis, unix, ...init } = request;
  using stack = new DisposableStack();
  const response = await fetch(url, {
    ...init,
    ...(unix === undefined ? {} : { unix: pinnedSocket(unix, stack) }),
    headers: { "Accept-Encoding": "identity" },
    signal: AbortSignal.timeout(timeoutMillis),
    redirect: "manual",
    decompress: false,
    keepalive: false,
    // Bun would send even a request for this machine to HTTP_PROXY.
    proxy: false,
  });
  const isRedirect = response.status >= 300 && response.status < 400;
  if (!isRedirect && (response.headers.get("content-encoding") ?? "identity") === "identity") return response;
  await response.body?.cancel();
  throw new Error(`the response is ${isRedirect ? "a redirect" : "compressed"}, which is not accepted`);
}

/** Returns the whole body. Throws if it is too large, or does not arrive in time. */
export async function readText({ body }: Response): Promise<string> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of body ?? []) {
    bytes += chunk.length;
    checkSize(bytes);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

/** Yields each complete line of a streamed body. Throws if a line is too large, or the time is up. */
export async function* readLines({ body }: Response): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  let unfinished = "";
  for await (const chunk of body ?? []) {
    const lines = decoder.decode(chunk, { stream: true }).split("\n");
    lines[0] = unfinished + lines[0];
    unfinished = lines.pop()!;
    checkSize(unfinished.length);
    yield* lines;
  }
}

/** Like JSON.parse(), but also throws if the document has too many values, or is nested too deeply. */
export function parseJson(text: string): unknown {
  let [values, depth, isInString] = [0, 0, false];
  for (let at = 0; at < text.length; at++) {
    const character = text[at];
    if (character === '"') isInString = !isInString;
    else if (character === "\\") at++;
    else if (isInString) continue;
    else if (character === ",") values++;
    else if (character === "]" || character === "}") depth--;
    else if (character === "[" || character === "{") [values, depth] = [values + 1, depth + 1];
    if (values > JSON_VALUES_MAX) throw new Error("the response has too many values");
    if (depth > JSON_DEPTH_MAX) throw new Error("the response is nested too deeply");
  }
  return JSON.parse(text);
}

function checkSize(bytes: number): void {
  if (bytes > RESPONSE_BYTES_MAX)
    throw new Error(`the response is larger than ${RESPONSE_BYTES_MAX >> 20} MiB`);
}

/** Returns a path that refers to this same socket until `stack` is disposed of. The server's user owns the
 *  socket's folder, and could at any moment replace the socket with a symbolic link to a socket that only
 *  root may open. Only Linux offers such a path; elsewhere `path` is returned unchanged. */
function pinnedSocket(path: string, stack: DisposableStack): string {
  if (process.platform !== "linux") return path;
  const descriptor = stack.adopt(openSync(path, O_PATH | constants.O_NOFOLLOW), closeSync);
  if (fstatSync(descriptor).isSymbolicLink()) throw new Error("it is a symbolic link, which is not followed");
  return `/proc/self/fd/${descriptor}`;
}
