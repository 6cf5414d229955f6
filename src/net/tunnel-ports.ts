// The listeners on which a tunnel accepts the gateway connections of its own cluster: a port for each region.

import { Stage, type Staged, takePort } from "../lib/staged.ts";
import type { Address, Session } from "../sessions/common/session.ts";
import type { SessionTransport } from "../sessions/common/transport.ts";
import type { Driver } from "./driver.ts";
import { Listener } from "./listener.ts";
import type { ListenerTls } from "./tls/settings.ts";

class TunnelListener extends Listener {
  protected override session(address: Address, { certificate }: SessionTransport): Session {
    const { core, clock } = this.driver;
    return core.tunnel!.acceptGateway(address, clock.now(), certificate, this.port, true);
  }
}

export class TunnelPorts {
  /** By port. */
  #listeners = new Map<number, Listener>();

  constructor(private readonly driver: Driver) {}

  /** Opens the listeners that are new. `ports` maps each region to its port. The returned `use` closes the
   *  listeners that are no longer listed. On failure, closes the new listeners again and throws an Error that
   *  names the configuration key. */
  stage(hostname: string, ports: ReadonlyMap<string, number>, tls: ListenerTls): Staged {
    const stage = new Stage();
    const next = new Map<number, Listener>();
    for (const [region, port] of ports) {
      const old = this.#listeners.get(port) ?? null;
      const open = (): Listener => new TunnelListener(this.driver, "gateway", tls, hostname, port);
      try {
        const isKept = old?.hostname === hostname;
        next.set(port, isKept ? old : stage.add({ ...takePort(old, open), use() {} }).listener);
      } catch (error) {
        stage.drop();
        throw new Error(
          `Error listening on gateway.gateways[${region}].tunnel_port: ${(error as Error).message}`,
        );
      }
    }
    const use = (): void => {
      for (const [port, old] of this.#listeners) if (next.get(port) !== old) old.stop();
      this.#listeners = next;
    };
    return { use, drop: () => stage.drop() };
  }

  setAccepting(port: number, isAccepting: boolean): void {
    const listener = this.#listeners.get(port);
    if (isAccepting) listener?.reopen();
    else listener?.stop();
  }

  setTls(tls: ListenerTls): void {
    for (const listener of this.#listeners.values()) listener.tls = tls;
  }

  stop(): void {
    for (const listener of this.#listeners.values()) listener.stop();
    this.#listeners.clear();
  }
}
