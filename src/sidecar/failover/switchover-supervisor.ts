// Follows a switchover from its request to its report. A planned one begins only when the links to the
// regions are clear: the successor has links of its own, and its messages would overtake a backlog in ours.

import type { Millis } from "../../lib/clock.ts";
import type { Election, Situation } from "./election.ts";
import type { FailoverHost } from "./host.ts";
import {
  type LinkSync,
  leadsToStandby,
  obstacleOf,
  type RegionSession,
  regionLinks,
  untilClear,
} from "./link-sync.ts";
import { accountsBehind } from "./reach.ts";
import type { RegionEvent } from "./roles.ts";
import { CHANGE_REASONS, lossLine, type MessageLoss, type PlannedCause } from "./status.ts";
import type { Switchover } from "./switchover.ts";
import { SwitchoverReport } from "./switchover-report.ts";
import { linkWaitMillis, STUCK_MILLIS } from "./times.ts";

/** A planned switchover that has not begun. */
interface Request {
  readonly cause: PlannedCause;
  readonly at: Millis;
  readonly syncs: readonly LinkSync<RegionSession>[];
  /** When the request last had to wait for a link. */
  waitedAt: Millis;
}

export class SwitchoverSupervisor {
  /** The report of the current or last switchover from or to this server; null before the first. */
  report: SwitchoverReport | null = null;
  /** What this server may have lost in its last switchover as the successor. Heartbeats repeat it. */
  successorLoss: MessageLoss | null = null;
  #side: "leaving" | "joining" = "leaving";
  #request: Request | null = null;

  constructor(
    private readonly host: FailoverHost,
    private readonly election: Election,
  ) {}

  /** Whether a switchover from this server was requested or has begun, and its report is not final. */
  get isLeaving(): boolean {
    return this.#side === "leaving" && this.report?.isFinal === false;
  }

  /** Requests a switchover. If one is already requested, the new request replaces it only if the new cause
   *  allows a shorter wait for links; see linkWaitMillis(). */
  request(cause: PlannedCause, now: Millis): void {
    const { host } = this;
    if (this.#request !== null && linkWaitMillis(this.#request.cause) <= linkWaitMillis(cause)) return;
    if (this.#request === null) this.#open("leaving");
    const syncs = this.#links.map((link) => untilClear(host, link, now));
    this.#request = { cause, at: now, syncs, waitedAt: now };
  }

  /** Call it before each step of the election. Lets that step begin the switchover when it is time. */
  beforeStep(seen: Situation): void {
    const request = this.#request;
    const { report, election } = this;
    const { now } = seen;
    if (report === null || report.isFinal) return;
    const isExposed = request !== null || election.role === "leaving" || election.role === "joining";
    if (isExposed) for (const link of this.#links) report.watch(link, `"${link.gateway}"`);
    if (request === null) return;
    const { cause, at, syncs } = request;
    for (const sync of syncs) sync.tick(now);
    const waiting = syncs.filter(({ isDone }) => !isDone);
    const isOver = now - at >= linkWaitMillis(cause);
    const late = waiting.find(({ heardAt }) => isOver || now - heardAt >= STUCK_MILLIS);
    if (waiting.length > 0) request.waitedAt = now;
    if (waiting.length > 0 && late === undefined) return;
    if (late !== undefined && cause === "yield") return this.#refuse(obstacleOf(late, now));
    // A late link does not cancel the switchover of a stop or reload. The stop or reload happens in any case,
    // and loses fewer messages with a switchover than without one.
    const refusal = election.yield(cause, seen);
    if (refusal !== null) {
      // Refuse only after a grace period: after a cut, the standby's links may come back later than ours.
      if (late !== undefined || now - request.waitedAt >= STUCK_MILLIS) this.#refuse(refusal);
      return;
    }
    if (late !== undefined) report.addOwn(obstacleOf(late, now));
    // A standby that is missing an account joins a switchover only at a stop. That may lose messages.
    if (cause === "stop" && accountsBehind(election.peer!.heartbeat!, seen.reach) > 0)
      report.add("the successor is missing an account");
  }

  #refuse(refusal: string): void {
    this.report!.refusal = refusal;
    this.#request = null;
  }

  /** Call it after the election has changed the role, before the pair acts on it. */
  roleChanged(event: RegionEvent, switchover: Switchover | null, now: Millis): void {
    const { cause, peer } = this.election;
    const wasRequested = this.#request !== null;
    this.#request = null;
    if (event === "invited") return this.#open("joining");
    if (event === "switchoverDue") return wasRequested ? undefined : this.#open("leaving");
    const { report } = this;
    if (report === null || report.isFinal) return;
    if (event === "left") {
      if (switchover!.step !== "Left") report.addOwn("the cluster does not respond");
    } else if (event === "stuck") {
      const isSilent = peer!.recentHeartbeat(now) === null;
      report.refusal = switchover!.giveUp(isSilent ? `"${peer!.name}" does not respond` : null);
    } else if (event !== "noLeader") {
      const why =
        event === "unsure" && cause === "silent" ? "it was paused or cut off" : CHANGE_REASONS[cause];
      report.refusal = `this server has lost its role: ${why}`;
      report.add(`"${this.host.name}" has lost its role (${why})`);
    } else if (this.#side === "leaving" || cause === "silent" || cause === "gone")
      report.add(`"${peer!.name}" has failed before the end (${CHANGE_REASONS[cause]})`);
  }

  /** Call it after each step. Completes and logs the report when nothing more can be lost. */
  afterStep(isSharing: boolean): void {
    const { report } = this;
    if (report === null || report.isFinal) return;
    const isCounted = report.review();
    if (this.#side === "joining") this.successorLoss = report.loss;
    // An active server may still be ending the switchover that brought it the role, or one that it gave up.
    const isRunning = isSharing && (report.refusal === null || report.loss !== null);
    if (this.#request !== null || isRunning || !isCounted) return;
    if (this.#side === "leaving" && report.refusal === null && !this.#hasSuccessorEnded(report)) return;
    this.#finish();
  }

  /** Whether the successor has finished its last step, or is silent. The successor can lose messages until
   *  its last step, so its report is added to ours only then. */
  #hasSuccessorEnded(report: SwitchoverReport): boolean {
    const { peer, role, cause } = this.election;
    const heartbeat = peer!.switchoverHeartbeat(this.host.readUntil());
    if (heartbeat === null) {
      report.add(`"${peer!.name}" does not respond`);
      return true;
    }
    // When stopping, do not wait for the successor's last steps: time is short, and it logs its own report.
    const isEnding =
      cause !== "stop" && (heartbeat.step === "AddingNormalInterest" || heartbeat.step === "Ending");
    if (role === "standby" && (heartbeat.role === "joining" || isEnding)) return false;
    if (heartbeat.loss !== undefined) report.merge(heartbeat.loss);
    return true;
  }

  #open(side: "leaving" | "joining"): void {
    if (this.report?.isFinal === false) this.#finish();
    this.report = new SwitchoverReport(this.host.name);
    this.#side = side;
    if (side === "joining") this.successorLoss = null;
  }

  #finish(): void {
    const report = this.report!;
    report.finish();
    const { refusal, loss } = report;
    if (this.#side === "joining") this.successorLoss = loss;
    else if (refusal !== null) this.host.log.warn(`No switchover: ${refusal}`);
    if (loss !== null) this.host.log.warn(lossLine(loss));
  }

  /** The links that may have messages. */
  get #links(): RegionSession[] {
    return regionLinks(this.host).filter((link) => !leadsToStandby(this.host, link));
  }
}
