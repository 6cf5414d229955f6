// Stands in for the scheduler and the kubelet: runs each pod, probes it, reports its status, and stops it.
// Unlike them it restarts no container, updates no volume, runs no hook, and applies no limits and no
// seccomp profile.

import type { Pod, Probe } from "kubernetes-types/core/v1";
import { until } from "../lab/wait.ts";
import { type Machine, PodContainer } from "./container.ts";

export class Kubelet {
  /** The latest container of each pod, by `namespace/name`. */
  readonly containers = new Map<string, PodContainer>();
  /** All containers so far, by the id of their pod. */
  readonly all = new Map<string, PodContainer>();
  readonly #stopping = new Set<string>();

  constructor(private readonly machine: Machine) {}

  /** Call it several times a second. */
  async sync(): Promise<void> {
    for (const pod of await this.machine.api.list<Pod>("/api/v1/pods")) {
      const { uid = "", deletionTimestamp } = pod.metadata!;
      if (!this.all.has(uid)) await this.#start(pod);
      else if (deletionTimestamp !== undefined && !this.#stopping.has(uid)) void this.#stop(pod);
    }
  }

  async close(): Promise<void> {
    await Promise.all([...this.all.values()].map(({ process }) => process?.kill()));
  }

  async #start(pod: Pod): Promise<void> {
    const { api } = this.machine;
    const { uid = "", name, namespace } = pod.metadata!;
    const container = new PodContainer(this.machine, pod);
    this.all.set(uid, container);
    this.containers.set(`${namespace}/${name}`, container);
    for (const each of this.containers.values()) each.resolve(this.containers.values());
    await api.request("POST", "/api/v1/nodes", { metadata: { name: uid } });
    await api.request("POST", `${pathOf(pod)}/binding`, { metadata: { name }, target: { name: uid } });
    await container.start();
    await this.#report(pod, container, false);
    void this.#watch(pod, container);
  }

  async #watch(pod: Pod, container: PodContainer): Promise<void> {
    const { startupProbe, livenessProbe, readinessProbe } = container.spec;
    const kill = () => container.process!.kill();
    for await (const hasPassed of results(container, startupProbe!)) {
      if (hasPassed) break;
      await kill();
    }
    const watchLiveness = async (): Promise<void> => {
      for await (const hasPassed of results(container, livenessProbe!)) if (!hasPassed) await kill();
    };
    void watchLiveness();
    for await (const isReady of results(container, readinessProbe!))
      await this.#report(pod, container, isReady);
    await this.#report(pod, container, false);
  }

  async #report(pod: Pod, { address: ip }: PodContainer, isReady: boolean): Promise<void> {
    const conditions = [{ type: "Ready", status: isReady ? "True" : "False" }];
    const status = { phase: "Running", podIP: ip, podIPs: [{ ip }], conditions };
    // It fails once the pod is gone, also if a new one has its name.
    const patch = { metadata: { uid: pod.metadata!.uid }, status };
    await this.machine.api.request("PATCH", `${pathOf(pod)}/status`, patch).catch(() => {});
  }

  async #stop(pod: Pod): Promise<void> {
    const { uid = "", deletionGracePeriodSeconds = 0 } = pod.metadata!;
    const process = this.all.get(uid)!.process!;
    this.#stopping.add(uid);
    process.signal("SIGTERM");
    await until("it ends", () => !process.running, deletionGracePeriodSeconds * 1_000).catch(() =>
      process.kill(),
    );
    await this.machine.api.request("DELETE", pathOf(pod), { gracePeriodSeconds: 0, preconditions: { uid } });
  }
}

function pathOf({ metadata }: Pod): string {
  return `/api/v1/namespaces/${metadata!.namespace}/pods/${metadata!.name}`;
}

/** Probes while the container runs. Yields true for each success after none, and false when the failures in a
 *  row reach their threshold. */
async function* results(container: PodContainer, probe: Probe): AsyncGenerator<boolean> {
  await Bun.sleep((probe.initialDelaySeconds ?? 0) * 1_000);
  for (let failures = -1; container.process!.running; await Bun.sleep(probe.periodSeconds! * 1_000)) {
    const before = failures;
    failures = (await container.passes(probe)) ? 0 : Math.max(0, failures) + 1;
    if (failures === 0 ? before !== 0 : failures === probe.failureThreshold) yield failures === 0;
  }
}
