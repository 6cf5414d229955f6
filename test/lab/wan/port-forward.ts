// Forwards ports of 127.0.0.1 to the same ports in a network namespace, for the clients of a test.
//
//   bun port-forward.ts NAMESPACE_FILE PORT…
//
// It ends when its standard input closes.

import { dlopen } from "bun:ffi";
import { once } from "node:events";
import { openSync } from "node:fs";
import { connect, createServer } from "node:net";

const { symbols: libc } = dlopen("libc.so.6", { setns: { args: ["i32", "i32"], returns: "i32" } });

const [namespace, ...ports] = process.argv.slice(2);
for (const port of ports.map(Number)) {
  const address = { host: "127.0.0.1", port };
  const listener = createServer((outer) => {
    const inner = connect(address);
    outer.setNoDelay().on("error", () => inner.destroy());
    inner.setNoDelay().on("error", () => outer.destroy());
    outer.pipe(inner).pipe(outer);
  });
  await once(listener.listen(address), "listening");
}
// A socket stays in the namespace in which it was made. Only the connections to the servers are made later.
if (libc.setns(openSync(namespace!, "r"), 0) !== 0) throw new Error(`cannot enter ${namespace}`);
console.log("ready");
await Bun.stdin.text();
process.exit();
