// Every configuration key has an effect, is refused, or gets a diagnostic that it has none. Otherwise an
// operator might rely on a protection that doesn't exist. A change of each key must change the options of
// sessions, sockets or listeners; for the other keys this file names the test that shows the effect.

import { afterAll, beforeAll, expect, test } from "bun:test";
import { copyFileSync, existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { coreOptions } from "../../src/appliance/core-options.ts";
import { tlsSettings } from "../../src/appliance/listeners.ts";
import { TlsContexts } from "../../src/appliance/secrets/tls-contexts.ts";
import type { Configuration } from "../../src/config/blocks/config.ts";
import { formatDiagnostic } from "../../src/config/schema/diagnostic.ts";
import type { TlsContext } from "../../src/connection/tls/context.ts";
import { Authority, whyNoCertificates } from "../lab/certificates.ts";
import type { JsonObject } from "../lab/member.ts";
import { describeUnless } from "../lab/skip.ts";
import { changes, type KeyChange, leafKeys, NAMED_FILES } from "./reload-changes.ts";
import { allDiagnostics, read } from "./support.ts";

/** The tests that show the effect of other keys: a file, and the name of a test or a part of it. */
const SEEN_ELSEWHERE: readonly (readonly [keys: RegExp, file: string, name: string])[] = [
  [/^accounts\.\*\.exports\.\*\./, "test/config/traffic.test.ts", "exports"],
  [
    /allow_insecure_cipher_suites$/,
    "test/config/client-tls.test.ts",
    "insecure cipher suites are accepted with allow_insecure_cipher_suites",
  ],
  [/^server_(tags|metadata)$/, "test/interop/monitoring/system-requests.test.ts", "tags and metadata"],
  [/^http$|^http_port$/, "test/cli/process.test.ts", "prints its listen addresses"],
  [/^https$|^https_port$/, "test/interop/tls/clients.test.ts", "https monitoring uses the same certificate"],
  [/^http_base_path$/, "test/monitoring/server.test.ts", "http_base_path is the prefix of all endpoints"],
  [
    /^debug$|^trace$|^trace_verbose$|^log_file$/,
    "test/appliance/log/output.test.ts",
    "a new configuration of the log applies when it is used",
  ],
  [/^logtime$/, "test/appliance/log/file.test.ts", "with or without the time"],
  [/^log_format$/, "test/appliance/log/file.test.ts", "has one object in each line"],
  [
    /^log_size_limit$|^log_max_num$/,
    "test/appliance/log/file.test.ts",
    "over the size limit is renamed with the time",
  ],
  [/^jetstream\.enabled$/, "test/config/jetstream-import.test.ts", "is refused by name"],
  [/^admin$/, "test/cli/admin.test.ts", "needs no monitoring port"],
  [/^pid_file$|^ports_file_dir$/, "test/cli/life.test.ts", "contain process id and listen addresses"],
  [/^state_dir$/, "test/interop/dashboard/losses.test.ts", "a restart forgets neither"],
  [/^lame_duck_/, "test/router/peers/lame-duck.test.ts", "connections stay open for the grace period"],
];

const why = whyNoCertificates();

describeUnless(why, "a change of a key", () => {
  let dir: string;
  beforeAll(() => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-effects-"));
    for (const [name, ca] of [
      [NAMED_FILES.one, NAMED_FILES.authority],
      [NAMED_FILES.other, NAMED_FILES.otherAuthority],
    ] as const) {
      const { cert_file, key_file, ca_file } = new Authority(dir, `of-${name}`).tls(name);
      copyFileSync(String(cert_file), join(dir, `${name}.pem`));
      copyFileSync(String(key_file), join(dir, `${name}.key`));
      copyFileSync(String(ca_file), join(dir, ca));
    }
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  test("changes the effective options, or gets a diagnostic that it has no effect", async () => {
    const deaf: string[] = [];
    const known = new Map<string, Configuration>();
    const configurationOf = (text: JsonObject): Configuration => {
      const placed = inside(text, dir);
      const configuration = known.get(placed) ?? read(placed).configuration;
      known.set(placed, configuration);
      return configuration;
    };
    for (const change of await changes()) {
      const isSeen = isFelt(configurationOf(change.before), configurationOf(change.after));
      const elsewhere = SEEN_ELSEWHERE.some(([keys]) => keys.test(change.key));
      if (!isSeen && !elsewhere && !isTold(change)) deaf.push(change.key);
    }
    expect(deaf).toEqual([]);
  });
});

test.each([...SEEN_ELSEWHERE])("the effect of %p is tested in %s", (keys, file, name) => {
  expect([...leafKeys().keys()].some((key) => keys.test(key))).toBe(true);
  expect(existsSync(file) && readFileSync(file, "utf8").includes(name)).toBe(true);
});

/** TLS is compared last, because it takes longest. */
function isFelt(before: Configuration, after: Configuration): boolean {
  return [given, tlsOf].some((seen) => !isDeepStrictEqual(attempt(seen, before), attempt(seen, after)));
}

/** Whether `check` reports that the key has no effect. */
function isTold({ key, after }: KeyChange): boolean {
  const name = key.split(".").at(-1)!;
  const told = allDiagnostics(JSON.stringify(after)).map(formatDiagnostic);
  return told.some((line) => line.includes(`${name}: warning: without effect`));
}

/** The configuration with its files in `dir`. */
function inside(text: JsonObject, dir: string): string {
  return JSON.stringify(text, (_, value) =>
    typeof value === "string" && /^(one|two|ca|two-ca)\.(pem|key)$/.test(value) ? join(dir, value) : value,
  );
}

/** An error counts as an effect too, for example of a missing file. */
function attempt(seen: (configuration: Configuration) => unknown, configuration: Configuration): unknown {
  try {
    return seen(configuration);
  } catch (error) {
    return (error as Error).message;
  }
}

/** The options of sessions and listeners. */
function given(configuration: Configuration) {
  const { client, cluster, gateway, leaf, webSocket, connectionRates } = configuration;
  const { tls: _, ...request } = webSocket ?? { tls: null };
  const addresses = [client.listen, cluster?.listen, gateway?.listen, leaf?.listener?.listen];
  return { sessions: coreOptions(configuration, "N"), addresses, request, connectionRates };
}

/** The TLS options of sockets. */
function tlsOf(configuration: Configuration) {
  const contexts = new TlsContexts(configuration);
  const { clients, routes, gateways, remotes, leafs } = tlsSettings(configuration, contexts);
  return {
    clients: { ...clients, context: accepting(clients.context) },
    routes: routes && [accepting(routes), dialing(routes)],
    gateways: accepting(gateways),
    remotes: [...remotes.values()].map(dialing),
    leafs: { ...leafs, context: accepting(leafs.context), remotes: [], proxies: [] },
    hubs: [...leafs.remotes.values()].map(dialing),
    proxies: [...leafs.proxies.values()].map((proxy) => [proxy.verifiedClient("host"), proxy.timeoutMillis]),
    // The timeout of its tls block has no effect: handshake_timeout is used.
    webSocket: contexts.webSocket && [contexts.webSocket.server, pinning(contexts.webSocket)],
  };
}

/** The error for an unknown certificate: not null if certificates are pinned. */
function pinning(context: TlsContext): string | null {
  return context.webSocketClient(["host"]).refusal();
}

function accepting(context: TlsContext | null) {
  return context && [context.server, context.timeoutMillis, pinning(context)];
}

function dialing(context: TlsContext) {
  return [context.client(["host"]), context.timeoutMillis, pinning(context)];
}
