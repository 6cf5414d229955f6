// Declares the `websocket` block, which configures the WebSocket listener for clients and leaf nodes.

import { type Parsed, parseOrigin } from "../schema/address.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import { advertise, duration, flag, text } from "../schema/kinds.ts";
import { block, CHECKS_AGAIN, choice, key, list, scalar, type ValueOf } from "../schema/schema.ts";
import { checkListener, listenAddress, listenerKeys } from "./listener.ts";
import type { Optional } from "./other-blocks.ts";
import { listOf } from "./permissions.ts";
import {
  buildListenerTls,
  CERTIFICATE_KEYS,
  checkListenerTls,
  HANDSHAKE_TIME,
  PIN_KEYS,
  UNSUPPORTED_LISTENER_TLS,
} from "./tls.ts";
import { CIPHER_KEYS } from "./tls-ciphers.ts";
import { checkMapping, checkNoAuthUser, type UserSettings, writtenUsers } from "./users.ts";

const WEBSOCKET_HANDSHAKE = {
  what: "this handshake (wss:// always starts with TLS)",
  off: [true, false],
};

const COOKIES = { what: "credentials in cookies (send them in CONNECT)" };

const WEBSOCKET_USERS = { what: "users for WebSocket only (log in as over TCP)" };

function origin() {
  const note = { wants: "an origin", example: "https://app.example.org" };
  return scalar(["string"], note, (value): Parsed<string> => parseOrigin(value));
}

const WEBSOCKET_TLS = block(
  {
    ...CERTIFICATE_KEYS,
    timeout: key(
      duration(HANDSHAKE_TIME),
      "Accepted for compatibility, without effect: use websocket.handshake_timeout.",
      { default: "2s", withoutEffect: "the TLS handshake is limited by websocket.handshake_timeout" },
    ),
    ...PIN_KEYS,
    ...CIPHER_KEYS,
  },
  {
    ...UNSUPPORTED_LISTENER_TLS,
    handshake_first: WEBSOCKET_HANDSHAKE,
    first: WEBSOCKET_HANDSHAKE,
    immediate: WEBSOCKET_HANDSHAKE,
  },
);

const ORIGINS = { wants: "an origin or a list of origins", example: '["https://app.example.org"]' };

export const WEBSOCKET = block(
  {
    ...listenerKeys("WebSocket connections", {}),
    advertise: key(
      advertise(),
      "host or host:port announced for WebSocket connections (default: the listen address, or all local ones).",
      { restart: true },
    ),
    no_tls: key(flag(), "Accepts ws:// connections without TLS. Either no_tls or tls is required.", {
      default: false,
    }),
    tls: key(WEBSOCKET_TLS, "TLS settings for wss:// connections.", CHECKS_AGAIN),
    compression: key(
      flag(),
      "Allows WebSocket compression (permessage-deflate) for clients that request it.",
      { default: false, aliases: ["compress"], later: true },
    ),
    same_origin: key(flag(), "Requires that an Origin header names the host of the request.", {
      default: false,
      later: true,
    }),
    allowed_origins: key(
      choice([origin(), list(origin(), ORIGINS.wants, ORIGINS.example)], ORIGINS),
      "Accepted Origin headers, with scheme, host and port (default: any).",
      { aliases: ["allowed_origin", "allow_origins", "allow_origin", "origins", "origin"], later: true },
    ),
    handshake_timeout: key(duration(HANDSHAKE_TIME), "Time limit for the WebSocket upgrade request.", {
      default: "2s",
    }),
    no_auth_user: key(
      text("a user name", "alice"),
      "User for WebSocket clients and leaf nodes without credentials (default: no_auth_user).",
      CHECKS_AGAIN,
    ),
  },
  {
    authorization: WEBSOCKET_USERS,
    authentication: WEBSOCKET_USERS,
    username: WEBSOCKET_USERS,
    user: WEBSOCKET_USERS,
    password: WEBSOCKET_USERS,
    pass: WEBSOCKET_USERS,
    token: WEBSOCKET_USERS,
    jwt_cookie: COOKIES,
    user_cookie: COOKIES,
    pass_cookie: COOKIES,
    token_cookie: COOKIES,
    headers: { what: "additional headers in the WebSocket handshake response" },
    ping_interval: {
      what: "a separate ping_interval for WebSocket",
      advice: "set the top-level ping_interval",
    },
  },
);

export type WebSocketSettings = ValueOf<typeof WEBSOCKET>;

type Settings = Optional<{ websocket: WebSocketSettings }> & UserSettings;

const HERE: Path = ["websocket"];

export function checkWebSocket(settings: Settings, locations: Locations): void {
  const { websocket } = settings;
  if (websocket === undefined) return;
  const { tls, no_tls, no_auth_user: name } = websocket;
  if (tls !== undefined) checkListenerTls(tls, [...HERE, "tls"], locations);
  checkMapping(tls?.verify_and_map, [...HERE, "tls"], settings, locations);
  checkNoAuthUser(name, [...HERE, "no_auth_user"], writtenUsers(settings), locations);
  if (listenAddress(websocket) === null) {
    const isGiven = locations.isGiven([...HERE, "port"]) || locations.isGiven([...HERE, "listen"]);
    // nats-server ignores a block without a port, so nothing else is checked.
    if (!isGiven) locations.onKey(HERE, "without effect: it has no port; write port: 8443", "warning");
    return;
  }
  checkListener(websocket, { path: HERE, at: HERE, who: "WebSocket is accepted" }, locations);
  if (!no_tls && locations.isMissing([...HERE, "tls"])) {
    locations.onValue(
      [...HERE, "tls"],
      "WebSocket requires TLS; write tls, or no_tls: true to allow connections without TLS",
    );
  }
  if (no_tls && tls !== undefined) {
    locations.onKey([...HERE, "no_tls"], "without effect if tls is set", "warning");
  }
}

/** Returns null if the block has no port, which disables the listener. */
export function buildWebSocket(webSocket: WebSocketSettings) {
  const listen = listenAddress(webSocket);
  if (listen === null) return null;
  return {
    listen,
    advertise: webSocket.advertise ?? null,
    tls: webSocket.tls === undefined ? null : buildListenerTls(webSocket.tls),
    compression: webSocket.compression,
    sameOrigin: webSocket.same_origin,
    /** The allowed origins, each with scheme, host and port. An empty list allows any origin. */
    allowedOrigins: listOf(webSocket.allowed_origins),
    handshakeTimeoutMillis: webSocket.handshake_timeout,
    noAuthUser: webSocket.no_auth_user ?? null,
  };
}
