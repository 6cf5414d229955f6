// A reload closes the connection to a hub whose certificate the new settings would refuse.

import { expect, setDefaultTimeout, test } from "bun:test";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { type JsonObject, whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { useWorld } from "../../lab/topology/sides.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const why = whyNoCertificates() ?? whyAbsent("2.15");

describeUnless(whyNoIsthmus() ?? why, "a connection to a hub", () => {
  const world = useWorld("each");

  test("is closed when the hub's certificate is no longer pinned", async () => {
    const tls = new Authority(world.dir, "hubs").tls("hub");
    const listen = loopback();
    await world.run("HUB", "2.15", { leafnodes: { listen, tls } });
    const remote = (more: JsonObject): JsonObject => ({
      remotes: [{ url: `tls://${listen}`, tls: { ca_file: tls["ca_file"]!, ...more } }],
    });
    const isthmus = await world.run("SPOKE", "isthmus", { leafnodes: remote({}) });
    await eventually(() => expect(isthmus.log).toContain("Leafnode connection created"));
    await isthmus.reload((before) => ({ ...before, leafnodes: remote({}), debug: true }));
    expect(isthmus.log).not.toContain("connection closed");
    const pinned = remote({ pinned_certs: ["a".repeat(64)] });
    await isthmus.reload((before) => ({ ...before, leafnodes: pinned }));
    await eventually(() => expect(isthmus.log).toMatch(/Closed after the reload: .*pinned/));
  });
});
