// Opens a route to another server of this cluster.

import { DIAL_MILLIS } from "../../lib/limits.ts";
import type { RouteDialTarget } from "../dialing/targets.ts";
import { DialAttempt } from "./dial-attempt.ts";
import type { Driver } from "./driver.ts";
import { addressOf } from "./socket-handlers.ts";

/** Reports the result to `core.routes`, exactly once. */
export function dialRoute(driver: Driver, remote: RouteDialTarget): void {
  const { clock, router } = driver;
  const { url } = remote;
  const attempt = new DialAttempt(driver, remote, (failure) =>
    router.routes.dialFailed(remote, failure, clock.now()),
  );
  const { context } = driver.routeTls;
  const tls = context && { context, names: [remote.tlsName, url.host] as const };
  attempt.connect({ host: remote.address || url.host, port: url.port }, tls, DIAL_MILLIS, (socket) => {
    attempt.succeed();
    const { data: link } = socket;
    if (context !== null) link.tls = context.detailsOf(socket);
    link.tlsPolicy = () => driver.routeTls;
    driver.bind(link, router.routes.opened(remote, addressOf(socket), clock.now()));
  });
}
