// Serves the dashboard's static files below /ui/. The dashboard reads all its data from the JSON endpoints,
// so it shows nothing that its user could not request directly.

import { buildDashboard, type DashboardFiles } from "./ui-build.ts";

/** The dashboard's path after the base path. */
export const DASHBOARD_PATH = "/ui/";

/** The Content Security Policy allows only this server's files. It forbids inline scripts and styles, parsing
 *  text as HTML, and embedding in frames. */
const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
].join("; ");

const HEADERS = {
  "Content-Security-Policy": POLICY,
  "X-Content-Type-Options": "nosniff",
  "Referrer-Policy": "no-referrer",
  "Cross-Origin-Resource-Policy": "same-origin",
  "Cache-Control": "no-cache",
};

const TYPES: Readonly<Record<string, string>> = {
  html: "text/html; charset=utf-8",
  js: "text/javascript; charset=utf-8",
  css: "text/css; charset=utf-8",
  svg: "image/svg+xml",
};

interface Asset {
  readonly type: string;
  readonly etag: string;
  readonly plain: Uint8Array<ArrayBuffer>;
  readonly gzipped: Uint8Array<ArrayBuffer>;
}

export class Dashboard {
  /** Built on the first request. */
  #assets: Promise<ReadonlyMap<string, Asset>> | null = null;

  /** Whether this path, without the base path, belongs to the dashboard. */
  static owns(path: string): boolean {
    return path === "/ui" || path.startsWith(DASHBOARD_PATH);
  }

  /** Rejects if the build fails. */
  async answer(path: string, headers: Headers): Promise<Response> {
    if (path === "/ui") return new Response(null, { status: 302, headers: { Location: "ui/" } });
    this.#assets ??= buildDashboard().then(assetsOf);
    const asset = (await this.#assets).get(path.slice(DASHBOARD_PATH.length) || "index.html");
    if (asset === undefined) return new Response("404 page not found\n", { status: 404, headers: HEADERS });
    const { type, etag, plain, gzipped } = asset;
    const shown = { ...HEADERS, "Content-Type": type, ETag: etag, Vary: "Accept-Encoding" };
    if (headers.get("if-none-match") === etag) return new Response(null, { status: 304, headers: shown });
    if (!/\bgzip\b/.test(headers.get("accept-encoding") ?? ""))
      return new Response(plain, { headers: shown });
    return new Response(gzipped, { headers: { ...shown, "Content-Encoding": "gzip" } });
  }
}

function assetsOf(files: DashboardFiles): ReadonlyMap<string, Asset> {
  return new Map(
    Object.entries(files).map(([name, text]) => {
      const plain = new TextEncoder().encode(text);
      const etag = `"${Bun.hash(plain).toString(36)}"`;
      return [name, { type: TYPES[name.split(".").at(-1)!]!, etag, plain, gzipped: Bun.gzipSync(plain) }];
    }),
  );
}
