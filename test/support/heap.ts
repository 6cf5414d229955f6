// The size of the heap, for tests that show that a limit bounds memory and not only the bytes of a peer.

import { heapStats } from "bun:jsc";

/** Returns by how many bytes `work` grows the memory that survives a garbage collection, including the
 *  contents of typed arrays. The caller must use the objects under test afterwards, so that they survive. */
export function retainedBytes(work: () => void): number {
  const before = heapBytes();
  work();
  return heapBytes() - before;
}

/** Returns how many bytes survive a garbage collection, including the contents of typed arrays. */
export function heapBytes(): number {
  Bun.gc(true);
  return heapStats().heapSize;
}
