// The interest that each place should hold of its neighbours. Computed from the users' subscriptions and the
// forwarding rules.

import { NEVER } from "../../src/lib/clock.ts";
import type { Ledger } from "./ledger.ts";
import { mayTell, type Topology } from "./topology.ts";

/** `subject` with weight 1, or `subject queue` with the number of members. */
export type Interest = Map<string, number>;

/** Isthmus accepts no interest in these subjects from any leaf node. */
const OWN_AFFAIRS = ["$SYS.REQ.USER.INFO", "$JS.API.", "$KV.", "$OBJ."] as const;
/** A sidecar does not advertise this request to its cluster. */
const ACCOUNT_PING = "$SYS.REQ.ACCOUNT.PING.CONNZ";

export class ExpectedInterest {
  readonly #clients = new Map<string, Interest>();
  readonly #advertised = new Map<string, Interest>();

  constructor(
    ledger: Ledger,
    private readonly topology: Topology,
    /** Interest that the server of a place sends for itself on each leaf node link. */
    private readonly own: (place: string, account: string) => readonly string[],
  ) {
    for (const { party, subject, queue, to } of ledger.lives) {
      if (to !== NEVER) continue;
      const where = `${party.region} ${party.account}`;
      const interest = this.#clients.get(where) ?? new Map();
      this.#clients.set(where, interest);
      add(interest, queue === null ? subject : `${subject} ${queue}`, 1);
    }
  }

  /** Interest of the place's own users. */
  clients(place: string, account: string): Interest {
    return this.#clients.get(`${place} ${account}`) ?? new Map();
  }

  /** Interest that `from` sends to `to` over their leaf node link. */
  advertised(from: string, to: string, account: string): Interest {
    const where = `${from} ${to} ${account}`;
    const known = this.#advertised.get(where);
    if (known !== undefined) return known;
    const { topology } = this;
    const sum: Interest = new Map(this.clients(from, account));
    const goes = topology.edge(from, to, account);
    const mapsItself = topology.isIsthmus(from) && topology.meshed.includes(from);
    for (const came of topology.edges(from, account)) {
      if (came.to === to) continue;
      for (const [key, weight] of this.#heard(from, came.to, account, came.role === "gateway")) {
        if (mayTell(came, goes, key) && !(mapsItself && isMapped(key))) add(sum, key, weight);
      }
    }
    for (const key of this.own(from, account)) add(sum, key, 1);
    if (this.#isSidecarOf(from, to, account)) sum.delete(ACCOUNT_PING);
    this.#advertised.set(where, sum);
    return sum;
  }

  /** The part of that interest that `place` keeps. */
  held(place: string, from: string, account: string): Interest {
    const advertised = this.advertised(from, place, account);
    if (!this.topology.isIsthmus(place)) return advertised;
    const ignored = [...OWN_AFFAIRS, ...(this.#isSidecarOf(place, from, account) ? ["$SYS."] : [])];
    return new Map([...advertised].filter(([key]) => !ignored.some((prefix) => key.startsWith(prefix))));
  }

  /** Whether `place` is an Isthmus server with gateways that has dialed `hub` as its spoke. */
  #isSidecarOf(place: string, hub: string, account: string): boolean {
    const { topology } = this;
    const link = topology.links.find(
      (each) => each.spoke === place && each.hub === hub && each.accounts.includes(account),
    );
    const hasDialed = link !== undefined && link.dialer !== "hub";
    return hasDialed && topology.isIsthmus(place) && topology.meshed.includes(place);
  }

  /** Interest that a place sends to gateways. */
  toGateways(place: string, account: string): Set<string> {
    const keys = new Set(this.clients(place, account).keys());
    for (const { to, role } of this.topology.edges(place, account)) {
      if (role === "gateway") continue;
      for (const key of this.held(place, to, account).keys()) if (!isMapped(key)) keys.add(key);
    }
    return keys;
  }

  #heard(place: string, from: string, account: string, isGateway: boolean): Interest {
    if (!isGateway) return this.held(place, from, account);
    return new Map([...this.toGateways(from, account)].map((key) => [key, 1]));
  }
}

function add(interest: Interest, key: string, weight: number): void {
  interest.set(key, key.includes(" ") ? (interest.get(key) ?? 0) + weight : 1);
}

const isMapped = (key: string): boolean => key.startsWith("_GR_.") || key.startsWith("$GR.");
