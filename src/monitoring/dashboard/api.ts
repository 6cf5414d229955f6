// Requests to the monitoring endpoints, with readable error messages.

const ANSWER_MILLIS = 10_000;

/** A busy server refuses requests that would have to wait, so they are repeated a little later. */
const REPEATS = 4;
const REPEAT_MILLIS = 500;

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
export async function ask<T>(url: string, repeats = REPEATS): Promise<T> {
  let answer: Response;
  try {
    answer = await fetch(url, { signal: AbortSignal.timeout(ANSWER_MILLIS), cache: "no-store" });
  } catch {
    throw new Error("the server does not respond");
  }
  if (answer.status === 503 && repeats > 0) {
    await new Promise((resolve) => setTimeout(resolve, REPEAT_MILLIS * (0.5 + Math.random())));
    return ask(url, repeats - 1);
  }
  if (answer.status === 503) throw new Error("the server is busy; retrying");
  if (!answer.ok) throw new Error(`the server returned an error: ${(await answer.text()).slice(0, 200)}`);
  return (await answer.json()) as T;
}
