// A tunnel beside a nats-server of the lab, as `isthmus tunnel run` puts it there.

import { rmSync } from "node:fs";
import { join } from "node:path";
import { commandFor, ISTHMUS_COMMAND, type Member } from "../member.ts";
import { freePorts } from "../ports.ts";
import { until } from "../wait.ts";
import type { Keys, World } from "./world.ts";

/** The default port would need root. */
export const HOP_PORT = 7219;

export interface HostTunnelLayout {
  /** The file of `-c`. */
  readonly additions?: Keys;
  /** Runs the tunnel, in place of the lab's Isthmus. */
  readonly command?: readonly string[] | undefined;
}

export class HostTunnel {
  readonly tunnel: Member;
  /** The file that the tunnel writes for its server. */
  readonly written: string;
  /** The command that runs Isthmus. It is a part of the tunnel's command line. */
  #installed: readonly string[];

  /** Starts nothing. The tunnel runs in the network of its server. */
  constructor(
    world: World,
    readonly server: Member,
    { additions = {}, command = ISTHMUS_COMMAND }: HostTunnelLayout = {},
  ) {
    const ports = { ...freePorts(), gateway: server.ports.gateway };
    const own = { listen: undefined, admin: join(world.dir, `${ports.monitor}.sock`) };
    this.tunnel = world.add(`tunnel.${server.name}`, "isthmus", { ...own, ...additions }, ports);
    this.written = join(world.dir, `${server.name}.tunnel`, "nats.conf");
    // An earlier test may have used this folder, and a new host must not inherit its settings.
    rmSync(`${this.written}.last-good`, { force: true });
    const enter = server.command?.slice(0, -commandFor(server.kind).length) ?? [];
    const files = ["--nats-conf", server.file, "--write", this.written];
    this.tunnel.command = [...enter, ...command, "tunnel", "run", ...files, `--loopback-port=${HOP_PORT}`];
    this.#installed = command;
  }

  /** Replaces the executable, as a package does. It runs from the tunnel's next start on. */
  install(command: readonly string[]): void {
    const line = this.tunnel.command!;
    const length = this.#installed.length;
    this.tunnel.command = line.toSpliced(line.indexOf("tunnel") - length, length, ...command);
    this.#installed = command;
  }

  get isEnabled(): boolean {
    return this.server.startFile !== undefined;
  }

  /** Stops the server if it runs, and starts it behind its tunnel. */
  async enable(): Promise<void> {
    await this.server.stop();
    await this.tunnel.stop();
    await this.server.write();
    await this.tunnel.start();
    this.server.startFile = this.written;
    await this.server.start();
  }

  /** Waits until the tunnel has found its server, and accepts peers. */
  async untilServing(): Promise<void> {
    const url = `${this.tunnel.monitorUrl}/readyz?now=1`;
    await until("the tunnel has found its server", async () => (await fetch(url)).ok);
  }

  /** Stops both, and starts the server with its own file. */
  async disable(): Promise<void> {
    await this.server.stop();
    await this.tunnel.stop();
    this.server.startFile = undefined;
    await this.server.start();
  }
}
