// When each hub is dialed, and with which URL: leafnode.md §10, §17.

import { describe, expect, test } from "bun:test";
import type { CloseReason } from "../../../src/connection/session/close.ts";
import { Log } from "../../../src/lib/log.ts";
import { SeededRandom } from "../../../src/lib/random.ts";
import type { LeafDialRequest, LeafRemote } from "../../../src/router/leaf/hub-session.ts";
import { parseLeafUrl } from "../../../src/router/leaf/leaf-url.ts";
import type { LeafRemoteOptions } from "../../../src/router/leaf/options.ts";
import { LeafRemotes } from "../../../src/router/leaf/remotes.ts";
import type { LeafSolicited } from "../../../src/router/leaf/solicited.ts";
import { LinkProgress } from "../../../src/wan/link-progress.ts";
import { DEFAULT_LEAF_REMOTE } from "../../support/default-options.ts";
import { REFUSED_DIAL } from "../../support/dial-failure.ts";

function optionsOf(
  urls: readonly string[],
  more: Partial<LeafRemoteOptions> = {},
  index = 0,
): LeafRemoteOptions {
  return {
    ...DEFAULT_LEAF_REMOTE,
    index,
    urls: urls.map((text) => parseLeafUrl(text)!),
    noRandomize: true,
    ...more,
  };
}

/** Remotes in virtual time, with their recorded dials and log lines. */
class Bench {
  now = 1_000_000;
  readonly dials: LeafDialRequest[] = [];
  readonly logged: string[] = [];
  readonly remotes: LeafRemotes;
  /** The last session, with the fields that remotes read. */
  session = {} as LeafSolicited;

  constructor(options: readonly LeafRemoteOptions[], seed = 1) {
    const sink = { write: (_: string, __: number, message: string) => void this.logged.push(message) };
    const log = new Log(sink, { now: () => this.now });
    const dialLeaf = (request: LeafDialRequest) => void this.dials.push(request);
    this.remotes = new LeafRemotes({ random: new SeededRandom(seed), log, dialLeaf }, options);
  }

  static dialing(urls: readonly string[], more: Partial<LeafRemoteOptions> = {}, seed = 1): Bench {
    const bench = new Bench([optionsOf(urls, more)], seed);
    bench.remotes.start(bench.now);
    bench.wait(0);
    return bench;
  }

  get remote(): LeafRemote {
    return this.remotes.all[0]!;
  }

  /** Advances the clock from deadline to deadline. */
  wait(millis: number): void {
    const until = this.now + millis;
    for (let steps = 0; this.remotes.deadline <= until; steps++) {
      if (steps > 10_000) throw new Error("the clock stands still");
      this.now = Math.max(this.now, this.remotes.deadline);
      this.remotes.tick(this.now);
    }
    this.now = until;
  }

  /** The only dial in progress. */
  take(): LeafDialRequest {
    if (this.dials.length !== 1) throw new Error(`${this.dials.length} dials`);
    return this.dials.pop()!;
  }

  fail(why = "connection refused"): string {
    const { remote, url } = this.take();
    this.remotes.dialFailed(remote, { ...REFUSED_DIAL, why }, this.now);
    return url.host;
  }

  open(isReady = true): string {
    const { remote, url } = this.take();
    const times = { startedAt: this.now, lastActivity: this.now };
    const fields = { ready: isReady, isStandby: false, progress: new LinkProgress(), ...times };
    this.session = { ...fields, peer: { cluster: "" } } as Partial<LeafSolicited> as LeafSolicited;
    this.remotes.opened(remote, this.session);
    if (isReady) this.remotes.ready(this.session, this.now);
    return url.host;
  }

  lose(reason: CloseReason = "Client Closed", error = ""): void {
    Object.assign(this.session, { lastError: error, closing: reason });
    this.remotes.ended(this.session, reason, this.now);
  }

  /** Milliseconds until the next dial. */
  pause(): number {
    const from = this.now;
    this.wait(this.remotes.deadline - this.now);
    return this.now - from;
  }
}

const inRange = (value: number, from: number, to: number) =>
  expect([value, value >= from && value <= to]).toEqual([value, true]);

describe("start and stop", () => {
  test("no remote is dialed before start, then each one that is not disabled", () => {
    const bench = new Bench([
      optionsOf(["nats://a"]),
      optionsOf(["nats://b"], { disabled: true }, 1),
      optionsOf(["nats://c"], {}, 2),
      optionsOf([], {}, 3),
    ]);
    expect(bench.remotes.deadline).toBe(Number.POSITIVE_INFINITY);
    bench.remotes.tick(bench.now + 10_000);
    expect(bench.dials).toEqual([]);
    bench.remotes.start(bench.now);
    bench.wait(0);
    expect(bench.dials.map(({ url }) => url.host)).toEqual(["a", "c"]);
    expect(bench.remotes.all.map(({ state }) => state)).toEqual([
      "dialing",
      "disabled",
      "dialing",
      "disabled",
    ]);
  });

  test("no remote is dialed after stop", () => {
    const bench = Bench.dialing(["nats://a"]);
    bench.open();
    bench.remotes.stop();
    bench.lose();
    expect(bench.remotes.deadline).toBe(Number.POSITIVE_INFINITY);
    bench.remotes.tick(bench.now + 100_000);
    expect(bench.dials).toEqual([]);
    bench.remotes.start(bench.now);
    bench.wait(0);
    expect(bench.open()).toBe("a");
  });

  test("the name of a remote lists its URLs without credentials", () => {
    const names = (urls: string[]) => new Bench([optionsOf(urls, {}, 7)]).remote.name;
    expect(names(["nats://a", "tls://u:secret@[::1]:1"])).toBe("a:7422, [::1]:1");
    expect(names(["nats://a", "nats://b", "nats://c", "nats://d"])).toBe("a:7422, b:7422, c:7422, …");
    expect(names([])).toBe("#7");
  });
});

describe("the order of URLs", () => {
  const hosts = (bench: Bench, count: number) =>
    Array.from({ length: count }, () => {
      const host = bench.fail();
      bench.pause();
      return host;
    }).join(" ");

  test("is random at first and then repeats", () => {
    const orders = new Set<string>();
    for (let seed = 1; seed <= 30; seed++) {
      const bench = Bench.dialing(["nats://a", "nats://b", "nats://c"], { noRandomize: false }, seed);
      const order = hosts(bench, 3);
      expect(hosts(bench, 3)).toBe(order);
      orders.add(order);
    }
    expect(orders.size).toBe(6);
  });

  test("follows the configuration if no_randomize is set", () => {
    expect(hosts(Bench.dialing(["nats://a", "nats://b", "nats://c"]), 7)).toBe("a b c a b c a");
  });

  test("continues with the next URL after a lost connection and after a failed handshake", () => {
    const bench = Bench.dialing(["nats://a", "nats://b", "nats://c"]);
    expect(bench.open()).toBe("a");
    bench.lose();
    bench.pause();
    expect(bench.open(false)).toBe("b");
    bench.lose("Authentication Failure", "Authorization Violation");
    bench.pause();
    expect(bench.open()).toBe("c");
  });
});

describe("the delay before a dial", () => {
  const lostPause = (reason: CloseReason = "Client Closed", seed = 1, reconnectMillis = 1_000) => {
    const bench = Bench.dialing(["nats://a"], { reconnectMillis }, seed);
    bench.open();
    bench.wait(5_000);
    bench.lose(reason);
    return bench.pause();
  };

  test("after a lost connection is the interval plus a random part of up to a tenth", () => {
    const pauses = Array.from({ length: 40 }, (_, seed) => lostPause("Client Closed", seed));
    for (const pause of pauses) inRange(pause, 1_000, 1_100);
    expect(new Set(pauses).size).toBeGreaterThan(20);
    inRange(lostPause("Client Closed", 1, 250), 250, 275);
  });

  test("is longer after errors that ask for a longer delay", () => {
    inRange(lostPause("Cluster Names Identical"), 31_000, 31_100);
    inRange(lostPause("Minimum Version Required"), 6_000, 6_100);
  });

  test("is short if another server of the cluster can be dialed", () => {
    const bench = Bench.dialing(["nats://a", "nats://b"]);
    bench.open();
    bench.wait(5_000);
    bench.lose("Read Error");
    inRange(bench.pause(), 0, 50);
  });

  test("after a failed dial is the interval plus a random part of up to the same length", () => {
    const pauses = Array.from({ length: 40 }, (_, seed) => {
      const bench = Bench.dialing(["nats://a"], {}, seed);
      bench.fail();
      return bench.pause();
    });
    for (const pause of pauses) inRange(pause, 1_000, 2_000);
    expect(Math.max(...pauses) - Math.min(...pauses)).toBeGreaterThan(700);
  });

  test("after a failed handshake is the same as after a lost connection", () => {
    const bench = Bench.dialing(["nats://a"]);
    bench.open(false);
    bench.lose("Authentication Failure", "Authorization Violation");
    inRange(bench.pause(), 1_000, 1_100);
    expect(bench.remote.outage.attempts).toBe(1);
  });

  test("doubles after ten rounds of all URLs, up to eight times, and is reset by a handshake", () => {
    const bench = Bench.dialing(["nats://a", "nats://b"]);
    const pauses = Array.from({ length: 120 }, () => {
      bench.fail();
      return bench.pause();
    });
    for (const [at, pause] of pauses.entries()) {
      const factor = Math.min(2 ** Math.floor((at + 1) / 20), 8);
      inRange(pause, 1_000 * factor, 2_000 * factor);
    }
    inRange(Math.max(...pauses), 15_000, 16_000);
    bench.open();
    bench.lose();
    inRange(bench.pause(), 1_000, 1_100);
    bench.fail();
    inRange(bench.pause(), 1_000, 2_000);
  });

  test("is never zero, even if the interval is", () => {
    const bench = Bench.dialing(["nats://a"], { reconnectMillis: 0 });
    const from = bench.now;
    for (let i = 0; i < 100; i++) {
      bench.fail();
      bench.pause();
    }
    expect(bench.now - from).toBeGreaterThanOrEqual(1_000);
  });
});

describe("the state of a remote", () => {
  test("contains attempts, reconnects, the last close reason and a history", () => {
    const bench = Bench.dialing(["nats://a"]);
    const { remote } = bench;
    expect([remote.state, remote.everConnected, remote.session]).toEqual(["dialing", false, null]);
    bench.fail("no route to host");
    expect([remote.state, remote.outage.attempts, remote.lastError]).toEqual([
      "waiting",
      1,
      "no route to host",
    ]);
    bench.pause();
    bench.open();
    expect([remote.state, remote.outage.attempts, remote.lastError]).toEqual(["connected", 0, ""]);
    expect([remote.everConnected, remote.reconnects, remote.session?.ready]).toEqual([true, 0, true]);
    bench.wait(93_000);
    bench.lose("Stale Connection");
    expect([remote.lastClose, remote.lastCloseAt, remote.session]).toEqual([
      "Stale Connection",
      bench.now,
      null,
    ]);
    bench.pause();
    bench.open();
    expect(remote.reconnects).toBe(1);
    expect(remote.history.toArray().map(({ what, why }) => `${what}: ${why}`)).toEqual([
      "dial failed: a:7422: no route to host",
      "connected: a:7422",
      "closed: Stale Connection (after 93 s)",
      "connected: a:7422",
    ]);
  });

  test("counts loops, which delay the next dial from the second loop on", () => {
    const bench = Bench.dialing(["nats://a"]);
    for (let i = 0; i < 3; i++) {
      bench.open(i !== 1);
      bench.lose("Loop Detected", 'Loop detected for leafnode account="A"');
      const pause = i === 0 ? 1_000 : 31_000;
      inRange(bench.pause(), pause, pause + 100);
    }
    bench.open();
    bench.lose("Cluster Names Identical", "remote leafnode has same cluster name");
    expect(bench.remote.loops).toBe(3);
  });

  test("is logged at the first failure and every sixtieth one, without passwords", () => {
    const bench = Bench.dialing(["nats://u:secret@a", "nats://b"]);
    for (let i = 0; i < 180; i++) {
      bench.fail();
      bench.pause();
    }
    const attempts = bench.logged.map((line) => /attempt (\d+)/.exec(line)?.[1]);
    expect(attempts).toEqual(["1", "60", "120", "180"]);
    expect(bench.logged[0]).toBe(
      'Error trying to connect as leafnode to remote server "a:7422" (attempt 1): connection refused',
    );
    expect(bench.logged.join()).not.toContain("secret");
    expect(bench.remote.history.length).toBe(4);
  });

  test("is not changed by late events of an earlier connection", () => {
    const bench = Bench.dialing(["nats://a"]);
    bench.fail();
    const before = bench.remotes.deadline;
    bench.remotes.dialFailed(bench.remote, { ...REFUSED_DIAL, why: "again" }, bench.now);
    bench.lose();
    expect([bench.remotes.deadline, bench.remote.outage.attempts]).toEqual([before, 1]);
    expect(bench.remote.lastClose).toBe("");
  });
});

describe("URLs learned from the hub", () => {
  /** Fails as many dials as there are URLs, and returns these as `scheme://host:port`. */
  function round(bench: Bench): string[] {
    return Array.from({ length: bench.remote.urls.order.length }, () => {
      if (bench.dials.length === 0) bench.pause();
      const { url } = bench.dials[0]!;
      bench.fail();
      return `${url.scheme}://${url.host}:${url.port}${url.path}`;
    });
  }

  const told = (bench: Bench, ...urls: string[]) => bench.remote.urls.announced(urls);

  test("are tried before the configured ones, and replace those learned before", () => {
    const bench = Bench.dialing(["nats://a:1", "nats://b:1"]);
    told(bench, "x:1", "y:1");
    expect(round(bench)).toEqual(["nats://a:1", "nats://x:1", "nats://y:1", "nats://b:1"]);
    told(bench, "y:1", "z:1");
    expect(bench.remote.urls.discovered.map(({ host }) => host)).toEqual(["y", "z"]);
    expect(round(bench).toSorted()).toEqual(["nats://a:1", "nats://b:1", "nats://y:1", "nats://z:1"]);
  });

  test("keep their order if the hub sends the same ones in another order", () => {
    const bench = Bench.dialing(["nats://a:1"]);
    told(bench, "x:1", "y:1", "z:1");
    const { order } = bench.remote.urls;
    told(bench, "z:1", "y:1", "x:1", "y:1");
    expect(bench.remote.urls.order).toBe(order);
  });

  test("are not added if they are configured already", () => {
    const bench = Bench.dialing(["nats://u:p@Hub.example:7422/", "nats://b:1"]);
    told(bench, "hub.EXAMPLE:7422", "b:1", "b:1", "c:1");
    expect(bench.remote.urls.discovered.map(({ host }) => host)).toEqual(["c"]);
    expect(bench.remote.urls.order).toHaveLength(3);
  });

  test("are in random order, as the configured ones", () => {
    const firsts = new Set<string>();
    for (let seed = 1; seed <= 30; seed++) {
      const bench = new Bench([optionsOf(["nats://a:1"], { noRandomize: false })], seed);
      told(bench, "x:1", "y:1", "z:1");
      firsts.add(bench.remote.urls.order[0]!.host);
    }
    expect([...firsts].sort()).toEqual(["x", "y", "z"]);
  });

  test("are not used if ignore_discovered_servers is set", () => {
    const bench = Bench.dialing(["nats://a:1"], { ignoreDiscovered: true });
    told(bench, "x:1");
    expect(bench.remote.urls.discovered).toEqual([]);
    expect(round(bench)).toEqual(["nats://a:1"]);
  });

  test("are dialed with the first configured user, never with credentials from the hub", () => {
    const bench = Bench.dialing(["nats://a:1", "nats://u:p@b:1", "nats://v:q@c:1"]);
    told(bench, "evil:evil@y:1", "x:1");
    const logins: Record<string, string> = {};
    for (let i = 0; i < 4; i++) {
      const { url } = bench.dials[0]!;
      logins[url.host] = `${url.user}:${url.password}`;
      bench.fail();
      bench.pause();
    }
    expect(logins).toEqual({ a: "u:p", b: "u:p", c: "v:q", x: "u:p" });
  });

  test("use the scheme of the configured ones, so that TLS and WebSocket are kept", () => {
    const schemes = (url: string, more: Partial<LeafRemoteOptions> = {}) => {
      const bench = new Bench([optionsOf([url], more)]);
      told(bench, "x:1", "wss://y:1", "y:1/path", "z:1");
      return bench.remote.urls.discovered
        .map(({ scheme, host, path }) => `${scheme}://${host}${path}`)
        .join(" ");
    };
    expect(schemes("nats://a")).toBe("nats://x nats://z");
    expect(schemes("tls://a")).toBe("tls://x tls://z");
    expect(schemes("nats://a", { tlsRequired: true })).toBe("tls://x tls://z");
    expect(schemes("ws://a/base")).toBe("ws://x ws://z");
    expect(schemes("wss://a")).toBe("wss://x wss://z");
    expect(schemes("ws://a", { tlsRequired: true })).toBe("wss://x wss://z");
  });

  test("are ignored if invalid, and limited in number", () => {
    const bench = Bench.dialing(["nats://a:1"]);
    const nonsense = [
      "",
      ":",
      "b b:1",
      "b:0",
      "b:99999",
      "[::1",
      "\u0000",
      "h:1?x",
      "nats://n:1",
      "%zz",
      "@",
    ];
    told(bench, ...nonsense, "good:1", "fine");
    expect(bench.remote.urls.discovered.map(({ host }) => host)).toEqual(["good", "fine"]);
    told(bench, ...nonsense);
    expect(bench.remote.urls.discovered).toEqual([]);
    told(bench, ...Array.from({ length: 5_000 }, (_, at) => `h${at}:1`));
    expect(bench.remote.urls.discovered).toHaveLength(1_000);
    expect(bench.open()).toBe("a");
  });

  test("may change while one is in use; the next dial tries another one", () => {
    const bench = Bench.dialing(["nats://a:1"]);
    told(bench, "x:1", "y:1");
    bench.fail();
    bench.pause();
    expect(bench.open()).toBe("x");
    told(bench, "y:1", "x:1", "z:1");
    bench.lose();
    bench.pause();
    expect(bench.open()).toBe("y");
    told(bench, "w:1");
    bench.lose();
    bench.pause();
    expect(bench.open()).toBe("w");
  });
});

describe("the host name that a certificate is checked against", () => {
  function tlsNames(urls: readonly string[], discovered: readonly string[] = []): string[] {
    const bench = Bench.dialing(urls);
    bench.remote.urls.announced(discovered);
    const names = Array.from({ length: bench.remote.urls.order.length }, () => {
      const { url, tlsName } = bench.dials[0]!;
      bench.fail();
      bench.pause();
      return `${url.host}=${tlsName}`;
    });
    return names.sort();
  }

  test("is the host of the URL, or for an IP address the first configured host name", () => {
    expect(
      tlsNames(["tls://10.0.0.1", "tls://one.example", "tls://two.example"], ["[::1]:1", "other:1"]),
    ).toEqual([
      "10.0.0.1=one.example",
      "::1=one.example",
      "one.example=one.example",
      "other=other",
      "two.example=two.example",
    ]);
  });

  test("is the IP address if no host name is configured", () => {
    expect(tlsNames(["tls://10.0.0.1"], ["10.0.0.2:1"])).toEqual(["10.0.0.1=10.0.0.1", "10.0.0.2=10.0.0.2"]);
  });
});
