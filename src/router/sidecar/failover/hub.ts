// The failover state of one leaf node connection to the cluster. It maintains our presence subscription,
// sends and answers probes, and tracks the presence subscriptions of other servers. presence.ts defines their
// format.

import { type Millis, NEVER } from "../../../lib/clock.ts";
import { CLAIMS_MAX } from "../../../lib/limits.ts";
import { base62, type Random } from "../../../lib/random.ts";
import { gatewayOf } from "../../../lib/region-name.ts";
import type { HubSession } from "../../leaf/hub-session.ts";
import { hasValidMac, type Presence, presenceSubject, readPresence } from "./presence.ts";

const NONCE_CHARACTERS = 12;
/** How many of our latest probes are remembered. A reply to an older probe does not count. */
const OPEN_PROBES = 16;
/** The maximum number of presence subscriptions that are tracked for one claim. */
const SUBJECTS_MAX = 4;

/** Another server's claim to forward the account, which it makes with a presence subscription. */
export interface Claim {
  /** The gateway name of the claiming server. */
  readonly gateway: string;
  presence: Presence;
  /** The claim's presence subscriptions. There are two for a moment, while a probe reply replaces one. */
  readonly subjects: Set<string>;
  hasReplied: boolean;
  /** How many probes we have sent since the claim's last reply. */
  unansweredProbes: number;
  /** Whether one of the claim's subscriptions had a valid MAC. */
  isAuthentic: boolean;
  /** Whether to stop fencing this claim. A subscription that has survived a fence belongs to an ordinary
   *  client of the cluster, which no fence can disconnect. */
  isFenced: boolean;
}

/** Another server's probe, or its reply to one of our probes. */
export interface PresenceEvent {
  readonly gateway: string;
  readonly presence: Presence;
  readonly isAuthentic: boolean;
  /** For a probe: when it arrived. For a reply: when we sent the probe that it answers. */
  readonly at: Millis;
}

export interface MacKeys {
  readonly key: string;
  /** Returns the named server's MAC key. Only the peer's key is known, and only after a heartbeat; otherwise
   *  the result is null. */
  keyOf(gateway: string): string | null;
}

export class Hub {
  /** The value of `Presence.regions` in our subscriptions. Call show() after changing it. */
  regions: readonly string[] = [];
  probedAt: Millis = Number.NEGATIVE_INFINITY;
  /** Another server has claimed the account since this connection began. */
  wasClaimed = false;
  /** Gateway names of the servers whose authentic presence subscription the cluster has removed. */
  readonly removed = new Set<string>();
  /** The connection has passed the check for conflicting servers (conflicts.ts). */
  isAdmitted = false;
  /** The conflicting server that keeps this connection from being admitted, when it was last seen, and the
   *  configuration error to report. See conflicts.ts. */
  conflict: { readonly gateway: string; seenAt: Millis; readonly problem: string | null } | null = null;
  /** The state that fence.ts keeps for this connection. */
  readonly fence = {
    /** The last election term in which we checked this account for rival servers, and fenced any we found. */
    term: -1,
    /** When the latest fence began, and how many of its logins are still in progress. */
    latest: { at: Number.NEGATIVE_INFINITY, running: 0 },
    /** Since when a rival has claimed the account; NEVER while there is no rival. */
    rivalSince: NEVER,
    withholdsUntil: 0,
    /** When we last saw the peer's claim to this account. While that claim exists, the cluster may also hold
     *  the peer's old interest, for example after one of the cluster's routes has failed. */
    peerClaimedAt: Number.NEGATIVE_INFINITY,
  };
  readonly #claims = new Map<string, Claim>();
  /** When we sent each open probe, by nonce. */
  readonly #probes = new Map<string, Millis>();
  readonly #nonce: string;
  #shown: { readonly term: number; readonly subject: string } | null = null;

  constructor(
    readonly session: HubSession,
    private readonly keys: MacKeys,
    private readonly random: Random,
  ) {
    this.#nonce = base62(random, NONCE_CHARACTERS);
  }

  get claims(): Claim[] {
    return [...this.#claims.values()];
  }

  get isClaimed(): boolean {
    return this.#claims.size > 0;
  }

  /** The term in our presence subscription; null while we have no such subscription. */
  get term(): number | null {
    return this.#shown?.term ?? null;
  }

  /** Creates or replaces our presence subscription. The old one ends last, so that there is no gap. */
  show(term: number, repliesTo = ""): void {
    const before = this.#shown?.subject;
    const subject = this.#subject(term, this.#nonce, repliesTo);
    if (subject === before) return;
    this.#shown = { term, subject };
    this.session.writePresence(subject, true);
    if (before !== undefined) this.session.writePresence(before, false);
  }

  /** Ends our presence subscription. Also forgets the claims that have ended, because they belong to earlier
   *  terms. */
  hide(): void {
    if (this.#shown !== null) this.session.writePresence(this.#shown.subject, false);
    this.#shown = null;
    this.removed.clear();
    this.wasClaimed = this.isClaimed;
  }

  /** Sends a probe, which asks which server forwards the account. */
  probe(now: Millis): void {
    const nonce = base62(this.random, NONCE_CHARACTERS);
    this.probedAt = now;
    for (const claim of this.#claims.values()) claim.unansweredProbes++;
    this.#probes.set(nonce, now);
    if (this.#probes.size > OPEN_PROBES) this.#probes.delete(this.#probes.keys().next().value!);
    const subject = this.#subject(null, nonce, "");
    this.session.writePresence(subject, true);
    this.session.writePresence(subject, false);
  }

  /** Whether the nonce belongs to a probe that we sent at `since` or later. */
  hasProbed(nonce: string, since: Millis): boolean {
    return (this.#probes.get(nonce) ?? Number.NEGATIVE_INFINITY) >= since;
  }

  /** Handles new interest below PRESENCE_PREFIX. Returns an event if it is a probe or a reply to one of our
   *  probes; otherwise null. */
  onAdded(subject: string, now: Millis): PresenceEvent | null {
    const presence = readPresence(subject);
    if (presence === null || presence.cluster === this.session.loginCluster) return null;
    // Ignore sidecars that share no region with us. A cluster can have any number of them: their replies
    // would evict each other's claims, and each reply would trigger another probe.
    if (!this.sharesRegion(presence)) return null;
    const gateway = gatewayOf(presence.cluster);
    const event = { gateway, presence, isAuthentic: this.#isAuthentic(gateway, subject), at: now };
    if (presence.term === null) {
      if (this.#shown !== null) this.show(this.#shown.term, presence.nonce);
      return event;
    }
    const known = this.#claims.get(idOf(presence));
    const claim = known ?? this.#newClaim(gateway, presence);
    const at = this.#probes.get(presence.repliesTo);
    if (claim.subjects.size < SUBJECTS_MAX) claim.subjects.add(subject);
    // Probe a new claim at once: two servers that both forward must quickly find out which of them stays.
    const isNews =
      known?.presence.term !== presence.term || known.presence.regions.join() !== presence.regions.join();
    if (isNews && at === undefined && this.#shown !== null) this.probe(now);
    this.wasClaimed = true;
    claim.presence = presence;
    claim.isAuthentic ||= event.isAuthentic;
    if (at === undefined) return null;
    claim.hasReplied = true;
    claim.unansweredProbes = 0;
    claim.isFenced = false;
    return { ...event, at };
  }

  /** Handles removed interest below PRESENCE_PREFIX. Returns true if that ends an authentic claim. */
  onRemoved(subject: string): boolean {
    const presence = readPresence(subject);
    const claim = presence === null ? undefined : this.#claims.get(idOf(presence));
    if (claim === undefined || !claim.subjects.delete(subject) || claim.subjects.size > 0) return false;
    this.#claims.delete(idOf(claim.presence));
    if (claim.isAuthentic) this.removed.add(claim.gateway);
    return claim.isAuthentic;
  }

  /** Verifies the claims' MACs again. Call it when a heartbeat has a new key, because the subscriptions may
   *  have arrived before the key. */
  verifyAgain(): void {
    for (const claim of this.#claims.values())
      claim.isAuthentic ||= [...claim.subjects].some((subject) => this.#isAuthentic(claim.gateway, subject));
  }

  /** Whether the cluster has an authentic presence subscription of the named server. */
  shows(gateway: string): boolean {
    return this.claims.some((claim) => claim.isAuthentic && claim.gateway === gateway);
  }

  /** Whether the author of the presence subscription and this server would forward some of the same
   *  messages. */
  sharesRegion({ regions }: Presence): boolean {
    return regions.some((region) => this.regions.includes(region));
  }

  /** Adds a claim. Clients can forge any number of claims, so at the limit a claim that is not credible is
   *  evicted first. */
  #newClaim(gateway: string, presence: Presence): Claim {
    if (this.#claims.size >= CLAIMS_MAX) {
      const { claims } = this;
      this.#claims.delete(idOf((claims.find((claim) => !isCredible(claim)) ?? claims[0]!).presence));
    }
    const state = { hasReplied: false, unansweredProbes: 0, isAuthentic: false, isFenced: false };
    const claim = { gateway, presence, subjects: new Set<string>(), ...state };
    this.#claims.set(idOf(presence), claim);
    return claim;
  }

  #isAuthentic(gateway: string, subject: string): boolean {
    const key = this.keys.keyOf(gateway);
    return key !== null && hasValidMac(subject, key);
  }

  #subject(term: number | null, nonce: string, repliesTo: string): string {
    const { seat } = this.session;
    return presenceSubject({ ...seat, term, regions: this.regions, nonce, repliesTo }, this.keys.key);
  }
}

/** Whether the claim is *credible*: it has a valid MAC, or has replied to a probe. A client of the cluster
 *  can forge neither, so the claim comes from a real server. */
export function isCredible({ isAuthentic, hasReplied }: Claim): boolean {
  return isAuthentic || hasReplied;
}

/** Returns a key that is equal for all presence subscriptions of one connection. */
function idOf({ name, cluster, hub, nonce }: Presence): string {
  return JSON.stringify([name, cluster, hub, nonce]);
}
