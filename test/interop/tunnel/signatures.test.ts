// The signatures in a peer's certificates: a tunnel accepts what a nats-server accepts, as acceptor and as
// dialer.

import { expect, setDefaultTimeout, test } from "bun:test";
import { appendFileSync, readFileSync } from "node:fs";
import { createServer } from "node:tls";
import { Authority } from "../../lab/certificates.ts";
import type { JsonObject } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { infoLine } from "../../lab/raw/raw-gateway.ts";
import { acceptsTls } from "../../lab/raw/tls-caller.ts";
import { describeUnless } from "../../lab/skip.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { until } from "../../lab/wait.ts";
import { whyNoTunnels, withGateway } from "./checks.ts";

setDefaultTimeout(60_000);
guardProcesses();

const read = (block: JsonObject, key: string): Buffer => readFileSync(block[key] as string);

/** A valid certificate, followed by an authority that is signed with SHA-1 and that it does not need. */
function withNeedless(root: Authority): JsonObject {
  const block = root.tls("west");
  appendFileSync(block["cert_file"] as string, read(root.chained("other", "sha1"), "cert_file"));
  return block;
}

/** The root itself is signed with SHA-1, which does not count. */
const CASES: readonly [string, (root: Authority) => JsonObject, boolean][] = [
  ["SHA-256", (root) => root.tls("west"), true],
  ["SHA-512, with the root in the chain", (root) => root.chained("west", "sha512", root.certificate), true],
  ["SHA-1 in a certificate that is not needed", withNeedless, true],
  ["SHA-1", (root) => root.tls("west", { digest: "sha1" }), false],
  ["SHA-224", (root) => root.tls("west", { digest: "sha224" }), false],
  ["SHA-1 in the intermediate certificate", (root) => root.chained("west", "sha1"), false],
  ["the same behind the root", (root) => root.chained("west", "sha1", root.certificate), false],
];

/** Plays west with this certificate. Returns whether east accepts it as dialer and as acceptor. */
async function verdicts(tunnels: number, certify: (root: Authority) => JsonObject): Promise<boolean[]> {
  const east = (region: string): number => (region === "east" ? tunnels : 0);
  await using cluster = new SuperCluster({ tunnels: east });
  const root = new Authority(cluster.world.dir, "root", undefined, "sha1");
  const [tls, certificate] = [root.tls("east"), certify(root)];
  const members = [...cluster.servers("east"), ...cluster.tunnels("east")];
  const outer = members.at(-1)!;
  let isDialed = false;
  const west = createServer({ cert: read(certificate, "cert_file"), key: read(certificate, "key_file") });
  west.on("secureConnection", (socket) => {
    socket.on("error", () => {}).write(infoLine({ gateway: "west" }));
    socket.on("data", () => {
      isDialed = true;
    });
  });
  west.listen(cluster.servers("west")[0]!.ports.gateway, "127.0.0.1");
  try {
    for (const member of members) await member.edit(withGateway({ tls }));
    await cluster.world.startAll(members);
    await until("east decides", () => isDialed || /insecure|cannot verify signature/.test(outer.log), 15_000);
    const call = { port: outer.ports.gateway, afterInfo: false, request: "", response: /"gateway":"east"/ };
    return [isDialed, await acceptsTls({ ...call, certificate })];
  } finally {
    west.close();
  }
}

describeUnless(whyNoTunnels(), "signatures", () => {
  test.each(CASES)("a tunnel decides as a nats-server does: %s", async (_, certify, isAccepted) => {
    const expected = [isAccepted, isAccepted];
    const found = { plain: await verdicts(0, certify), tunnel: await verdicts(1, certify) };
    expect(found).toEqual({ plain: expected, tunnel: expected });
  });
});
