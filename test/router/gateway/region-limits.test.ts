// A region chooses its names, and gets no more with many of them than with a few.

import { describe, expect, test } from "bun:test";
import type { GatewayOptions } from "../../../src/connection/gateway/options.ts";
import { hash6 } from "../../../src/lib/digest.ts";
import {
  IMPLICIT_REMOTE_MAX,
  IMPLICIT_URL_MAX,
  REGION_CONNECTIONS_MAX,
  REGION_NAMES_MAX,
  REGION_URL_MAX,
} from "../../../src/lib/limits.ts";
import { PLAIN_LINK } from "../../../src/wan/options.ts";
import { infoOf, TestServer, url } from "../../support/test-server.ts";

const REFUSED = "Maximum Connections Exceeded";
const times = <T>(count: number, make: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => make(at));
const addresses = (count: number, host = "h") => ({
  gateway_urls: times(count, (at) => `${host}:${at + 1}`),
});
const entry = (name: string) => ({ name, urls: [url(name)] });

function started(gateway: Partial<GatewayOptions> = {}): TestServer {
  const server = new TestServer({ gateway: { remotes: [entry("eu"), entry("us")], ...gateway } });
  server.core.start(server.now);
  return server;
}

const learnedUrls = ({ core }: TestServer): number =>
  [...core.remotes!.all.values()].reduce((sum, { urls }) => sum + urls.learnedCount, 0);

describe("a listed region", () => {
  test("cannot exceed its limits on gateway names and URLs, or keep other regions from connecting", () => {
    const server = started();
    const peers = times(100, (at) => server.inbound(`us/${at}`, addresses(800, `h${at}`)));
    // The entry itself is one name.
    expect(peers.filter(({ ended }) => ended !== REFUSED)).toHaveLength(REGION_NAMES_MAX - 1);
    expect(learnedUrls(server)).toBe(REGION_URL_MAX);
    expect(server.logged('region "us" already has 8 gateway names')).toHaveLength(1);
    expect(server.log.filter((line) => !line.startsWith("debug")).length).toBeLessThan(20);
    expect(["us/0", "us", "eu/1"].map((name) => server.inbound(name).ended)).toEqual([null, null, null]);
  });

  test("cannot gain extra outbound connections by logging in under new names and disconnecting", () => {
    const server = started();
    for (let at = 0; at < 20; at++) {
      const name = `us/${at}`;
      const inbound = server.inbound(name, addresses(1));
      if (inbound.ended !== null) continue;
      server.outbound(name);
      inbound.disconnect();
    }
    expect(server.core.outbounds).toHaveLength(REGION_NAMES_MAX - 1);
  });

  test("cannot exceed its limit on names by answering with a different name at each configured URL", () => {
    const server = started({ remotes: [{ name: "us", urls: times(50, (at) => url(`h${at}`)) }] });
    for (let at = 0; server.dials.length > 0; at++) server.rawOutbound("us").send(infoOf(`us/${at}`), "PING");
    expect(server.core.outbounds).toHaveLength(REGION_NAMES_MAX - 1);
  });

  test("can reconnect all 50 of its servers while their old connections still appear to be open", () => {
    const server = started();
    const peers = times(300, (at) => server.inbound("us", { server_id: `N${at}`, ...addresses(50) }));
    expect(peers.findIndex(({ ended }) => ended === REFUSED)).toBe(REGION_CONNECTIONS_MAX);
    expect(REGION_CONNECTIONS_MAX).toBeGreaterThanOrEqual(100);
    expect([learnedUrls(server), server.inbound("us/1").ended]).toEqual([50, REFUSED]);
    expect(server.logged('region "us" already has 200 connections')).toHaveLength(1);
    peers[0]!.disconnect();
    expect([server.inbound("us").ended, server.inbound("eu").ended]).toEqual([null, null]);
  });

  test("counts as one login among the links that wait to be resumed", () => {
    const server = started({
      resumable: { others: { ...PLAIN_LINK, resumeMillisMax: 1_000 }, remotes: new Map() },
    });
    const logins = ["us/1", "us/2", "eu"].map((gateway) => {
      const { session } = server.rawInbound();
      const connect = { gateway, name: gateway, isthmus_link: 1 };
      session.read(Buffer.from(`CONNECT ${JSON.stringify(connect)}\r\n`), server.now);
      const request = session.resumable!.request!;
      return request.side === "acceptor" && request.login;
    });
    expect(logins).toEqual(["gateway us", "gateway us", "gateway eu"]);
  });
});

test("regions that are not listed share their limits, and take nothing from listed ones", () => {
  const server = started();
  const peers = times(IMPLICIT_REMOTE_MAX + 5, (at) => server.inbound(`new${at}`, addresses(300)));
  expect(peers.filter(({ ended }) => ended === REFUSED)).toHaveLength(5);
  expect(learnedUrls(server)).toBe(IMPLICIT_URL_MAX);
  expect(server.logged("list it in gateway.gateways")).toHaveLength(1);
  server.inbound("eu/1", addresses(1));
  expect(server.dials.at(-1)!.remote).toBe("eu/1");
});

test("a gateway name is refused if it is too long, or has the same hash as another region's name", () => {
  const [honest, thief] = ["eu/64461", "us/507993"];
  expect(hash6(thief)).toBe(hash6(honest));
  const server = started();
  server.rawOutbound("eu").send(infoOf(honest), "PING");
  server.rawOutbound("us").send(infoOf(thief), "PING");
  expect(server.core.outbounds.map(({ gateway }) => gateway)).toEqual([honest]);
  expect([thief, `us/${"x".repeat(300)}`].map((name) => server.inbound(name).ended)).toEqual([
    REFUSED,
    REFUSED,
  ]);
  expect(server.logged(`same hash as "${honest}"`)).toHaveLength(1);
});
