// A connection to a hub, from the end of its handshake on. It reads and writes the marks of marks.ts, and
// changes its role by the table in hub-roles.ts.

import { textOf } from "../../lib/bytes.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { SURVEY_BYTES_MAX, SURVEY_MILLIS } from "../../lib/limits.ts";
import { isLoopSubject } from "../../protocol/subject/reserved.ts";
import type { Connection } from "../common/session.ts";
import { HandOver } from "./hand-over.ts";
import type { LeafContext } from "./host.ts";
import { HUB_ROLES, type HubEvent, type HubRole } from "./hub-roles.ts";
import {
  isStandbySignal,
  JOINED,
  type Mark,
  type MarkChange,
  MarkSurvey,
  missingOf,
  RegionMarks,
  type Rival,
  readMark,
} from "./marks.ts";
import type { LeafIdentity, LeafRemoteOptions } from "./options.ts";
import { Pulse, pulseMillis } from "./pulse.ts";
import type { LeafRemote } from "./remotes.ts";
import { LeafSession } from "./session.ts";
import { type StandbyContext, StandbyRole, whyStandby } from "./standby-role.ts";
import { StandbySignal } from "./standby-signal.ts";

/** Time for the pulse of an active server after we connected. */
const PULSE_WAIT_MILLIS = 1_000;

export abstract class HubSession extends LeafSession {
  readonly solicited = true;
  readonly identity: LeafIdentity;
  readonly options: LeafRemoteOptions;
  /** The mark of an active server that waits for us to take over; null for none. */
  readonly #awaitedBy: Mark | null;
  #role: HubRole = "handshake";
  /** The time limit of the current step of the survey. */
  protected stepDeadline: Millis = NEVER;
  readonly marks: RegionMarks;
  #survey: MarkSurvey | null = null;
  /** Marks of other servers have changed. */
  #hasNews = false;
  /** The log has a warning about marks that prove nothing. */
  #hasWarned = false;
  readonly #pulse: Pulse;
  readonly #signal: StandbySignal;
  #standby: StandbyRole | null = null;
  #handOver: HandOver | null = null;
  /** The standby that shall take over, and why. */
  #heir = "";
  #whyLeaving = "";
  /** The standby has connected and only waits for our end. */
  #hasJoined = false;

  constructor(
    connection: Connection,
    context: LeafContext,
    { options, pair }: LeafRemote,
    /** What servers with the same login have in common, see markOf(). */
    private readonly secret: string,
  ) {
    super(connection, context, options.hub);
    const { core, host, identity } = context;
    this.identity = identity;
    this.options = options;
    this.#awaitedBy = pair.awaited?.mark ?? null;
    this.#pulse = new Pulse(pulseMillis(host.standby.hubConnections));
    this.marks = new RegionMarks(identity.serverName, core.random, secret, pair.silent);
    this.#signal = new StandbySignal(this.marks, host);
  }

  override get isStandby(): boolean {
    return this.#role === "standby";
  }

  /** As a standby: the active server has our gateway name by mistake. */
  get isNamesake(): boolean {
    return this.#standby?.isNamesake === true;
  }

  get isAnswered(): boolean {
    return this.#signal.answers !== "";
  }

  get hasMet(): boolean {
    return this.marks.hasMet;
  }

  /** Whether it can yield. Standbys know each other too, but carry nothing that another could take over. */
  get hasStandby(): boolean {
    return this.closing === null && this.ready && this.#pulse.hasStandby;
  }

  get standbys(): readonly string[] {
    return this.#pulse.heirs.map(({ appliance }) => appliance);
  }

  protected get handshakeDeadline(): Millis {
    const watch = this.#standby?.watch;
    return watch === undefined ? this.stepDeadline : Math.min(this.heartbeat.deadline, watch.deadline);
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
    if (this.#handOver === null && this.#pulse.isOutdone(this.host.standby.missingRegions(), now)) {
      // At once: an orderly hand-over would only lose more messages of the missing region.
      return this.#on("handedOver", "its standby is connected to more regions");
    }
    // Not earlier: a standby that has just connected needs a moment to answer.
    if (this.#handOver?.isOpen === true) this.#heir ||= this.standbys[0] ?? "";
    if (this.#role === "leaving") this.#handOver?.sharesWith(this.#heir);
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
    if (this.closing !== null || this.#role === "leaving") return;
    this.#whyLeaving = why;
    // One after the other: the server that was active before may still be connected.
    if (this.#role === "joining") return;
    if (!this.host.standby.mayHandOver(this.account, this.standbys[0])) return this.#on("handedOver", why);
    this.#on("yields");
    this.#beginHandOver("leaving", this.identity.serverName, now);
  }

  /** Changes the role. `why` becomes the last error if the connection closes. */
  #on(event: HubEvent, why = ""): void {
    const next = HUB_ROLES[this.#role][event] ?? this.#role;
    if (typeof next === "string") this.#role = next;
    else {
      this.lastError = why;
      // A standby has no messages to flush.
      this.close(next.closes, null, this.isStandby);
    }
  }

  #beginHandOver(side: "leaving" | "joining", leaving: string, now: Millis): void {
    const { core, host, interestSender: interest } = this;
    this.#handOver = new HandOver({ core, host, hub: this, interest }, side, leaving, now);
  }

  #handOverTick(now: Millis): void {
    const handOver = this.#handOver;
    if (handOver === null || this.closing !== null || now < handOver.deadline) return;
    const { appliance = "", nonce: answers = "" } = this.#awaitedBy ?? {};
    const isGone = !this.marks.hears(appliance);
    const action = handOver.tick({ hasJoined: this.#hasJoined, isGone }, now);
    const joined = { signal: JOINED, answers };
    if (action === "joined") this.#write(this.marks.signals(joined).map((subject) => [subject, true]));
    if (action !== "over") return;
    this.#on("handedOver", this.#whyLeaving);
    if (this.closing !== null) return;
    this.#write(this.marks.signals(joined).map((subject) => [subject, false]));
    this.#endHandOver();
    this.#showSignal(this.#needsPulse);
    if (this.#whyLeaving !== "") this.handOver(this.#whyLeaving, now);
  }

  #endHandOver(): void {
    this.#handOver?.end();
    this.#handOver = null;
  }

  protected override onClosing(): void {
    this.#endHandOver();
    super.onClosing();
  }

  #write(interest: Iterable<MarkChange>): void {
    for (const [subject, isThere] of interest) {
      this.interestSender.write(subject, 0, subject.length, 0, isThere ? 1 : 0);
    }
  }

  /** Shows or removes the standby signal. `isNew`: replaces it also if it is shown already. */
  #showSignal(isShown: boolean, isNew = false): void {
    if (!isNew && isShown === this.#signal.isShown) return;
    this.#standby?.watch.renew();
    this.#write(this.#signal.renew(isShown));
  }

  /** The handshake is over: finds out whether another server is active. */
  joined(now: Millis): void {
    const servers = this.host.standby.regionServers(this.account);
    if (this.isHub || servers.size === 0) return this.#start("alone", now);
    this.#on("regions");
    this.marks.learn(servers);
    this.stepDeadline = now + SURVEY_MILLIS;
    this.#survey = new MarkSurvey(this.limits.maxControlLine, this.marks);
    this.#survey.read(this.hold(2 * SURVEY_BYTES_MAX));
    // Active servers answer with a pulse.
    this.#signal.missing = this.host.standby.missingRegions();
    this.#showSignal(true);
    this.ping();
  }

  /** Whether we must know that another server is there: as a standby, during a hand-over, if one that did
   *  not respond may come back, and if we would yield to it. */
  get #needsPulse(): boolean {
    return this.isStandby || this.#role === "joining" || this.marks.silent.size > 0 || this.#rival() !== null;
  }

  #start(event: "alone" | "awaited", now: Millis): void {
    this.#on(event);
    this.stepDeadline = NEVER;
    this.handshakeDone(now);
    this.regionsChanged();
  }

  override read(plain: Uint8Array, now: Millis): void {
    const survey = this.#survey;
    super.read(plain, now);
    if (this.#standby !== null) return this.#standby.review(now);
    if (this.#hasNews && this.closing === null) this.#showSignal(this.#needsPulse);
    this.#hasNews = false;
    if (survey === null || this.closing !== null) return;
    if (this.#role === "surveying") this.stepDeadline = now + SURVEY_MILLIS;
    if (!survey.read(plain) && this.#role === "surveying") return;
    const isRestricted = !this.in.isOpen || !this.out.isOpen || this.marks.silent.size > 0;
    const isAlone = this.marks.rival(survey.marks.values()) === null;
    if (!isAlone || !isRestricted) return this.#decide(survey, now);
    // To a user with permissions a hub lists no marks, but it passes on new ones.
    if (this.#role === "surveying") this.stepDeadline = now + PULSE_WAIT_MILLIS;
    this.#on("unsure");
  }

  /** What the current step waits for did not happen in time. Returns false if that is an error. */
  protected isSettled(now: Millis): boolean {
    if (this.#standby !== null) {
      this.checkHeartbeat(now);
      this.#standby.tick(now);
    } else if (this.#survey !== null && this.#role === "listening") this.#decide(this.#survey, now);
    else return false;
    return true;
  }

  /** Becomes active or a standby. */
  #decide(survey: MarkSurvey, now: Millis): void {
    this.#survey = null;
    const held = this.release();
    for (const [subject, mark] of survey.marks) this.marks.add(subject, mark);
    const rival = this.marks.rival();
    if (rival === null) this.#start("alone", now);
    else if (
      rival.mark.appliance === this.#awaitedBy?.appliance &&
      this.host.standby.mayHandOver(this.account)
    ) {
      this.#beginHandOver("joining", rival.mark.appliance, now);
      this.#start("awaited", now);
    } else this.#standBy(rival, now);
    this.read(held, now);
  }

  #standBy(rival: Rival, now: Millis): void {
    this.#on("rival");
    this.heartbeat.start(now, this.limits.pingMillis);
    const context: StandbyContext = {
      session: this,
      host: this.host,
      log: this.log,
      marks: this.marks,
      signal: this.#signal,
      pulse: this.#pulse,
      accountName: this.options.account,
      signalAgain: () => this.#showSignal(true, true),
      takeOver: (event, why) => this.#on(event, why),
    };
    this.#standby = new StandbyRole(context, rival, now);
  }

  /** Called when gateway connections opened or closed. Closes the connection if another server already
   *  connects the hub's cluster to one of our regions; else updates our marks at the hub. */
  regionsChanged(): void {
    if (this.isHub || this.closing !== null) return;
    this.marks.learn(this.host.standby.regionServers(this.account));
    this.#signal.missing = this.host.standby.missingRegions();
    if (!this.isStandby && this.#yieldsTo(this.#rival())) return;
    this.#showSignal(this.#needsPulse, true);
    if (this.#standby !== null) return this.#standby.review(this.core.now());
    this.#write(this.marks.update());
  }

  override onMark(buf: Uint8Array, from: number, to: number, isThere: boolean): boolean {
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
      if (isThere && isPresent && standby !== null) this.host.standby.compareRegions(mark);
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

  /** Another active server answers us. */
  #heard(mark: Mark): void {
    if (mark.signal === JOINED) this.#hasJoined = true;
    if (this.#standby === null) this.#yieldsTo(this.#rival([mark]));
    else this.#standby.heard(mark, this.lastActivity);
  }

  #warnOfForeign(mark: Mark, isThere: boolean): void {
    if (!isThere || this.#hasWarned || !this.marks.isForeign(mark)) return;
    this.#hasWarned = true;
    const why = "it does not log in to the cluster as this server does, or a client made the mark";
    this.log.warn(`${this.name} - Ignoring a mark of "${mark.appliance}": ${why}`, this.fields);
  }

  /** The server that must be active instead of this one. Both servers of a hand-over are active. */
  #rival(marks?: Iterable<Mark>): Rival | null {
    return this.marks.rival(marks, this.#role === "joining" ? this.#awaitedBy?.appliance : this.#heir);
  }

  /** Closes the connection; the next one is a standby. */
  #yieldsTo(rival: Rival | null): boolean {
    if (rival !== null) this.#on("rival", whyStandby(rival, this.options.account));
    return rival !== null;
  }
}
