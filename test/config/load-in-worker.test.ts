// Loading on another thread gives the same results, and survives a lack of file descriptors.

import { expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { loadText } from "../../src/config/load.ts";
import { loadInWorker } from "../../src/config/load-in-worker.ts";
import { ConfigurationError } from "../../src/config/schema/diagnostic.ts";
import { rejectionOf } from "../lab/wait.ts";
import { changes } from "./reload-changes.ts";
import { read } from "./support.ts";

setDefaultTimeout(60_000);

test("a worker loads the same configuration as the main thread, with the given environment and flags", async () => {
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

test("a file that cannot be examined is reported at its key", async () => {
  const text = `tls:\n  cert_file: ${"x".repeat(300)}\n  key_file: "a\\0b"`;
  const error = await loadInWorker({ file: null, text, environment: {} }).catch((each) => each);
  expect(error.diagnostics).toMatchObject([{ line: 2 }, { line: 3 }]);
});

test("a load that waits for a pipe is given up", async () => {
  const dir = mkdtempSync(join(tmpdir(), "isthmus-pipe-"));
  const file = join(dir, "pipe");
  await Bun.$`mkfifo ${file}`;
  try {
    await using _ = await open(file, "r+");
    const loading = loadInWorker({ file, environment: {} }, AbortSignal.timeout(500));
    expect(await rejectionOf(loading)).toMatch("not loaded in time");
  } finally {
    rmSync(dir, { recursive: true });
  }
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
