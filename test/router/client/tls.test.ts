// TLS in a client session: the fields of INFO, and when the session waits for the handshake. Source:
// client-and-auth.md §1.2.

import { describe, expect, test } from "bun:test";
import type { SessionTransport } from "../../../src/connection/session/transport.ts";
import { NEVER } from "../../../src/lib/clock.ts";
import type { ClientSession } from "../../../src/router/client/session.ts";
import { TestServer } from "../../support/test-server.ts";

const CLEAR: SessionTransport = { secure: false, webSocket: false, certificate: null };
const SECURE = { ...CLEAR, secure: true };
const WSS = { ...SECURE, webSocket: true };
const REQUIRED = { verify: false, allowClear: false };
const VERIFIED = { verify: true, allowClear: false };
const AVAILABLE = { verify: false, allowClear: true };

function session(
  tls: typeof REQUIRED | null,
  transport: SessionTransport,
): { server: TestServer; session: ClientSession } {
  const server = new TestServer({ client: { tls } });
  return { server, session: server.core.acceptClient({ ip: "10.0.0.1", port: 1 }, server.now, transport) };
}

function said(of: ClientSession): string {
  const { egress } = of;
  let text = "";
  for (let block = egress.head(); block !== null; block = egress.head()) {
    text += Buffer.from(block.buf.subarray(block.from, block.to)).toString();
    egress.consumed(block.to - block.from);
  }
  return text;
}

describe("INFO", () => {
  test.each([
    ["in clear", null, CLEAR, {}],
    ["where TLS is required", REQUIRED, CLEAR, { tls_required: true }],
    ["where a certificate is asked for", VERIFIED, CLEAR, { tls_required: true, tls_verify: true }],
    ["where TLS is available", AVAILABLE, CLEAR, { tls_available: true }],
    ["inside TLS", REQUIRED, SECURE, { tls_required: true }],
    ["inside TLS that was available", AVAILABLE, SECURE, { tls_required: true, tls_available: true }],
    ["over wss", null, WSS, { tls_required: true, tls_available: true }],
    ["over ws", REQUIRED, { ...WSS, secure: false }, {}],
  ] as const)("%s", (_, tls, transport, wanted) => {
    const info = JSON.parse(said(session(tls, transport).session).slice(5)) as Record<string, unknown>;
    const told = Object.fromEntries(Object.entries(info).filter(([key]) => key.startsWith("tls_")));
    expect(told).toEqual(wanted);
  });
});

test("the session waits for the TLS handshake only if TLS is required and not yet established", () => {
  expect(session(REQUIRED, CLEAR).session.wantsTls).toBe(true);
  expect(session(null, CLEAR).session.wantsTls).toBe(false);
  expect(session(AVAILABLE, CLEAR).session.wantsTls).toBe(false);
  expect(session(REQUIRED, SECURE).session.wantsTls).toBe(false);
  expect(session(REQUIRED, { ...WSS, secure: false }).session.wantsTls).toBe(false);
});

test("the auth timeout starts when TLS is established", () => {
  const { server, session: waiting } = session(REQUIRED, CLEAR);
  expect(waiting.deadline).toBe(NEVER);
  waiting.tick(server.now + 3_600_000);
  expect(waiting.closing).toBeNull();
  waiting.tlsEstablished(null, server.now + 5_000);
  expect(waiting.deadline).toBe(server.now + 7_000);
  waiting.tick(server.now + 7_000);
  expect(waiting.closing).toBe("Authentication Timeout");
});

test("a TLS handshake on a port without TLS closes the connection, and the log gives the reason", () => {
  const { server, session: misled } = session(null, CLEAR);
  said(misled);
  misled.receive(Uint8Array.of(0x16, 3, 1, 2, 0, 1, 0), server.now);
  expect(said(misled)).toBe("-ERR 'Unknown Protocol Operation'\r\n");
  expect(misled.closing).toBe("Protocol Violation");
  expect(server.log.at(-1)).toMatch(/^error 10\.0\.0\.1:1 - cid:1 - TLS handshake on a port without TLS$/);
});

test("the first byte of a TLS handshake is an unknown operation if it comes later", () => {
  const { server, session: odd } = session(null, CLEAR);
  odd.receive(Buffer.from("PING\r\n"), server.now);
  odd.receive(Uint8Array.of(0x16, 3, 1, 13, 10), server.now);
  expect(server.log.some((line) => line.includes("on a port without TLS"))).toBe(false);
  expect(odd.closing).not.toBeNull();
});
