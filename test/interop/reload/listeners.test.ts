// All listener settings change while a region, leaf nodes over TCP and WebSocket, and clients are connected
// to Isthmus. No connection is closed, no message is lost, and a change that can't be applied has no
// effect at all.

import { beforeAll, beforeEach, expect, setDefaultTimeout, test } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { connect as dialTcp } from "node:net";
import { join } from "node:path";
import { connect as dialTls } from "node:tls";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { type JsonObject, type Member, whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { freePort, freePorts, loopback, type Ports } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { useWorld } from "../../lab/topology/sides.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { eventually, until, within } from "../../lab/wait.ts";

/** Time for an expected refusal: enough on a busy machine, and less than a login may take. */
const REFUSAL_MILLIS = 1_500;

setDefaultTimeout(60_000);
guardProcesses();

const why = whyNoCertificates() ?? whyAbsent("2.15");

/** 4 MB per second to each receiver. */
const LOAD = { batch: 20, everyMillis: 10, body: (number: number) => `${number}`.padEnd(2_000) };

// nats-server refuses most of these changes, so it can't run in place of Isthmus.
describeUnless(whyNoIsthmus() ?? why, "listeners that change", () => {
  const world = useWorld("each");
  const { dir } = world;
  let one: JsonObject;
  let other: JsonObject;
  let peer: JsonObject;
  let isthmus: Member;
  let at: Ports & { https: number };

  beforeAll(() => {
    const authority = new Authority(dir, "authority");
    one = authority.tls("one");
    other = authority.tls("other");
    peer = authority.tls("peer");
  });
  beforeEach(() => start());

  const client = (port: number, more: object = {}) =>
    world.client("ISTHMUS", { more: { servers: loopback(port), reconnect: false, ...more } });

  /** A server without TLS, a region, a leaf node over TCP and one over WebSocket. */
  async function start(): Promise<void> {
    at = { ...freePorts(), https: freePort() };
    const peerPort = freePort();
    const gateway = (name: string, port: number, remote: string, remotePort: number): JsonObject => ({
      gateway: {
        name,
        listen: loopback(port),
        gateways: [{ name: remote, urls: [`nats://${loopback(remotePort)}`] }],
      },
    });
    const listeners = {
      ...gateway("ISTHMUS", at.gateway, "PEER", peerPort),
      leafnodes: { listen: loopback(at.leaf) },
      websocket: { listen: loopback(at.websocket), no_tls: true },
    };
    isthmus = world.add("ISTHMUS", "isthmus", listeners, at);
    world.add("PEER", "2.15", gateway("PEER", peerPort, "ISTHMUS", at.gateway));
    world.add("TCP", "2.15", { leafnodes: { remotes: [{ url: `nats://${loopback(at.leaf)}` }] } });
    world.add("WEB", "2.15", { leafnodes: { remotes: [{ url: `ws://${loopback(at.websocket)}` }] } });
    await world.startAll();
  }

  /** Sends messages from a client of Isthmus to clients everywhere. `end` checks that all have arrived
   *  and that no connection was replaced. */
  async function load(): Promise<{ end(): Promise<void> }> {
    const near = await client(at.client);
    const ends = await world.clients(undefined, { more: { reconnect: false } });
    const flows = await Promise.all(ends.map((each) => Flow.established(near, each, LOAD)));
    const before = await until("both regions have dialled each other", connections);
    const end = async (): Promise<void> => {
      await Promise.all(flows.map((flow) => flow.flows(500).then(() => flow.intact())));
      expect(await connections()).toEqual(before);
      expect(isthmus.log).not.toMatch(/connection closed.*(PEER|Account)/);
    };
    return { end };
  }

  const monitored = (path: string) => monitor<Record<string, JsonObject>>(isthmus, path.slice(1));

  /** The ids of Isthmus's connections. */
  async function connections(): Promise<unknown> {
    const [gatewayz, leafz] = await Promise.all([monitored("/gatewayz"), monitored("/leafz")]);
    const leafs = leafz["leafs"] as unknown as JsonObject[];
    const inbound = gatewayz["inbound_gateways"]!["PEER"] as unknown as { connection: JsonObject }[];
    const outbound = gatewayz["outbound_gateways"]!["PEER"] as unknown as { connection: JsonObject };
    return {
      leafs: leafs.map(({ id, name }) => [id, name]),
      inbound: inbound.map(({ connection }) => connection["cid"]),
      outbound: outbound.connection["cid"],
    };
  }

  /** Expects that all dialing servers are connected. */
  async function expectLinked(): Promise<void> {
    const [gatewayz, leafz] = await Promise.all([monitored("/gatewayz"), monitored("/leafz")]);
    expect(gatewayz).toHaveProperty("outbound_gateways.PEER.state", "connected");
    expect(gatewayz).toHaveProperty("inbound_gateways.PEER");
    expect(leafz).toHaveProperty("leafnodes", 2);
  }

  /** What a new connection gets: the name in the certificate, "clear", or the reason why it failed. */
  function met(port: number, asked: JsonObject = peer, tls: object = {}, waitMillis = 200): Promise<string> {
    const [cert, key, ca] = ["cert_file", "key_file", "ca_file"].map((which) =>
      asked[which] === undefined ? undefined : readFileSync(String(asked[which]), "utf8"),
    );
    return new Promise((answer) => {
      const options = {
        host: "localhost",
        port,
        cert: cert!,
        key: key!,
        ca: ca!,
        servername: "localhost",
        ...tls,
      };
      const socket = dialTls(options, () => {
        const name = String(socket.getPeerCertificate().subject.CN);
        // With TLS 1.3, a refusal arrives after the handshake, and perhaps behind an -ERR.
        socket.resume();
        const timer = setTimeout(() => over(name), waitMillis);
        socket.on("close", () => {
          clearTimeout(timer);
          over("refused");
        });
      });
      const over = (said: string): void => {
        answer(said);
        socket.destroy();
      };
      socket.on("error", () => over("refused"));
    });
  }

  /** Every TCP listener here begins with TLS, so that they differ only in their certificates. */
  const speaking =
    (tls: JsonObject, more: JsonObject = {}) =>
    (config: JsonObject): JsonObject => {
      const first = { ...tls, handshake_first: true };
      return {
        ...config,
        tls: first,
        https: `127.0.0.1:${at.https}`,
        gateway: { ...(config["gateway"] as JsonObject), tls },
        leafnodes: { ...(config["leafnodes"] as JsonObject), tls: first },
        websocket: { listen: `127.0.0.1:${at.websocket}`, tls },
        ...more,
      };
    };

  const LISTENERS = ["client", "gateway", "leaf", "websocket"] as const;

  test("TLS is switched on, changed and off at every listener, and connections that no longer comply are closed", async () => {
    const clear = await client(at.client);
    await eventually(expectLinked);
    expect(await isthmus.reload(speaking(one))).toContain("Reloaded");
    await within("who speaks in clear is cut", clear.closed(), 5_000);
    await eventually(() => {
      const cut = isthmus.log.match(/[a-z]id(?=:\d+ - Closed after the reload: TLS is required now)/g);
      expect(cut?.sort()).toEqual(["cid", "gid", "gid", "lid", "lid"]);
    });
    const files = { caFile: String(one["ca_file"]), handshakeFirst: true };
    const bare = await client(at.client, { tls: files });
    for (const which of [...LISTENERS, "https"] as const) {
      expect([which, await met(at[which])]).toEqual([which, "one"]);
    }
    expect((await monitored("/varz"))["gateway"]).toHaveProperty("tls_cert_not_after");
    expect(await isthmus.reload(speaking({ ...other, verify: true, min_version: "1.3" }))).toContain(
      "Reloaded",
    );
    await within("who showed no certificate is cut", bare.closed(), 5_000);
    const shown = { certFile: String(peer["cert_file"]), keyFile: String(peer["key_file"]) };
    const known = await client(at.client, { tls: { ...files, ...shown } });
    for (const which of LISTENERS) {
      expect([which, await met(at[which])]).toEqual([which, "other"]);
      expect([which, await met(at[which], {}, { rejectUnauthorized: false }, REFUSAL_MILLIS)]).toEqual([
        which,
        "refused",
      ]);
      expect([which, await met(at[which], peer, { maxVersion: "TLSv1.2" })]).toEqual([which, "refused"]);
    }
    const off = await isthmus.reload(({ tls: _t, https: _h, ...config }) => {
      const { tls: _g, ...gateway } = config["gateway"] as JsonObject;
      const { tls: _l, ...leafnodes } = config["leafnodes"] as JsonObject;
      const websocket = { listen: `127.0.0.1:${at.websocket}`, no_tls: true };
      return { ...config, gateway, leafnodes, websocket };
    });
    for (const key of ["tls", "gateway.tls", "leafnodes.tls"])
      expect(off).toContain(`removed ${key}: this applies at once`);
    expect(await met(at.https, peer, {}, REFUSAL_MILLIS)).toBe("refused");
    await client(at.client);
    await known.flush();
    await eventually(expectLinked);
  });

  test("WebSocket, monitoring, log and pid file are moved, added and removed without effects on other connections", async () => {
    const { end } = await load();
    const moved = { http: freePort(), webSocket: freePort() };
    const [logFile, pidFile] = [join(dir, "isthmus.log"), join(dir, "isthmus.pid")];
    // Member.reload reads the log at its previous destination.
    await isthmus.reload((config) => ({
      ...config,
      http: `127.0.0.1:${moved.http}`,
      http_base_path: "/nats",
      websocket: { listen: `127.0.0.1:${moved.webSocket}`, no_tls: true, compression: true },
      pid_file: pidFile,
      ports_file_dir: dir,
    }));
    const portsFile = join(dir, `isthmus_${isthmus.process.pid}.ports`);
    expect(JSON.parse(readFileSync(portsFile, "utf8"))).toMatchObject({
      monitoring: [`http://127.0.0.1:${moved.http}`],
      websocket: [`ws://127.0.0.1:${moved.webSocket}`],
    });
    expect((await fetch(`http://127.0.0.1:${moved.http}/nats/varz`)).status).toBe(200);
    expect(
      await fetch(`${isthmus.monitorUrl}/varz`).then(
        () => "open",
        () => "closed",
      ),
    ).toBe("closed");
    expect(await upgrade(moved.webSocket)).toBe(101);
    expect(await upgrade(at.websocket)).toBe(0);
    expect(Number(readFileSync(pidFile, "utf8"))).toBe(isthmus.process.pid);
    await isthmus.reload(({ pid_file: _, ports_file_dir: _p, http_base_path: _b, ...config }) => ({
      ...config,
      http: `127.0.0.1:${at.monitor}`,
      websocket: {
        listen: `127.0.0.1:${moved.webSocket}`,
        no_tls: true,
        allowed_origins: "https://a.example",
      },
      log_format: "json",
      logtime: false,
    }));
    expect([existsSync(pidFile), existsSync(portsFile)]).toEqual([false, false]);
    expect(await upgrade(moved.webSocket, "https://b.example")).toBe(403);
    expect(await upgrade(moved.webSocket, "https://a.example")).toBe(101);
    await isthmus.reload(({ websocket: _, ...config }) => ({ ...config, debug: true }));
    expect(await upgrade(moved.webSocket)).toBe(0);
    await eventually(() =>
      expect(isthmus.log).toContain('{"level":"info","message":"Reloaded configuration: '),
    );
    await end();
    await Promise.all([
      eventually(() => expect(isthmus.log).toMatch(/configuration not changed: .*no-such/)),
      isthmus.reload((config) => ({ ...config, log_file: join(dir, "no-such", "x.log") })),
    ]);
    await reloadInto(logFile);
    expect(readFileSync(logFile, "utf8")).toContain("Reloaded configuration: 1 change");
  });

  /** Isthmus reports the reload in the new log file. */
  async function reloadInto(logFile: string): Promise<void> {
    const file = join(dir, "ISTHMUS.yaml");
    const config = JSON.parse(readFileSync(file, "utf8")) as JsonObject;
    writeFileSync(file, JSON.stringify({ ...config, log_file: logFile }));
    isthmus.process.signal("SIGHUP");
    await eventually(() => expect(readFileSync(logFile, "utf8")).toContain("Reloaded"));
  }

  /** The status of the response to a WebSocket request; 0 without a response. */
  function upgrade(port: number, origin?: string): Promise<number> {
    return new Promise((answer) => {
      const socket = dialTcp(port, "127.0.0.1", () => {
        const asked = ["GET / HTTP/1.1", "Host: x", "Upgrade: websocket", "Connection: Upgrade"];
        asked.push("Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==");
        if (origin !== undefined) asked.push(`Origin: ${origin}`);
        socket.write(`${asked.join("\r\n")}\r\n\r\n`);
      });
      socket.once("data", (chunk) => {
        answer(Number(chunk.toString("latin1").split(" ")[1]));
        socket.destroy();
      });
      socket.on("error", () => answer(0));
    });
  }

  test("a change that fails in any part leaves everything unchanged", async () => {
    const { end } = await load();
    const taken = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data: () => {} } });
    const there = `127.0.0.1:${taken.port}`;
    try {
      const free = freePort();
      const tries: readonly [JsonObject, RegExp][] = [
        [{ listen: there }, /Error listening for client connections/],
        [{ websocket: { listen: there, no_tls: true } }, /Error listening for websocket connections/],
        [{ http: there }, /Error starting the http monitor/],
        [{ tls: { ...one, key_file: other["key_file"]! } }, /TLS of clients: the private key does not match/],
        [{ pid_file: join(dir, "no-such", "pid") }, /no-such/],
      ];
      for (const [wrong, said] of tries) {
        const right = {
          http: `127.0.0.1:${free}`,
          // A listener that must be closed before it can be opened with its new settings.
          websocket: { listen: `127.0.0.1:${at.websocket}`, tls: one },
          tls: { ...one, handshake_first: true },
          no_auth_user: "nobody",
          authorization: { users: [{ user: "nobody", password: "x" }] },
        };
        const kept = JSON.parse(readFileSync(join(dir, "ISTHMUS.yaml"), "utf8")) as JsonObject;
        const answer = await isthmus.reload((config) => ({ ...config, ...right, ...wrong }));
        expect(answer).toMatch(said);
        expect(answer).toContain("Reload failed, configuration not changed");
        expect(await upgrade(at.websocket)).toBe(101);
        expect((await fetch(`${isthmus.monitorUrl}/healthz`)).status).toBe(200);
        expect(
          await fetch(`http://127.0.0.1:${free}/`).then(
            () => "open",
            () => "closed",
          ),
        ).toBe("closed");
        await client(at.client);
        expect(await isthmus.reload(() => kept)).toContain("Reloaded configuration: no changes");
      }
    } finally {
      taken.stop(true);
    }
    await end();
  });

  test("new limits apply to existing connections: clients are informed, and no messages are lost", async () => {
    const { end } = await load();
    const own = await client(at.client);
    expect(own.info!.max_payload).toBe(1_048_576);
    const limits = { max_payload: 3_000, ping_interval: "1s", max_pending: "8MB", write_deadline: "3s" };
    expect(await isthmus.reload((config) => ({ ...config, ...limits }))).toContain("Reloaded");
    await eventually(() => expect(own.info!.max_payload).toBe(3_000));
    expect(() => own.publish("flow", new Uint8Array(3_001))).toThrow();
    await end();
  });

  test("listeners exchange their ports", async () => {
    const { end } = await load();
    const said = await isthmus.reload((config) => ({
      ...config,
      listen: `127.0.0.1:${at.leaf}`,
      leafnodes: { listen: `127.0.0.1:${at.client}` },
    }));
    expect(said).toContain("Reloaded configuration: 2 changes");
    await client(at.leaf);
    await end();
  });
});
