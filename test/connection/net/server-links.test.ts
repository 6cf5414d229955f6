// What the driver makes of the kernel's counts for a link, with a kernel whose answers the test chooses.

import { expect, mock, test } from "bun:test";
import { requireRatesPossible } from "../../../src/appliance/core-options.ts";
import { readConfiguration } from "../../../src/config/read/read.ts";
import { Link } from "../../../src/connection/link/link.ts";
import { SYSTEM_SOCKETS } from "../../../src/connection/link/sockets.ts";
import type { TcpInfo } from "../../../src/connection/linux/socket-options.ts";
import { ServerLinks } from "../../../src/connection/net/server-links.ts";
import { Kind } from "../../../src/connection/session/kind.ts";
import type { Session } from "../../../src/connection/session/session.ts";
import type { Clock } from "../../../src/lib/clock.ts";
import { LinkProgress } from "../../../src/wan/link-progress.ts";

const COUNTS = ["acknowledgedBytes", "sentBytes", "retransmittedBytes", "bufferLimitedMillis"] as const;

/** Two gateway connections on a kernel whose default is CUBIC, and which answers a request for BBR with this
 *  algorithm. */
function linksWith(algorithm: string, isLongDistance = true) {
  const counts = { acknowledgedBytes: 0, sentBytes: 0, retransmittedBytes: 0, bufferLimitedMillis: 0 };
  const state = {
    unacknowledgedSegments: 1,
    rttMillis: 100,
    smoothedRttMillis: 100,
    unsentBytes: 0,
    pacingBytesPerSecond: 0,
    windowLimitedMillis: 0,
    bufferBytes: 4e6,
  };
  const rates: number[] = [];
  const algorithms = new Map<number, string>();
  const options = {
    limitUnsent: mock(),
    limitReceived: mock(),
    limitRate: (_fd: number, rate: number) => rates.push(rate) > 0,
    setCongestionControl(fd: number, name: string) {
      algorithms.set(fd, name === "bbr" ? algorithm : name);
    },
    congestionControl: (fd: number) => algorithms.get(fd) ?? "cubic",
    sendBufferBytes: () => 0,
    isReset: () => false,
    tcpInfo: mock(() => ({ ...counts, ...state })),
  };
  let now = 0;
  const clock = { now: () => now } as Clock;
  const links = new ServerLinks({ ...SYSTEM_SOCKETS, openOptions: () => options }, clock, { drained() {} });
  const logged: string[] = [];
  const queue = { bytes: 0, rateMax: 0 };
  const egress = { queue, sentBytes: 0, pendingBytes: 0 };
  const keepalive = { pongs: 1 };
  const [progress] = [new LinkProgress(), new LinkProgress()].map((progress, at) => {
    const socket = { fd: 9 + at, write: () => 0, end() {}, terminate() {} };
    const link = new Link(clock, socket);
    const log = { info: (line: string) => logged.push(line) };
    const prefersBbr = isLongDistance;
    const session = { kind: Kind.GatewayOutbound, isLongDistance, prefersBbr, disconnectedAt: Infinity };
    const parts = { progress, keepalive, log, egress, link, attached() {} };
    link.attach({ ...session, ...parts } as unknown as Session, null);
    links.add(link, link.session!);
    return progress;
  });
  /** Lets seconds pass in which the counts grow by this much, and messages wait or not. */
  const pass = (seconds: number, growth: Partial<TcpInfo>, hasBacklog = true): void => {
    queue.bytes = hasBacklog ? 1 : 0;
    for (let i = 0; i < seconds; i++) {
      for (const count of COUNTS) counts[count] += growth[count] ?? 0;
      now += 1_000;
      links.tick(now);
    }
  };
  return { progress: progress!, state, keepalive, logged, queue, egress, rates, pass, options, links };
}

const SOUND = { acknowledgedBytes: 200_000, sentBytes: 200_000 };
const LOSSY = { ...SOUND, retransmittedBytes: 2_000 };

test("a system that refuses BBR gets one log line with the remedy", () => {
  const [refusing, allowing] = [linksWith("cubic"), linksWith("bbr")];
  refusing.pass(10, SOUND, false);
  expect(refusing.logged).toEqual([]);
  for (const { pass } of [refusing, allowing]) pass(10, SOUND);
  expect(refusing.logged).toEqual([expect.stringMatching(/cubic.*tcp_bbr.*tcp_allowed_congestion/)]);
  expect(allowing.logged).toEqual([]);
});

test("a gateway uses BBR from its third second of congestion until it has been healthy for a minute", () => {
  const { progress, pass } = linksWith("bbr");
  const after = (seconds: number, growth: Partial<TcpInfo>, hasBacklog: boolean): string => {
    pass(seconds, growth, hasBacklog);
    return progress.congestionControl;
  };
  expect([after(2, SOUND, true), after(9, LOSSY, false), after(2, SOUND, true)]).toEqual(
    Array(3).fill("cubic"),
  );
  expect([after(1, SOUND, true), after(90, LOSSY, false), after(59, SOUND, false)]).toEqual(
    Array(3).fill("bbr"),
  );
  expect([after(1, SOUND, false), after(3, SOUND, true)]).toEqual(["cubic", "bbr"]);
});

test("a gateway also changes to BBR if lost packets cause a backlog only most of the time", () => {
  const { progress, pass } = linksWith("bbr");
  for (let round = 0; round < 10; round++) {
    pass(2, LOSSY);
    pass(1, LOSSY, false);
  }
  expect([progress.congestionControl, progress.bottleneck]).toEqual(["bbr", null]);
});

test("a resumed session shows the algorithm of its new connection", () => {
  const { progress, pass } = linksWith("bbr");
  progress.congestionControl = "bbr";
  pass(1, SOUND, false);
  expect(progress.congestionControl).toBe("cubic");
});

test("the rate limit is set again after each change of the algorithm", () => {
  const { queue, rates, pass } = linksWith("bbr");
  queue.rateMax = 100_000;
  pass(3, SOUND);
  rates.length = 0;
  pass(60, SOUND, false);
  expect(rates).toEqual([100_000, 100_000]);
});

test.each([
  ["lost packets slow CUBIC", "cubic", LOSSY, true, "packet loss"],
  ["lost packets do not slow BBR", "bbr", LOSSY, true, undefined],
  ["CUBIC keeps up", "cubic", LOSSY, false, undefined],
  ["the link is merely full", "cubic", SOUND, true, undefined],
  [
    "the send buffer is in use",
    "bbr",
    { acknowledgedBytes: 3e7, bufferLimitedMillis: 500 },
    true,
    "send buffer",
  ],
  ["only the unsent bytes are limited", "bbr", { ...SOUND, bufferLimitedMillis: 500 }, true, undefined],
] as const)(
  "a link's bottleneck is diagnosed correctly if %s",
  (_what, algorithm, growth, hasBacklog, cause) => {
    const { progress, pass } = linksWith(algorithm);
    pass(10, growth, hasBacklog);
    expect(progress.bottleneck?.cause).toBe(cause);
  },
);

test("a single unusual sampling period neither begins nor ends a bottleneck", () => {
  const { progress, pass } = linksWith("cubic");
  const found = [LOSSY, SOUND, LOSSY, LOSSY, SOUND, LOSSY, SOUND, SOUND].map((growth) => {
    pass(5, growth);
    return Number(progress.bottleneck !== null);
  });
  expect(found).toEqual([0, 0, 0, 1, 1, 1, 1, 0]);
});

test("a link is stalled while its segments stay unacknowledged, but not while none are in flight", () => {
  const { progress, state, pass } = linksWith("bbr");
  pass(19, {});
  expect(progress.isStalled).toBe(false);
  pass(1, {});
  expect(progress.isStalled).toBe(true);
  state.unacknowledgedSegments = 0;
  pass(1, SOUND);
  expect(progress.isStalled).toBe(false);
  pass(60, {});
  expect(progress.isStalled).toBe(false);
});

test("a stall that has ended a session is shown at once", () => {
  const [first, second] = [linksWith("bbr"), linksWith("bbr")];
  first.pass(10, {});
  second.progress.inherit(first.progress.stalledSince - 10_000);
  second.pass(1, {});
  expect([first.progress.isStalled, second.progress.isStalled]).toEqual([false, true]);
});

test("an inherited stall lasts while nothing is sent, until the peer answers a PING", () => {
  const { progress, state, keepalive, pass } = linksWith("bbr");
  state.unacknowledgedSegments = keepalive.pongs = 0;
  progress.inherit(0);
  pass(60, {}, false);
  expect(progress.isStalled).toBe(true);
  keepalive.pongs = 1;
  pass(1, {}, false);
  expect(progress.isStalled).toBe(false);
});

test("max_rate limits links between regions, and not those of a sidecar to its cluster", () => {
  const limited = [true, false].map((isLongDistance) => {
    const { queue, rates, pass } = linksWith("bbr", isLongDistance);
    queue.rateMax = 65_536;
    pass(1, SOUND);
    return rates;
  });
  expect(limited).toEqual([[65_536, 65_536], []]);
});

test("a reloaded max_rate takes effect without waiting for the next check of the link", () => {
  const { queue, rates, links } = linksWith("bbr");
  queue.rateMax = 65_536;
  links.limitRates();
  expect(rates).toEqual([65_536, 65_536]);
});

test("max_rate is refused for a sidecar that has no other leaf node connections than to its cluster", () => {
  const read = (listener: string, remote: string) => () =>
    readConfiguration(
      `gateway: { name: a, port: 7222 }\nleafnodes: { ${listener} link: { max_rate: 1MB }, remotes: [${remote}] }`,
      { file: "a.yaml", environment: {} },
    );
  expect(read("", '{ url: "nats://n:7422" }')).toThrow("own cluster; use gateway.link.max_rate");
  expect(read("port: 7422,", '{ url: "ws://n:80" }')).not.toThrow();
  expect(read("", '{ url: "nats://edge:7422", hub: true }')).not.toThrow();
});

test("the kernel is asked about a connection to the cluster only while bytes are written or under way", () => {
  const { state, egress, options, pass } = linksWith("cubic", false);
  const callsIn = (seconds: number): number => {
    options.tcpInfo.mockClear();
    pass(seconds, {}, false);
    return options.tcpInfo.mock.calls.length / 2;
  };
  expect(callsIn(3)).toBe(3);
  state.unacknowledgedSegments = 0;
  expect(callsIn(10)).toBe(1);
  egress.sentBytes += 6;
  expect(callsIn(10)).toBe(1);
  egress.pendingBytes = 6;
  expect(callsIn(3)).toBe(3);
});

test("max_rate is refused where it cannot work", () => {
  const read = (url: string) =>
    readConfiguration(`leafnodes: { link: { max_rate: 1MB }, remotes: [{ url: "${url}" }] }`, {
      file: "a.yaml",
      environment: {},
    });
  expect(() => read("ws://hub:80")).toThrow("link.max_rate cannot limit a WebSocket");
  const { configuration } = read("nats://hub:7422");
  requireRatesPossible(configuration, "linux");
  expect(() => requireRatesPossible(configuration, "darwin")).toThrow("link.max_rate needs Linux");
});

test.each([
  ["a near route", Kind.Route, 0.5, true],
  ["a distant route", Kind.Route, 30, false],
  ["a route whose round trip the system does not report", Kind.Route, 0, false],
  ["a near gateway", Kind.GatewayOutbound, 0.5, false],
])("the socket buffers of %s follow its kind and its round trip", (_, kind, rttMillis, isSmall) => {
  const { links, options, state, egress } = linksWith("bbr");
  state.rttMillis = rttMillis;
  const socket = { fd: 20, write: () => 0, end() {}, terminate() {} };
  const link = new Link({ now: () => 0 } as Clock, socket);
  links.add(link, { kind, egress, progress: new LinkProgress() } as unknown as Session);
  for (let round = 0; round < 20; round++) {
    link.unsentLimit!.wrote(0, 1);
    link.unsentLimit!.drained();
  }
  expect(options.limitReceived.mock.calls).toEqual(isSmall ? [[20, 212_992]] : []);
  expect(options.limitUnsent.mock.lastCall![1] <= 212_992).toBe(isSmall);
});
