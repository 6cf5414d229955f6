// Certificates without a subject, as issued by cert-manager and SPIFFE: their names are only in the subject
// alternative names. Every kind of connection accepts them at both ends, and the monitoring shows them.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@nats-io/transport-node";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { type JsonObject, Member } from "../../lab/member.ts";
import { inbound, monitor } from "../../lab/monitoring/gatewayz.ts";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { startRegions } from "../../lab/topology/clusters.ts";
import { acrossLeafs, mixed, newest, startPair } from "../../lab/topology/leaf-sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(40_000);
guardProcesses();

const why = whyNoCertificates();
if (why !== undefined) console.error(`SKIPPED certificates without a subject: ${why}`);

const SPIFFE = "spiffe://example.org/ns/apps/sa/orders";

describe.skipIf(why !== undefined)("a certificate without a subject", () => {
  let dir: string;
  let authority: Authority;
  let server: JsonObject;
  let peer: JsonObject;
  const ends: (() => Promise<unknown>)[] = [];
  const nameless = (holder: string, names: string): JsonObject =>
    authority.tls(holder, { subject: "/", names });
  beforeAll(() => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-nameless-"));
    authority = new Authority(dir, "authority");
    server = nameless("server", "IP:127.0.0.1,DNS:localhost");
    peer = nameless("peer", `IP:127.0.0.1,DNS:localhost,URI:${SPIFFE}`);
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));
  afterEach(async () => {
    for (const end of ends.splice(0).reverse()) await end();
  });

  test("is accepted from clients, which verify_and_map finds by DNS, e-mail and URI names", async () => {
    const names = { dns: "a.example.org", mail: "b@example.org", uri: SPIFFE };
    const users = Object.values(names).map((user) => ({ user }));
    const ports = { client: freePort(), monitor: freePort(), gateway: 0 };
    const config = {
      listen: `127.0.0.1:${ports.client}`,
      http: `127.0.0.1:${ports.monitor}`,
      tls: { ...server, verify_and_map: true },
      authorization: { users },
    };
    const member = new Member("ISTHMUS", "isthmus", ports, config, dir);
    ends.push(() => member.stop());
    await member.start();
    const shown = [
      nameless("dns", `DNS:${names.dns}`),
      nameless("mail", `email:${names.mail}`),
      nameless("uri", `URI:${names.uri}`),
    ];
    for (const { cert_file: certFile, key_file: keyFile } of shown) {
      const tls = { caFile: authority.certificate, certFile: `${certFile}`, keyFile: `${keyFile}` };
      const client = await connect({ servers: `localhost:${ports.client}`, reconnect: false, tls });
      ends.push(() => client.close());
    }
    const { connections } = await monitor<{ connections: { authorized_user: string }[] }>(
      member,
      "connz?auth=1&sort=cid",
    );
    expect(connections.map(({ authorized_user }) => authorized_user)).toEqual(Object.values(names));
  });

  test("is accepted from gateways at both ends, and /gatewayz shows them", async () => {
    const tls = { ...server, verify_and_map: true };
    const regions = await startRegions(
      { name: "ISTHMUS", kind: "isthmus", gateway: { tls, authorization: { user: SPIFFE } } },
      { name: "PEER", kind: "2.15", gateway: { tls: peer } },
    );
    ends.push(() => regions.close());
    await regions.meshed();
    expect(await inbound(regions.member("ISTHMUS"), "PEER")).toHaveLength(1);
  });

  acrossLeafs(
    (pair) => {
      for (const scheme of ["tls", "wss"] as const) {
        test(`is accepted from leaf nodes at both ends over ${scheme}`, async () => {
          const world: World = await startPair(pair, {
            hub: { leafnodes: { tls: { ...server, verify: true } }, websocket: { tls: server } },
            link: { scheme, remote: { tls: peer } },
          });
          ends.push(() => world.close());
          await until("the hub shows the link", async () => (await leafs(world.member("HUB"))).length === 1);
        });
      }
    },
    (pair) => newest(pair) && mixed(pair),
  );
});
