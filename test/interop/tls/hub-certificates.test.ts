// A reload closes the connection to a hub whose certificate the new settings would refuse.

import { afterAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { HAS_STAND_IN, type JsonObject, Member, whyAbsent } from "../../lab/member.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const why = whyNoCertificates() ?? whyAbsent("2.15");

describe.skipIf(HAS_STAND_IN || why !== undefined)("a connection to a hub", () => {
  const dir = mkdtempSync(join(tmpdir(), "isthmus-hub-"));
  const members: Member[] = [];
  afterAll(async () => {
    await Promise.all(members.map((member) => member.stop()));
    rmSync(dir, { recursive: true, force: true });
  });

  test("is closed when the hub's certificate is no longer pinned", async () => {
    const tls = new Authority(dir, "hubs").tls("hub");
    const portsOf = () => ({
      client: freePort(),
      monitor: freePort(),
      gateway: freePort(),
      leaf: freePort(),
    });
    const [hubAt, at] = [portsOf(), portsOf()];
    const leafnodes = { listen: `127.0.0.1:${hubAt.leaf}`, tls };
    const hub = new Member("HUB", "2.15", hubAt, { listen: `127.0.0.1:${hubAt.client}`, leafnodes }, dir);
    const remote = (more: JsonObject): JsonObject => ({
      remotes: [{ url: `tls://127.0.0.1:${hubAt.leaf}`, tls: { ca_file: tls["ca_file"]!, ...more } }],
    });
    const config = { listen: `127.0.0.1:${at.client}`, leafnodes: remote({}) };
    const isthmus = new Member("SPOKE", "isthmus", at, config, dir);
    members.push(hub, isthmus);
    await hub.start();
    await isthmus.start();
    await until("it is connected", () => isthmus.log.includes("Leafnode connection created"));
    await isthmus.reload((before) => ({ ...before, leafnodes: remote({}), debug: true }));
    expect(isthmus.log).not.toContain("connection closed");
    const pinned = remote({ pinned_certs: ["a".repeat(64)] });
    await isthmus.reload((before) => ({ ...before, leafnodes: pinned }));
    await until("it is closed", () => /Closed after the reload: .*pinned/.test(isthmus.log));
  });
});
