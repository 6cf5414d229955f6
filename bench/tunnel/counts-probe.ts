// Loaded into a tunnel by counts.ts: counts the reads and writes of its sockets, and prints them with the
// objects of its heap at each SIGURG.

import { heapStats } from "bun:jsc";
import { Link } from "../../src/connection/link/link.ts";
import { fdOf } from "../../src/connection/link/transport.ts";

export interface Counts {
  readonly reads: number;
  readonly writes: number;
  /** By type. Without garbage collection, these are all objects that were ever allocated. */
  readonly objects: Readonly<Record<string, number>>;
}

const { data, write } = Link.prototype;
let [reads, writes, reports] = [0, 0, 0];

Link.prototype.data = function (chunk) {
  reads++;
  data.call(this, chunk);
};

Link.prototype.write = function (buf, from, length) {
  if (fdOf(this.transport) >= 0) writes++;
  return write.call(this, buf, from, length);
};

process.on("SIGURG", () => {
  const counts: Counts = { reads, writes, objects: heapStats().objectTypeCounts };
  console.error(`counts ${++reports} ${JSON.stringify(counts)}`);
});
