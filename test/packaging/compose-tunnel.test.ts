// The commands of packaging/compose-tunnel.yaml, in its order and with a folder for each of its volumes, run
// a nats-server behind a tunnel. No container engine takes part.

import { afterAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@nats-io/transport-node";
import { parse } from "yaml";
import { PRODUCT_VERSION } from "../../src/lib/version.ts";
import type { Superclusterz } from "../../src/monitoring/api/shapes/superclusterz.ts";
import { ROOT } from "../architecture/sources.ts";
import { isthmus } from "../lab/admin.ts";
import { ISTHMUS_COMMAND, startWithFile } from "../lab/member.ts";
import { freePort, loopback } from "../lab/ports.ts";
import { guardProcesses, ServerProcess } from "../lab/process.ts";
import { testUnless } from "../lab/skip.ts";
import { findNatsServer, whyMissing } from "../lab/tools/nats-server.ts";
import { allReach } from "../lab/traffic/messages.ts";
import { eventually } from "../lab/wait.ts";

setDefaultTimeout(90_000);

interface Service {
  readonly command: readonly string[];
  readonly working_dir: string;
  readonly volumes: readonly string[];
  readonly healthcheck: { readonly test: readonly string[] };
}

const text = readFileSync(join(ROOT, "packaging/compose-tunnel.yaml"), "utf8");
const { tunnel, nats }: Record<"tunnel" | "nats", Service> = parse(text, { merge: true }).services;
const dir = mkdtempSync(join(tmpdir(), "isthmus-compose-"));
const started: ServerProcess[] = [];
afterAll(async () => {
  await Promise.all(started.map((each) => each.stop()));
  rmSync(dir, { recursive: true });
});
guardProcesses();

/** A path in a container becomes one below `dir`. Throws unless the service mounts it. */
function here({ volumes }: Service, word: string): string {
  if (!word.startsWith("/")) return word;
  const targets = volumes.map((each) => each.split(":")[1]!);
  const target = targets.find((each) => `${word}/`.startsWith(`${each}/`));
  if (target === undefined) throw new Error(`${word} is in no volume`);
  mkdirSync(join(dir, target), { recursive: true });
  return join(dir, word);
}

async function start(name: string, service: Service, program: readonly string[], ...more: string[]) {
  const command = [...program, ...service.command.map((word) => here(service, word)), ...more];
  const cwd = here(service, service.working_dir);
  started.push(await ServerProcess.start({ name, command, cwd, ready: /Server is ready/ }));
  return started.at(-1)!;
}

test("it runs the image of this version, and the nats-server can read the tunnel's volumes except for its state", () => {
  expect(new Set(text.match(/(?<=isthmus[:-])\d[\d.]+/g))).toEqual(new Set([PRODUCT_VERSION]));
  const shared = tunnel.volumes.filter((each) => !each.endsWith(":/var/lib/isthmus"));
  expect(nats.volumes).toEqual(shared.map((each) => each.replace(/(:ro)?$/, ":ro")));
});

testUnless(
  whyMissing("2.15"),
  "messages cross its tunnel, also after a restart of the tunnel alone",
  async () => {
    const regions = ["east", "west"].map((name) => ({
      name,
      url: `nats://${loopback()}`,
      listen: loopback(),
    }));
    const gateways = regions.map(({ name, url }) => ({ name, url }));
    const files = [here(nats, "/etc/nats/nats.conf"), join(dir, "west.conf")];
    for (const [at, { name, url, listen }] of regions.entries()) {
      const gateway = { name, listen: new URL(url).host, gateways };
      writeFileSync(files[at]!, JSON.stringify({ listen, gateway }, null, 1));
    }
    const natsServer = [findNatsServer("2.15")!.path];
    started.push(await startWithFile(natsServer, files[1]!));
    // This network is not the container's own, and its commands would not find the socket.
    const port = ["--loopback-port", `${freePort()}`];
    const admin = ["--admin", here(tunnel, "/run/isthmus/admin.sock")];
    const first = await start("tunnel", tunnel, ISTHMUS_COMMAND, ...port);
    expect(await isthmus(...tunnel.healthcheck.test.slice(2), ...admin)).toMatchObject({ code: 0 });
    await start("nats", nats, natsServer);
    const clients = await Promise.all(regions.map(({ listen }) => connect({ servers: listen })));
    try {
      await allReach(...clients);
      await first.kill();
      await start("tunnel", tunnel, ISTHMUS_COMMAND, ...port);
      await allReach(...clients);
      await eventually(async () => {
        const { links }: Superclusterz = JSON.parse((await isthmus("status", "--json", ...admin)).out);
        expect(links[0]).toMatchObject({ to: "west", state: "in time" });
      });
    } finally {
      await Promise.all(clients.map((client) => client.close()));
    }
  },
);
