// A list of URLs has a host name and an IP address. The server at the address may have a certificate for
// either of them.

import { expect, setDefaultTimeout, test } from "bun:test";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { type JsonObject, whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { loopback as at, freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { useWorld } from "../../lab/topology/sides.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const why = whyNoCertificates() ?? whyAbsent("2.15");

describeUnless(whyNoIsthmus() ?? why, "a server that is dialed by its address", () => {
  const world = useWorld("each");
  const { dir } = world;
  const start = (name: string, config: JsonObject) =>
    world.run(name, name.startsWith("dialer") ? "isthmus" : "2.15", config);

  /** Dials nats-servers that have the certificate `tls`: as a region, a route, a hub and a hub behind a
   *  WebSocket. Nothing listens at the URLs with the host name. Returns a reader of the log. */
  async function dial(own: JsonObject, tls: JsonObject): Promise<() => string> {
    const [gateway, route, leaf, web] = [at(), at(), at(), at()];
    const urls = (scheme: string, address: string) => [
      `${scheme}://${address}`,
      `${scheme}://localhost:${freePort()}`,
    ];
    await Promise.all([
      start("region", { gateway: { name: "B", listen: gateway, tls } }),
      start("member", { cluster: { name: "A", listen: route, tls } }),
      start("hub", { leafnodes: { listen: leaf, tls } }),
      start("web", { leafnodes: { listen: at() }, websocket: { listen: web, tls } }),
    ]);
    const hubs = [urls("tls", leaf), urls("wss", web)];
    const dialers = await Promise.all([
      start("dialer-1", {
        debug: true,
        gateway: { name: "A", listen: at(), tls: own, gateways: [{ name: "B", urls: urls("tls", gateway) }] },
      }),
      start("dialer-2", {
        cluster: { name: "A", listen: at(), tls: own, routes: urls("nats-route", route) },
      }),
      start("dialer-3", {
        leafnodes: { remotes: hubs.map((each) => ({ urls: each, tls: own, no_randomize: true })) },
      }),
    ]);
    return () => dialers.map(({ log }) => log).join();
  }

  const CONNECTED = [
    'Outbound gateway connection to "B"',
    'Route to server "member"',
    'with "hub", as spoke',
    'with "web", as spoke',
  ];

  test.each(["IP:127.0.0.1", "DNS:localhost"])("is accepted with a certificate for %s", async (names) => {
    const authority = new Authority(dir, "authority");
    const log = await dial(authority.tls("own"), authority.tls("peer", { names }));
    await eventually(() => expect(CONNECTED.filter((line) => !log().includes(line))).toEqual([]));
    expect(log()).not.toContain("altnames");
  });

  test.each([
    ["is for another address", { names: "IP:127.0.0.2" }, false, "altnames"],
    [
      "has the host only as its common name",
      { subject: "/CN=localhost", names: "URI:urn:a" },
      false,
      "altnames",
    ],
    ["has expired", { names: "IP:127.0.0.1", days: -1 }, false, "has expired"],
    ["is from another authority", { names: "IP:127.0.0.1" }, true, "local issuer"],
  ])("is refused with a certificate that %s", async (_what, certified, isForeign, error) => {
    const authority = new Authority(dir, "authority");
    const issuer = isForeign ? new Authority(dir, "foreign") : authority;
    const tls = { ...issuer.tls("peer", certified), ca_file: authority.certificate };
    const log = await dial(authority.tls("own"), tls);
    for (const dialed of ["to gateway", "to route", "as leafnode.*\\): TLS", "as leafnode.*\\): dial"]) {
      const line = new RegExp(`connect ${dialed}.*${error}`);
      await eventually(() => expect(log()).toMatch(line));
    }
    expect(CONNECTED.filter((line) => log().includes(line))).toEqual([]);
  });
});
