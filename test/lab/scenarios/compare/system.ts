// One of the two systems of a comparison: a deployment in its own packet network, with or without Isthmus.

import type { NatsConnection } from "@nats-io/transport-node";
import { freeze, type Repair } from "../../faults/faults.ts";
import { blackHole, narrow, resetAll } from "../../faults/packet-faults.ts";
import type { Member } from "../../member.ts";
import { monitor } from "../../monitoring/endpoints.ts";
import { until } from "../../wait.ts";
import { type Site, Wan } from "../../wan/wan.ts";
import { BoxDeployment } from "./deployments/box.ts";
import { BoxClusterDeployment } from "./deployments/boxes.ts";
import { type Deployment, type Setting, STEP_MILLIS, settleAll } from "./deployments/deployment.ts";
import { SidecarDeployment } from "./deployments/sidecars.ts";
import { TunnelDeployment } from "./deployments/tunnels.ts";
import {
  type ComparisonPlan,
  type DeploymentName,
  hasSlowUplink,
  type PlannedFault,
  siteOf,
} from "./plan.ts";

const ROUTER_BUFFER_MILLIS = 100;

const DEPLOYMENT_CLASSES: Record<DeploymentName, new (setting: Setting) => Deployment> = {
  tunnels: TunnelDeployment,
  box: BoxDeployment,
  boxes: BoxClusterDeployment,
  sidecars: SidecarDeployment,
  pairs: SidecarDeployment,
};

export class ComparedSystem {
  readonly deployment: Deployment;
  /** The logs of the processes that faults have ended. */
  readonly #earlierLogs: string[] = [];

  /** Starts only the network. `isthmus` is the command that runs Isthmus, or null for a system without it. */
  static async open(name: string, plan: ComparisonPlan, isthmus: readonly string[] | null) {
    const wan = await Wan.open(plan.roundTripMillis, ...new Set(Object.keys(plan.regions).map(siteOf)));
    try {
      return new ComparedSystem(name, plan, wan, isthmus);
    } catch (error) {
      await wan.close();
      throw error;
    }
  }

  private constructor(
    readonly name: string,
    private readonly plan: ComparisonPlan,
    private readonly wan: Wan,
    isthmus: readonly string[] | null,
  ) {
    const sites = Object.fromEntries(this.#regions.map((region) => [region, this.#siteOf(region)]));
    this.deployment = new DEPLOYMENT_CLASSES[plan.deployment]({ plan, sites, isthmus });
  }

  /** Starts the servers and waits until all regions are connected. */
  async start(): Promise<void> {
    const { deployment, plan } = this;
    for (const region of this.#regions) {
      const site = this.#siteOf(region);
      if (hasSlowUplink(region, plan)) narrow(site, plan.linkBytesPerSecond, ROUTER_BUFFER_MILLIS);
      await site.forward(deployment.processes(region).flatMap(({ ports }) => [ports.client, ports.monitor]));
    }
    await deployment.start();
    await deployment.linked();
  }

  /** Waits for JetStream, and moves each meta leader to the same server in both systems. */
  async electMetaLeaders(): Promise<void> {
    await settleAll(this.deployment.metaGroups.map((group) => this.#electFirstOf(group)));
  }

  first(region: string): Member {
    return this.deployment.servers(region)[0]!;
  }

  client(region: string, account: string, inboxPrefix = "_INBOX"): Promise<NatsConnection> {
    return this.deployment.world.client(this.first(region).name, {
      account,
      more: { reconnectTimeWait: 250, inboxPrefix },
    });
  }

  get processes(): Member[] {
    return this.#regions.flatMap((region) => this.deployment.processes(region));
  }

  /** Throws if a process has ended, or if the regions are not connected as planned. */
  async verify(): Promise<void> {
    const ended = this.processes.find(({ running }) => !running);
    if (ended !== undefined) throw new Error(`${ended.name} has ended by itself in ${this.name}`);
    await this.deployment.linked();
  }

  /** Begins a fault of a region's network or of these processes, and returns its repair. */
  async inject({ kind, region }: PlannedFault, targets: readonly Member[]): Promise<Repair> {
    switch (kind) {
      case "reset":
        return resetAll(this.#siteOf(region));
      case "silence":
        return blackHole(this.#siteOf(region));
      case "pause":
      case "pause host": {
        const repairs = targets.map(freeze);
        return () => repairs.map((resume) => resume());
      }
      case "kill":
      case "kill host":
        return this.#end(targets, (member) => member.kill());
      case "restart":
        return this.#end(targets, (member) => member.stop());
      case "lame duck":
        return this.#end(targets, (server) => {
          server.process.signal("SIGUSR2");
          return until(`${server.name} has left lame duck mode`, () => !server.running, STEP_MILLIS);
        });
      case "yield":
        await settleAll(targets.map(requestYield));
        return () => {};
    }
  }

  get logs(): string {
    return [...this.#earlierLogs, ...this.processes.map(logOf)].join("\n");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.processes.map((member) => member.kill()));
    await this.deployment.world.close();
    await this.wan.close();
  }

  get #regions(): string[] {
    return Object.keys(this.plan.regions);
  }

  #siteOf(region: string): Site {
    return this.wan.sites[siteOf(region)]!;
  }

  async #electFirstOf(group: readonly Member[]): Promise<void> {
    type Jsz = { meta_cluster?: { leader?: string; replicas?: { current: boolean }[] } };
    const first = group[0]!;
    const admin = await this.deployment.world.client(first.name, { account: "SYS" });
    const isElected = async (): Promise<boolean> => {
      const { leader, replicas = [] } = (await monitor<Jsz>(first, "jsz")).meta_cluster ?? {};
      if (leader && leader !== first.name) {
        await admin.request(
          "$JS.API.META.LEADER.STEPDOWN",
          JSON.stringify({ placement: { preferred: first.name } }),
        );
        await Bun.sleep(4 * this.plan.roundTripMillis + 200);
      }
      return leader === first.name && replicas.filter(({ current }) => current).length === group.length - 1;
    };
    await until(`${first.name} is the meta leader in ${this.name}`, isElected, STEP_MILLIS);
  }

  /** Ends these processes. The repair starts Isthmus first, because a server needs its tunnel. */
  async #end(members: readonly Member[], end: (member: Member) => Promise<unknown>): Promise<Repair> {
    await settleAll(members.map(end));
    this.#earlierLogs.push(...members.map(logOf));
    return async () => {
      await settleAll(members.filter(({ kind }) => kind === "isthmus").map((member) => member.start()));
      await settleAll(members.filter(({ kind }) => kind !== "isthmus").map((server) => server.start()));
    };
  }
}

/** Does what `isthmus yield` does. Like an operator, it tries again if the sidecar refuses. */
function requestYield({ name, config }: Member): Promise<boolean> {
  const hasYielded = async (): Promise<boolean> => {
    const answer = await fetch("http://isthmus/-/yield", { method: "POST", unix: config["admin"] as string });
    if (!answer.ok) throw new Error(await answer.text());
    return true;
  };
  return until(`${name} yields`, hasYielded, STEP_MILLIS);
}

function logOf({ name, log }: Member): string {
  return `--- ${name}\n${log}`;
}
