// Defines the demo's interface to a server, and implements it with Isthmus servers that run in this process.

import { connect, type NatsConnection } from "@nats-io/transport-node";
import { IsthmusServer } from "../../appliance/appliance.ts";
import { loadText } from "../../config/load.ts";
import type { Gatewayz } from "../../monitoring/api/shapes/gatewayz.ts";
import { STEP_MILLIS } from "./wait.ts";

/** A configuration, with the keys of nats-server. */
export interface DemoSettings {
  readonly server_name: string;
  readonly http: string;
  readonly gateway?: object;
  readonly cluster?: object;
  readonly leafnodes?: { readonly listen?: string; readonly remotes?: readonly object[] };
  readonly [key: string]: unknown;
}

/** Starts nats-servers, which are either real or simulated. */
export interface ServerKind {
  readonly hasJetStream: boolean;
  /** Resolves when the server listens. */
  start(settings: DemoSettings): Promise<void>;
}

/** Simulates nats-servers with Isthmus servers, without compression, resumption and fair queueing. */
export const SIMULATED: ServerKind = {
  hasJetStream: false,
  start(plain) {
    const link = { compression: "off", resume: false, fair_queue: false };
    return startIsthmus({ ...plain, ...(plain.gateway && { gateway: { ...plain.gateway, link } }) });
  },
};

/** Resolves when the server listens. It writes no file. */
export async function startIsthmus(settings: DemoSettings): Promise<void> {
  // With S2 compression, the server would extract its compressor into the temporary folder. The key is set
  // only here, because nats-server 2.9 refuses it.
  const uncompressed = (block?: object) => block && { ...block, compression: "off" };
  const { cluster, leafnodes } = settings;
  const text = JSON.stringify({
    ...settings,
    cluster: uncompressed(cluster),
    leafnodes: leafnodes?.remotes
      ? { remotes: leafnodes.remotes.map(uncompressed) }
      : uncompressed(leafnodes),
    log_file: "/dev/null",
  });
  const load = () => loadText(text, settings.server_name, { environment: {} });
  await new IsthmusServer(load(), async () => load()).start();
}

/** Connects a client to the server at `address`. In the demo, each user's name is also its password. */
export function connectAs(user: string, address: string): Promise<NatsConnection> {
  // Reconnect forever, because a closed connection would throw at the next publish.
  const retries = { maxReconnectAttempts: -1, ignoreClusterUpdates: true };
  return connect({ servers: address, user, pass: user, ...retries });
}

/** Asks the monitoring port at `http` for the server's gateways, and their interest in one account. */
export async function gatewayzOf(http: string, account: string): Promise<Gatewayz> {
  const signal = AbortSignal.timeout(STEP_MILLIS);
  const response = await fetch(`http://${http}/gatewayz?acc_name=${account}`, { signal, proxy: false });
  return (await response.json()) as Gatewayz;
}
