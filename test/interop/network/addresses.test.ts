// A box listens on the same addresses as a nats-server with the same file, and announces the same ones. The
// servers run in a network namespace, because they dial what is announced.

import { expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { commandFor, type Kind, whyAbsent } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { World } from "../../lab/topology/world.ts";
import { eventually } from "../../lab/wait.ts";
import { type Site, Wan, whyNoWan } from "../../lab/wan/wan.ts";

setDefaultTimeout(90_000);
guardProcesses();

const SYSTEM = "accounts { SYS: {} }, system_account: SYS";

const ONLY_PORTS = `${SYSTEM}
port: 4222, http_port: 8222
websocket { port: 8080, no_tls: true }
leafnodes { port: 7422 }
cluster { name: east, port: 6222 }
gateway { name: east, port: 7222 }`;

/** The nats-servers that dial the server under test. All but one use IPv6. */
const PEERS = {
  neighbor: `${SYSTEM}
    websocket { listen: "127.0.0.1:8081", no_tls: true }
    leafnodes { listen: "127.0.0.1:7423" }
    cluster { name: east, listen: "[::1]:6223", routes: ["nats://[::1]:6222"] }
    gateway { name: east, listen: "[::1]:7223" }`,
  west: 'gateway { name: west, listen: "[::1]:7224", gateways: [{ name: east, url: "nats://[::1]:7222" }] }',
  edge4: 'leafnodes { remotes: [{ url: "nats://127.0.0.1:7422" }] }',
  edge6: 'leafnodes { remotes: [{ url: "nats://[::1]:7422" }] }',
  edgeWs: 'leafnodes { remotes: [{ url: "ws://[::1]:8080" }] }',
};

async function start(world: World, site: Site, name: string, kind: Kind, text: string): Promise<void> {
  const member = world.add(name, kind);
  member.command = [...site.enter, ...commandFor(kind)];
  member.startFile = join(world.dir, `${name}-nats.conf`);
  await Bun.write(member.startFile, `server_name: ${name}\n${text}\n`);
  await member.start();
}

/** Returns the JSON document in the first response of a port. */
function ask(site: Site, host: string, port: number, request = "") {
  const read = request === "" ? "head -n 1" : "cat";
  const script = `exec 3<>/dev/tcp/${host}/${port} && printf '${request}' >&3 && ${read} <&3`;
  const text = site.run("bash", "-c", script);
  return JSON.parse(text.slice(text.indexOf("{")));
}

describeUnless(whyNoWan() ?? whyAbsent("2.15"), "a server", () => {
  // The run with a nats-server shows that the expected values are right.
  test.each(["2.15", "isthmus"] as const)(
    "whose file names only ports accepts IPv4 and IPv6, and announces its addresses: %s",
    async (kind) => {
      await using wan = await Wan.open(0, "host");
      await using world = new World();
      const site = wan.sites.host;
      for (const address of ["fd09::1/128", "fe80::1/64", "169.254.0.1/32"])
        site.run("ip", "address", "add", address, "dev", "lo");
      await start(world, site, "server", kind, ONLY_PORTS);
      for (const [name, text] of Object.entries(PEERS))
        await start(world, site, name, "2.15", `listen: "127.0.0.1:-1"\n${text}`);

      const monitor = (path: string) => ask(site, "::1", 8222, `GET /${path} HTTP/1.0\r\n\r\n`);
      await eventually(() => {
        const leafs: { name: string; ip: string }[] = monitor("leafz").leafs;
        const addresses = Object.fromEntries(leafs.map(({ name, ip }) => [name, ip]));
        expect(addresses).toEqual({ edge4: "127.0.0.1", edge6: "::1", edgeWs: "::1" });
        expect(monitor("routez").routes[0].ip).toBe("::1");
        expect(monitor("gatewayz").outbound_gateways).toHaveProperty("west");
        expect(world.member("server").log).toMatch(/ \[::1\]:\d+ - lid/);
        const { leafnode_urls, ws_connect_urls } = ask(site, "::1", 7422);
        expect(leafnode_urls.toSorted()).toEqual(["127.0.0.1:7423", "[fd09::1]:7422"]);
        expect(ws_connect_urls).toEqual(["127.0.0.1:8081"]);
      });
      for (const host of ["127.0.0.1", "::1"]) expect(ask(site, host, 4222).client_ip).toBe(host);
      expect(ask(site, "::1", 7222).gateway_url).toBe("[fd09::1]:7222");
      expect(ask(site, "::1", 6222)).toMatchObject({
        connect_urls: ["[fd09::1]:4222", `${site.listenHost}:4222`],
        ws_connect_urls: ["[fd09::1]:8080", `${site.listenHost}:8080`],
        leafnode_urls: ["[fd09::1]:7422"],
        gateway_url: "[fd09::1]:7222",
      });
    },
  );

  test.each(["2.15", "isthmus"] as const)(
    "listens on the IPv4 address of a name with both: %s",
    async (kind) => {
      await using wan = await Wan.open(0, "host");
      await using world = new World();
      const site = wan.sites.host;
      site.run("sh", "-c", "printf '::1 localhost\\n127.0.0.1 localhost\\n' > /etc/hosts");
      await start(world, site, "server", kind, 'listen: "localhost:4222", http: "localhost:8222"');
      expect(ask(site, "127.0.0.1", 4222).server_name).toBe("server");
      expect(ask(site, "127.0.0.1", 8222, "GET /healthz HTTP/1.0\r\n\r\n").status).toBe("ok");
    },
  );
});
