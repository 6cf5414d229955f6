// A tunnel beside a nats-server admits whom that server admitted, on the same addresses, and follows its
// reloads. Each expectation comes from the same server without a tunnel.

import { expect, setDefaultTimeout, test } from "bun:test";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { networkInterfaces } from "node:os";
import { connect as connectTls } from "node:tls";
import { Authority } from "../../lab/certificates.ts";
import type { JsonObject, Member } from "../../lab/member.ts";
import { untilProblem } from "../../lab/monitoring/commands.ts";
import { outbound } from "../../lab/monitoring/gatewayz.ts";
import { freePort, freePorts, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { connectLine, infoLine, type RawIdentity } from "../../lab/raw/raw-gateway.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import { HostTunnel } from "../../lab/topology/host-tunnel.ts";
import { useWorld } from "../../lab/topology/sides.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { until, within } from "../../lab/wait.ts";
import { gatewayOf, whyNoTunnels, withGateway } from "./checks.ts";

setDefaultTimeout(120_000);
guardProcesses();

interface Peer extends RawIdentity {
  readonly host?: string;
  /** Absent: no TLS. An empty block: TLS without a certificate. */
  readonly tls?: JsonObject;
}

/** Returns whether the peer's PING is answered after its login, and the certificate that it was shown. */
async function logIn(port: number, { host = "127.0.0.1", tls, ...who }: Peer) {
  const read = (key: string) => (tls?.[key] === undefined ? undefined : readFileSync(`${tls[key]}`));
  const files = { cert: read("cert_file"), key: read("key_file"), rejectUnauthorized: false };
  const secure = tls && connectTls({ host, port, ...files });
  const socket = secure ?? connect(port, host);
  const { promise, resolve } = Promise.withResolvers<boolean>();
  let [text, shown] = ["", ""];
  socket.on("data", (chunk) => {
    if (text === "") socket.write(`${connectLine(who)}${infoLine(who)}PING\r\n`);
    shown ||= secure?.getPeerCertificate().fingerprint256 ?? "";
    text += chunk;
    if (text.includes("PONG")) resolve(true);
  });
  for (const event of ["error", "close"]) socket.on(event, () => resolve(false));
  const isAdmitted = await within("the login is decided", promise, 20_000).finally(() => socket.destroy());
  return { isAdmitted, shown };
}

function certificateOf(tls: JsonObject): X509Certificate {
  return new X509Certificate(readFileSync(tls["cert_file"] as string));
}

function pinOf(tls: JsonObject): string {
  const key = certificateOf(tls).publicKey.export({ type: "spki", format: "der" });
  return new Bun.CryptoHasher("sha256").update(key).digest("hex");
}

describeUnless(whyNoTunnels() ?? whyNoLinux(), "a tunnel beside a nats-server", () => {
  const world = useWorld("each");
  const westAt = (host: string) => [{ name: "west", urls: [`nats://${host}:${freePort()}`] }];

  /** Starts nothing. */
  function hostWith(gateway: JsonObject, host = "127.0.0.1"): HostTunnel {
    const ports = freePorts();
    const block = { name: "east", listen: `${host}:${ports.gateway}`, ...gateway };
    return new HostTunnel(world, world.add("east-1", "2.15", { gateway: block }, ports));
  }

  async function untilServing({ tunnel }: HostTunnel): Promise<void> {
    await until(
      "the tunnel has found its server",
      async () => (await fetch(`${tunnel.monitorUrl}/readyz?now=1`)).ok,
      30_000,
    );
  }

  /** Returns the names of the peers that are admitted, with and without the tunnel. */
  async function admitted(host: HostTunnel, peers: Readonly<Record<string, Peer>>): Promise<string[]> {
    const tryAll = async (): Promise<string[]> => {
      const names: string[] = [];
      for (const [name, peer] of Object.entries(peers))
        if ((await logIn(host.server.ports.gateway, peer)).isAdmitted) names.push(name);
      return names;
    };
    await host.server.start();
    const plain = await tryAll();
    await host.enable();
    await untilServing(host);
    expect(await tryAll()).toEqual(plain);
    return plain;
  }

  test("checks passwords, also hashed ones, and rejects unknown regions", async () => {
    const password = Bun.password.hashSync("right", { algorithm: "bcrypt", cost: 4 });
    const authorization = { user: "gateway", password };
    const host = hostWith({ authorization, reject_unknown_cluster: true, gateways: westAt("127.0.0.1") });
    const right = { gateway: "west", user: "gateway", pass: "right" };
    const peers = {
      right,
      hash: { ...right, pass: password },
      otherUser: { ...right, user: "other" },
      none: { gateway: "west" },
      unknown: { ...right, gateway: "north" },
    };
    expect(await admitted(host, peers)).toEqual(["right"]);
  });

  test.each([
    ["a CA", {}, ["known", "address", "mapped", "otherRegion"]],
    ["pins", { pinned_certs: true }, ["known", "otherRegion"]],
    ["known URLs", { verify_cert_and_check_known_urls: true }, ["known", "noPassword", "otherRegion"]],
    ["mapped users", { verify_and_map: true }, ["mapped"]],
    [
      "both",
      { verify_cert_and_check_known_urls: true, verify_and_map: true },
      ["known", "noPassword", "mapped", "otherRegion"],
    ],
  ])("checks certificates by %s", async (_, keys, expected) => {
    const authority = new Authority(world.dir, "gateways");
    const login = { gateway: "west", user: "gw@example.com", pass: "right" };
    const known = { ...login, tls: authority.tls("known", { names: "DNS:localhost" }) };
    const peers = {
      known,
      noPassword: { ...known, pass: "" },
      address: { ...login, tls: authority.tls("address", { names: "IP:127.0.0.1" }) },
      mapped: { ...login, tls: authority.tls("mapped", { names: "email:gw@example.com" }) },
      otherRegion: { ...known, gateway: "north" },
      otherCa: { ...login, tls: new Authority(world.dir, "other").tls("otherCa") },
      anonymous: { ...login, tls: {} },
    };
    const pins = "pinned_certs" in keys ? { pinned_certs: [pinOf(known.tls)] } : {};
    const gateways = [...westAt("localhost"), { name: "south", urls: [`nats://${loopback()}`] }];
    const authorization = { user: login.user, password: login.pass };
    const host = hostWith({ tls: { ...authority.tls("east"), ...keys, ...pins }, authorization, gateways });
    expect(await admitted(host, peers)).toEqual(expected);
  });

  test.each([
    ["CN=gw,O=Acme", ["first", "last", "domain", "mail", "twoNames", "oneRdn"]],
    ["O=Acme,CN=gw", []],
    ["CN=gw,O=Acme,DC=org,DC=acme", ["domain"]],
    ["SERIALNUMBER=7,CN=\\#g\\,w,OU=b+OU=a,O=Acme,POSTALCODE=1,STREET=s,L=l,ST=t,C=DE", ["all"]],
  ])("maps subjects to the user %s", async (user, expected) => {
    const authority = new Authority(world.dir, "gateways");
    const subjects = {
      first: "/CN=gw/O=Acme",
      last: "/O=Acme/CN=gw",
      domain: "/DC=org/DC=acme/O=Acme/CN=gw",
      mail: "/O=Acme/CN=gw/emailAddress=gw@example.com",
      twoNames: "/CN=other/CN=gw/O=Acme",
      oneRdn: "/CN=gw+O=Acme",
      all: "/OU=b/CN=#g,w/L=l/C=DE/OU=a/street=s/O=Acme/ST=t/postalCode=1/serialNumber=7",
    };
    const peers = Object.entries(subjects).map(([name, subject]) => [
      name,
      { gateway: "west", tls: authority.tls(name, { subject }) },
    ]);
    const host = hostWith({
      tls: { ...authority.tls("east"), verify_and_map: true },
      authorization: { user },
    });
    expect(await admitted(host, Object.fromEntries(peers))).toEqual(expected);
  });

  test("trusts an intermediate CA in ca_file, but not its root", async () => {
    const root = new Authority(world.dir, "root");
    const intermediate = new Authority(world.dir, "intermediate", root);
    const peers = {
      issued: { gateway: "west", tls: intermediate.tls("issued") },
      ofRoot: { gateway: "west", tls: root.tls("ofRoot") },
      ofSibling: { gateway: "west", tls: root.chained("ofSibling", "sha256") },
      expired: { gateway: "west", tls: intermediate.tls("expired", { days: -1 }) },
    };
    expect(await admitted(hostWith({ tls: intermediate.tls("east") }), peers)).toEqual(["issued"]);
  });

  test.each([
    ["keyUsage=critical,keyEncipherment", "digitalSignature"],
    ["extendedKeyUsage=anyExtendedKeyUsage", "serverAuth and clientAuth"],
  ])("does not start with a certificate that has only %s", async (usage, missing) => {
    const tls = new Authority(world.dir, "gateways").tls("east", { usage, isRsa: true });
    const { server, tunnel } = hostWith({ tls });
    await server.start();
    const { exitCode, stderr } = Bun.spawnSync([...tunnel.command!, "-t"]);
    expect(exitCode).toBe(1);
    expect(`${stderr}`).toMatch(new RegExp(`${tls["cert_file"]}, because it .*${missing}`));
  });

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
    await untilServing(host);
    expect([plain, await advertised()]).toEqual([`localhost:${host.server.ports.gateway}`, plain]);
    await host.server.process.logged(new RegExp(`Advertise address .* is set to ${plain}`));
  });

  const hasIpv6 = networkInterfaces()["lo"]?.some(({ family }) => family === "IPv6") === true;
  test.each([
    ["127.0.0.2", ["127.0.0.2"]],
    ["localhost", ["127.0.0.1"]],
    ["0.0.0.0", ["127.0.0.1", "127.0.0.2", ...(hasIpv6 ? ["::1"] : [])]],
    ...(hasIpv6 ? [["[::1]", ["::1"]] as [string, string[]]] : []),
  ])("listens on %s only", async (listen, expected) => {
    const peers = ["127.0.0.1", "127.0.0.2", "::1"].map((host) => [host, { gateway: "prod.eu", host }]);
    expect(await admitted(hostWith({}, listen), Object.fromEntries(peers))).toEqual(expected);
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
    await server.reload(withdrawn);
    await server.process.logged(/Reloaded server configuration/);
    await until("the withdrawn pin is refused", async () => !(await asked(leaves)).isAdmitted, 30_000);

    // A nats-server does not reload its gateway's login either.
    await server.edit(withGateway({ authorization: { user: "gateway", password: "new" } }));
    await tunnel.process.logged(/take effect when the nats-server restarts/, 30_000);
    expect((await asked(stays)).isAdmitted).toBe(true);

    await Bun.write(server.file, "gateway { name: ");
    server.process.signal("SIGHUP");
    await server.process.logged(/Failed to reload/);
    expect((await untilProblem(tunnel, "reload failed")).kind).toBe("reload failed");
    expect(tunnel.log).toContain(`Reload failed, configuration not changed: ${server.file}:1`);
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
