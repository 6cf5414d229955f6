// What a connection to a hub does as a standby: it watches the active server, has the hub disconnect one that
// is silent, and takes over when its turn has come.

import { type Millis, NEVER } from "../../lib/clock.ts";
import type { Log } from "../../lib/log.ts";
import { isBetter, TURN_MILLIS } from "../common/standbys.ts";
import type { LeafHost } from "./host.ts";
import { isAwaited, type Mark, type RegionMarks, type Rival } from "./marks.ts";
import { gatewayOf } from "./options.ts";
import { type Pulse, PulseWatch, pulseMillis } from "./pulse.ts";
import type { LeafSession } from "./session.ts";
import type { StandbySignal } from "./standby-signal.ts";

/** What a standby uses of its connection. */
export interface StandbyContext {
  readonly session: LeafSession;
  readonly host: LeafHost;
  readonly log: Log;
  readonly marks: RegionMarks;
  readonly signal: StandbySignal;
  /** Knows the other standbys. */
  readonly pulse: Pulse;
  readonly accountName: string;
  /** Sends the signal with a new nonce. */
  signalAgain(): void;
  /** Closes the connection, so that the next one becomes active. */
  takeOver(event: "alone" | "awaited", why: string): void;
}

export class StandbyRole {
  watch: PulseWatch;
  /** Since when no other server has been active. */
  #vacantSince: Millis = NEVER;
  /** How many other standbys may fill the vacancy before this one. It never falls during a vacancy: a standby
   *  that takes over reconnects, so its marks are gone for a moment. */
  #turns = 0;

  constructor(
    private readonly context: StandbyContext,
    rival: Rival,
    now: Millis,
  ) {
    this.watch = this.#follow(rival, now);
  }

  /** The active server has our gateway name by mistake. */
  get isNamesake(): boolean {
    return this.#hasOurGateway(this.watch.active);
  }

  /** Call it at the deadline of the watch. */
  tick(now: Millis): void {
    const { session, host, marks } = this.context;
    const { watch } = this;
    if (this.#vacantSince !== NEVER) {
      watch.deadline = now + TURN_MILLIS;
      return this.review(now);
    }
    const what = session.closing === null ? watch.look(now) : "wait";
    if (what === "wait") return;
    const { appliance } = watch.active;
    if (what === "ignore") {
      marks.silent.add(appliance);
      return this.review(now);
    }
    this.context.signalAgain();
    this.#warn(`"${appliance}" does not respond: replacing its connection`);
    host.standby.replaceSilent(session, watch.active);
  }

  /** The marks may have changed: follows another active server, or takes over if none is left. */
  review(now: Millis): void {
    const { session, host, marks } = this.context;
    if (session.closing !== null) return;
    const rival = marks.rival();
    const { active } = this.watch;
    const { appliance } = active;
    this.#vacantSince = rival === null ? Math.min(this.#vacantSince, now) : NEVER;
    this.#turns = rival === null ? Math.max(this.#turns, this.#betterStandbys) : 0;
    if (rival === null) {
      if (now - this.#vacantSince < this.#turns * TURN_MILLIS) return;
      host.standby.takesOver(active);
      const how = marks.silent.has(appliance) ? "does not respond" : "disconnected";
      this.context.takeOver("alone", `"${appliance}" ${how}`);
    } else if (rival.mark.appliance !== appliance) {
      // The hub may not have listed our signal to a server that became active after we connected.
      this.context.signalAgain();
      this.watch = this.#follow(rival, now);
    }
  }

  /** An active server has answered our signal. */
  heard(mark: Mark, now: Millis): void {
    const { session, host, marks, signal } = this.context;
    if (this.watch.active.appliance !== mark.appliance) return;
    this.watch.onPulse(mark, now);
    const isNew = mark.nonce !== signal.answers;
    signal.answers = mark.nonce;
    if (isNew) this.context.signalAgain();
    if (!isAwaited(mark.signal, marks.appliance) || !host.standby.mayHandOver(session.account)) return;
    host.standby.joins(session, mark);
    this.context.takeOver("awaited", `"${mark.appliance}" handed over`);
  }

  #follow(rival: Rival, now: Millis): PulseWatch {
    const { session, host, marks, accountName } = this.context;
    const { hub, appliance, gateway } = rival.mark;
    const warnOf = (name: string): void =>
      this.#warn(`Two servers beside one cluster have the ${name}: give each its own`);
    if (appliance === marks.appliance) warnOf(`server_name "${appliance}"`);
    if (this.#hasOurGateway(rival.mark)) warnOf(`gateway.name "${gateway}"`);
    const why = whyStandby(rival, accountName);
    host.remotes.standsBy(session, { active: appliance, why, isBeside: hub === marks.place.hub }, now);
    return new PulseWatch(rival.mark, pulseMillis(host.standby.hubConnections), now);
  }

  #hasOurGateway({ gateway }: Mark): boolean {
    return gateway === gatewayOf(this.context.marks.place.cluster);
  }

  get #betterStandbys(): number {
    const { marks, signal, pulse } = this.context;
    const self = { appliance: marks.appliance, missing: signal.missing };
    return pulse.heirs.filter((other) => isBetter(other, self)).length;
  }

  #warn(text: string): void {
    const { log, session } = this.context;
    log.warn(`${session.name} - ${text}`, session.fields);
  }
}

/** The sentence for the log and for `last_error` in /leafz. */
export function whyStandby({ mark, region }: Rival, account: string): string {
  return (
    `"${mark.appliance}" joins this cluster to the region "${region}" in account "${account}": this ` +
    "connection is its standby and carries no messages"
  );
}
