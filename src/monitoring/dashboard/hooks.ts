// Preact hooks for live data, single endpoints, the route and delayed input.

import { createContext } from "preact";
import { useContext, useEffect, useRef, useState } from "preact/hooks";
import type { Trafficz } from "../api/shapes/trafficz.ts";
import { ask, type Params, urlOf } from "./api.ts";
import { type Live, POLL_MILLIS, SUPER_CLUSTER_POLL_MILLIS } from "./live.ts";

export const LiveContext = createContext<Live | null>(null);

/** Renders the component again after every poll. */
export function useLive(): Live {
  const live = useContext(LiveContext)!;
  const [, setVersion] = useState(0);
  useEffect(() => live.subscribe(() => setVersion((version) => version + 1)), [live]);
  return live;
}

export interface Asked<T> {
  /** The latest response for the current URL; null before the first. */
  readonly answer: T | null;
  readonly error: string;
}

/** Polls an endpoint at a fixed rate while the page is visible. A `url` of null suspends the polling. */
export function useAsked<T>(url: string | null, everyMillis = 2 * POLL_MILLIS): Asked<T> {
  const live = useContext(LiveContext)!;
  const [state, setState] = useState<Asked<T> & { url: string | null }>({ url, answer: null, error: "" });
  useEffect(() => {
    if (url === null) return;
    let isOver = false;
    let isAsking = false;
    const read = async (): Promise<void> => {
      if (document.hidden || isAsking) return;
      isAsking = true;
      try {
        const answer = await ask<T>(url);
        if (!isOver) setState({ url, answer, error: "" });
      } catch (error) {
        if (!isOver)
          setState((old) => ({
            url,
            answer: old.url === url ? old.answer : null,
            error: (error as Error).message,
          }));
      } finally {
        isAsking = false;
      }
    };
    void read();
    const timer = setInterval(() => {
      if (!live.isPaused) void read();
    }, everyMillis);
    return () => {
      isOver = true;
      clearInterval(timer);
    };
  }, [url, everyMillis, live]);
  return state.url === url ? state : { answer: null, error: "" };
}

/** Polls the traffic by subject. A tunnel shows the whole super-cluster's traffic, and a router its own. */
export function useTraffic(params: Params): Asked<Trafficz> {
  const { picture, isTunnel, price } = useLive();
  const url =
    picture === null ? null : urlOf(isTunnel ? "superclusterz/traffic" : "trafficz", { ...params, price });
  return useAsked(url, isTunnel ? 2 * SUPER_CLUSTER_POLL_MILLIS : undefined);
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
export function useResting<T>(value: T, millis = 250): T {
  const [resting, setResting] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setResting(value), millis);
    return () => clearTimeout(timer);
  }, [value, millis]);
  return resting;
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
