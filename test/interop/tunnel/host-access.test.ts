// A tunnel beside a nats-server uses that server's addresses and logins, keeps others off the loopback hop,
// and follows reloads. admission.test.ts compares whom the two admit.

import { expect, setDefaultTimeout, test } from "bun:test";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { Authority } from "../../lab/certificates.ts";
import type { JsonObject, Member } from "../../lab/member.ts";
import { expectNoProblem, expectProblem } from "../../lab/monitoring/commands.ts";
import { outbound } from "../../lab/monitoring/gatewayz.ts";
import { freePorts, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import { HostTunnel } from "../../lab/topology/host-tunnel.ts";
import { useWorld } from "../../lab/topology/sides.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { eventually, until, within } from "../../lab/wait.ts";
import { certificateOf, logIn, type Peer, pinOf } from "./admission/peers.ts";
import { gatewayOf, whyNoTunnels, withGateway } from "./checks.ts";

setDefaultTimeout(120_000);
guardProcesses();

describeUnless(whyNoTunnels() ?? whyNoLinux(), "a tunnel beside a nats-server", () => {
  const world = useWorld("each");

  /** Starts nothing. */
  function hostWith(gateway: JsonObject, host = "127.0.0.1"): HostTunnel {
    const ports = freePorts();
    const block = { name: "east", listen: `${host}:${ports.gateway}`, ...gateway };
    return new HostTunnel(world, world.add("east-1", "2.15", { gateway: block }, ports));
  }

  test("advertises the name on which it listens", async () => {
    const host = hostWith({}, "localhost");
    const advertised = async (): Promise<string> => {
      const socket = connect(host.server.ports.gateway, "127.0.0.1");
      const [info] = await within("INFO arrives", once(socket, "data"), 20_000).finally(() =>
        socket.destroy(),
      );
      return JSON.parse(`${info}`.slice("INFO ".length)).gateway_url;
    };
    await host.server.start();
    const plain = await advertised();
    await host.enable();
    await host.untilServing();
    expect([plain, await advertised()]).toEqual([`localhost:${host.server.ports.gateway}`, plain]);
    await eventually(() =>
      expect(host.server.log).toMatch(new RegExp(`Advertise address .* is set to ${plain}`)),
    );
  });

  test("lets nobody else log in on the loopback hop, also if the gateways have no login", async () => {
    const ports = freePorts();
    const gateway = { name: "west", listen: loopback(ports.gateway) };
    const west = await world.run("west-1", "2.15", { gateway }, ports);
    const host = hostWith({ gateways: [{ name: "west", urls: [`nats://${gateway.listen}`] }] });
    await host.enable();
    await until("east is connected", () => outbound(host.server, "west"), 30_000);
    await allReach(await world.client("east-1"), await world.client(west.name));
    const [own, toWest] = readFileSync(host.written, "utf8").match(/127\.[\d.]+(?=:7219)/g)!;
    const files = { cert_file: `${host.written}.crt`, key_file: `${host.written}.key` };
    const otherCa = new Authority(world.dir, "other").tls("otherCa");
    const isAdmitted = async (peer: Peer) => (await logIn(7219, peer)).isAdmitted;
    const expectLocked = async (peer: Peer): Promise<void> => {
      await until("the holder of the key logs in", () => isAdmitted({ ...peer, tls: files }));
      for (const tls of [{}, otherCa]) expect(await isAdmitted({ ...peer, tls })).toBe(false);
    };
    await expectLocked({ host: own!, gateway: "west" });
    // The tunnel listens for a region only while its server has no connection to it.
    await host.server.stop();
    await expectLocked({ host: toWest!, gateway: "east" });
    // The impostor would accept the tunnel, so only the tunnel's check of its key keeps the two apart.
    const logged = host.tunnel.logFromNow();
    const tls = { ...otherCa, ca_file: files.cert_file };
    const impostor = await world.run("impostor", "2.15", {
      gateway: { name: "east", listen: `${own}:7219`, tls },
    });
    await eventually(() => expect(logged()).toMatch(/TLS handshake error: certificate/));
    expect(impostor.log).not.toContain("registered");
    for (const file of [host.written, files.key_file])
      expect((await Bun.file(file).stat()).mode & 0o77).toBe(0);
  });

  test("dials with the tls and the login of a region's entry", async () => {
    const [publicCa, privateCa] = [new Authority(world.dir, "public"), new Authority(world.dir, "private")];
    const serverTls = (name: string) => ({ ...publicCa.tls(name), ca_file: privateCa.certificate });
    const clientTls = (name: string) => ({ ...privateCa.tls(name), ca_file: publicCa.certificate });
    const ports = { east: freePorts(), west: freePorts() };
    const serverOf = (name: "east" | "west", other: "east" | "west"): Member => {
      const url = `nats://${other}:secret-of-${other}@${loopback(ports[other].gateway)}`;
      const gateway = {
        name,
        listen: loopback(ports[name].gateway),
        authorization: { user: name, password: `secret-of-${name}` },
        tls: serverTls(name),
        gateways: [{ name: other, url, tls: clientTls(name) }],
      };
      return world.add(name, "2.15", { gateway }, ports[name]);
    };
    const east = new HostTunnel(world, serverOf("east", "west"));
    await Promise.all([east.enable(), serverOf("west", "east").start()]);
    await until("east is connected", () => outbound(east.server, "west"), 30_000);
    await allReach(await world.client("east"), await world.client("west"));
    expect(readFileSync(east.written, "utf8")).not.toContain("secret");
  });

  test("follows renewed certificates and withdrawn pins, and outlives a broken nats.conf", async () => {
    const authority = new Authority(world.dir, "gateways");
    const login = { gateway: "west", user: "gateway", pass: "old" };
    const [stays, leaves] = ["stays", "leaves"].map((name) => ({ ...login, tls: authority.tls(name) })) as [
      Required<Pick<Peer, "tls">> & Peer,
      Required<Pick<Peer, "tls">> & Peer,
    ];
    const tls = { ...authority.ownFiles("east"), pinned_certs: [pinOf(stays.tls), pinOf(leaves.tls)] };
    const host = hostWith({ tls, authorization: { user: "gateway", password: "old" } });
    const { server, tunnel } = host;
    const asked = (peer: Peer) => logIn(server.ports.gateway, peer);
    await host.enable();
    await until("a pinned peer logs in", async () => (await asked(leaves)).isAdmitted, 30_000);

    authority.renew(tls);
    const renewed = certificateOf(tls).fingerprint256;
    await until("the new certificate is shown", async () => (await asked(stays)).shown === renewed, 30_000);

    const withdrawn = withGateway({ tls: { ...tls, pinned_certs: [pinOf(stays.tls)] } });
    // The tunnel would not start with this limit, which must not keep it from withdrawing the pin.
    await server.edit((config) => ({ ...config, max_control_line: 131_072 }));
    await server.restart();
    await eventually(() => expect(tunnel.log).toMatch(/max_control_line: the next start will refuse this/));
    await server.reload(withdrawn);
    await eventually(() => expect(server.log).toMatch(/Reloaded server configuration/));
    await until("the withdrawn pin is refused", async () => !(await asked(leaves)).isAdmitted, 30_000);
    const { reason } = await eventually(() => expectProblem(tunnel, "file unusable"));
    expect(reason).toContain(`${server.file}, line`);
    await server.edit((config) => ({ ...config, max_control_line: 4_096 }));
    await eventually(() => expectNoProblem([tunnel], "file unusable"));

    // A nats-server does not reload its gateway's login either.
    await server.edit(withGateway({ authorization: { user: "gateway", password: "new" } }));
    await eventually(() => expect(tunnel.log).toMatch(/take effect when the nats-server restarts/));
    expect((await asked(stays)).isAdmitted).toBe(true);

    await Bun.write(server.file, "gateway { name: ");
    server.process.signal("SIGHUP");
    await eventually(() => expect(server.log).toMatch(/Failed to reload/));
    await eventually(() => expectProblem(tunnel, "reload failed"));
    const failure = `Reload failed, configuration not changed: ${server.file}:1`;
    await eventually(() => expect(tunnel.log).toContain(failure));
    expect([(await asked(stays)).isAdmitted, (await asked(leaves)).isAdmitted]).toEqual([true, false]);

    await host.enable();
    expect(gatewayOf(server)["authorization"]).toMatchObject({ password: "new" });
    await until(
      "the new password holds",
      async () => (await asked({ ...stays, pass: "new" })).isAdmitted,
      30_000,
    );
  });
});
