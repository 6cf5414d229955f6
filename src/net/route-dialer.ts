// Opens a route to another server of this cluster.

import { DIAL_MILLIS } from "../lib/limits.ts";
import { authority, dialFault } from "../lib/system-error.ts";
import type { RouteRemote } from "../sessions/route/remotes.ts";
import { DialAttempt } from "./dial-attempt.ts";
import type { Driver } from "./driver.ts";
import { addressOf, fdOf } from "./socket-handlers.ts";

/** Reports the result to `core.routes`, once. */
export function dialRoute(driver: Driver, remote: RouteRemote): void {
  const { clock, core } = driver;
  const { url, ownAddresses, outage } = remote;
  const attempt = new DialAttempt(driver, (why) => core.routes.dialFailed(remote, why, clock.now()));
  const { context } = driver.routeTls;
  const tls = context && { context, names: [remote.tlsName, url.host] as const };
  const connect = (host: string): void =>
    attempt.connect({ host, port: url.port }, tls, DIAL_MILLIS, (socket) => {
      attempt.succeed();
      const { data: link } = socket;
      if (context === null) link.fd = fdOf(socket);
      else link.tls = context.detailsOf(socket);
      link.tlsPolicy = () => driver.routeTls;
      driver.bind(link, core.routes.opened(remote, addressOf(socket), clock.now()));
    });
  if (ownAddresses.size === 0) return connect(url.host);
  // The name alone would lead to this server again, because that answers first.
  attempt.expireAfter(DIAL_MILLIS);
  driver.sockets.lookup(url.host).then(
    (addresses) => {
      const others = addresses.filter((address) => !ownAddresses.has(address));
      connect(others[outage.attempts % others.length] ?? url.host);
    },
    (error) => attempt.fail(dialFault(authority(url.host, url.port), error)),
  );
}
