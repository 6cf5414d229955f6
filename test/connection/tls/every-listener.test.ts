// The same TLS settings have the same effect at every listener, and whenever its TLS begins. A new kind of
// listener, or a new way to begin TLS, belongs in this table.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { X509Certificate } from "node:crypto";
import { appendFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { keyDigestOf } from "../../../src/connection/tls/certificate.ts";
import { TlsContext } from "../../../src/connection/tls/context.ts";
import type { TlsOptions } from "../../../src/connection/tls/options.ts";
import type { ListenerKind, ListenerTls } from "../../../src/connection/tls/settings.ts";
import { HttpListener } from "../../../src/monitoring/http-listener.ts";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { LinkTap } from "../../lab/faults/link-tap.ts";
import type { JsonObject } from "../../lab/member.ts";
import { acceptsPlainText, acceptsTls, type Call } from "../../lab/raw/tls-caller.ts";
import { describeUnless } from "../../lab/skip.ts";
import { eventually } from "../../lab/wait.ts";
import { type FakeSession, Rig } from "../net/fake-core.ts";
import { dialOf, tlsOf } from "../net/scripts.ts";

setDefaultTimeout(60_000);

const why = whyNoCertificates();

/** Where and when TLS begins. */
interface Way extends Omit<ListenerTls, "context"> {
  readonly kind: ListenerKind | "monitoring";
  readonly afterInfo: boolean;
}

const WAYS: Readonly<Record<string, Way>> = {
  "a client after INFO": { kind: "client", handshakeFirst: false, afterInfo: true },
  "a client before INFO": { kind: "client", handshakeFirst: true, afterInfo: false },
  "a client that does not wait for INFO": { kind: "client", handshakeFirst: 5_000, afterInfo: false },
  "a client that waits for INFO": { kind: "client", handshakeFirst: 50, afterInfo: true },
  "a client without need of TLS": {
    kind: "client",
    handshakeFirst: false,
    allowClear: true,
    afterInfo: true,
  },
  "a leaf node after INFO": { kind: "leaf", handshakeFirst: false, afterInfo: true },
  "a leaf node before INFO": { kind: "leaf", handshakeFirst: true, afterInfo: false },
  "a gateway": { kind: "gateway", handshakeFirst: true, afterInfo: false },
  "a WebSocket": { kind: "websocket", handshakeFirst: true, afterInfo: false },
  // Certificates are not requested there, as in nats-server.
  monitoring: { kind: "monitoring", handshakeFirst: true, afterInfo: false },
};

const PING = { request: "PING\r\n", response: /PONG/ };
const EXCHANGES: Readonly<Record<Way["kind"], Pick<Call, "request" | "response">>> = {
  client: PING,
  leaf: PING,
  gateway: PING,
  route: PING,
  websocket: {
    request:
      "GET / HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n" +
      "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n",
    response: / 101 /,
  },
  monitoring: { request: "GET /varz HTTP/1.1\r\nHost: localhost\r\n\r\n", response: / 200 / },
};

/** Answers PING, and starts TLS after INFO if that is needed. */
function script(session: FakeSession, isOptional: boolean): void {
  session.says("INFO {}");
  // A gateway's session begins after the TLS handshake, and does not learn of it.
  if (!isOptional && session.of !== "gateway" && !session.transport.secure) session.requestTls();
  session.onLine = (line) => line === "PING" && session.says("PONG");
}

describeUnless(why, "TLS of every listener", () => {
  let dir: string;
  let own: TlsOptions;
  let ours: JsonObject;
  let theirs: JsonObject;
  /** It is valid, but is followed by 20 kB of other certificates. */
  let padded: JsonObject;
  let sha1: JsonObject;
  let sha1Issuer: JsonObject;
  let misordered: JsonObject;
  let theirAuthority: string;
  let pin: string;
  const ends: (() => unknown)[] = [];
  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-every-tls-"));
    const authority = new Authority(dir, "ours");
    own = await tlsOf(authority.tls("own"));
    ours = authority.tls("peer");
    padded = authority.tls("padded");
    appendFileSync(String(padded["cert_file"]), own.ca!.repeat(55));
    sha1 = authority.tls("old", { digest: "sha1" });
    sha1Issuer = authority.chained("chained", "sha1");
    misordered = authority.chained("misordered", "sha1", [authority.certificate]);
    theirs = new Authority(dir, "theirs").tls("peer");
    theirAuthority = (await tlsOf(theirs)).ca!;
    pin = keyDigestOf(new X509Certificate((await tlsOf(ours)).cert!));
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));
  afterEach(async () => {
    for (const end of ends.splice(0)) await end();
  });

  /** Opens a listener and returns its port. */
  function open({ kind, afterInfo: _, ...settings }: Way, context: TlsContext): number {
    if (kind === "monitoring") {
      const at = { host: "127.0.0.1", port: 0, context };
      const listener = new HttpListener(
        at,
        () => new Response(""),
        () => {},
      );
      ends.push(() => listener.close());
      return listener.port;
    }
    const tls = { context, ...settings };
    const rig = new Rig(tls, context, tls);
    ends.push(() => rig.stop());
    const act = (session: FakeSession): void => script(session, settings.allowClear === true);
    Object.assign(rig.core, { onClient: act, onAccept: act, onGateway: act });
    if (kind !== "websocket") return rig.driver.listeners.listen(kind, "127.0.0.1", 0);
    const options = {
      compression: false,
      handshakeTimeoutMillis: 5_000,
      sameOrigin: false,
      allowedOrigins: [],
    };
    const staged = rig.driver.listeners.stageWebSocket({
      host: "127.0.0.1",
      port: 0,
      tls: context,
      ...options,
    });
    staged.use();
    return staged.port;
  }

  const ASKING = Object.keys(WAYS).filter((name) => name !== "monitoring");

  test.each(ASKING)("%s is refused if its certificates exceed the limit of a handshake", async (name) => {
    const way = WAYS[name]!;
    const port = open(way, new TlsContext({ ...own, verify: true }));
    const call = { port, afterInfo: way.afterInfo, ...EXCHANGES[way.kind] };
    // The listener has no handler for ciphertext once this first handshake is over.
    expect(await acceptsTls({ ...call, certificate: ours })).toBe(true);
    expect(await acceptsTls({ ...call, certificate: padded })).toBe(false);
    expect(await acceptsTls({ ...call, certificate: ours })).toBe(true);
  });

  test.each(ASKING.filter((name) => WAYS[name]!.kind === "client"))(
    "%s may send much right behind a handshake without certificates",
    async (name) => {
      const way = WAYS[name]!;
      const port = open(way, new TlsContext(own));
      const request = `${"+OK\r\n".repeat(20_000)}${PING.request}`;
      const call = { ...PING, port, afterInfo: way.afterInfo, certificate: null, request };
      expect(await acceptsTls(call)).toBe(true);
    },
  );

  test.each([false, true])(
    "a dialer limits a server's handshake too; TLS first: %p",
    async (handshakeFirst) => {
      const tls = { ...own, cert: own.cert + own.ca!.repeat(200) };
      const hub = new Rig({ context: new TlsContext(tls), handshakeFirst });
      const spoke = new Rig({ remotes: new Map([[0, new TlsContext(own)]]) });
      ends.push(() => Promise.all([hub.stop(), spoke.stop()]));
      hub.core.onAccept = (session) => script(session, false);
      spoke.core.onDialed = (session) => {
        session.onLine = () => session.requestTls();
      };
      // On a real network, a large handshake arrives in many reads.
      const tap = new LinkTap(hub.driver.listeners.listen("leaf", "127.0.0.1", 0));
      ends.push(() => tap.close());
      tap.dialerAt = () => "";
      tap.throttle("back", 500_000);
      spoke.driver.dialLeaf(dialOf("nats", tap.port, { index: 0, handshakeFirst }));
      await eventually(() =>
        expect([...spoke.core.failures, ...spoke.core.lines].join()).toContain(
          "handshake exceeds 32768 bytes",
        ),
      );
    },
  );

  test.each(Object.keys(WAYS))("%s", async (name) => {
    const way = WAYS[name]!;
    const verify = true;
    const isAccepted = async (
      settings: Partial<TlsOptions>,
      call: Pick<Call, "certificate" | "maxVersion">,
      renewed: Partial<TlsOptions> | null = null,
    ): Promise<boolean> => {
      const context = new TlsContext({ ...own, ...settings });
      const port = open(way, context);
      if (renewed !== null) context.renew({ ...own, ...settings, ...renewed });
      return acceptsTls({ port, afterInfo: way.afterInfo, ...EXCHANGES[way.kind], ...call });
    };
    const asks = way.kind !== "monitoring";
    expect({
      "no certificate where none is required": await isAccepted({}, { certificate: null }),
      "no certificate where one is required": await isAccepted({ verify }, { certificate: null }),
      "our authority": await isAccepted({ verify }, { certificate: ours }),
      "another authority": await isAccepted({ verify }, { certificate: theirs }),
      "signed with SHA-1": await isAccepted({ verify }, { certificate: sha1 }),
      "its issuer signed with SHA-1": await isAccepted({ verify }, { certificate: sha1Issuer }),
      "that issuer behind the root": await isAccepted({ verify }, { certificate: misordered }),
      pinned: await isAccepted({ verify, pinned: [pin] }, { certificate: ours }),
      "not pinned": await isAccepted({ verify, pinned: ["00"] }, { certificate: ours }),
      "the authority before a renewal": await isAccepted(
        { verify },
        { certificate: ours },
        { ca: theirAuthority },
      ),
      "the authority since a renewal": await isAccepted(
        { verify },
        { certificate: theirs },
        { ca: theirAuthority },
      ),
      "no TLS": await acceptsPlainText({ port: open(way, new TlsContext(own)), ...EXCHANGES[way.kind] }),
      "a version below the minimum": await isAccepted(
        { minVersion: "1.3" },
        { certificate: null, maxVersion: "TLSv1.2" },
      ),
    }).toEqual({
      "no certificate where none is required": true,
      "no certificate where one is required": !asks,
      "our authority": true,
      "another authority": !asks,
      "signed with SHA-1": !asks,
      "its issuer signed with SHA-1": !asks,
      "that issuer behind the root": !asks,
      pinned: true,
      "not pinned": !asks,
      "the authority before a renewal": !asks,
      "the authority since a renewal": true,
      "no TLS": way.allowClear === true,
      "a version below the minimum": false,
    });
  });
});
