// Isthmus refuses a peer whose certificate lacks the key usage digitalSignature, unlike nats-server.

import { expect, setDefaultTimeout, test } from "bun:test";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { useWorld } from "../../lab/topology/sides.ts";
import { eventually, rejectionOf } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const why = whyNoIsthmus() ?? whyNoCertificates() ?? whyAbsent("2.15");

describeUnless(why, "an RSA certificate without digitalSignature", () => {
  const world = useWorld("each");
  const certificate = () =>
    new Authority(world.dir, "ca").tls("server", { usage: "keyUsage=keyEncipherment", key: "rsa:2048" });

  test("causes a warning at the start of a leaf node, and is named when its handshake fails", async () => {
    const [tls, listen] = [certificate(), loopback()];
    await world.run("hub", "2.15", { leafnodes: { listen, tls } });
    const spoke = await world.run("spoke", "isthmus", {
      leafnodes: { remotes: [{ url: `tls://${listen}`, tls }] },
    });
    await eventually(() => {
      expect(spoke.log).toMatch(
        /WRN.*TLS of leafnodes.remotes\[0\]: .* lacks the key usage digitalSignature/,
      );
      expect(spoke.log).toContain("handshake error: certificate lacks the key usage digitalSignature");
    });
  });

  test("is refused for routes at the start", async () => {
    const cluster = { name: "east", listen: loopback(), tls: certificate() };
    expect(await rejectionOf(world.run("box", "isthmus", { cluster }))).toMatch(
      /TLS of routes: .* lacks the key usage digitalSignature/,
    );
  });
});
