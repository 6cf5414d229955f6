// Certificates as identity on gateways: verify_and_map, verify_cert_and_check_known_urls and pinned_certs of
// Isthmus, tested with an unmodified nats-server that dials it.

import { afterAll, afterEach, beforeAll, expect, test } from "bun:test";
import { createHash, X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import type { JsonObject } from "../../lab/member.ts";
import { inbound } from "../../lab/monitoring/gatewayz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { startRegions } from "../../lab/topology/clusters.ts";
import type { World } from "../../lab/topology/world.ts";
import { eventually, until } from "../../lab/wait.ts";

const why = whyNoCertificates();
const TEST_MILLIS = 40_000;
guardProcesses();

describeUnless(why, "certificates as identity", () => {
  let dir: string;
  let authority: Authority;
  let world: World | undefined;
  beforeAll(() => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-certificates-"));
    authority = new Authority(dir, "authority");
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));
  afterEach(async () => {
    await world?.close();
    world = undefined;
  }, TEST_MILLIS);

  async function start(isthmus: JsonObject, more: JsonObject = {}): Promise<World> {
    world = await startRegions(
      {
        name: "ISTHMUS",
        kind: "isthmus",
        gateway: { tls: { ...authority.tls("isthmus"), ...isthmus }, ...more },
        tapped: true,
      },
      { name: "PEER", kind: "2.15", gateway: { tls: authority.tls("peer") }, tapped: true },
    );
    return world;
  }

  async function refused(regions: World): Promise<void> {
    const vain = () => regions.tap("ISTHMUS").connections.filter(({ closed }) => closed).length;
    await until("the peer was turned away twice", () => vain() >= 2, 15_000);
    expect(await inbound(regions.member("ISTHMUS"), "PEER")).toEqual([]);
  }

  const accepted = (regions: World) =>
    eventually(async () => expect(await inbound(regions.member("ISTHMUS"), "PEER")).not.toBeEmpty(), 15_000);

  for (const user of ["localhost", "CN=peer"]) {
    test(
      `verify_and_map lets in a certificate that names ${user}`,
      async () => {
        await accepted(await start({ verify_and_map: true }, { authorization: { user } }));
      },
      TEST_MILLIS,
    );
  }

  test(
    "verify_and_map rejects a certificate with the name of another user",
    async () => {
      await refused(await start({ verify_and_map: true }, { authorization: { user: "elsewhere" } }));
    },
    TEST_MILLIS,
  );

  test(
    "verify_cert_and_check_known_urls lets in a certificate with the IP address of a known URL",
    async () => {
      await accepted(await start({ verify_cert_and_check_known_urls: true }));
    },
    TEST_MILLIS,
  );

  const keyOf = (holder: string): string => {
    const tls = authority.tls(holder);
    const spki = new X509Certificate(readFileSync(String(tls["cert_file"]))).publicKey.export({
      type: "spki",
      format: "der",
    });
    return createHash("sha256").update(spki).digest("hex");
  };

  test(
    "a verified certificate that is not in pinned_certs is rejected",
    async () => {
      await refused(await start({ pinned_certs: [keyOf("another")] }));
    },
    TEST_MILLIS,
  );
});
