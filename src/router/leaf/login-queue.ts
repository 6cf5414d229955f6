// Limits the number of concurrent logins at each hub. A sidecar logs in once for each account, and again each
// time it fences another server in an account (fence.ts). A thousand handshakes at once would all miss their
// deadlines, and so would their retries.

import type { Millis } from "../../lib/clock.ts";
import type { LeafDialRequest } from "./hub-session.ts";
import { leafUrlKey } from "./leaf-url.ts";

/** Maximum number of concurrent logins at one hub. It is enough to keep a nearby hub busy. */
export const LOGINS_MAX = 16;

interface HubLogins {
  readonly running: Set<LeafDialRequest>;
  readonly waiting: LeafDialRequest[];
}

export class LoginQueue {
  /** One queue for each `host:port`, so that a silent hub does not hold up the logins at the others. */
  readonly #hubs = new Map<string, HubLogins>();

  /** When a login last succeeded while others waited for the same hub. */
  advancedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(private readonly dial: (request: LeafDialRequest) => void) {}

  add(request: LeafDialRequest): void {
    const key = leafUrlKey(request.url);
    const hub = this.#hubs.get(key) ?? { running: new Set(), waiting: [] };
    this.#hubs.set(key, hub);
    hub.waiting.push(request);
    this.#start(hub, LOGINS_MAX);
  }

  succeeded(request: LeafDialRequest, now: Millis): void {
    if (this.#hubs.get(leafUrlKey(request.url))?.waiting.length) this.advancedAt = now;
    this.end(request);
  }

  /** Call it when the login has succeeded or failed. Further calls do nothing. If the hub could not be
   *  dialed, all waiting logins are started at once, so that they fail quickly and move on to their next
   *  URL. */
  end(request: LeafDialRequest, isUnreachable = false): void {
    const key = leafUrlKey(request.url);
    const hub = this.#hubs.get(key);
    if (hub?.running.delete(request) !== true) return;
    this.#start(hub, isUnreachable ? Number.POSITIVE_INFINITY : LOGINS_MAX);
    if (hub.running.size === 0) this.#hubs.delete(key);
  }

  clear(): void {
    this.#hubs.clear();
  }

  #start({ running, waiting }: HubLogins, limit: number): void {
    const started: LeafDialRequest[] = [];
    while (running.size < limit && waiting.length > 0) {
      const request = waiting.shift()!;
      if (request.fence?.isNeeded === false) request.fence.attemptEnded(false);
      else {
        running.add(request);
        started.push(request);
      }
    }
    for (const request of started) this.dial(request);
  }
}
