// Renewed certificates are reloaded from disk, invalid ones are not, and expiry is logged in advance.

import { afterAll, beforeAll, beforeEach, expect, test } from "bun:test";
import { appendFileSync, copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CertificateWatch } from "../../../src/appliance/secrets/certificate-watch.ts";
import { TlsContexts } from "../../../src/appliance/secrets/tls-contexts.ts";
import { readConfiguration } from "../../../src/config/read/read.ts";
import { Log, SILENT } from "../../../src/lib/log.ts";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import type { JsonObject } from "../../lab/member.ts";
import { describeUnless } from "../../lab/skip.ts";

const why = whyNoCertificates();

const DAY = 24 * 60 * 60 * 1_000;

describeUnless(why, "certificates on disk", () => {
  let dir: string;
  let authority: Authority;
  let made: Record<"old" | "renewed" | "ended" | "short" | "elsewhere" | "foreign" | "stapled", JsonObject>;
  let now: number;
  let lines: string[];
  let contexts: TlsContexts;
  let watch: CertificateWatch;
  beforeAll(() => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-watch-"));
    authority = new Authority(dir, "authority");
    const names = "DNS:*.example.com";
    made = {
      old: authority.tls("old", { names, days: 100 }),
      renewed: authority.tls("renewed", { names, days: 200 }),
      ended: authority.tls("ended", { names, days: -1 }),
      foreign: new Authority(dir, "other").tls("foreign", { names, days: 200 }),
      stapled: authority.tls("stapled", { names, days: 200, usage: "tlsfeature=status_request" }),
      short: authority.tls("short", { names, days: 3 }),
      elsewhere: authority.tls("gw.example.com", { names: "DNS:gw.example.org", days: 200 }),
    };
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  const cert = (): string => join(dir, "live.pem");
  const key = (): string => join(dir, "live.key");

  const put = (block: JsonObject, what: "both" | "cert" | "key" = "both"): void => {
    if (what !== "key") copyFileSync(String(block["cert_file"]), cert());
    if (what !== "cert") copyFileSync(String(block["key_file"]), key());
  };

  /** Starts a server whose clients and gateways use the same certificate files, with a hub that trusts
   *  them. */
  function begin(): void {
    const files = { cert_file: cert(), key_file: key(), ca_file: authority.certificate };
    const text = JSON.stringify({
      listen: "127.0.0.1:4222",
      tls: files,
      gateway: { name: "A", listen: "127.0.0.1:7222", advertise: "gw.example.com", tls: files },
      leafnodes: { remotes: [{ url: "tls://hub", tls: { ca_file: authority.certificate } }] },
    });
    const { configuration } = readConfiguration(text, { file: "isthmus.yaml", environment: {} });
    const clock = { now: () => now };
    lines = [];
    contexts = new TlsContexts(configuration);
    const log = new Log({ write: (level, _at, line) => void lines.push(`${level} ${line}`) }, clock);
    watch = new CertificateWatch(contexts.uses, clock, log);
  }

  beforeEach(() => {
    now = Date.now();
    put(made.old);
    begin();
  });

  const isOld = (): boolean => contexts.clients!.notAfter! < now + 150 * DAY;

  test("new files are used by all listeners that name them, once the files stop changing", () => {
    const before = contexts.clients!.server;
    watch.check();
    put(made.renewed);
    watch.check();
    expect(isOld()).toBe(true);
    watch.check();
    expect(isOld()).toBe(false);
    expect(contexts.gateways!.notAfter).toBe(contexts.clients!.notAfter);
    expect(contexts.clients!.server).not.toBe(before);
    expect(lines).toHaveLength(1);
    expect(lines[0]).toMatch(/^info TLS of clients, gateways: renewed from disk, expires at 20\d\d-/);
    watch.check();
    watch.check();
    expect(lines).toHaveLength(1);
  });

  test("a renewal calls the context's listeners", () => {
    let told = 0;
    contexts.clients!.onRenewal(() => told++);
    put(made.renewed);
    watch.check();
    watch.check();
    expect(told).toBe(1);
  });

  const WRONG: [string, () => void, RegExp][] = [
    [
      "a certificate without its key",
      () => put(made.renewed, "cert"),
      /the private key does not match the certificate/,
    ],
    [
      "a key without its certificate",
      () => put(made.renewed, "key"),
      /the private key does not match the certificate/,
    ],
    ["an expired certificate", () => put(made.ended), /the certificate expired at 20/],
    ["a certificate of another authority", () => put(made.foreign), /not signed by an authority of ca_file/],
    ["a certificate with Must-Staple", () => put(made.stapled), /has the extension Must-Staple/],
    ["no certificate at all", () => writeFileSync(cert(), "nothing"), /the certificate cannot be used: /],
    ["an empty key", () => writeFileSync(key(), ""), /the private key cannot be used: /],
    ["a missing file", () => rmSync(key()), /: no such file/],
  ];

  test.each(WRONG)("%s is rejected, and the previous certificate stays in use", (_, spoil, reason) => {
    spoil();
    for (let i = 0; i < 4; i++) watch.check();
    expect(isOld()).toBe(true);
    expect(lines).toHaveLength(1);
    expect(lines[0]).toMatch(/^error TLS of clients, gateways: .*the previous certificate stays in use$/);
    expect(lines[0]).toMatch(reason);
    expect(lines[0]).toContain(cert());
    put(made.renewed);
    watch.check();
    watch.check();
    expect(isOld()).toBe(false);
  });

  test("a certificate that is not valid yet is used as soon as it is", () => {
    now -= DAY;
    watch.check();
    expect(lines.splice(0)).toEqual([expect.stringContaining("live.pem is not valid before 20")]);
    put(made.renewed);
    for (let i = 0; i < 4; i++) watch.check();
    expect(lines).toEqual([expect.stringContaining("the certificate is not valid before 20")]);
    now += DAY;
    watch.check();
    expect(isOld()).toBe(false);
    expect(lines).toEqual([expect.any(String), expect.stringContaining("renewed from disk")]);
  });

  test("a certificate that was renewed before the watch began is used", () => {
    put(made.renewed);
    watch = new CertificateWatch(contexts.uses, { now: () => now }, new Log(SILENT, { now: () => now }));
    watch.start(3_600_000);
    watch.stop();
    watch.check();
    expect(isOld()).toBe(false);
  });

  test("an expiry within 14 days is logged at start and each day, and a past one as an error", () => {
    put(made.short);
    begin();
    watch.start(3_600_000);
    watch.stop();
    expect(lines).toHaveLength(1);
    expect(lines[0]).toMatch(
      /^warn TLS of clients, gateways: the certificate .*live\.pem expires at 20.*, in 2 days$/,
    );
    now += DAY - 1;
    watch.check();
    expect(lines).toHaveLength(1);
    now += 1;
    watch.check();
    expect(lines[1]).toMatch(/, in 1 day$/);
    now += 3 * DAY;
    watch.check();
    expect(lines[2]).toMatch(/^error TLS of clients, gateways: the certificate .* expired at 20/);
  });

  test("a renewed certificate without the host of gateway.advertise waits for a reload", () => {
    put(made.elsewhere);
    watch.check();
    watch.check();
    expect(isOld()).toBe(true);
    expect(lines).toEqual([
      expect.stringMatching(/^error .*not valid for gw\.example\.com.*reload to use it/),
    ]);
    watch.checkReplacements(contexts.uses);
  });

  test("a certificate whose authority never was in ca_file can be renewed", () => {
    const third = new Authority(dir, "third");
    put(third.tls("first", { days: 100 }));
    begin();
    put(third.tls("second", { days: 200 }));
    now = Date.now();
    watch.check();
    watch.check();
    expect(isOld()).toBe(false);
  });

  test("a certificate of an intermediate authority is used when its file has the chain", () => {
    const intermediate = new Authority(dir, "intermediate", authority);
    put(intermediate.tls("chained", { names: "DNS:*.example.com", days: 200 }));
    now = Date.now();
    watch.check();
    watch.check();
    expect(isOld()).toBe(true);
    appendFileSync(cert(), readFileSync(intermediate.certificate));
    watch.check();
    watch.check();
    expect(isOld()).toBe(false);
  });

  test.each([
    ["replaces the previous one", false, 2],
    ["joins the previous one", true, 0],
  ])("a certificate is used when its authority %s in ca_file", (_, keeps, warnings) => {
    const previous = readFileSync(authority.certificate, "utf8");
    put(made.foreign);
    copyFileSync(String(made.foreign["ca_file"]), authority.certificate);
    if (keeps) appendFileSync(authority.certificate, previous);
    watch.check();
    watch.check();
    writeFileSync(authority.certificate, previous);
    expect(isOld()).toBe(false);
    expect(lines.filter((line) => /^warn .*no longer has the previous authority/.test(line))).toHaveLength(
      warnings,
    );
  });

  test("a later expiry is not logged", () => {
    watch.start(3_600_000);
    watch.stop();
    expect(lines).toEqual([]);
  });

  test("the error for invalid files at start names their block", () => {
    put(made.renewed, "cert");
    expect(begin).toThrow("TLS of clients: the private key does not match the certificate");
    writeFileSync(cert(), "x");
    expect(begin).toThrow(/^TLS of clients: the certificate cannot be used: /);
  });
});
