// The monitoring server: HTTP and HTTPS listeners with read-only endpoints.

import { EstateBusyError } from "../estate/estate.ts";
import { requestUrl } from "../lib/request-url.ts";
import { jsonInSlices } from "./common/answer-text.ts";
import { inUrl } from "./common/options.ts";
import { QueryError } from "./common/query.ts";
import { runAtOnce, type Sliced } from "./common/slices.ts";
import type { MonitorSource } from "./common/source.ts";
import { type BudgetClock, TimeBudget } from "./common/time-budget.ts";
import { MonitorListeners, withoutBase } from "./listeners.ts";
import { HttpAnswer, JSON_TYPE, type MonitorRequest, requestAt } from "./requests.ts";
import { errorResponse, LongBodies, response } from "./response.ts";
import { DASHBOARD_PATH, Dashboard } from "./ui.ts";

/** Maximum URL length in bytes: enough for any filter, and a bound for what is parsed and echoed. */
const URL_BYTES_MAX = 8_192;

export class MonitorServer extends MonitorListeners {
  readonly #budget: TimeBudget;
  readonly #longBodies = new LongBodies();
  readonly #dashboard = new Dashboard();

  constructor(
    private readonly source: MonitorSource,
    clock?: BudgetClock,
  ) {
    super(source.core.world.log);
    this.#budget = new TimeBudget(clock);
  }

  /** Answers a request. The admin socket calls this too, with its own base path and time budget (`share`). */
  answer(request: Request, basePath = this.basePath, share = this.#budget): Response | Promise<Response> {
    const { method, url } = request;
    if (method !== "GET" && method !== "HEAD")
      return errorResponse(405, "method not allowed", { Allow: "GET, HEAD" });
    if (url.length > URL_BYTES_MAX) return errorResponse(414, "URI too long");
    const parsed = requestUrl(request);
    const path = withoutBase(parsed.pathname, basePath);
    if (path !== null && Dashboard.owns(path)) return this.#answerDashboard(path, request.headers);
    const endpoint = path === null ? undefined : requestAt(path);
    if (endpoint?.path === undefined || (endpoint.isOfEstate && !this.source.estate))
      return errorResponse(404, "404 page not found\n");
    this.count(endpoint.path);
    if (endpoint.isOfEstate) return this.#answerForEstate(endpoint, parsed.search, share);
    const work = () => this.#respond(endpoint, parsed.search);
    if (endpoint.isProbe) return runAtOnce(work());
    const isCrowded = share === this.#budget && this.hasTooManyOpen;
    return (isCrowded ? null : share.run(work)) ?? this.refuse();
  }

  /** Static files do not count against the time share of monitoring. */
  async #answerDashboard(path: string, headers: Headers): Promise<Response> {
    this.count(DASHBOARD_PATH);
    if (this.hasTooManyOpen) return this.refuse();
    try {
      return await this.#dashboard.answer(path, headers);
    } catch (error) {
      this.log.error(`Unable to serve the dashboard: ${(error as Error).message}`);
      return errorResponse(500, "internal error");
    }
  }

  /** The wait for other tunnels does not hold up other requests. */
  async #answerForEstate(endpoint: MonitorRequest, query: string, share: TimeBudget): Promise<Response> {
    if (share === this.#budget && this.hasTooManyOpen) return this.refuse();
    try {
      const context = { listener: this.listener, account: "" };
      const answer = await runAtOnce(endpoint.answer(this.source, inUrl(query), context));
      const text = await share.run(() => jsonInSlices(answer, 2));
      return text === null ? this.refuse() : this.#reply(200, text, JSON_TYPE);
    } catch (error) {
      return error instanceof EstateBusyError ? this.refuse() : this.#failed(endpoint, error);
    }
  }

  *#respond(endpoint: MonitorRequest, query: string): Sliced<Response> {
    try {
      const context = { listener: this.listener, account: "" };
      const answer = yield* endpoint.answer(this.source, inUrl(query), context);
      if (answer instanceof HttpAnswer) return this.#reply(answer.status, answer.body, answer.type);
      return this.#reply(200, yield* jsonInSlices(answer, 2), JSON_TYPE);
    } catch (error) {
      return this.#failed(endpoint, error);
    }
  }

  #failed({ path }: MonitorRequest, error: unknown): Response {
    if (error instanceof QueryError) return errorResponse(400, error.message);
    const why = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.log.error(`Monitoring request ${path} failed: ${why}`);
    return errorResponse(500, "internal error");
  }

  #reply(status: number, body: string | Uint8Array<ArrayBuffer>, type: string): Response {
    const kept = typeof body === "string" ? body : this.#longBodies.body(body);
    return kept === null ? this.refuse() : response(status, kept, type);
  }
}
