// Opens a TCP connection to a hub, directly or through a proxy. TLS begins at once or when the session asks
// for it. Source: leafnode.md §11, §16.

import type { Socket } from "bun";
import type { LeafDialTarget, LeafProxy } from "../dialing/targets.ts";
import type { Link } from "../link/link.ts";
import type { ServerNames, TlsContext } from "../tls/context.ts";
import { DialAttempt } from "./dial-attempt.ts";
import type { Driver } from "./driver.ts";
import { connectRequest, ProxyReply, proxyAddress } from "./proxy.ts";
import { addressOf } from "./socket-handlers.ts";
import { startTls } from "./start-tls.ts";

/** TLS contexts of one remote, either configured or the system default. */
export interface LeafDialTls {
  readonly hub: TlsContext;
  readonly proxy: TlsContext;
}

/** Reports the result by calling the core's leafDialed() or leafDialFailed(), exactly once. */
export class LeafDialer {
  readonly #attempt: DialAttempt;
  readonly #names: ServerNames;

  constructor(
    private readonly driver: Driver,
    private readonly request: LeafDialTarget,
    private readonly tls: LeafDialTls,
  ) {
    this.#names = [request.tlsName, request.url.host];
    this.#attempt = new DialAttempt(driver, request.remote, (failure) =>
      driver.router.leafDialFailed(request, failure, driver.clock.now()),
    );
  }

  dial(): void {
    const { url, remote } = this.request;
    const { proxy, handshakeFirst, dialTimeoutMillis } = remote.options;
    if (proxy === null) {
      const tls = handshakeFirst ? { context: this.tls.hub, names: this.#names } : null;
      return this.#attempt.connect(url, tls, dialTimeoutMillis, (socket) =>
        this.#dialed(socket, tls !== null),
      );
    }
    const address = proxyAddress(proxy);
    if (typeof address === "string") return this.#attempt.fail(address);
    const tls = address.isSecure ? { context: this.tls.proxy, names: [address.host] as const } : null;
    this.#attempt.connect(address, tls, proxy.timeoutMillis, (socket) => this.#askProxy(socket, proxy));
  }

  /** Asks the proxy for a connection to the hub. The session receives only the bytes after the proxy's
   *  response. */
  #askProxy(socket: Socket<Link>, proxy: LeafProxy): void {
    const { url } = this.request;
    const reply = new ProxyReply();
    const { data: link } = socket;
    link.divert("ProxyResponse", (chunk) => {
      const answer = reply.feed(chunk);
      if (answer === null) return;
      link.endDiversion();
      if (answer.refusal !== null) return this.#attempt.fail(answer.refusal);
      this.#reached(socket, answer.rest);
    });
    socket.write(connectRequest(proxy, url.host, url.port));
  }

  /** Continues once the proxy has connected to the hub. `rest` holds the bytes that the hub has already
   *  sent. */
  #reached(socket: Socket<Link>, rest: Uint8Array): void {
    if (!this.request.remote.options.handshakeFirst) return this.#dialed(socket, false, rest);
    const { hub } = this.tls;
    this.#attempt.expireAfter(hub.timeoutMillis);
    startTls(this.driver, socket, {
      context: hub,
      names: this.#names,
      done: (secure) => this.#dialed(secure, true),
      failed: (why) => this.#attempt.failHandshake(why),
    });
  }

  #dialed(socket: Socket<Link>, secure: boolean, rest?: Uint8Array): void {
    if (!this.#attempt.succeed()) return void socket.terminate();
    const { driver, request } = this;
    const { hub } = this.tls;
    const { data: link } = socket;
    if (secure) link.tls = hub.detailsOf(socket);
    else link.startTls = () => this.#startTls(socket);
    link.startResumable = () => driver.resumableLinks.begin(link);
    const session = driver.router.leafDialed(request, addressOf(socket), driver.clock.now(), {
      secure,
      webSocket: false,
      certificate: secure ? hub.namesOf(socket) : null,
    });
    link.tlsPolicy = () => driver.hubTls(request.remote.options.index);
    driver.bind(link, session);
    if (rest !== undefined && rest.length > 0) link.data(rest);
  }

  #startTls(socket: Socket<Link>): void {
    const { driver } = this;
    const { hub } = this.tls;
    const { data: link } = socket;
    startTls(driver, socket, {
      context: hub,
      names: this.#names,
      done: (secure) => link.secured(hub.namesOf(secure), hub.detailsOf(secure)),
      failed: (why) => {
        const { session } = link;
        if (session === null || link.isClosed) return;
        session.lastError = `TLS handshake error: ${why}`;
        const fields = { ...session.fields, reason: "TLS Handshake Failure" };
        driver.core.environment.log.error(`${session.name} - TLS leafnode handshake error: ${why}`, fields);
        link.close("TLS Handshake Failure");
      },
    });
  }
}
