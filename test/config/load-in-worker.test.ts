// Loading on another thread gives the same results, and survives a lack of file descriptors.

import { expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { loadText } from "../../src/config/load.ts";
import { loadInWorker } from "../../src/config/load-in-worker.ts";
import { ConfigurationError } from "../../src/config/schema/diagnostic.ts";
import { changes } from "./reload-changes.ts";
import { read } from "./support.ts";

setDefaultTimeout(30_000);

test("the result is that of this thread, with the given environment and flags", async () => {
  const [text, options] = ["port: $PORT", { environment: { PORT: "4333" }, overrides: { debug: true } }];
  expect(await loadInWorker({ file: null, text, ...options })).toStrictEqual(
    loadText(text, "request", options),
  );
});

test("an invalid configuration is rejected with its diagnostics", async () => {
  const error = await loadInWorker({ file: null, text: "\ndebug: x", environment: {} }).catch((each) => each);
  expect(error).toBeInstanceOf(ConfigurationError);
  expect(error.diagnostics).toMatchObject([{ line: 2, path: "debug" }]);
});

test("the value of every key is plain data, which a copy between threads keeps", async () => {
  for (const { after } of await changes()) {
    const loaded = read(JSON.stringify(after));
    expect(structuredClone(loaded)).toStrictEqual(loaded);
  }
});

test("without a free file descriptor the load fails, and the process goes on", async () => {
  const script = `
    import { openSync } from "node:fs";
    import { loadInWorker } from "${join(import.meta.dir, "../../src/config/load-in-worker.ts")}";
    try { for (;;) openSync("/dev/null", "r"); } catch {}
    await loadInWorker({ file: null, environment: {} }).catch(({ message }) => console.log(message));
  `;
  const said = await Bun.$`sh -c 'ulimit -n 64; exec "$0" -e "$1"' ${process.execPath} ${script}`.text();
  expect(said).toStartWith("too few file descriptors are free");
});
