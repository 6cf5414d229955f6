// `isthmus diag`: writes an archive for bug reports with the server's state, without secrets.
//
// The subjects of messages and subscriptions are removed too. Applications put session ids, access tokens and
// personal data in subjects, and such tokens cannot be recognized. Subjects from the configuration stay.

import { writeFileSync } from "node:fs";
import { HIDDEN, withoutSecrets } from "../config/schema/secrets.ts";
import { RESPONSE_BYTES_MAX } from "../connection/net/http-client.ts";
import { printableLines } from "../lib/printable.ts";
import { PRODUCT_VERSION } from "../lib/version.ts";
import type { Invocation } from "./command.ts";
import type { Out } from "./output.ts";
import type { ServerClient } from "./server-client.ts";

/** Monitoring endpoints by file name in the archive. */
const ENDPOINTS: Readonly<Record<string, string>> = {
  "statusz.json": "/statusz",
  "eventz.json": "/eventz",
  "trafficz.json": "/trafficz?period=hour",
  "varz.json": "/varz",
  "gatewayz.json": "/gatewayz?accs=1",
  "leafz.json": "/leafz?history=1",
  "connz.json": "/connz?limit=1024&sort=bytes_to",
  "connz-closed.json": "/connz?state=closed&limit=1024&sort=stop",
  "subsz.json": "/subsz",
  "accountz.json": "/accountz",
  "accstatz.json": "/accstatz?unused=1",
  "routez.json": "/routez",
  "healthz.json": "/healthz?details=1",
  "readyz.json": "/readyz",
  "livez.json": "/livez",
  "metrics.txt": "/metrics",
};

/** Endpoints that only the admin socket has. */
const ADMIN_ENDPOINTS: Readonly<Record<string, string>> = {
  "config.json": "/-/config",
  "state.json": "/-/state",
  "log.txt": "/-/log",
};

const FILE_MODE = 0o600;

/** The maximum total length of all files, in characters. */
const CONTENT_LENGTH_MAX = 2 * RESPONSE_BYTES_MAX;

export async function diagnose(server: ServerClient, { flags }: Invocation, out: Out): Promise<number> {
  const folder = `isthmus-diag-${new Date().toISOString().slice(0, 19).replace(/[-:]/g, "")}`;
  const file = flags["output"] ?? `${folder}.tar.gz`;
  const { files, missing } = await collect(server);
  files.set("about.json", pretty(about(server, missing)));
  const entries = [...files].map(([name, text]) => [`${folder}/${name}`, withoutSecrets(text)] as const);
  const archive = await new Bun.Archive(Object.fromEntries(entries), { compress: "gzip" }).bytes();
  // `-o -` writes to standard output. It is meant for containers, which have no shell or tar with which to
  // copy a file out.
  if (file === "-") {
    out.write("stdout", archive);
    out.write("stderr", `${summary(folder, files.size, missing, server)}\n`);
    return 0;
  }
  try {
    // "wx" neither replaces a file nor follows a symbolic link that another user has put there.
    writeFileSync(file, archive, { flag: "wx", mode: FILE_MODE });
  } catch (error) {
    const why = (error as { code?: string }).code === "EEXIST" ? "already exists" : (error as Error).message;
    throw new Error(`${file}: ${why}`);
  }
  if (flags["json"] === "true") out.line(JSON.stringify({ file, files: [...files.keys()], missing }));
  else out.line(summary(file, files.size, missing, server));
  return 0;
}

/** Fetches all endpoints. Throws an Error if the server cannot be reached. If a later endpoint fails, its
 *  file contains the error message. */
async function collect(server: ServerClient): Promise<{ files: Map<string, string>; missing: string[] }> {
  const files = new Map<string, string>();
  const missing = server.isAdmin ? [] : Object.keys(ADMIN_ENDPOINTS);
  let room = CONTENT_LENGTH_MAX;
  // Request one endpoint at a time, to limit the load on a server that may have problems.
  for (const [name, path] of Object.entries({ ...ENDPOINTS, ...(server.isAdmin ? ADMIN_ENDPOINTS : {}) })) {
    const { status, body } = await server.request(path).catch((error: Error) => {
      if (files.size === 0) throw error;
      return { status: null, body: error.message };
    });
    const isProbe = name === "healthz.json" || name === "readyz.json";
    const content =
      name === "log.txt" && status === 200 ? (body as { lines: string[] }).lines.join("") : body;
    const text = printableLines(typeof content === "string" ? withoutSubjects(content) : pretty(content));
    const fits = text.length <= room;
    if (fits) room -= text.length;
    if (!fits || status === null || (status !== 200 && !isProbe)) missing.push(name);
    files.set(name, fits ? text : "too large for the archive\n");
  }
  return { files, missing };
}

function about(server: ServerClient, missing: readonly string[]): object {
  return {
    made_at: new Date().toISOString(),
    made_by: `isthmus ${PRODUCT_VERSION}, bun ${Bun.version} (${Bun.revision.slice(0, 9)})`,
    system: { platform: process.platform, arch: process.arch, node_api: process.versions.node },
    asked: server.address,
    missing,
    secrets: "removed: passwords, tokens, seeds, JWTs, users and passwords in URLs, and subjects of traffic",
  };
}

function summary(file: string, count: number, missing: readonly string[], server: ServerClient): string {
  const lines = [`${file}: ${count} files, without secrets; check the content before you send it`];
  if (missing.length > 0) {
    const why = server.isAdmin ? "" : " (available with --admin SOCKET)";
    lines.push(`missing: ${missing.join(", ")}${why}`);
  }
  return lines.join("\n");
}

function pretty(value: unknown): string {
  return `${JSON.stringify(value, hideSubjects, 2)}\n`;
}

/** The words after which a log line, an error or a problem quotes a peer's subject or its raw input. The rest
 *  of the line is removed, because a subject may contain any delimiter. */
const LEADS = [
  /Permissions Violation for [\w ]+/,
  / at byte \d+, near /,
  / with an invalid name: /,
  / - <<- \[[\w+-]+ /,
  /System request /,
  /the queue group .*? on /,
];

const QUOTING = new RegExp(`(${LEADS.map(({ source }) => source).join("|")}).*`, "g");

function withoutSubjects(text: string): string {
  return text.replace(QUOTING, `$1${HIDDEN}`);
}

/** A replacer for JSON.stringify that hides subjects. It removes a traffic row's example, and keeps at most
 *  the first token of its pattern, because a rare subject's pattern is the whole subject. */
function hideSubjects(name: string, value: unknown): unknown {
  if (typeof value !== "string") return value;
  if (name === "example") return undefined;
  if (name !== "pattern" || value === ">") return withoutSubjects(value);
  return value.slice(0, value.indexOf(".") + 1) + HIDDEN;
}
