// A stranger's TLS handshakes must not hold up a server, and the limits on them must not keep out honest
// peers. `bun run bench logins` measures the waits.

import { expect, setDefaultTimeout } from "bun:test";
import { Authority, makeChain, whyNoCertificates } from "../../lab/certificates.ts";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { freePorts, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { edgeStorm } from "../../lab/raw/edge-storm.ts";
import { strangers } from "../../lab/raw/strangers.ts";
import { regionAt } from "../../lab/scenarios/pair/pair.ts";
import { testUnless } from "../../lab/skip.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import { SMALLEST, securedDescriptionOf } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

const why = whyNoCertificates();

describeWith("TLS handshakes", ["isthmus", "2.15"], () => {
  testUnless(why, "strangers with long chains cause no failover of sidecars, and no loss", async () => {
    const layout = { ...SMALLEST, west: ["west/1"] };
    await using world = await World.start((dir) => securedDescriptionOf(layout, new Authority(dir, "ours")));
    const chainOf = makeChain(world.dir, 99, "P-521");
    const clients = await world.clients(["EAST", "WEST"], { account: "APP" });
    await allReach(...clients);
    const before = await eventually(async () => {
      const [one, other] = await Promise.all(
        ["east/1", "east/2"].map((name) => regionAt(world.member(name))),
      );
      expect(one!.active).toStartWith("east/");
      expect(other!.active).toBe(one!.active);
      return one!.active;
    });
    const active = world.member(before);
    const { since } = await regionAt(active);

    const flow = await Flow.established(clients[0]!, clients[1]!);
    // The shorter chain is just within the limit on bytes, so only the limit on time protects the server.
    await Promise.all([99, 30].map((length) => strangers(active.ports.gateway, chainOf(length), 20, 3)));
    await flow.flows(10);
    expect(await flow.stop()).toMatchObject({ lost: 0, duplicated: 0 });
    await eventually(async () => {
      expect(await regionAt(active)).toMatchObject({ active: before, since });
      expect(active.log).toMatch(/127\.0\.0\.1 - TLS gateway handshake error: .* exceeds 16384 bytes/);
      expect(active.log).toContain("unable to get local issuer certificate");
    });
  });

  testUnless(why, "a chain of five certificates with RSA keys of 4,096 bits works at both ends", async () => {
    await using files = new World();
    const tls = { ...makeChain(files.dir, 6, "rsa:4096")(5), timeout: 5 };
    await using world = await meshRegions(
      { name: "BOX", kind: "isthmus", gateway: { tls } },
      { name: "WEST", kind: "2.15", gateway: { tls } },
    );
    await allReach(...(await world.clients()));
  });

  testUnless(why, "1,000 edge servers that connect at once all log in", async () => {
    await using world = new World();
    const [authority, ports] = [new Authority(world.dir, "ours"), freePorts()];
    const tls = { ...authority.tls("box", { key: "rsa:2048" }), verify: true, handshake_first: true };
    const leafnodes = { listen: loopback(ports.leaf), tls, compression: "off" };
    const box = await world.run("BOX", "isthmus", { leafnodes }, ports);
    using _ = await edgeStorm(ports.leaf, authority.tls("edge"), 1_000);
    await eventually(async () => expect(await leafs(box)).toHaveLength(1_000));
  });
});
