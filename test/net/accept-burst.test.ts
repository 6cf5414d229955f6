// Connections that arrive together get their sessions over several turns, and lose nothing meanwhile.

import { expect, spyOn, test } from "bun:test";
import { connect } from "node:net";
import { Driver } from "../../src/net/driver.ts";
import { until } from "../lab/wait.ts";
import { TestServer } from "../support/test-server.ts";
import { ALL_CLEAR } from "./fake-core.ts";

const CLIENTS = 40;

test("a burst of connections shares the output time, also with peers that send and close at once", async () => {
  const server = new TestServer();
  const { core } = server;
  const driver = new Driver({ now: () => server.now }, ALL_CLEAR);
  driver.core = core;
  const turns = spyOn(driver, "turn");
  const published = spyOn(core.forwarder, "fromClient");
  const turnOfSession: number[] = [];
  const accept = core.acceptClient.bind(core);
  // A session takes a millisecond.
  core.acceptClient = (...args) => {
    server.now++;
    turnOfSession.push(turns.mock.calls.length);
    return accept(...args);
  };
  const port = driver.listen("client", "127.0.0.1", 0);
  driver.start();
  try {
    for (let i = 0; i < CLIENTS; i++)
      connect(port, "127.0.0.1").resume().end(`CONNECT {"verbose":false}\r\nPUB s.${i} 0\r\n\r\n`);
    await until("all messages are read", () => published.mock.calls.length === CLIENTS);
    expect(new Set(turnOfSession).size).toBeGreaterThanOrEqual(CLIENTS / 4);
  } finally {
    await driver.stop(100);
  }
});
