// Builds the dashboard's browser files from src/monitoring/dashboard. When Isthmus runs from source, the
// first request builds them, which takes a few milliseconds. A binary has no sources, so packaging/build.ts
// replaces this module with the built files.

/** Each file's text, keyed by its name, such as `app.js`. */
export type DashboardFiles = Readonly<Record<string, string>>;

const SOURCES = `${import.meta.dir}/dashboard`;

/** Throws the bundler's errors. */
export async function buildDashboard(): Promise<DashboardFiles> {
  const built = await Bun.build({
    entrypoints: [`${SOURCES}/main.tsx`],
    target: "browser",
    minify: true,
    define: { "process.env.NODE_ENV": '"production"' },
    throw: false,
  });
  if (!built.success) throw new Error(built.logs.map(String).join("\n"));
  const files: Record<string, string> = {
    "index.html": await Bun.file(`${SOURCES}/page.html`).text(),
    "icon.svg": await Bun.file(`${SOURCES}/icon.svg`).text(),
  };
  for (const output of built.outputs) {
    if (output.path.endsWith(".js")) files["app.js"] = await output.text();
    if (output.path.endsWith(".css")) files["app.css"] = await output.text();
  }
  return files;
}
