// The listeners on which a tunnel accepts the local cluster's gateway connections. Each remote region has its
// own listener, either on a configured `tunnel_port` or on the loopback hop between the tunnel and its
// co-located nats-server.

import { X509Certificate } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { Stage, type Staged, takePort } from "../../lib/staged.ts";
import type { LoopbackListener } from "../gateway/dial-request.ts";
import type { Address, Session } from "../session/session.ts";
import type { SessionTransport } from "../session/transport.ts";
import { keyDigestOf } from "../tls/certificate.ts";
import { type SecureSocket, TlsContext } from "../tls/context.ts";
import { issue } from "../tls/issue.ts";
import { SYSTEM_TLS } from "../tls/options.ts";
import type { ListenerTls, TlsPolicy } from "../tls/settings.ts";
import type { Driver } from "./driver.ts";
import { Listener } from "./listener.ts";

class TunnelListener extends Listener {
  region = "";
  /** For a loopback listener, the hosts for which its certificate was issued. It is null if the listener uses
   *  the certificate from `gateway.tls`. */
  hosts: readonly string[] | null = null;

  protected override get policy(): TlsPolicy {
    return this.hosts === null ? super.policy : this.tls;
  }

  protected override session(address: Address, { certificate }: SessionTransport): Session {
    const { core, clock } = this.driver;
    return core.acceptGateway(address, clock.now(), certificate, this.port, this.region);
  }
}

/** The TLS context of a listener for the co-located nats-server. It admits only a peer with the pinned key,
 *  and ignores the validity dates of that peer's certificate; see appliance/server-certificate.ts. */
class LoopbackTls extends TlsContext {
  constructor(key: string, ca: string, hosts: readonly string[]) {
    const [cert, pinned] = [issue(key, "leaf", hosts), [keyDigestOf(new X509Certificate(ca))]];
    super({ ...SYSTEM_TLS, cert, key, ca, verify: true, insecure: true, pinned });
  }

  /** Checks the connecting nats-server in the same way as when the tunnel dials it. Because `insecure` is
   *  set, only the pinned key counts. */
  override refusalOfClient(socket: SecureSocket, success: boolean, error: Error | null | undefined) {
    return this.refusalOfServer(socket, success, error, [""]);
  }
}

export class TunnelPorts {
  /** The listeners that are configured with `tunnel_port`, by port. */
  #configured = new Map<number, TunnelListener>();
  /** The listeners of the loopback hop, by region. */
  readonly #loopbackListeners = new Map<string, TunnelListener>();

  constructor(private readonly driver: Driver) {}

  /** Opens the listeners that are new. `ports` maps each region to its port. The returned `use` closes the
   *  listeners that are no longer listed. On failure, closes the new listeners again and throws an Error that
   *  names the configuration key. */
  stage(hostname: string, ports: ReadonlyMap<string, number>, tls: ListenerTls): Staged {
    const stage = new Stage();
    const next = new Map<number, TunnelListener>();
    for (const [region, port] of ports) {
      const old = this.#configured.get(port) ?? null;
      const open = () => new TunnelListener(this.driver, "gateway", tls, hostname, port);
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
      for (const [port, old] of this.#configured) if (next.get(port) !== old) old.stop();
      for (const [region, port] of ports) next.get(port)!.region = region;
      this.#configured = next;
    };
    return { use, drop: () => stage.drop() };
  }

  /** Opens or closes the listener on a `tunnel_port`, or the listener on `gateway.listen`. */
  setAccepting(port: number | "listen", isAccepting: boolean): void {
    const listener = port === "listen" ? this.driver.listeners.of("gateway") : this.#configured.get(port);
    if (isAccepting) listener?.reopen();
    else listener?.stop();
  }

  /** Opens the region's listener on the loopback hop, or closes it if `loopback` is null. Returns null on
   *  success, and otherwise the error message. */
  setLoopbackListener(region: string, loopback: LoopbackListener | null): string | null {
    const old = this.#loopbackListeners.get(region);
    if (loopback === null) {
      old?.stop();
      this.#loopbackListeners.delete(region);
      return null;
    }
    const hosts = [loopback.host, ...loopback.names];
    if (isDeepStrictEqual(hosts, old?.hosts)) return null;
    const { files } = this.driver.gatewayTls(loopback.cluster).context!;
    const tls = { context: new LoopbackTls(files.key!, files.ca!, hosts), handshakeFirst: true };
    try {
      const listener = old ?? new TunnelListener(this.driver, "gateway", tls, loopback.host, loopback.port);
      this.#loopbackListeners.set(region, Object.assign(listener, { region, hosts, tls }));
      return null;
    } catch (error) {
      return (error as Error).message;
    }
  }

  setTls(tls: ListenerTls): void {
    for (const listener of this.#configured.values()) listener.tls = tls;
  }

  stop(): void {
    for (const listeners of [this.#configured, this.#loopbackListeners]) {
      for (const listener of listeners.values()) listener.stop();
      listeners.clear();
    }
  }
}
