// One HTTP listener of the monitoring server, with or without TLS.

import type { BoundAddress } from "../config/schema/address.ts";
import { bindAddress } from "../connection/net/bind-address.ts";
import { type PortOwner, REOPEN_MILLIS } from "../lib/staged.ts";
import { authority, listenError } from "../lib/system-error.ts";
import { errorResponse } from "./response.ts";

/** A TLS certificate that may be renewed. */
export interface SecureContext {
  /** Options for Bun.serve. */
  readonly server: Bun.TLSOptions;
  onRenewal(listener: () => void): void;
}

/** Seconds after which an idle connection is closed. */
const IDLE_SECONDS = 30;

export class HttpListener implements PortOwner {
  readonly port: number;
  #server: Bun.Server<undefined>;
  #isStopped = false;

  /**
   * Opens the listener. Throws an Error that names the address and the cause, with the system's error code.
   */
  constructor(
    private readonly at: BoundAddress & { readonly context?: SecureContext },
    private readonly answer: (request: Request) => Response | Promise<Response>,
    /** Called when reopening the port fails. The listener then retries. */
    private readonly failed: (why: string) => void,
  ) {
    this.#server = this.#open(at.port);
    this.port = this.#server.port!;
    // Bun cannot change the certificate of a running server, so a renewal starts a new server. The old server
    // still completes its requests in progress.
    at.context?.onRenewal(() => {
      if (this.#isStopped) return;
      void this.#server.stop();
      this.#reopen();
    });
  }

  isAt({ host, port, context }: HttpListener["at"]): boolean {
    return this.at.host === host && this.at.port === port && this.at.context === context;
  }

  /** The number of requests in progress. */
  get pending(): number {
    return this.#server.pendingRequests;
  }

  stop(): void {
    if (!this.#isStopped) void this.#server.stop();
    this.#isStopped = true;
  }

  reopen(): void {
    this.#isStopped = false;
    this.#reopen();
  }

  /** Closes the listener and its open connections immediately. */
  async close(): Promise<void> {
    this.#isStopped = true;
    await this.#server.stop(true);
  }

  #reopen(): void {
    if (this.#isStopped) return;
    try {
      this.#server = this.#open(this.port);
    } catch (error) {
      this.failed((error as Error).message);
      setTimeout(() => this.#reopen(), REOPEN_MILLIS);
    }
  }

  #open(port: number): Bun.Server<undefined> {
    const { host, context } = this.at;
    try {
      // As in nats-server, client certificates are not requested.
      const tls = context === undefined ? {} : { tls: { ...context.server, requestCert: false } };
      return Bun.serve({
        hostname: bindAddress(host),
        port,
        development: false,
        ...tls,
        idleTimeout: IDLE_SECONDS,
        maxRequestBodySize: 0,
        fetch: (request) => this.answer(request),
        error: () => errorResponse(500, "internal error"),
      });
    } catch (error) {
      throw listenError(authority(host, port), error);
    }
  }
}
