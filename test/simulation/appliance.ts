// A simulated region served by the appliance: the real core with a simulated driver. It can be stopped and
// restarted.

import { LARGE_BLOCK_BYTES, LISTING_SLICE_BYTES } from "../../src/lib/limits.ts";
import { Log, SILENT } from "../../src/lib/log.ts";
import { makeServerId, type Random } from "../../src/lib/random.ts";
import { NoErrors } from "../../src/lib/unexpected.ts";
import { Driver } from "../../src/net/driver.ts";
import { Core } from "../../src/server/core.ts";
import type { CoreOptions } from "../../src/server/options.ts";
import type { StreamOptions } from "../../src/sessions/common/stream.ts";
import type { GatewayOptions } from "../../src/sessions/gateway/options.ts";
import { ALL_CLEAR } from "../net/fake-core.ts";
import { type ApplianceLeafOptions, LEAF_PORT, leafOptions, SIMULATED_LINK } from "./appliance-leaf.ts";
import type { VirtualClock } from "./clock.ts";
import type { Ledger } from "./ledger.ts";
import type { Network } from "./network.ts";
import { serverName } from "./plan.ts";
import { READS_MILLIS, SimulatedProcess } from "./process.ts";

export const GATEWAY_PORT = 7222;
export const CLIENT_PORT = 4222;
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
  readonly stream: StreamOptions;
  readonly hasLittleMemory: boolean;
}

export class SimulatedAppliance {
  core!: Core;
  process!: SimulatedProcess;
  driver!: Driver;
  isUp = false;

  constructor(
    private readonly clock: VirtualClock,
    private readonly random: Random,
    private readonly network: Network,
    private readonly ledger: Ledger,
    readonly options: ApplianceOptions,
    private readonly trace: (line: string) => void,
  ) {}

  start(): void {
    const { random, trace } = this;
    const { region } = this.options;
    const process = new SimulatedProcess(this.clock, random, this.network, region);
    const driver = new Driver(process, ALL_CLEAR, process);
    const sink = { ...SILENT, write: (_: string, _at: number, text: string) => trace(`${region}: ${text}`) };
    const core = new Core(coreOptions(this.options, makeServerId(random)), {
      clock: process,
      random,
      log: new Log(sink, process, "info", new NoErrors()),
      dial: (request) => driver.dial(request),
      dialLeaf: (request) => driver.dialLeaf(request),
      dialRoute: (remote) => driver.dialRoute(remote),
      flushLarge: (leastBytes) => driver.flushLarge(leastBytes),
      passwordMatches: (given, wanted) => given === wanted,
    });
    driver.core = core;
    process.arena = core.arena;
    process.beforeTurn = () => {
      this.#checkPendingBytes();
      this.#checkFlushed();
    };
    driver.listen("client", region, CLIENT_PORT);
    if (core.gateways !== null) driver.listen("gateway", region, GATEWAY_PORT);
    if (core.options.leaf?.listen != null) driver.listen("leaf", region, LEAF_PORT);
    this.core = core;
    this.process = process;
    this.driver = driver;
    this.isUp = true;
    driver.start();
  }

  /** Stops the server: `politely` shuts it down, otherwise it crashes. */
  stop(politely: boolean): void {
    this.isUp = false;
    this.driver.stopListening();
    if (politely) {
      this.core.stop();
      this.driver.turn();
    }
    this.process.kill();
  }

  /** Checks that each output buffer is within its bound: the configured maximum, the open blocks, and one
   *  slice of an interest list. */
  #checkPendingBytes(): void {
    const bound = this.options.pendingMax + 2 * LARGE_BLOCK_BYTES + LISTING_SLICE_BYTES;
    for (const session of this.core.sessions.values()) {
      const { pendingBytes } = session.egress;
      if (pendingBytes > bound) this.ledger.fail(`${pendingBytes} bytes wait for ${session.name}`);
    }
  }

  /** Checks that output waits no longer than one turn of the event loop while its socket is writable. */
  #checkFlushed(): void {
    const now = this.clock.now();
    for (const socket of this.process.sockets) {
      const session = socket?.data?.session;
      if (!socket?.isWritable || !session || session.egress.pendingBytes === 0) continue;
      socket.unsentSince = Math.min(socket.unsentSince, now);
      if (now - socket.unsentSince > READS_MILLIS)
        this.ledger.fail(`${session.egress.pendingBytes} bytes for ${session.name} are not flushed`);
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
    accounts: {
      names: ["$G", ...accounts],
      systemAccount: "$SYS",
      users: accounts.map((account) => ({ user: account, password: account, account })),
      token: null,
      noAuthUser: null,
    },
    client: {
      ...identity,
      cluster,
      host: region,
      port: CLIENT_PORT,
      maxPayload: MAX_PAYLOAD,
      maxControlLine: 4_096,
      maxSubscriptions: 0,
      maxSubjectTokens: 0,
      authTimeoutMillis: 2_000,
      pingMillis: 20_000,
      pingMax: 2,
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
    user: null,
    password: null,
    remotes: remotes.map((name) => ({
      name,
      urls: [{ host: name, port: GATEWAY_PORT, user: null, password: null }],
    })),
    rejectUnknown: false,
    rules: { others: null, remotes: new Map() },
    verifyAndMap: false,
    logins: new Map(),
    knownHosts: null,
    authTimeoutMillis: 2_000,
    interestOnlyThreshold,
    pingMillis: 15_000,
    pingMax: 2,
    connectRetries: 5,
    streams: { others: options.stream, remotes: new Map() },
    connectBackoff: false,
    pendingMax,
    links: { others: SIMULATED_LINK, remotes: new Map() },
  };
}
