// Selects the connections that /connz, /gatewayz and /leafz list, and builds the fields that they share.
// Source: monitoring.md, gateway.md §9.1.

import { Kind } from "../../connection/session/kind.ts";
import type { Session } from "../../connection/session/session.ts";
import { type Clock, type Millis, NEVER } from "../../lib/clock.ts";
import { Count, makeCounters } from "../../lib/counters.ts";
import { dateText, rttText, timeText, uptimeText } from "../../lib/go-time.ts";
import type { ClientSession } from "../../router/client/session.ts";
import type { CompressibleSession } from "../../router/inter-server/compressible-session.ts";
import type { LeafSession } from "../../router/leaf/session.ts";
import type { AnyCore } from "../../server/any-core.ts";
import type { EndedSession } from "../../server/statistics/ended.ts";
import type { Losses } from "../../wan/queueing/losses.ts";
import type { GatewayConnection } from "../api/shapes/gatewayz.ts";
import type {
  ConnectionInfo,
  PendingFields,
  TlsFields,
  TrafficClassFields,
  TrafficFields,
  WireFields,
} from "../api/shapes/parts.ts";
import { omitEmpty } from "../query/response.ts";
import type { MonitorSource } from "../query/source.ts";
import { sumOf } from "../status/tunnel-status.ts";

/**
 * Returns the fields that all connections have. For a closed connection, `now` is the time at which it
 * closed.
 */
export function connectionFields(
  clock: Clock,
  session: Session | EndedSession,
  subscriptions: number,
  now: Millis,
): ConnectionInfo {
  const { counters, remote } = session;
  return {
    cid: session.id,
    ...kindFields(session),
    ip: remote.ip,
    port: remote.port,
    start: timeText(clock, session.startedAt),
    last_activity: timeText(clock, session.lastActivity),
    rtt: rttText(session.keepalive.rttMillis),
    uptime: uptimeText(now - session.startedAt),
    idle: uptimeText(now - session.lastActivity),
    pending_bytes: session.egress.pendingBytes,
    ...trafficFields(counters),
    subscriptions,
  };
}

/**
 * The fields of a gateway connection. `rows` is the number of subjects in which the remote region has
 * interest.
 */
export function gatewayFields(
  source: MonitorSource,
  session: Session & { readonly serverId: string },
  rows: number,
): GatewayConnection {
  const now = source.core.now();
  return {
    ...connectionFields(source.core.environment.clock, session, rows, now),
    name: session.serverId,
    ...tlsFields(source, session),
    ...pendingFields(session, now),
    ...omitEmpty({ congestion_control: session.progress.congestionControl }),
    dropped: session.counters[Count.Dropped]!,
  };
}

export function trafficFields(counters: ArrayLike<number>): TrafficFields {
  return {
    in_msgs: counters[Count.InMessages]!,
    out_msgs: counters[Count.OutMessages]!,
    in_bytes: counters[Count.InBytes]!,
    out_bytes: counters[Count.OutBytes]!,
  };
}

function kindFields(session: Session | EndedSession): Pick<ConnectionInfo, "kind" | "type"> {
  if (session.kind === Kind.Client) {
    const { webSocket } = session as ClientSession | EndedSession;
    return { kind: "Client", type: webSocket ? "websocket" : "nats" };
  }
  return { kind: session.kind === Kind.Leaf ? "Leafnode" : "Gateway" };
}

/** Empty without TLS, or if the transport does not expose it. `auth` adds the peer's certificate. */
export function tlsFields(source: MonitorSource, session: Session, auth = false): TlsFields {
  const tls = source.tls(session);
  if (tls === null) return {};
  const { peer } = tls;
  const shown = auth && peer !== undefined;
  return {
    tls_version: tls.version,
    tls_cipher_suite: tls.cipherSuite,
    ...(shown
      ? {
          tls_peer_certs: [{ subject: peer.subject, spki_sha256: peer.keyDigest, cert_sha256: peer.digest }],
        }
      : {}),
    ...(tls.first ? { tls_first: true } : {}),
  };
}

/**
 * A placeholder `connection` for a disconnected remote, because tools read its fields without checking that
 * it exists.
 */
export function noConnection(): ConnectionInfo {
  return {
    cid: 0,
    kind: "Gateway",
    ip: "",
    port: 0,
    start: dateText(0),
    last_activity: dateText(0),
    rtt: "0s",
    uptime: "0s",
    idle: "0s",
    pending_bytes: 0,
    ...trafficFields(makeCounters()),
    subscriptions: 0,
  };
}

export function pendingFields({ egress, pendingAge }: Session, now: Millis): PendingFields {
  const { pendingBytes } = egress;
  return { pending_bytes: pendingBytes, pending_age_ms: Math.round(pendingAge.millis(egress, now)) };
}

/**
 * Returns the bytes written to the transport, without the overhead of TLS and WebSocket. With compression, it
 * adds the bytes received, and for each direction the compression ratio (protocol bytes to wire bytes). The
 * ratio is below 1 if framing costs more than compression saves.
 */
export function wireFields({ egress, encoder, decoder }: CompressibleSession): WireFields {
  const sent = { out_wire_bytes: egress.wireBytes };
  if (encoder === null || decoder === null) return sent;
  return {
    ...sent,
    in_wire_bytes: decoder.inBytes,
    ...ratio("out_compression_ratio", encoder.inBytes, encoder.outBytes),
    ...ratio("in_compression_ratio", decoder.outBytes, decoder.inBytes),
  };
}

/** Rounded to three decimals; omitted before the first byte. */
function ratio(name: keyof WireFields, plainBytes: number, wireBytes: number): Partial<WireFields> {
  return wireBytes === 0 ? {} : { [name]: Math.round((plainBytes / wireBytes) * 1_000) / 1_000 };
}

/** Returns a filter for an account's connections. The name "" selects all accounts. */
export function inAccount(core: AnyCore, name: string): (session: { readonly account: number }) => boolean {
  if (name === "") return () => true;
  const account = core.accounts.idOf(name);
  return (session) => account !== 0 && session.account === account;
}

/** Returns the leaf node connections whose handshake is done, and that are neither closing nor waiting to be
 *  resumed. They are sorted by id. */
export function linkedLeafs(core: AnyCore): LeafSession[] {
  return [...(core.leafs?.all ?? [])].filter(isLinked).sort((a, b) => a.id - b.id);
}

function isLinked({ ready, closing, disconnectedAt }: LeafSession): boolean {
  return ready && closing === null && disconnectedAt === NEVER;
}

/** Maximum number of entries in a link's list of dropped messages; the largest are shown. */
const DROPPED_MAX = 100;

/**
 * Sums the traffic classes of all connections of one link. Empty if nothing is queued, nothing was dropped,
 * and no traffic classes are configured.
 */
export function trafficClassFields(sessions: readonly Session[], losses: Losses): TrafficClassFields {
  const queues = sessions.flatMap(({ egress }) => egress.queue ?? []);
  if (
    losses.messages === 0 &&
    queues.every(({ trafficClasses, bytes }) => trafficClasses.length === 1 && bytes === 0)
  )
    return {};
  const trafficClasses = queues.flatMap((queue) =>
    queue.trafficClasses.map((trafficClass) => ({
      trafficClass,
      age: trafficClass.ageMillis(queue.core.now()),
    })),
  );
  const dropped = [...losses.counts()].sort((a, b) => b.messages - a.messages).slice(0, DROPPED_MAX);
  return {
    traffic_classes: [...Map.groupBy(trafficClasses, ({ trafficClass }) => trafficClass.options.name)].map(
      ([name, all]) => ({
        name,
        priority: all[0]!.trafficClass.options.priority,
        pending_msgs: sumOf(all.map(({ trafficClass }) => trafficClass.messages)),
        pending_bytes: sumOf(all.map(({ trafficClass }) => trafficClass.bytes)),
        pending_age_ms: Math.round(Math.max(...all.map(({ age }) => age))),
      }),
    ),
    traffic_class_drops: dropped.map(({ trafficClass, account, cause, messages, bytes }) => {
      return { traffic_class: trafficClass, account, cause, msgs: messages, bytes };
    }),
  };
}
