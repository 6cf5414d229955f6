// Every kind of TLS error at each listener of Isthmus, and at each peer that it dials. No such
// connection is accepted, and correct ones still work.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { type JsonObject, whyAbsent } from "../../lab/member.ts";
import { outbound } from "../../lab/monitoring/gatewayz.ts";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { leafConnect } from "../../lab/raw/raw-leaf.ts";
import { acceptsPlainText, acceptsTls } from "../../lab/raw/tls-caller.ts";
import { describeUnless } from "../../lab/skip.ts";
import { startRegions } from "../../lab/topology/clusters.ts";
import { World } from "../../lab/topology/world.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const why = whyNoCertificates() ?? whyAbsent("2.15");

interface Listener {
  readonly name: "client" | "leaf" | "gateway" | "websocket" | "https";
  readonly afterInfo: boolean;
  /** The listener requires client certificates. */
  readonly verifies: boolean;
  readonly request: string;
  readonly response: RegExp;
}

const UPGRADE =
  "GET / HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n" +
  "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n";

const LISTENERS: readonly Listener[] = [
  { name: "client", afterInfo: true, verifies: true, request: "CONNECT {}\r\nPING\r\n", response: /PONG/ },
  { name: "leaf", afterInfo: true, verifies: true, request: leafConnect(), response: /connect_info/ },
  { name: "gateway", afterInfo: false, verifies: true, request: "PING\r\n", response: /INFO / },
  { name: "websocket", afterInfo: false, verifies: true, request: UPGRADE, response: / 101 / },
  {
    name: "https",
    afterInfo: false,
    verifies: false,
    request: "GET /varz HTTP/1.1\r\nHost: localhost\r\n\r\n",
    response: / 200 /,
  },
];

describeUnless(why, "wrong TLS", () => {
  let dir: string;
  let ours: Authority;
  let theirs: Authority;
  const blocks = new Map<string, JsonObject>();
  beforeAll(() => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-wrong-tls-"));
    ours = new Authority(dir, "ours");
    theirs = new Authority(dir, "theirs");
    blocks.set("good", ours.tls("good"));
    blocks.set("of an unknown authority", theirs.tls("unknown"));
    blocks.set("that has ended", ours.tls("ended", { days: -1 }));
    blocks.set("of another name", ours.tls("elsewhere", { names: "DNS:elsewhere.example.org" }));
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  let world: World | undefined;
  afterEach(async () => {
    await world?.close();
    world = undefined;
  });

  /** A server with all listeners, with or without TLS; returns the port of each. */
  async function listeners(secure: boolean): Promise<(listener: Listener) => number> {
    const tls = { ...blocks.get("good"), timeout: 1 };
    const verified = { tls: { ...tls, verify: true } };
    const started = await World.start({
      clusters: [
        {
          name: "ISTHMUS",
          kind: "isthmus",
          gateways: [],
          leafnodes: secure ? verified : {},
          websocket: secure ? verified : { no_tls: true },
        },
      ],
      links: [],
    });
    world = started;
    const member = started.member("ISTHMUS");
    const { client, leaf = 0, gateway, monitor } = member.ports;
    const websocket = Number(
      new URL(started.wiring.urlsOf({ from: "ISTHMUS", to: "ISTHMUS", scheme: "ws" })[0]!).port,
    );
    if (!secure) return ({ name }) => ({ client, leaf, gateway, websocket, https: monitor })[name];
    await member.stop();
    await member.reconfigured((config) => {
      const { http, ...rest } = config;
      return {
        ...rest,
        ...verified,
        https: http!,
        gateway: { ...(config["gateway"] as JsonObject), tls },
      };
    });
    return ({ name }) => ({ client, leaf, gateway, websocket, https: monitor })[name];
  }

  test("all listeners reject a wrong certificate, a missing certificate and connections without TLS", async () => {
    const portOf = await listeners(true);
    for (const listener of LISTENERS) {
      const call = { ...listener, port: portOf(listener) };
      const tries = new Map<string, boolean>();
      for (const bad of ["of an unknown authority", "that has ended"]) {
        tries.set(bad, await acceptsTls({ ...call, certificate: blocks.get(bad)! }));
      }
      tries.set("none", await acceptsTls({ ...call, certificate: null }));
      tries.set("clear", await acceptsPlainText(call));
      tries.set("good", await acceptsTls({ ...call, certificate: blocks.get("good")! }));
      // Monitoring requires no client certificate.
      const asked = !listener.verifies;
      expect([listener.name, ...tries]).toEqual([
        listener.name,
        ["of an unknown authority", asked],
        ["that has ended", asked],
        ["none", asked],
        ["clear", false],
        ["good", true],
      ]);
    }
    expect(world!.members()[0]!.running).toBe(true);
  });

  test("listeners without TLS reject a TLS handshake and stay in service", async () => {
    const portOf = await listeners(false);
    for (const listener of LISTENERS) {
      const call = { ...listener, afterInfo: false, port: portOf(listener), certificate: null };
      expect([listener.name, await acceptsTls(call), await acceptsPlainText(call)]).toEqual([
        listener.name,
        false,
        true,
      ]);
    }
    expect(world!.members()[0]!.running).toBe(true);
  });

  const BAD = ["of an unknown authority", "that has ended", "of another name"] as const;
  const TOLD = {
    "of an unknown authority": /certificate/i,
    "that has ended": /expired/i,
    "of another name": /127\.0\.0\.1|altname|host/i,
  };

  describe.each(["nats-leaf", "wss"] as const)("a hub dialled by %s", (scheme) => {
    const dial = async (hub: JsonObject, spoke: JsonObject | null): Promise<World> => {
      const block = { tls: hub };
      const started = await World.start({
        clusters: [
          {
            name: "HUB",
            kind: "2.15",
            ...(scheme === "wss" ? { websocket: block } : { leafnodes: block }),
          },
          { name: "ISTHMUS", kind: "isthmus", leafnodes: { reconnect: "200ms" } },
        ],
        links: [
          { from: "ISTHMUS", to: "HUB", scheme, ...(spoke === null ? {} : { remote: { tls: spoke } }) },
        ],
      });
      world = started;
      return started;
    };

    test.each(BAD)("with a certificate %s is rejected, and the log has the reason", async (bad) => {
      const { ca_file } = blocks.get("good")!;
      const started = await dial(blocks.get(bad)!, { ca_file: ca_file! });
      await eventually(() => expect(errorsOf(started.member("ISTHMUS").log)).toMatch(TOLD[bad]), 15_000);
      for (const name of ["HUB", "ISTHMUS"]) expect(await leafs(started.member(name))).toEqual([]);
    });

    test("that requires a client certificate rejects Isthmus without one", async () => {
      const { ca_file } = blocks.get("good")!;
      const hub = { ...blocks.get("good"), verify: true };
      const started = await dial(hub, { ca_file: ca_file! });
      const hubLog = (): string => started.member("HUB").log;
      await eventually(() => expect(hubLog()).toMatch(/didn't provide a certificate|bad certificate|TLS/i));
      await eventually(() => expect(errorsOf(started.member("ISTHMUS").log)).not.toBe(""));
      expect(await leafs(started.member("ISTHMUS"))).toEqual([]);
    });
  });

  describe("a gateway that is dialled", () => {
    test.each(BAD)("with a certificate %s is rejected, and the log has the reason", async (bad) => {
      const started = await startRegions(
        { name: "ISTHMUS", kind: "isthmus", gateway: { tls: blocks.get("good")! } },
        { name: "PEER", kind: "2.15", gateway: { tls: { ...blocks.get(bad), ca_file: ours.certificate } } },
      );
      world = started;
      await eventually(() => expect(errorsOf(started.member("ISTHMUS").log)).toMatch(TOLD[bad]), 15_000);
      expect(await outbound(started.member("ISTHMUS"), "PEER")).toBeUndefined();
    });
  });
});

/** The errors in a log. */
function errorsOf(log: string): string {
  return log
    .split("\n")
    .filter((line) => /\[ERR\]|\[WRN\]/.test(line))
    .join("\n");
}
