// Certificates without a subject, as issued by cert-manager and SPIFFE: their names are only in the subject
// alternative names. Every kind of connection accepts them at both ends, and the monitoring shows them.

import { beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import type { JsonObject } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { inbound } from "../../lab/monitoring/gatewayz.ts";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import { acrossLeafs, mixed, newest, startPair } from "../../lab/topology/leaf-sides.ts";
import { useWorld } from "../../lab/topology/sides.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const why = whyNoCertificates();

const SPIFFE = "spiffe://example.org/ns/apps/sa/orders";

describeUnless(why, "a certificate without a subject", () => {
  const single = useWorld("each");
  let authority: Authority;
  let server: JsonObject;
  let peer: JsonObject;
  const nameless = (holder: string, names: string): JsonObject =>
    authority.tls(holder, { subject: "/", names });
  beforeAll(() => {
    authority = new Authority(single.dir, "authority");
    server = nameless("server", "IP:127.0.0.1,DNS:localhost");
    peer = nameless("peer", `IP:127.0.0.1,DNS:localhost,URI:${SPIFFE}`);
  });

  test("is accepted from clients, which verify_and_map finds by DNS, e-mail and URI names", async () => {
    const names = { dns: "a.example.org", mail: "b@example.org", uri: SPIFFE };
    const users = Object.values(names).map((user) => ({ user }));
    const member = await single.run("ISTHMUS", "isthmus", {
      tls: { ...server, verify_and_map: true },
      authorization: { users },
    });
    const shown = [
      nameless("dns", `DNS:${names.dns}`),
      nameless("mail", `email:${names.mail}`),
      nameless("uri", `URI:${names.uri}`),
    ];
    for (const { cert_file: certFile, key_file: keyFile } of shown) {
      const tls = { caFile: authority.certificate, certFile: `${certFile}`, keyFile: `${keyFile}` };
      await single.client("ISTHMUS", {
        more: { servers: `localhost:${member.ports.client}`, reconnect: false, tls },
      });
    }
    const { connections } = await monitor<{ connections: { authorized_user: string }[] }>(
      member,
      "connz?auth=1&sort=cid",
    );
    expect(connections.map(({ authorized_user }) => authorized_user)).toEqual(Object.values(names));
  });

  test("is accepted from gateways at both ends, and /gatewayz shows them", async () => {
    const tls = { ...server, verify_and_map: true };
    await using regions = await meshRegions(
      { name: "ISTHMUS", kind: "isthmus", gateway: { tls, authorization: { user: SPIFFE } } },
      { name: "PEER", kind: "2.15", gateway: { tls: peer } },
    );
    expect(await inbound(regions.member("ISTHMUS"), "PEER")).toHaveLength(1);
  });

  acrossLeafs(
    (pair) => {
      for (const scheme of ["tls", "wss"] as const) {
        test(`is accepted from leaf nodes at both ends over ${scheme}`, async () => {
          await using world = await startPair(pair, {
            hub: { leafnodes: { tls: { ...server, verify: true } }, websocket: { tls: server } },
            link: { scheme, remote: { tls: peer } },
          });
          await eventually(async () => expect(await leafs(world.member("HUB"))).toHaveLength(1));
        });
      }
    },
    (pair) => newest(pair) && mixed(pair),
  );
});
