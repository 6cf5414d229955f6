// The interface through which an output buffer uses an encoding such as S2.

export interface Encoder {
  /** Maximum bytes to encode in one step, during which all other connections wait. */
  readonly chunkBytes: number;
  /** Returns the maximum encoded size of `length` bytes. */
  maxBytes(length: number): number;
  /** Encodes buf[from, to) into target at `at`, where there is room for maxBytes, and returns the new end.
   *  The peer can decode the result without further bytes. */
  encode(buf: Uint8Array, from: number, to: number, target: Uint8Array, at: number): number;
}
