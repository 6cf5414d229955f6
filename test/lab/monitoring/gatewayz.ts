// Gateway connections as a server's monitoring shows them; tests wait for these instead of fixed times.

import type { Member } from "../member.ts";
import { DEADLINE_MILLIS, until } from "../wait.ts";
import { monitor } from "./endpoints.ts";

export interface GatewayConnection {
  readonly cid: number;
  /** The peer's address, and its server id. */
  readonly ip: string;
  readonly port: number;
  readonly name?: string;
  readonly start: string;
  readonly rtt?: string;
  readonly in_msgs: number;
  readonly out_msgs: number;
  readonly in_bytes: number;
  readonly out_bytes: number;
}

export interface GatewayRemote {
  readonly configured: boolean;
  /** Absent, or with cid 0, if the remote is listed without a connection. */
  readonly connection?: GatewayConnection;
  readonly accounts?: readonly GatewayAccount[];
}

interface GatewayAccount {
  readonly name: string;
  readonly interest_mode: string;
  readonly num_subs?: number;
  readonly num_queue_subs?: number;
  /** With `acc_name` and `subs`. */
  readonly subscriptions_list?: readonly string[];
  /** Not in nats-server. */
  readonly suppressed?: number;
}

export interface Gatewayz {
  readonly name: string;
  readonly outbound_gateways?: Record<string, GatewayRemote> | null;
  readonly inbound_gateways?: Record<string, readonly GatewayRemote[]> | null;
}

export function gatewayz(member: Member, query = ""): Promise<Gatewayz> {
  return monitor<Gatewayz>(member, `gatewayz${query}`);
}

/** The open outbound connection to a cluster. A remote that is not connected may be listed with connection id
 *  0. */
export async function outbound(member: Member, cluster: string): Promise<GatewayConnection | undefined> {
  const connection = (await gatewayz(member)).outbound_gateways?.[cluster]?.connection;
  return connection?.cid === 0 ? undefined : connection;
}

/** The open inbound connections from a cluster. */
export async function inbound(member: Member, cluster: string): Promise<GatewayConnection[]> {
  const remotes = (await gatewayz(member)).inbound_gateways?.[cluster] ?? [];
  return remotes.flatMap((remote) => (remote.connection === undefined ? [] : [remote.connection]));
}

/** Waits until every running server of `dialers` has an outbound connection to cluster `to`, and the servers
 *  of `to` list them as inbound. */
export async function gatewaysLinked(
  from: string,
  dialers: readonly Member[],
  to: string,
  acceptors: readonly Member[],
  withinMillis = DEADLINE_MILLIS,
): Promise<void> {
  const [dialing, accepting] = [dialers, acceptors].map((all) => all.filter((member) => member.running));
  await until(
    `${from} is linked to ${to}`,
    async () => {
      for (const member of dialing!) if ((await outbound(member, to)) === undefined) return false;
      let accepted = 0;
      for (const member of accepting!) accepted += (await inbound(member, from)).length;
      return accepted >= dialing!.length;
    },
    withinMillis,
  );
}

/** Waits until the cluster `to` has answered the login of every running server of `dialers`. Both ends list a
 *  connection before that answer has travelled back, and a tunnel cannot fail over until it has. The answer
 *  is recognized by the accounts that it switches to interest-only mode, which needs nats-server 2.9. */
export async function loginsAnswered(
  dialers: readonly Member[],
  to: string,
  withinMillis = DEADLINE_MILLIS,
): Promise<void> {
  for (const member of dialers.filter(({ running }) => running)) {
    const isAnswered = async (): Promise<boolean> =>
      ((await gatewayz(member, "?accs=1")).outbound_gateways?.[to]?.accounts?.length ?? 0) > 0;
    await until(`${to} has answered the login of ${member.name}`, isAnswered, withinMillis);
  }
}

/** Milliseconds of a round-trip time in the format of the monitoring, such as "819µs" or "1.25ms"; undefined
 *  if there is none. */
export function rttMillis(text: string | undefined): number | undefined {
  const parts = /^([\d.]+)(ns|µs|us|ms|s)$/.exec(text ?? "");
  if (parts === null) return undefined;
  const unit = { ns: 1e-6, µs: 1e-3, us: 1e-3, ms: 1, s: 1_000 }[parts[2] as "ns" | "µs" | "us" | "ms" | "s"];
  return Number(parts[1]) * unit;
}
