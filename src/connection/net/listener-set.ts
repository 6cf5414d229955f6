// Holds a server's listeners, one of each kind, and replaces them during a reload.

import { type PortOwner, type Staged, takePort } from "../../lib/staged.ts";
import { type ListenerKind, listenerTls, type TlsPolicy, type TlsSettings } from "../tls/settings.ts";
import type { Driver } from "./driver.ts";
import { Listener } from "./listener.ts";
import { WebSocketListener, type WebSocketOptions } from "./websocket-listener.ts";

/** A listener that is open, but not yet committed. `use` makes it the current listener, and `drop` closes
 *  it. */
export type StagedListener = Staged & { readonly port: number };

export class ListenerSet {
  readonly #byKind = new Map<ListenerKind, Listener>();
  #webSocket: WebSocketListener | null = null;

  constructor(
    private readonly driver: Driver,
    private tls: TlsSettings,
  ) {}

  /** Applies the TLS settings to connections that are accepted from now on. */
  setTls(tls: TlsSettings): void {
    this.tls = tls;
    for (const [kind, listener] of this.#byKind) listener.tls = listenerTls(tls, kind);
  }

  /** Opens a listener and returns its port. Throws system errors such as EADDRINUSE. */
  listen(kind: ListenerKind, hostname: string, port: number): number {
    const staged = this.stage(kind, hostname, port);
    staged.use();
    return staged.port;
  }

  /** Opens a listener that replaces the current one of this kind, if any. Throws system errors. Connections
   *  stay open, whichever listener accepted them. */
  stage(kind: ListenerKind, hostname: string, port: number): StagedListener {
    const old = this.#byKind.get(kind);
    const open = (): Listener => new Listener(this.driver, kind, listenerTls(this.tls, kind), hostname, port);
    const { listener, drop } = takePort(this.#ownerOf(port), open);
    const use = (): void => {
      old?.stop();
      this.#byKind.set(kind, listener);
    };
    return { port: listener.port, use, drop };
  }

  of(kind: ListenerKind): Listener | undefined {
    return this.#byKind.get(kind);
  }

  /** Stops accepting connections of this kind; open connections stay. */
  stop(kind: ListenerKind): void {
    if (kind === "websocket") {
      this.#webSocket?.stop();
      this.#webSocket = null;
    } else {
      this.#byKind.get(kind)?.stop();
      this.#byKind.delete(kind);
    }
  }

  /** Like stage(), for the WebSocket listener. If the address is unchanged, the existing listener is
   *  reused. */
  stageWebSocket(options: WebSocketOptions): StagedListener {
    const old = this.#webSocket;
    if (old?.isAt(options)) {
      return { port: old.port, use: () => old.setOptions(options), drop: () => {} };
    }
    const open = (): WebSocketListener => new WebSocketListener(this.driver, options);
    const { listener, drop } = takePort(this.#ownerOf(options.port), open);
    const use = (): void => {
      old?.stop();
      this.#webSocket = listener;
    };
    return { port: listener.port, use, drop };
  }

  /** Returns the listener that currently uses the port. It must be closed before another listener can open
   *  the port. */
  #ownerOf(port: number): PortOwner | null {
    const all = [...this.#byKind.values(), ...(this.#webSocket === null ? [] : [this.#webSocket])];
    return all.find((listener) => listener.port === port) ?? null;
  }

  /** The current TLS settings for accepting connections of this kind. */
  tlsOf(kind: ListenerKind): TlsPolicy {
    const listener = kind === "websocket" ? this.#webSocket : this.#byKind.get(kind);
    return listener?.tls ?? { context: null };
  }

  stopAll(): void {
    for (const kind of [...this.#byKind.keys(), "websocket" as const]) this.stop(kind);
  }
}
