// Keeps this server from carrying beside a stranger: an Isthmus server at the same cluster that shares a
// region with it, but is not its peer. That is a mistake in the names, or version 0.3 during an upgrade.
//
// Strangers have no key of each other, so a mark counts only if it answers a question, which clients of the
// cluster do not see. A new connection waits while its author answers. Of two that carry, one fences the
// other, whose next connection then waits.

import { type Millis, NEVER } from "../lib/clock.ts";
import { MARKS_MAX } from "../lib/limits.ts";
import { isOwnRegion, namesServer, regionOf } from "../lib/region-name.ts";
import type { Core } from "../server/core.ts";
import type { HubSession } from "../sessions/leaf/hub-session.ts";
import type { Sidecar } from "./failover.ts";
import type { Claim } from "./hub-presence.ts";
import { type OldMark, readOldMark } from "./old-mark.ts";
import { DOUBT_MILLIS, FAILOVER_TIMEOUT_MILLIS, HEARTBEAT_MILLIS } from "./times.ts";

/** Time for an answer, if the hub's list leaves it open whether there is a stranger. */
const ANSWER_MILLIS: Millis = 250;

/** Time in which a stranger that has left the cluster withdraws the cluster's interest from its gateways. */
const WITHDRAW_MILLIS: Millis = 500;

const REVIEW_MILLIS: Millis = 50;

/** A new connection, until it is cleared. */
interface Waiting {
  /** Marks of version 0.3, by subject. */
  readonly oldMarks: Map<string, OldMark>;
  /** The stranger's gateway name, and when it was last there; "" before there is one. */
  stranger: string;
  strangerAt: Millis;
  problem: string | null;
}

export class Strangers {
  readonly #waiting = new Map<HubSession, Waiting>();
  /** Connections that carry beside a stranger, and since when. */
  readonly #contested = new Map<HubSession, Millis>();
  /** Accounts in which a connection was cleared. Marks of 0.3 count only before: clients can copy them. */
  readonly #upgraded = new Set<number>();
  #reviewedAt: Millis = 0;

  constructor(
    private readonly core: Core,
    private readonly sidecar: Sidecar,
  ) {}

  /** The mistake for which this server carries no account at all, and what to do; else null. A leaf node can
   *  pose as a stranger in its own account, which must not make the whole server unhealthy. */
  get problem(): string | null {
    const [first] = this.conflicts();
    if (first === undefined) return null;
    const isFree = (session: HubSession): boolean =>
      session.marks!.regions.length > 0 && this.#waiting.get(session)?.problem == null;
    return this.sidecar.sessions.values().some(isFree) ? null : first[1];
  }

  /** The connections that carry nothing because of a mistake, and what to do. */
  *conflicts(): Iterable<readonly [HubSession, string]> {
    for (const [session, { problem }] of this.#waiting) if (problem !== null) yield [session, problem];
  }

  /** The gateway name of the stranger for which this connection waits; "" for none. */
  strangerOf(session: HubSession): string {
    return this.#waiting.get(session)?.stranger ?? "";
  }

  /** Connections that carry beside a server which no fence has removed, with its gateway name. That server
   *  is at another cluster, which leaf nodes join to ours. */
  *unfenced(now: Millis): Iterable<readonly [HubSession, string]> {
    for (const [session, since] of this.#contested) {
      const rival =
        now - since >= FAILOVER_TIMEOUT_MILLIS ? this.#claimsAt(session).find(isRival) : undefined;
      if (rival !== undefined) yield [session, rival.gateway];
    }
  }

  begin(session: HubSession): void {
    const strangerAt = Number.NEGATIVE_INFINITY;
    this.#waiting.set(session, { oldMarks: new Map(), stranger: "", strangerAt, problem: null });
  }

  forget(session: HubSession): void {
    this.#waiting.delete(session);
    this.#contested.delete(session);
  }

  onOldMark(session: HubSession, subject: string, isThere: boolean): void {
    const oldMarks = this.#waiting.get(session)?.oldMarks;
    if (oldMarks === undefined || this.#upgraded.has(session.account)) return;
    if (!isThere) return void oldMarks.delete(subject);
    const { options, url } = session;
    const secret = options.credentials?.seed ?? options.nkeySeed ?? url.password ?? url.user;
    const mark = readOldMark(subject, secret);
    if (mark !== null && oldMarks.size < MARKS_MAX) oldMarks.set(subject, mark);
  }

  get deadline(): Millis {
    return this.#waiting.size + this.#contested.size === 0 ? NEVER : this.#reviewedAt + REVIEW_MILLIS;
  }

  tick(now: Millis): void {
    if (now < this.deadline) return;
    this.#reviewedAt = now;
    for (const session of [...this.#waiting.keys(), ...this.#contested.keys()]) this.review(session, now);
    this.#sendRegionsToNamesake();
  }

  review(session: HubSession, now: Millis): void {
    const waiting = this.#waiting.get(session);
    if (session.ready) this.#contest(session, now);
    else if (waiting !== undefined && session.isStandby) this.#wait(session, waiting, now);
  }

  #wait(session: HubSession, waiting: Waiting, now: Millis): void {
    const claims = this.#claimsAt(session);
    // An active peer has waited for version 0.3 already, so a client holds these marks.
    const leader = this.core.region?.election.leader;
    if (leader?.heard(now)?.role === "active" && session.marks!.shows(leader.name)) waiting.oldMarks.clear();
    const old = this.#oldStranger([...waiting.oldMarks.values()]);
    const rival = claims.find(isRival);
    if (rival !== undefined) this.#watch(session, rival, now);
    const stranger = old ?? rival?.gateway;
    if (stranger !== undefined) {
      if (stranger !== waiting.stranger) this.#report(session, waiting, stranger, now);
      waiting.strangerAt = now;
      return;
    }
    if (claims.length > 0 && now - session.marks!.askedAt >= HEARTBEAT_MILLIS) session.marks!.ask(now);
    // To a user with permissions a hub lists no marks, but it passes on answers.
    const isOpen = claims.length > 0 || session.hasPermissions || session.entry.wasFenced;
    if (
      now < Math.max(session.snapshotAt + (isOpen ? ANSWER_MILLIS : 0), waiting.strangerAt + WITHDRAW_MILLIS)
    )
      return;
    this.#upgraded.add(session.account);
    if (this.sidecar.cleared(session, now)) this.#waiting.delete(session);
  }

  /** Returns the name of a server of 0.3 that may share a region with this one. Its marks name servers by id,
   *  so all of them count until we are connected to each gateway of the other regions. */
  #oldStranger(marks: readonly OldMark[]): string | undefined {
    if (marks.length === 0) return undefined;
    const { remotes, outbounds } = this.core.gateways!;
    const others = [...remotes.all.values()].filter(({ name }) => !isOwnRegion(this.#name, name));
    const knowsAll = others.length > 0 && others.every(({ session }) => session?.ready === true);
    if (!knowsAll || marks.length >= MARKS_MAX) return marks[0]!.gateway;
    const isRelated = ({ gateway, isFor }: OldMark): boolean =>
      gateway === this.#name || outbounds.some((each) => each.gateway === gateway || isFor(each.serverId));
    return marks.find(isRelated)?.gateway;
  }

  /** A mark stays when its author freezes, or when a client has copied it. So the author must go on
   *  answering. */
  #watch(session: HubSession, rival: Claim, now: Millis): void {
    if (now - session.marks!.askedAt < DOUBT_MILLIS) return;
    const isSilent = rival.unanswered * DOUBT_MILLIS >= FAILOVER_TIMEOUT_MILLIS;
    if (isSilent && this.sidecar.mayFenceAgain(session, now)) this.sidecar.fence(session, [rival], now);
    session.marks!.ask(now);
  }

  /** The server with the smaller name fences first, so that they do not both reconnect. */
  #contest(session: HubSession, now: Millis): void {
    const rival = this.#claimsAt(session).find(isRival);
    if (rival === undefined) return void this.#contested.delete(session);
    const since = this.#contested.get(session) ?? now;
    this.#contested.set(session, since);
    const isOurTurn = session.loginCluster < rival.mark.cluster || now - since >= DOUBT_MILLIS;
    if (isOurTurn && this.sidecar.mayFenceAgain(session, now)) this.sidecar.fence(session, [rival], now);
  }

  #claimsAt({ marks }: HubSession): Claim[] {
    const sharesRegion = ({ mark }: Claim): boolean =>
      mark.regions.some((one) => marks!.regions.includes(one));
    return marks!.claims.filter((claim) => !this.sidecar.isRegionPeer(claim.gateway) && sharesRegion(claim));
  }

  #report(session: HubSession, waiting: Waiting, stranger: string, now: Millis): void {
    const own = this.#name;
    const isOld = waiting.oldMarks.values().some(({ gateway }) => gateway === stranger);
    const who = stranger === own ? `Another server named "${own}"` : `"${stranger}"`;
    const fact = `${who}${isOld ? " of version 0.3" : ""} forwards the messages of this cluster`;
    // The servers of a cluster share their name, and reach the hub through the one that carries.
    const isIntended = (isOld && namesServer(own)) || (stranger === own && this.core.options.route != null);
    const region = namesServer(own) || !namesServer(stranger) ? stemOf(own) : regionOf(stranger);
    const advice = `write gateway.name "${region}/1" on one and "${region}/2" on the other`;
    const problem = isIntended ? null : `${fact}, so this server forwards none: ${advice}`;
    const isNew = problem !== null && this.#waiting.values().every((each) => each.problem !== problem);
    if (isNew) this.core.world.log.error(problem, { kind: "leaf", account: session.options.account });
    waiting.stranger = stranger;
    waiting.problem = problem;
    session.host.remotes.standsBy(session, problem ?? fact, now);
  }

  /** A server of another region has one connection for our name, which must lead to the one that carries. */
  #sendRegionsToNamesake(): void {
    if (this.problem === null || this.#waiting.values().some(({ stranger }) => stranger !== this.#name))
      return;
    for (const inbound of this.core.inbounds) inbound.close("Cluster Name Conflict");
  }

  get #name(): string {
    return this.core.options.gateway!.identity.gateway;
  }
}

function isRival({ hasAnswered, isFenced }: Claim): boolean {
  return hasAnswered && !isFenced;
}

/** Guesses the region in a name like `east/1`, `east-1` or `east-gw-1`. */
function stemOf(gateway: string): string {
  return namesServer(gateway) ? regionOf(gateway) : gateway.replace(/(?<=.)(-gw)?-\d+$/, "");
}
