// Runs in each Isthmus server of the soak. At SIGWINCH it collects the garbage and prints what is left.

import { heapStats } from "bun:jsc";

const memories: WeakRef<WebAssembly.Memory>[] = [];

WebAssembly.Memory = new Proxy(WebAssembly.Memory, {
  construct(Memory, [descriptor]) {
    const memory = new Memory(descriptor);
    memories.push(new WeakRef(memory));
    return memory;
  },
});

process.on("SIGWINCH", () => {
  Bun.gc(true);
  const { heapSize, protectedObjectTypeCounts } = heapStats();
  // WebAssembly reserves far more than it uses, and the runtime counts that twice.
  const reserved = memories.reduce((sum, memory) => sum + (memory.deref()?.buffer.byteLength ?? 0), 0);
  const timers = protectedObjectTypeCounts["Timeout"] ?? 0;
  process.stderr.write(`probe: ${heapSize - 2 * reserved} bytes, ${timers} timers\n`);
});
