// Lets a session outlive its transport. The session can wait without a socket, and later take over another
// session's socket. Only a tunnel's outbound connections do this, during a failover; see
// tunnel/failover/failover.ts.

import type { Egress } from "../../wan/queueing/egress.ts";
import { Link, type SocketHandover } from "../link/link.ts";
import type { Session } from "../session/session.ts";
import type { Driver } from "./driver.ts";
import { ResumableTransport } from "./resumable-transport.ts";

export function handoverOf(driver: Driver, links: ReadonlyMap<Egress, Link>): SocketHandover {
  return {
    park: (session) => park(driver, session),
    handOver: (link) => handOver(driver, link, links.get(link.session!.successor!.egress)),
  };
}

/** Gives the session a placeholder link, which accepts no output and ends when the session closes. */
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

/** Hands the link over to its session's successor, and ends that session. `earlier` is the successor's
 *  current link, which is dropped. */
function handOver(driver: Driver, link: Link, earlier: Link | undefined): void {
  const donor = link.session!;
  const successor = donor.successor!;
  if (!successor.takesSocket) return donor.close("Client Closed", null, true);
  const input = link.takeHeldInput(donor);
  drop(earlier!);
  driver.unbind(donor);
  driver.bind(link, successor);
  successor.tookSocket(donor, driver.clock.now());
  donor.handedOver(driver.clock.now());
  if (input.length > 0) link.data(input);
}

/** Resets a transport without ending its session. */
function drop(link: Link): void {
  const { transport } = link;
  link.abandon();
  if (transport instanceof ResumableTransport) transport.giveUp("");
}
