// Gives the same configurations, certificates and peers to a nats-server and to a tunnel beside one. The
// tunnel must decide on each peer as the nats-server does, or refuse the configuration and say why.

import { expect, setDefaultTimeout, test } from "bun:test";
import { existsSync, mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Authority } from "../../lab/certificates.ts";
import { commandFor, type JsonObject, type Member } from "../../lab/member.ts";
import { freePorts, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import { HOP_PORT, HostTunnel } from "../../lab/topology/host-tunnel.ts";
import { useWorld } from "../../lab/topology/sides.ts";
import { eventually } from "../../lab/wait.ts";
import { commandLine } from "../../support/command-line.ts";
import { DECISIONS } from "./admission/decisions.ts";
import { logIn, PlayedRegion } from "./admission/peers.ts";
import { REFUSALS } from "./admission/refusals.ts";
import { whyNoTunnels } from "./checks.ts";

setDefaultTimeout(120_000);
guardProcesses();

const gatewayText = (listen: string, keys: JsonObject): string =>
  `gateway: ${JSON.stringify({ name: "east", listen, ...keys })}\n`;

describeUnless(whyNoTunnels() ?? whyNoLinux(), "a tunnel beside a nats-server", () => {
  const world = useWorld("each");

  test.each(Object.entries(DECISIONS))("decides as that server does: %s", async (_, make) => {
    const row = make(new Authority(world.dir, "gateways"), world.dir);
    const { peers, entry, host = "127.0.0.1", more = "", environment = [], stricter = [] } = row;
    const regions = entry ? Object.entries(peers).map(([name, peer]) => new PlayedRegion(name, peer)) : [];
    const gateways = regions.map(({ name, port }) => ({ name, ...entry!(loopback(port)) }));
    const ports = freePorts();
    // On a busy machine, a handshake that times out would look like a refusal.
    const tls = row.gateway["tls"] ? { tls: { ...(row.gateway["tls"] as JsonObject), timeout: 60 } } : {};
    const block = gatewayText(`${host}:${ports.gateway}`, { gateways, ...row.gateway, ...tls });
    const server = world.add("east-1", "2.15", `listen: "${loopback(ports.client)}"\n${block}${more}`, ports);
    server.command = ["env", ...environment, ...commandFor("2.15")];

    async function decisionsOf(decider: Member, started: Promise<unknown>) {
      const isTrusted = await Promise.all(regions.map((region) => region.isTrustedBy(decider, started)));
      await started;
      const admitted: string[] = [];
      for (const [name, peer] of Object.entries(peers))
        if ((await logIn(ports.gateway, peer)).isAdmitted) admitted.push(name);
      return { admitted, dialed: regions.filter((_, at) => isTrusted[at]).map(({ name }) => name) };
    }

    const plain = await decisionsOf(server, server.start());
    expect<object>(plain).toEqual({
      admitted: row.admitted,
      dialed: entry ? (row.dialed ?? row.admitted) : [],
    });

    // The server must not reach the played regions while they wait for the tunnel.
    await server.stop();
    const beside = new HostTunnel(world, server);
    const serving = beside.enable().then(() => beside.untilServing());
    const allowed = (names: string[]) => names.filter((name) => !stricter.includes(name));
    const tunneled = await decisionsOf(beside.tunnel, serving);
    expect(tunneled, `${beside.tunnel.log}${server.log}`).toEqual({
      admitted: allowed(plain.admitted),
      dialed: allowed(plain.dialed),
    });
    // These were the tunnel's decisions only if the server listens on the loopback hop.
    await eventually(() =>
      expect(server.log).toMatch(new RegExp(`Listening for gateways connections on \\S+:${HOP_PORT}`)),
    );
  });

  const refusals = Object.entries(REFUSALS).flatMap(([item, rows]) =>
    rows.map((row) => [item, ...row] as const),
  );

  test.each(refusals)("refuses before it writes: %s (%s)", async (_, error, make) => {
    const dir = mkdtempSync(join(world.dir, "refusal-"));
    const {
      gateway = {},
      more = "",
      yaml = "{}",
      isInvalid = false,
    } = make(new Authority(dir, "gateways"), dir);
    const inDir = (name: string): string => join(dir, name);
    const [conf, additions, written] = [inDir("nats.conf"), inDir("tunnel.yaml"), inDir("written.conf")];
    writeFileSync(conf, `${gateway === null ? "" : gatewayText(loopback(7222), gateway)}${more}`, "latin1");
    writeFileSync(additions, yaml);
    const byServer = Bun.spawnSync([...commandFor("2.15"), "-t", "-c", conf]);
    expect(byServer.success, `${byServer.stderr}`).toBe(!isInvalid);

    const files = ["--nats-conf", conf, "--write", written, "-c", additions, `--loopback-port=${HOP_PORT}`];
    const { exitCode, stderr } = await commandLine(["tunnel", "run", "-t", ...files]);
    expect([exitCode, stderr, existsSync(written)]).toEqual([1, expect.stringContaining(error), false]);
  });
});
