// Detects a cluster that has two leaf node connections where one is enough, so that its messages arrive
// twice. Either both connections end at this server, or one ends at an Isthmus server of another region.

import { InterestKind } from "../../connection/session/kind.ts";
import { bytesOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { digest } from "../../lib/digest.ts";
import type { LeafRemotes } from "../leaf/remotes.ts";
import type { LeafSession } from "../leaf/session.ts";
import type { RoutingCore } from "../routing/receivers/core.ts";
import type { PeerCore } from "./core.ts";
import type { Gateways } from "./gateways.ts";

/** Interval between checks of the interest of other regions. */
const CHECK_MILLIS = 1_000;
/** Maximum number of connections in one check, which then takes less than a millisecond. */
const CHECKED_MAX = 100;

interface Advertisement {
  /** Digest of the account and the cluster. */
  readonly name: string;
  /** The interest row by which other regions see the connection. */
  readonly row: number;
}

/** Returns the subject by which a server advertises that a cluster has a leaf node connection to it. The
 *  subject is in the system account, so clients and leaf nodes of other accounts cannot subscribe to it. It
 *  contains the server id, so that our own interest is not mistaken for another region's if it comes back
 *  through a third server. */
function subjectOf(serverId: string, name: string): string {
  return `$SYS.ISTHMUS.LEAFNODE.${serverId}.${name}`;
}

interface DuplicatesCore
  extends Pick<PeerCore, "accounts" | "store" | "interest" | "system" | "environment">,
    Pick<RoutingCore, "traffic"> {
  readonly gateways: Pick<Gateways, "regions" | "outbounds"> | null;
}

export class DuplicateLinks {
  /** Leaf nodes whose cluster has a connection to another region too, with the name of that region. */
  readonly regions = new Map<LeafSession, string>();
  /** All connected leaf nodes that other regions can see. */
  readonly #advertised = new Map<LeafSession, Advertisement>();
  /** The position of the incremental scan over `#advertised`. */
  #round = this.#advertised.entries();
  #checkAt: Millis = 0;

  constructor(
    private readonly core: DuplicatesCore,
    private readonly remotes: LeafRemotes,
    private readonly serverId: string,
  ) {}

  joined(session: LeafSession): void {
    this.#warnOfDuplicate(session);
    const { core } = this;
    const { account, peer } = session;
    // Skip connections to hubs: two hubs with the same cluster name usually belong to two different clusters.
    // If they do belong to one cluster, the presence subscriptions there reveal it
    // (src/router/sidecar/failover/conflicts.ts).
    if (peer.cluster === "" || !peer.isSpoke || core.gateways === null || core.system.events === null) return;
    const name = digest(core.accounts.text(account), peer.cluster);
    const row = core.system.advertise(subjectOf(this.serverId, name));
    this.#advertised.set(session, { name, row });
  }

  left(session: LeafSession): void {
    const entry = this.#advertised.get(session);
    if (entry === undefined) return;
    this.core.interest.remove(entry.row);
    this.#advertised.delete(session);
    this.regions.delete(session);
  }

  /** Checks for the next batch of connections whether another region is connected to the same cluster. */
  tick(now: Millis): void {
    if (now < this.#checkAt) return;
    this.#checkAt = now + CHECK_MILLIS;
    for (let i = 0; i < CHECKED_MAX; i++) {
      const { done, value } = this.#round.next();
      if (done === true) {
        this.#round = this.#advertised.entries();
        return;
      }
      this.#setRegion(value[0], this.#regionWith(value[0].account, value[1].name));
    }
  }

  #setRegion(session: LeafSession, region: string | undefined): void {
    if (region === this.regions.get(session)) return;
    if (region === undefined) {
      this.regions.delete(session);
      return;
    }
    this.regions.set(session, region);
    this.#warn(
      session,
      `Account "${this.core.accounts.text(session.account)}" has links to one cluster, "${session.peer.cluster}", ` +
        `here and in region "${region}": its messages arrive twice. Connect all servers of the cluster to one ` +
        "region, or rename one cluster if there are two",
    );
  }

  /** Returns a region that exchanges the account's messages with us and has a leaf node from the same
   *  cluster. */
  #regionWith(account: number, name: string): string | undefined {
    const { store, system, gateways } = this.core;
    return gateways?.outbounds.find(({ id, gateway, serverId }) => {
      const buf = bytesOf(subjectOf(serverId, name));
      const pattern = { account: system.account, buf, from: 0, to: buf.length };
      const row = store.find({ ...pattern, queue: 0, holder: InterestKind.Gateway, owner: id });
      return row !== 0 && gateways.regions.reaches(gateway, account);
    })?.gateway;
  }

  /** Finds another connection to the hub's cluster that receives the same messages: both have the same
   *  account, or one account imports a stream from the other. */
  find({ account, peer, id }: LeafSession, among = this.remotes.all): LeafSession | undefined {
    if (peer.cluster === "" || peer.isSpoke) return undefined;
    for (const { session: link } of among) {
      if (link?.ready !== true || link.closing !== null || link.id === id) continue;
      if (link.peer.isSpoke || link.peer.cluster !== peer.cluster) continue;
      if (link.account === account || this.#imports(account, link.account)) return link;
      if (this.#imports(link.account, account)) return link;
    }
    return undefined;
  }

  /** Returns the result of find() for all connections to hubs, without comparing every pair. */
  findAll(): Map<LeafSession, LeafSession> {
    const ready = this.remotes.all.filter(({ session }) => session?.ready === true);
    const byAccount = Map.groupBy(ready, ({ session }) => session!.account);
    const twins = new Map<LeafSession, LeafSession>();
    for (const [account, own] of byAccount) {
      const exporters = this.core.traffic.streamsOf(account)?.map(({ exporter }) => exporter) ?? [];
      if (own.length === 1 && exporters.length === 0) continue;
      const related = [...new Set([account, ...exporters])].flatMap((each) => byAccount.get(each) ?? []);
      for (const { session } of related) {
        const twin = this.find(session!, session!.account === account ? related : own);
        if (twin !== undefined) twins.set(session!, twin);
      }
    }
    return twins;
  }

  #imports(importer: number, exporter: number): boolean {
    return this.core.traffic.streamsOf(importer)?.some((stream) => stream.exporter === exporter) ?? false;
  }

  #warnOfDuplicate(session: LeafSession): void {
    const duplicate = this.find(session);
    if (duplicate === undefined) return;
    const { account } = session;
    const { cluster, serverName } = session.peer;
    const { accounts } = this.core;
    const [own, other] = [accounts.text(account), accounts.text(duplicate.account)];
    this.#warn(
      session,
      account === duplicate.account
        ? `Account "${own}" has links to "${duplicate.peer.serverName}" and "${serverName}" of one cluster, ` +
            `"${cluster}": its messages arrive twice. Put both URLs in one remote`
        : `Accounts "${other}" and "${own}" have links to one cluster, "${cluster}", and one imports from the ` +
            "other: imported messages arrive twice if the cluster has this import too. Remove the import or a link",
    );
  }

  #warn(session: LeafSession, text: string): void {
    const fields = { ...session.fields, peer: session.peer.serverName };
    this.core.environment.log.warn(`${session.name} - ${text}`, fields);
  }
}
