// A server that Isthmus refuses tries again once a second, and is back when the cause is repaired.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { keyDigestOf } from "../../../src/connection/tls/certificate.ts";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { type JsonObject, type Kind, type Member, whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { loopback as at } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { useWorld } from "../../lab/topology/sides.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const why = whyNoIsthmus() ?? whyNoCertificates() ?? whyAbsent("2.15");
const world = useWorld("all");
const { dir } = world;

/** The next attempt comes within a second, or two for a leaf node. The rest is for a busy machine. */
const BACK_MILLIS = 10_000;

const count = ({ log }: Member, line: RegExp): number => log.split(line).length - 1;

let serial = 0;
const start = (kind: Kind, config: JsonObject) => world.run(`S${serial++}`, kind, config);

const page = async ({ monitorUrl }: Member, path: string) => (await fetch(`${monitorUrl}/${path}`)).text();

interface Way {
  listens(listen: string, tls: JsonObject): JsonObject;
  dials(address: string, tls: JsonObject): JsonObject;
  /** The page of monitoring that lists the connection. */
  readonly path: string;
}

const WAYS = {
  "leaf node": {
    listens: (listen, tls) => ({ leafnodes: { listen, tls } }),
    dials: (address, tls) => ({ leafnodes: { remotes: [{ url: `tls://${address}`, tls }] } }),
    path: "leafz",
  },
  "leaf node over WebSocket": {
    listens: (listen, tls) => ({ leafnodes: { listen: at() }, websocket: { listen, tls } }),
    dials: (address, tls) => ({ leafnodes: { remotes: [{ url: `wss://${address}`, tls }] } }),
    path: "leafz",
  },
  gateway: {
    listens: (listen, tls) => ({ gateway: { name: "HUB", listen, tls } }),
    dials: (address, tls) => ({
      gateway: {
        name: `R${serial}`,
        listen: at(),
        gateways: [{ name: "HUB", url: `tls://${address}`, tls }],
      },
    }),
    path: "gatewayz",
  },
  route: {
    listens: (listen, tls) => ({ cluster: { name: "C", listen, tls } }),
    dials: (address, tls) => ({
      cluster: { name: "C", listen: at(), routes: [`nats-route://${address}`], tls },
    }),
    path: "routez",
  },
} satisfies Record<string, Way>;

const ATTEMPT = /(?:Leafnode|Gateway|Router) connection closed/;

describeUnless(why, "a refused server", () => {
  afterAll(() => Promise.all(world.members().map((member) => member.kill())));

  let good: JsonObject;
  let strict: JsonObject;
  let bad: Record<"foreign" | "none" | "expired" | "unpinned", JsonObject>;
  beforeAll(() => {
    const authority = new Authority(dir, "ours");
    const ca_file = authority.certificate;
    good = authority.tls("good");
    const pin = keyDigestOf(new X509Certificate(readFileSync(good["cert_file"] as string)));
    strict = { ...good, verify: true, pinned_certs: [pin] };
    bad = {
      // With the same name, because Go only sends a certificate of an authority that the server names.
      foreign: { ...new Authority(mkdtempSync(join(dir, "other-")), "ours").tls("foreign"), ca_file },
      none: { ca_file, timeout: good["timeout"]! },
      expired: authority.tls("expired", { days: -1 }),
      unpinned: authority.tls("unpinned"),
    };
  });

  test.concurrent.each(Object.entries(WAYS))(
    "nats-server as %s keeps dialing with a foreign, missing, expired or unpinned certificate",
    async (name, { listens, dials, path }) => {
      const address = at();
      const hub = await start("isthmus", listens(address, strict));
      const edges = await Promise.all(Object.values(bad).map((tls) => start("2.15", dials(address, tls))));
      // A route has a second connection, for the system account.
      const least = name === "route" ? 10 : 5;
      await until(
        "each has tried five times",
        () => edges.every((edge) => count(edge, ATTEMPT) >= least),
        20_000,
      );
      const listed = async (): Promise<number> => {
        const text = await page(hub, path);
        return edges.filter((edge) => new RegExp(`"[SR]${edge.name.slice(1)}"`).test(text)).length;
      };
      expect(await listed()).toBe(0);
      // Edges cannot be reached, so the hub is repaired. Gateways and routes always need a valid certificate.
      if (path === "leafz") await hub.reload((old) => JSON.parse(swap(old, strict, good)));
      else {
        const certificates = Object.values(bad);
        await Promise.all(
          edges.map((edge, i) => edge.reload((old) => JSON.parse(swap(old, certificates[i]!, good)))),
        );
      }
      await eventually(async () => expect(await listed()).toBe(edges.length), BACK_MILLIS);
    },
  );

  test.concurrent("Isthmus logs why its certificate is refused, as leaf node, gateway and route", async () => {
    const ways = [WAYS["leaf node"], WAYS.gateway, WAYS.route].map((way) => ({ ...way, address: at() }));
    const [leaf, gateway, route] = ways.map(({ listens, address }) => listens(address, strict));
    await Promise.all([start("isthmus", { ...leaf, ...gateway }), start("isthmus", route!)]);
    const edges = await Promise.all(
      ways.map(({ dials, address }) => start("isthmus", dials(address, bad.unpinned))),
    );
    for (const edge of edges)
      await eventually(() => expect(edge.log).toMatch(/refused.*not in pinned_certs/), 10_000);
    await eventually(async () => expect(await page(edges[0]!, "leafz")).toContain("TLS Handshake Failure"));
  });

  test.concurrent("Isthmus logs the loop for which its hub refuses it", async () => {
    const [listen, gateway] = [at(), at()];
    const hub = await start("isthmus", { leafnodes: { listen }, gateway: { name: "HUB", listen: gateway } });
    const gateways = [{ name: "HUB", url: `nats://${gateway}` }];
    await start("2.15", { gateway: { name: "EDGE", listen: at(), gateways } });
    await eventually(() => expect(hub.log).toMatch(/Outbound gateway connection.*registered/), 10_000);
    const edge = await start("isthmus", {
      cluster: { name: "EDGE" },
      leafnodes: { remotes: [{ url: `nats://${listen}` }] },
    });
    await eventually(() => expect(edge.log).toMatch(/connection closed/), 10_000);
    expect(edge.log.match(/(?<=connection closed: )\w+ \w+/)?.[0]).toBe("Loop Detected");
  });

  test.concurrent("nats-servers over the limits of connections and handshakes connect one after the other", async () => {
    const { listens, dials } = WAYS["leaf node"];
    const address = at();
    const edges = await Promise.all([1, 2, 3, 4].map(() => start("2.15", dials(address, good))));
    const { leafnodes } = listens(address, { ...good, connection_rate_limit: 1 });
    const hub = await start("isthmus", { leafnodes: { ...leafnodes, connection_rate: 2 } });
    await eventually(() => expect(count(hub, /Leafnode connection accepted/)).toBe(edges.length));
    await eventually(() => expect(hub.log).toMatch(/Rejected \d+ .*connections/));
  });

  test.concurrent.each([
    ["a wrong route password", "wrong", "other"],
    ["the same server_name", "right", "twin"],
  ])("nats-server with %s tries once a second", async (_, password, server_name) => {
    const listen = at();
    const own = (word: string) => ({ name: "C", listen, authorization: { user: "u", password: word } });
    const isthmus = await start("isthmus", { server_name, cluster: own(password) });
    const began = performance.now();
    const cluster = { name: "C", listen: at(), routes: [`nats-route://u:right@${listen}`] };
    const real = await start("2.15", { server_name: "twin", cluster });
    await eventually(() => expect(count(real, ATTEMPT)).toBeGreaterThanOrEqual(6));
    const [attempts, seconds] = [count(real, ATTEMPT), Math.ceil((performance.now() - began) / 1_000)];
    await isthmus.kill();
    // One connection of the pool, and one for the system account.
    expect(attempts).toBeLessThanOrEqual(2 * seconds);
    await isthmus.reconfigured((old) => ({ ...old, server_name: "other", cluster: own("right") }));
    await eventually(async () => expect(await page(isthmus, "routez")).toContain('"twin"'), BACK_MILLIS);
  });
});

function swap(config: JsonObject, part: JsonObject, by: JsonObject): string {
  return JSON.stringify(config).replace(JSON.stringify(part), JSON.stringify(by));
}
