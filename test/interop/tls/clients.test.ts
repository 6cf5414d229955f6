// Clients with TLS: common client libraries and tools with Isthmus and, to check the tests themselves,
// with nats-server.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { NatsConnection, NodeConnectionOptions } from "@nats-io/transport-node";
import { keyDigestOf } from "../../../src/connection/tls/certificate.ts";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { type JsonObject, type Kind, type Member, whyAbsent } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { RawLink } from "../../lab/raw/raw-link.ts";
import { describeUnless, testUnless } from "../../lab/skip.ts";
import { findNatsCli, nats, whyNoNatsCli } from "../../lab/tools/nats-cli.ts";
import { useWorld } from "../../lab/topology/sides.ts";
import { eventually, within } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const cli = findNatsCli();
const noCertificates = whyNoCertificates();

const KINDS: Kind[] = ["isthmus", "2.15"];

interface Connection {
  readonly tls_version?: string;
  readonly tls_cipher_suite?: string;
  readonly tls_first?: boolean;
  readonly tls_peer_certs?: readonly { readonly subject: string; readonly cert_sha256: string }[];
  readonly authorized_user?: string;
  readonly reason?: string;
}

describeUnless(noCertificates, "clients with TLS", () => {
  let dir: string;
  let ours: Authority;
  let theirs: Authority;
  let server: JsonObject;
  let alice: JsonObject;
  let foreign: JsonObject;
  beforeAll(() => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-client-tls-"));
    ours = new Authority(dir, "ours");
    theirs = new Authority(dir, "theirs");
    server = ours.tls("server");
    alice = ours.tls("alice", { names: "email:alice@example.org,DNS:alice.example.org" });
    foreign = theirs.tls("foreign");
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  for (const kind of KINDS) {
    const absent = whyAbsent(kind);
    describeUnless(absent, kind, () => {
      let member: Member;
      const world = useWorld("each");

      /** A server with this tls block, and more keys at the top level. */
      async function start(tls: JsonObject | null, more: JsonObject = {}, monitored = true): Promise<void> {
        await member?.stop();
        const keys = { ...(monitored ? {} : { http: undefined }), tls: tls ?? undefined, ...more };
        member = await world.run("ISTHMUS", kind, keys);
      }

      function client(options: NodeConnectionOptions): Promise<NatsConnection> {
        const servers = `localhost:${member.ports.client}`;
        return world.client("ISTHMUS", { more: { servers, reconnect: false, ...options } });
      }

      const trusting = (block?: JsonObject, handshakeFirst = false): NodeConnectionOptions => ({
        tls: {
          caFile: ours.certificate,
          ...(block === undefined
            ? {}
            : { certFile: `${block["cert_file"]}`, keyFile: `${block["key_file"]}` }),
          ...(handshakeFirst ? { handshakeFirst } : {}),
        },
      });

      /** Checks that a message is sent and received completely. */
      async function expectHeard(made: NatsConnection): Promise<void> {
        const body = new Uint8Array(700_000).map((_, at) => at * 7);
        const subscription = made.subscribe("echo", { max: 1 });
        made.publish("echo", body);
        const heard = (async () => {
          for await (const message of subscription) return message.data;
          return undefined;
        })();
        expect(await within("it is heard", heard, 10_000)).toEqual(body);
      }

      async function refused(options: NodeConnectionOptions): Promise<void> {
        const outcome = await client(options).then(
          () => "connected",
          () => "refused",
        );
        expect(outcome).toBe("refused");
      }

      async function connz(query = ""): Promise<Connection[]> {
        return (await monitor<{ connections: Connection[] }>(member, `connz?auth=1${query}`)).connections;
      }

      test("TLS after INFO, announced in INFO and shown in /connz", async () => {
        await start(server);
        const made = await client(trusting());
        expect(made.info).toMatchObject({ tls_required: true });
        expect(made.info?.tls_verify).toBeUndefined();
        expect(made.info?.tls_available).toBeUndefined();
        await expectHeard(made);
        const [entry] = await connz();
        expect(entry).toMatchObject({ tls_version: "1.3" });
        expect(entry?.tls_cipher_suite).toMatch(/^TLS_(AES|CHACHA)/);
        expect(entry?.tls_first).toBeUndefined();
        expect(entry?.tls_peer_certs).toBeUndefined();
      });

      test("auto accepts clients that start TLS before or after INFO", async () => {
        await start({ ...server, handshake_first: "2s" });
        await expectHeard(await client(trusting(undefined, true)));
        await expectHeard(await client(trusting()));
        const [first, second] = await connz("&sort=cid");
        expect([first?.tls_first, second?.tls_first]).toEqual([true, undefined]);
      });

      test("allow_non_tls accepts clients with and without TLS", async () => {
        await start(server, { allow_non_tls: true });
        const clear = await client({ tls: null });
        expect(clear.info).toMatchObject({ tls_available: true });
        expect(clear.info?.tls_required).toBeUndefined();
        await expectHeard(clear);
        await expectHeard(await client(trusting()));
        const [first, second] = await connz("&sort=cid");
        expect([first?.tls_version, second?.tls_version]).toEqual([undefined, "1.3"]);
      });

      test("allow_non_tls without a certificate only announces TLS, for a proxy that ends it", async () => {
        await start({}, { allow_non_tls: true });
        const clear = await client({ tls: null });
        expect(clear.info).toMatchObject({ tls_available: true });
        expect(clear.info?.tls_required).toBeUndefined();
        await refused(trusting());
        await expectHeard(clear);
      });

      test("allow_non_tls requires certificates of clients that use TLS", async () => {
        await start({ ...server, verify: true }, { allow_non_tls: true });
        await refused(trusting());
        await refused(trusting(foreign));
        await expectHeard(await client(trusting(alice)));
        await expectHeard(await client({ tls: null }));
      });

      test("verify accepts only certificates of its authority", async () => {
        await start({ ...server, verify: true });
        const made = await client(trusting(alice));
        expect(made.info).toMatchObject({ tls_required: true, tls_verify: true });
        await expectHeard(made);
        const [entry] = await connz();
        expect(entry?.tls_peer_certs?.[0]).toMatchObject({ subject: "CN=alice" });
        await refused(trusting());
        await refused(trusting(foreign));
        await refused(trusting(ours.tls("late", { days: -1 })));
      });

      test("only pinned certificates are accepted", async () => {
        const pins = { pinned_certs: [keyDigestOf(x509Of(alice))] };
        await start({ ...server, verify: true, ...pins });
        await expectHeard(await client(trusting(alice)));
        await refused(trusting(ours.tls("bob")));
      });

      test("only pinned certificates are accepted over WebSocket", async () => {
        const port = freePort();
        const pins = { pinned_certs: [keyDigestOf(x509Of(alice))] };
        await start(null, {
          websocket: { listen: `127.0.0.1:${port}`, tls: { ...server, verify: true, ...pins } },
        });
        expect(await firstOverWebSocket(port, alice)).toStartWith("INFO {");
        // nats-server parses these pins but doesn't compare them.
        expect((await firstOverWebSocket(port, ours.tls("bob"))).startsWith("INFO {")).toBe(
          kind !== "isthmus",
        );
      });

      const NAMED: [string, string, string, string][] = [
        ["an e-mail address", "/CN=x", "email:alice@example.org,DNS:other", "alice@example.org"],
        ["a DNS name", "/CN=x", "DNS:alice.example.org", "alice.example.org"],
        ["a URI", "/CN=x", "URI:spiffe://example.org/alice", "spiffe://example.org/alice"],
        [
          "its subject, last part first",
          "/C=US/O=Acme/OU=Ops/CN=alice",
          "DNS:x",
          "CN=alice,OU=Ops,O=Acme,C=US",
        ],
        [
          "its subject, first part first",
          "/C=US/O=Acme/OU=Dev/CN=alice",
          "DNS:x",
          "C=US,O=Acme,OU=Dev,CN=alice",
        ],
        ["its subject, with blanks", "/O=Acme/CN=alice", "DNS:x", "CN=alice, O=Acme"],
        [
          "its subject, with domain components",
          "/DC=org/DC=acme/CN=alice",
          "DNS:x",
          "CN=alice,DC=acme,DC=org",
        ],
        ["its subject without those", "/DC=org/DC=acme/O=Other/CN=alice", "DNS:x", "CN=alice,O=Other"],
      ];

      test("verify_and_map finds the user by each name in the certificate", async () => {
        const users = NAMED.map(([, , , user]) => ({ user })).slice(0, 7);
        await start(
          { ...server, verify_and_map: true },
          { accounts: { A: { users }, B: { users: [{ user: NAMED[7]![3] }] } } },
        );
        for (const [at, [what, subject, names, user]] of NAMED.entries()) {
          const made = await client(trusting(ours.tls(`named${at}`, { subject, names })));
          await expectHeard(made);
          const entries = await connz("&sort=cid");
          expect([what, entries.at(-1)?.authorized_user]).toEqual([what, user]);
          await made.close();
        }
      });

      test("verify_and_map compares a subject with an unknown attribute only literally", async () => {
        const users = ["CN=a,O=Acme", "O=Acme,CN=b", "emailAddress=x@y,CN=c,O=Acme"].map((user) => ({
          user,
        }));
        await start({ ...server, verify_and_map: true }, { authorization: { users } });
        const named = (name: string) =>
          trusting(ours.tls(`mail-${name}`, { subject: `/O=Acme/CN=${name}/emailAddress=x@y` }));
        await expectHeard(await client(named("a")));
        for (const name of ["b", "c"]) await refused(named(name));
      });

      test("verify_and_map accepts only users named by a certificate, whatever the client sends", async () => {
        const users = [{ user: "alice@example.org" }, { user: "bob", password: "secret" }];
        await start({ ...server, verify_and_map: true }, { authorization: { users } });
        await refused(trusting());
        await refused({ ...trusting(ours.tls("nobody")), user: "bob", pass: "secret" });
        await refused({ ...trusting(ours.tls("nobody")), user: "alice@example.org", pass: "" });
        const bob = ours.tls("bob", { names: "DNS:bob" });
        await refused(trusting(bob));
        await expectHeard(await client({ ...trusting(bob), pass: "secret", user: "ignored" }));
        await expectHeard(await client(trusting(alice)));
      });

      test("verify_and_map of the WebSocket listener applies to its own clients", async () => {
        const port = freePort();
        const tls = { ...server, verify_and_map: true };
        await start(server, {
          authorization: { users: [{ user: "alice@example.org" }, { user: "carol", password: "secret" }] },
          websocket: { listen: `127.0.0.1:${port}`, tls },
        });
        const carol = { user: "carol", pass: "secret" };
        const nobody = ours.tls("nobody");
        expect(await firstOverWebSocket(port, alice, {})).toStartWith("PONG");
        expect(await firstOverWebSocket(port, nobody, carol)).toStartWith("-ERR 'Authorization Violation'");
        await refused(trusting(alice));
        await expectHeard(await client({ ...trusting(), ...carol }));
      });

      test("a user without a password cannot log in without verify_and_map", async () => {
        const users = [{ user: "alice", password: "secret" }];
        await start(server, { authorization: { users } });
        await refused({ ...trusting(), user: "alice", pass: "" });
        await refused({ ...trusting(), user: "alice", pass: "-" });
        await expectHeard(await client({ ...trusting(), user: "alice", pass: "secret" }));
      });

      test("min_version 1.3 and a cipher suite of TLS 1.2 are enforced", async () => {
        await start({ ...server, min_version: "1.3", handshake_first: true });
        expect(await sClient(member.ports.client, ["-tls1_2"])).toBe("");
        expect(await sClient(member.ports.client, ["-tls1_3"])).toStartWith("TLSv1.3 ");
        await member.stop();
        const suites = ["TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"];
        const chosen = { cipher_suites: suites, curve_preferences: ["CurveP384"], handshake_first: true };
        await start({ ...server, ...chosen });
        expect(await sClient(member.ports.client, ["-tls1_2"])).toBe("TLSv1.2 ECDHE-ECDSA-AES256-GCM-SHA384");
        const other = ["-tls1_2", "-cipher", "ECDHE-ECDSA-AES128-GCM-SHA256"];
        expect(await sClient(member.ports.client, other)).toBe("");
        expect(await sClient(member.ports.client, ["-curves", "X25519"])).toBe("");
        expect(await sClient(member.ports.client, ["-curves", "P-384"])).toStartWith("TLSv1.3 ");
      });

      test("plain text where TLS is required closes the connection without an error message", async () => {
        await start(server, { debug: true });
        const link = await RawLink.dial(member.ports.client);
        await link.next("INFO");
        link.send("CONNECT {}\r\nPING\r\n");
        await link.gone();
        expect(link.frames.map(({ verb }) => verb)).toEqual(["INFO"]);
        await eventually(() =>
          expect(member.log).toMatch(/cid:\d+ - TLS handshake error: .*does not look like a TLS handshake/),
        );
        await eventually(async () => {
          const entries = await connz("&state=closed");
          expect(entries.map(({ reason }) => reason)).toContain("TLS Handshake Failure");
          expect(entries.every((entry) => entry.tls_version === undefined)).toBe(true);
        });
        await refused({});
      });

      test("a client that sends nothing where TLS is required is disconnected after the timeout", async () => {
        await start({ ...server, timeout: 0.3 }, { debug: true });
        const dialedAt = performance.now();
        const link = await RawLink.dial(member.ports.client);
        await link.gone();
        expect(link.at.lost - dialedAt).toBeGreaterThan(250);
        expect(link.frames.map(({ verb }) => verb)).toEqual(["INFO"]);
        await eventually(() => expect(member.log).toMatch(/TLS handshake error: .*i\/o timeout/));
      });

      test("with handshake_first, plain text closes the connection, and INFO is not sent", async () => {
        await start({ ...server, timeout: 0.5, handshake_first: true }, { debug: true });
        const link = await RawLink.dial(member.ports.client);
        link.send("CONNECT {}\r\nPING\r\n");
        await link.gone();
        const silent = await RawLink.dial(member.ports.client);
        await silent.gone();
        expect([...link.frames, ...silent.frames].map(({ verb }) => verb)).not.toContain("INFO");
        await refused(trusting());
      });

      test("TLS on a listener without TLS closes the connection, and the log has the reason", async () => {
        await start(null);
        await refused(trusting(undefined, true));
        await eventually(() =>
          expect(member.log).toMatch(
            kind === "isthmus" ? /TLS handshake on a port without TLS/ : /Client parser ERROR/,
          ),
        );
        await expectHeard(await client({}));
      });

      test("with TLS, the login may take a second longer than the handshake", async () => {
        await start(
          { ...server, timeout: 0.2 },
          { authorization: { users: [{ user: "a", password: "b" }] } },
        );
        const varz = await monitor<Record<string, unknown>>(member, "varz");
        expect(varz).toMatchObject({ auth_timeout: 1.2, tls_timeout: 0.2, tls_required: true });
        const ends = Date.parse(String(varz["tls_cert_not_after"]));
        expect(ends).toBe(Date.parse(x509Of(server).validTo));
      });

      testUnless(
        whyNoNatsCli(),
        "the nats command line connects with TLS after and before INFO",
        async () => {
          const tools = ["--tlsca", ours.certificate, "--tlscert", `${alice["cert_file"]}`];
          const args = [...tools, "--tlskey", `${alice["key_file"]}`, "rtt", "1"];
          await start({ ...server, verify: true, handshake_first: "1s" });
          const url = `nats://localhost:${member.ports.client}`;
          for (const flags of [[], ["--tlsfirst"]]) {
            const { code, err } = await nats(cli!, url, [...flags, ...args]);
            expect(`${code} ${code === 0 ? "" : err}`).toBe("0 ");
          }
          const { code } = await nats(cli!, url, ["--tlsca", ours.certificate, "pub", "a", "b"]);
          expect(code).not.toBe(0);
        },
      );

      test("https monitoring uses the same certificate, and needs no client certificate", async () => {
        const port = freePort();
        await start({ ...server, verify: true }, { https: `127.0.0.1:${port}` }, false);
        const tls = { ca: readFileSync(ours.certificate, "utf8") };
        const response = await fetch(`https://localhost:${port}/varz`, { tls });
        expect(await response.json()).toMatchObject({ https_port: port, http_port: 0, tls_verify: true });
        const outcome = await fetch(`https://localhost:${port}/varz`).then(
          () => "taken",
          () => "refused",
        );
        expect(outcome).toBe("refused");
        const inClear = await fetch(`http://localhost:${port}/varz`).then(
          ({ status }) => (status === 400 ? "refused" : "taken"),
          () => "refused",
        );
        expect(inClear).toBe("refused");
      });
    });
  }
});

function x509Of(block: JsonObject): X509Certificate {
  return new X509Certificate(readFileSync(String(block["cert_file"])));
}

/** The protocol and cipher suite that OpenSSL's client negotiates, such as `TLSv1.3 TLS_AES_256_GCM_SHA384`;
 *  "" if the handshake fails. */
async function sClient(port: number, args: readonly string[]): Promise<string> {
  const child = Bun.spawn(["openssl", "s_client", "-connect", `127.0.0.1:${port}`, ...args], {
    stdin: "ignore",
    stdout: "pipe",
    stderr: "ignore",
    timeout: 5_000,
  });
  const out = await new Response(child.stdout).text();
  await child.exited;
  const [, version, cipher] = /^New, (\S+), Cipher is (\S+)$/m.exec(out) ?? [];
  return version === undefined || cipher === "(NONE)" ? "" : `${version} ${cipher}`;
}

/** The first line of the server to a client with this certificate, or the first after this CONNECT; "" if the
 *  server closes the connection. */
function firstOverWebSocket(port: number, tls: JsonObject, connect?: JsonObject): Promise<string> {
  const { ca_file, cert_file, key_file } = tls;
  const [ca, cert, key] = [ca_file, cert_file, key_file].map((file) => readFileSync(`${file}`, "utf8"));
  const socket = new WebSocket(`wss://localhost:${port}`, { tls: { ca: ca!, cert: cert!, key: key! } });
  socket.binaryType = "arraybuffer";
  const said = new Promise<string>((resolve) => {
    socket.onmessage = ({ data }) => {
      const line = Buffer.from(data).toString();
      if (connect === undefined || !line.startsWith("INFO")) return resolve(line);
      socket.send(`CONNECT ${JSON.stringify({ verbose: false, ...connect })}\r\nPING\r\n`);
    };
    socket.onclose = () => resolve("");
  });
  return within("the server says something or closes", said, 10_000).finally(() => socket.close());
}
