// A nats-server as spoke of Isthmus: TLS after INFO, before it, and either; and refused connections.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { TlsContext } from "../../../src/connection/tls/context.ts";
import type { TlsOptions } from "../../../src/connection/tls/options.ts";
import { type FakeCore, Rig } from "../../connection/net/fake-core.ts";
import { actAsHub, tlsOf } from "../../connection/net/scripts.ts";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import type { JsonObject } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { RawLink } from "../../lab/raw/raw-link.ts";
import { describeUnless } from "../../lab/skip.ts";
import { useWorld } from "../../lab/topology/sides.ts";
import { eventually, until } from "../../lab/wait.ts";
import { expectDownward, expectUpward } from "./leaf-traffic.ts";
import { asRemote, whyNoNats } from "./nats.ts";

setDefaultTimeout(60_000);
guardProcesses();

let rig: Rig;
const world = useWorld("all");
afterEach(async () => {
  await world.clear();
  await rig.stop();
});

const why = whyNoNats() ?? whyNoCertificates();

describeUnless(why, "leafs of our listener", () => {
  let dir: string;
  let ours: Authority;
  let theirs: Authority;
  let listen: TlsOptions;
  let spoke: JsonObject;
  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-tls-"));
    ours = new Authority(dir, "ours");
    theirs = new Authority(dir, "theirs");
    listen = await tlsOf(ours.tls("hub"));
    spoke = ours.tls("spoke");
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  /** Opens a listener with a fake hub behind it. */
  function open(tls: Partial<TlsOptions> | null, handshakeFirst: boolean | number): number {
    const context = tls === null ? null : new TlsContext({ ...listen, ...tls });
    rig = new Rig({ context, handshakeFirst });
    rig.core.onAccept = (session) => actAsHub(session, { tls: tls !== null, interest: "up" });
    return rig.driver.listeners.listen("leaf", "127.0.0.1", 0);
  }

  async function dialledBy(remote: JsonObject): Promise<void> {
    await world.run("NATS", "2.15", {
      leafnodes: { reconnect: 1, remotes: [{ compression: "off", ...remote }] },
    });
  }

  async function expectTraffic(): Promise<void> {
    const session = await rig.core.session();
    await session.hears("PONG\r\n");
    const client = await world.client("NATS");
    await expectUpward(client, session);
    await expectDownward(client, session, rig);
    expect(rig.core.sessions.length).toBe(1);
  }

  test("a spoke starts TLS before INFO", async () => {
    const port = open({ verify: true }, true);
    await dialledBy({ url: `tls://localhost:${port}`, tls: asRemote(spoke, { handshake_first: true }) });
    await expectTraffic();
    const { transport } = rig.core.sessions[0]!;
    expect(transport).toMatchObject({ secure: true, certificate: { all: ["localhost", "CN=spoke"] } });
    expect(rig.driver.tlsOf(rig.core.sessions[0]!)?.version).toBe("1.3");
  });

  describe("with a handshake_first time", () => {
    test("INFO is sent after that time", async () => {
      const port = open({}, 150);
      const from = performance.now();
      const link = await RawLink.dial(port);
      await link.next("INFO");
      expect(performance.now() - from).toBeGreaterThanOrEqual(145);
      expect(rig.core.sessions.length).toBe(1);
      link.close();
    });
  });

  describe("a connection is closed", () => {
    /** The session that waited for TLS ends, and the log has the reason. */
    async function expectRefused(core: FakeCore, reason: RegExp): Promise<void> {
      const session = await core.session();
      expect(await session.ends()).toBe("TLS Handshake Failure");
      const { ip, port } = session.remote;
      const said = core.lines.find((line) =>
        line.includes(`${ip}:${port} - lid:1 - TLS leafnode handshake error: `),
      );
      expect(said).toMatch(reason);
      expect(session.heard).toBe("");
      expect(rig.driver.tlsOf(session)).toBeNull();
    }

    test.each([false, 20])("if it uses no TLS after INFO, handshake_first %p", async (first) => {
      const port = open({}, first);
      const link = await RawLink.dial(port);
      await link.next("INFO");
      link.send('CONNECT {"name":"S"}\r\nPING\r\n');
      await expectRefused(rig.core, /error: .*first record does not look like a TLS handshake/);
      await link.gone();
    });

    test.each([false, 20])("if it sends nothing after INFO, handshake_first %p", async (first) => {
      const port = open({ timeoutMillis: 100 }, first);
      const link = await RawLink.dial(port);
      await expectRefused(rig.core, /error: i\/o timeout$/);
      await link.gone();
    });

    test("if it disconnects instead of a TLS handshake", async () => {
      const port = open({}, false);
      const link = await RawLink.dial(port);
      await link.next("INFO");
      link.close();
      await expectRefused(rig.core, /error: connection closed/);
    });

    test("with the reason if its certificate is refused, and what it sends reaches no session", async () => {
      const clear = connect(open({ verify: true }, false), "127.0.0.1");
      await once(clear, "data");
      const { cert, key } = await tlsOf(theirs.tls("eager"));
      const socket = connectTls({ socket: clear, cert: cert!, key: key!, rejectUnauthorized: false });
      socket.write('CONNECT {"name":"S"}\r\n');
      const [answer] = await once(socket, "data");
      expect(`${answer}`).toBe(
        "-ERR 'Your certificate is refused: unable to get local issuer certificate'\r\n",
      );
      await once(socket, "close");
      await expectRefused(rig.core, /local issuer/);
    });

    test("if its certificate is not pinned", async () => {
      const port = open({ verify: true, pinned: ["00".repeat(32)] }, false);
      await dialledBy({ url: `tls://localhost:${port}`, tls: asRemote(spoke) });
      await expectRefused(rig.core, /error: certificate is not in pinned_certs$/);
    });

    test.each([true, 2_000])("if it uses no TLS before INFO, handshake_first %p", async (first) => {
      const port = open({}, first);
      const link = await RawLink.dial(port);
      link.send("CONNECT {}\r\n");
      await link.gone();
      await eventually(() => expect(rig.core.lines.join("\n")).toContain("TLS leafnode handshake error: "));
      expect(rig.core.lines[0]).toMatch(/^error 127\.0\.0\.1:\d+ - TLS leafnode handshake error: /);
      expect(rig.core.sessions).toEqual([]);
    });

    test("if it sends nothing before INFO", async () => {
      const port = open({ timeoutMillis: 100 }, true);
      const link = await RawLink.dial(port);
      await link.gone();
      expect(rig.core.lines[0]).toMatch(
        /^error 127\.0\.0\.1:\d+ - TLS leafnode handshake error: i\/o timeout$/,
      );
    });
  });

  test("a session that ends before its TLS handshake sends nothing unencrypted", async () => {
    const port = open({}, false);
    const link = await RawLink.dial(port);
    await link.next("INFO");
    const session = await rig.core.session();
    session.close("Authentication Timeout", "Authentication Timeout");
    rig.flush();
    await link.gone();
    expect(session.endedBy).toBe("Authentication Timeout");
    expect(link.text.split("\r\n").length).toBe(2);
  });

  test("many connections that close during the handshake leave no open session", async () => {
    const port = open({ timeoutMillis: 500 }, false);
    const links = await Promise.all(Array.from({ length: 50 }, () => RawLink.dial(port)));
    for (const link of links) await link.next("INFO");
    for (const link of links) link.close();
    await until("all sessions are over", () => rig.core.sessions.every(({ endedBy }) => endedBy !== null));
    expect(rig.core.sessions.length).toBe(50);
  });
});
