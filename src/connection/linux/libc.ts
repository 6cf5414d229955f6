// Loads functions from the C library, on Linux only.

import { dlopen, type FFIFunction } from "bun:ffi";

const LIBRARIES = ["libc.so.6", "libc.musl-x86_64.so.1", "libc.musl-aarch64.so.1"];

/** Returns the functions, or null if this is not Linux or no known C library can be loaded. */
export function openLibc<Name extends string>(
  calls: Readonly<Record<Name, FFIFunction>>,
): Record<Name, (...args: number[]) => number> | null {
  if (process.platform !== "linux") return null;
  for (const name of LIBRARIES) {
    try {
      return dlopen(name, calls).symbols as unknown as Record<Name, (...args: number[]) => number>;
    } catch {
      // This system uses another C library.
    }
  }
  return null;
}
