// Certificates are replaced on disk during operation. New handshakes use the new ones, and existing
// connections stay open and lose no message.

import { beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { copyFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { connect as dialTls } from "node:tls";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { type JsonObject, whyAbsent } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { freePort, freePorts, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { useWorld } from "../../lab/topology/sides.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const why = whyNoCertificates() ?? whyAbsent("2.15");

/** 4 MB per second to each receiver. */
const LOAD = { batch: 20, everyMillis: 10, body: (number: number) => `${number}`.padEnd(2_000) };

describeUnless(why, "certificates that are renewed", () => {
  const world = useWorld("each");
  const { dir } = world;
  let authority: Authority;
  let made: { old: JsonObject; renewed: JsonObject; peer: JsonObject };
  beforeAll(() => {
    authority = new Authority(dir, "authority");
    made = {
      old: authority.tls("old", { days: 100 }),
      renewed: authority.tls("renewed", { days: 10 }),
      peer: authority.tls("peer"),
    };
    put(made.old);
  });

  const live = () => ({ cert_file: join(dir, "live.pem"), key_file: join(dir, "live.key") });

  function put(block: JsonObject): void {
    copyFileSync(String(block["cert_file"]), live().cert_file);
    copyFileSync(String(block["key_file"]), live().key_file);
  }

  /** The owner of the certificate that a new handshake gets. */
  function shown(port: number): Promise<string> {
    const [ca, cert, key] = ["ca_file", "cert_file", "key_file"].map((which) =>
      readFileSync(String(made.peer[which]), "utf8"),
    );
    return new Promise((answer, fail) => {
      const options = { host: "localhost", port, ca: ca!, cert: cert!, key: key!, servername: "localhost" };
      const socket = dialTls(options, () => {
        answer(String(socket.getPeerCertificate().subject.CN));
        socket.destroy();
      });
      socket.on("error", fail);
    });
  }

  /** A server with every kind of connection that uses a certificate, a region, and a leaf node over
   *  WebSocket. */
  async function start() {
    const at = { ...freePorts(), https: freePort() };
    const tls = { ...live(), ca_file: authority.certificate, timeout: 5 };
    const gates = { ISTHMUS: at.gateway, PEER: freePort() };
    const gateway = (name: keyof typeof gates, other: keyof typeof gates, tls: JsonObject) => {
      const gateways = [{ name: other, urls: [`nats://localhost:${gates[other]}`] }];
      return { name, listen: loopback(gates[name]), tls, gateways };
    };
    const listeners = {
      https: loopback(at.https),
      tls: { ...tls, handshake_first: "2s" },
      gateway: gateway("ISTHMUS", "PEER", tls),
      leafnodes: { listen: loopback(at.leaf), tls: { ...tls, handshake_first: "2s" } },
      websocket: { listen: loopback(at.websocket), tls },
    };
    const isthmus = world.add("ISTHMUS", "isthmus", listeners, at);
    world.add("PEER", "2.15", { gateway: gateway("PEER", "ISTHMUS", made.peer) });
    const remote = { url: `wss://localhost:${at.websocket}`, tls: { ca_file: authority.certificate } };
    world.add("EDGE", "2.15", { leafnodes: { remotes: [remote] } });
    await world.startAll();
    return { isthmus, at };
  }

  test("renewed certificates are used by all listeners without closed connections or lost messages", async () => {
    const { isthmus, at } = await start();
    const more = {
      servers: `localhost:${at.client}`,
      reconnect: false,
      tls: { caFile: authority.certificate },
    };
    const near = await world.client("ISTHMUS", { more });
    const ends = [near, ...(await world.clients(["PEER", "EDGE"], { more: { reconnect: false } }))];
    const flows = await Promise.all(ends.map((each) => Flow.established(near, each, LOAD)));
    const all = ["client", "gateway", "leaf", "websocket", "https"] as const;
    for (const which of all) expect([which, await shown(at[which])]).toEqual([which, "old"]);
    put(made.renewed);
    await eventually(
      () =>
        expect(isthmus.log).toMatch(
          /TLS of clients, gateways, .*websocket: renewed from disk, expires at 20/,
        ),
      15_000,
    );
    for (const which of all) expect([which, await shown(at[which])]).toEqual([which, "renewed"]);
    await eventually(() =>
      expect(isthmus.log).toMatch(/WRN\] TLS of clients, gateways, .*expires at 20\S+, in \d+ days/),
    );
    const from = isthmus.log.length;
    copyFileSync(String(made.old["key_file"]), live().key_file);
    await eventually(
      () =>
        expect(isthmus.log.slice(from)).toMatch(
          /ERR\] TLS of clients.*the private key does not match the certificate/,
        ),
      15_000,
    );
    expect(await shown(at.client)).toBe("renewed");
    for (const [refused, reason] of [
      [new Authority(dir, "other").tls("foreign"), /reload.*not signed by an authority of ca_file/i],
      [authority.tls("ended", { days: -1 }), /reload.*the certificate expired at/i],
    ] as const) {
      put(refused);
      isthmus.process.signal("SIGHUP");
      await eventually(() => expect(isthmus.log.slice(from)).toMatch(reason), 15_000);
      expect(await shown(at.gateway)).toBe("renewed");
    }
    await Promise.all(flows.map((flow) => flow.intact()));
    expect(flows[0]!.fates.length).toBeGreaterThan(1_000);
    expect(isthmus.log).not.toMatch(/connection closed(?! during the handshake)/);
    const varz = await monitor<Record<string, JsonObject>>(isthmus, "varz");
    const expiry = String(varz["tls_cert_not_after"]);
    expect(Date.parse(expiry)).toBeLessThan(Date.now() + 11 * 24 * 3_600_000);
    for (const block of ["gateway", "leaf", "websocket"]) {
      expect([block, varz[block]!["tls_cert_not_after"]]).toEqual([block, expiry]);
    }
  });
});
