// Requests to the monitoring endpoints, with readable error messages.

const TIMEOUT_MILLIS = 10_000;

/** A busy server refuses requests that would have to wait, so they are repeated a little later. */
const RETRIES = 4;
const RETRY_MILLIS = 500;

/** Query parameters; undefined and empty ones are omitted. */
export type Params = Readonly<Record<string, string | number | boolean | undefined>>;

/** `view` is the name of an endpoint without a slash, such as "gatewayz". */
export function urlOf(view: string, params: Params = {}): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) {
    if (value !== undefined && value !== "" && value !== false)
      query.set(name, value === true ? "1" : String(value));
  }
  const text = query.toString();
  return `../${view}${text === "" ? "" : `?${text}`}`;
}

/** Throws an error with a message for the user. */
export async function fetchJson<T>(url: string, retries = RETRIES): Promise<T> {
  let response: Response;
  try {
    response = await fetch(url, { signal: AbortSignal.timeout(TIMEOUT_MILLIS), cache: "no-store" });
  } catch {
    throw new Error("the server does not respond");
  }
  if (response.status === 503 && retries > 0) {
    await new Promise((resolve) => setTimeout(resolve, RETRY_MILLIS * (0.5 + Math.random())));
    return fetchJson(url, retries - 1);
  }
  if (response.status === 503) throw new Error("the server is busy; retrying");
  if (!response.ok) throw new Error(`the server returned an error: ${(await response.text()).slice(0, 200)}`);
  return (await response.json()) as T;
}
