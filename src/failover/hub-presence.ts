// The marks on one connection to the cluster: shows ours, asks, answers, and remembers those of other
// servers.

import type { Millis } from "../lib/clock.ts";
import { MARKS_MAX } from "../lib/limits.ts";
import { base62, type Random } from "../lib/random.ts";
import { gatewayOf, type HubSeat, isProved, type Mark, presenceSubject, readPresence } from "./presence.ts";

const NONCE_CHARACTERS = 12;
/** Answers count for this many of our last questions. */
const OPEN_QUESTIONS = 16;
const SUBJECTS_MAX = 4;

/** Another connection that claims to carry the account. */
export interface Claim {
  /** The gateway name of its server. */
  readonly gateway: string;
  mark: Mark;
  /** Two for a moment, while an answer replaces the mark. */
  readonly subjects: Set<string>;
  hasAnswered: boolean;
  /** Number of our questions since its last answer. */
  unanswered: number;
  isProved: boolean;
  /** Another fence would not help: if the mark stays, a client of the cluster holds it. */
  isFenced: boolean;
}

/** A sign of life at the cluster: a question, or the answer to one of ours. */
export interface MarkSign {
  readonly gateway: string;
  readonly mark: Mark;
  readonly isProved: boolean;
  /** When the question arrived, or when we asked. */
  readonly at: Millis;
}

export interface MarksContext {
  readonly random: Random;
  /** Proves our marks. */
  readonly key: string;
  /** The key of another server of our region; null if no heartbeat has told it. */
  keyOf(gateway: string): string | null;
}

export class HubMarks {
  /** See Mark.regions. Call show() after a change. */
  regions: readonly string[] = [];
  askedAt: Millis = Number.NEGATIVE_INFINITY;
  /** Another server has carried the account since this connection began. */
  hasMet = false;
  /** Gateway names of the servers whose proved mark the cluster has removed. */
  readonly removed = new Set<string>();
  readonly #claims = new Map<string, Claim>();
  /** When we asked, by nonce. */
  readonly #questions = new Map<string, Millis>();
  readonly #nonce: string;
  #shown: { readonly term: number; readonly subject: string } | null = null;

  constructor(
    private readonly context: MarksContext,
    readonly seat: HubSeat,
    /** Adds or removes interest at the hub. */
    private readonly write: (subject: string, isThere: boolean) => void,
  ) {
    this.#nonce = base62(context.random, NONCE_CHARACTERS);
  }

  get claims(): Claim[] {
    return [...this.#claims.values()];
  }

  /** The term in our mark; null while we show none. */
  get term(): number | null {
    return this.#shown?.term ?? null;
  }

  /** Shows our mark. The one before goes afterwards, so that the cluster always has one. */
  show(term: number, answers = ""): void {
    const before = this.#shown?.subject;
    const subject = this.#subject(term, this.#nonce, answers);
    if (subject === before) return;
    this.#shown = { term, subject };
    this.write(subject, true);
    if (before !== undefined) this.write(before, false);
  }

  /** Asks who carries the account. */
  ask(now: Millis): void {
    const nonce = base62(this.context.random, NONCE_CHARACTERS);
    this.askedAt = now;
    for (const claim of this.#claims.values()) claim.unanswered++;
    this.#questions.set(nonce, now);
    if (this.#questions.size > OPEN_QUESTIONS) this.#questions.delete(this.#questions.keys().next().value!);
    const subject = this.#subject(null, nonce, "");
    this.write(subject, true);
    this.write(subject, false);
  }

  /** The hub has new interest below PRESENCE_PREFIX. */
  add(subject: string, now: Millis): MarkSign | null {
    const mark = readPresence(subject);
    if (mark === null || mark.cluster === this.seat.cluster) return null;
    // A hub can have any number of servers that share no region. Their answers would displace each other's
    // claims, and each would cause the next question.
    if (!mark.regions.some((region) => this.regions.includes(region))) return null;
    const gateway = gatewayOf(mark.cluster);
    const sign = { gateway, mark, isProved: this.#proves(gateway, subject), at: now };
    if (mark.term === null) {
      if (this.#shown !== null) this.show(this.#shown.term, mark.nonce);
      return sign;
    }
    const known = this.#claims.get(idOf(mark));
    const claim = known ?? this.#newClaim(gateway, mark);
    const at = this.#questions.get(mark.answers);
    if (claim.subjects.size < SUBJECTS_MAX) claim.subjects.add(subject);
    // Two that carry must find out at once which of them stays.
    const isNews = known?.mark.term !== mark.term || known.mark.regions.join() !== mark.regions.join();
    if (isNews && at === undefined && this.#shown !== null) this.ask(now);
    this.hasMet = true;
    claim.mark = mark;
    claim.isProved ||= sign.isProved;
    if (at === undefined) return null;
    claim.hasAnswered = true;
    claim.unanswered = 0;
    claim.isFenced = false;
    return { ...sign, at };
  }

  /** The hub has removed such interest. Returns true if that ends a proved claim. */
  remove(subject: string): boolean {
    const mark = readPresence(subject);
    const claim = mark === null ? undefined : this.#claims.get(idOf(mark));
    if (claim === undefined || !claim.subjects.delete(subject) || claim.subjects.size > 0) return false;
    this.#claims.delete(idOf(claim.mark));
    if (claim.isProved) this.removed.add(claim.gateway);
    return claim.isProved;
  }

  /** Call it when a heartbeat has brought a new key: the marks may have come first. */
  proveAgain(): void {
    for (const claim of this.#claims.values())
      claim.isProved ||= [...claim.subjects].some((subject) => this.#proves(claim.gateway, subject));
  }

  /** Whether the cluster has a proved mark of this server. */
  shows(gateway: string): boolean {
    return this.claims.some((claim) => claim.isProved && claim.gateway === gateway);
  }

  /** Clients can invent any number of marks. Those make room first. */
  #newClaim(gateway: string, mark: Mark): Claim {
    if (this.#claims.size >= MARKS_MAX) {
      const { claims } = this;
      this.#claims.delete(idOf((claims.find((claim) => !isCredible(claim)) ?? claims[0]!).mark));
    }
    const subjects = new Set<string>();
    const claim = {
      gateway,
      mark,
      subjects,
      hasAnswered: false,
      unanswered: 0,
      isProved: false,
      isFenced: false,
    };
    this.#claims.set(idOf(mark), claim);
    return claim;
  }

  #proves(gateway: string, subject: string): boolean {
    const key = this.context.keyOf(gateway);
    return key !== null && isProved(subject, key);
  }

  #subject(term: number | null, nonce: string, answers: string): string {
    return presenceSubject({ ...this.seat, term, regions: this.regions, nonce, answers }, this.context.key);
  }
}

/** Whether a client of the cluster cannot have invented it. */
export function isCredible({ isProved, hasAnswered }: Claim): boolean {
  return isProved || hasAnswered;
}

/** The same for all marks of one connection. */
function idOf({ name, cluster, hub, nonce }: Mark): string {
  return JSON.stringify([name, cluster, hub, nonce]);
}
