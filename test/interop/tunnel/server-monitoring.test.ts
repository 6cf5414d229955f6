// What the monitoring endpoints of a nats-server show behind its tunnel, and what replaces the rest.

import { expect, setDefaultTimeout, test } from "bun:test";
import { X509Certificate } from "node:crypto";
import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { commandFor, type Member } from "../../lab/member.ts";
import { metricsAt, monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";
import { gatewayOf, whyNoTunnels } from "./checks.ts";

setDefaultTimeout(120_000);
guardProcesses();

const DIFFERENCES = join(import.meta.dir, "../../../docs/explanation/tunnel-differences.md");

/** Returns the names in one column of the table, as `isthmus_…` or `/varz a.b`. A field belongs to the last
 *  endpoint before it in its cell. */
function namesIn(column: number): string[] {
  const [, section] = /## Monitoring the nats-server\n(.*?)\n## /s.exec(readFileSync(DIFFERENCES, "utf8"))!;
  return [...section!.matchAll(/^\| `.*/gm)].flatMap(([row]) => {
    let endpoint = "";
    return [...row.split(" | ")[column]!.matchAll(/`([^` ]+)`/g)].flatMap(([, name = ""]) => {
      if (name.startsWith("/")) endpoint = name;
      if (name === endpoint) return [];
      return name.startsWith("isthmus_") ? name : `${endpoint} ${name}`;
    });
  });
}

/** Whether an object at any depth of the response has these nested keys. */
function hasField(value: unknown, keys: readonly string[]): boolean {
  if (typeof value !== "object" || value === null) return false;
  const found = keys.reduce<unknown>((inner, key) => Object(inner)[key], value);
  return found !== undefined || Object.values(value).some((inner) => hasField(inner, keys));
}

async function missingAt(member: Member, names: readonly string[]): Promise<string[]> {
  const missing: string[] = [];
  for (const name of names) {
    const [first = "", field] = name.split(" ");
    const exists =
      field === undefined
        ? new RegExp(`^${first}[{ ]`, "m").test(await metricsAt(member))
        : hasField(await monitor(member, first.slice(1)), field.split("."));
    if (!exists) missing.push(name);
  }
  return missing;
}

function expiryOf(file: unknown): number {
  return Date.parse(new X509Certificate(readFileSync(file as string)).validTo);
}

async function shownExpiry(member: Member): Promise<number> {
  const { gateway } = await monitor<{ gateway: { tls_cert_not_after: string } }>(member, "varz");
  return Date.parse(gateway.tls_cert_not_after);
}

describeUnless(whyNoTunnels() ?? whyNoLinux(), "a nats-server behind its tunnel", () => {
  test("each field that the documentation calls changed exists, and so does its replacement", async () => {
    await using cluster = await SuperCluster.up({ tunnels: "beside", isSecure: true });
    const { server, tunnel, written } = cluster.hosts("east")[0]!;
    await allReach(await cluster.client("east"), await cluster.client("west"));
    for (const [member, names] of [
      [server, namesIn(0)],
      [tunnel, namesIn(2)],
    ] as const) {
      expect(names.length).toBeGreaterThan(10);
      // Round trips appear only after the first PONG.
      await eventually(async () => expect(await missingAt(member, names)).toEqual([]));
    }
    const { config_digest } = await monitor<{ config_digest: string }>(server, "varz");
    const { stdout, stderr } = Bun.spawnSync([...commandFor(server.kind), "-t", "-c", written]);
    expect(`${stdout}${stderr}`).toContain(config_digest);
  });

  test("reports the gateway certificate's expiry, and stays connected after that date", async () => {
    await using cluster = new SuperCluster({ tunnels: "beside", isSecure: true });
    const [authority, host] = [cluster.authority!, cluster.hosts("east")[0]!];
    const { server, tunnel, written } = host;
    const tls = gatewayOf(server)["tls"] as Record<string, string>;
    // In this chain, the second certificate expires first.
    authority.renew(tls, { days: 90 });
    appendFileSync(tls["cert_file"]!, readFileSync(authority.certificate));
    await Promise.all([server.start(), cluster.servers("west")[0]!.start()]);
    const plain = await shownExpiry(server);
    await host.enable();
    expect([plain, await shownExpiry(server)]).toEqual([expiryOf(tls["cert_file"]), plain]);

    const renew = (days: number): number => {
      authority.renew(tls, { days });
      return expiryOf(tls["cert_file"]);
    };
    const offered = () => expiryOf(`${written}.server.crt`);
    // A renewal that the tunnel refuses must not silence an alert about the certificate in use.
    const past = renew(-1);
    await eventually(() => expect(tunnel.log).toMatch(/expired.*the previous certificate stays in use/));
    expect(offered()).toBe(plain);
    // The server loads a date that has passed, and is not reloaded after the next renewal.
    await tunnel.restart();
    await server.reload((config) => config);
    const future = renew(5);
    await eventually(() => expect(offered()).toBe(future), 30_000);
    await tunnel.restart();
    await cluster.linked();
    await allReach(await cluster.client("east"), await cluster.client("west"));
    expect([await shownExpiry(server), await shownExpiry(tunnel)]).toEqual([past, future]);

    await server.reload((config) => config);
    // A nats-server updates /varz only after it has logged the reload.
    await eventually(async () => expect(await shownExpiry(server)).toBe(future));
  });
});
