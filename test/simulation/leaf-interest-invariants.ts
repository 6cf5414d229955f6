// Checks both ends of each leaf node link at the end of a run. They must be connected and hold the peer's
// correct interest and queue weights, and nothing may remain of closed links.

import { InterestKind, Kind } from "../../src/connection/session/kind.ts";
import { PRESENCE_PREFIX } from "../../src/protocol/subject/reserved.ts";
import type { SimulatedAppliance } from "./appliance.ts";
import { ExpectedInterest, type Interest } from "./expected-interest.ts";
import { rowsOf } from "./interest-invariants.ts";
import type { Ledger } from "./ledger.ts";
import type { ModelLeafServer } from "./model-leaf.ts";
import { serverName } from "./plan.ts";
import type { Topology } from "./topology.ts";

export interface LeafPlaces {
  readonly appliances: ReadonlyMap<string, SimulatedAppliance>;
  readonly leafs: ReadonlyMap<string, ModelLeafServer>;
  readonly topology: Topology;
}

/** Close reasons that are not protocol errors. */
const HARMLESS = new Set<string>([
  "Client Closed",
  "Server Shutdown",
  "Stale Connection",
  "Authentication Timeout",
  "Write Error",
  "Slow Consumer (Pending Bytes)",
  "Slow Consumer (Write Deadline)",
  "Duplicate Remote LeafNode Connection",
]);

/** Whether the subject is one by which an appliance announces the regions that it reaches; it sends these
 *  only to its hubs, as regions connect. */
function isMark(key: string): boolean {
  return key.startsWith(PRESENCE_PREFIX);
}

export class LeafInterestInvariants {
  readonly truth: ExpectedInterest;

  constructor(
    private readonly ledger: Ledger,
    private readonly places: LeafPlaces,
  ) {
    this.truth = new ExpectedInterest(ledger, places.topology, (place, account) => this.#own(place, account));
  }

  judge(): void {
    for (const { spoke, hub, accounts } of this.places.topology.links) {
      for (const account of accounts) {
        this.#end(spoke, hub, account, false);
        this.#end(hub, spoke, account, true);
      }
    }
    for (const [name, isthmus] of this.places.appliances) this.#ends(name, isthmus);
  }

  /** Interest that the server of a place sends on leaf node links for itself. */
  #own(place: string, account: string): readonly string[] {
    const model = this.places.leafs.get(place);
    if (model !== undefined) return model.ownInterest(account);
    const core = this.places.appliances.get(place)?.core;
    if (core?.leafs == null) return [];
    const mark = Buffer.from(core.leafs.loopSubject(core.accounts.idOf(account))).toString();
    return core.hasGateways ? [mark, "_GR_.>", "$GR.*.>"] : [mark];
  }

  /** Checks the peer's interest as held at `place`. */
  #end(place: string, peer: string, account: string, isHub: boolean): void {
    const what = `${place} of ${peer} in ${account}`;
    const held = this.#heldBy(place, peer, account, isHub);
    if (held.length !== 1) return this.ledger.fail(`${what}: ${held.length} leaf links`);
    const wanted = this.truth.held(place, peer, account);
    const said = (key: string, weight: number): string => (key.includes(" ") ? `${key} ${weight}` : key);
    const list = (rows: Interest): Set<string> => new Set([...rows].map((row) => said(...row)));
    const [believed, true_] = [list(held[0]!), list(wanted)];
    const missing = [...true_].filter((key) => !believed.has(key));
    const extra = [...believed].filter((key) => !true_.has(key) && !isMark(key));
    if (missing.length > 0) this.ledger.fail(`belief of ${what}: misses ${missing.join(", ")}`);
    if (extra.length > 0) this.ledger.fail(`belief of ${what}: has ${extra.join(", ")} too many`);
  }

  /** The peer's interest rows, for each connected link. */
  #heldBy(place: string, peer: string, account: string, isHub: boolean): Interest[] {
    const model = this.places.leafs.get(place);
    if (model !== undefined) {
      return [...model.links]
        .filter((link) => link.ready && link.peer === serverName(peer) && link.account === account)
        .filter((link) => link.isHub === isHub)
        .map(({ rows }) => rows);
    }
    const { core } = this.places.appliances.get(place)!;
    const id = core.accounts.idOf(account);
    const sessions = [...core.leafsOf(id)].filter((session) => session.peer.serverName === serverName(peer));
    return sessions
      .filter((session) => session.peer.isSpoke === isHub)
      .map((session) => rowsOf(core, id, isHub ? InterestKind.Spoke : InterestKind.Hub, session.id));
  }

  #ends(name: string, { core }: SimulatedAppliance): void {
    for (const session of core.leafs?.all ?? [])
      if (!session.ready) this.ledger.fail(`${name}: ${session.name} never became ready`);
    for (const { session, reason } of core.past.recent.toArray()) {
      if (session.kind !== Kind.Leaf) continue;
      if (core.leaf(session.id) !== undefined) this.ledger.fail(`${name}: ${session.name} is still known`);
      if (!HARMLESS.has(reason))
        this.ledger.fail(`${name} closed ${session.name}: ${reason} ${session.lastError}`);
    }
  }
}
