// The Helm chart with the guide's values for tunnels: what it writes and refuses, and a new super-cluster
// that runs with the files of this chart and of NATS's own. test/kubernetes moves a running one to tunnels
// and back.

import { afterAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@nats-io/transport-node";
import { parse, parseAllDocuments } from "yaml";
import { readConfiguration } from "../../src/config/read/read.ts";
import { formatDiagnostic } from "../../src/config/schema/diagnostic.ts";
import { ROOT } from "../architecture/sources.ts";
import { guardProcesses } from "../lab/process.ts";
import { describeUnless, testUnless, whyNo } from "../lab/skip.ts";
import { findHelm, NATS_CHART } from "../lab/tools/helm.ts";
import {
  APP_LOGIN,
  dialOnly,
  NATS_PODS,
  natsValues,
  REGIONS,
  shownValues,
  TUNNEL_PODS,
  tunnelHosts,
  tunnelValues,
  valuesInNotes,
} from "../lab/topology/chart-values.ts";
import { Deployment, whyNoDeployment } from "../lab/topology/deployment.ts";
import { allReach } from "../lab/traffic/messages.ts";
import { until } from "../lab/wait.ts";

setDefaultTimeout(150_000);
guardProcesses();

const CHARTS = { isthmus: join(ROOT, "packaging/helm/isthmus"), nats: NATS_CHART };
const helm = findHelm();
const dir = mkdtempSync(join(tmpdir(), "isthmus-chart-"));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

/** Renders a release. Later values replace earlier ones. */
function install(release: keyof typeof CHARTS, namespace: string, ...values: object[]) {
  const files = values.flatMap((each, at) => {
    writeFileSync(join(dir, `${at}.json`), JSON.stringify(each));
    return ["-f", join(dir, `${at}.json`)];
  });
  const command = [helm!, "install", release, CHARTS[release], "-n", namespace, "--dry-run=client", ...files];
  const run = Bun.spawnSync(command, { stdout: "pipe", stderr: "pipe" });
  const text = `${run.stdout}`;
  const manifests = parseAllDocuments(text.split("\nMANIFEST:\n")[1]?.split("\nNOTES:\n")[0] ?? "");
  const all = (kind: string) => manifests.map((each) => each.toJS()).filter((each) => each?.kind === kind);
  const configurations = (): Record<string, string> => all("ConfigMap")[0].data;
  return { text, error: `${run.stderr}`, all, configurations };
}

/** The guide's values, with these keys of `config.gateway` in their place. */
const tunnelsWith = (gateway: object = {}) =>
  install("isthmus", "nats", tunnelValues("east"), { config: { gateway } });

function entry(name: string, tunnel_port: number | undefined, hosts = ["a", "b"]): object {
  return { name, tunnel_port, urls: hosts.map((host) => `nats://${host}.${name}:7222`) };
}

describeUnless(whyNo("helm", helm), "the chart for tunnels", () => {
  test("writes a configuration without a warning for each URL of the region", () => {
    const gateways = [entry("east", 7301, ["a", "b", "c"]), entry("west", 7302), { name: "*", deny: "x" }];
    for (const [count, release] of [
      [2, tunnelsWith()],
      [3, tunnelsWith({ gateways })],
    ] as const) {
      const configurations = Object.entries(release.configurations());
      const names = new Set(configurations.map(([, text]) => parse(text).server_name));
      expect([release.all("StatefulSet")[0].spec.replicas, names.size]).toEqual([count, count]);
      for (const [file, text] of configurations)
        expect(readConfiguration(text, { file, environment: {} }).warnings.map(formatDiagnostic)).toEqual([]);
    }
  });

  test("gives each pod a load balancer, and lets only pods reach a tunnel_port", () => {
    const release = tunnelsWith();
    const balancers = release.all("Service").filter(({ spec }) => spec.clusterIP !== "None");
    expect(balancers.map(({ spec }) => [Object.values(spec.selector), spec.ports])).toEqual(
      TUNNEL_PODS.map((pod) => [[pod], [{ name: "gateway", port: 7222, targetPort: "gateway" }]]),
    );
    expect(release.all("NetworkPolicy")[0].spec.ingress).toEqual([
      { ports: [{ port: "gateway" }] },
      { ports: [{ port: "monitor" }, { port: 7302 }], from: [{ namespaceSelector: {} }] },
    ]);
  });

  test("lets the nats-servers and other regions reach pods that are not ready", () => {
    const services = tunnelsWith().all("Service");
    expect(services.map(({ spec }) => spec.publishNotReadyAddresses)).toEqual([true, true, true]);
  });

  test("asks cert-manager for the names of the pods too", () => {
    const [certificate] = tunnelsWith({ tls: { secretName: "" } }).all("Certificate");
    const pods = TUNNEL_PODS.map((pod) => `${pod}.isthmus.nats.svc`);
    expect(certificate.spec.dnsNames.sort()).toEqual([
      ...tunnelHosts("east").slice(0, 2),
      ...pods,
      "isthmus.nats.svc",
    ]);
  });

  test("has the guide's values for NATS's chart in its notes", () => {
    expect(valuesInNotes(tunnelsWith().text)).toEqual(shownValues("nats"));
  });

  test("gives the nats-servers no more URLs for a region than it has, so that a new JetStream starts", () => {
    const gateways = [entry("east", 7301), entry("west", 7302, ["a"]), entry("south", 7303, ["a", "b", "c"])];
    const urls = (port: number) => TUNNEL_PODS.map((pod) => `nats://${pod}.isthmus.nats.svc:${port}`);
    const expected = [
      { name: "west", urls: urls(7302).slice(0, 1) },
      { name: "south", urls: urls(7303) },
    ];
    expect(valuesInNotes(tunnelsWith({ gateways }).text)).toMatchObject({
      config: { gateway: { merge: { gateways: expected } } },
    });
  });

  const [east, west] = [entry("east", 7301), entry("west", 7302)];
  test.each([
    ["config.gateway.tunnel.urls: write the gateway URLs", { tunnel: { urls: [] } }],
    ["/config/gateway/tunnel/urls/0", { tunnel: { urls: ["nats-0.nats-headless"] } }],
    ["config.gateway.tunnel.system_account: write", { tunnel: { system_account: "" } }],
    ["'url' not allowed", { tunnel: { url: "nats://nats:7223" } }],
    ["east has 2 tunnels for 1 nats-server(s)", { tunnel: { urls: ["nats://n:7223", "nats://n:7222"] } }],
    ["east has a URL twice", { gateways: [entry("east", 7301, ["a", "a"]), west] }],
    ["west needs the port on which this cluster dials it", { gateways: [east, entry("west", undefined)] }],
    ["of south, 7302, is also that of west", { gateways: [east, west, entry("south", 7302)] }],
    ["of west, 7222, is also that of config.gateway.port", { gateways: [east, entry("west", 7222)] }],
    ["/config/gateway/gateways/1/tunnel_port", { gateways: [east, entry("west", 443)] }],
    ["tunnel_port is only for tunnels", { tunnel: null }],
  ])("refuses wrong values: %s", (message, gateway) => {
    expect(tunnelsWith(gateway).error).toContain(message);
  });

  test("refuses the values of sidecars beside those of tunnels", () => {
    const sidecar = { config: { leafnodes: { remotes: [{ url: "nats://nats:7422" }] } } };
    expect(install("isthmus", "nats", tunnelValues("east"), sidecar).error).toContain(
      "config.leafnodes.remotes: a tunnel has no leaf node connections",
    );
  });
});

/** A pod's name in the deployment, with all names of its host. */
function hostsOf(region: string): string[] {
  const tunnels = TUNNEL_PODS.map(
    (pod, at) => `${region}-${pod},${pod}.isthmus.${region}.svc,${tunnelHosts(region)[at]}`,
  );
  return [...tunnels, ...NATS_PODS.map((pod) => `${region}-${pod},${pod}.nats-headless.${region}`)];
}

/** The file of NATS's chart, with the paths and addresses of the deployment. */
function natsConfig(deployment: Deployment, region: string, name: string, text: string): string {
  return text
    .replaceAll("nats-headless", `nats-headless.${region}`)
    .replaceAll(/\/etc\/nats-(?:certs\/gateway|ca-cert)\//g, "/run/secrets/tls/")
    .replaceAll(/"\/(?:data|var\/run\/nats\/)/g, `"${deployment.dir}/${name}-`)
    .replaceAll(/"http_port": (\d+)/g, '"http": "0.0.0.0:$1"')
    .replaceAll(/"port": (\d+)/g, '"listen": "0.0.0.0:$1"');
}

testUnless(
  whyNo("helm", helm) ?? whyNoDeployment(),
  "a new super-cluster with the files of both charts elects its leader, and has no way around the tunnels",
  async () => {
    const deployment = new Deployment(REGIONS.flatMap(hostsOf));
    const addressesOf = (region: string, pods: readonly string[]) =>
      pods.map((pod) => deployment.addressOf(`${region}-${pod}`));
    const answers = async (address: string, path: string) =>
      (await fetch(`http://${address}:8222${path}`, { keepalive: false })).ok;
    try {
      // East is ready while west does not exist.
      for (const region of REGIONS) {
        const tunnels = install("isthmus", region, tunnelValues(region));
        for (const pod of TUNNEL_PODS) {
          const config = tunnels.configurations()[`${pod}.yaml`]!.replaceAll("nats-headless", `$&.${region}`);
          await deployment.start(`${region}-${pod}`, { isTunnel: true, config });
        }
        for (const address of addressesOf(region, TUNNEL_PODS))
          expect([await answers(address, "/livez"), await answers(address, "/readyz")]).toEqual([
            true,
            false,
          ]);
        const nats = install("nats", region, natsValues(region), valuesInNotes(tunnels.text));
        for (const name of NATS_PODS.map((pod) => `${region}-${pod}`)) {
          const config = natsConfig(deployment, region, name, nats.configurations()["nats.conf"]!);
          await deployment.start(name, { isNats: true, config, env: { SERVER_NAME: name } });
        }
        for (const address of addressesOf(region, TUNNEL_PODS))
          await until("the tunnel is ready", () => answers(address, "/readyz"), 30_000);
      }
      for (const [region, port] of Object.entries({ east: 7302, west: 7301 })) {
        const tunnels = addressesOf(region, TUNNEL_PODS).map((address) => `${address}:${port}`);
        await dialOnly(addressesOf(region, NATS_PODS), tunnels);
      }
      const servers = REGIONS.flatMap((region) => addressesOf(region, NATS_PODS));
      // The startup probe of NATS's chart needs the meta leader.
      for (const address of servers)
        await until("it has started", () => answers(address, "/healthz"), 60_000);
      const clients = await Promise.all(
        servers.map((address) => connect({ servers: address, ...APP_LOGIN })),
      );
      await allReach(...clients).finally(() => Promise.all(clients.map((client) => client.close())));
      for (const region of REGIONS) await deployment.hasNoProblems(`${region}-isthmus-0`);
    } finally {
      await deployment.close();
    }
  },
);
