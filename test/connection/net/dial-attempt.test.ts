// Which address of a host name is dialed, and what becomes of a dial that takes too long.

import { afterEach, describe, expect, test } from "bun:test";
import { Outage } from "../../../src/connection/dialing/outage.ts";
import { type Sockets, SYSTEM_SOCKETS } from "../../../src/connection/link/sockets.ts";
import { DialAttempt } from "../../../src/connection/net/dial-attempt.ts";
import { Driver } from "../../../src/connection/net/driver.ts";
import type { DialFailure } from "../../../src/connection/session/close.ts";
import { TlsContext } from "../../../src/connection/tls/context.ts";
import { until } from "../../lab/wait.ts";
import { TestServer } from "../../support/test-server.ts";
import { ALL_CLEAR, Rig } from "./fake-core.ts";
import { dialOf } from "./scripts.ts";

const [ONE, TWO, THREE] = ["127.0.0.1", "127.0.0.2", "127.0.0.3"];

const ends: (() => unknown)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0)) await end();
});

function rigWith(sockets: Partial<Sockets>, tls: ConstructorParameters<typeof Rig>[0] = {}): Rig {
  const rig = new Rig(tls, null, undefined, { ...SYSTEM_SOCKETS, ...sockets });
  ends.push(() => rig.stop());
  return rig;
}

/** Takes TCP connections and WebSockets at all addresses, or at one. */
function listen(hostname = "0.0.0.0", upgradeMillis = 0) {
  const hosts: (string | null)[] = [];
  const server = Bun.serve({
    hostname,
    port: 0,
    async fetch(request, self) {
      hosts.push(request.headers.get("Host"));
      await Bun.sleep(upgradeMillis);
      self.upgrade(request);
      return undefined;
    },
    websocket: { message() {} },
  });
  ends.push(() => void server.stop(true));
  return { port: server.port!, hosts };
}

describe.each(["nats", "ws"] as const)("a %s:// URL with a host name", (scheme) => {
  function dialer(port: number, lookup: () => Promise<readonly string[]>) {
    const rig = rigWith({ lookup });
    const { url, ...rest } = dialOf(scheme, port, { dialTimeoutMillis: 500, firstInfoTimeoutMillis: 100 });
    const reached = async (): Promise<string> => {
      const count = rig.core.sessions.length + 1;
      rig.driver.dialLeaf({ ...rest, url: { ...url, host: "hub.test" } });
      return (await rig.core.session(count)).remote.ip;
    };
    return { reached, outage: rest.remote.outage };
  }

  test("is resolved for each attempt, which may take longer than the dial", async () => {
    const answers = [[ONE], [TWO]];
    const { port, hosts } = listen();
    const { reached } = dialer(port, () => Bun.sleep(700).then(() => answers.shift()!));
    expect([await reached(), await reached()]).toEqual([ONE, TWO]);
    if (scheme === "ws") expect(hosts).toEqual([`hub.test:${port}`, `hub.test:${port}`]);
  });

  test("keeps its address until a dial fails, and then uses the next, however DNS orders them", async () => {
    const addresses = [ONE, THREE, TWO];
    const { reached, outage } = dialer(listen().port, async () => [...addresses.reverse()]);
    expect([await reached(), await reached()]).toEqual([TWO, TWO]);
    outage.failed("Dial Failed", 0);
    expect([await reached(), await reached(), await reached()]).toEqual([THREE, ONE, TWO]);
  });

  test("goes on to the next address in the same attempt if one refuses", async () => {
    const { reached } = dialer(listen(THREE).port, async () => [ONE, TWO, THREE]);
    expect(await reached()).toBe(THREE);
  });
});

test("an unroutable address is reported only after the call that dials it has returned", async () => {
  const { driver } = rigWith({});
  const failures: DialFailure[] = [];
  const attempt = new DialAttempt(driver, { outage: new Outage() }, (failure) => failures.push(failure));
  // The system refuses TCP to this address without sending a packet.
  attempt.connect({ host: "255.255.255.255", port: 1 }, null, 60_000, () => {});
  expect(failures).toEqual([]);
  await until("the dial fails", () => failures.length === 1);
  expect(failures[0]!.why).toBe("dial 255.255.255.255:1: network is unreachable");
});

test.each([
  ["refused", "every address refuses", async () => [ONE, TWO]],
  ["other", "this host has no route", async () => ["255.255.255.255"]],
  ["other", "only the last address refuses", async () => ["255.255.255.255", ONE]],
  ["other", "the name has no address", async () => []],
])("a failed dial is of the kind %p if %s", async (kind, _, lookup) => {
  const { driver } = rigWith({ lookup });
  const { promise, resolve } = Promise.withResolvers<DialFailure>();
  const attempt = new DialAttempt(driver, { outage: new Outage() }, resolve);
  attempt.connect({ host: "far.test", port: 1 }, null, 60_000, () => {});
  expect(await promise).toMatchObject({ reason: "Dial Failed", kind });
});

test.each(["region", "hub", "route"])(
  "a %s is tried at its second address if the first closes",
  async (kind) => {
    const accepted: string[] = [];
    const listener = Bun.listen({
      hostname: "0.0.0.0",
      port: 0,
      socket: {
        open(socket) {
          accepted.push(socket.localAddress);
          socket.end();
        },
        data() {},
      },
    });
    const { port } = listener;
    const login = { user: null, password: null };
    const url = { scheme: "nats", host: "far.test", port, path: "", ...login } as const;
    const server = new TestServer({
      gateway: { remotes: kind === "region" ? [{ name: "B", urls: [url] }] : [] },
      leaf: { remotes: kind === "hub" ? [{ urls: [url] }] : [] },
      route: { urls: kind === "route" ? [url] : [] },
    });
    const sockets = { ...SYSTEM_SOCKETS, lookup: async () => [ONE, TWO] };
    const driver = new Driver({ now: () => server.now }, ALL_CLEAR, sockets);
    driver.core = server.core;
    ends.push(() => listener.stop(true));
    server.core.start(server.now);
    await until("two attempts have ended", () => {
      server.wait(50);
      for (const request of server.dials.splice(0)) driver.dial(request);
      for (const request of server.leafDials.splice(0)) driver.dialLeaf(request);
      for (const remote of server.routeDials.splice(0)) driver.dialRoute(remote);
      return accepted.length >= 2;
    });
    expect(accepted.slice(0, 2)).toEqual([ONE, TWO]);
  },
);

test("a socket that opens after the time limit is closed, without a wait for its TLS handshake", async () => {
  let isClosed = false;
  const close = (): void => {
    isClosed = true;
  };
  const silent = Bun.listen({ hostname: ONE, port: 0, socket: { data() {}, close } });
  ends.push(() => silent.stop(true));
  const connect: Sockets["connect"] = (options) => rig.core.failure().then(() => Bun.connect(options));
  const rig: Rig = dialWithTls(silent.port, { tcp: 1, tls: 1 }, { connect });
  expect(await rig.core.failure()).toEndWith("i/o timeout");
  await until("the late socket is closed", () => isClosed);
});

function dialWithTls(
  port: number,
  millis: { tcp: number; tls: number },
  sockets: Partial<Sockets> = {},
): Rig {
  const tls = { cert: null, key: null, ca: null, verify: false, insecure: true, pinned: [] };
  const context = new TlsContext({ ...tls, timeoutMillis: millis.tls });
  const rig = rigWith(sockets, { remotes: new Map([[0, context]]) });
  rig.driver.dialLeaf(dialOf("tls", port, { handshakeFirst: true, dialTimeoutMillis: millis.tcp }));
  return rig;
}

test("the TLS timeout does not extend the wait for a host that does not answer", async () => {
  const rig = dialWithTls(7422, { tcp: 1, tls: 600_000 }, { connect: () => new Promise(() => {}) });
  expect(await rig.core.failure()).toEndWith("i/o timeout");
});

test("first_info_timeout limits the upgrade to a WebSocket", async () => {
  const rig = rigWith({});
  const { port } = listen(ONE, 300);
  rig.driver.dialLeaf(dialOf("ws", port, { dialTimeoutMillis: 100, firstInfoTimeoutMillis: 5_000 }));
  await rig.core.session();
});

test("a dial to an unknown host name reports that the host was not found", async () => {
  const rig = rigWith({});
  const { url, ...rest } = dialOf("nats", 7422);
  // A label of this length is refused without a name server.
  const host = `${"x".repeat(64)}.invalid`;
  rig.driver.dialLeaf({ ...rest, url: { ...url, host } });
  expect(await rig.core.failure()).toBe(`dial ${host}:7422: no such host`);
});
