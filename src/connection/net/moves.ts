// Lets a session outlive its transport: it waits without one, and takes over the socket of another session.
// Only the outbound connections of a tunnel do that; see tunnel/failover/failover.ts.

import type { Egress } from "../../wan/queueing/egress.ts";
import { Link } from "../link/link.ts";
import type { Session } from "../session/session.ts";
import type { Driver } from "./driver.ts";
import { ResumableTransport } from "./resumable-transport.ts";

export function movesOf(driver: Driver, links: ReadonlyMap<Egress, Link>): Link["moves"] {
  return {
    park: (session) => park(driver, session),
    passOn: (link) => passOn(driver, link, links.get(link.session!.successor!.egress)),
  };
}

/** Gives the session a link that takes no output, and that ends when the session closes. */
function park(driver: Driver, session: Session): void {
  const closed = (): void => driver.linkClosed(link, "Client Closed");
  const link: Link = new Link(driver.clock, {
    write: () => 0,
    isReady: () => false,
    end: closed,
    terminate: closed,
  });
  driver.bind(link, session);
}

/** Gives the link to the successor that its session has named, and ends that session. `earlier`: the
 *  successor's link so far. */
function passOn(driver: Driver, link: Link, earlier: Link | undefined): void {
  const donor = link.session!;
  const successor = donor.successor!;
  const input = donor.release();
  donor.successor = null;
  if (!successor.takesSocket) return donor.close("Client Closed", null, true);
  drop(earlier!);
  driver.unbind(donor);
  driver.bind(link, successor);
  donor.isReplaced = true;
  successor.tookSocket(donor, driver.clock.now());
  donor.lost("Client Closed", driver.clock.now());
  if (input.length > 0) link.data(input);
}

/** Resets a transport without ending its session. */
function drop(link: Link): void {
  const { transport } = link;
  link.session = null;
  link.isClosed = true;
  transport.terminate();
  if (transport instanceof ResumableTransport) transport.giveUp("");
}
