// Types for the synchronous interface of Bun's zlib streams, which Bun's own type declarations omit.

interface ZlibHandle {
  writeSync(
    flush: number,
    input: Uint8Array,
    from: number,
    length: number,
    out: Uint8Array,
    outFrom: number,
    outLength: number,
  ): void;
  onerror: (message: string) => void;
}

export interface ZlibCodec {
  readonly _handle: ZlibHandle;
  /** Bytes of room left in the output, and bytes of the input that were not read. */
  readonly _writeState: Uint32Array;
  close(): void;
}
