// The worker thread that load-in-worker.ts starts. It loads one configuration and posts the result.

import { type LoadOptions, loadConfiguration, loadText, REQUEST_FILE } from "./load.ts";
import type { Loaded } from "./read/read.ts";
import { ConfigurationError, type Diagnostic } from "./schema/diagnostic.ts";

export interface LoadRequest extends LoadOptions {
  readonly file: string | null;
  /** If set, this text is loaded instead of the file. */
  readonly text?: string | undefined;
}

/** Messages between threads keep only plain data, so a ConfigurationError is sent as its diagnostics. */
export type LoadResult = { readonly loaded: Loaded } | { readonly diagnostics: readonly Diagnostic[] };

addEventListener("message", ({ data }) => postMessage(load(data)));

function load({ file, text, ...options }: LoadRequest): LoadResult {
  try {
    return {
      loaded: text === undefined ? loadConfiguration(file, options) : loadText(text, REQUEST_FILE, options),
    };
  } catch (error) {
    if (error instanceof ConfigurationError) return { diagnostics: error.diagnostics };
    throw error;
  }
}
