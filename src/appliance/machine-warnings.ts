// Warns at the start about what this machine is missing. See docs/how-to/install.md.

import type { Log } from "../lib/log.ts";
import { snappy } from "../protocol/s2/snappy.ts";
import type { Core } from "../server/router-core.ts";

export function logMachineWarnings(log: Log, core: Pick<Core, "options" | "fastPathMemory">): void {
  if (core.options.fastPath === true && core.fastPathMemory === null)
    log.warn(
      "The fast path is off, because WebAssembly has no SIMD here: use a processor with AVX, or ARM64",
    );
  // Loading the compressor leaves a file in the temporary folder. So load it only if there are leaf nodes or
  // routes that may compress, the only connections that use S2.
  const { leaf, route } = core.options;
  const endpoints = [route, leaf?.listen, ...(leaf?.remotes ?? [])];
  const compress = endpoints.some((each) => each && each.compression.mode !== "off") && snappy();
  if (compress instanceof Error) {
    const why = `the compressor cannot be loaded (${compress.message})`;
    const remedy = "make /tmp or TMPDIR writable, and do not mount it noexec";
    log.warn(`S2 blocks are sent uncompressed, because ${why}: ${remedy}`);
  }
}
