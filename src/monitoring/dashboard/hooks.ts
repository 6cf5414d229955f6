// Preact hooks for live data, single endpoints, the route and delayed input.

import { createContext } from "preact";
import { useContext, useEffect, useRef, useState } from "preact/hooks";
import type { Trafficz } from "../api/shapes/trafficz.ts";
import { fetchJson, type Params, urlOf } from "./api.ts";
import { type Live, POLL_MILLIS, SUPER_CLUSTER_POLL_MILLIS } from "./live.ts";
import { boxesOf } from "./members.ts";

export const LiveContext = createContext<Live | null>(null);

/** Renders the component again after every poll. */
export function useLive(): Live {
  const live = useContext(LiveContext)!;
  const [, setVersion] = useState(0);
  useEffect(() => live.subscribe(() => setVersion((version) => version + 1)), [live]);
  return live;
}

export interface Polled<T> {
  /** The latest response for the current URL; null before the first. */
  readonly response: T | null;
  readonly error: string;
}

/** Polls an endpoint at a fixed rate while the page is visible. A `url` of null suspends the polling. */
export function usePolled<T>(url: string | null, everyMillis = 2 * POLL_MILLIS): Polled<T> {
  const live = useContext(LiveContext)!;
  const [state, setState] = useState<Polled<T> & { url: string | null }>({ url, response: null, error: "" });
  useEffect(() => {
    if (url === null) return;
    let isCancelled = false;
    let isFetching = false;
    const read = async (): Promise<void> => {
      if (document.hidden || isFetching) return;
      isFetching = true;
      try {
        const response = await fetchJson<T>(url);
        if (!isCancelled) setState({ url, response, error: "" });
      } catch (error) {
        if (!isCancelled)
          setState((old) => ({
            url,
            response: old.url === url ? old.response : null,
            error: (error as Error).message,
          }));
      } finally {
        isFetching = false;
      }
    };
    void read();
    const timer = setInterval(() => {
      if (!live.isPaused) void read();
    }, everyMillis);
    return () => {
      isCancelled = true;
      clearInterval(timer);
    };
  }, [url, everyMillis, live]);
  return state.url === url ? state : { response: null, error: "" };
}

/** Polls the traffic by subject. A tunnel shows the whole super-cluster's traffic, and a router its own. */
export function useTraffic(params: Params): Polled<Trafficz> {
  const { snapshot, isTunnel, price } = useLive();
  const url =
    snapshot === null ? null : urlOf(isTunnel ? "superclusterz/traffic" : "trafficz", { ...params, price });
  return usePolled(url, isTunnel ? 2 * SUPER_CLUSTER_POLL_MILLIS : undefined);
}

/**
 * Returns the first non-null `value`, and keeps returning it until `of` changes. This keeps a page from
 * changing while the user reads it.
 */
export function useFirst<T>(value: T | null, of = ""): T | null {
  const kept = useRef<{ readonly of: string; readonly value: T } | null>(null);
  if (kept.current?.of !== of) kept.current = null;
  if (kept.current === null && value !== null) kept.current = { of, value };
  return kept.current?.value ?? null;
}

/** Returns the segments of the URL after `#/`. */
export function useRoute(): readonly string[] {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const follow = (): void => setHash(location.hash);
    addEventListener("hashchange", follow);
    // Effects run after painting, so the URL may have changed since the first render.
    follow();
    return () => removeEventListener("hashchange", follow);
  }, []);
  return hash.replace(/^#\/?/, "").split("/").map(decoded);
}

export function hrefOf(...parts: readonly string[]): string {
  return `#/${parts.map(encodeURIComponent).join("/")}`;
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

/** Returns the value once it has been unchanged for `millis`, so that typing does not send a request per
 *  key. */
export function useDebounced<T>(value: T, millis = 250): T {
  const [debounced, setDebounced] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setDebounced(value), millis);
    return () => clearTimeout(timer);
  }, [value, millis]);
  return debounced;
}

/**
 * Returns the current page of a list, as props for `Pager`. Goes back to the first page when a value in
 * `selection` changes, such as a filter or the sort order.
 */
export function usePage(limit: number, ...selection: readonly unknown[]) {
  const of = JSON.stringify(selection);
  const [page, setPage] = useState({ of, offset: 0 });
  if (page.of !== of) setPage({ of, offset: 0 });
  return {
    limit,
    offset: page.of === of ? page.offset : 0,
    onOffset: (offset: number) => setPage({ of, offset }),
  };
}

export function useIsCluster(): boolean {
  return boxesOf(useLive().snapshot?.status ?? {}).length > 0;
}
