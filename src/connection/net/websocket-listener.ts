// Accepts WebSocket connections of clients and leaf nodes on one port. Frames are parsed here because Bun has
// one message limit for all connections, and connections that have not logged in need a much lower one.

import { createHash } from "node:crypto";
import type { Socket } from "bun";
import type { Millis } from "../../lib/clock.ts";
import { S2_UNKNOWN_BLOCK_BYTES_MAX } from "../../lib/limits.ts";
import { authority } from "../../lib/system-error.ts";
import { Link } from "../link/link.ts";
import type { Address, Session } from "../session/session.ts";
import type { SessionTransport } from "../session/transport.ts";
import type { TlsContext } from "../tls/context.ts";
import type { ListenerTls } from "../tls/settings.ts";
import { FrameReader } from "../websocket/frames.ts";
import {
  type HttpRefusal,
  isLeafRequest,
  type OriginRules,
  offersDeflate,
  readRequest,
  refusalOf,
} from "../websocket/request.ts";
import { AcceptedWebSocket } from "../websocket/transport.ts";
import type { Driver } from "./driver.ts";
import { Listener } from "./listener.ts";

export interface WebSocketOptions extends OriginRules {
  readonly host: string;
  readonly port: number;
  /** It is null if the listener does not use TLS. */
  readonly tls: TlsContext | null;
  /** Accepts permessage-deflate if the client offers it. */
  readonly compression: boolean;
  /** Maximum time for the complete request to arrive. */
  readonly handshakeTimeoutMillis: Millis;
}

/** Maximum bytes of a compressed message after login. A nats-server sends all of a connection's pending
 *  output as one message, which can be up to 64 MiB. */
const MESSAGE_BYTES_MAX = 64 * 1024 * 1024 + 65_536;

/** Maximum bytes of a request. */
const REQUEST_BYTES_MAX = 16 * 1024;

const HEAD_END = "\r\n\r\n";

/** This constant is hashed with the request's key to produce Sec-WebSocket-Accept. Source: RFC 6455
 *  §4.2.2. */
const ACCEPT_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";

const DEFLATE = "permessage-deflate; server_no_context_takeover; client_no_context_takeover";

/** nats-server's response texts by status. */
const STATUS_TEXT: Record<number, string> = {
  400: "Bad Request",
  403: "Forbidden",
  404: "Not Found",
  405: "Method Not Allowed",
  429: "Too Many Requests",
  431: "Request Header Fields Too Large",
};

const NO_LEAFS: HttpRefusal = { status: 404, why: "leaf nodes are not accepted on this port" };

export class WebSocketListener extends Listener {
  /** Opens the listener. Throws an Error with the address, the cause and the system's code. */
  constructor(
    driver: Driver,
    private options: WebSocketOptions,
  ) {
    super(driver, "websocket", tlsOf(options), options.host, options.port);
  }

  isAt({ host, port }: WebSocketOptions): boolean {
    return this.options.host === host && (port === this.options.port || port === this.port);
  }

  /** Applies new options to new requests, at the same address. */
  setOptions(options: WebSocketOptions): void {
    this.options = options;
    this.tls = tlsOf(options);
  }

  protected override linkOf(socket: Socket<Link>): Link {
    return new WebSocketLink(this.driver, socket, () => this.options);
  }

  protected override begin(link: Link, address: Address, transport: SessionTransport): void {
    (link as WebSocketLink).expect(address, transport);
  }
}

function tlsOf({ tls }: WebSocketOptions): ListenerTls {
  return { context: tls, handshakeFirst: true };
}

/** Reads the HTTP request first, then frames. */
class WebSocketLink extends Link {
  #address: Address = { ip: "", port: 0 };
  #tls: SessionTransport | null = null;
  #request = "";
  #timer: Timer | undefined;
  #frames: FrameReader | null = null;

  constructor(
    private readonly driver: Driver,
    socket: Socket<Link>,
    private readonly options: () => WebSocketOptions,
  ) {
    super(driver.clock, socket, "accepted");
  }

  /** Starts waiting for the HTTP request. Call it once the connection is open and any TLS handshake has
   *  completed. */
  expect(address: Address, transport: SessionTransport): void {
    this.#address = address;
    this.#tls = transport;
    this.divert("HttpRequest", (chunk) => this.#read(chunk));
    this.#timer = setTimeout(() => this.endOutput(), this.options().handshakeTimeoutMillis);
  }

  protected override decode(session: Session, chunk: Uint8Array): number {
    const frames = this.#frames;
    if (frames === null || session.closing !== null) return 0;
    const fault = frames.feed(chunk);
    if (fault !== null) session.transportFault(`websocket: ${fault}`);
    return frames.unread;
  }

  override ignoreInput(): void {
    super.ignoreInput();
    // No limit counts a socket that lingers, so it must not keep a refused request or an unfinished message.
    this.#request = "";
    this.#frames = null;
  }

  override close(...reason: Parameters<Link["close"]>): void {
    clearTimeout(this.#timer);
    super.close(...reason);
  }

  #read(chunk: Uint8Array): void {
    this.#request += Buffer.from(chunk).toString("latin1");
    const end = this.#request.indexOf(HEAD_END);
    if (end < 0 && this.#request.length <= REQUEST_BYTES_MAX) return;
    clearTimeout(this.#timer);
    if (end < 0 || end > REQUEST_BYTES_MAX) return this.#refuse({ status: 431, why: "request is too long" });
    const isSecure = this.#tls?.secure ?? false;
    const request = readRequest(this.#request.slice(0, end), isSecure);
    if (request === null) return this.#refuse({ status: 400, why: "invalid HTTP request" });
    let isEarly = this.#request.length > end + HEAD_END.length;
    this.#request = "";
    this.divert("Upgrading", () => {
      isEarly = true;
    });
    this.driver.outputBudget.run(() => {
      try {
        if (!this.isClosed) this.#check(request, isEarly);
      } catch (error) {
        this.driver.core.environment.log.unexpected("websocket handshake", error);
        this.close("Internal Error");
      }
    });
  }

  #check(request: Request, isEarly: boolean): void {
    const { core, connectionRates, clock } = this.driver;
    const report = (refused: number): void => {
      core.environment.log.warn(`Rejected ${refused} websocket connections due to connection_rate`);
    };
    if (!connectionRates.websocket.admit(clock, report)) return this.#respond(429, "Retry-After: 1\r\n");
    const refusal = refusalOf(request, this.options());
    if (refusal !== null) return this.#refuse(refusal);
    if (isEarly) return this.#refuse({ status: 400, why: "client sent data before handshake is complete" });
    const isLeaf = isLeafRequest(request);
    if (isLeaf && !this.driver.router.acceptsLeafs) return this.#refuse(NO_LEAFS);
    this.#accept(request, isLeaf);
  }

  #accept(request: Request, isLeaf: boolean): void {
    const { router, clock } = this.driver;
    const deflate = this.options().compression && offersDeflate(request);
    const key = request.headers.get("sec-websocket-key") ?? "";
    const accept = createHash("sha1")
      .update(key + ACCEPT_GUID)
      .digest("base64");
    // Nats-No-Masking is not confirmed in the response, so the client masks its frames.
    this.#send(
      "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n" +
        `Sec-WebSocket-Accept: ${accept}\r\n` +
        `${deflate ? `Sec-WebSocket-Extensions: ${DEFLATE}\r\n` : ""}\r\n`,
    );
    const framed = new AcceptedWebSocket(this.transport, deflate);
    this.transport = framed;
    this.endDiversion();
    this.#frames = new FrameReader(deflate, {
      data: (part) => session.receive(part, clock.now()),
      ping: (payload) => framed.pong(payload),
      // The messages before the close frame may still wait for the login.
      close: () => (session.waiting === null ? session : this).close("Client Closed"),
      // Each frame, even an empty one, counts as one line towards the session's limit for this turn.
      mayContinue: () => session.allowance.spend(1),
      messageBytesMax: () => (session.isUnauthenticated ? S2_UNKNOWN_BLOCK_BYTES_MAX : MESSAGE_BYTES_MAX),
    });
    const transport = { ...this.#tls!, webSocket: true };
    const session = isLeaf
      ? router.acceptLeaf(this.#address, clock.now(), transport)
      : router.acceptClient(this.#address, clock.now(), transport);
    this.driver.bind(this, session);
  }

  #refuse({ status, why }: HttpRefusal): void {
    const { ip, port } = this.#address;
    const peer = authority(ip, port);
    const { log } = this.driver.core.environment;
    log.error(`${peer} - websocket handshake error: ${why}`, { kind: "client", peer });
    this.#respond(status);
  }

  #respond(status: number, headers = ""): void {
    const text = STATUS_TEXT[status]!;
    this.#send(
      `HTTP/1.1 ${status} ${text}\r\nSec-Websocket-Version: 13\r\nContent-Type: text/plain\r\n${headers}` +
        `Content-Length: ${text.length + 1}\r\nConnection: close\r\n\r\n${text}\n`,
    );
    this.endOutput();
  }

  /** Ignores partial writes: the text is short enough for the send buffer of a new socket. */
  #send(text: string): void {
    const bytes = Buffer.from(text);
    this.transport.write(bytes, 0, bytes.length);
  }
}
