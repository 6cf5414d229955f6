// Opens an outbound connection to a remote gateway.

import { DIAL_MILLIS } from "../lib/limits.ts";
import type { DialRequest } from "../sessions/gateway/remotes.ts";
import { DialAttempt } from "./dial-attempt.ts";
import type { Driver } from "./driver.ts";
import { fdOf } from "./link/transport.ts";
import { addressOf, localAddressOf } from "./socket-handlers.ts";

/** Reports the result to the core by dialed or dialFailed, once. */
export function dialGateway(driver: Driver, request: DialRequest): void {
  const { clock } = driver;
  const core = driver.core.tunnel ?? driver.core;
  const { context } = driver.gatewayTls(request.remote);
  const tls = context && { context, names: [request.tlsName, request.url.host] as const };
  const attempt = new DialAttempt(driver, request, (why) => core.dialFailed(request, why, clock.now()));
  attempt.connect(request.url, tls, DIAL_MILLIS, (socket) => {
    attempt.succeed();
    const { data: link } = socket;
    if (context === null) link.fd = fdOf(socket);
    else link.tls = context.detailsOf(socket);
    link.startResumable = () => driver.resumableLinks.begin(link);
    link.tlsPolicy = () => driver.gatewayTls(request.remote);
    driver.bind(link, core.dialed(request, addressOf(socket), clock.now(), localAddressOf(socket)));
  });
}
