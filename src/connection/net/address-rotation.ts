// Chooses among the addresses of a host name. An attempt to dial a remote begins with the address that was
// used last. After a failed attempt it begins with the next address, so that an address that accepts
// connections and then closes them cannot keep us from trying the others.

import type { Outage } from "../dialing/outage.ts";

/** Maximum number of host names remembered for one remote, which may announce any number of names. When the
 *  limit is exceeded, all of its names are forgotten. */
const NAMES_MAX = 1_000;

/** Yields the addresses of `place` in the order in which one attempt tries them, and notes each one in the
 *  remote's `outage`. The first attempt keeps the system's order. */
export function* rotated(addresses: readonly string[], place: string, outage: Outage): Generator<string> {
  const { lastAddresses, attempts } = outage;
  if (lastAddresses.size > NAMES_MAX) lastAddresses.clear();
  // Sort for a stable order, because name servers shuffle their answers.
  const all = lastAddresses.has(place) ? addresses.toSorted() : addresses;
  const last = all.indexOf(lastAddresses.get(place) ?? "");
  const first = last < 0 ? 0 : last + Math.min(1, attempts);
  for (let i = 0; i < all.length; i++) {
    const address = all[(first + i) % all.length]!;
    if (all.length > 1) lastAddresses.set(place, address);
    yield address;
  }
}
