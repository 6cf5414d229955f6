// A host name with a final dot, as is common in Kubernetes, reaches a nats-server over TLS.

import { expect, setDefaultTimeout, test } from "bun:test";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { whyAbsent } from "../../lab/member.ts";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { routesLinked } from "../../lab/monitoring/routez.ts";
import { freePort, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { useWorld } from "../../lab/topology/sides.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

describeUnless(whyNoCertificates() ?? whyAbsent("2.15"), "a name with a final dot", () => {
  const world = useWorld("each");

  const certificate = () => new Authority(world.dir, "ca").tls("server", { names: "DNS:localhost" });

  test.each(["tls", "wss"])("reaches a hub at a %s URL", async (scheme) => {
    const [tls, leaf, webSocket] = [certificate(), freePort(), freePort()];
    const hub = await world.run("hub", "2.15", {
      leafnodes: { listen: loopback(leaf), tls, no_advertise: true },
      websocket: { listen: loopback(webSocket), tls },
    });
    const url = `${scheme}://localhost.:${scheme === "tls" ? leaf : webSocket}`;
    await world.run("spoke", "isthmus", { leafnodes: { remotes: [{ url, tls }] } });
    await eventually(async () => expect(await leafs(hub)).toHaveLength(1));
  });

  test("reaches a route", async () => {
    const [tls, port] = [certificate(), freePort()];
    await world.run("nats", "2.15", { cluster: { name: "east", listen: loopback(port), tls } });
    const routes = [`nats://localhost.:${port}`];
    await world.run("box", "isthmus", { cluster: { name: "east", listen: loopback(), tls, routes } });
    await routesLinked(world.members());
  });

  test("reaches a gateway", async () => {
    const [tls, port] = [certificate(), freePort()];
    await world.run("west", "2.15", { gateway: { name: "west", listen: loopback(port), tls } });
    const gateways = [{ name: "west", url: `nats://localhost.:${port}` }];
    await world.run("east", "isthmus", { gateway: { name: "east", listen: loopback(), tls, gateways } });
    await world.gatewayLinked("east", "west");
  });
});
