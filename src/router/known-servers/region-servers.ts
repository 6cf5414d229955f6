// Tracks the servers of one remote cluster. Each server has exactly one gateway address. It names that
// address when it connects to us, and the server that we have dialed lists those of all that are running. The
// two texts are equal whatever DNS, NAT or further network interfaces lie in between.

import type { Millis } from "../../lib/clock.ts";
import type { ConnectedPeer } from "./connected-peers.ts";
import { ABSENT_MILLIS, hostIn, PLANNED_MILLIS, type ServerState } from "./server-state.ts";

/** The time that a cluster needs to connect through another server after one has stopped. */
export const RECONNECT_MILLIS: Millis = 5_000;

type Peers = ReadonlyMap<string, ConnectedPeer>;

interface Entry {
  name: string;
  /** Its latest connection; null if it has not had one. */
  peer: ConnectedPeer | null;
  /** The servers that were connected when it last was, by address. It cannot be one of those. */
  beside: Peers;
  isListed: boolean;
  /** When it left, and when it is to be reported; `since` is null while it is connected. */
  since: Millis | null;
  dueAt: Millis;
  isDismissed: boolean;
}

/** What is known of the remote cluster at one moment. */
export interface RegionSighting {
  /** Whether it is connected in both directions. */
  readonly isUp: boolean;
  /** The addresses that it lists, or null if they cannot be compared with `connected`. */
  readonly listed: readonly string[] | null;
  /** Whether it reports its own missing servers. Unlike us, it knows which were removed on purpose. */
  readonly hasReports: boolean;
  /** Its servers that are connected to any server of our cluster. */
  readonly connected: readonly ConnectedPeer[];
}

export class RegionServers {
  /** The servers by their gateway address. Servers that share an address have one entry. */
  readonly #entries = new Map<string, Entry>();
  #connected: readonly ConnectedPeer[] = [];
  #isUp = false;
  #upAt: Millis = Number.NEGATIVE_INFINITY;
  /** Nothing is reported before this time, because the servers may still be reconnecting after an outage. */
  #settledAt: Millis = 0;

  update({ isUp, listed, hasReports, connected }: RegionSighting, now: Millis): void {
    // The longer the outage was, the longer the servers may pause between their attempts.
    if (isUp && !this.#isUp)
      this.#settledAt = now + Math.min(now - this.#upAt + RECONNECT_MILLIS, ABSENT_MILLIS);
    if (isUp) this.#upAt = now;
    this.#isUp = isUp;
    this.#connected = connected;
    if (listed === null) return this.#entries.clear();
    const peers = new Map(connected.map((peer) => [peer.address, peer]));
    const running = new Set(listed);
    for (const [address, entry] of this.#entries) {
      review(entry, address, peers, running.has(address), now);
      if (hasReports && !entry.isListed && entry.since !== null) this.#entries.delete(address);
    }
    for (const address of running) if (!this.#entries.has(address)) this.#add(address, peers, now);
  }

  /** A server at a new address takes the place of one that has left, as when a pod is replaced. This also
   *  limits the entries to the length of the longest list. */
  #add(address: string, peers: Peers, now: Millis): void {
    const peer = peers.get(address);
    const gone = [...this.#entries].filter(([, { isListed }]) => !isListed);
    const [replaced] = gone.find(([, { name }]) => name !== "" && name === peer?.name) ?? gone[0] ?? [];
    if (replaced !== undefined) this.#entries.delete(replaced);
    const entry = {
      name: "",
      peer: null,
      beside: new Map(),
      isListed: false,
      since: null,
      dueAt: now,
      isDismissed: false,
    };
    review(entry, address, peers, true, now);
    this.#entries.set(address, entry);
  }

  /** A server that has only just left is omitted. */
  states(now: Millis): ServerState[] {
    const up = new Map(this.#connected.map((peer) => [peer.name || peer.id, peer]));
    // A connected server that is not listed may be a listed one whose address a proxy has changed.
    const unlisted = this.#connected.filter(({ address }) => !this.#entries.has(address));
    const absent = [...this.#entries].flatMap(([address, entry]): ServerState[] => {
      const { name, beside, isListed, since, dueAt, isDismissed } = entry;
      if (since === null || isDismissed) return [];
      const server = { ...named(name, address), since };
      if (!this.#isUp) return [{ ...server, state: "away" }];
      const mayBeUnlisted = unlisted.some((peer) => !beside.has(peer.address));
      if (mayBeUnlisted || now < Math.max(dueAt, this.#settledAt)) return [];
      return [{ ...server, state: isListed ? "cut off" : "missing" }];
    });
    const states = Array.from(
      up.values(),
      ({ name, address, box }): ServerState => ({ ...named(name, address), state: "up", since: null, box }),
    );
    return [...states, ...absent];
  }

  /** Stops reporting the absent servers with this name or host until they connect again. */
  dismiss(nameOrHost: string): boolean {
    const found = [...this.#entries].filter(
      ([address, { name, since, isDismissed }]) =>
        since !== null && !isDismissed && [name, hostIn(address)].includes(nameOrHost),
    );
    for (const [, entry] of found) entry.isDismissed = true;
    return found.length > 0;
  }
}

function review(entry: Entry, address: string, peers: Peers, isListed: boolean, now: Millis): void {
  const peer = peers.get(address);
  const wasListed = entry.isListed;
  entry.isListed = isListed;
  if (peer !== undefined) {
    Object.assign(entry, { name: peer.name, peer, beside: peers, since: null, isDismissed: false });
    return;
  }
  const isReported = entry.since !== null && now >= entry.dueAt;
  if (isListed && !wasListed) {
    // It has just started, so its time to connect begins now.
    Object.assign(entry, { since: now, dueAt: now + ABSENT_MILLIS, isDismissed: false });
  } else if (!isReported && (entry.since === null || isListed !== wasListed)) {
    entry.since ??= entry.peer?.leftAt ?? now;
    entry.dueAt = entry.since + (isListed ? ABSENT_MILLIS : PLANNED_MILLIS);
  }
}

function named(name: string, address: string): Pick<ServerState, "name" | "host"> {
  const host = hostIn(address);
  return { name: name || host, host };
}
