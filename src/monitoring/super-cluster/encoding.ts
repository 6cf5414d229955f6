// A response on the wire: JSON in one zstd frame. A few bytes can unpack to megabytes that take long to
// parse, so all responses of a region to one request share an allowance.

import { zstdCompressSync, zstdDecompressSync } from "node:zlib";
import { REGION_URL_MAX } from "../../lib/limits.ts";
import { listOf } from "../../protocol/report-fields.ts";
import { nameOf } from "./ledgers.ts";

/** The size of a response, after and before compression. */
export const ENCODED_BYTES_MAX = 256 * 1024;
const DECODED_BYTES_MAX = 1024 * 1024;

/** The allowance of another region, before compression. */
export const REGION_BYTES_MAX = 4 * 1024 * 1024;

/** A nats-server without a tunnel. `routed`: the gateway addresses of the servers to which it has routes. */
export interface PlainServer {
  readonly name: string;
  readonly version: string;
  readonly address: string;
  readonly routed: readonly string[];
}

/** `isSilent`: nothing came in time, as opposed to a refusal. */
export type PeerResult<Response> =
  | { readonly response: Response }
  | { readonly plain: PlainServer }
  | { readonly failure: string; readonly isSilent: boolean };

export function encodedResponse(response: object): Uint8Array {
  const bytes = zstdCompressSync(JSON.stringify(response));
  return bytes.length <= ENCODED_BYTES_MAX ? bytes : encodedResponse({ error: "the response is too large" });
}

export class ResponseDecoder {
  constructor(private bytesLeft: number) {}

  /** Never fails. A tunnel sends `error` if it cannot respond now, and a relay `plain` for a nats-server. */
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
