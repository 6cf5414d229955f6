// The same small service in the client libraries nats.go and nats.py, which fetch.ts provides.
//
// Its arguments are a server's URL and, in operator mode, a bearer JWT. It subscribes to `service` and
// `spare`, prints "ready", and answers each request with the number of times that it has reconnected. It
// leaves reconnecting to its library, without a limit on the attempts, and exits if the library gives up.

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { whyNo } from "../skip.ts";
import { CACHE_DIR } from "./nats-server.ts";

export const NATS_GO_VERSION = "1.56.0";
export const NATS_PY_VERSION = "2.17.0";

export const GO_SOURCE = join(import.meta.dir, "services/service.go");

/** The name has a hash of the source, so that a changed service is built again. */
export const GO_SERVICE = join(
  CACHE_DIR,
  "nats.go",
  NATS_GO_VERSION,
  `service-${Bun.hash(readFileSync(GO_SOURCE)).toString(16)}`,
);

/** The folder with the package nats-py. */
export const NATS_PY_DIR = join(CACHE_DIR, "nats.py", NATS_PY_VERSION);

export type Library = "nats.go" | "nats.py";

export function serviceCommand(library: Library): string[] {
  if (library === "nats.go") return [GO_SERVICE];
  return ["env", `PYTHONPATH=${NATS_PY_DIR}`, "python3", join(import.meta.dir, "services/service.py")];
}

export function whyNoLibrary(library: Library): string | undefined {
  if (library === "nats.py" && Bun.which("python3") === null) return whyNo("python3", null);
  if (existsSync(library === "nats.go" ? GO_SERVICE : NATS_PY_DIR)) return undefined;
  return `there is no ${library}; run: bun test/lab/tools/fetch.ts ${library}`;
}
