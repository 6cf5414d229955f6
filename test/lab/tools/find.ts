// The programs that the tests use, where each comes from, and how to find it. fetch.ts downloads them.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { CACHE_DIR } from "./nats-server.ts";

/** A program is built from its makers' Go module, or comes in a package of conda-forge or Debian. */
export type Source =
  | { readonly go: string; readonly version: string }
  | { readonly conda: string; readonly version: string }
  | { readonly debian: readonly string[] };

/** The sources by the name of the program. nats-server.ts and kubernetes.ts list further programs. */
export const SOURCES: Readonly<Record<string, Source>> = {
  nats: { go: "github.com/nats-io/natscli/nats", version: "0.5.0" },
  nsc: { go: "github.com/nats-io/nsc/v2", version: "2.15.0" },
  "prometheus-nats-exporter": { go: "github.com/nats-io/prometheus-nats-exporter", version: "0.20.2" },
  helm: { conda: "kubernetes-helm", version: "4.1.3" },
  actionlint: { conda: "actionlint", version: "1.7.12" },
  // Older distributions have promtool only in the package of the server.
  promtool: { debian: ["promtool", "prometheus"] },
  mmdebstrap: { debian: ["mmdebstrap"] },
};

/** The path of a program on the PATH, or else in the cache of this repository. */
export function findTool(name: string): string | undefined {
  return Bun.which(name) ?? (existsSync(cachedTool(name)) ? cachedTool(name) : undefined);
}

export function cachedTool(name: string): string {
  const source = SOURCES[name];
  return join(CACHE_DIR, name, source !== undefined && "version" in source ? source.version : "", name);
}
