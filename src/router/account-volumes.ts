// Counts the messages and bytes that each account has sent and received, by kind of connection.

import type { Session } from "../connection/session/session.ts";
import { Count } from "../lib/counters.ts";
import { ClientSession } from "./client/session.ts";
import { GatewayInbound } from "./gateway/inbound.ts";
import { GatewayOutbound } from "./gateway/outbound.ts";
import { LeafSession } from "./leaf/session.ts";
import { addVolume, type Volume, type Volumes } from "./routing/receivers/targets.ts";

const KINDS = ["clients", "gateways", "leafs", "routes"] as const;

export type CountedKind = (typeof KINDS)[number];

type AccountEntry = Record<CountedKind, Volumes> & { slowConsumers: number };

export class AccountVolumes {
  readonly #accounts = new Map<number, AccountEntry>();

  /** Returns the account's entry. It is always the same object, so a route can keep it and add its counts
   *  directly. */
  of(account: number): AccountEntry {
    let entry = this.#accounts.get(account);
    if (entry === undefined) {
      entry = { clients: none(), gateways: none(), leafs: none(), routes: none(), slowConsumers: 0 };
      this.#accounts.set(account, entry);
    }
    return entry;
  }

  /** Adds the counters of a client, leaf node or gateway. */
  add(session: Session): void {
    if (session instanceof GatewayInbound) {
      for (const [id, { messages, bytes }] of session.accounts)
        if (messages > 0) addVolume(this.of(id).gateways.received, messages, bytes);
    } else if (session instanceof GatewayOutbound) {
      for (const [id, { messages, bytes }] of session.accounts.kept)
        if (messages > 0) addVolume(this.of(id).gateways.sent, messages, bytes);
    } else if (
      (session instanceof ClientSession || session instanceof LeafSession) &&
      session.account !== 0
    ) {
      const { account, counters, closing, ended } = session;
      const entry = this.of(account);
      const { received, sent } = session instanceof LeafSession ? entry.leafs : entry.clients;
      addVolume(received, counters[Count.InMessages]!, counters[Count.InBytes]!);
      addVolume(sent, counters[Count.OutMessages]!, counters[Count.OutBytes]!);
      if (ended && closing?.startsWith("Slow Consumer") === true) entry.slowConsumers++;
    }
  }

  /** The sum over all kinds of connections. */
  sum(account: number, way: keyof Volumes): Volume {
    const entry = this.of(account);
    const sum = { msgs: 0, bytes: 0 };
    for (const kind of KINDS) addVolume(sum, entry[kind][way].msgs, entry[kind][way].bytes);
    return sum;
  }

  copy(): AccountVolumes {
    const copy = new AccountVolumes();
    for (const [account, entry] of this.#accounts) {
      const own = { ...entry };
      for (const kind of KINDS)
        own[kind] = { sent: { ...entry[kind].sent }, received: { ...entry[kind].received } };
      copy.#accounts.set(account, own);
    }
    return copy;
  }
}

function none(): Volumes {
  return { sent: { msgs: 0, bytes: 0 }, received: { msgs: 0, bytes: 0 } };
}
