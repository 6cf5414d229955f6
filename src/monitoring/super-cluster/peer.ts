// One gateway address in the super-cluster, and the socket on which this tunnel queries the tunnel at that
// address. If a nats-server listens there instead, its INFO has all that we need, so the socket is simply
// closed.

import { loginFor } from "../../access/accounts/passwords.ts";
import type { ServerUrl } from "../../connection/dialing/server-url.ts";
import { isAddress } from "../../connection/dialing/tls-name.ts";
import { urlKey } from "../../connection/gateway/options.ts";
import { closedEarly, type DialFailure } from "../../connection/session/close.ts";
import { OTHER_NAME } from "../../connection/tls/context.ts";
import { latin1TextOf } from "../../lib/bytes.ts";
import { after, type Millis } from "../../lib/clock.ts";
import { jsonOf } from "../../lib/json.ts";
import { printableName } from "../../lib/printable.ts";
import { TUNNEL_FIELD, text } from "../../protocol/documents.ts";
import { Op } from "../../protocol/op.ts";
import type { Destination } from "../../tunnel/dialing/destination.ts";
import { Dial } from "../../tunnel/dialing/dial.ts";
import { realUrlsIn } from "../../tunnel/lines/addresses.ts";
import { lineOf } from "../../tunnel/lines/known-fields.ts";
import { REQUEST_FIELD } from "../../tunnel/requests.ts";
import type { GreetedSession } from "../../tunnel/sockets/dialed-session.ts";
import type { Tunnel } from "../../tunnel/tunnel.ts";
import { ENCODED_BYTES_MAX, type PeerResult } from "./encoding.ts";

/** A socket is closed after this time without a request. */
const IDLE_MILLIS: Millis = 90_000;

/** After our login or certificate is refused, we wait up to this long before dialing again, because the peer
 *  logs each attempt. */
const REFUSED_MILLIS: Millis = 60_000;

/** The failures that are caused by this tunnel's configuration, and so do not mean that the server is
 *  missing. */
export const UNASKED = {
  password: "it runs a tunnel, but this tunnel has no password for its address",
  name: "it answers, but this tunnel does not know the host name in its certificate",
};

type Reply = PeerResult<Uint8Array>;

export class SuperClusterPeer {
  /** The name that the server at this address last gave; "" if it is unknown. */
  name = "";
  /** The id of the tunnel that last sent an INFO here; "" if a nats-server did, or if the dial failed. */
  tunnelId = "";
  /** When a server at this address last responded, either to us or to a tunnel that reported it to us. */
  aliveAt: Millis = Number.NEGATIVE_INFINITY;
  /** When a tunnel last responded on our own socket. */
  respondedAt: Millis = Number.NEGATIVE_INFINITY;
  #dial: Dial | null = null;
  #session: GreetedSession | null = null;
  #usedAt: Millis = 0;
  #nextId = 1;
  readonly #open = new Map<number, { request: (tunnelId: string) => object; end(reply: Reply): void }>();
  /** A cached reply, which is returned without dialing, and the time at which it was received. */
  #cached: { readonly reply: Reply; readonly at: Millis } | null = null;

  /** `flush` must send the pending output of all sockets. */
  constructor(
    private readonly tunnel: Tunnel,
    readonly destination: Destination,
    public url: ServerUrl,
    private readonly flush: () => void,
  ) {}

  get address(): string {
    return urlKey(this.url);
  }

  get isPlain(): boolean {
    return this.#cached !== null && "plain" in this.#cached.reply;
  }

  get #now(): Millis {
    return this.tunnel.core.now();
  }

  /** Sends a request. The promise resolves within `withinMillis`, and never rejects. `request` is called with
   *  the queried tunnel's id. A nats-server, or a tunnel that refused us, logs each connection, so its reply
   *  is cached for up to `plainMillis`. */
  ask(request: (tunnelId: string) => object, withinMillis: Millis, plainMillis: Millis): Promise<Reply> {
    const cached = this.#cached;
    if (
      cached !== null &&
      this.#now - cached.at < (this.isPlain ? plainMillis : Math.min(plainMillis, REFUSED_MILLIS))
    )
      return Promise.resolve(cached.reply);
    const { promise, resolve } = Promise.withResolvers<Reply>();
    const id = this.#nextId++;
    const askedAt = this.#now;
    const end = (reply: Reply): void => {
      cancelTimer();
      this.#open.delete(id);
      resolve(reply);
    };
    const cancelTimer = after(this.tunnel.core.environment.clock, withinMillis, () => {
      end({ failure: `it does not answer within ${Math.round(withinMillis / 1_000)} s`, isSilent: true });
      // If the network path has failed, this socket would stay silent long after the peer is back.
      if (this.#session !== null && this.#session.lastActivity < askedAt) this.#redial();
    });
    this.#open.set(id, { request, end });
    this.#usedAt = askedAt;
    if (this.#session !== null) this.#send(id);
    else this.#dial ??= this.#begin();
    this.flush();
    return promise;
  }

  /** Discards a nats-server's cached reply, because a tunnel may have been started at this address. */
  forgetPlain(): void {
    if (this.isPlain) this.#cached = null;
  }

  /** Closes the socket if it is idle. Call it every few seconds. */
  check(): void {
    if (this.#open.size === 0 && this.#now - this.#usedAt >= IDLE_MILLIS) this.close();
  }

  close(): void {
    const session = this.#session;
    this.#dial?.cancel();
    this.#dial = this.#session = null;
    session?.reset("Client Closed");
  }

  #redial(): void {
    this.close();
    if (this.#open.size > 0) this.#dial = this.#begin();
    this.flush();
  }

  /** Starts the dial. If a tunnel is known to listen there, we send the CONNECT without waiting for an INFO,
   *  which spares that tunnel a dial to its nats-server. */
  #begin(): Dial {
    const firstLine = this.tunnelId === "" ? null : this.#connectLine;
    const greeted = (session: GreetedSession): void => this.#greeted(session, firstLine !== null);
    const failed = (failure: DialFailure): void => this.#failed(failure);
    return new Dial(this.destination, this.url, { greeted, failed }, firstLine);
  }

  /** null if we have no password for this address, because ours is a hash or the region uses a different
   *  one. */
  get #connectLine(): string | null {
    const { destination, url } = this;
    const { options, localRegion, cluster } = this.tunnel;
    // A login from one URL is reused for other addresses only within our own region. Another region could
    // announce an address that is not its own, and we would send its password there.
    const withLogin = [url, ...destination.urls].find(({ user }) => user !== null) ?? url;
    if (withLogin !== url && destination !== localRegion) return null;
    const [ownUser, ownPass] = loginFor(withLogin, options);
    const proven = (destination === localRegion ? cluster : destination).provenLogin;
    const { user, pass } =
      ownPass === null && proven?.pass ? proven : { user: ownUser ?? "", pass: ownPass ?? "" };
    if (user !== "" && pass === "" && !options.verifyAndMap) return null;
    return lineOf("CONNECT", new Map(), {
      gateway: options.identity.gateway,
      user,
      pass,
      [TUNNEL_FIELD]: "ask",
    });
  }

  #greeted(session: GreetedSession, hasLoggedIn: boolean): void {
    const { peerTunnel, greeting, serverName, serverId, version } = session;
    const connectLine = hasLoggedIn ? "" : this.#connectLine;
    this.#dial = this.#cached = null;
    this.tunnelId = peerTunnel?.id ?? "";
    // A tunnel on a dedicated host sends an INFO with the name of one of its nats-servers, so use the
    // tunnel's own name.
    const isDedicatedHost = peerTunnel !== null && this.tunnel.options.hop === null;
    if (peerTunnel === null || this.name === "")
      this.name = printableName(isDedicatedHost ? peerTunnel.name : serverName || serverId);
    this.aliveAt = this.#now;
    if (peerTunnel === null || connectLine === null) {
      session.close("Client Closed");
      const address = printableName(text(greeting, "gateway_url"));
      const plain = {
        name: this.name,
        version: printableName(version),
        address,
        routed: realUrlsIn(greeting),
      };
      return this.#endAll(
        peerTunnel === null ? { plain } : { failure: UNASKED.password, isSilent: false },
        true,
      );
    }
    this.#session = session;
    Object.assign(session.reader, { messageFault: null, payloadMax: ENCODED_BYTES_MAX });
    session.listener = (op) => this.#onOp(session, op);
    session.onClosed = () => this.#closed(session);
    if (!hasLoggedIn) session.egress.text(connectLine);
    for (const id of this.#open.keys()) this.#send(id);
  }

  #send(id: number): void {
    const request = { ...this.#open.get(id)!.request(this.tunnelId), id };
    this.#session!.egress.text(`INFO ${jsonOf({ [REQUEST_FIELD]: request })}\r\n`);
  }

  #onOp(session: GreetedSession, op: Op): void {
    if (op !== Op.Message) return;
    const { buf, subjectFrom, subjectTo, payloadFrom, size } = session.core.frame;
    const open = this.#open.get(Number(latin1TextOf(buf, subjectFrom, subjectTo)));
    if (open === undefined) return;
    this.respondedAt = this.#now;
    open.end({ response: Uint8Array.from(buf.subarray(payloadFrom, payloadFrom + size)) });
  }

  #closed(session: GreetedSession): void {
    if (session !== this.#session) return;
    this.#session = null;
    // If the socket worked before, the tunnel has probably been restarted or reloaded, so dial again.
    if (this.respondedAt >= session.startedAt) this.#redial();
    else this.#failed(closedEarly(session.closing!, session.lastError || session.closing!));
  }

  #failed({ reason, kind, why }: DialFailure): void {
    this.#dial = this.#cached = null;
    this.tunnelId = "";
    const isRefused = reason === "Authentication Failure" || reason === "TLS Handshake Failure";
    const failure = kind === "refused" ? "its gateway port is closed" : why.replace(/^(dial )?\S+:\d+: /, "");
    // Without `advertise`, gossip has only IP addresses, which a valid certificate need not contain.
    const isNameUnknown = isAddress(this.url.host) && why.includes(OTHER_NAME);
    this.#endAll(
      { failure: isNameUnknown ? UNASKED.name : failure, isSilent: kind === "timeout" },
      isRefused,
    );
  }

  #endAll(reply: Reply, isCached: boolean): void {
    if (isCached) this.#cached = { reply, at: this.#now };
    for (const { end } of this.#open.values()) end(reply);
  }
}
