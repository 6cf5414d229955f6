// Decides whether the peer of a broken link is gone, from the dials that try to reach it again. Tunnels and
// routers both end such a link at once, so that clients get "no responders" as they do with plain gateways.
//
// The verdict applies only after the link's socket was closed or reset. While a peer is merely silent,
// refused dials prove nothing, because a firewall's ICMP error can look the same as a refusal.

/** How many dials it takes to judge an address that may lead to a load balancer. */
export const BALANCED_DIALS = 8;

/** "refused": every address has refused its latest dial. "failed": every address has failed in some way other
 *  than a timeout. "open": an address has answered, or may still answer. */
export type DialOutcome = "refused" | "failed" | "open";

export class FailedDials {
  /** For each address, the number of consecutive failed dials, and whether the last one was refused. */
  readonly #failures = new Map<string, { readonly count: number; readonly isRefused: boolean }>();

  /** Records a failed dial, and returns how many have failed in a row at this address. A timeout proves
   *  nothing, so it resets that count to 0. */
  failed(address: string, kind: "refused" | "timeout" | "other"): number {
    if (kind === "timeout") {
      this.#failures.delete(address);
      return 0;
    }
    const count = (this.#failures.get(address)?.count ?? 0) + 1;
    this.#failures.set(address, { count, isRefused: kind === "refused" });
    return count;
  }

  answered(address: string): void {
    this.#failures.delete(address);
  }

  clear(): void {
    this.#failures.clear();
  }

  /** Summarizes the latest dials to all of the peer's addresses. With `mayBeBalanced`, each address must have
   *  failed BALANCED_DIALS times, because a load balancer may have chosen only stopped servers so far. */
  outcome(addresses: readonly string[], mayBeBalanced: boolean): DialOutcome {
    const countMin = mayBeBalanced ? BALANCED_DIALS : 1;
    const failures = addresses.map((address) => this.#failures.get(address));
    if (failures.some((each) => each === undefined || each.count < countMin)) return "open";
    return failures.every((each) => each?.isRefused) ? "refused" : "failed";
  }
}
