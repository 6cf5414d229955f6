// The monitoring server: HTTP and HTTPS listeners with read-only endpoints. A reload can change the
// listeners.

import type { BoundAddress } from "../config/schema/address.ts";
import { requestUrl } from "../lib/request-url.ts";
import { Stage, type Staged, takePort } from "../lib/staged.ts";
import { HttpListener, type SecureContext } from "./http-listener.ts";
import { inUrl } from "./query/options.ts";
import { QueryError } from "./query/query.ts";
import { jsonInSlices } from "./query/response-text.ts";
import { runAtOnce, type Sliced } from "./query/slices.ts";
import type { MonitorListener, MonitorSource } from "./query/source.ts";
import { type BudgetClock, TimeBudget } from "./query/time-budget.ts";
import { HttpResponse, JSON_TYPE, type MonitorRequest, requestAt } from "./requests.ts";
import { errorResponse, LongBodies, response } from "./response.ts";
import { SuperClusterBusyError } from "./super-cluster/super-cluster.ts";
import { DASHBOARD_PATH, Dashboard } from "./ui.ts";

/** Maximum URL length in bytes: enough for any filter, and a bound for what is parsed and echoed. */
const URL_BYTES_MAX = 8_192;

export interface MonitorOptions {
  /** null if there is no HTTP listener. Port 0 selects any free port. */
  readonly clear: BoundAddress | null;
  /** null if there is no HTTPS listener. */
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

export class MonitorServer {
  #clear: HttpListener | null = null;
  #secure: HttpListener | null = null;
  #options = CLOSED;
  readonly #requests = new Map<string, number>();
  #refused = 0;
  readonly #budget: TimeBudget;
  readonly #longBodies = new LongBodies();
  readonly #dashboard = new Dashboard();

  constructor(
    private readonly source: MonitorSource,
    clock?: BudgetClock,
  ) {
    this.#budget = new TimeBudget(clock);
  }

  get listeners(): HttpListener[] {
    return [this.#clear, this.#secure].filter((listener) => listener !== null);
  }

  get port(): number {
    return this.#clear?.port ?? 0;
  }

  get securePort(): number {
    return this.#secure?.port ?? 0;
  }

  /** Opens the new listeners. The result's `use()` then closes the listeners that are no longer configured,
   *  and `drop()` undoes the change. Throws an Error that names the listener that failed. */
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
        (why) => this.source.core.environment.log.error(`${scheme} monitor: ${why}; retrying`),
      );
    try {
      const { listener, drop } = takePort(owner, open);
      stage.add({ use: () => {}, drop });
      return listener;
    } catch (error) {
      throw new Error(`Error starting the ${scheme} monitor: ${(error as Error).message}`);
    }
  }

  /** Handles a request. The admin socket calls this too, with its own base path and time budget. As in
   *  nats-server, the method makes no difference: HAProxy, for one, checks health with OPTIONS. */
  answer(
    request: Request,
    basePath = this.#options.basePath,
    budget = this.#budget,
  ): Response | Promise<Response> {
    if (request.url.length > URL_BYTES_MAX) return errorResponse(414, "URI too long");
    const parsed = requestUrl(request);
    // Tools that append `/varz` to a URL with a trailing slash rely on this redirect of Go's ServeMux. The
    // parser has already resolved `.` and `..`. With one leading slash, the target cannot name another host.
    if (parsed.pathname.includes("//"))
      return errorResponse(307, "", { Location: parsed.pathname.replace(/\/+/g, "/") + parsed.search });
    const path = withoutBase(parsed.pathname, basePath);
    if (path !== null && Dashboard.owns(path)) return this.#answerDashboard(path, request.headers);
    const endpoint = path === null ? undefined : requestAt(path);
    if (endpoint?.path === undefined || (endpoint.queriesSuperCluster && !this.source.superCluster))
      return errorResponse(404, "404 page not found\n");
    this.#count(endpoint.path);
    if (endpoint.queriesSuperCluster) return this.#answerForSuperCluster(endpoint, parsed.search, budget);
    const work = () => this.#respond(endpoint, parsed.search);
    if (endpoint.isProbe) return runAtOnce(work());
    const isOverloaded = budget === this.#budget && this.#hasTooManyOpen;
    return (isOverloaded ? null : budget.run(work)) ?? this.#refuse();
  }

  /** Static files do not count against monitoring's time budget. */
  async #answerDashboard(path: string, headers: Headers): Promise<Response> {
    this.#count(DASHBOARD_PATH);
    if (this.#hasTooManyOpen) return this.#refuse();
    try {
      return await this.#dashboard.answer(path, headers);
    } catch (error) {
      this.source.core.environment.log.error(`Unable to serve the dashboard: ${(error as Error).message}`);
      return errorResponse(500, "internal error");
    }
  }

  /** Waits for the other tunnels outside the time budget, so that other requests are not held up. */
  async #answerForSuperCluster(
    endpoint: MonitorRequest,
    query: string,
    budget: TimeBudget,
  ): Promise<Response> {
    if (budget === this.#budget && this.#hasTooManyOpen) return this.#refuse();
    try {
      const context = { listener: this.listener, account: "" };
      const answer = await runAtOnce(endpoint.answer(this.source, inUrl(query), context));
      const text = await budget.run(() => jsonInSlices(answer, 2));
      return text === null ? this.#refuse() : this.#reply(200, text, JSON_TYPE);
    } catch (error) {
      return error instanceof SuperClusterBusyError ? this.#refuse() : this.#failed(endpoint, error);
    }
  }

  *#respond(endpoint: MonitorRequest, query: string): Sliced<Response> {
    try {
      const context = { listener: this.listener, account: "" };
      const answer = yield* endpoint.answer(this.source, inUrl(query), context);
      if (answer instanceof HttpResponse) return this.#reply(answer.status, answer.body, answer.type);
      return this.#reply(200, yield* jsonInSlices(answer, 2), JSON_TYPE);
    } catch (error) {
      return this.#failed(endpoint, error);
    }
  }

  #failed({ path }: MonitorRequest, error: unknown): Response {
    if (error instanceof QueryError) return errorResponse(400, error.message);
    const why = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.source.core.environment.log.error(`Monitoring request ${path} failed: ${why}`);
    return errorResponse(500, "internal error");
  }

  #reply(status: number, body: string | Uint8Array<ArrayBuffer>, type: string): Response {
    const kept = typeof body === "string" ? body : this.#longBodies.body(body);
    return kept === null ? this.#refuse() : response(status, kept, type);
  }

  get #hasTooManyOpen(): boolean {
    return (this.#clear?.pending ?? 0) + (this.#secure?.pending ?? 0) > OPEN_MAX;
  }

  #count(path: string): void {
    this.#requests.set(path, (this.#requests.get(path) ?? 0) + 1);
  }

  #refuse(): Response {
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
function withoutBase(path: string, basePath: string): string | null {
  return path.startsWith(basePath) ? path.slice(basePath.length) || "/" : null;
}
