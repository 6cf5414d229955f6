// Records an incident when connections drop messages. It polls the connections' counters, so that dropping a
// message takes no extra work.

import type { Session } from "../../../connection/session/session.ts";
import type { Millis } from "../../../lib/clock.ts";
import { Count } from "../../../lib/counters.ts";
import { ClientSession } from "../../../router/client/session.ts";
import { GatewayOutbound } from "../../../router/gateway/outbound.ts";
import { LeafSession } from "../../../router/leaf/session.ts";
import type { AnyCore } from "../../../server/any-core.ts";
import type { IncidentCause } from "../../api/losses.ts";
import { About, type IncidentLog } from "./incident-log.ts";
import { aboutOf, useOf } from "./link-use.ts";

/** `account` is "" if it is unknown. */
type Drops = readonly [cause: IncidentCause, account: string, messages: number];

/** The drops of one connection that are already in the incident log. */
interface Recorded {
  readonly total: number;
  /** Messages by cause and account. */
  readonly counts: ReadonlyMap<string, number>;
}

export class DroppedMessages {
  readonly #recorded = new WeakMap<Session, Recorded>();

  constructor(
    private readonly core: AnyCore,
    private readonly log: IncidentLog,
  ) {}

  /** Records what the connection has dropped since the last call. Returns quickly if there are no new
   *  drops. */
  check(session: Session, now: Millis): void {
    const { counters, egress } = session;
    const unconfirmed = egress.queue?.drops.unconfirmedMessages ?? 0;
    const total =
      counters[Count.Dropped]! + counters[Count.Invalid]! + counters[Count.NameClash]! + unconfirmed;
    if (total === 0 || session.isUnauthenticated) return;
    const before = this.#recorded.get(session);
    if (total === before?.total) return;
    const counts = new Map<string, number>();
    const added: Drops[] = [];
    for (const [key, all] of Map.groupBy(this.#dropsOf(session), ([cause, name]) => `${cause} ${name}`)) {
      const [cause, account] = all[0]!;
      counts.set(key, sumOf(all));
      const more = counts.get(key)! - (before?.counts.get(key) ?? 0);
      if (more > 0) added.push([cause, account, more]);
    }
    this.#recorded.set(session, { total, counts });
    this.#record(session, added, now);
  }

  /** Records the incidents of a closed connection: its last drops, which include the messages still queued
   *  for it, and the disconnect of a slow consumer. */
  ended(session: Session, now: Millis): void {
    this.check(session, now);
    if (session instanceof ClientSession && session.closing!.startsWith("Slow Consumer")) {
      const accounts = [this.core.accounts.text(session.account)];
      this.log.add({ about: aboutOf(session), cause: "slow_consumer", at: now, accounts });
    }
  }

  #dropsOf(session: Session): Drops[] {
    const { counters, egress } = session;
    const isClient = session instanceof ClientSession;
    const own = isClient || session instanceof LeafSession ? this.core.accounts.text(session.account) : "";
    const { losses, unconfirmedMessages = 0 } = egress.queue?.drops ?? {};
    const tooLarge = counters[Count.TooLarge]!;
    const rest = counters[Count.Dropped]! - tooLarge - ((losses?.messages ?? 0) - unconfirmedMessages);
    const clashing = this.core.isTunnel ? undefined : this.core.clashes.dropped.get(session);
    return [
      ...Array.from(clashing ?? [], ([account, messages]): Drops => ["name_clash", account, messages]),
      ...Array.from(
        losses?.counts() ?? [],
        (loss): Drops => [loss.cause, loss.account || own, loss.messages],
      ),
      ["too_large", own, tooLarge],
      // A client's invalid message is not a loss: the client gets an error, so the message was never
      // accepted.
      ["invalid", own, isClient ? 0 : counters[Count.Invalid]!],
      [isClient ? "slow_consumer" : "over_budget", own, rest],
    ];
  }

  #record(session: Session, drops: readonly Drops[], at: Millis): void {
    const { core, log } = this;
    const use = useOf(core, session);
    if (use === "replaced" || this.#isUnusedStandbyLink(session)) return;
    const system = core.systemAccountName;
    const lost = drops.filter(([cause, account]) => {
      if (use !== "forwarding") return account !== "" && account !== system;
      // System account messages that are still queued at a close are not a loss. Servers exchange statistics
      // and Raft heartbeats until the last moment, so even a clean restart leaves some in the queue.
      return cause !== "closed" || account !== system;
    });
    const about = aboutOf(session);
    const peers = session instanceof LeafSession && about !== About.Own ? [session.peer.serverName] : [];
    const mostFirst = lost.toSorted((one, other) => other[2] - one[2]);
    for (const [cause, all] of Map.groupBy(mostFirst, ([cause]) => cause)) {
      const accounts = all.map(([, account]) => account).filter((account) => account !== "");
      log.add({ about, cause, at, messages: sumOf(all), accounts, peers });
    }
  }

  /** Whether this sidecar closed the link to become a standby, without ever having sent an application's
   *  message on it. This happens when the roles change while the servers start. */
  #isUnusedStandbyLink(session: Session): boolean {
    if (session.closing !== "Standby" || !(session instanceof GatewayOutbound)) return false;
    const { accounts, systemAccountName } = this.core;
    const system = session.accounts.get(accounts.idOf(systemAccountName));
    return system?.messages === session.counters[Count.OutMessages];
  }
}

function sumOf(drops: readonly Drops[]): number {
  return drops.reduce((sum, [, , messages]) => sum + messages, 0);
}
