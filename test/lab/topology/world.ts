// The servers and clients of one test, started and stopped together. Subclasses connect the servers by
// gateways, routes and leaf nodes.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type NatsConnection, type NodeConnectionOptions } from "@nats-io/transport-node";
import type { LinkTap } from "../faults/link-tap.ts";
import type { JsonObject, Member } from "../member.ts";
import { within } from "../wait.ts";

/** The servers of one cluster and the taps before them, in the same order; no taps if the cluster is not
 *  tapped. */
export interface Grown {
  readonly members: Member[];
  readonly taps: readonly LinkTap[];
}

export interface ClientOptions {
  /** Logs in as the user of this account, named as in `accountsOf`. */
  readonly account?: string;
  /** The index of a server in the cluster, modulo their number. */
  readonly index?: number;
  readonly more?: NodeConnectionOptions;
}

export class ServerWorld {
  /** Directory for the servers' files; `close` removes it. */
  readonly dir = mkdtempSync(join(tmpdir(), "isthmus-"));
  protected readonly grown = new Map<string, Grown>();
  readonly #clients: NatsConnection[] = [];

  /** Starts these servers, or all; doesn't wait for their connections to each other. */
  protected async startAll(members: readonly Member[] = this.members()): Promise<void> {
    const starts = await Promise.allSettled(members.map((member) => member.start()));
    const failed = starts.find(({ status }) => status === "rejected");
    if (failed?.status !== "rejected") return;
    await this.close();
    throw failed.reason;
  }

  members(cluster?: string): Member[] {
    if (cluster !== undefined) return this.#cluster(cluster).members;
    return [...this.grown.values()].flatMap(({ members }) => members);
  }

  member(cluster: string, index = 0): Member {
    return this.#cluster(cluster).members[index]!;
  }

  /** The tap before a server of a tapped cluster; the first one by default. */
  tap(cluster: string, index = 0): LinkTap {
    const tap = this.#cluster(cluster).taps[index];
    if (tap === undefined) throw new Error(`cluster ${cluster} is not tapped`);
    return tap;
  }

  /** A client of a cluster, connected to its first server by default; `closeClients` closes it. */
  async client(cluster: string, options: ClientOptions = {}): Promise<NatsConnection> {
    const members = this.members(cluster);
    const member = members[(options.index ?? 0) % members.length]!;
    const login = options.account === undefined ? {} : loginOf(options.account);
    const client = await connect({
      servers: `127.0.0.1:${member.ports.client}`,
      ignoreClusterUpdates: true,
      maxReconnectAttempts: -1,
      reconnectTimeWait: 50,
      reconnectJitter: 10,
      timeout: 5_000,
      ...login,
      ...options.more,
    });
    this.#clients.push(client);
    return client;
  }

  /** A client at each server. */
  clientsEverywhere(): Promise<NatsConnection[]> {
    return Promise.all(
      [...this.grown].flatMap(([name, { members }]) =>
        members.map((_, index) => this.client(name, { index })),
      ),
    );
  }

  async closeClients(): Promise<void> {
    for (const client of this.#clients.splice(0))
      await within("a client closes", client.close(), 2_000).catch(() => {});
  }

  /** Stops all processes and removes all files. `INTEROP_LOGS=1` prints the logs. */
  async close(): Promise<void> {
    await this.closeClients();
    for (const { taps } of this.grown.values()) for (const tap of taps) tap.close();
    await Promise.all(this.members().map((member) => member.stop()));
    if (process.env["INTEROP_LOGS"]) this.#printLogs();
    rmSync(this.dir, { recursive: true, force: true });
  }

  #cluster(name: string): Grown {
    const cluster = this.grown.get(name);
    if (cluster === undefined) throw new Error(`there is no cluster ${name}`);
    return cluster;
  }

  #printLogs(): void {
    for (const { name, kind, log } of this.members())
      console.error(`--- log of ${name} (${kind}):
${log}`);
  }
}

/** The login of an account's user, as in `accountsOf`. */
export function loginOf(account: string): { user: string; pass: string } {
  return { user: `${account}-user`, pass: `${account}-pass` };
}

/** An accounts block in which account X has the one user "X-user" with the password "X-pass". */
export function accountsOf(names: readonly string[]): JsonObject {
  const account = (name: string) => [name, { users: [{ user: `${name}-user`, password: `${name}-pass` }] }];
  return Object.fromEntries(names.map(account)) as JsonObject;
}
