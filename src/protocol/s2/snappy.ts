// Loads the native Snappy module, which compresses our S2 blocks. A Snappy block is a valid S2 block that has
// no repeats and looks back at most 64 KiB. Source: leafnode.md §9.5.

/** Returns one Snappy block in a new buffer of its own. Free it with freeBytes(), or each call takes new
 *  memory until the garbage collector runs. */
type Compress = (plain: Uint8Array) => Uint8Array;

/** Returns the compressor, or the error from loading it. Loading can fail because a compiled executable must
 *  first write the native module to the temporary folder. */
export function snappy(): Compress | Error {
  try {
    const { compressSync } = require("@napi-rs/snappy") as { compressSync?: Compress };
    // In an executable only the first attempt throws. Later ones get an empty module.
    return compressSync ?? new Error("the module did not load");
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}
