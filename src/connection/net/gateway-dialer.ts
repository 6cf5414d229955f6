// Opens an outbound connection to a remote gateway.

import { textOf } from "../../lib/bytes.ts";
import { DIAL_MILLIS, KEPT_TEXT_MAX } from "../../lib/limits.ts";
import type { DialRequest } from "../gateway/dial-request.ts";
import { type DialFailure, REFUSED_CERTIFICATE } from "../session/close.ts";
import { DialAttempt } from "./dial-attempt.ts";
import type { Driver } from "./driver.ts";
import { addressOf, localAddressOf } from "./socket-handlers.ts";

/** Reports the result by calling the core's dialed() or dialFailed(), exactly once. */
export function dialGateway(driver: Driver, request: DialRequest): void {
  const { clock, core } = driver;
  const { context } = driver.gatewayTls(request.remote);
  const tls = context && { context, names: [request.tlsName, request.url.host] as const };
  const attempt = new DialAttempt(driver, request, (failure) =>
    core.dialFailed(request, failure, clock.now()),
  );
  attempt.connect(request.url, tls, DIAL_MILLIS, (socket) => {
    attempt.succeed();
    const { data: link } = socket;
    if (context !== null) link.tls = context.detailsOf(socket);
    link.startResumable = () => driver.resumableLinks.begin(link);
    link.tlsPolicy = () => driver.gatewayTls(request.remote);
    driver.bind(link, core.dialed(request, addressOf(socket), clock.now(), localAddressOf(socket)));
  });
}

/** Tests the TLS handshake with a gateway, and closes the connection when the first line arrives. It sends no
 *  CONNECT, because a second login with our name would replace the connection in use. Resolves to null if
 *  both sides accept the other's certificate. */
export function tryGatewayHandshake(driver: Driver, request: DialRequest): Promise<DialFailure | null> {
  const { context } = driver.gatewayTls(request.remote);
  if (context === null) return Promise.resolve(null);
  const tls = { context, names: [request.tlsName, request.url.host] as const };
  return new Promise((resolve) => {
    let isSecured = false;
    // A server that refuses our certificate may close the connection without an alert.
    const attempt = new DialAttempt(driver, request, (failure) =>
      resolve(isSecured ? { ...failure, reason: "TLS Handshake Failure" } : failure),
    );
    attempt.connect(request.url, tls, DIAL_MILLIS, (socket) => {
      const { data: link } = socket;
      isSecured = true;
      link.tls = context.detailsOf(socket);
      link.divert("Probe", (chunk) => {
        const line = textOf(chunk, 0, Math.min(chunk.length, KEPT_TEXT_MAX)).trimEnd();
        if (line.startsWith("-ERR") && line.includes(REFUSED_CERTIFICATE)) return attempt.fail(line);
        attempt.succeed();
        link.endOutput();
        resolve(null);
      });
    });
  });
}
