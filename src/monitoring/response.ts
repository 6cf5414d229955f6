// Builds monitoring's HTTP responses. A long body is sent in chunks, as fast as the client reads it, and the
// memory held for slow clients is limited.

import { SERVER_HEADER } from "../lib/version.ts";

const COMMON = {
  "Access-Control-Allow-Origin": "*",
  "X-Content-Type-Options": "nosniff",
  Server: SERVER_HEADER,
};

export function response(
  status: number,
  body: string | Uint8Array<ArrayBuffer> | ReadableStream<Uint8Array>,
  type: string,
  headers: Record<string, string> = {},
): Response {
  return new Response(body, { status, headers: { ...COMMON, "Content-Type": type, ...headers } });
}

/** An error response. It closes the connection, so that further pipelined requests are not read. */
export function errorResponse(status: number, body: string, headers: Record<string, string> = {}): Response {
  return response(status, body, "text/plain; charset=utf-8", { Connection: "close", ...headers });
}

/** Maximum number of unsent bytes for all clients together: enough for two responses of the maximum size. */
const UNSENT_BYTES_MAX = 192 * 1_048_576;

/** The chunk size. A body up to this size is passed to Bun in one piece. */
const CHUNK_BYTES = 262_144;

export class LongBodies {
  #bytes = 0;

  /**
   * Returns the response body, as a stream if it is long; null if too many unsent bytes are buffered already.
   */
  body(bytes: Uint8Array<ArrayBuffer>): Uint8Array<ArrayBuffer> | ReadableStream<Uint8Array> | null {
    const { length } = bytes;
    if (length <= CHUNK_BYTES) return bytes;
    if (this.#bytes + length > UNSENT_BYTES_MAX) return null;
    this.#bytes += length;
    let at = 0;
    const pull = (to: ReadableStreamDefaultController<Uint8Array>): void => {
      to.enqueue(bytes.subarray(at, at + CHUNK_BYTES));
      at += CHUNK_BYTES;
      if (at < length) return;
      this.#bytes -= length;
      to.close();
    };
    /** Called if the connection closes before the whole body is sent. */
    const cancel = (): void => {
      this.#bytes -= length;
    };
    return new ReadableStream({ pull, cancel }, { highWaterMark: 0 });
  }
}
