// The dialing end of a leaf node handshake, from the hub's first INFO: leafnode.md §2, §7, §10, §11.

import { describe, expect, test } from "bun:test";
import { createUser } from "@nats-io/nkeys";
import type { LeafUrl } from "../../../src/connection/dialing/targets.ts";
import type { LeafRemoteOptions } from "../../../src/router/leaf/options.ts";
import { PLAIN_LINK } from "../../../src/wan/options.ts";
import { documentOf, interest } from "../../support/leaf-peer.ts";
import {
  leafInfoOf,
  SERVER_ID,
  SERVER_NAME,
  TestServer,
  type TestServerOptions,
} from "../../support/test-server.ts";

const URL_OF_HUB: LeafUrl = {
  scheme: "nats",
  host: "hub",
  port: 7422,
  path: "",
  user: null,
  password: null,
};

function serverOf(remote: Partial<LeafRemoteOptions> = {}, more: TestServerOptions = {}): TestServer {
  return new TestServer({ ...more, leaf: { ...more.leaf, remotes: [remote] } });
}

/** The CONNECT that a server with such a remote sends to the hub. */
function connectTo(remote: Partial<LeafRemoteOptions>, info: object = {}): Record<string, unknown> {
  const hub = serverOf(remote).rawHub();
  hub.send(leafInfoOf("east", info));
  const [line, ...more] = hub.received();
  expect(more).toEqual([]);
  expect(line).toStartWith("CONNECT ");
  return documentOf(line);
}

describe("CONNECT", () => {
  test("contains our identity and no field that acceptors refuse", () => {
    expect(connectTo({ account: "ACC" })).toEqual({
      version: "2.15.2",
      server_id: SERVER_ID,
      name: SERVER_NAME,
      cluster: "A",
      domain: "no.jetstream",
      headers: true,
      protocol: 3,
      compress_mode: "off",
      remote_account: "ACC",
    });
  });

  test("asks for a resumable link only if the server has no gateways", () => {
    const resumable = { ...PLAIN_LINK, resumeMillisMax: 30_000, unacknowledgedBytesMax: 2 ** 26 };
    const asks = (more: TestServerOptions): boolean => {
      const hub = serverOf({}, { ...more, leaf: { resumable } }).rawHub();
      hub.send(leafInfoOf("east", { isthmus_link: 1 }));
      return "isthmus_link" in documentOf(hub.received()[0]);
    };
    expect([asks({ gateway: null }), asks({})]).toEqual([true, false]);
  });

  test("contains user and password of the URL", () => {
    const url = { ...URL_OF_HUB, user: "u", password: "p" };
    expect(connectTo({ urls: [url] })).toMatchObject({ user: "u", pass: "p" });
    expect(connectTo({ urls: [url] })["auth_token"]).toBeUndefined();
  });

  test("contains a user without a password both as token and as user", () => {
    const said = connectTo({ urls: [{ ...URL_OF_HUB, user: "t0k3n" }] });
    expect([said["user"], said["auth_token"], said["pass"]]).toEqual(["t0k3n", "t0k3n", undefined]);
  });

  test("contains the public nkey and the signed nonce", () => {
    const pair = createUser();
    const nkeySeed = new TextDecoder().decode(pair.getSeed());
    const said = connectTo({ nkeySeed }, { nonce: "the-nonce-of-it" });
    expect([said["nkey"], said["jwt"]]).toEqual([pair.getPublicKey(), undefined]);
    const sig = said["sig"] as string;
    expect(sig).not.toContain("=");
    expect(pair.verify(Buffer.from("the-nonce-of-it"), Buffer.from(sig, "base64url"))).toBe(true);
  });

  test("contains the JWT and a signature of the credentials file, which take precedence over an nkey", () => {
    const [pair, other] = [createUser(), createUser()];
    const seedOf = (key: typeof pair): string => new TextDecoder().decode(key.getSeed());
    const credentials = {
      jwt: "a.b.c",
      seed: seedOf(pair),
      clusterAccount: "",
      expiresAt: Infinity,
      payloadMax: -1,
    };
    const url = { ...URL_OF_HUB, user: "u", password: "p" };
    const said = connectTo({ credentials, nkeySeed: seedOf(other), urls: [url] });
    expect([said["jwt"], said["nkey"], said["user"], said["pass"]]).toEqual(["a.b.c", undefined, "u", "p"]);
    const sig = Buffer.from(said["sig"] as string, "base64url");
    expect(pair.verify(Buffer.from("abcdefghijklmno"), sig)).toBe(true);
  });

  test("contains is_hub, denied subjects and isolate as configured", () => {
    const said = connectTo({ hub: true, denyImports: ["a.>", "b"], requestIsolation: true });
    expect(said).toMatchObject({ is_hub: true, deny_pub: ["a.>", "b"], isolate: true });
  });

  test("does not contain deny_exports, which is applied here", () => {
    expect(connectTo({ denyExports: ["a.>"] })["deny_pub"]).toBeUndefined();
  });
});

describe("the hub's INFO", () => {
  test("is answered by CONNECT alone; interest is sent after the second INFO", () => {
    const server = serverOf();
    server.client().send("SUB a 1");
    const hub = server.rawHub();
    expect(hub.received()).toEqual([]);
    hub.send(leafInfoOf("east"));
    expect(hub.received()[0]).toStartWith("CONNECT ");
    hub.send("PING", "LS+ theirs");
    expect(hub.received()).toEqual(["PONG"]);
    expect(hub.session.ready).toBe(false);
    hub.send(leafInfoOf("east", { connect_info: true, remote_account: "HUBS" }));
    expect(interest(hub.received())).toEqual(["LS+ a"]);
    const { peer, ready, rows } = hub.session;
    const { serverName, remoteAccount, serverId, cluster, isSpoke } = peer;
    expect([serverName, remoteAccount, serverId, cluster, isSpoke, ready, rows.count]).toEqual([
      "east",
      "HUBS",
      "Neast",
      "east",
      false,
      true,
      1,
    ]);
    expect(server.logged("Leafnode connection created", '"$G"', '"east"', "as spoke")).toHaveLength(1);
  });

  test("without info_on_connect is answered by CONNECT and interest at once", () => {
    const server = serverOf();
    server.client().send("SUB a 1");
    const hub = server.rawHub();
    hub.send(leafInfoOf("east", { info_on_connect: false }));
    const heard = hub.received();
    expect(heard[0]).toStartWith("CONNECT ");
    expect(interest(heard)).toEqual(["LS+ a"]);
    expect(hub.session.ready).toBe(true);
  });

  test("without info_on_connect may be followed by a second INFO, which changes nothing", () => {
    const server = serverOf();
    const hub = server.rawHub();
    hub.send(leafInfoOf("east", { info_on_connect: false }));
    hub.received();
    hub.send(leafInfoOf("east", { connect_info: true, remote_account: "X" }), "PING");
    expect([hub.received(), hub.ended]).toEqual([["PONG"], null]);
    expect(server.core.leafsOf(server.account("$G"))).toHaveLength(1);
  });

  test("does not complete the handshake unless it answers CONNECT", () => {
    const hub = serverOf().rawHub();
    hub.send(leafInfoOf("east"), leafInfoOf("east", { leafnode_urls: ["east-2:7422"] }));
    expect(hub.session.ready).toBe(false);
  });

  test("without a name identifies the hub by its id, and sets headers and max_payload", () => {
    const hub = serverOf().hub("", { server_id: "NX", headers: false, max_payload: 1_000 });
    const { peer, payload } = hub.session;
    expect([peer.serverName, peer.headers, payload.max]).toEqual(["NX", false, 1_000]);
    expect(serverOf().hub("y", { max_payload: undefined }).session.payload.max).toBe(Number.MAX_SAFE_INTEGER);
  });

  test("gives the same result when it arrives byte by byte", () => {
    const hub = serverOf().rawHub();
    for (const byte of Buffer.from(`${leafInfoOf("east")} \r\n`)) hub.sendRaw(Uint8Array.of(byte));
    expect(hub.received()[0]).toStartWith("CONNECT ");
  });

  test("is accepted with the minimum of fields that nats-server requires", () => {
    const hub = serverOf().rawHub();
    hub.send('INFO {"server_id":"X","client_id":7,"leafnode_urls":["127.0.0.1:7422"]}');
    expect([hub.received()[0]?.slice(0, 8), hub.session.ready]).toEqual(["CONNECT ", true]);
  });

  test.each([
    ["no client id", leafInfoOf("x", { client_id: undefined })],
    ["a client id of 0", leafInfoOf("x", { client_id: 0 })],
    ["no URLs and no info_on_connect", leafInfoOf("x", { leafnode_urls: undefined, info_on_connect: false })],
    ["a gateway", leafInfoOf("x", { gateway: "G" })],
    ["a client port's INFO", 'INFO {"server_id":"N","client_id":7,"headers":true,"max_payload":1024}'],
    ["nothing", "INFO {}"],
  ])("with %s means a wrong port: the connection is closed without -ERR and dialed again", (_what, line) => {
    const server = serverOf();
    const hub = server.rawHub();
    hub.send(line);
    expect([hub.received(), hub.ended]).toEqual([[], "Incorrect Port"]);
    expect(server.logged("attempted to connect to wrong port")).not.toEqual([]);
    server.wait(1_100);
    expect(server.leafDials).toHaveLength(1);
  });

  test("may omit URLs if it has info_on_connect, as in nats-server 2.15", () => {
    const hub = serverOf().rawHub();
    hub.send(leafInfoOf("east", { leafnode_urls: undefined }));
    expect(hub.received()[0]).toStartWith("CONNECT ");
  });

  test.each([
    ["a b", "cluster name cannot contain spaces", "Protocol Violation"],
    ["_", "cluster name is reserved", "Protocol Violation"],
  ])("with the cluster %p is refused: %s", (cluster, text, reason) => {
    const hub = serverOf().rawHub();
    hub.send(leafInfoOf("east", { cluster }));
    expect([hub.received(), hub.ended]).toEqual([[`-ERR '${text}'`], reason as never]);
  });

  test("is accepted without a cluster", () => {
    expect(serverOf().hub("east", { cluster: "" }).session.ready).toBe(true);
  });
});

describe("TLS", () => {
  test("starts after INFO and before CONNECT, if the hub or the remote requires it", () => {
    for (const [remote, info] of [
      [{}, { tls_required: true }],
      [{ tlsRequired: true }, {}],
    ] as const) {
      const server = serverOf(remote);
      const hub = server.rawHub();
      expect(hub.session.wantsTls).toBe(false);
      hub.send(leafInfoOf("east", info));
      expect([hub.session.wantsTls, hub.received()]).toEqual([true, []]);
      hub.session.tlsEstablished(null, server.now);
      server.settle();
      expect(hub.received()[0]).toStartWith("CONNECT ");
    }
  });

  test("is not started if the connection is already encrypted or uses WebSocket", () => {
    const server = serverOf({ tlsRequired: true });
    for (const how of [
      { secure: true, webSocket: false, certificate: null },
      { secure: false, webSocket: true, certificate: null },
    ]) {
      if (server.leafDials.length === 0) server.core.start(server.now);
      const session = server.core.leafDialed(
        server.leafDials.shift()!,
        { ip: "::1", port: 1 },
        server.now,
        how,
      );
      session.receive(Buffer.from(`${leafInfoOf("east", { tls_required: true })}\r\n`), server.now);
      expect([session.wantsTls, session.egress.pendingBytes > 0]).toEqual([false, true]);
      session.lost("Client Closed", server.now);
      server.wait(1_100);
    }
  });

  test("must be established within two seconds; unencrypted data in that time is an error", () => {
    const server = serverOf();
    const hub = server.rawHub();
    server.wait(900);
    hub.send(leafInfoOf("east", { tls_required: true }));
    server.wait(1_999);
    expect(hub.ended).toBeNull();
    server.wait(1);
    expect([hub.ended, hub.received()]).toEqual(["Stale Connection", []]);
    expect(server.core.leafs!.remotes.all[0]!.lastError).toBe("TLS handshake timeout");
    const other = server.rawHub.bind(server);
    server.wait(1_100);
    const again = other();
    again.send(leafInfoOf("east", { tls_required: true }));
    again.send(leafInfoOf("east"));
    expect(again.ended).not.toBeNull();
  });

  test("is followed by the compression that the INFO before it offered", () => {
    const compression = { mode: "s2_fast", rttThresholdsMillis: [10, 50, 100] } as const;
    const server = serverOf({ compression });
    const hub = server.rawHub();
    hub.send(leafInfoOf("east", { tls_required: true, compression: "s2_auto" }));
    hub.session.tlsEstablished(null, server.now);
    server.settle();
    expect(documentOf(hub.received()[0])["compression"]).toBe("s2_fast");
  });

  test("is ignored if the session did not wait for it", () => {
    const server = serverOf();
    const hub = server.hub("east");
    hub.session.tlsEstablished(null, server.now);
    server.settle();
    expect([hub.received(), hub.ended]).toEqual([[], null]);
  });
});

describe("timeouts", () => {
  test("a hub that sends no INFO within first_info_timeout is disconnected without -ERR", () => {
    const server = serverOf({ firstInfoTimeoutMillis: 700 });
    const hub = server.rawHub();
    server.wait(699);
    expect(hub.ended).toBeNull();
    server.wait(1);
    expect([hub.ended, hub.received()]).toEqual(["Stale Connection", []]);
    expect(server.core.leafs!.remotes.all[0]!.lastError).toBe("no INFO from the hub");
  });

  test("a hub that does not answer CONNECT within ten seconds gets -ERR and is disconnected", () => {
    const server = serverOf();
    const hub = server.rawHub();
    server.wait(500);
    hub.send(leafInfoOf("east"));
    hub.received();
    server.wait(9_999);
    expect(hub.ended).toBeNull();
    server.wait(1);
    expect(hub.received()).toEqual(["-ERR 'Stale Leaf Node Connection - Closing'"]);
    expect(hub.ended).toBe("Stale Connection");
  });

  test("a hub that did not answer CONNECT gets four times as long at each further attempt, up to 160 s", () => {
    const server = serverOf();
    for (const seconds of [10, 40, 160, 160]) {
      const hub = server.rawHub();
      hub.send(leafInfoOf("east"));
      server.wait(seconds * 1_000 - 1);
      expect(hub.ended).toBeNull();
      server.wait(1);
      expect(hub.ended).toBe("Stale Connection");
      server.wait(5_000);
    }
  });

  test("a hub is pinged within 1.2 s after login, and disconnected after two unanswered PINGs", () => {
    const limits = { pingMillis: 10_000, pingMax: 2, pendingMax: 1e6 };
    const server = serverOf({}, { leaf: { limits } });
    const hub = server.hub("east");
    hub.answersPings = false;
    server.wait(1_200);
    expect(hub.received()).toEqual(["PING"]);
    server.wait(10_000);
    hub.received();
    server.wait(10_000);
    expect(hub.received()).toEqual(["-ERR 'Stale Connection'"]);
  });
});

describe("URLs in a hub's INFO", () => {
  const known = (server: TestServer): string[] =>
    server.core.leafs!.remotes.all[0]!.urls.discovered.map(({ host, port }) => `${host}:${port}`);

  test("are learned from each INFO and replaced by the next list", () => {
    const server = serverOf();
    const hub = server.rawHub();
    hub.send(leafInfoOf("east", { leafnode_urls: ["e1:1", "e2:2"] }));
    expect(known(server)).toEqual(["e1:1", "e2:2"]);
    hub.send(leafInfoOf("east", { leafnode_urls: ["e2:2", "e3:3"], connect_info: true }));
    expect(known(server)).toEqual(["e2:2", "e3:3"]);
    hub.send('INFO {"leafnode_urls":["e4:4"],"info_on_connect":true}');
    expect(known(server)).toEqual(["e4:4"]);
    hub.send('INFO {"leafnode_urls":[],"info_on_connect":true}');
    expect([known(server), hub.ended]).toEqual([["e4:4"], null]);
  });

  test("are forgotten if the hub announces none on the next connection", () => {
    const server = serverOf();
    server.hub("east", { leafnode_urls: ["e1:1"] }).disconnect();
    server.wait(1_100);
    server.hub("east", { leafnode_urls: undefined });
    expect(known(server)).toEqual([]);
  });

  test("are dialed when the connection is lost", () => {
    const server = serverOf();
    server.hub("east", { leafnode_urls: ["e1:1"] }).disconnect();
    server.wait(1_100);
    expect(server.leafDials.map(({ url }) => `${url.host}:${url.port}`)).toEqual(["e1:1"]);
  });

  test("are not used if ignore_discovered_servers is set", () => {
    const server = serverOf({ ignoreDiscovered: true });
    server.hub("east", { leafnode_urls: ["e1:1"] });
    expect(known(server)).toEqual([]);
  });

  test("are taken from the WebSocket list if the remote uses WebSocket", () => {
    const url = { ...URL_OF_HUB, scheme: "ws" } as const;
    const server = serverOf({ urls: [url] });
    server.core.start(server.now);
    const how = { secure: false, webSocket: true, certificate: null };
    const session = server.core.leafDialed(
      server.leafDials.shift()!,
      { ip: "::1", port: 1 },
      server.now,
      how,
    );
    const info = leafInfoOf("east", { leafnode_urls: ["e1:1"], ws_connect_urls: ["w1:1"] });
    session.receive(Buffer.from(`${info}\r\n`), server.now);
    expect(known(server)).toEqual(["w1:1"]);
  });
});
