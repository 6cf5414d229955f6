// Certificates for tests with TLS, signed by one test authority. They are created for each run, so that no
// expired certificate is left in the repository.

import { X509Certificate } from "node:crypto";
import { appendFileSync, copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { JsonObject } from "./member.ts";
import { whyNo } from "./skip.ts";

/** Why certificates can't be created on this machine; undefined if they can. */
export function whyNoCertificates(): string | undefined {
  return whyNo("openssl", Bun.which("openssl"));
}

/** A certificate authority. It writes its files to a directory that the caller removes. */
export class Authority {
  readonly #dir: string;
  readonly #name: string;

  /** `digest`: the hash in the signature of the authority's own certificate. `extensions`: further
   *  extensions of that certificate, in openssl's syntax. */
  constructor(dir: string, name: string, signer?: Authority, digest = "sha256", extensions: string[] = []) {
    this.#dir = dir;
    this.#name = name;
    const subject = ["-subj", `/CN=${name}`];
    openssl([
      "req",
      "-x509",
      `-${digest}`,
      ...FRESH_KEY,
      ...subject,
      ...extensions.flatMap((extension) => ["-addext", extension]),
      ...(signer === undefined ? [] : ["-CA", signer.certificate, "-CAkey", signer.#key]),
      "-days",
      "30",
      "-keyout",
      this.#key,
      "-out",
      this.certificate,
    ]);
  }

  get certificate(): string {
    return join(this.#dir, `${this.#name}-ca.pem`);
  }

  get #key(): string {
    return join(this.#dir, `${this.#name}-ca.key`);
  }

  /** A tls block for a server at 127.0.0.1, with a certificate for both server and client use. */
  tls(holder: string, certified: Certified = {}): JsonObject {
    const { subject = `/CN=${holder}`, names = HERE, days = 30, digest = "sha256" } = certified;
    const { usage = "extendedKeyUsage=serverAuth,clientAuth" } = certified;
    const key = certified.key === undefined ? FRESH_KEY : ["-newkey", certified.key, "-nodes"];
    const file = (suffix: string) => join(this.#dir, `${this.#name}-${holder}.${suffix}`);
    openssl(["req", ...key, "-subj", subject, "-keyout", file("key"), "-out", file("csr")]);
    const extensions = `subjectAltName=${names}\n${usage}\n`;
    const signer = ["-CA", this.certificate, "-CAkey", this.#key, "-CAcreateserial"];
    openssl(
      [
        "x509",
        "-req",
        `-${digest}`,
        "-in",
        file("csr"),
        ...signer,
        "-days",
        `${days}`,
        "-extfile",
        "-",
        "-out",
        file("pem"),
      ],
      extensions,
    );
    return { cert_file: file("pem"), key_file: file("key"), ca_file: this.certificate, timeout: 5 };
  }

  /** The same from a new intermediate authority, whose certificate is signed with `digest` and follows the
   *  holder's in cert_file. `before`: certificate files to put between the two. `extensions`: those of the
   *  intermediate authority. */
  chained(holder: string, digest: string, before: string[] = [], extensions: string[] = []): JsonObject {
    const intermediate = new Authority(this.#dir, `${this.#name}-${holder}`, this, digest, extensions);
    const block = intermediate.tls(holder);
    for (const file of [...before, intermediate.certificate])
      appendFileSync(block["cert_file"] as string, readFileSync(file));
    return { ...block, ca_file: this.certificate };
  }

  /** The same with a ca_file that no other holder has. */
  ownFiles(holder: string, certified?: Certified): JsonObject {
    const ca_file = join(this.#dir, `${this.#name}-${holder}.ca`);
    copyFileSync(this.certificate, ca_file);
    return { ...this.tls(holder, certified), ca_file };
  }

  /** Overwrites the certificate and key of a tls block, and adds this authority to its ca_file. */
  renew(block: JsonObject, certified?: Certified): void {
    const fresh = this.tls("renewed", certified);
    for (const key of ["cert_file", "key_file"]) copyFileSync(fresh[key] as string, block[key] as string);
    const [caFile, own] = [block["ca_file"] as string, readFileSync(this.certificate, "utf8")];
    if (!readFileSync(caFile, "utf8").includes(own)) appendFileSync(caFile, own);
  }
}

/** Makes a chain of `count` certificates, each signed by the next. They share one new key of this type, as in
 *  `openssl req -newkey`. Returns a tls block for each length: the chain ends after that many certificates,
 *  and `ca_file` has the last of all. With P-521, a certificate is small but takes long to verify. */
export function makeChain(dir: string, count: number, type: "P-521" | "rsa:4096") {
  const file = (suffix: string): string => join(dir, `chain-${type.replace(":", "")}-${suffix}`);
  const key = file("key");
  const algorithm = type === "P-521" ? ["ec", "-pkeyopt", "ec_paramgen_curve:P-521"] : [type];
  const bare = ["basicConstraints=CA:TRUE", "subjectKeyIdentifier=none", "authorityKeyIdentifier=none"];
  for (let i = count - 1; i >= 0; i--) {
    const isLast = i === count - 1;
    const signer = ["-key", key, "-CA", file(`${i + 1}.pem`), "-CAkey", key];
    const extensions = i === 0 ? [`subjectAltName=${HERE}`] : bare;
    openssl([
      ...["req", "-x509", "-config", "/dev/null", "-subj", `/CN=${i}`, "-out", file(`${i}.pem`)],
      ...(isLast ? ["-newkey", ...algorithm, "-nodes", "-keyout", key] : signer),
      ...extensions.flatMap((extension) => ["-addext", extension]),
    ]);
  }
  return (length: number): JsonObject => {
    const certificates = Array.from({ length }, (_, i) => readFileSync(file(`${i}.pem`)));
    writeFileSync(file(`first-${length}.pem`), Buffer.concat(certificates));
    return { cert_file: file(`first-${length}.pem`), key_file: key, ca_file: file(`${count - 1}.pem`) };
  };
}

/** Returns a certificate in PEM with the type of its ECDSA key changed to one that does not exist. */
export function withUnknownKey(pem: string): string {
  const der = new X509Certificate(pem).raw.toString("hex").replace("2a8648ce3d0201", "2a8648ce3d0209");
  const lines = Buffer.from(der, "hex")
    .toString("base64")
    .match(/.{1,64}/g)!;
  return ["-----BEGIN CERTIFICATE-----", ...lines, "-----END CERTIFICATE-----\n"].join("\n");
}

const HERE = "IP:127.0.0.1,DNS:localhost";

/** Properties of a certificate that differ from the defaults. */
export interface Certified {
  readonly subject?: string;
  /** In openssl's syntax for subjectAltName. */
  readonly names?: string;
  /** Period of validity; negative for a certificate that has already expired. */
  readonly days?: number;
  /** The hash in its signature, as openssl names it. */
  readonly digest?: string;
  /** Its usage extensions, in openssl's syntax. */
  readonly usage?: string;
  /** The type of its key, as in `openssl req -newkey`. Absent: ECDSA with P-256. */
  readonly key?: string;
}

const FRESH_KEY = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"];

function openssl(args: readonly string[], input = ""): void {
  const run = Bun.spawnSync(["openssl", ...args], {
    stdin: Buffer.from(input),
    stdout: "ignore",
    stderr: "pipe",
  });
  if (run.exitCode !== 0) throw new Error(`openssl ${args[0]}: ${run.stderr}`);
}
