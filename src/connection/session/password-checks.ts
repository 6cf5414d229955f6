// Checks passwords on other threads, a few at a time, with round robin between source addresses. One bcrypt
// check takes about 0.1 s.

import { digest } from "../../lib/digest.ts";
import { WAITING_LOGINS_MAX } from "../../lib/limits.ts";
import type { Log } from "../../lib/log.ts";
import type { CloseReason } from "./close.ts";
import type { Address } from "./session.ts";
import { FairQueue } from "./source-limits.ts";

/** Returns whether `given` matches the password or hash `wanted`, or a function that checks it on another
 *  thread. */
export type PasswordMatches = (given: string, wanted: string) => boolean | (() => Promise<boolean>);

/** Checks a password for a login. It returns "waits" if the check runs in the background. The login is then
 *  repeated when the check has finished. */
export type AskPassword = (given: string, wanted: string) => boolean | "waits";

/** A connection that waits for a login decision. */
export interface Waiter {
  /** The connection's name in log lines. */
  readonly name: string;
  readonly remote: Address;
  /** If not null, the connection is closing and needs no decision. */
  readonly closing: CloseReason | null;
  /** Repeats the login. Does nothing if the connection is closed. */
  resume(): void;
}

export interface PasswordEnvironment {
  readonly log: Log;
  readonly passwordMatches: PasswordMatches;
  /** How many passwords are checked in parallel, on other threads. The default is one. */
  readonly passwordThreads?: number;
}

interface Check {
  readonly from: Waiter;
  readonly given: string;
  readonly wanted: string;
  find(): Promise<boolean>;
}

interface Answer {
  readonly given: string;
  readonly wanted: string;
  readonly isRight: boolean;
}

export class PasswordChecks {
  readonly #waiting = new FairQueue<Check>(WAITING_LOGINS_MAX);
  #running = 0;
  /** The results of finished checks. Each is kept until its login is repeated. */
  readonly #answers = new WeakMap<Waiter, Answer>();
  /** For each configured gateway password, the digest of the last password that matched it. */
  readonly #matched = new Map<string, string>();

  constructor(private readonly environment: PasswordEnvironment) {}

  checkFor(from: Waiter): AskPassword {
    return (given, wanted) => {
      const known = this.#answers.get(from);
      this.#answers.delete(from);
      if (known !== undefined && known.given === given && known.wanted === wanted) return known.isRight;
      const find = this.environment.passwordMatches(given, wanted);
      if (typeof find === "boolean") return find;
      const refused = this.#waiting.push(from.remote.ip, { from, given, wanted, find });
      if (refused !== null) this.#refuse(refused, from);
      if (refused?.from === from) return false;
      this.#next();
      return "waits";
    };
  }

  /** Like checkFor(), but accepts a password at once if it has matched before. Without this shortcut, an
   *  attacker who shares a region's address, as behind a load balancer, could delay the region's logins until
   *  they time out. Do not use it for clients: the quick answer lets a peer test guesses as fast as if the
   *  password were stored in plain text. */
  checkForGateway(from: Waiter): AskPassword {
    const check = this.checkFor(from);
    return (given, wanted) => {
      const isRight = this.#matched.get(wanted) === digest(given) || check(given, wanted);
      if (isRight === true) this.#matched.set(wanted, digest(given));
      return isRight;
    };
  }

  /** Repeats the login of an open connection after a reload. Calls `decide` now, and again whenever a
   *  password check that it waits for is done, unless the connection has closed. `known` is the configured
   *  password that the login matched before, and is not checked again. */
  repeat(of: Omit<Waiter, "resume">, known: string | null, decide: (check: AskPassword) => void): void {
    const { name, remote } = of;
    const resume = (): void => {
      const check = this.checkFor(waiter);
      if (of.closing === null) decide((given, wanted) => wanted === known || check(given, wanted));
    };
    const waiter: Waiter = {
      name,
      remote,
      resume,
      get closing() {
        return of.closing;
      },
    };
    resume();
  }

  /** Refuses a check because the queue is full. `asking` is the connection whose login is running right now:
   *  it learns of its own refusal from a return value. Any other connection is resumed, so that its login
   *  fails. */
  #refuse(check: Check, asking: Waiter): void {
    this.environment.log.warn(`${check.from.name} - too many pending password checks`);
    if (check.from !== asking) this.#decide(check, false);
  }

  #next(): void {
    const { passwordThreads = 1 } = this.environment;
    while (this.#running < passwordThreads) {
      const check = this.#waiting.shift();
      if (check === undefined) return;
      // The connection has closed meanwhile.
      if (check.from.closing !== null) continue;
      this.#running++;
      void check.find().then((isRight) => {
        this.#running--;
        this.#next();
        this.#decide(check, isRight);
      });
    }
  }

  #decide({ from, given, wanted }: Check, isRight: boolean): void {
    this.#answers.set(from, { given, wanted, isRight });
    from.resume();
  }
}
