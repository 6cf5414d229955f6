// Decides when a tunnel is ready: once it has reached its cluster. The methods are those of readiness.ts.

import type { Tunnel } from "../tunnel/tunnel.ts";

export class TunnelReadiness {
  /** Never reset to false, as in a router. */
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
