// Connections that arrive together get their sessions over several turns, and lose nothing meanwhile.

import { afterAll, expect, spyOn, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { Driver } from "../../../src/connection/net/driver.ts";
import { HandshakeStage } from "../../../src/connection/net/handshake-budget.ts";
import { TlsContext } from "../../../src/connection/tls/context.ts";
import type { ListenerTls } from "../../../src/connection/tls/settings.ts";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { describeUnless } from "../../lab/skip.ts";
import { eventually, until } from "../../lab/wait.ts";
import { TestServer } from "../../support/test-server.ts";
import { ALL_CLEAR } from "./fake-core.ts";
import { tlsOf } from "./scripts.ts";

const CLIENTS = 40;
const LINES = 'CONNECT {"verbose":false}\r\nPUB s 0\r\n\r\n';

/** A client listener at which the start of a connection takes a millisecond. */
function listen(clients: ListenerTls = ALL_CLEAR.clients) {
  const server = new TestServer();
  const { core } = server;
  const driver = new Driver({ now: () => server.now }, { ...ALL_CLEAR, clients });
  driver.core = core;
  const turns = spyOn(driver, "turn");
  const published = spyOn(core.forwarder, "fromClient");
  const turnOfStart: number[] = [];
  const started = (): void => {
    server.now++;
    turnOfStart.push(turns.mock.calls.length);
  };
  const { context } = clients;
  const accept = core.acceptClient.bind(core);
  core.acceptClient = (...args) => {
    if (context === null || clients.allowClear) started();
    return accept(...args);
  };
  const port = driver.listeners.listen("client", "127.0.0.1", 0);
  driver.start();
  return {
    port,
    driver,
    started,
    messages: () => published.mock.calls.length,
    turnsWithStarts: () => new Set(turnOfStart).size,
    [Symbol.asyncDispose]: () => driver.stop(100),
  };
}

async function expectBurstInClear(clients?: ListenerTls): Promise<void> {
  await using listener = listen(clients);
  for (let i = 0; i < CLIENTS; i++) connect(listener.port, "127.0.0.1").resume().end(LINES);
  await until("all messages are read", () => listener.messages() === CLIENTS);
  expect(listener.turnsWithStarts()).toBeGreaterThanOrEqual(CLIENTS / 4);
}

test("a burst of connections shares the output time, also with peers that send and close at once", () =>
  expectBurstInClear());

describeUnless(whyNoCertificates(), "at a listener with TLS", () => {
  const dir = mkdtempSync(join(tmpdir(), "isthmus-burst-"));
  afterAll(() => rmSync(dir, { recursive: true }));
  const contextOf = async (name: string) =>
    new TlsContext({ ...(await tlsOf(new Authority(dir, name).tls(`${name}-own`))), timeoutMillis: 30_000 });

  /** Connects two clients while handshakes are behind, which they are until `renew` is restored. */
  async function connectWaiting(listener: ReturnType<typeof listen>) {
    const { clock, handshakeBudget } = listener.driver;
    const renew = spyOn(handshakeBudget, "renew").mockImplementation(() => {});
    const earlier = { ip: "10.0.0.1", stage: HandshakeStage.UnderWay, pause() {}, resume() {} };
    handshakeBudget.add(earlier);
    handshakeBudget.beginStep(earlier);
    for (let i = 0; i < 5; i++) listener.started();
    const timers: (() => void)[] = [];
    clock.after = (millis, act) => {
      if (millis === 10_000) timers.push(act);
      return () => {};
    };
    const received = ["", ""];
    const sockets: Socket[] = [];
    for (const at of [0, 1]) {
      sockets.push(connect(listener.port, "127.0.0.1").on("data", (chunk) => (received[at] += `${chunk}`)));
      await eventually(() => expect(timers).toHaveLength(at + 1));
    }
    return { renew, timers, received, sockets };
  }

  test("a client that waits for its INFO gets no session once its listener has closed", async () => {
    await using listener = listen({ context: await contextOf("closed"), handshakeFirst: false });
    const { renew, received, sockets } = await connectWaiting(listener);
    for (const socket of sockets) socket.on("error", () => {});
    listener.driver.stopListening();
    renew.mockRestore();
    await until("both are greeted or closed", () => sockets.every((one) => one.closed || one.bytesRead > 0));
    expect([received, [...listener.driver.core.sessions.values()]]).toEqual([["", ""], []]);
  });

  test("a client gets no INFO while earlier handshakes wait, and is closed after ten seconds of that", async () => {
    await using listener = listen({ context: await contextOf("waiting"), handshakeFirst: false });
    const { renew, timers, received, sockets } = await connectWaiting(listener);
    expect([...listener.driver.core.sessions.values()]).toEqual([]);
    timers[0]!();
    renew.mockRestore();
    await eventually(() =>
      expect([sockets[0]!.closed, ...received]).toEqual([true, "", expect.stringMatching(/^INFO /)]),
    );
    sockets[1]!.destroy();
  });

  test("a burst of handshakes shares the output time, and all of them succeed", async () => {
    const context = await contextOf("first");
    await using listener = listen({ context, handshakeFirst: true });
    const { server } = context;
    // Each handshake reads these options when it begins.
    Object.defineProperty(context, "server", {
      get() {
        listener.started();
        return server;
      },
    });
    const options = { host: "127.0.0.1", port: listener.port, rejectUnauthorized: false };
    const sockets = Array.from({ length: CLIENTS }, () =>
      connectTls(options)
        .on("error", () => {})
        .resume(),
    );
    for (const socket of sockets) socket.write(LINES);
    await until("all messages are read", () => listener.messages() === CLIENTS);
    for (const socket of sockets) socket.destroy();
    expect(listener.turnsWithStarts()).toBeGreaterThanOrEqual(CLIENTS / 4);
  });

  test("a burst of unencrypted clients loses no input if TLS is optional", async () =>
    expectBurstInClear({ context: await contextOf("either"), handshakeFirst: false, allowClear: true }));
});
