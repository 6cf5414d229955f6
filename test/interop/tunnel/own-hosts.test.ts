// The configurations of docs/how-to/tunnels.md, with real servers. West has the mirror image of east's.

import { expect, setDefaultTimeout, test } from "bun:test";
import { Authority } from "../../lab/certificates.ts";
import { outbound } from "../../lab/monitoring/gatewayz.ts";
import { blocksOf, readPage, sectionOf } from "../../lab/page.ts";
import { freePort, freePorts, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import { World } from "../../lab/topology/world.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";
import { whyNoTunnels } from "./checks.ts";

setDefaultTimeout(120_000);
guardProcesses();

const HOSTS = ["nats-1.east", "gw-1.east", "gw-2.east", "nats-1.west", "gw-1.west", "gw-2.west"];
const addressOf = (host: string): string => `127.0.0.${HOSTS.indexOf(host) + 1}`;

describeUnless(whyNoTunnels() ?? whyNoLinux(), "the page on tunnels with hosts of their own", () => {
  test("connects two regions through their tunnels", async () => {
    await using world = new World();
    const blocks = blocksOf(sectionOf(readPage("docs/how-to/tunnels.md"), "Tunnels on hosts of their own"));
    const ports = new Map(["7222", "7301"].map((port) => [port, freePort()]));
    const names = HOSTS.map((host) => `IP:${addressOf(host)}`).join();
    const tls = new Authority(world.dir, "gateways").tls("all", { names });
    const textFor = (host: string, language: string): string => {
      const { text } = blocks.find(({ marks }) => marks[0] === language)!;
      const mirrored = text.replace(/east|west/g, (name) => (name === "east" ? "west" : "east"));
      return (host.endsWith("east") ? text : mirrored)
        .replace(/^( +advertise: )gw-1/m, `$1${language === "yaml" ? host.split(".")[0] : "gw-1"}`)
        .replace(/([\w-]+\.\w+)\.example\.com/g, (_, name) => addressOf(name))
        .replace("0.0.0.0", addressOf(host))
        .replace(/7222|7301/g, (port) => `${ports.get(port)}`)
        .replace(/(\w+_file): "?[\w/.]+"?/g, (_, key) => `${key}: "${tls[key]}"`)
        .replace("$GATEWAY_PASSWORD", "secret-of-the-test");
    };
    for (const host of HOSTS) {
      const own = freePorts();
      const listeners = `listen: "${loopback(own.client)}"\nhttp: "${loopback(own.monitor)}"\n`;
      if (host.startsWith("gw")) world.add(host, "isthmus", textFor(host, "yaml"), own);
      else world.add(host, "2.15", listeners + textFor(host, "conf"), own);
    }
    await world.startAll();
    for (const [region, other] of [
      ["east", "west"],
      ["west", "east"],
    ] as const) {
      const isConnected = () => outbound(world.member(`nats-1.${region}`), other);
      expect((await until(`${region} is connected`, isConnected, 30_000)).port).toBe(ports.get("7301")!);
    }
    await allReach(await world.client("nats-1.east"), await world.client("nats-1.west"));
  });
});
