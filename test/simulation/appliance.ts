// An Isthmus server of a plan, with checks of its output buffers at each turn.

import type { GatewayOptions } from "../../src/connection/gateway/options.ts";
import { LARGE_BLOCK_BYTES, SNAPSHOT_SLICE_BYTES } from "../../src/lib/limits.ts";
import type { CoreOptions } from "../../src/server/options.ts";
import type { ResumableOptions } from "../../src/wan/options.ts";
import { WINDOW_MILLIS_MAX } from "../../src/wan/queueing/constants.ts";
import { DEFAULT_CORE, DEFAULT_GATEWAY } from "../support/default-options.ts";
import { type ApplianceLeafOptions, leafOptions, SIMULATED_LINK } from "./appliance-leaf.ts";
import { serverName } from "./plan.ts";
import { READS_MILLIS } from "./process.ts";
import { CLIENT_PORT, GATEWAY_PORT, SimulatedServer } from "./server.ts";
import type { World } from "./world.ts";

const MAX_PAYLOAD = 1_048_576;
/** With little memory, output blocks run out often. */
const ARENA_BYTES = [64 * 1024, 2 * 1024 * 1024] as const;

export interface ApplianceOptions {
  readonly region: string;
  readonly cluster: string;
  readonly accounts: readonly string[];
  /** Whether it takes part in the gateways. */
  readonly gateway: boolean;
  /** Configured remotes; the others are discovered. */
  readonly remotes: readonly string[];
  readonly interestOnlyThreshold: number;
  /** Maximum bytes pending for one peer. */
  readonly pendingMax: number;
  readonly writeDeadlineMillis: number;
  readonly leaf: ApplianceLeafOptions;
  readonly fastPath: boolean;
  readonly resumable: ResumableOptions;
  readonly hasLittleMemory: boolean;
}

export class SimulatedAppliance extends SimulatedServer {
  constructor(
    world: World,
    readonly options: ApplianceOptions,
  ) {
    super(world, options.region);
  }

  protected coreOptions(serverId: string): CoreOptions {
    return coreOptions(this.options, serverId);
  }

  override start(): void {
    super.start();
    this.process.beforeTurn = () => {
      this.#checkPendingBytes();
      this.#checkFlushed();
    };
  }

  /** Checks that each output buffer is within its bound: the configured maximum, the open blocks, and one
   *  slice of an interest snapshot. */
  #checkPendingBytes(): void {
    const bound = this.options.pendingMax + 2 * LARGE_BLOCK_BYTES + SNAPSHOT_SLICE_BYTES;
    for (const session of this.core.sessions.values()) {
      const { pendingBytes } = session.egress;
      if (pendingBytes > bound) this.world.fail(`${pendingBytes} bytes wait for ${session.name}`);
    }
  }

  /** Checks that output waits no longer than one turn of the event loop while its socket is writable. Towards
   *  another region it may also wait for a batch window, which ends with a turn. */
  #checkFlushed(): void {
    const now = this.world.clock.now();
    for (const socket of this.process.sockets) {
      const session = socket?.data?.session;
      if (!socket?.isWritable || !session || session.egress.pendingBytes === 0) continue;
      socket.unsentSince = Math.min(socket.unsentSince, now);
      const windowMillis = session.isLongDistance ? WINDOW_MILLIS_MAX + READS_MILLIS : 0;
      if (now - socket.unsentSince > READS_MILLIS + windowMillis)
        this.world.fail(`${session.egress.pendingBytes} bytes for ${session.name} are not flushed`);
    }
  }
}

interface Identity {
  readonly serverId: string;
  readonly serverName: string;
  readonly version: string;
}

function coreOptions(options: ApplianceOptions, serverId: string): CoreOptions {
  const { region, cluster, accounts, pendingMax, writeDeadlineMillis, leaf } = options;
  const identity = { serverId, serverName: serverName(region), version: "2.15.2" };
  const leafs = leafOptions(region, leaf, { ...identity, cluster, maxPayload: MAX_PAYLOAD }, pendingMax);
  return {
    ...DEFAULT_CORE,
    accounts: {
      ...DEFAULT_CORE.accounts,
      names: ["$G", ...accounts],
      users: accounts.map((account) => ({ user: account, password: account, account })),
    },
    traffic: [],
    client: {
      ...DEFAULT_CORE.client,
      ...identity,
      cluster,
      host: region,
      port: CLIENT_PORT,
      maxPayload: MAX_PAYLOAD,
      pingMillis: 20_000,
      pendingMax,
      maxConnections: 1_000,
      writeDeadlineMillis,
    },
    gateway: options.gateway ? { ...gatewayOptions(options, identity), writeDeadlineMillis } : null,
    leaf: leafs && { ...leafs, writeDeadlineMillis },
    cacheSlots: 64, // Small, so that cache entries are evicted often.
    fastPath: options.fastPath,
    arenaBytes: ARENA_BYTES[options.hasLittleMemory ? 0 : 1],
  };
}

function gatewayOptions(options: ApplianceOptions, identity: Identity): GatewayOptions {
  const { region, remotes, pendingMax, interestOnlyThreshold } = options;
  return {
    ...DEFAULT_GATEWAY,
    identity: {
      ...identity,
      gateway: region,
      host: region,
      port: GATEWAY_PORT,
      url: `${region}:${GATEWAY_PORT}`,
      maxPayload: MAX_PAYLOAD,
      authRequired: false,
      tlsRequired: false,
    },
    remotes: remotes.map((name) => ({
      name,
      urls: [{ host: name, port: GATEWAY_PORT, user: null, password: null }],
    })),
    interestOnlyThreshold,
    // Enough for all faults of a run: regions that know each other by gossip would give up.
    connectRetries: 20,
    resumable: { others: options.resumable, remotes: new Map() },
    pendingMax,
    links: { others: SIMULATED_LINK, remotes: new Map() },
  };
}
