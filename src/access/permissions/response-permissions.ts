// Tracks allow_responses: temporary permissions to publish to the reply subjects of received requests.
// Source: client-and-auth.md §2, nats-server 2.15.

import { AgedMap } from "../../lib/aged-map.ts";
import { GRANTED_ANSWERS_MAX } from "../../lib/limits.ts";

/** The maximum number of responses to a request, and the time allowed for them. -1 means unlimited. */
export interface AllowedResponses {
  readonly max: number;
  readonly expiresMillis: number;
}

interface GrantedResponse {
  /** The number of responses still allowed, or -1 for unlimited. */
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

  /** Reports whether `allowed` equals the limits that this object was created with. */
  isFor(allowed: AllowedResponses | null): boolean {
    return allowed?.max === this.allowed.max && allowed.expiresMillis === this.allowed.expiresMillis;
  }

  /** Permits up to `max` responses to `reply`. Call it when a request with this reply subject is delivered.
   *  As in nats-server, another request with the same reply counts as a response while the permission lasts,
   *  and renews it only afterwards. Source: deliverMsg in client.go. */
  grant(reply: string): void {
    if (this.use(reply)) return;
    const { max, expiresMillis } = this.allowed;
    const now = this.now();
    const isNew = this.#granted.get(reply) === undefined;
    this.#granted.dropWhile(({ until }) => until <= now || (isNew && !this.#granted.hasRoom(reply.length)));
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
