// The Helm chart: Kubernetes knows every field that it writes, `isthmus check` has nothing to say about the
// configurations, and the servers of two regions connect to each other with them.

import { afterAll, expect, setDefaultTimeout, test } from "bun:test";
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, credsAuthenticator } from "@nats-io/transport-node";
import { parse, parseAllDocuments } from "yaml";
import { readConfiguration } from "../../src/config/read/read.ts";
import { formatDiagnostic } from "../../src/config/schema/diagnostic.ts";
import { PRODUCT_VERSION } from "../../src/lib/version.ts";
import { requestAt } from "../../src/monitoring/requests.ts";
import { ROOT } from "../architecture/sources.ts";
import { Operator } from "../lab/operator.ts";
import { guardProcesses } from "../lab/process.ts";
import { describeUnless, testUnless, whyNo } from "../lab/skip.ts";
import { findTool } from "../lab/tools/find.ts";
import { Deployment, whyNoDeployment } from "../lab/topology/deployment.ts";
import { allReach, collect, reaches } from "../lab/traffic/messages.ts";
import { eventually, until } from "../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

const CHART = join(ROOT, "packaging/helm/isthmus");

/** Where kubernetes-types has the type of each kind. The other kinds are of operators. */
const TYPES: Readonly<Record<string, string>> = {
  ConfigMap: "core/v1",
  NetworkPolicy: "networking/v1",
  PodDisruptionBudget: "policy/v1",
  Service: "core/v1",
  StatefulSet: "apps/v1",
};
const OPERATED = ["Certificate", "ServiceMonitor"];

interface Manifest {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly labels: Readonly<Record<string, string>> };
  readonly data: Readonly<Record<string, string>>;
  readonly spec: { readonly template: { readonly spec: Pod } };
}
interface Pod {
  readonly containers: readonly [Container];
}
interface Container {
  readonly volumeMounts: readonly { readonly mountPath: string }[];
  readonly [probe: `${string}Probe`]: { readonly httpGet: { readonly path: string } };
}

const helm = findTool("helm");
const dir = mkdtempSync(join(tmpdir(), "isthmus-chart-"));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

/** The values in the guide. The first are a whole example. */
const PAGE = readFileSync(join(ROOT, "docs/how-to/kubernetes.md"), "utf8");
const BLOCKS = [...PAGE.matchAll(/^```yaml part values\n([\s\S]*?)^```$/gm)].map(([, text]) => text!);
/** Opens a port at which clients connect directly to the active sidecar. */
const CLIENT_PORT = `
config:
  merge:
    listen: 0.0.0.0:4222
    accounts:
      APP: { users: [ { user: app, password_file: /run/secrets/app/password } ] }
secretNames: [nats-app, nats-inspect, app]
networkPolicy:
  merge:
    spec:
      ingress:
        - ports: [ { port: gateway } ]
        - ports: [ { port: monitor }, { port: 4222 } ]
          from: [ { namespaceSelector: {} } ]
`;
const EXAMPLE = join(dir, "example.yaml");
writeFileSync(EXAMPLE, BLOCKS[0]!);

function runHelm(...args: string[]): { readonly code: number; readonly out: string; readonly err: string } {
  const run = Bun.spawnSync([helm!, ...args], { cwd: ROOT, stdout: "pipe", stderr: "pipe" });
  return { code: run.exitCode ?? 1, out: `${run.stdout}`, err: `${run.stderr}` };
}

/** What the chart writes with the example's values and `values`. */
function rendered(values: object = {}): string {
  const file = join(dir, "values.json");
  writeFileSync(file, JSON.stringify(values));
  const { out, err } = runHelm("template", "isthmus", CHART, "-n", "nats", "-f", EXAMPLE, "-f", file);
  expect(err).toBe("");
  return out;
}

function manifestsOf(text: string): Manifest[] {
  return parseAllDocuments(text).map((document) => {
    expect(document.errors).toEqual([]);
    return document.toJS() as Manifest;
  });
}

const find = (manifests: readonly Manifest[], kind: string): Manifest =>
  manifests.find((manifest) => manifest.kind === kind)!;

/** The configuration of each pod. */
const configurationsOf = (text: string): Readonly<Record<string, string>> =>
  find(manifestsOf(text), "ConfigMap").data;

describeUnless(whyNo("helm", helm), "the chart", () => {
  test("has no error for helm lint, and the version of the product", () => {
    expect(runHelm("lint", "--strict", CHART, "-f", EXAMPLE)).toMatchObject({ code: 0, err: "" });
    expect(runHelm("lint", CHART)).toMatchObject({
      code: 0,
      err: expect.stringContaining("config.gateway.name"),
    });
    const versions = /^version: (.*)\nappVersion: (.*)$/m.exec(
      readFileSync(join(CHART, "Chart.yaml"), "utf8"),
    )!;
    expect(versions.slice(1)).toEqual([PRODUCT_VERSION, PRODUCT_VERSION]);
  });

  test("Kubernetes knows every field", () => {
    const withCertManager = { config: { gateway: { tls: { secretName: "" } } } };
    const manifests = manifestsOf(rendered({ serviceMonitor: { enabled: true }, ...withCertManager }));
    const typed = manifests.filter(({ kind }) => !OPERATED.includes(kind));
    expect(manifests.length - typed.length).toBe(OPERATED.length);
    const lines = typed.map((manifest) => {
      const type = `import("kubernetes-types/${TYPES[manifest.kind]}").${manifest.kind}`;
      return `(${JSON.stringify(manifest)}) satisfies ${type};\n`;
    });
    const check = (text: string): string => {
      writeFileSync(join(dir, "manifests.ts"), text);
      const flags = ["--noEmit", "--strict", "--skipLibCheck", "--module", "esnext", "--ignoreConfig"];
      const tsc = [join(ROOT, "node_modules/.bin/tsc"), ...flags, "--moduleResolution", "bundler"];
      return `${Bun.spawnSync([...tsc, "manifests.ts"], { cwd: dir, stdout: "pipe" }).stdout}`;
    };
    symlinkSync(join(ROOT, "node_modules"), join(dir, "node_modules"));
    expect(check(lines.join(""))).toBe("");
    expect(check(lines.join("").replace("periodSeconds", "periodMinutes"))).toContain("periodMinutes");
  });

  test("the configuration of every server has no warning, and its files are mounted", () => {
    const text = rendered();
    const { containers } = find(manifestsOf(text), "StatefulSet").spec.template.spec;
    const mounts = containers[0].volumeMounts.map(({ mountPath }) => `${mountPath}/`);
    const configurations = Object.entries(configurationsOf(text));
    expect(configurations.map(([file]) => file)).toEqual(["isthmus-0.yaml", "isthmus-1.yaml"]);
    expect(configurations.map(([, yaml]) => parse(yaml).gateway)).toMatchObject([
      { name: "east/0", advertise: "gw-0.east.example.com:7222" },
      { name: "east/1", advertise: "gw-1.east.example.com:7222" },
    ]);
    for (const [file, configuration] of configurations) {
      const { warnings } = readConfiguration(configuration, { file, environment: {} });
      expect(warnings.map(formatDiagnostic)).toEqual([]);
      const files = [...configuration.matchAll(/ (\/run\/\S+)/g)].map(([, path]) => path!);
      expect(files.length).toBeGreaterThan(5);
      for (const path of files)
        expect([path, mounts.some((mount) => path.startsWith(mount))]).toEqual([path, true]);
    }
    for (const probe of ["startupProbe", "livenessProbe", "readinessProbe"] as const)
      expect(requestAt(containers[0][probe]!.httpGet.path.split("?")[0]!)?.isProbe).toBe(true);
  });

  test("each pair has a container, whose ports are published, admitted and scraped", () => {
    const values = parse(BLOCKS[1]!);
    // In YAML 1.1, which Helm reads, an unquoted n means false.
    values.config.pairs.n = ["ORDERS"];
    const text = rendered(values);
    const specsOf = (wanted: string): unknown[] =>
      manifestsOf(text).flatMap(({ kind, spec }) => (kind === wanted ? [spec] : []));
    const pairs = [
      { pair: "a", suffix: "", gateway: 7222, monitor: 8443 },
      { pair: "b", suffix: "-b", gateway: 7232, monitor: 8453 },
      { pair: "n", suffix: "-n", gateway: 7352, monitor: 8573 },
    ];
    const containers = pairs.map(({ pair, suffix, gateway, monitor }) => ({
      name: `isthmus${suffix}`,
      args: ["-c", "/etc/isthmus/$(POD_NAME).yaml", ...(pair === "a" ? [] : ["--pair", pair])],
      ports: [
        { name: `gateway${suffix}`, containerPort: gateway },
        { name: `monitor${suffix}`, containerPort: monitor },
      ],
      readinessProbe: { httpGet: { port: `monitor${suffix}` } },
    }));
    expect(specsOf("StatefulSet")).toMatchObject([{ template: { spec: { containers } } }]);
    const service = (kind: "gateway" | "monitor") => ({
      ports: pairs.map((each) => ({ port: each[kind], targetPort: kind + each.suffix })),
    });
    expect(specsOf("Service")).toMatchObject([service("monitor"), service("gateway"), service("gateway")]);
    const ingress = containers.flatMap(({ ports }) => ports.map(({ name }) => ({ ports: [{ port: name }] })));
    expect(specsOf("NetworkPolicy")).toMatchObject([{ ingress }]);
    const endpoints = pairs.map(({ suffix }) => ({ port: `monitor${suffix}` }));
    expect(specsOf("ServiceMonitor")).toMatchObject([{ endpoints }]);
    for (const { pair, gateway, monitor } of pairs) {
      const source = { file: "isthmus-0.yaml", environment: {}, overrides: { pair } };
      expect(readConfiguration(configurationsOf(text)[source.file]!, source).configuration).toMatchObject({
        gateway: { listen: { port: gateway }, advertise: { port: gateway } },
        monitor: { secureListen: { port: monitor } },
      });
    }
    const twice = ["--set-json", 'config.pairs={"b":["APP"],"c":["APP"]}'];
    expect(runHelm("template", "x", CHART, "-f", EXAMPLE, ...twice).err).toContain(
      "account APP is in two pairs, b and c",
    );
  });

  test("everything can be changed by a merge", () => {
    const text = rendered({
      config: { merge: { gateway: { write_deadline: "25s" } } },
      podTemplate: { merge: { spec: { priorityClassName: "high" } } },
      container: { merge: { resources: { limits: { memory: "4Gi" } } } },
      service: { merge: { spec: { type: "NodePort" } } },
    });
    for (const part of ["write_deadline: 25s", "priorityClassName: high", "memory: 4Gi", "type: NodePort"])
      expect(text).toContain(part);
    expect(text).toContain("memory: 256Mi");
  });

  test("values of NATS's chart have the same effect", () => {
    const image = { registry: "registry.example.com", pullPolicy: "Always", pullSecretNames: ["login"] };
    const text = rendered({
      global: { image, labels: { team: "messaging" }, ofParentChart: true },
      fullnameOverride: "bridge",
      container: {
        env: { GREETING: "hello", TOKEN: { valueFrom: { secretKeyRef: { name: "a", key: "b" } } } },
      },
      podTemplate: {
        topologySpreadConstraints: { zone: { maxSkew: 1, whenUnsatisfiable: "DoNotSchedule" } },
      },
    });
    const manifests = manifestsOf(text);
    for (const { metadata } of manifests) {
      expect(metadata.name).toStartWith("bridge");
      expect(metadata.labels["team"]).toBe("messaging");
    }
    const matchLabels = { "app.kubernetes.io/name": "isthmus", "app.kubernetes.io/instance": "isthmus" };
    expect(find(manifests, "StatefulSet").spec.template.spec).toMatchObject({
      containers: [
        {
          image: `registry.example.com/isthmus:${PRODUCT_VERSION}`,
          imagePullPolicy: "Always",
          env: [
            { name: "POD_NAME" },
            { name: "GREETING", value: "hello" },
            { name: "TOKEN", valueFrom: { secretKeyRef: { name: "a", key: "b" } } },
          ],
        },
      ],
      imagePullSecrets: [{ name: "login" }],
      topologySpreadConstraints: [
        {
          topologyKey: "zone",
          maxSkew: 1,
          whenUnsatisfiable: "DoNotSchedule",
          labelSelector: { matchLabels },
        },
      ],
    });
  });

  test("the notes of the chart warn of a region with one server", () => {
    const gateways = ["east", "west"].map((name) => ({ name, url: `nats://${name}:7222` }));
    const file = join(dir, "one.json");
    writeFileSync(file, JSON.stringify({ config: { gateway: { name: "east", gateways } } }));
    expect(runHelm("install", "isthmus", CHART, "--dry-run=client", "-f", EXAMPLE, "-f", file).out).toContain(
      "It has no standby",
    );
  });

  test("the notes warn of a sidecar that does not read the imports, unless the cluster has none", () => {
    const warns = (...set: string[]): boolean =>
      runHelm("install", "isthmus", CHART, "--dry-run=client", "-f", EXAMPLE, ...set).out.includes("WARNING");
    const without = ["--set-json", 'config.leafnodes.remotes=[{"url":"nats://nats:7422"}]'];
    const stated = ["--set", "config.merge.leafnodes.cluster_has_no_imports=true"];
    expect([warns(), warns(...without), warns(...without, ...stated)]).toEqual([false, true, false]);
  });

  test("the values in the documents, and a port for clients, give configurations without a warning", () => {
    expect(BLOCKS.length).toBe(2);
    for (const block of [...BLOCKS, CLIENT_PORT]) {
      const configurations = Object.entries(configurationsOf(rendered(parse(block) as object)));
      for (const [file, configuration] of configurations) {
        const readFile = () => ({ text: "secret" });
        const { warnings } = readConfiguration(configuration, { file, environment: {}, readFile });
        expect(warnings.map(formatDiagnostic)).toEqual([]);
      }
    }
  });

  test("a missing value is named with an example, and a mistyped one is found", () => {
    const refusal = (...set: string[]): string => runHelm("template", "x", CHART, ...set).err;
    expect(refusal()).toContain("config.gateway.name: write the name of this region, such as east");
    expect(refusal("--set", "config.gateway.name=north", "-f", EXAMPLE)).toContain(
      "config.gateway.gateways: write an entry with name: north and urls: [nats://HOST:7222, ...]",
    );
    expect(refusal("--set-json", "config.leafnodes.remotes=[]", "-f", EXAMPLE)).toContain(
      "config.leafnodes.remotes: several servers need a NATS cluster beside them",
    );
    expect(refusal("--set", "global.image.registry=", "-f", EXAMPLE)).toContain(
      "global.image.registry: write the registry to which you have pushed the image",
    );
    const three = '[{"name":"east","urls":["nats://a:7222","nats://b:7222","nats://c:7222"]}]';
    expect(refusal("--set-json", `config.gateway.gateways=${three}`, "-f", EXAMPLE)).toContain(
      "config.gateway.gateways: a region has at most two sidecars, but the entry east has 3 urls",
    );
    expect(refusal("--set", "config.gatway.name=east")).toContain("'gatway' not allowed");
  });
});

/** A cluster in which APP imports a service, as `nats.conf`, and the files of the secrets in the guide. */
async function operatedCluster(secrets: string) {
  const operator = await Operator.create(dir);
  const [provider, app] = [await operator.account("PROVIDER"), await operator.account("APP")];
  await operator.renew(provider, { exports: [{ type: "service", subject: "svc" }] });
  await operator.renew(app, { imports: [{ type: "service", subject: "svc", account: provider.id }] });
  const permissions = { pub: { allow: ["$SYS.REQ.SERVER.*.ACCOUNTZ"] }, sub: { allow: ["_ISTHMUS.>"] } };
  const files = {
    "nats-app/isthmus.creds": await operator.credentialsFile(app, "isthmus"),
    "nats-inspect/inspect.creds": await operator.credentialsFile(operator.system, "inspect", { permissions }),
    "app.creds": await operator.credentialsFile(app, "app"),
    "provider.creds": await operator.credentialsFile(provider, "provider"),
  };
  for (const [name, file] of Object.entries(files)) cpSync(file, join(secrets, name));
  const tls = { cert_file: "/run/secrets/tls/tls.crt", key_file: "/run/secrets/tls/tls.key" };
  const listeners = { listen: "0.0.0.0:4222", leafnodes: { listen: "0.0.0.0:7422", tls } };
  return JSON.stringify({ ...operator.config(), ...listeners }, null, 2);
}

const why = whyNo("helm", helm) ?? whyNoDeployment();
testUnless(
  why,
  "with the guide's values, a service runs once, and messages cross after a server ended",
  async () => {
    const regions = ["east", "west"];
    const servers = regions.flatMap((region) => [0, 1].map((at) => `${region}-${at}`));
    const hosts = servers.map((name) => `${name},${name.replace(/(\w+)-(\d)/, "gw-$2.$1.example.com")}`);
    const hubs = regions.map((region) => `nats-${region},nats-0.${region},nats-1.${region}`);
    const deployment = new Deployment([...hosts, ...hubs]);
    const secrets = join(dir, "secrets");
    const client = (region: string, user: string) => {
      const authenticator = credsAuthenticator(readFileSync(join(secrets, `${user}.creds`)));
      return connect({ servers: `${deployment.addressOf(`nats-${region}`)}:4222`, authenticator });
    };
    try {
      const config = await operatedCluster(secrets);
      cpSync(join(deployment.certificatesOf("nats-east"), "ca.crt"), join(secrets, "nats-app/ca.crt"));
      for (const region of regions) {
        await deployment.start(`nats-${region}`, { isNats: true, config });
        const text = rendered({ config: { gateway: { name: region } } })
          .replaceAll("nats-headless.nats", region)
          .replaceAll("/run/secrets/nats-", `${secrets}/nats-`);
        for (const [at, configuration] of Object.values(configurationsOf(text)).entries())
          await deployment.start(`${region}-${at}`, { config: configuration });
      }
      const [east, west] = [await client("east", "app"), await client("west", "app")];
      const provider = await client("west", "provider");
      const requests = await collect(provider, "svc");
      await eventually(async () => expect(await deployment.findingsAt("east-0")).toEqual([]), 40_000);
      await allReach(east, west);
      // The request of east is for the service of east.
      east.publish("svc", "east");
      await reaches(east, west);
      west.publish("svc", "west");
      await until("the request of west arrives", () => requests.texts.includes("west"));
      expect(requests.texts).toEqual(["west"]);
      await deployment.stop("east-0");
      await reaches(east, west, 30_000);
      await reaches(west, east, 30_000);
      await Promise.all([east.close(), west.close(), provider.close()]);
    } finally {
      await deployment.close();
    }
  },
);
