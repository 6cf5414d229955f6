// The HTTP server on the admin socket. It serves all monitoring endpoints, and the operations that change the
// server. File permissions are its only access control: a process that can open the socket can do everything.

import { jsonOf } from "../lib/json.ts";
import { requestUrl } from "../lib/request-url.ts";
import { listenError } from "../lib/system-error.ts";
import { ADMIN_ROUTES, type AdminActions } from "./admin-routes.ts";
import { QueryError } from "./query/query.ts";
import { jsonInSlices } from "./query/response-text.ts";
import type { Sliced } from "./query/slices.ts";
import { TimeBudget } from "./query/time-budget.ts";
import { response } from "./response.ts";

/** Maximum size of a request body in bytes: the same as for a configuration file. */
const BODY_BYTES_MAX = 16 * 1024 * 1024;

export class AdminServer {
  readonly #budget = new TimeBudget();
  #server: Bun.Server<undefined> | null = null;

  constructor(
    private readonly actions: AdminActions,
    /** Handles requests for all paths that are not admin routes. */
    private readonly fallback: (request: Request, budget: TimeBudget) => Response | Promise<Response>,
  ) {}

  /** Starts listening, or throws an Error that names the path and the cause. `received` is called before each
   *  request is handled. */
  start(path: string, received: (request: Request) => void): void {
    try {
      this.#server = Bun.serve({
        unix: path,
        development: false,
        maxRequestBodySize: BODY_BYTES_MAX,
        // A stream may pause, and a reload may take long. On a Unix socket, `server.timeout()` has no effect.
        idleTimeout: 0,
        fetch: (request) => {
          received(request);
          return this.#answer(request);
        },
        error: () => json(500, { error: "internal error" }),
      });
    } catch (error) {
      throw listenError(path, error);
    }
  }

  async stop(): Promise<void> {
    await this.#server?.stop(true);
    this.#server = null;
  }

  async #answer(request: Request): Promise<Response> {
    const url = requestUrl(request);
    if (!Object.hasOwn(ADMIN_ROUTES, url.pathname)) return this.fallback(request, this.#budget);
    const routes = ADMIN_ROUTES[url.pathname]!;
    const route = routes[request.method];
    const allowed = Object.keys(routes).join(", ");
    if (route === undefined)
      return json(405, { error: `${url.pathname} requires ${allowed}` }, { Allow: allowed });
    const body = request.method === "GET" ? "" : await request.text();
    try {
      const result = await route(this.actions, url.searchParams, body);
      if ("stream" in result) return response(200, result.stream, "application/x-ndjson");
      if ("sliced" in result) {
        const answer = this.#budget.run(() => jsonResponse(result.sliced));
        return answer ?? json(503, { error: "too many requests" });
      }
      return json(result.status, result.body);
    } catch (error) {
      if (error instanceof QueryError) return json(400, { error: error.message });
      throw error;
    }
  }
}

function* jsonResponse(body: Sliced<object>): Sliced<Response> {
  return response(200, yield* jsonInSlices(yield* body, 0), "application/json");
}

export function json(status: number, body: object, headers: Record<string, string> = {}): Response {
  return response(status, jsonOf(body), "application/json", headers);
}
