// Computes each link's traffic from the GATEWAYZ responses of all servers. Both ends of a connection count
// its messages, so it is enough if one of the two regions responds. Rates use each server's own timestamps,
// so a late response does not distort them.

import { millisOf } from "../../monitoring/api/format.ts";
import { type Amount, NOTHING, plus, sumOf, times, weightOf } from "./amount.ts";
import type { Field } from "./field.ts";
import type { ServerIdentity } from "./system-client.ts";

/** Further servers and regions are ignored, which bounds the memory. */
const SERVERS_MAX = 2_000;
const REGIONS_MAX = 100;

/** A link below this rate, in bytes per second, is not blamed for delayed responses. */
export const BUSY_RATE_MIN = 20_000;
/** Fewer pending bytes than this do not count as a backlog. */
export const PENDING_BYTES_MIN = 64 * 1024;
/** A backlog larger than this builds up only on a link that cannot keep up. */
export const BACKLOG_BYTES_MIN = 1 << 20;
/** The shortest time between two responses that gives a usable rate. */
const SPAN_SECONDS_MIN = 2;

/** The totals that one end of a link has counted: either all its senders or all its receivers. */
class LinkEnd {
  sum = NOTHING;
  lostCount = 0;
  /** The rate at each poll. */
  readonly rates: Amount[] = [];
}

export class WatchedLink {
  readonly sender = new LinkEnd();
  readonly receiver = new LinkEnd();
  /** The bytes pending in all senders at each poll. */
  readonly pending: number[] = [];
  /** The longest round trip of any connection at each poll, in milliseconds. */
  readonly rtts: number[] = [];
  /** The sending servers, by id. Each value is the last poll at which the receiving side saw that server's
   *  connection busy, or -1 if it never did. */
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
  /** The increase since the previous response. */
  readonly step: Amount;
}

export interface WatchedServer extends ServerIdentity {
  /** The times of its first and last responses, in seconds. */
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
  /** For each region, the latency of its slowest response at each poll, in milliseconds. */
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

  /** Returns how many of a region's servers are known to other servers but have never responded. */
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
      // A connection that is new since the previous poll started counting at 0.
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

  /** Returns a link's average rate and its rate at each poll, or null if neither region has responded twice.
   *  It prefers the receivers' counters, because a sender also counts the bytes still in its socket, and
   *  lowers `pending_bytes` only after a complete write. So a sender's figure is rough if there is a
   *  backlog, and so is that of receivers which the backlog has kept silent for most of the time. */
  trafficOf(link: WatchedLink, seconds: number): { rate: Amount; rates: Amount[]; isRough: boolean } | null {
    const [sent, received] = [link.from, link.to].map((region) => {
      const spans = this.serversOf(region).map(({ firstAt, lastAt }) => lastAt - firstAt);
      const share =
        sumOf(spans, (span) => Math.min(span, seconds)) / (spans.length + this.silentCount(region));
      return { share, span: Math.max(0, ...spans) };
    });
    const pollsAbove = (least: number): number =>
      link.pending.filter((bytes) => bytes > link.sender.sum.bytes / 10 + least).length;
    const hasLargeBacklog = pollsAbove(BACKLOG_BYTES_MIN) > 0;
    const wanted = hasLargeBacklog ? Math.max(received!.span, SPAN_SECONDS_MIN) : sent!.share;
    const isReceived = received!.share >= 0.9 * Math.min(wanted, sent!.share);
    const [{ sum, rates }, { span }] = isReceived ? [link.receiver, received!] : [link.sender, sent!];
    // A small backlog at a single poll is only a burst.
    const hasBacklog = hasLargeBacklog || pollsAbove(PENDING_BYTES_MIN) > 1;
    const isRough = hasBacklog && (!isReceived || span < sent!.span / 2);
    return span > 0 ? { rate: times(sum, 1 / span), rates, isRough } : null;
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

  /** Registers a region, and returns false if it is ignored. A tunnel probes its nats-server under the
   *  gateway name `isthmus-tunnel`, which is not a region. */
  #admits(region: string): boolean {
    if (this.#regions.size < REGIONS_MAX && region !== "isthmus-tunnel") this.#regions.add(region);
    return this.#regions.has(region);
  }
}

/** Records one end's statistics of a connection in `link`, and returns the traffic that has passed that
 *  end. */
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
    // The closed connection's counters are gone. Assume that it lasted for half of the polling interval.
    add(end, times(step, 0.5));
  }
}
