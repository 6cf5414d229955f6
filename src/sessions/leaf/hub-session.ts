// A connection to a hub, from the end of its handshake on: it is active, or the standby of another appliance
// that connects the same cluster to one of our regions.

import { textOf } from "../../lib/bytes.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { SURVEY_BYTES_MAX, SURVEY_MILLIS } from "../../lib/limits.ts";
import type { Log } from "../../lib/log.ts";
import { isLoopSubject } from "../../protocol/subject/reserved.ts";
import type { SessionCore } from "../common/core.ts";
import type { Egress } from "../common/egress.ts";
import type { Address } from "../common/session.ts";
import { isBetter, TURN_MILLIS } from "../common/standbys.ts";
import type { SessionTransport } from "../common/transport.ts";
import { Joining, Leaving } from "./hand-over.ts";
import type { LeafHost } from "./host.ts";
import {
  isAwaited,
  isStandbySignal,
  JOINED,
  type Mark,
  MarkSurvey,
  missingOf,
  RegionMarks,
  type Rival,
  readMark,
  standbySignal,
} from "./marks.ts";
import { gatewayOf, type LeafIdentity, type LeafLimits, type LeafRemoteOptions } from "./options.ts";
import { Pulse, PulseWatch, pulseMillis } from "./pulse.ts";
import { LeafSession } from "./session.ts";

/** Time for the pulse of an active appliance after we connected. */
const PULSE_WAIT_MILLIS = 1_000;

/** undecided: the handshake is not over, or the hub's interest list is being searched for marks of other
 *  appliances. */
type Role = "undecided" | "standby" | "active";

export abstract class HubSession extends LeafSession {
  readonly solicited = true;
  #role: Role = "undecided";
  /** When something must have happened that the current step waits for. */
  protected stepDeadline: Millis = NEVER;
  protected readonly marks: RegionMarks;
  #survey: MarkSurvey | null = null;
  /** The hub's list is complete, but it may lack marks: other appliances still have time to send a pulse. */
  #isListed = false;
  /** Marks of other appliances have changed. */
  #hasNews = false;
  /** The log has a warning about marks that prove nothing. */
  #hasWarned = false;
  readonly #pulse: Pulse;
  /** The active appliance, while this connection is its standby. */
  #watch: PulseWatch | null = null;
  /** How many regions we lacked when we said it last. */
  #missing = 0;
  /** Our marks as a standby at the hub. */
  #signals: readonly Uint8Array[] = [];
  /** The last nonce of the active appliance. */
  #answers = "";
  #leaving: Leaving | null = null;
  #joining: Joining | null = null;
  /** The standby that shall take over, and why. */
  #heir = "";
  #whyLeaving = "";
  /** Since when no other appliance has been active, while this connection is a standby. */
  #vacantSince: Millis = NEVER;
  /** How many other standbys go first then. One that takes over connects anew, and its marks are gone for a
   *  moment: it still counts. */
  #turns = 0;
  /** The standby has connected and only waits for our end. */
  #hasJoined = false;

  constructor(
    id: number,
    egress: Egress,
    remote: Address,
    log: Log,
    transport: SessionTransport,
    protected readonly identity: LeafIdentity,
    limits: LeafLimits,
    protected readonly options: LeafRemoteOptions,
    core: SessionCore,
    host: LeafHost,
    now: Millis,
    /** What appliances with the same login have in common, see markOf(). */
    private readonly secret: string,
    /** Active appliances that stopped responding, see RegionMarks. */
    private readonly silent: Set<string>,
    /** The mark of an active appliance that waits for us to take over; null for none. */
    private readonly awaitedBy: Mark | null,
  ) {
    super(id, egress, remote, log, transport, limits, core, host, now, options.hub);
    this.#pulse = new Pulse(pulseMillis(host.hubConnections));
    this.marks = new RegionMarks(identity.serverName, core.random, secret, silent);
  }

  /** Another appliance joins the hub's cluster to our regions. This connection carries nothing until that one
   *  is gone. */
  override get isStandby(): boolean {
    return this.#role === "standby";
  }

  /** As a standby: the active appliance has our gateway name by mistake. */
  get isNamesake(): boolean {
    return this.#watch?.active.gateway === gatewayOf(this.marks.place.cluster);
  }

  get isAnswered(): boolean {
    return this.#answers !== "";
  }

  get hasMet(): boolean {
    return this.marks.hasMet;
  }

  /** Whether it can yield. Standbys know each other too, but carry nothing that another could take over. */
  get hasStandby(): boolean {
    return this.closing === null && this.#role === "active" && this.#pulse.hasStandby;
  }

  get standbys(): readonly string[] {
    return this.#pulse.heirs.map(({ appliance }) => appliance);
  }

  protected get handshakeDeadline(): Millis {
    return this.#watch === null ? this.stepDeadline : Math.min(this.heartbeat.deadline, this.#watch.deadline);
  }

  override get deadline(): Millis {
    if (this.closing !== null) return NEVER;
    const pulseAt = this.ready ? this.#pulse.deadline : NEVER;
    return Math.min(super.deadline, pulseAt, this.#handOver?.deadline ?? NEVER);
  }

  override tick(now: Millis): void {
    super.tick(now);
    this.#handOverTick(now);
    if (this.closing !== null || !this.ready || now < this.#pulse.deadline) return;
    if (this.#pulse.isLost(this.lastActivity, now)) return this.close("Stale Connection");
    const missing = this.host.missingRegions();
    if (this.#handOver === null && this.#pulse.isOutdone(missing, now)) {
      // At once: an orderly hand-over would only lose more messages of the missing region.
      this.#whyLeaving = "its standby is connected to more regions";
      return this.#leave();
    }
    // Not earlier: a standby that has just connected needs a moment to answer.
    if (this.#leaving?.isOpen === true) this.#heir ||= this.standbys[0] ?? "";
    this.#leaving?.sharesWith(this.#heir);
    const said = { heir: this.#heir, nonce: this.marks.nonce };
    this.#write(this.#pulse.next(this.identity.serverName, this.marks.place, this.secret, said, now));
    this.ping();
  }

  /** The standby is taking over. */
  get isLeaving(): boolean {
    return this.closing === null && this.#whyLeaving !== "";
  }

  /** Lets the standby take over. */
  handOver(why: string, now: Millis): void {
    if (this.closing !== null || this.#leaving !== null) return;
    this.#whyLeaving = why;
    // One after the other: the appliance that was active before may still be connected.
    if (this.#joining !== null) return;
    if (!this.host.mayHandOver(this.account, this.standbys[0])) return this.#leave();
    const { core, host, interestSender, identity } = this;
    this.#leaving = new Leaving(core, host, this, interestSender, identity.serverName, now);
  }

  #leave(): void {
    this.lastError = this.#whyLeaving;
    this.close("Yields To Standby");
  }

  get #handOver(): Leaving | Joining | null {
    return this.#leaving ?? this.#joining;
  }

  #handOverTick(now: Millis): void {
    const handOver = this.#handOver;
    if (handOver === null || this.closing !== null || now < handOver.deadline) return;
    const { appliance = "", nonce: answers = "" } = this.awaitedBy ?? {};
    const isGone = !this.marks.hears(appliance);
    const action = handOver.tick({ hasJoined: this.#hasJoined, isGone }, now);
    const joined = { signal: JOINED, answers };
    if (action === "joined") this.#write(this.marks.signals(joined).map((subject) => [subject, true]));
    if (action !== "over") return;
    if (this.#leaving !== null) return this.#leave();
    this.#write(this.marks.signals(joined).map((subject) => [subject, false]));
    this.#endHandOver();
    this.#signal(this.#needsPulse);
    if (this.#whyLeaving !== "") this.handOver(this.#whyLeaving, now);
  }

  #endHandOver(): void {
    this.#handOver?.end();
    this.#leaving = this.#joining = null;
  }

  protected override onClosing(): void {
    this.#endHandOver();
    super.onClosing();
  }

  #write(interest: Iterable<readonly [subject: Uint8Array, isThere: boolean]>): void {
    for (const [subject, isThere] of interest) {
      this.interestSender.write(subject, 0, subject.length, 0, isThere ? 1 : 0);
    }
  }

  /** Adds or removes our marks as a standby, or replaces them if something else `isNew`. Active appliances
   *  have a pulse that answers them as long as they are there. */
  #signal(isThere: boolean, isNew = false): void {
    if (!isNew && isThere === this.#signals.length > 0) return;
    const before = this.#signals;
    const signal = standbySignal(this.#missing, this.host.configuredRegions);
    if (isThere) this.marks.renewNonce();
    const { nonce } = this.marks;
    this.#signals = isThere ? this.marks.signals({ signal, nonce, answers: this.#answers }) : [];
    this.#watch?.renew();
    this.#write(this.#signals.map((subject) => [subject, true]));
    this.#write(before.map((subject) => [subject, false]));
  }

  /** The handshake is over: finds out whether another appliance is active. */
  protected joined(now: Millis): void {
    const servers = this.host.regionServers(this.account);
    if (this.isHub || servers.size === 0) return this.#start(now);
    this.marks.learn(servers);
    this.stepDeadline = now + SURVEY_MILLIS;
    this.#survey = new MarkSurvey(this.limits.maxControlLine, this.marks);
    this.#survey.read(this.hold(this.reader, 2 * SURVEY_BYTES_MAX));
    // Active appliances answer with a pulse.
    this.#missing = this.host.missingRegions();
    this.#signal(true);
    this.ping();
  }

  /** Whether we must know that another appliance is there: as a standby, during a hand-over, if one that did
   *  not respond may come back, and if we would yield to it. */
  get #needsPulse(): boolean {
    return this.isStandby || this.#joining !== null || this.silent.size > 0 || this.#rival() !== null;
  }

  #start(now: Millis): void {
    this.#role = "active";
    this.stepDeadline = NEVER;
    this.handshakeDone(now);
    this.regionsChanged();
  }

  override read(plain: Uint8Array, now: Millis): void {
    const survey = this.#survey;
    super.read(plain, now);
    if (this.isStandby) return this.#takeOver(now);
    if (this.#hasNews && this.closing === null) this.#signal(this.#needsPulse);
    this.#hasNews = false;
    if (survey === null || this.closing !== null) return;
    if (!this.#isListed) this.stepDeadline = now + SURVEY_MILLIS;
    if (!survey.read(plain) && !this.#isListed) return;
    const isRestricted = !this.in.isOpen || !this.out.isOpen || this.silent.size > 0;
    const isAlone = this.marks.rival(survey.marks.values()) === null;
    if (!isAlone || !isRestricted) return this.#decide(survey, now);
    // To a user with permissions a hub lists no marks, but it passes on new ones.
    if (!this.#isListed) this.stepDeadline = now + PULSE_WAIT_MILLIS;
    this.#isListed = true;
  }

  /** What the current step waits for did not happen in time. Returns false if that is an error. */
  protected isSettled(now: Millis): boolean {
    if (this.#watch !== null) this.#standbyTick(this.#watch, now);
    else if (this.#survey !== null && this.#isListed) this.#decide(this.#survey, now);
    else return false;
    return true;
  }

  /** Becomes active or a standby. */
  #decide(survey: MarkSurvey, now: Millis): void {
    this.#survey = null;
    const held = this.release();
    for (const [subject, mark] of survey.marks) this.marks.add(subject, mark);
    const rival = this.marks.rival();
    const isAwaiting = rival !== null && rival.mark.appliance === this.awaitedBy?.appliance;
    const joins = isAwaiting && this.host.mayHandOver(this.account);
    if (rival !== null && !joins) this.#standBy(rival, now);
    else {
      const { core, host, interestSender } = this;
      const leaving = rival?.mark.appliance;
      if (leaving !== undefined) this.#joining = new Joining(core, host, this, interestSender, leaving, now);
      this.#start(now);
    }
    this.read(held, now);
  }

  #standBy(rival: Rival, now: Millis): void {
    this.#role = "standby";
    this.heartbeat.start(now, this.limits.pingMillis);
    this.#follow(rival, now);
  }

  /** Becomes the standby of this appliance. */
  #follow(rival: Rival, now: Millis): void {
    // A hub may not have listed our mark to an appliance that became active after we connected.
    if (this.#watch !== null) this.#signal(true, true);
    this.#watch = new PulseWatch(rival.mark, pulseMillis(this.host.hubConnections), now);
    const { hub, appliance, gateway } = rival.mark;
    const { serverName } = this.identity;
    const warn = (what: string): void =>
      this.log.warn(`${this.name} - Two servers beside one cluster ${what}`, this.fields);
    if (appliance === serverName) warn(`have the server_name "${appliance}": give each its own`);
    if (this.isNamesake) warn(`have the gateway.name "${gateway}": give each its own`);
    this.host.standsBy(
      this,
      { active: appliance, why: this.#explain(rival), isBeside: hub === this.marks.place.hub },
      now,
    );
  }

  #standbyTick(watch: PulseWatch, now: Millis): void {
    this.checkHeartbeat(now);
    if (this.#vacantSince !== NEVER) {
      watch.deadline = now + TURN_MILLIS;
      return this.#takeOver(now);
    }
    const what = this.closing === null ? watch.look(now) : "wait";
    if (what === "wait") return;
    const { appliance } = watch.active;
    if (what === "ignore") {
      this.silent.add(appliance);
      return this.#takeOver(now);
    }
    this.#signal(true, true);
    this.log.warn(`${this.name} - "${appliance}" does not respond: replacing its connection`, this.fields);
    this.host.replaceSilent(this, watch.active);
  }

  /** Ends the standby if no other appliance is left. The next connection gets the hub's whole interest. */
  #takeOver(now: Millis): void {
    if (this.closing !== null) return;
    const rival = this.marks.rival();
    const { active } = this.#watch!;
    const { appliance } = active;
    this.#vacantSince = rival === null ? Math.min(this.#vacantSince, now) : NEVER;
    this.#turns = rival === null ? Math.max(this.#turns, this.#turn) : 0;
    if (rival !== null) {
      if (rival.mark.appliance !== appliance) this.#follow(rival, now);
    } else if (now - this.#vacantSince >= this.#turns * TURN_MILLIS) {
      this.lastError = `"${appliance}" ${this.silent.has(appliance) ? "does not respond" : "disconnected"}`;
      this.host.takesOver(active);
      this.close("Standby Takes Over", null, true);
    }
  }

  /** How many other standbys take over before this one. */
  get #turn(): number {
    const { identity } = this;
    const self = { appliance: identity.serverName, missing: this.#missing };
    return this.#pulse.heirs.filter((other) => isBetter(other, self)).length;
  }

  /** Called when gateway connections opened or closed. Closes the connection if another appliance already
   *  connects the hub's cluster to one of our regions; else updates our marks at the hub. */
  regionsChanged(): void {
    if (this.isHub || this.closing !== null) return;
    this.marks.learn(this.host.regionServers(this.account));
    this.#missing = this.host.missingRegions();
    if (!this.isStandby && this.#yieldsTo(this.#rival())) return;
    this.#signal(this.#needsPulse, true);
    if (this.isStandby) return this.#takeOver(this.core.now());
    this.#write(this.marks.update());
  }

  protected override onMark(buf: Uint8Array, from: number, to: number, isThere: boolean): boolean {
    const mark = this.isHub || !isLoopSubject(buf, from, to) ? null : readMark(buf, from, to);
    if (mark === null) return false;
    const subject = textOf(buf, from, to);
    const server = this.marks.serverOf(mark);
    if (isStandbySignal(mark.signal)) {
      const { appliance, nonce, signal } = mark;
      const said = { appliance, nonce, missing: missingOf(signal) };
      const isPresent = this.isStandby || this.marks.isAnswer(mark);
      const standby = server === null ? null : { ...said, server: server.id, isPresent };
      this.#pulse.onMark(subject, standby, isThere, this.lastActivity);
      if (isThere && isPresent && standby !== null) this.host.compareRegions(mark);
      return true;
    }
    this.#warnOfForeign(mark, isThere);
    if (isThere) this.marks.add(subject, mark);
    else this.marks.remove(subject);
    if (isThere && server !== null && this.marks.isAnswer(mark)) this.#heard(mark);
    this.#hasNews = this.ready;
    // Never kept as interest: regions would get it, and could return it to the cluster when its author is
    // gone.
    return true;
  }

  /** Another active appliance answers us. */
  #heard(mark: Mark): void {
    if (mark.signal === JOINED) this.#hasJoined = true;
    const watch = this.#watch;
    if (watch === null) return void this.#yieldsTo(this.#rival([mark]));
    if (watch.active.appliance !== mark.appliance) return;
    watch.onPulse(mark, this.lastActivity);
    const isNew = mark.nonce !== this.#answers;
    this.#answers = mark.nonce;
    if (isNew) this.#signal(true, true);
    const isForUs = isAwaited(mark.signal, this.identity.serverName);
    if (isForUs && this.host.mayHandOver(this.account)) this.host.joins(this, mark);
  }

  #warnOfForeign(mark: Mark, isThere: boolean): void {
    if (!isThere || this.#hasWarned || !this.marks.isForeign(mark)) return;
    this.#hasWarned = true;
    const why = "it does not log in to the cluster as this server does, or a client made the mark";
    this.log.warn(`${this.name} - Ignoring a mark of "${mark.appliance}": ${why}`, this.fields);
  }

  /** The appliance that must be active instead of this one. Both appliances of a hand-over are active. */
  #rival(marks?: Iterable<Mark>): Rival | null {
    return this.marks.rival(marks, this.#joining === null ? this.#heir : this.awaitedBy?.appliance);
  }

  /** Closes the connection; the next one is a standby. */
  #yieldsTo(rival: Rival | null): boolean {
    if (rival === null) return false;
    this.lastError = this.#explain(rival);
    this.close("Region Already Joined");
    return true;
  }

  #explain({ mark, region }: Rival): string {
    const account = this.core.accounts.text(this.account);
    return (
      `"${mark.appliance}" joins this cluster to the region "${region}" in account "${account}": this ` +
      "connection is its standby and carries no messages"
    );
  }
}
