// Encodes and decodes the responses that tunnels send to each other, which are JSON in one zstd frame. A few
// bytes can expand to megabytes that are slow to parse, so all of a region's responses to one request share a
// size limit.

import { zstdCompressSync, zstdDecompressSync } from "node:zlib";
import { jsonOf } from "../../lib/json.ts";
import { REGION_URL_MAX } from "../../lib/limits.ts";
import { listOf } from "../../protocol/report-fields.ts";
import { nameOf } from "./ledgers.ts";

/** A response's maximum size, compressed and uncompressed. */
export const ENCODED_BYTES_MAX = 256 * 1024;
const DECODED_BYTES_MAX = 1024 * 1024;

/** The maximum uncompressed size of all responses from another region to one request. */
export const REGION_BYTES_MAX = 4 * 1024 * 1024;

/** A nats-server without a tunnel. `routed` has the gateway addresses of the servers to which it has
 *  routes. */
export interface PlainServer {
  readonly name: string;
  readonly version: string;
  readonly address: string;
  readonly routed: readonly string[];
}

/** The result of querying one address. `isSilent` is true for a timeout, and false for a refusal. */
export type PeerResult<Response> =
  | { readonly response: Response }
  | { readonly plain: PlainServer }
  | { readonly failure: string; readonly isSilent: boolean };

export function encodedResponse(response: object): Uint8Array {
  const bytes = zstdCompressSync(jsonOf(response));
  return bytes.length <= ENCODED_BYTES_MAX ? bytes : encodedResponse({ error: "the response is too large" });
}

export class ResponseDecoder {
  constructor(private bytesLeft: number) {}

  /** Never throws. A tunnel sends `error` if it cannot respond now, and a relaying tunnel sends `plain` if it
   *  found a nats-server at the address. */
  decode(outcome: PeerResult<Uint8Array>): PeerResult<unknown> {
    if (!("response" in outcome)) return outcome;
    const response = this.#parsed(outcome.response);
    if (response === undefined) return { failure: "its response cannot be read", isSilent: false };
    const { error, plain } = Object(response);
    if (error !== undefined) return { failure: `it answers: ${nameOf(error)}`, isSilent: false };
    if (plain === undefined) return { response };
    const { name, version, address, routed } = Object(plain);
    const names = { name: nameOf(name), version: nameOf(version), address: nameOf(address) };
    return { plain: { ...names, routed: listOf(routed).slice(0, REGION_URL_MAX).map(nameOf) } };
  }

  #parsed(bytes: Uint8Array): unknown {
    const maxOutputLength = Math.min(DECODED_BYTES_MAX, this.bytesLeft);
    if (maxOutputLength <= 0) return undefined;
    let usedBytes = maxOutputLength;
    try {
      const json = zstdDecompressSync(bytes, { maxOutputLength });
      usedBytes = json.length;
      return JSON.parse(json.toString());
    } catch {
      return undefined;
    } finally {
      this.bytesLeft -= usedBytes;
    }
  }
}
