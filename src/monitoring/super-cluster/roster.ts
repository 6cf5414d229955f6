// Tracks the addresses of the super-cluster's servers, and queries a region's servers in parallel. The
// addresses come from gateway gossip and from the responses of other tunnels in the same region. So a server
// that has left its cluster is still queried, and is shown as missing.

import { parseGatewayUrl, urlKey } from "../../connection/gateway/options.ts";
import { after, type Millis } from "../../lib/clock.ts";
import { REGION_URL_MAX } from "../../lib/limits.ts";
import type { Destination } from "../../tunnel/dialing/destination.ts";
import type { Tunnel } from "../../tunnel/tunnel.ts";
import { encodedResponse, type PeerResult, REGION_BYTES_MAX, ResponseDecoder } from "./encoding.ts";
import { SuperClusterPeer, UNASKED } from "./peer.ts";
import type { ResponseHeader, RosterEntry } from "./responses.ts";

/** An address that is no longer in the gossip is dropped after this long without a response. Its server is
 *  still reported as missing, because membership.ts remembers it. */
const FORGET_MILLIS: Millis = 900_000;

/** The timeout of a query is RESPONSE_MILLIS plus ROUND_TRIPS round trips for opening a new socket. It is
 *  capped at RESPONSE_MILLIS_MAX. */
const RESPONSE_MILLIS: Millis = 3_000;
const RESPONSE_MILLIS_MAX: Millis = 7_000;
const ROUND_TRIPS = 5;

/** If there is no response after this time plus ROUND_TRIPS round trips, the request is also relayed through
 *  another tunnel. */
const RELAY_AFTER_MILLIS: Millis = 750;
/** How long a relaying tunnel waits for the response, in addition to the round trips. */
const RELAYED_MILLIS: Millis = 1_000;
const RELAYS_MAX = 3;

/** To find the servers behind a shared address, each round dials it this many times per known server. */
const SHARED_DIALS = 4;
const SHARED_DIALS_MAX = 32;
/** The pause after a round of those dials has found no further server. */
const SEARCH_MILLIS: Millis = 60_000;

/** How long we reuse the reply of a nats-server without a tunnel. `asked` applies to a user's query, and
 *  `routine` to a background query. */
const PLAIN_MILLIS = { asked: 8_000, routine: 600_000 } as const;

/** One server and the result of querying it. `isRelayed` is true if the result came through another tunnel,
 *  and so is unverified. */
export type Member<T> = PeerResult<T> & {
  readonly region: string;
  readonly name: string;
  readonly address: string;
  readonly isRelayed?: boolean;
  /** True if the server used to have a tunnel and now runs without it. */
  readonly isBypassed?: boolean;
};

type Reply = PeerResult<unknown> & { readonly isRelayed?: boolean };

export interface Inquiry<T extends ResponseHeader> {
  /** Builds the request. `tunnelId` identifies the tunnel that receives it directly, and is "" if it is
   *  relayed. */
  request(destination: Destination, tunnelId: string): object;
  read(value: unknown): T;
  /** This tunnel's own response. */
  readonly own: T;
  /** True for a background query, for which no user is waiting. */
  readonly isRoutine?: boolean;
}

export class Roster {
  readonly #peers = new Map<Destination, SuperClusterPeer[]>();
  readonly #searchedAt = new WeakMap<Destination, Millis>();

  constructor(
    private readonly tunnel: Tunnel,
    private readonly flush: () => void,
  ) {}

  /** Our own region first. */
  get destinations(): Destination[] {
    return [this.tunnel.localRegion, ...this.tunnel.regions.values()];
  }

  /** Our region's servers that have responded within FORGET_MILLIS. */
  get entries(): RosterEntry[] {
    const now = this.tunnel.core.now();
    return this.peersOf(this.tunnel.localRegion)
      .filter(({ aliveAt }) => now - aliveAt < FORGET_MILLIS)
      .map(({ address, name, aliveAt }) => ({ address, name, ageMs: Math.round(now - aliveAt) }));
  }

  peersOf(destination: Destination): SuperClusterPeer[] {
    const peers = this.#peers.getOrInsert(destination, []);
    for (const url of destination.urls) {
      const known = peers.filter(({ address }) => address === urlKey(url));
      for (const peer of known) peer.url = url;
      if (known.length === 0) peers.push(new SuperClusterPeer(this.tunnel, destination, url, this.flush));
    }
    return peers;
  }

  /** Closes idle sockets, and drops outdated addresses. Call it every few seconds. */
  check(now: Millis): void {
    const destinations = new Set(this.destinations);
    for (const [destination, peers] of this.#peers) {
      const listed = new Set(destination.urls.map(urlKey));
      // A shared address has one peer for each server behind it. If several peers have that server's name,
      // the one that responded last is kept, because the others may have no socket to it.
      const isKept = (peer: SuperClusterPeer): boolean => {
        const latest = peers
          .filter(({ address, name }) => address === peer.address && name === peer.name)
          .reduce((one, other) => (other.respondedAt > one.respondedAt ? other : one));
        return listed.delete(peer.address) || (peer === latest && now - peer.aliveAt < FORGET_MILLIS);
      };
      const kept = destinations.has(destination) ? peers.filter(isKept) : [];
      for (const peer of peers)
        if (kept.includes(peer)) peer.check();
        else peer.close();
      if (kept.length > 0) this.#peers.set(destination, kept);
      else this.#peers.delete(destination);
    }
  }

  stop(): void {
    for (const peers of this.#peers.values()) for (const peer of peers) peer.close();
  }

  /** Queries all of a region's servers, and returns them sorted by name. This takes seconds if a server does
   *  not respond. */
  async ask<T extends ResponseHeader>(destination: Destination, inquiry: Inquiry<T>): Promise<Member<T>[]> {
    const region = destination.name;
    const { own } = inquiry;
    const isOwnRegion = destination === this.tunnel.localRegion;
    const replies = new Map<SuperClusterPeer, Member<T>>();
    const asked = new Set<SuperClusterPeer>();
    const decoder = new ResponseDecoder(REGION_BYTES_MAX);
    const askAll = async (): Promise<void> => {
      const peers = this.peersOf(destination).filter((peer) => !asked.has(peer));
      for (const peer of peers) asked.add(peer);
      const others = peers.filter(({ address, tunnelId }) => !isOwnRegion || !isOwn(own, address, tunnelId));
      await Promise.all(others.map(askOne));
    };
    const askOne = async (peer: SuperClusterPeer): Promise<void> => {
      const member = this.#memberOf(peer, await this.#reply(peer, inquiry, decoder), inquiry);
      replies.set(peer, member);
      // A response lists further addresses, to which we would send our login. So the list is used only if it
      // is as trustworthy as gossip: not if the response was relayed, nor if this tunnel is on a dedicated
      // host.
      if (!("response" in member) || member.isRelayed || this.tunnel.options.hop === null) return;
      this.#learn(destination, member.response.roster);
      await askAll();
    };
    const members = (): Member<T>[] => {
      const self = isOwnRegion ? [{ region, name: own.name, address: own.address, response: own }] : [];
      return distinct(destination, self, replies, this.tunnel.core.now());
    };
    await askAll();
    await this.#search(destination, members, askOne);
    return members().sort((one, other) => one.name.localeCompare(other.name, "en", { numeric: true }));
  }

  /** Behind a load balancer, a region's servers share one address. This dials it repeatedly, until all
   *  servers have responded or a round finds no further server. */
  async #search<T extends ResponseHeader>(
    destination: Destination,
    members: () => Member<T>[],
    askOne: (peer: SuperClusterPeer) => Promise<void>,
  ): Promise<void> {
    const unseen = (): number => members().filter(({ address }) => address === "").length;
    // Take the URLs from `urls`, where an address that is also configured has its credentials.
    const addresses = new Set(destination.announced.map(urlKey));
    const announced = destination.urls.filter((url) => addresses.has(urlKey(url)));
    const now = this.tunnel.core.now();
    if (announced.length === 0 || now < (this.#searchedAt.get(destination) ?? 0)) return;
    for (let before = unseen(); before > 0; before = unseen()) {
      const length = Math.min(SHARED_DIALS * members().length, SHARED_DIALS_MAX);
      const dials = Array.from({ length }, (_, at) => {
        return new SuperClusterPeer(this.tunnel, destination, announced[at % announced.length]!, this.flush);
      });
      const known = new Set(members().flatMap((member) => ("failure" in member ? [] : member.name)));
      this.#searchedAt.set(destination, now + SEARCH_MILLIS);
      await Promise.all(dials.map(askOne));
      for (const peer of dials) {
        const peers = this.peersOf(destination);
        if (peer.name === "" || known.has(peer.name) || peers.length >= REGION_URL_MAX) peer.close();
        else peers.push(peer);
        known.add(peer.name);
      }
      if (unseen() >= before) return;
      this.#searchedAt.delete(destination);
    }
  }

  #learn(destination: Destination, roster: readonly RosterEntry[]): void {
    const peers = this.peersOf(destination);
    const now = this.tunnel.core.now();
    for (const { address, name, ageMs } of roster) {
      const url = parseGatewayUrl(address);
      if (url === null || ageMs >= FORGET_MILLIS) continue;
      const known = peers.find((each) => each.address === urlKey(url));
      if (known === undefined && peers.length >= REGION_URL_MAX) continue;
      const peer = known ?? new SuperClusterPeer(this.tunnel, destination, url, this.flush);
      if (known === undefined) peers.push(peer);
      peer.name ||= name;
      peer.aliveAt = Math.max(peer.aliveAt, now - ageMs);
    }
  }

  #memberOf<T extends ResponseHeader>(peer: SuperClusterPeer, reply: Reply, inquiry: Inquiry<T>): Member<T> {
    const region = peer.destination.name;
    const result = "response" in reply ? { ...reply, response: inquiry.read(reply.response) } : reply;
    if (!("failure" in result)) {
      peer.name = "response" in result ? result.response.name : result.plain.name;
      if (!peer.isPlain) peer.aliveAt = this.tunnel.core.now();
    }
    return { region, name: peer.name || peer.address, address: peer.address, ...result };
  }

  /** Queries the peer directly and, if that fails or is slow, through another tunnel. The direct path may not
   *  exist, because gateways need no connectivity between one region's servers, nor to every address that a
   *  region announces. */
  async #reply(
    peer: SuperClusterPeer,
    { request, isRoutine }: Inquiry<ResponseHeader>,
    decoder: ResponseDecoder,
  ): Promise<Reply> {
    const { destination } = peer;
    const roundTripsMillis = ROUND_TRIPS * this.#roundTripMillis(destination);
    const withinMillis = Math.min(RESPONSE_MILLIS + roundTripsMillis, RESPONSE_MILLIS_MAX);
    const plainMillis = PLAIN_MILLIS[isRoutine ? "routine" : "asked"];
    const asking = peer.ask((tunnelId) => request(destination, tunnelId), withinMillis, plainMillis);
    // The size limit for all of a region's responses does not apply to our own region. Its tunnels are
    // trusted, and they send more rows when new rules are tried out.
    const own =
      destination === this.tunnel.localRegion ? new ResponseDecoder(Number.POSITIVE_INFINITY) : decoder;
    const direct = asking.then((outcome) => own.decode(outcome));
    const isExpected = isExpectedAt(peer, this.tunnel.core.now());
    if (!isExpected || (isRoutine && Number.isFinite(peer.respondedAt))) return direct;
    const late = this.#pause(withinMillis);
    const early = await Promise.race([direct, this.#pause(RELAY_AFTER_MILLIS + roundTripsMillis)]);
    if (early !== null && !("failure" in early)) return early;
    const relayed = Promise.race([this.#relayed(peer, request(destination, ""), decoder), late]);
    const first = await Promise.race([direct, relayed]);
    if (first !== null && !("failure" in first)) return first;
    const [one, other] = await Promise.all([direct, relayed]);
    return "failure" in one ? (other ?? one) : one;
  }

  /** Queries the peer through other tunnels. Returns null if that yields no reply from the peer. */
  async #relayed(peer: SuperClusterPeer, request: object, decoder: ResponseDecoder): Promise<Reply | null> {
    const { localRegion, regions } = this.tunnel;
    const places = peer.destination === localRegion ? [...regions.values()] : [peer.destination];
    const relays = places
      .flatMap((destination) => this.peersOf(destination))
      .filter(({ address, isPlain }) => address !== peer.address && !isPlain)
      .sort((one, other) => Math.max(other.respondedAt, 0) - Math.max(one.respondedAt, 0));
    const relayed = { ...request, via: { region: peer.destination.name, address: peer.address } };
    for (const relay of relays.slice(0, RELAYS_MAX)) {
      const reply = await relay.ask(() => relayed, RESPONSE_MILLIS, PLAIN_MILLIS.routine);
      if (!("response" in reply)) continue;
      const outcome = decoder.decode(reply);
      return "failure" in outcome ? null : { ...outcome, isRelayed: true };
    }
    return null;
  }

  /** Relays another tunnel's request, but only to an address that this tunnel would dial anyway. Returns the
   *  response without decoding it, or null if there is none. */
  async relay(
    region: string,
    address: string,
    request: Inquiry<ResponseHeader>["request"],
  ): Promise<Uint8Array | null> {
    const destination = this.destinations.find(({ name }) => name === region);
    const peer = destination && this.peersOf(destination).find((known) => known.address === address);
    if (peer === undefined) return null;
    const withinMillis = RELAYED_MILLIS + ROUND_TRIPS * this.#roundTripMillis(peer.destination);
    const reply = await peer.ask(
      (tunnelId) => request(peer.destination, tunnelId),
      withinMillis,
      PLAIN_MILLIS.asked,
    );
    return "failure" in reply ? null : "plain" in reply ? encodedResponse(reply) : reply.response;
  }

  /** Discards the cached replies of the region's nats-servers, so that the next request dials them again. */
  forgetPlain(destination: Destination): void {
    for (const peer of this.peersOf(destination)) peer.forgetPlain();
  }

  /** Forgets that this server ever responded. Its addresses then count as missing only while the gossip still
   *  lists them. */
  dismiss(region: string, name: string): void {
    for (const peer of [...this.#peers.values()].flat()) {
      if (peer.destination.name !== region || peer.name !== name) continue;
      peer.aliveAt = Number.NEGATIVE_INFINITY;
      peer.forgetPlain();
    }
  }

  #pause(millis: Millis): Promise<null> {
    return new Promise((resolve) => after(this.tunnel.core.environment.clock, millis, () => resolve(null)));
  }

  #roundTripMillis({ name }: Destination): Millis {
    const connections = this.tunnel.connectionsOf(name, "outbound");
    return Math.max(0, ...connections.map(({ dialed }) => dialed.keepalive.rttMillis));
  }
}

/** Whether the server failed to respond. It is false if we have no way to query the server. */
export function isMissing(member: Member<unknown>): boolean {
  return "failure" in member && member.address !== "" && !Object.values(UNASKED).includes(member.failure);
}

function isOwn(own: ResponseHeader, address: string, tunnelId: string): boolean {
  return tunnelId === "" ? address === own.address : tunnelId === own.id;
}

/** Whether a server should respond at the peer's address, because one recently did or the gossip lists the
 *  address. Only a tunnel on a dedicated host also relies on its configured URLs, which may be out of
 *  date. */
function isExpectedAt({ destination, address, aliveAt }: SuperClusterPeer, now: Millis): boolean {
  const isListed = destination.tunnel.options.hop === null ? destination.urls : destination.announced;
  return now - aliveAt < FORGET_MILLIS || isListed.some((url) => urlKey(url) === address);
}

/** Lists each server once, however many addresses lead to it, and adds the servers that are known only by
 *  name. */
function distinct<T extends ResponseHeader>(
  { name: region }: Destination,
  self: readonly Member<T>[],
  replies: ReadonlyMap<SuperClusterPeer, Member<T>>,
  now: Millis,
): Member<T>[] {
  const byName = new Map<string, Member<T>>();
  for (const member of [...self, ...replies.values()])
    if (!("failure" in member)) byName.getOrInsert(member.name, member);
  const responses = [...byName.values()].flatMap((member) => ("response" in member ? member.response : []));
  const failed = [...replies].filter(([, member]) => "failure" in member);
  const unnamed: Member<T>[] = [];
  for (const [peer, member] of failed) {
    const isAlias = responses.some(({ address }) => address === peer.address);
    if (!(byName.size === 0 || isExpectedAt(peer, now))) continue;
    if (peer.name !== "") byName.getOrInsert(peer.name, member);
    else if (!isAlias) unnamed.push(member);
  }
  const unseen = [...new Set(responses.flatMap(({ routed }) => routed))].filter((name) => !byName.has(name));
  // Assume that each failed address without a name belongs to one of the `unseen` servers. Skip that many
  // servers, so that none is listed twice.
  const named = unseen.slice(unnamed.length, REGION_URL_MAX).map((name) => {
    return {
      region,
      name,
      address: "",
      failure: "it is not reachable at any address of its region",
      isSilent: false,
    };
  });
  return [
    ...byName.values(),
    ...new Map(unnamed.map((member) => [member.address, member])).values(),
    ...named,
  ];
}
