// The readiness check of a tunnel, which passes once the tunnel has reached its own cluster. It has the same
// methods as the router's check.

import type { Tunnel } from "../tunnel/tunnel.ts";

export class TunnelReadiness {
  /** Once a tunnel is ready, it stays ready, as a router does. */
  #isReady = false;

  constructor(private readonly tunnel: Tunnel) {}

  tick(): void {
    this.#isReady ||= this.missing() === null;
  }

  whyNot(): string | null {
    this.tick();
    return this.#isReady ? null : this.missing();
  }

  missing(): string | null {
    const { state, name, lastError } = this.tunnel.cluster;
    if (state === "connected") return null;
    return `not connected to the cluster${lastError === "" ? "" : ` (${name}: ${lastError})`}`;
  }
}
