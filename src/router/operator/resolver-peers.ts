// Connects the account resolver to other servers' resolvers through the system account. It sends our requests
// and answers theirs. Source: account-updates.md §3.

import { RESOLVER_PACK, RESOLVER_SUBJECTS } from "../../access/jwt/resolver-messages.ts";
import type { Log } from "../../lib/log.ts";
import { base62, type Random } from "../../lib/random.ts";
import type { LeafSession } from "../leaf/session.ts";
import type { InternalMessage } from "../routing/receivers/system-subscriptions.ts";
import type { System } from "../system.ts";
import type { OperatorCore } from "./core.ts";
import type { AccountResolver, ResolverPeers } from "./resolver.ts";

type OnReply = (payload: Uint8Array) => void;

/** Maximum number of requests that wait for responses; beyond it the oldest is dropped. */
const OPEN_MAX = 1_024;
const INBOX_CHARACTERS = 22;

export class SystemPeers implements ResolverPeers {
  readonly #inbox: string;
  readonly #open = new Map<string, OnReply>();
  #requestCount = 0;

  constructor(
    private readonly system: System,
    random: Random,
  ) {
    this.#inbox = `_INBOX.${base62(random, INBOX_CHARACTERS)}`;
    system.subscribe(`${this.#inbox}.*`, (message) => this.#onReply(message));
  }

  reaches(subject: string): boolean {
    return this.system.isWanted(subject);
  }

  request(subject: string, payload: Uint8Array, onReply: OnReply): void {
    // Consecutive requests with the same callback share a reply subject, and so count once towards OPEN_MAX.
    // A cache that catches up requests all its accounts at once, and would otherwise drop its first requests.
    if (this.#open.get(`${this.#inbox}.${this.#requestCount}`) !== onReply) this.#requestCount++;
    const reply = `${this.#inbox}.${this.#requestCount}`;
    this.#open.set(reply, onReply);
    const [oldest] = this.#open.keys();
    if (this.#open.size > OPEN_MAX && oldest !== undefined) this.#open.delete(oldest);
    this.system.publish(subject, payload, reply);
  }

  #onReply({ subject, payload }: InternalMessage): void {
    this.#open.get(subject)?.(payload);
  }
}

/** Detects new connections to hubs in the system account. Updates from the hubs' resolvers arrive only while
 *  such a connection forwards messages, so a standby misses them, and must catch up when it becomes
 *  active. */
export class SystemHubs {
  readonly #known = new WeakSet<LeafSession>();

  constructor(private readonly core: Pick<OperatorCore, "system" | "leafsOf">) {}

  /** Whether, since the last call, a connection has begun to receive all updates and to forward requests. */
  hasNew(): boolean {
    const { core } = this;
    const account = core.system.account;
    const added = [...core.leafsOf(account)].filter(
      (each) => !each.peer.isSpoke && each.isSnapshotSent && !this.#known.has(each),
    );
    for (const each of added) this.#known.add(each);
    return added.length > 0;
  }
}

/** Subscribes the resolver to the requests of other resolvers and of tools such as nsc. */
export function serveResolverRequests(system: System, resolver: AccountResolver, log: Log): void {
  const onRequest = ({ subject, reply, payload }: InternalMessage): void => {
    const answered = resolver.answerRequest(subject, payload);
    if (answered === null) return;
    if (answered.refusal !== null) log.warn(`Account JWT rejected: ${answered.refusal.text}`);
    if (reply.length > 0) for (const text of answered.replies) system.publish(reply, text);
  };
  for (const subject of RESOLVER_SUBJECTS) system.subscribe(subject, onRequest);
  // A pack request asks for all account JWTs of a resolver. Only a `full` resolver answers such requests from
  // other servers; any other resolver answers only this server's clients and leaf nodes. The requester needs
  // the answer of only one resolver, but accepts several.
  if (resolver.isFull) system.subscribe(RESOLVER_PACK, onRequest);
  else system.subscribeHere(RESOLVER_PACK, onRequest);
}
