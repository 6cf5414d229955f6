// Tracks allow_responses: temporary permissions to publish to the reply subjects of received requests.
// Source: client-and-auth.md §2, nats-server 2.15.

import { AgedMap } from "../../lib/aged-map.ts";
import { GRANTED_ANSWERS_MAX } from "../../lib/limits.ts";

/** Maximum number of responses to a request, and the time allowed for them; -1: no limit. */
export interface AllowedResponses {
  readonly max: number;
  readonly expiresMillis: number;
}

interface GrantedResponse {
  /** Remaining messages; -1: no limit. */
  left: number;
  readonly until: number;
}

/** The reply subjects that one connection may publish to. Times are in milliseconds. */
export class ResponsePermissions {
  readonly #granted: AgedMap<string, GrantedResponse>;

  constructor(
    readonly allowed: AllowedResponses,
    private readonly now: () => number,
    max = GRANTED_ANSWERS_MAX,
  ) {
    this.#granted = new AgedMap(max, (reply) => reply.length);
  }

  /** Whether these rights are the same. */
  isFor(allowed: AllowedResponses | null): boolean {
    return allowed?.max === this.allowed.max && allowed.expiresMillis === this.allowed.expiresMillis;
  }

  /** Permits responses to `reply`, after a message with this reply subject was delivered: `max` for the
   *  latest request. nats-server counts a further request with this reply subject as a response, so that a
   *  client which receives a request by two subscriptions may not answer it. */
  grant(reply: string): void {
    const { max, expiresMillis } = this.allowed;
    const now = this.now();
    this.#granted.delete(reply);
    this.#granted.dropWhile(({ until }) => until <= now || !this.#granted.hasRoom(reply.length));
    this.#granted.set(reply, {
      left: max,
      until: expiresMillis < 0 ? Number.POSITIVE_INFINITY : now + expiresMillis,
    });
  }

  /** Reports whether the subject may be published to, and counts the message. */
  use(subject: string): boolean {
    const granted = this.#granted.get(subject);
    if (granted === undefined || granted.until <= this.now()) return false;
    if (granted.left === 0) return false;
    if (granted.left > 0) granted.left--;
    return true;
  }
}
