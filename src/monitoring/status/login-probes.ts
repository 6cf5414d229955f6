// Finds out whether the next login at a hub or a region would fail, while the connection in use still works.
// An open connection can keep working for months after the other side has begun to refuse our certificate.

import type { DialFailure } from "../../connection/session/close.ts";
import type { Millis } from "../../lib/clock.ts";
import { Lasting } from "../../lib/lasting.ts";

/** Interval of the routine probes. Routine probes are needed because nothing tells us when a nats-server's
 *  certificates change. The interval is long because each probe leaves a few lines in that server's log. */
const ROUTINE_MILLIS: Millis = 600_000;

/** Pause before a refused login is tried again. It is also the minimum time between probes that a peer
 *  triggers by reporting new certificates. */
const RETRY_MILLIS: Millis = 15_000;

/** A peer to which this server is connected with TLS. */
export interface ProbeTarget {
  /** Identifies the target from one probe to the next. */
  readonly key: string;
  readonly peer: string;
  /** How often the peer's certificates have changed, according to its report; 0 if it sends no report. */
  readonly peerChanges: number;
  /** Opens test connections that carry no messages. Each promise resolves to that connection's failure, or to
   *  null if the login succeeded. */
  probe(): Promise<DialFailure | null>[];
}

export interface RefusedLogin {
  readonly peer: string;
  /** `code` is one of the reasons in docs/how-to/troubleshooting.md, and `why` is a description. */
  readonly code: string;
  readonly why: string;
  readonly since: Millis;
}

export class LoginProbes {
  /** A refusal counts only once it has repeated, because a single one may come from a server that is
   *  stopping. */
  readonly #refusals = new Lasting<Omit<RefusedLogin, "since">>();
  /** The keys of the targets that have refused the last probe. */
  #refusing = new Set<string>();
  #peerChanges = new Map<string, number>();
  #ownChanges = 0;
  #routineAt: Millis;
  #retryAt: Millis = 0;
  #isProbing = false;

  constructor(
    private readonly targets: () => ProbeTarget[],
    now: Millis,
  ) {
    this.#routineAt = now + ROUTINE_MILLIS;
  }

  get refused(): RefusedLogin[] {
    return this.#refusals.all.map(({ value, since }) => ({ ...value, since }));
  }

  /** Runs the probes that are due. Call it every few seconds. `ownChanges` counts the changes of this
   *  server's certificates. */
  async check(ownChanges: number, now: Millis): Promise<void> {
    const isForAll = ownChanges !== this.#ownChanges || now >= this.#routineAt;
    if (this.#isProbing || (!isForAll && now < this.#retryAt)) return;
    this.#ownChanges = ownChanges;
    if (isForAll) this.#routineAt = now + ROUTINE_MILLIS;
    const targets = this.targets();
    const hasChanged = ({ key, peerChanges }: ProbeTarget): boolean =>
      peerChanges > 0 && peerChanges !== this.#peerChanges.get(key);
    const due = targets.filter((each) => isForAll || hasChanged(each) || this.#refusing.has(each.key));
    this.#peerChanges = new Map(targets.map(({ key, peerChanges }) => [key, peerChanges]));
    this.#isProbing = true;
    const refusals = (await Promise.all(due.map(refusalOf))).filter((each) => each !== null);
    this.#isProbing = false;
    this.#refusals.check(refusals, now);
    this.#refusing = new Set(refusals.map(([key]) => key));
    const isUnconfirmed = refusals.length > this.#refusals.all.length;
    this.#retryAt = isUnconfirmed ? now : now + RETRY_MILLIS;
  }
}

/** Probes the target and returns its refusal. Returns null if one of its URLs accepts the login, or if none
 *  of the failures is a refusal. */
async function refusalOf(target: ProbeTarget): Promise<[key: string, Omit<RefusedLogin, "since">] | null> {
  const results = await Promise.all(target.probe());
  const refusal = results.includes(null) ? null : results.find((each) => isRefusal(each!));
  return refusal
    ? [target.key, { peer: target.peer, code: refusal.reason, why: refusal.why || refusal.reason }]
    : null;
}

/** Whether the peer refused the login. A failure because it is unreachable, slow or full does not count,
 *  since that says nothing about certificates. */
function isRefusal({ reason, why }: DialFailure): boolean {
  return !/^(Dial Failed|Stale Connection|Maximum|Server Shutdown)|timeout/i.test(`${reason} ${why}`);
}
