// What NATS's own chart writes with the values in packaging/helm. test/kubernetes runs it on a real node.

import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Container, PodSpec } from "kubernetes-types/core/v1";
import { parse, parseAllDocuments } from "yaml";
import { PRODUCT_VERSION } from "../../src/lib/version.ts";
import { isthmus } from "../lab/admin.ts";
import { blocksOf, readPage } from "../lab/page.ts";
import { freePort } from "../lab/ports.ts";
import { describeUnless, whyNo } from "../lab/skip.ts";
import { findTool } from "../lab/tools/find.ts";
import { BOX_VALUES, NATS_CHART, TUNNEL_VALUES } from "../lab/tools/helm.ts";

const helm = findTool("helm");
const dir = mkdtempSync(join(tmpdir(), "isthmus-nats-chart-"));
afterAll(() => rmSync(dir, { recursive: true }));

const WRITTEN = "/var/lib/isthmus/nats.conf";
const add = (path: string, value: unknown) => ({ op: "add", path, value });

const PLAIN = {
  config: { gateway: { enabled: true, merge: { gateways: [{ name: "west", url: "nats://west:7222" }] } } },
  natsBox: { enabled: false },
  isthmus: { image: { registry: "registry.example.com" } },
};

/** Values with a merge, a patch or a template wherever the chart lets them change the pod. */
const CUSTOM = {
  config: { gateway: { tls: { enabled: true, secretName: "gateway" } }, jetstream: { enabled: true } },
  tlsCA: { enabled: true, configMapName: "ca" },
  container: {
    env: { REGION: { $tplYaml: "{{ .Release.Name }}" } },
    merge: { envFrom: [{ secretRef: { name: "logins" } }], securityContext: { runAsUser: 1000 } },
    patch: [add("/args/0", "-D"), add("/volumeMounts/-", { name: "operator", mountPath: "/etc/operator" })],
  },
  podTemplate: {
    merge: { spec: { initContainers: [{ name: "prepare", image: "prepare" }] } },
    patch: [add("/spec/volumes/-", { name: "operator", secret: { secretName: "operator" } })],
  },
  statefulSet: {
    patch: [{ $tplYamlSpread: JSON.stringify([add("/spec/template/spec/containers/0", { name: "first" })]) }],
  },
  configMap: { merge: { data: { "more.conf": "debug: true" } } },
};

/** Renders a release. `values` follow PLAIN; a text is a flag. */
function render(...values: (object | string)[]) {
  const flags = [PLAIN, ...values].map((each, at) => {
    if (typeof each === "string") return each;
    writeFileSync(join(dir, `${at}.json`), JSON.stringify(each));
    return `--values=${dir}/${at}.json`;
  });
  const { stdout, stderr } = Bun.spawnSync([helm!, "template", "east", NATS_CHART, ...flags]);
  const manifests = parseAllDocuments(`${stdout}`).map((each) => each.toJS());
  const find = (kind: string) => manifests.find((each) => each?.kind === kind);
  const pod: PodSpec = find("StatefulSet")?.spec.template.spec;
  const files: Record<string, string> = find("ConfigMap")?.data;
  return { error: `${stderr}`, manifests, pod, files };
}

const TUNNEL = `--values=${TUNNEL_VALUES}`;
const named = (pod: PodSpec, name: string): Container =>
  [...pod.containers, ...(pod.initContainers ?? [])].find((each) => each.name === name)!;

describeUnless(whyNo("helm", helm), "the values for NATS's chart", () => {
  test.each([
    ["the chart's defaults", {}],
    ["the user's merges and patches", CUSTOM],
  ])("add a sidecar container and change the nats-server's file, and keep %s", (_, values) => {
    const [expected, actual] = [render(values), render(values, TUNNEL)];
    const nats = named(expected.pod, "nats");
    nats.args = nats.args!.with(-1, WRITTEN);
    nats.volumeMounts!.push({ name: "isthmus", mountPath: "/var/lib/isthmus", readOnly: true });
    const tunnel = { name: "isthmus", image: `registry.example.com/isthmus:${PRODUCT_VERSION}` };
    expected.pod.initContainers ??= [];
    expected.pod.initContainers.push(expect.objectContaining({ ...tunnel, restartPolicy: "Always" }));
    expected.pod.volumes!.push(
      { name: "isthmus", emptyDir: {} },
      { name: "isthmus-run", emptyDir: { medium: "Memory" } },
    );
    expected.files["isthmus.yaml"] = "{}";
    expect(actual.error).toBe("");
    expect(actual.manifests).toEqual(expected.manifests);
  });

  test("give the tunnel the nats-server's variables, user and files, but not its data", () => {
    const { pod } = render(TUNNEL, CUSTOM);
    const [{ env, envFrom, securityContext }, tunnel] = [named(pod, "nats"), named(pod, "isthmus")];
    expect(env).toContainEqual({ name: "REGION", value: "east" });
    expect(tunnel).toMatchObject({ env, envFrom, securityContext });
    const mounted = ["isthmus", "isthmus-run", "config", "pid", "tls-ca", "gateway-tls", "operator"];
    expect(tunnel.volumeMounts!.map(({ name }) => name)).toEqual(mounted);
  });

  test("change nothing while they are not enabled", () => {
    const { error, manifests } = render(CUSTOM, TUNNEL, "--set=isthmus.enabled=false");
    expect([error, manifests]).toEqual(["", render(CUSTOM).manifests]);
  });

  test("write files and arguments that a tunnel accepts, with the guide's additions", async () => {
    const shown = blocksOf(readPage("docs/how-to/kubernetes.md")).find(({ marks }) => marks[2] === "nats")!;
    const values = parse(shown.text);
    const { pod, files } = render(TUNNEL, values, { config: { merge: { server_name: "nats-0" } } });
    const tunnel = named(pod, "isthmus");
    expect(tunnel).toMatchObject(values.isthmus.merge);
    expect(parse(files["isthmus.yaml"]!)).toEqual(values.isthmus.config);
    for (const [name, text] of Object.entries(files)) await Bun.write(`${dir}/etc/nats-config/${name}`, text);
    const words = tunnel.args!.map((word) => word.replace(/^\//, `${dir}/`));
    expect(await isthmus(...words, "-t", "--loopback-port", `${freePort()}`)).toMatchObject({ code: 0 });
  });

  test.each([
    ["isthmus.image.registry: write the registry", "--set=isthmus.image.registry="],
    ["this release has no gateway", "--set=config.gateway.enabled=false"],
    ["needs Kubernetes 1.29 or later", "--kube-version=1.28.9"],
    ["the container nats must have --config", "--set=container.merge.args={--config=/nats.conf}"],
    ["isthmus.confg: there is no such value", "--set=isthmus.confg.http=8221"],
  ])("refuse a release that cannot work: %s", (message, flag) => {
    expect(render(TUNNEL, flag).error).toContain(message);
  });
});

describeUnless(whyNo("helm", helm), "the values for gateway boxes in NATS's chart", () => {
  const BOX = [`--values=${BOX_VALUES}`, "--set=container.image.registry=registry.example.com"];

  test("replace the nats-server, and keep the user's patches", () => {
    const { error, pod } = render(...BOX, CUSTOM, "--set=config.jetstream.enabled=false");
    const box = named(pod, "nats");
    expect([error, box.image]).toEqual(["", `registry.example.com/isthmus:${PRODUCT_VERSION}`]);
    for (const list of [box.volumeMounts!, pod.volumes!])
      expect(list.map(({ name }) => name).slice(-3)).toEqual(["operator", "isthmus", "isthmus-run"]);
  });

  test.each([
    ["container.image.registry: write the registry", "--set=container.image.registry="],
    ["a gateway box stores no streams", "--set=config.jetstream.enabled=true"],
  ])("refuse a release that cannot work: %s", (message, flag) => {
    expect(render(...BOX, flag).error).toContain(message);
  });
});
