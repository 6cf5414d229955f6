// A super-cluster of NATS's own chart that was set up without Isthmus in mind: one JetStream, and gateways
// with TLS and a password from a secret. Each region is a namespace with the release `nats`.
// East has a load balancer for each pod, and the pod security standard restricted. West has one load balancer
// for all pods, and runs as root like the chart's default.

import { chmodSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { NATS_CHART } from "../lab/tools/helm.ts";
import { type Cluster, HOST_NAME } from "./cluster.ts";
import { NATS_TAG, REGISTRY } from "./images.ts";

export const REGIONS = ["east", "west"] as const;
export type RegionName = (typeof REGIONS)[number];
export const PODS = ["nats-0", "nats-1", "nats-2"];
export const APP_LOGIN = { user: "app", pass: "secret" };
export const GATEWAY_HOSTS = {
  east: PODS.map((pod) => `${pod}.east.example.com`),
  west: ["west.example.com"],
};

const RESTRICTED = {
  securityContext: {
    runAsNonRoot: true,
    runAsUser: 1000,
    allowPrivilegeEscalation: false,
    readOnlyRootFilesystem: true,
    capabilities: { drop: ["ALL"] },
    seccompProfile: { type: "RuntimeDefault" },
  },
};

/** The chart probes every 10 s, which would only make the test longer. */
const QUICK = { initialDelaySeconds: 0, periodSeconds: 1, failureThreshold: 180 };

/** Creates what the region has beside its release, installs that, and returns Helm's result. */
export async function installRegion(cluster: Cluster, region: RegionName) {
  const labels = { "pod-security.kubernetes.io/enforce": region === "east" ? "restricted" : "privileged" };
  await cluster.request("POST", "namespaces", { metadata: { name: region, labels } });
  const create = (kind: string, body: object) =>
    cluster.request("POST", `namespaces/${region}/${kind}`, body);
  await cluster.certify(region, "gateway", GATEWAY_HOSTS[region]);
  const accounts = `accounts { SYS {}, APP { jetstream: enabled, users: [${JSON.stringify(APP_LOGIN)}] } }`;
  const stringData = { "accounts.conf": accounts, password: "gateway-pass" };
  await create("secrets", { metadata: { name: "logins" }, stringData });
  for (const [at, host] of GATEWAY_HOSTS[region].entries()) {
    const selector =
      region === "east"
        ? { "statefulset.kubernetes.io/pod-name": PODS[at] }
        : { "app.kubernetes.io/component": "nats" };
    const ports = [{ port: 7222, targetPort: "gateway" }];
    const spec = { type: "LoadBalancer", publishNotReadyAddresses: true, selector, ports };
    await create("services", {
      metadata: { name: `gateway-${at}`, annotations: { [HOST_NAME]: host } },
      spec,
    });
  }
  for (const pod of PODS) await createVolume(cluster, `${region}-${pod}`);
  return cluster.deploy(region, "nats", NATS_CHART, valuesOf(region));
}

async function createVolume(cluster: Cluster, name: string): Promise<void> {
  const path = join(cluster.dir, name);
  mkdirSync(path);
  chmodSync(path, 0o777);
  const spec = { capacity: { storage: "10Gi" }, accessModes: ["ReadWriteOnce"], hostPath: { path } };
  await cluster.request("POST", "persistentvolumes", { metadata: { name }, spec });
}

function valuesOf(region: RegionName): object {
  const security = region === "east" ? RESTRICTED : {};
  const gateway = {
    name: region,
    advertise: "<< $ADVERTISE >>",
    authorization: { user: "gateway", password: "<< $PASSWORD >>" },
    gateways: REGIONS.map((name) => ({
      name,
      urls: GATEWAY_HOSTS[name].map((host) => `nats://gateway:gateway-pass@${host}:7222`),
    })),
  };
  const mount = { name: "logins", mountPath: "/etc/nats-logins" };
  const volume = { name: "logins", secret: { secretName: "logins" } };
  return {
    global: { image: { registry: REGISTRY } },
    config: {
      serverNamePrefix: `${region}-`,
      cluster: { enabled: true, merge: { name: region } },
      jetstream: { enabled: true, fileStore: { maxSize: "64Mi" } },
      gateway: { enabled: true, tls: { enabled: true, secretName: "gateway" }, merge: gateway },
      merge: {
        $include: "../nats-logins/accounts.conf",
        system_account: "SYS",
        lame_duck_grace_period: "2s",
      },
    },
    tlsCA: { enabled: true, secretName: "gateway" },
    container: {
      image: { tag: NATS_TAG },
      env: {
        ADVERTISE: `${GATEWAY_HOSTS[region][0]!.replace(PODS[0]!, "$(POD_NAME)")}:7222`,
        PASSWORD: { valueFrom: { secretKeyRef: { name: "logins", key: "password" } } },
      },
      merge: { startupProbe: QUICK, readinessProbe: QUICK, ...security },
      patch: [{ op: "add", path: "/volumeMounts/-", value: mount }],
    },
    reloader: { merge: security },
    statefulSet: { patch: [{ op: "add", path: "/spec/template/spec/volumes/-", value: volume }] },
    natsBox: { enabled: false },
  };
}
