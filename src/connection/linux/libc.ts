// Opens functions of the C library. Linux only.

import { dlopen, type FFIFunction } from "bun:ffi";

const LIBRARIES = ["libc.so.6", "libc.musl-x86_64.so.1", "libc.musl-aarch64.so.1"];

/** Returns null on other systems. */
export function openLibc<Name extends string>(
  calls: Readonly<Record<Name, FFIFunction>>,
): Record<Name, (...args: number[]) => number> | null {
  if (process.platform !== "linux") return null;
  for (const name of LIBRARIES) {
    try {
      return dlopen(name, calls).symbols as unknown as Record<Name, (...args: number[]) => number>;
    } catch {
      // Not the C library of this system: try the next one.
    }
  }
  return null;
}
