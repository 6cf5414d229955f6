// Reserves memory for the large message that is arriving on one connection of a region. It reserves the full
// size at once, so a message that has room can always be received completely. Without room the connection is
// not read, and TCP slows its sender down.

import type { Millis } from "../../lib/clock.ts";
import { INPUT_PAUSE_MILLIS, UNRESERVED_MESSAGE_BYTES } from "../../lib/limits.ts";
import { Charge } from "./allowance.ts";
import { MEMORY_KEY, type RegionBudget } from "./region-budget.ts";

export class UnfinishedMessage {
  /** The state is "none" while no large message is arriving. "timedOut" means that the message has waited too
   *  long for room, and will be refused when its next bytes arrive. */
  #state: "none" | "awaitingRoom" | "reserved" | "timedOut" = "none";
  #bytes = 0;
  #waitsUntil: Millis = 0;
  readonly #charge: Charge;

  constructor(private readonly budget: RegionBudget) {
    this.#charge = new Charge(budget.messages);
  }

  get awaitsRoom(): boolean {
    return this.#state === "awaitingRoom";
  }

  get reservedBytes(): number {
    return this.#charge.bytes;
  }

  /** Call it after each read that leaves a message incomplete. `bytes` is the message's full size, including
   *  the control line. Returns false, and records a refusal, if the message must be skipped. */
  keeps(bytes: number, now: Millis): boolean {
    const { budget } = this;
    if (bytes <= UNRESERVED_MESSAGE_BYTES) return true;
    if (this.#state === "timedOut" || (this.#state === "none" && bytes > budget.messageBytesMax)) {
      budget.refuse("messages", MEMORY_KEY, now);
      this.end();
      return false;
    }
    if (this.#state !== "none") return true;
    this.#state = "awaitingRoom";
    this.#bytes = bytes;
    this.#waitsUntil = now + INPUT_PAUSE_MILLIS;
    budget.waiting.add(this);
    this.retry();
    return true;
  }

  /** Ends the wait if there is room now. */
  retry(): void {
    if (this.#charge.take(this.#bytes)) this.#stopWaiting("reserved");
  }

  /** Gives up the wait if it has lasted too long. */
  tick(now: Millis): void {
    if (now >= this.#waitsUntil) this.#stopWaiting("timedOut");
  }

  /** @hot Releases the reservation. Call it when the message is complete or skipped, or its connection
   *  closes. */
  end(): void {
    if (this.#state === "none") return;
    this.#stopWaiting("none");
    this.#charge.clear();
    // Allocates only for a message that needed a reservation.
    this.budget.admitWaiting();
  }

  #stopWaiting(state: "none" | "reserved" | "timedOut"): void {
    this.#state = state;
    this.budget.waiting.delete(this);
  }
}
