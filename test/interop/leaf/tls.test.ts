// Leaf node connections with TLS: after INFO or before it, with a certificate of the hub only or of both
// ends.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import type { JsonObject } from "../../lab/member.ts";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import type { LeafLink } from "../../lab/topology/description.ts";
import { acrossLeafs, type LeafPair, mixed, newest, startPair } from "../../lab/topology/leaf-sides.ts";
import { World } from "../../lab/topology/world.ts";
import { bodiesOf, carriesBothWays } from "../../lab/traffic/bodies.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const BODIES = bodiesOf(300);
const noCertificates = whyNoCertificates();

describeUnless(noCertificates, "leaf nodes with TLS", () => {
  let dir: string;
  let ours: Authority;
  let theirs: Authority;
  let certificate: { hub: JsonObject; spoke: JsonObject; foreign: JsonObject };
  let trust: JsonObject;
  let world: World | undefined;
  beforeAll(() => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-leaf-tls-"));
    ours = new Authority(dir, "ours");
    theirs = new Authority(dir, "theirs");
    certificate = { hub: ours.tls("hub"), spoke: ours.tls("spoke"), foreign: theirs.tls("foreign") };
    trust = { ca_file: ours.certificate };
  });
  afterEach(async () => {
    await world?.close();
    world = undefined;
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  /** A link that must work, with these tls blocks for the hub and the remote. */
  const linked = async (
    pair: LeafPair,
    hub: JsonObject,
    remote: JsonObject,
    link: Partial<LeafLink> = {},
  ) => {
    world = await startPair(pair, {
      hub: { tapped: true, leafnodes: { tls: hub, ...(pair.hub === "2.9" ? {} : { compression: "off" }) } },
      link: { remote: { tls: remote }, ...link },
    });
    await carriesBothWays(await world.client("HUB"), await world.client("SPOKE"), BODIES);
    expect(readable(world).filter((verb) => verb !== "INFO")).toEqual([]);
    return world;
  };

  /** A link that must not connect, however often it is tried. */
  const refused = async (pair: LeafPair, hub: JsonObject, ...remotes: readonly JsonObject[]) => {
    const spokes = remotes.map((tls, i) => ({ name: `SPOKE${i}`, tls }));
    world = await World.start({
      clusters: [
        { name: "HUB", kind: pair.hub, tapped: true, leafnodes: { tls: hub } },
        ...spokes.map(({ name }) => ({ name, kind: pair.spoke })),
      ],
      links: spokes.map(({ name, tls }) => ({ from: name, to: "HUB", remote: { tls } })),
    });
    const vain = () => world!.tap("HUB").connections.filter(({ closed }) => closed).length;
    await until("each is turned away twice", () => vain() >= 2 * remotes.length);
    for (const member of world.members()) {
      expect(await leafs(member)).toEqual([]);
      expect(member.running).toBe(true);
    }
  };

  acrossLeafs((pair) => {
    test("TLS with the hub's certificate only starts after INFO", async () => {
      await linked(pair, certificate.hub, trust);
      expect(readable(world!)).toEqual(["INFO"]);
    });

    test("the hub requires a certificate, and accepts that of the spoke", async () => {
      await linked(pair, { ...certificate.hub, verify: true }, certificate.spoke, { scheme: "tls" });
    });
  }, mixed);

  acrossLeafs(
    (pair) => {
      test("a leaf node without a certificate or with one of another CA is rejected", async () => {
        const strange = { ...certificate.foreign, ca_file: ours.certificate };
        await refused(pair, { ...certificate.hub, verify: true }, trust, strange);
      });

      test("verify_and_map selects user and account by the certificate", async () => {
        const users = [{ user: "localhost", account: "RED" }];
        world = await startPair(pair, {
          hub: {
            accounts: ["RED"],
            leafnodes: { tls: { ...certificate.hub, verify_and_map: true }, authorization: { users } },
          },
          link: { remote: { tls: certificate.spoke } },
        });
        expect((await leafs(world.member("HUB"))).map(({ account }) => account)).toEqual(["RED"]);
        await allReach(await world.client("HUB", { account: "RED" }), await world.client("SPOKE"));
      });

      test("verify_and_map compares a subject in Go's order only", async () => {
        const users = [
          { user: "O=Acme,CN=spoke", account: "BLUE" },
          { user: "CN=spoke,O=Acme", account: "RED" },
        ];
        const tls = ours.tls("ordered", { subject: "/CN=spoke/O=Acme" });
        world = await startPair(pair, {
          hub: {
            accounts: ["RED", "BLUE"],
            leafnodes: { tls: { ...certificate.hub, verify_and_map: true }, authorization: { users } },
          },
          link: { remote: { tls } },
        });
        expect((await leafs(world.member("HUB"))).map(({ account }) => account)).toEqual(["RED"]);
      });
    },
    (pair) => newest(pair) && mixed(pair),
  );

  acrossLeafs(
    (pair) => {
      test("handshake_first: INFO is encrypted", async () => {
        const first = { handshake_first: true };
        await linked(pair, { ...certificate.hub, ...first }, { ...trust, ...first });
        expect(readable(world!)).toEqual([]);
      });
    },
    // 2.9 doesn't support handshake_first.
    ({ hub, spoke }) => hub !== "2.9" && spoke !== "2.9",
  );

  acrossLeafs(
    (pair) => {
      test("handshake_first auto accepts leaf nodes that start TLS before or after INFO", async () => {
        // "auto" waits 50 ms for TLS: too short on a loaded machine, where the spoke would get INFO first.
        const hub = { ...certificate.hub, handshake_first: "10s" };
        await linked(pair, hub, { ...trust, handshake_first: true });
        expect(readable(world!)).toEqual([]);
        await world?.close();
        await linked(pair, { ...hub, handshake_first: "auto" }, trust);
        expect(readable(world!)).toEqual(["INFO"]);
      });
    },
    // Only newer nats-servers support this for leaf nodes, and 2.9 can't start with TLS.
    ({ hub, spoke }) => (hub === "isthmus" || hub === "2.15") && spoke !== "2.9",
  );
});

/** The verbs of this protocol that are readable on the wire, each once: a link may need a second attempt. */
function readable(linked: World): string[] {
  const verbs = new Set(["INFO", "CONNECT", "PING", "PONG", "LS+", "LS-", "LMSG", "HMSG", "-ERR"]);
  const tap = linked.tap("HUB");
  const read = [...tap.frames("forth"), ...tap.frames("back")].filter(
    ({ verb, line }) => verbs.has(verb) && !line.includes("\u0000"),
  );
  return [...new Set(read.map(({ verb }) => verb))];
}
