// An unexpected exception closes the connection that caused it; the others continue.

import { afterAll, expect, test } from "bun:test";
import { Driver } from "../../../src/connection/net/driver.ts";
import { SystemClock } from "../../../src/lib/clock.ts";
import { UnexpectedErrors } from "../../../src/lib/unexpected.ts";
import { connectRaw } from "../../lab/raw/raw-client.ts";
import { TestServer } from "../../support/test-server.ts";
import { ALL_CLEAR } from "./fake-core.ts";

const drivers: Driver[] = [];
afterAll(() => Promise.all(drivers.map((driver) => driver.stop(100))));

/** Two clients of a server whose log handles unexpected errors, as in production. */
async function pair() {
  const server = new TestServer();
  Object.assign(server.core.environment.log, { errors: new UnexpectedErrors() });
  const driver = new Driver(new SystemClock(), ALL_CLEAR);
  driver.core = server.core;
  const port = driver.listeners.listen("client", "127.0.0.1", 0);
  driver.start();
  drivers.push(driver);
  const [first, second] = [await connectRaw(port), await connectRaw(port)];
  const [session] = server.core.clients.all;
  return { server, session: session!, first: first.link, second: second.link };
}

const broken = (): never => {
  throw new Error("nobody expected this");
};

test.each(["receive", "arrived", "flushed", "tick"] as const)(
  "a session whose %s throws is closed, and others continue",
  async (name) => {
    const { server, session, first, second } = await pair();
    if (name === "arrived") Object.assign(session, { receive: broken });
    Object.assign(session, { [name]: broken });
    if (name === "tick") Object.defineProperty(session, "deadline", { value: 0 });
    else first.send("PING\r\n");
    await first.gone();
    await second.barrier();
    expect(server.core.clients.all.size).toBe(1);
    expect(server.core.environment.log.errors.count).toBeGreaterThan(0);
    const told = server.log.filter((line) => line.includes("nobody expected this"));
    expect(told).toHaveLength(1);
    expect(told[0]).toMatch(/^error 127\.0\.0\.1:\d+ - cid:\d+: unexpected error: /);
    second.close();
  },
);
