// Stands in for the load balancers of a cloud. Each forwards TCP to the ready endpoint of its service.

import { connect, createServer, type Server, type Socket } from "node:net";
import type { Service } from "kubernetes-types/core/v1";
import type { EndpointSlice } from "kubernetes-types/discovery/v1";
import type { Machine } from "./container.ts";

export const HOST_NAME = "external-dns.alpha.kubernetes.io/hostname";

interface Balancer {
  readonly server: Server;
  target: { readonly host: string; readonly port: number; readonly usableAt: number } | null;
}

export class LoadBalancers {
  /** How long a new endpoint gets no connections, as during a cloud's first health checks. */
  delayMillis = 0;
  readonly #balancers = new Map<string, Balancer>();

  constructor(private readonly machine: Machine) {}

  /** Call it several times a second. */
  async sync(): Promise<void> {
    const { api } = this.machine;
    const slices = await api.list<EndpointSlice>("/apis/discovery.k8s.io/v1/endpointslices");
    for (const service of await api.list<Service>("/api/v1/services")) {
      if (service.spec!.type !== "LoadBalancer") continue;
      const uid = service.metadata!.uid!;
      const balancer = this.#balancers.get(uid) ?? (await this.#create(service));
      const slice = slices.find(({ metadata }) => metadata!.ownerReferences?.[0]?.uid === uid);
      const host = slice?.endpoints?.find(({ conditions }) => conditions?.ready)?.addresses[0];
      if (host === balancer.target?.host) continue;
      const usableAt = performance.now() + this.delayMillis;
      balancer.target = host === undefined ? null : { host, port: slice!.ports![0]!.port!, usableAt };
    }
  }

  close(): void {
    for (const { server } of this.#balancers.values()) server.close();
  }

  async #create({ metadata, spec }: Service): Promise<Balancer> {
    const { uid = "", name, namespace, annotations } = metadata!;
    const ip = this.machine.hosts[annotations![HOST_NAME]!]!;
    const server = createServer({ allowHalfOpen: true, noDelay: true }, (client) =>
      forward(client, balancer),
    );
    const balancer: Balancer = { server: server.listen(spec!.ports![0]!.port, ip), target: null };
    this.#balancers.set(uid, balancer);
    const status = { loadBalancer: { ingress: [{ ip }] } };
    await this.machine.api.request("PATCH", `/api/v1/namespaces/${namespace}/services/${name}/status`, {
      status,
    });
    return balancer;
  }
}

function forward(client: Socket, { target }: Balancer): void {
  if (target === null || performance.now() < target.usableAt) return void client.destroy();
  const pod = connect({ host: target.host, port: target.port, allowHalfOpen: true, noDelay: true });
  for (const [from, to] of [
    [client, pod],
    [pod, client],
  ] as const)
    from.on("error", () => to.destroy()).pipe(to);
}
