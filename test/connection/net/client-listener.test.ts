// Clients at the listener with TLS: before INFO, after INFO and without TLS, and the effect of a renewed
// certificate on them.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Socket, TLSOptions } from "bun";
import { TlsContext } from "../../../src/connection/tls/context.ts";
import type { TlsOptions } from "../../../src/connection/tls/options.ts";
import type { ListenerTls } from "../../../src/connection/tls/settings.ts";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { describeUnless } from "../../lab/skip.ts";
import { eventually, until } from "../../lab/wait.ts";
import { type FakeSession, Rig } from "./fake-core.ts";
import { tlsOf } from "./scripts.ts";

setDefaultTimeout(60_000);

const why = whyNoCertificates();

/** A client that starts TLS on request. */
class Dialler {
  heard = "";
  bytes = 0;
  gone = false;
  isQuiet = false;
  subject = "";
  #socket: Socket<undefined> | undefined;
  #unsent: Uint8Array | null = null;

  static async to(port: number, tls?: TLSOptions): Promise<Dialler> {
    const dialler = new Dialler();
    const socket = dialler.#handlers();
    dialler.#socket = await Bun.connect({
      hostname: "127.0.0.1",
      port,
      ...(tls === undefined ? {} : { tls }),
      socket,
    });
    return dialler;
  }

  upgrade(tls: TLSOptions): void {
    const [raw, secure] = this.#socket!.upgradeTLS<undefined>({
      data: undefined,
      tls,
      socket: { ...this.#handlers(), handshake: (socket) => this.#shaken(socket) },
    });
    raw.reload({ socket: { drain() {} } });
    this.#socket = secure;
  }

  says(text: string | Uint8Array): void {
    this.#unsent = Buffer.concat([this.#unsent ?? new Uint8Array(0), Buffer.from(text)]);
    this.#push();
  }

  close(): void {
    this.#socket?.terminate();
  }

  #handlers() {
    return {
      data: (_: Socket<undefined>, chunk: Buffer) => {
        this.bytes += chunk.length;
        if (!this.isQuiet) this.heard += chunk.toString();
      },
      drain: () => this.#push(),
      handshake: (socket: Socket<undefined>) => this.#shaken(socket),
      close: () => {
        this.gone = true;
      },
      error() {},
    };
  }

  #shaken(socket: Socket<undefined>): void {
    this.subject = socket.getPeerX509Certificate()?.subject ?? "";
  }

  #push(): void {
    if (this.#unsent === null || this.#socket === undefined) return;
    const taken = this.#socket.write(this.#unsent);
    this.#unsent = taken < this.#unsent.length ? this.#unsent.subarray(Math.max(0, taken)) : null;
  }
}

describeUnless(why, "clients of our listener", () => {
  let dir: string;
  let old: TlsOptions;
  let renewed: TlsOptions;
  let trust: TLSOptions;
  let rig: Rig;
  let context: TlsContext;
  const diallers: Dialler[] = [];
  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-clients-"));
    const ours = new Authority(dir, "ours");
    old = await tlsOf(ours.tls("old"));
    renewed = await tlsOf(ours.tls("renewed"));
    trust = { ca: old.ca!, serverName: "localhost" };
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));
  afterEach(async () => {
    for (const dialler of diallers.splice(0)) dialler.close();
    await rig.stop();
  });

  function open(tls: Partial<ListenerTls>, more: Partial<TlsOptions> = {}): number {
    context = new TlsContext({ ...old, ...more });
    rig = new Rig({}, null, { context, handshakeFirst: false, ...tls });
    rig.core.onClient = (session) => {
      session.says("INFO {}");
      if (!tls.allowClear && session.transport?.secure === false) session.requestTls();
    };
    return rig.driver.listeners.listen("client", "127.0.0.1", 0);
  }

  async function dial(port: number, tls?: TLSOptions): Promise<Dialler> {
    const dialler = await Dialler.to(port, tls);
    diallers.push(dialler);
    return dialler;
  }

  async function follow(port: number): Promise<Dialler> {
    const dialler = await dial(port);
    await until("INFO comes", () => dialler.heard.includes("INFO"));
    dialler.upgrade(trust);
    await until("TLS is up", () => dialler.subject !== "");
    return dialler;
  }

  /** Sends megabytes in both directions, so that every buffer on the way fills up. */
  async function expectFlood(dialler: Dialler, session: FakeSession): Promise<void> {
    const body = Buffer.alloc(6_000_000, "0123456789abcdef\r\n");
    const digest = (of: Uint8Array): string => Bun.hash(of).toString();
    const parts: Uint8Array[] = [];
    session.isQuiet = true;
    session.onBytes = (chunk) => void parts.push(chunk.slice());
    dialler.says(body);
    await until(
      "all of it is heard",
      () => parts.reduce((sum, { length }) => sum + length, 0) === body.length,
    );
    expect(digest(Buffer.concat(parts))).toBe(digest(body));
    dialler.heard = "";
    dialler.bytes = 0;
    session.egress.bytes(body);
    rig.flush();
    await until("all of it comes back", () => dialler.bytes === body.length);
    expect(digest(Buffer.from(dialler.heard))).toBe(digest(body));
    expect(session.egress.pendingBytes).toBe(0);
  }

  describe("connections over the limit of TLS handshakes each second", () => {
    const COUNT = 5;

    test.each<[string, Partial<ListenerTls>]>([
      ["after INFO", {}],
      ["before INFO", { handshakeFirst: true }],
      ["before or after INFO", { handshakeFirst: 10 }],
    ])("are closed %s, with the reason, and without a session", async (_, tls) => {
      const port = open({ ...tls, handshakesPerSecondMax: 1 });
      const all = await Promise.all(Array.from({ length: COUNT }, () => dial(port)));
      await until("all but one are gone", () => all.filter(({ gone }) => gone).length >= COUNT - 1);
      const told = all.filter(({ heard }) => heard.includes("-ERR 'Connection throttling is active."));
      expect(told.length).toBe(COUNT - 1);
      for (const { heard } of told) expect(heard).not.toContain("INFO");
      expect(rig.core.sessions.length).toBeLessThanOrEqual(1);
      // A second later one more connection is accepted, and the log reports the refused ones.
      await until("the second is over", async () => {
        const late = await dial(port);
        await Bun.sleep(50);
        return !late.gone;
      });
      await eventually(() =>
        expect(rig.core.lines.join("\n")).toContain("connections due to TLS rate limiting"),
      );
    });

    test("are not closed if they use no TLS", async () => {
      const port = open({ allowClear: true, handshakesPerSecondMax: 1 });
      // The clock stands still, so that both handshakes fall into the same second.
      using now = spyOn(rig.core.clock, "now");
      now.mockReturnValue(performance.now());
      const clear = await Promise.all(Array.from({ length: COUNT }, () => dial(port)));
      for (const dialler of clear) {
        await until("INFO comes", () => dialler.heard.includes("INFO"));
        dialler.says("PING\r\n");
      }
      await follow(port);
      const beyond = await dial(port);
      await until("INFO comes", () => beyond.heard.includes("INFO"));
      beyond.says(Uint8Array.of(0x16, 3, 1, 2, 0));
      await until("it is sent away", () => beyond.gone && beyond.heard.includes("throttling"));
      for (const session of rig.core.sessions.slice(0, COUNT)) expect(session.heard).toBe("PING\r\n");
    });
  });

  describe("if TLS is optional", () => {
    test("a client can use TLS", async () => {
      const dialler = await follow(open({ allowClear: true }));
      const session = await rig.core.session();
      await until("it is secured", () => session.certificate !== undefined);
      await expectFlood(dialler, session);
      expect(rig.driver.tlsOf(session)?.version).toBe("1.3");
      session.close("Server Shutdown", "bye");
      rig.flush();
      await until(
        "the good-bye comes, and the end",
        () => dialler.heard.endsWith("'bye'\r\n") && dialler.gone,
      );
      await eventually(() => expect(rig.driver.tlsOf(session)).toBeNull());
    });

    test("a client that disconnects during the handshake, or sends an invalid one, is closed", async () => {
      const port = open({ allowClear: true });
      const rubbish = await dial(port);
      await rig.core.session();
      rubbish.says(Uint8Array.of(0x16, 3, 1, 0, 5, 1, 2, 3, 4, 5));
      expect(await (await rig.core.session()).ends()).toBe("TLS Handshake Failure");
      await until("it is cut", () => rubbish.gone);
      const leaver = await dial(port);
      const left = await rig.core.session(2);
      await until("INFO comes", () => leaver.heard.includes("INFO"));
      leaver.says(Uint8Array.of(0x16, 3, 1, 2, 0));
      leaver.close();
      expect(await left.ends()).toMatch(/^(TLS Handshake Failure|Client Closed|Read Error|Write Error)$/);
      expect(left.heard).toBe("");
    });

    test("a first read that exceeds the limit of a handshake is refused at once, and not kept", async () => {
      const dialler = await dial(open({ allowClear: true }));
      const session = await rig.core.session();
      using add = spyOn(rig.driver.handshakeBudget, "add");
      dialler.says(new Uint8Array(20_000).fill(0x16));
      expect(await session.ends()).toBe("TLS Handshake Failure");
      expect(add).not.toHaveBeenCalled();
      await eventually(() => expect(rig.core.lines.join("\n")).toContain("exceeds 16384 bytes"));
    });

    test("a client that does not complete the handshake is closed after the timeout", async () => {
      const dialler = await dial(open({ allowClear: true }, { timeoutMillis: 100 }));
      const session = await rig.core.session();
      dialler.says(Uint8Array.of(0x16, 3, 1, 2, 0));
      expect(await session.ends()).toBe("TLS Handshake Failure");
      await until("it is cut", () => dialler.gone);
      await eventually(() => expect(rig.core.lines.join("\n")).toContain("debug 127.0.0.1:"));
    });

    test("with a handshake_first time a client can start TLS before or after INFO, or use none", async () => {
      const port = open({ allowClear: true, handshakeFirst: 1_000 });
      const first = await dial(port, trust);
      const session = await rig.core.session();
      expect(session.transport?.secure).toBe(true);
      expect(rig.driver.tlsOf(session)?.first).toBe(true);
      await expectFlood(first, session);
      await follow(port);
      expect((await rig.core.session(2)).transport?.secure).toBe(false);
      const clear = await dial(port);
      const third = await rig.core.session(3);
      clear.says("PING\r\n");
      await third.hears("PING\r\n");
    });
  });

  describe("after a certificate renewal", () => {
    test.each<[string, Partial<ListenerTls>]>([
      ["after INFO", {}],
      ["first", { handshakeFirst: true }],
      ["first or after INFO", { handshakeFirst: 50 }],
      ["allowed", { allowClear: true }],
    ])("TLS %s: new connections use the new certificate, and existing ones stay open", async (_, tls) => {
      const port = open(tls);
      const connect = (): Promise<Dialler> =>
        tls.handshakeFirst === true ? dial(port, trust) : follow(port);
      const before = await connect();
      const session = await rig.core.session();
      await until("it is up", () => before.subject === "CN=old");
      context.renew(renewed);
      const after = await connect();
      await until("the new one is seen", () => after.subject === "CN=renewed");
      await expectFlood(before, session);
      expect(before.gone).toBe(false);
    });

    test("an invalid certificate is rejected, and the previous one stays in use", async () => {
      const port = open({ handshakeFirst: true });
      const wrong = { ...renewed, key: old.key };
      expect(() => context.renew(wrong)).toThrow("the private key does not match the certificate");
      expect(() => context.renew({ ...renewed, ca: "x" })).toThrow("the CA certificates cannot be used: ");
      expect(() => context.renew({ ...renewed, ciphers: ["X"] })).toThrow("TLS cannot be used: ");
      const dialler = await dial(port, trust);
      await until("the old one is seen", () => dialler.subject === "CN=old");
    });
  });
});
