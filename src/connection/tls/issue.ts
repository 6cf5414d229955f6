// Issues certificates from a private CA, for the loopback hop between a tunnel and its nats-server. They are
// encoded by hand, because Bun can read certificates but cannot create them. Source: RFC 5280 §4.1, X.690
// (DER).

import { createPublicKey, generateKeyPairSync, randomBytes, sign, X509Certificate } from "node:crypto";
import { isIPv4 } from "node:net";
import type { Millis } from "../../lib/clock.ts";

const AUTHORITY = "Isthmus loopback hop";

/** The date that RFC 5280 reserves for "does not expire". */
export const NO_EXPIRY: Millis = Date.parse("9999-12-31T23:59:59Z");

const OID = {
  commonName: "550403",
  ecdsaWithSha256: "2a8648ce3d040302",
  alternativeNames: "551d11",
  basicConstraints: "551d13",
} as const;

const TRUE = der(0x01, Buffer.of(0xff));

/** Returns a new private key (ECDSA, P-256) in PEM. */
export function newKey(): string {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  return privateKey.export({ type: "pkcs8", format: "pem" }).toString();
}

/** Returns a certificate in PEM for these IPv4 addresses and DNS names. `key` both supplies the public key
 *  and signs the certificate. An "authority" certificate is self-signed, and verifies the "leaf" certificates
 *  that are issued with the same key. The certificate is valid from 1970 until `expiry`, in milliseconds
 *  since 1970. */
export function issue(
  key: string,
  role: "authority" | "leaf",
  hosts: readonly string[],
  expiry = NO_EXPIRY,
): string {
  const algorithm = sequence(oid(OID.ecdsaWithSha256));
  const names = hosts.map((host) =>
    isIPv4(host) ? der(0x87, Buffer.from(host.split(".").map(Number))) : der(0x82, host),
  );
  const extensions = [
    sequence(oid(OID.alternativeNames), der(0x04, sequence(...names))),
    sequence(oid(OID.basicConstraints), TRUE, der(0x04, role === "leaf" ? sequence() : sequence(TRUE))),
  ];
  const signed = sequence(
    der(0xa0, der(0x02, Buffer.of(2))),
    // The first byte keeps the serial number positive.
    der(0x02, Buffer.of(1), randomBytes(15)),
    algorithm,
    nameOf(AUTHORITY),
    sequence(timeOf(0), timeOf(expiry)),
    nameOf(role === "leaf" ? "Isthmus tunnel" : AUTHORITY),
    createPublicKey(key).export({ type: "spki", format: "der" }),
    der(0xa3, sequence(...extensions)),
  );
  const signature = der(0x03, Buffer.of(0), sign("sha256", signed, key));
  return new X509Certificate(sequence(signed, algorithm, signature)).toString();
}

/** Years before 2050 are written with two digits. */
function timeOf(date: Millis): Buffer {
  const text = new Date(date).toISOString().replace(/[-T:]|\.\d+/g, "");
  return text < "2050" ? der(0x17, text.slice(2)) : der(0x18, text);
}

function nameOf(commonName: string): Buffer {
  return sequence(der(0x31, sequence(oid(OID.commonName), der(0x0c, commonName))));
}

function oid(hex: string): Buffer {
  return der(0x06, Buffer.from(hex, "hex"));
}

function sequence(...parts: readonly Buffer[]): Buffer {
  return der(0x30, ...parts);
}

/** Encodes a value: its tag, the length of its content in the fewest bytes, and the content. */
function der(tag: number, ...parts: readonly (Buffer | string)[]): Buffer {
  const content = Buffer.concat(parts.map((part) => Buffer.from(part)));
  const digits: number[] = [];
  for (let rest = content.length; rest > 0; rest >>= 8) digits.unshift(rest & 0xff);
  const length = content.length < 0x80 ? [content.length] : [0x80 | digits.length, ...digits];
  return Buffer.concat([Buffer.of(tag, ...length), content]);
}
