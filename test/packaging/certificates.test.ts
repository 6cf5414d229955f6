// certificates.sh puts host names and signing requests into certificates, so it must trust neither.

import { afterEach, beforeEach, expect, setDefaultTimeout } from "bun:test";
import { createPrivateKey, X509Certificate } from "node:crypto";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ROOT } from "../architecture/sources.ts";
import { whyNoCertificates } from "../lab/certificates.ts";
import { testUnless } from "../lab/skip.ts";

setDefaultTimeout(60_000);

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "isthmus-names-"));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

/** Also checks that nothing has created the file `ran`. */
function run(...words: readonly string[]) {
  const command = ["sh", join(ROOT, "packaging/certificates.sh"), ...words];
  const { exitCode, stdout, stderr } = Bun.spawnSync(command, { cwd: dir });
  expect(readdirSync(dir, { recursive: true }).filter((path) => /(^|\/)ran$/.test(`${path}`))).toEqual([]);
  return { exitCode, stdout: `${stdout}`, stderr: `${stderr}` };
}

testUnless(whyNoCertificates(), "certificates.sh takes only hosts and regions for names", () => {
  for (const name of ["a\nbasicConstraints=CA:TRUE", "../a", "a/O=b", "-a", "a b", "$(>ran)"]) {
    expect(run("made", name).stderr).toContain("is no list of host names");
    expect(run("--region", name, "made").stderr).toContain("a region has only letters");
  }
});

testUnless(whyNoCertificates(), "certificates.sh takes nothing but the key from a signing request", () => {
  const names = ["-subj", "/CN=gw-1.east", "-addext", "subjectAltName=DNS:gw-1.east"];
  const files = ["-keyout", "own.key", "-out", "made/gw.vendor/tls.csr"];
  mkdirSync(join(dir, "made/gw.vendor"), { recursive: true });
  Bun.spawnSync(["openssl", "req", "-newkey", "rsa:2048", "-nodes", ...names, ...files], { cwd: dir });
  expect(run("made", "gw.vendor").exitCode).toBe(0);
  const read = (path: string) => readFileSync(join(dir, path));
  const certificate = new X509Certificate(read("made/gw.vendor/tls.crt"));
  expect([certificate.subject, certificate.subjectAltName]).toEqual(["CN=gw.vendor", "DNS:gw.vendor"]);
  expect(certificate.checkPrivateKey(createPrivateKey(read("own.key")))).toBe(true);
  expect(certificate.verify(new X509Certificate(read("made/ca.crt")).publicKey)).toBe(true);
  expect(readdirSync(join(dir, "made/gw.vendor")).sort()).toEqual(["ca.crt", "tls.crt", "tls.csr"]);
});

testUnless(whyNoCertificates(), "certificates.sh says how many certificates it wrote, and where", () => {
  expect(run("made", "a").stdout).toEndWith("/made: 1 written, 0 already there\n");
  expect(run("made", "a").stdout).toEndWith("/made: 0 written, 1 already there\n");
});
