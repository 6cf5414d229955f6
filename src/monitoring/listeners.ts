// The HTTP and HTTPS listeners of monitoring: opened at the start, changed by a reload.

import type { BoundAddress } from "../config/schema/address.ts";
import type { Log } from "../lib/log.ts";
import { Stage, type Staged, takePort } from "../lib/staged.ts";
import type { MonitorListener } from "./common/source.ts";
import { HttpListener, type SecureContext } from "./http-listener.ts";
import { errorResponse } from "./response.ts";

export interface MonitorOptions {
  /** Port 0: any free port. null: no HTTP listener. */
  readonly clear: BoundAddress | null;
  /** null: no HTTPS listener. */
  readonly secure: (BoundAddress & { readonly context: SecureContext }) | null;
  /** "" or `/path` without a trailing slash. */
  readonly basePath: string;
}

/** The ports in use; 0 without a listener. */
export interface MonitorPorts {
  readonly clear: number;
  readonly secure: number;
}

/**
 * Maximum number of open requests, including responses that a slow client still reads. Health probes are
 * answered even above this limit.
 */
const OPEN_MAX = 128;

const CLOSED: MonitorOptions = { clear: null, secure: null, basePath: "" };

export abstract class MonitorListeners {
  #clear: HttpListener | null = null;
  #secure: HttpListener | null = null;
  #options = CLOSED;
  readonly #requests = new Map<string, number>();
  #refused = 0;

  constructor(protected readonly log: Log) {}

  /** Answers a request that came over one of these listeners. */
  abstract answer(request: Request): Response | Promise<Response>;

  /** Opens the listeners. Throws an Error that names the listener that failed. */
  open(options: MonitorOptions): void {
    this.stage(options).use();
  }

  /** The open listeners. */
  get listeners(): HttpListener[] {
    return [this.#clear, this.#secure].filter((listener) => listener !== null);
  }

  get port(): number {
    return this.#clear?.port ?? 0;
  }

  get securePort(): number {
    return this.#secure?.port ?? 0;
  }

  /** Opens the listeners that the options add. Calling `use` of the result then closes the listeners that are
   *  no longer configured. Throws as `open` does. */
  stage(options: MonitorOptions): Staged & { readonly ports: MonitorPorts } {
    const stage = new Stage();
    const before = [this.#clear, this.#secure];
    try {
      const clear = this.#stage(stage, "http", options.clear, this.#clear);
      const secure = this.#stage(stage, "https", options.secure, this.#secure);
      const use = (): void => {
        for (const old of before) if (old !== clear && old !== secure) old?.stop();
        [this.#clear, this.#secure, this.#options] = [clear, secure, options];
      };
      const ports = { clear: clear?.port ?? 0, secure: secure?.port ?? 0 };
      return { ports, use, drop: () => stage.drop() };
    } catch (error) {
      stage.drop();
      throw error;
    }
  }

  async stop(): Promise<void> {
    await Promise.all([this.#clear?.close(), this.#secure?.close()]);
    this.#clear = null;
    this.#secure = null;
  }

  #stage(
    stage: Stage,
    scheme: string,
    at: (BoundAddress & { readonly context?: SecureContext }) | null,
    known: HttpListener | null,
  ): HttpListener | null {
    if (at === null || known?.isAt(at)) return at && known;
    const owner = [this.#clear, this.#secure].find((listener) => listener?.port === at.port) ?? null;
    const open = (): HttpListener =>
      new HttpListener(
        at,
        (request) => this.answer(request),
        (why) => this.log.error(`${scheme} monitor: ${why}; retrying`),
      );
    try {
      const { listener, drop } = takePort(owner, open);
      stage.add({ use: () => {}, drop });
      return listener;
    } catch (error) {
      throw new Error(`Error starting the ${scheme} monitor: ${(error as Error).message}`);
    }
  }

  /** "" or `/path` without a trailing slash. */
  protected get basePath(): string {
    return this.#options.basePath;
  }

  protected get hasTooManyOpen(): boolean {
    return (this.#clear?.pending ?? 0) + (this.#secure?.pending ?? 0) > OPEN_MAX;
  }

  protected count(path: string): void {
    this.#requests.set(path, (this.#requests.get(path) ?? 0) + 1);
  }

  protected refuse(): Response {
    this.#refused++;
    return errorResponse(503, "too many requests", { "Retry-After": "1" });
  }

  /** The fields of these listeners in /varz. */
  get listener(): MonitorListener {
    const { clear, secure, basePath } = this.#options;
    return {
      host: (clear ?? secure)?.host ?? "",
      port: this.port,
      securePort: this.securePort,
      basePath,
      requests: this.#requests,
      refused: this.#refused,
    };
  }
}

/** Returns the path without the base path; null if it is not below the base path. */
export function withoutBase(path: string, basePath: string): string | null {
  return path.startsWith(basePath) ? path.slice(basePath.length) || "/" : null;
}
