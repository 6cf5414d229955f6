// Loads a configuration in a worker thread, so that a running server keeps forwarding messages meanwhile.

import { closeSync, openSync } from "node:fs";
import type { LoadRequest, LoadResult } from "./load-worker.ts";
import type { Loaded } from "./read/read.ts";
import { ConfigurationError } from "./schema/diagnostic.ts";

/** The compiled executable includes load-worker.ts as its second entry point; see packaging/executable.ts. */
const WORKER_FILE = new URL("./load-worker.ts", import.meta.url);

/** Number of free file descriptors that the worker thread needs for its event loop, its modules and the
 *  configuration file. If fewer than two are free when a worker starts, Bun ends the whole process. */
const DESCRIPTORS_MIN = 8;

const TOO_LONG = "the configuration was not loaded in time; check that its files can be read";

/**
 * Loads the configuration in a worker thread. The thread is terminated when this call ends; if it is blocked
 * in a read, it exits when that read returns. Rejects with ConfigurationError, or with an Error if the thread
 * fails or `timeout` aborts.
 */
export async function loadInWorker(request: LoadRequest, timeout?: AbortSignal): Promise<Loaded> {
  if (!hasDescriptors()) throw new Error("too few file descriptors are free; raise the limit (ulimit -n)");
  const worker = new Worker(WORKER_FILE, { smol: true });
  try {
    const result = await new Promise<LoadResult>((resolve, reject) => {
      worker.onmessage = ({ data }) => resolve(data);
      worker.onerror = ({ message }) => reject(new Error(`cannot load the configuration: ${message}`));
      timeout?.addEventListener("abort", () => reject(new Error(TOO_LONG)));
      worker.postMessage(request);
    });
    if ("diagnostics" in result) throw new ConfigurationError(result.diagnostics);
    return result.loaded;
  } finally {
    worker.terminate();
  }
}

function hasDescriptors(): boolean {
  const opened: number[] = [];
  try {
    while (opened.length < DESCRIPTORS_MIN) opened.push(openSync("/dev/null", "r"));
    return true;
  } catch {
    return false;
  } finally {
    for (const fd of opened) closeSync(fd);
  }
}
