// Which changed keys a running nats-server reloads, as listed in docs/operate/reload.md beside the effects in
// Isthmus.

import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type There, thereOf } from "../../../scripts/reload-doc.ts";
import { changes, type KeyChange, NAMED_FILES } from "../../config/reload-changes.ts";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { commandFor, startWithFile } from "../../lab/member.ts";
import { guardProcesses, type ServerProcess } from "../../lab/process.ts";
import { hasNewestRelease, whyMissing } from "../../lab/tools/nats-server.ts";

setDefaultTimeout(60_000);
guardProcesses();

const why =
  whyNoCertificates() ??
  whyMissing("2.15") ??
  (hasNewestRelease() ? undefined : "the page is about a later release");
if (why !== undefined) console.error(`SKIPPED reloads of nats-server: ${why}`);

/** If the log has a new destination, the result can't be seen, and without a resolver that responds it
 *  doesn't start; it does reload these keys (server/reload.go). It can't start with keys that it doesn't
 *  know. */
const UNSEEN = [
  /^(log_file|resolver_tls\..*|admin\.mode|gateway\.gateways\.\*\.authorization\..*|.*\.link\.lanes\..*)$/,
  /^leafnodes\.remotes\.\*\.(user|password)$/,
];

const said = /Reloaded server configuration|Failed to reload/;

const together = new Map<string, KeyChange[]>();
for (const change of await changes()) {
  const before = JSON.stringify(change.before);
  if (!UNSEEN.some((keys) => keys.test(change.key)))
    together.set(before, [...(together.get(before) ?? []), change]);
}

describe.skipIf(why !== undefined)(`nats-server 2.15 ${why ?? ""}`.trim(), () => {
  let dir: string;
  beforeAll(() => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-reload-"));
    const made = new Authority(dir, "made").tls("made");
    for (const name of [NAMED_FILES.one, NAMED_FILES.other]) {
      copyFileSync(String(made["cert_file"]), join(dir, `${name}.pem`));
      copyFileSync(String(made["key_file"]), join(dir, `${name}.key`));
    }
    for (const name of [NAMED_FILES.authority, NAMED_FILES.otherAuthority]) {
      copyFileSync(String(made["ca_file"]), join(dir, name));
    }
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  test.each([...together])(
    "applies, refuses or does not know each key as the reload page says %#",
    async (before, all) => {
      const file = join(dir, "nats.conf");
      let server: ServerProcess | null = null;
      const wrong: unknown[] = [];
      try {
        for (const { key, after } of all) {
          writeFileSync(file, before);
          server ??= await startWithFile(commandFor("2.15"), file);
          writeFileSync(file, JSON.stringify(after));
          const from = server.log.length;
          server.signal("SIGHUP");
          await server.logged(said, 10_000, from);
          const { there, answer } = thereIn(server.log.slice(from));
          if (there !== thereOf(key)) wrong.push([key, there, answer]);
          if (there !== "taken") continue;
          await server.stop();
          server = null;
        }
      } finally {
        await server?.stop();
      }
      expect(wrong).toEqual([]);
    },
  );
});

function thereIn(log: string): { there: There; answer: string } {
  const failed = /Failed to reload server configuration: (.*)/.exec(log)?.[1];
  if (failed === undefined) return { there: "taken", answer: "" };
  const there = failed.includes("unknown field") ? "unknown" : "refused";
  return { there, answer: failed };
}
