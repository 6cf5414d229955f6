// The values of both charts for a super-cluster with tunnels, as docs/operate/kubernetes.md describes it.
// Each region is a namespace, with the releases `nats` and `isthmus`.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import type { Gatewayz } from "../monitoring/gatewayz.ts";
import { blocksOf } from "../page.ts";
import { REPO_ROOT } from "../tools/nats-server.ts";
import { until } from "../wait.ts";

export const REGIONS = ["east", "west"];
export const NATS_PODS = ["nats-0", "nats-1", "nats-2"];
export const TUNNEL_PODS = ["isthmus-0", "isthmus-1"];
export const APP_LOGIN = { user: "app", pass: "secret" };

const PAGE = readFileSync(join(REPO_ROOT, "docs/operate/kubernetes.md"), "utf8");

/** The values on the page for this chart's tunnels, or for NATS's chart. */
export function shownValues(mark: "tunnels" | "nats") {
  return parse(blocksOf(PAGE).find(({ marks }) => marks.includes(mark))!.text);
}

export function tunnelValues(region: string): object {
  const values = shownValues("tunnels");
  values.config.gateway.name = region;
  return values;
}

/** The hosts for which the page demands the certificate of the tunnels. */
export function tunnelHosts(region: string): string[] {
  const service = `isthmus.${region}.svc`;
  return [`gw-0.${region}.example.com`, `gw-1.${region}.example.com`, service, `*.${service}`];
}

/** The hosts of the load balancers at which the nats-servers reach each other without tunnels. */
export function directHosts(region: string): string[] {
  return NATS_PODS.map((pod) => `${pod}.${region}.example.com`);
}

/** NATS's chart before the tunnels: one JetStream, and gateways with TLS and a password. */
export function natsValues(region: string): object {
  const urlsOf = (name: string) => directHosts(name).map((host) => `nats://${host}:7222`);
  const gateway = {
    name: region,
    advertise: "<< $ADVERTISE >>",
    authorization: { user: "gateway", password: "gateway-pass" },
    gateways: REGIONS.map((name) => ({ name, urls: urlsOf(name) })),
  };
  const accounts = { SYS: {}, APP: { jetstream: "enabled", users: [APP_LOGIN] } };
  return {
    config: {
      serverNamePrefix: `${region}-`,
      cluster: { enabled: true, merge: { name: region } },
      jetstream: { enabled: true, fileStore: { maxSize: "64Mi" } },
      gateway: { enabled: true, tls: { enabled: true, secretName: "nats-gateway" }, merge: gateway },
      merge: { accounts, system_account: "SYS" },
    },
    tlsCA: { enabled: true, secretName: "nats-gateway" },
    container: { env: { ADVERTISE: `$(POD_NAME).${region}.example.com:7222` } },
    reloader: { enabled: false },
    natsBox: { enabled: false },
  };
}

/** The values for NATS's chart in the notes of a release. */
export function valuesInNotes(text: string): object {
  return parse(/^NOTES:\n[\s\S]*?^( {2}config:\n[\s\S]*?)\n\n/m.exec(text)![1]!);
}

/** Waits until each nats-server of a region, given by its address, is connected to the other region at one of
 *  the `expected` addresses, as `ip:port`. */
export async function dialOnly(servers: readonly string[], expected: readonly string[]): Promise<void> {
  const doSo = async (): Promise<boolean> => {
    for (const server of servers) {
      const response = await fetch(`http://${server}:8222/gatewayz`, { keepalive: false });
      const [remote] = Object.values(((await response.json()) as Gatewayz).outbound_gateways ?? {});
      const dialed = `${remote?.connection?.ip}:${remote?.connection?.port}`;
      if (!expected.includes(dialed)) throw new Error(`${server} has dialed ${dialed}`);
    }
    return true;
  };
  await until(`${servers.join(", ")} have dialed ${expected.join(" or ")}`, doSo, 60_000);
}
