// Handles the nats-server's generated configuration file (`--write`) when the tunnel cannot start. In
// *bypass*, the file makes the server use its own gateways, without a tunnel. The file must not change while
// a server runs with it, because that server reads it again at each reload.

import { loadClusterFile, readFile } from "../config/load.ts";
import { bypassFileText, hopAddressIn, OWN_FILE } from "../config/nats-conf/server-file.ts";
import { listenOf } from "../config/nats-conf/tunnel.ts";
import type { BoundAddress } from "../config/schema/address.ts";
import type { EnvironmentVariables } from "../config/schema/written.ts";
import { boundAddress, replaceFile, requireOwnFile } from "./tunnel-host.ts";

/** A loopback address outside the range of the loopback hop. */
const OTHER_LOOPBACK = "127.191.255.254";

export interface ServerFiles {
  readonly natsConf: string;
  /** The path that `--write` names. */
  readonly path: string;
  readonly environment: EnvironmentVariables;
}

/** How a nats-server runs with the file: through the loopback hop, or with its own gateways. */
export type ServerMode = "tunnel" | "bypass";

/** Returns the mode of the nats-server that runs with the file; null if there is none. A server is recognized
 *  by its gateway listener. This misses a server that is still starting, and a server in bypass whose
 *  nats.conf we cannot parse. */
export async function runningServerOf(files: ServerFiles): Promise<ServerMode | null> {
  const text = ownTextAt(files.path);
  if (text === null) return null;
  const hop = hopAddressIn(text);
  if (hop === null) return (await isGatewayPortInUse(files)) ? "bypass" : null;
  // If the port is also in use on OTHER_LOOPBACK, it belongs to another program that listens on all
  // addresses.
  return isInUse(hop) && !isInUse({ ...hop, host: OTHER_LOOPBACK }) ? "tunnel" : null;
}

/**
 * Writes the file with which the nats-server starts without a tunnel. Throws an Error that names the file.
 *
 * A server that is starting may already have read the previous file, and would wait for a tunnel forever. So
 * this process occupies that file's gateway address until it exits. Such a server then fails to start, and
 * reads the new file at its next attempt.
 */
export function enterBypass({ natsConf, path }: ServerFiles): void {
  requireOwnFile(path, natsConf);
  const hop = hopAddressIn(ownTextAt(path) ?? "");
  if (hop !== null && !isInUse(hop)) listenAt(hop).unref();
  replaceFile(path, bypassFileText(natsConf, path));
}

function ownTextAt(path: string): string | null {
  const file = readFile(path);
  return "text" in file && file.text.startsWith(OWN_FILE) ? file.text : null;
}

async function isGatewayPortInUse({ natsConf, environment }: ServerFiles): Promise<boolean> {
  try {
    const { host, port } = listenOf(loadClusterFile(natsConf, environment).root.get("gateway"));
    return isInUse(await boundAddress({ host: host || "0.0.0.0", port }));
  } catch {
    // The same error keeps the tunnel from starting, and is reported there.
    return false;
  }
}

function isInUse(address: BoundAddress): boolean {
  try {
    listenAt(address).stop();
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EADDRINUSE";
  }
}

function listenAt({ host, port }: BoundAddress): Bun.TCPSocketListener {
  return Bun.listen({ hostname: host, port, socket: { open: (socket) => socket.terminate(), data() {} } });
}
