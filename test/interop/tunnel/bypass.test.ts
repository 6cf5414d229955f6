// A tunnel that cannot start, with plain processes in the order in which a pod or Compose starts them.

import { expect, setDefaultTimeout, test } from "bun:test";
import { readFileSync } from "node:fs";
import { commandFor, type JsonObject } from "../../lab/member.ts";
import { commandAt } from "../../lab/monitoring/commands.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { outbound } from "../../lab/monitoring/gatewayz.ts";
import { freePorts, loopback } from "../../lab/ports.ts";
import { guardProcesses, ServerProcess } from "../../lab/process.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import { HOP_PORT, HostTunnel } from "../../lab/topology/host-tunnel.ts";
import { useWorld } from "../../lab/topology/sides.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { rejectionOf, until } from "../../lab/wait.ts";
import { whyNoTunnels } from "./checks.ts";

setDefaultTimeout(120_000);
guardProcesses();

describeUnless(whyNoTunnels() ?? whyNoLinux(), "a tunnel that cannot start", () => {
  const world = useWorld("each");

  /** Starts west. Nothing of east runs yet. */
  async function eastHost(): Promise<HostTunnel> {
    const [ports, westPorts] = [freePorts(), freePorts()];
    const west = { name: "west", listen: loopback(westPorts.gateway) };
    await world.run("west", "2.15", { gateway: west }, westPorts);
    const gateways = [{ name: "west", url: `nats://${west.listen}` }];
    const gateway = { name: "east", listen: loopback(ports.gateway), gateways };
    const host = new HostTunnel(world, world.add("east", "2.15", { gateway }, ports));
    await Promise.all([host.server.write(), host.tunnel.write()]);
    return host;
  }

  /** The tunnel opens its monitoring port last, when it already has the gateway address. */
  const blockStart = ({ tunnel }: HostTunnel) =>
    Bun.listen({ hostname: "127.0.0.1", port: tunnel.ports.monitor, socket: { data() {} } });

  function startInBypass({ tunnel }: HostTunnel): Promise<ServerProcess> {
    const command = [...tunnel.command!, "-c", tunnel.file];
    return ServerProcess.start({ name: tunnel.name, command, cwd: world.dir, ready: /is in bypass/ });
  }

  const portToWest = async ({ server }: HostTunnel): Promise<number> =>
    (await until("east is connected", () => outbound(server, "west"), 30_000)).port;

  test("leaves its server with plain gateways until both have stopped", async () => {
    const host = await eastHost();
    const { server, tunnel, written } = host;
    const digest = async () => (await monitor<JsonObject>(server, "varz"))["config_digest"];
    await server.start();
    const plainDigest = await digest();
    await server.stop();

    using blocker = blockStart(host);
    let waiting = await startInBypass(host);
    try {
      expect(await commandAt(tunnel, "healthcheck", "--live")).toMatchObject({ code: 0 });
      server.startFile = written;
      await server.start();
      expect(await portToWest(host)).toBe(world.member("west").ports.gateway);
      await allReach(await world.client("east"), await world.client("west"));
      expect([await digest(), plainDigest]).toEqual([plainDigest, expect.stringMatching(/^sha256:/)]);
      const cause = expect.stringContaining(`:${tunnel.ports.monitor}: address already in use`);
      expect(await commandAt(tunnel, "status")).toMatchObject({ code: 1, out: cause });

      const text = readFileSync(written, "utf8");
      blocker.stop();
      await waiting.kill();
      waiting = await startInBypass(host);
      waiting.signal("SIGHUP");
      expect(readFileSync(written, "utf8")).toBe(text);
      expect(await server.reload((config) => config)).toContain("Reloaded");
      expect(await waiting.stop()).toBe(0);
    } finally {
      await waiting.kill();
    }
    expect(await commandAt(tunnel, "healthcheck", "--live")).toMatchObject({ code: 1 });

    await host.enable();
    expect(await portToWest(host)).toBe(HOP_PORT);
  });

  test("exits beside a server that uses it, and goes into bypass in spite of its rules once that has stopped", async () => {
    const host = await eastHost();
    const { server, tunnel, written } = host;
    await tunnel.edit((config) => ({ ...config, gateway: { gateways: [{ name: "west", deny: ["a"] }] } }));
    await host.enable();
    await portToWest(host);
    const text = readFileSync(written, "utf8");
    await tunnel.stop();
    using _blocker = blockStart(host);
    expect(await rejectionOf(tunnel.start())).toMatch(/ended at start.*has no gateways until/s);
    expect(readFileSync(written, "utf8")).toBe(text);

    await server.stop();
    const waiting = await startInBypass(host);
    const status = await commandAt(tunnel, "status").finally(() => waiting.stop());
    expect(status).toMatchObject({ code: 1, out: expect.stringContaining("filters are off") });
  });

  test("makes a server fail that has read the previous file, so that it starts again in bypass", async () => {
    const host = await eastHost();
    const { tunnel, written } = host;
    expect(Bun.spawnSync([...tunnel.command!, "-t"]).exitCode).toBe(0);
    await Bun.write(`${written}.read`, readFileSync(written));
    await tunnel.edit((config) => ({ ...config, htp: 1 }));
    const waiting = await startInBypass(host);
    const { stderr } = Bun.spawnSync([...commandFor("2.15"), "-c", `${written}.read`], { timeout: 30_000 });
    await waiting.stop();
    expect(`${stderr}`).toMatch(/Error listening on gateway port.*address already in use/);
  });
});
