// Opens a WebSocket to a hub with Bun's WebSocket client. Source: leafnode.md §15, §16.

import { authority } from "../../lib/system-error.ts";
import type { LeafDialTarget, LeafProxy } from "../dialing/targets.ts";
import { Link } from "../link/link.ts";
import { CLOSED_IN_HANDSHAKE } from "../tls/context.ts";
import { DialedWebSocket } from "../websocket/transport.ts";
import { DialAttempt, type OnUnreachable } from "./dial-attempt.ts";
import type { Driver } from "./driver.ts";
import type { LeafDialTls } from "./leaf-dialer.ts";
import { basicAuthorization, proxyAddress } from "./proxy.ts";

/** The prefix of Bun's error messages. */
const PREAMBLE = /^WebSocket connection to '[^']*' failed: /;

/** Reports the result by calling the core's leafDialed() or leafDialFailed(), exactly once. */
export function dialWebSocket(driver: Driver, request: LeafDialTarget, tls: LeafDialTls): void {
  const { router, clock } = driver;
  const { remote, url } = request;
  const { options } = remote;
  const attempt = new DialAttempt(driver, remote, (failure) =>
    router.leafDialFailed(request, failure, clock.now()),
  );
  const proxy = options.proxy === null ? null : proxyAddress(options.proxy);
  if (typeof proxy === "string") return attempt.fail(proxy);
  // The upgrade is part of the wait for the first INFO, as in nats-server.
  const timeoutMillis =
    options.dialTimeoutMillis +
    options.firstInfoTimeoutMillis +
    (url.scheme === "wss" ? tls.hub.timeoutMillis : 0) +
    (options.proxy === null ? 0 : options.proxy.timeoutMillis);
  const dial = { driver, request, tls, attempt };
  if (proxy === null) return attempt.tryAddresses(url, timeoutMillis, (at, failed) => open(dial, at, failed));
  // The proxy resolves the name of the hub.
  const onUnreachable = attempt.onUnreachableAt(proxy);
  attempt.expireAfter(timeoutMillis, onUnreachable);
  open(dial, url.host, onUnreachable);
}

interface WebSocketDial {
  readonly driver: Driver;
  readonly request: LeafDialTarget;
  readonly tls: LeafDialTls;
  readonly attempt: DialAttempt;
}

function open(
  { driver, request, tls, attempt }: WebSocketDial,
  host: string,
  onUnreachable: OnUnreachable,
): void {
  const { router, clock } = driver;
  const { options } = request.remote;
  const { url } = request;
  const secure = url.scheme === "wss" ? tls.hub.webSocketClient([request.tlsName, url.host]) : null;
  const origin = (name: string): string => `${url.scheme}://${authority(name, url.port)}`;
  const socket = new WebSocket(`${origin(host)}${url.path}/leafnode`, {
    perMessageDeflate: options.webSocketCompression,
    headers: { Host: new URL(origin(url.host)).host },
    ...(secure === null ? {} : { tls: secure.tls }),
    ...(options.proxy === null ? {} : { proxy: proxyOf(options.proxy, tls) }),
  });
  attempt.socket = socket;
  socket.binaryType = "arraybuffer";
  const flush = (): void => {
    link.flush();
    driver.planTurn();
  };
  const link: Link = new Link(clock, new DialedWebSocket(socket, flush));
  socket.onopen = () => {
    const refusal = secure?.refusal() ?? null;
    if (refusal !== null) return attempt.failHandshake(refusal);
    if (!attempt.succeed()) return;
    const transport = { secure: secure !== null, webSocket: true, certificate: null };
    const address = { ip: host, port: url.port };
    driver.bind(link, router.leafDialed(request, address, clock.now(), transport));
  };
  socket.onmessage = ({ data }: MessageEvent<ArrayBuffer | string>) => {
    const chunk = typeof data === "string" ? Buffer.from(data) : new Uint8Array(data);
    driver.read(link, chunk, "dataPart");
  };
  socket.onerror = (event) => {
    const { message, error } = event as ErrorEvent;
    onUnreachable({ message: message.replace(PREAMBLE, ""), code: error?.code });
  };
  socket.onclose = () => {
    onUnreachable(CLOSED_IN_HANDSHAKE);
    driver.linkClosed(link, "Client Closed");
  };
}

function proxyOf(proxy: LeafProxy, tls: LeafDialTls) {
  const { url } = proxy;
  const authorization = basicAuthorization(proxy);
  return {
    url,
    ...(authorization === null ? {} : { headers: { "Proxy-Authorization": authorization } }),
    ...(url.startsWith("https:") ? { tls: tls.proxy.verifiedClient(new URL(url).hostname) } : {}),
  };
}
