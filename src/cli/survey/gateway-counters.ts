// Turns the GATEWAYZ responses of all servers into the traffic of each link. Both ends of a connection count
// its messages, so one region that answers is enough. Times are those of each server's own clock, so a late
// response does not distort a rate.

import { millisOf } from "../../monitoring/api/format.ts";
import { type Amount, NOTHING, plus, sumOf, times, weightOf } from "./amount.ts";
import type { Field } from "./field.ts";
import type { ServerIdentity } from "./system-client.ts";

/** Further servers and regions are ignored, which bounds the memory. */
const SERVERS_MAX = 2_000;
const REGIONS_MAX = 100;

/** Less traffic is not what delays a response. Unit: bytes per second. */
export const BUSY_RATE_MIN = 20_000;
/** More than this waits only before a link that cannot keep up. */
export const BACKLOG_BYTES_MIN = 1 << 20;
/** Responses that are closer to each other give no rate worth having. */
const SPAN_SECONDS_MIN = 2;

/** What the senders of a link have counted, or its receivers. */
class LinkEnd {
  sum = NOTHING;
  lostCount = 0;
  /** By poll. */
  readonly rates: Amount[] = [];
}

export class WatchedLink {
  readonly sender = new LinkEnd();
  readonly receiver = new LinkEnd();
  /** By poll: the bytes that wait in all senders. */
  readonly pending: number[] = [];
  /** By poll: the longest round trip of a connection. Unit: milliseconds. */
  readonly rtts: number[] = [];
  /** By the id of each server that has dialed: the last poll at which its receiver has found it busy. */
  readonly dialers = new Map<string, number>();
  rttMillisMin = Number.POSITIVE_INFINITY;

  hasTls = false;
  hasTunnel = false;

  constructor(
    readonly from: string,
    readonly to: string,
  ) {}
}

interface Reading {
  readonly end: LinkEnd;
  readonly counted: Amount;
  /** Since the previous response. */
  readonly step: Amount;
}

export interface WatchedServer extends ServerIdentity {
  /** The times of its first and last response. Unit: seconds. */
  readonly firstAt: number;
  readonly lastAt: number;
  readonly poll: number;
  readonly hasRestarted: boolean;
  readonly hasGateway: boolean;
  readonly connections: ReadonlyMap<string, Reading>;
}

export class GatewayCounters {
  readonly #servers = new Map<string, WatchedServer>();
  readonly #links = new Map<string, WatchedLink>();
  readonly #regions = new Set<string>();
  readonly #answered = new Set<string>();
  /** By region and poll: how long its slowest response took. Unit: milliseconds. */
  readonly delays = new Map<string, number[]>();

  get servers(): WatchedServer[] {
    return [...this.#servers.values()];
  }

  get links(): WatchedLink[] {
    return [...this.#links.values()];
  }

  get regions(): string[] {
    return [...this.#regions].sort();
  }

  serversOf(region: string): WatchedServer[] {
    return this.servers.filter((server) => server.region === region);
  }

  /** How many servers of a region others know of, but have never answered. */
  silentCount(region: string): number {
    const ids = new Set(
      this.links.flatMap(({ from, dialers }) => (from === region ? [...dialers.keys()] : [])),
    );
    return Math.max(ids.difference(this.#answered).size, this.serversOf(region).length === 0 ? 1 : 0);
  }

  /** Whether all known servers have answered this poll. */
  hasAll(poll: number): boolean {
    const isEachThere = this.servers.length > 0 && this.servers.every((server) => server.poll >= poll);
    return isEachThere && this.regions.every((region) => this.silentCount(region) === 0);
  }

  read(gatewayz: Field, server: ServerIdentity, poll: number, delayMillis: number): void {
    const key = `${server.region}\n${server.name}`;
    const before = this.#servers.get(key);
    if (before === undefined ? this.#servers.size >= SERVERS_MAX : poll <= before.poll) return;
    if (!this.#admits(server.region)) return;
    const now = gatewayz.at("now").time;
    const connections = new Map<string, Reading>();
    for (const [link, end, info] of this.#connectionsOf(gatewayz, server.region)) {
      const id = `${server.id} ${info.at("cid").number}`;
      const counted = note(link, end, info, poll);
      // A connection that was not there at the previous poll has begun at 0.
      const step = before ? plus(counted, before.connections.get(id)?.counted ?? NOTHING, -1) : NOTHING;
      connections.set(id, { end, counted, step });
      const dialer = info.at("name").name;
      if (end === link.sender || dialer === "" || link.dialers.size >= SERVERS_MAX) continue;
      const isBusy = before !== undefined && weightOf(step) > BUSY_RATE_MIN * (now - before.lastAt);
      link.dialers.set(dialer, isBusy ? poll : (link.dialers.get(dialer) ?? -1));
    }
    if (before !== undefined) addSteps(before, connections, poll, now);
    this.#servers.set(key, {
      ...server,
      firstAt: before?.firstAt ?? now,
      lastAt: now,
      poll,
      hasRestarted: before !== undefined && (before.hasRestarted || before.id !== server.id),
      hasGateway: gatewayz.at("name").exists,
      connections,
    });
    this.#answered.add(server.id);
    const delays = this.delays.getOrInsert(server.region, []);
    delays[poll] = Math.max(delays[poll] ?? 0, delayMillis);
  }

  /**
   * Returns the rate of a link, and its rates by poll; null if neither region has answered twice. It prefers
   * the receivers: a sender also counts what waits in its socket, and lowers its `pending_bytes` only after a
   * whole write. So behind a backlog its figure is rough.
   */
  trafficOf(link: WatchedLink, seconds: number): { rate: Amount; rates: Amount[]; isRough: boolean } | null {
    const [sent, received] = [link.from, link.to].map((region) => {
      const spans = this.serversOf(region).map(({ firstAt, lastAt }) => lastAt - firstAt);
      const share =
        sumOf(spans, (span) => Math.min(span, seconds)) / (spans.length + this.silentCount(region));
      return { share, span: Math.max(0, ...spans) };
    });
    const hasBacklog = link.pending.some((bytes) => bytes > link.sender.sum.bytes / 10 + BACKLOG_BYTES_MIN);
    const wanted = hasBacklog ? Math.max(received!.span, SPAN_SECONDS_MIN) : sent!.share;
    const isReceived = received!.share >= 0.9 * Math.min(wanted, sent!.share);
    const [{ sum, rates }, { span }] = isReceived ? [link.receiver, received!] : [link.sender, sent!];
    return span > 0 ? { rate: times(sum, 1 / span), rates, isRough: hasBacklog && !isReceived } : null;
  }

  *#connectionsOf(gatewayz: Field, region: string): Generator<[WatchedLink, LinkEnd, Field]> {
    const linkOf = (from: string, to: string): WatchedLink =>
      this.#links.getOrInsertComputed(`${from}\n${to}`, () => new WatchedLink(from, to));
    for (const [other, gateway] of gatewayz.at("outbound_gateways").entries) {
      if (!this.#admits(other)) continue;
      const link = linkOf(region, other);
      yield [link, link.sender, gateway.at("connection")];
    }
    for (const [other, gateways] of gatewayz.at("inbound_gateways").entries) {
      if (!this.#admits(other)) continue;
      const link = linkOf(other, region);
      for (const gateway of gateways.items) yield [link, link.receiver, gateway.at("connection")];
    }
  }

  /** A tunnel visits its nats-server as the gateway `isthmus-tunnel`, which is no region. */
  #admits(region: string): boolean {
    if (this.#regions.size < REGIONS_MAX && region !== "isthmus-tunnel") this.#regions.add(region);
    return this.#regions.has(region);
  }
}

/** Notes what one end says of a connection, and returns what has passed that end. */
function note(link: WatchedLink, end: LinkEnd, info: Field, poll: number): Amount {
  const rtt = millisOf(info.at("rtt").name);
  link.rttMillisMin = Math.min(link.rttMillisMin, rtt || Number.POSITIVE_INFINITY);
  link.rtts[poll] = Math.max(link.rtts[poll] ?? 0, rtt || 0);
  link.hasTls ||= info.at("tls_version").exists;
  if (end === link.receiver)
    return { messages: info.at("in_msgs").number, bytes: info.at("in_bytes").number };
  link.hasTunnel ||= /^127\.(?:19[2-9]|2\d\d)\./.test(info.at("ip").text);
  const pending = info.at("pending_bytes").number;
  link.pending[poll] = (link.pending[poll] ?? 0) + pending;
  const queued = { messages: info.at("out_msgs").number, bytes: info.at("out_bytes").number };
  return times(queued, 1 - pending / (weightOf(queued) || 1));
}

function addSteps(before: WatchedServer, readings: Map<string, Reading>, poll: number, now: number): void {
  const add = (end: LinkEnd, step: Amount): void => {
    end.sum = plus(end.sum, step);
    for (let at = before.poll + 1; at <= poll && now > before.lastAt; at++)
      end.rates[at] = plus(end.rates[at] ?? NOTHING, step, 1 / (now - before.lastAt));
  };
  for (const { end, step } of readings.values()) add(end, step);
  for (const [id, { end, step }] of before.connections) {
    if (readings.has(id)) continue;
    end.lostCount++;
    // Its counters are gone. On average it has lived for half of the time between two polls.
    add(end, times(step, 0.5));
  }
}
