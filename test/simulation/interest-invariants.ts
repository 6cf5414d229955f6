// Checks each server's view of remote interest at the end of a run. It must be correct, with no state left
// over and all gateways connected.

import { InterestKind } from "../../src/connection/session/kind.ts";
import type { GatewayOutbound } from "../../src/router/gateway/outbound.ts";
import type { Core } from "../../src/server/router-core.ts";
import type { SimulatedAppliance } from "./appliance.ts";
import type { ExpectedInterest } from "./expected-interest.ts";
import { covers, type Ledger } from "./ledger.ts";
import type { Known } from "./model-dialer.ts";
import type { ModelServer } from "./model-server.ts";
import type { Topology } from "./topology.ts";

export interface Regions {
  readonly appliances: ReadonlyMap<string, SimulatedAppliance>;
  readonly models: ReadonlyMap<string, ModelServer>;
  readonly topology: Topology;
}

/** Reports every deviation to the ledger. */
export class InterestInvariants {
  constructor(
    private readonly ledger: Ledger,
    private readonly regions: Regions,
    private readonly truth: ExpectedInterest,
  ) {}

  judge(): void {
    const { meshed } = this.regions.topology;
    for (const [name, isthmus] of this.regions.appliances) {
      this.#own(name, isthmus);
      for (const other of meshed.includes(name) ? meshed : [])
        if (other !== name) this.#isthmus(name, isthmus, other);
      this.#tidy(name, isthmus.core);
    }
    for (const [name, model] of this.regions.models) {
      for (const other of this.regions.appliances.keys())
        if (meshed.includes(other)) this.#model(name, model, other);
    }
  }

  /** The interest that gateways should know of a region. */
  #wanted(region: string, account: string): Set<string> {
    return this.truth.toGateways(region, account);
  }

  /** The interest held for the server's own clients equals their subscriptions. */
  #own(name: string, { core, options }: SimulatedAppliance): void {
    for (const account of options.accounts) {
      const held = keysOf(core, core.accounts.idOf(account), InterestKind.Client, null);
      const wanted = new Set(this.truth.clients(name, account).keys());
      this.#same(`${name} of its own clients in ${account}`, held, wanted);
    }
  }

  #isthmus(name: string, { core, options }: SimulatedAppliance, other: string): void {
    const session = core.outbounds.find(({ gateway }) => gateway === other);
    if (session === undefined) return this.ledger.fail(`${name} is not connected to ${other}`);
    const accepted = [...core.inbounds].filter(({ gateway, ready }) => gateway === other && ready).length;
    if (accepted !== 1) this.ledger.fail(`${name} has ${accepted} accepted connections from ${other}`);
    for (const account of options.accounts)
      this.#outbound(name, core, session, account, this.#wanted(other, account));
  }

  #outbound(name: string, core: Core, session: GatewayOutbound, account: string, wanted: Set<string>): void {
    const id = core.accounts.idOf(account);
    const state = session.accounts.get(id);
    const held = keysOf(core, id, InterestKind.Gateway, session.id);
    const what = `${name} of ${session.gateway} in ${account}`;
    const counted = (state?.plainRows ?? 0) + (state?.queueRows ?? 0);
    if (counted !== held.size) this.ledger.fail(`${what}: ${counted} rows counted, ${held.size} held`);
    this.#same(`${what}, groups`, queuesOf(held), queuesOf(wanted));
    const mode = state?.mode ?? "Unknown";
    const plain = plainOf(wanted);
    if (mode === "InterestOnly") this.#same(`${what}, plain`, plainOf(held), plain);
    else if (mode === "Transitioning") this.ledger.fail(`${what}: still transitioning`);
    else if (mode === "NoInterest" || (mode === "Unknown" && session.peer.interestOnly)) {
      if (plain.size > 0) this.ledger.fail(`${what}: ${mode}, but ${[...plain].join(", ")} are wanted`);
    } else this.#muted(what, state?.noInterest ?? new Set(), plain);
  }

  #model(name: string, model: ModelServer, other: string): void {
    const dialer = model.dialers.get(other);
    if (!dialer?.ready) return this.ledger.fail(`${name} is not connected to ${other}`);
    for (const account of model.accounts) {
      const known: Known | null | undefined = dialer.accounts.get(account);
      const wanted = this.#wanted(other, account);
      const what = `${name} of ${other} in ${account}`;
      if (known === null || (known === undefined && model.isNew)) {
        if (wanted.size > 0) this.ledger.fail(`${what}: refused, but ${[...wanted].join(", ")} are wanted`);
      } else if (known !== undefined) {
        this.#same(`${what}, groups`, queuesOf(known.table), queuesOf(wanted));
        if (known.muted === null) this.#same(`${what}, plain`, plainOf(known.table), plainOf(wanted));
        else this.#muted(what, known.muted, plainOf(wanted));
      }
    }
  }

  /** In optimistic mode, no subject that is wanted may be marked as without interest. */
  #muted(what: string, muted: ReadonlySet<string>, plain: Set<string>): void {
    for (const name of muted) {
      const hit = [...plain].find((pattern) => covers(pattern, name));
      if (hit !== undefined) this.ledger.fail(`${what}: ${name} is muted, but ${hit} is wanted`);
    }
  }

  #same(what: string, believed: Set<string>, wanted: Set<string>): void {
    const missing = [...wanted].filter((key) => !believed.has(key));
    const extra = [...believed].filter((key) => !wanted.has(key));
    if (missing.length > 0) this.ledger.fail(`belief of ${what}: misses ${missing.join(", ")}`);
    if (extra.length > 0) this.ledger.fail(`belief of ${what}: has ${extra.join(", ")} too many`);
  }

  /** No pending bytes, no half-closed connections and no rows of closed connections. */
  #tidy(name: string, core: Core): void {
    for (const session of core.sessions.values()) {
      const { egress, closing } = session;
      if (closing !== null) this.ledger.fail(`${name}: ${session.name} never ended: ${closing}`);
      if (egress.pendingBytes > 0)
        this.ledger.fail(`${name}: ${egress.pendingBytes} bytes wait for ${session.name}`);
    }
    let rows =
      core.clients.all.size === 0
        ? 0
        : [...core.clients.all].reduce((sum, c) => sum + c.subscriptions.size, 0);
    for (const { accounts } of core.outbounds) {
      for (const { plainRows, queueRows } of accounts.values()) rows += plainRows + queueRows;
    }
    for (const session of core.leafs?.all ?? []) rows += session.rows.count;
    if (!core.cleanup.isIdle) this.ledger.fail(`${name}: rows of connections that are gone wait`);
    if (rows !== core.store.rows())
      this.ledger.fail(`${name}: ${core.store.rows()} rows held, ${rows} accounted for`);
  }
}

const queuesOf = (keys: Iterable<string>): Set<string> =>
  new Set([...keys].filter((key) => key.includes(" ")));
const plainOf = (keys: Iterable<string>): Set<string> =>
  new Set([...keys].filter((key) => !key.includes(" ")));

const keysOf = (core: Core, account: number, holder: InterestKind, owner: number | null): Set<string> =>
  new Set(rowsOf(core, account, holder, owner).keys());

/** `subject` or `subject queue` of all rows of a class, for one owner or all (null), with the sum of
 *  weights. */
export function rowsOf(
  core: Core,
  account: number,
  holder: InterestKind,
  owner: number | null,
): Map<string, number> {
  const { store, queues } = core;
  const keys = new Map<string, number>();
  const cursor = store.cursor(account);
  for (let node = cursor.next(); node !== 0; node = cursor.next()) {
    for (let group = store.nodeFirstGroup(node); group !== 0; group = store.nextGroup(group)) {
      if (store.groupClass(group) !== holder) continue;
      const queue = store.groupQueue(group);
      const subject = store.subjectText(node);
      const key = queue === 0 ? subject : `${subject} ${queues.text(queue)}`;
      for (let row = store.groupFirstRow(group); row !== 0; row = store.nextRow(row)) {
        if (owner !== null && store.rowOwner(row) !== owner) continue;
        keys.set(key, (keys.get(key) ?? 0) + store.rowWeight(row));
      }
    }
  }
  cursor.close();
  return keys;
}
