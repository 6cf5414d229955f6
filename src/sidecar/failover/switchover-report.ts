// What became of one switchover at this server: whether it took place, and what it may have lost.

import type { Session } from "../../sessions/common/session.ts";
import type { MessageLoss } from "./status.ts";

/** Maximum number of reasons in a report, so that a heartbeat stays small. */
const REASONS_MAX = 8;

export class SwitchoverReport {
  /** Why this server did not hand its role over; null if it did, or still may. */
  refusal: string | null = null;
  isFinal = false;
  readonly #reasons = new Set<string>();
  #dropped = 0;
  /** The connections whose end would lose messages, each with the name of its other end for the report. */
  readonly #watched = new Map<Session, string>();

  /** `name`: the gateway name of this server. */
  constructor(private readonly name: string) {}

  /** null: no loss is known or suspected. */
  get loss(): MessageLoss | null {
    return this.#reasons.size === 0 ? null : { dropped: this.#dropped, reasons: [...this.#reasons] };
  }

  /** Records why messages may be lost. */
  add(reason: string): void {
    if (!this.isFinal && this.#reasons.size < REASONS_MAX) this.#reasons.add(reason);
  }

  /** Records a reason for loss that arose at this server, prefixed with its name. */
  addOwn(reason: string): void {
    this.add(`at "${this.name}", ${reason}`);
  }

  /** Adds what the successor has reported. */
  merge({ dropped, reasons }: MessageLoss): void {
    this.#dropped += dropped;
    for (const reason of reasons) this.add(reason);
  }

  /** `peer`: `the cluster`, or the quoted name of a gateway. */
  watch(link: Session, peer: string): void {
    if (!this.isFinal && link.closing === null) this.#watched.set(link, peer);
  }

  /** Stops watching a connection that has delivered all its messages. */
  release(link: Session): void {
    this.#watched.delete(link);
  }

  /** Records the connections that have ended. Returns false while a connection has yet to count its lost
   *  messages. */
  review(): boolean {
    let isCounted = true;
    for (const [link, peer] of this.#watched) {
      if (link.closing === null) continue;
      // "Standby" means that the pair closed the connection itself, and has already recorded why.
      if (link.closing !== "Standby") this.addOwn(`a connection to ${peer} ended (${link.closing})`);
      if (!link.ended) {
        isCounted &&= !link.abort;
        continue;
      }
      const { closed = 0, unconfirmed = 0 } = link.egress.queue?.drops.losses.byCause() ?? {};
      this.#dropped += closed + unconfirmed;
      this.#watched.delete(link);
    }
    return isCounted;
  }

  finish(): void {
    this.review();
    this.#watched.clear();
    this.isFinal = true;
  }
}
