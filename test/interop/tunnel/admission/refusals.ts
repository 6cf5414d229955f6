// Configurations that a tunnel refuses, as "What is refused" in docs/explanation/tunnel-differences.md says.

import { appendFileSync, readFileSync } from "node:fs";
import { Authority, type Certified, withUnknownKey } from "../../../lab/certificates.ts";
import type { JsonObject } from "../../../lab/member.ts";

export interface Refusal {
  /** Keys of the gateway block; null: nats.conf has no such block. */
  readonly gateway?: JsonObject | null;
  /** Further text of nats.conf, which is written in Latin-1. */
  readonly more?: string;
  /** The text of the tunnel's own file. */
  readonly yaml?: string;
  /** Whether nats-server 2.15 refuses the file too. */
  readonly isInvalid?: boolean;
}

/** A part of the error message, and a function that creates the files of the row in `dir`. */
type Row = readonly [error: string, make: (authority: Authority, dir: string) => Refusal];

const keys = (gateway: JsonObject) => () => ({ gateway });
const text = (more: string) => () => ({ more });
const entry = (given: JsonObject) => keys({ gateways: [{ name: "west", url: "nats://w1:7222", ...given }] });

const tls =
  (given: JsonObject, certified?: Certified) =>
  (authority: Authority): Refusal => ({
    gateway: { tls: { ...authority.tls("east", certified), ...given } },
  });

const entryTls = (given: JsonObject, certified?: Certified) => (authority: Authority) =>
  entry({ tls: { ...authority.tls("east", certified), ...given } })();

const caWith = (extension: string) => (_: Authority, dir: string) =>
  tls({})(new Authority(dir, "special", undefined, "sha256", [extension]));

/** `change` gets the PEM of a further certificate, and returns what is added to ca_file. */
function caFileWith(certified: Certified, change = (pem: string) => pem) {
  return (authority: Authority): Refusal => {
    const block = authority.ownFiles("east");
    const further = readFileSync(`${authority.tls("further", certified)["cert_file"]}`, "utf8");
    appendFileSync(`${block["ca_file"]}`, change(further));
    return { gateway: { tls: block } };
  };
}

const MUST_STAPLE = { usage: "tlsfeature=status_request" };
const ANY_PURPOSE = "extendedKeyUsage=anyExtendedKeyUsage";
const IP_RANGE = "nameConstraints=permitted;IP:127.0.0.0/255.0.0.0";
const CONSTRAINED = "has name constraints for something other than DNS names";

/** Each key names a kind of refusal. */
export const REFUSALS: Readonly<Record<string, readonly Row[]>> = {
  "Syntax that nats-server misreads": [
    ["not a number; suffixes are", text("max_subs: 1kbb")],
    ["the number is too large", text("LIMIT: 9999999E\nmax_subs: $LIMIT")],
  ],
  "A value that is not UTF-8": [
    ["gateway.name: is not UTF-8 text", text("gateway { name: Zürich, port: 7222 }")],
    ["the escaped bytes are not UTF-8", text('authorization { token: "\\xfc" }')],
  ],
  "A variable that is unset": [
    [
      "gateway.advertise: Isthmus depends on this value; set NOT_SET",
      () => ({ more: "gateway { name: east, port: 7222, advertise: $NOT_SET }", isInvalid: true }),
    ],
  ],
  "A key that is written in two spellings": [
    ["gateway: is written twice", text("Gateway { port: 7223 }")],
    ["gateway: is written twice", text("GATEWAY { name: east, port: 7222 }\ngateway: $GATEWAY")],
    ["ocsp: is written twice", text("OCSP { mode: always }\nocsp: false")],
    ["gateway.tls.pinned_certs: given again", tls({ pinned_certs: ["0".repeat(64)], PINNED_CERTS: [] })],
    ["gateway.authorization.pass: given", keys({ authorization: { user: "a", pass: "b", password: "c" } })],
    ["gateway.port: contradicts listen", keys({ port: 7223 })],
  ],
  "A file without a `gateway` block": [
    ["gateway: is missing: a tunnel carries the gateways", () => ({ gateway: null, more: "port: 4222" })],
    ["nats.conf:1:1 gateway: a tunnel needs a fixed gateway port", keys({ listen: "127.0.0.1:-1" })],
  ],
  "A key of `gateway` that nats-server 2.15 does not have": [
    ["gateway.future_key: a tunnel cannot apply", () => ({ gateway: { future_key: 1 }, isInvalid: true })],
    ["gateway.link: a tunnel cannot apply", () => ({ gateway: { link: {} }, isInvalid: true })],
  ],
  "A region whose name": [
    ["gateway.name: a name with a slash", keys({ name: "east/1" })],
    [
      "gateways[0].name: a tunnel connects clusters, so the name cannot contain a slash",
      entry({ name: "west/1" }),
    ],
    ["gateways[0].name: a name cannot contain spaces", entry({ name: "far west" })],
    ['gateways[0]: the entry "*" holds rules only', entry({ name: "*" })],
  ],
  "A malformed address": [
    [
      "gateway.gateways[0]: has no URL",
      () => ({ gateway: { gateways: [{ name: "west" }] }, isInvalid: true }),
    ],
    ["gateways[0].url: a URL needs a scheme", entry({ url: "w1:7222" })],
    ["gateways[0].url: a gateway URL ends after the port", entry({ url: "nats://w1:7222/path" })],
    ["gateway.advertise: expected host or host:port", keys({ advertise: "e1/path" })],
  ],
  "A user without a password": [
    ["authorization.password: a user without a password", keys({ authorization: { user: "gateway" } })],
    ["authorization.user: a password without a user", keys({ authorization: { password: "secret" } })],
    [
      "gateways[0].url: a URL with credentials needs both a user and a password",
      entry({ url: "nats://gateway@w1:7222" }),
    ],
    ["password: cannot contain line breaks", keys({ authorization: { user: "gateway", password: "a\nb" } })],
  ],
  "A `timeout`": [
    ["gateway.authorization.timeout: too small", keys({ authorization: { timeout: "0s" } })],
    ["gateway.tls.timeout: too large", tls({ timeout: "11m" })],
    ["gateway.write_deadline: too large", keys({ write_deadline: "2h" })],
  ],
  "A `max_payload`": [
    ["max_payload: a tunnel drops anything larger", text("max_payload: 100MB\nmax_pending: 100MB")],
    ["max_control_line: a tunnel drops anything larger", text("max_control_line: 100KB")],
  ],
  "An `operator`": [["operator: /no.jwt: no such", () => ({ more: 'operator: "/no.jwt"', isInvalid: true })]],
  "An `allow` rule": [
    [
      "allow: a tunnel is not a security boundary",
      () => ({ ...entry({})(), yaml: "gateway: { gateways: [{ name: west, allow: [a] }] }" }),
    ],
  ],
  "A `tls` block without `ca_file`": [
    ["gateway.tls: a tunnel needs ca_file", tls({ ca_file: "" })],
    ["gateway.gateways[0].tls: a tunnel needs ca_file", entryTls({ ca_file: "" })],
  ],
  "A `gateway.tls` block that can admit nobody": [
    ["gateway.tls.cert_file: gateways need a certificate", tls({ cert_file: "", key_file: "" })],
    ["gateway.tls.verify_and_map: requires authorization.user", tls({ verify_and_map: true })],
    ["check_known_urls: requires gateways", tls({ verify_cert_and_check_known_urls: true })],
  ],
  OCSP: [
    ["ocsp: a tunnel does not staple or check OCSP responses", text("ocsp { mode: always }")],
    ["gateway.tls.ocsp_peer: not supported", tls({ ocsp_peer: true })],
    ["east.pem, because it has the extension Must-Staple", tls({}, MUST_STAPLE)],
    ["TLS of gateway west: Isthmus cannot use", entryTls({}, MUST_STAPLE)],
  ],
  "`cert_store`": [
    [
      "tls.cert_store: not supported",
      (ca) => ({ ...tls({ cert_store: "WindowsCurrentUser" })(ca), isInvalid: true }),
    ],
    [
      "gateway.tls.certs: not supported",
      (authority) => {
        const { cert_file, key_file, ...rest } = authority.tls("east");
        return { gateway: { tls: { ...rest, certs: Array(2).fill({ cert_file, key_file }) } } };
      },
    ],
  ],
  "Cipher suites": [
    [
      "Bun does not have the cipher suite TLS_RSA_WITH_RC4_128_SHA",
      tls({ cipher_suites: ["TLS_RSA_WITH_RC4_128_SHA"], allow_insecure_cipher_suites: true }),
    ],
    ["Bun does not have the curve SecP256r1MLKEM768", tls({ curve_preferences: ["SecP256r1MLKEM768"] })],
  ],
  "A gateway certificate without the key usage": [
    ["lacks the key usage digitalSignature", tls({}, { usage: "keyUsage=keyEncipherment", key: "rsa:2048" })],
  ],
  "A gateway certificate that does not identify its CA": [
    ['"CN=gateways" has the same subject as its CA', tls({}, { subject: "/CN=gateways" })],
    ["key identifier that does not match", tls({}, { usage: "authorityKeyIdentifier=DER:3003800107" })],
  ],
  "A certificate with `anyExtendedKeyUsage`": [
    ["east.pem, because it has anyExtendedKeyUsage", tls({}, { usage: ANY_PURPOSE })],
    ['"CN=special" has anyExtendedKeyUsage', caWith(ANY_PURPOSE)],
  ],
  "A certificate with an unknown type of key": [
    ["has an unknown type of key", caFileWith({}, withUnknownKey)],
    ['"CN=further" has an RSA key of less', caFileWith({ key: "rsa:768" })],
  ],
  "A CA with name constraints": [
    [CONSTRAINED, caWith(IP_RANGE)],
    [CONSTRAINED, caWith("nameConstraints=permitted;DNS:localhost,excluded;URI:example.org")],
    [CONSTRAINED, (ca) => ({ gateway: { tls: ca.chained("east", "sha256", [], [IP_RANGE]) } })],
  ],
  "A CA without basic constraints": [
    ["keyCertSign without basic constraints", caFileWith({ usage: "keyUsage=keyCertSign" })],
  ],
  "A `ca_file` with a damaged certificate": [
    ["the CA certificates cannot be used", caFileWith({}, (pem) => pem.replace("MII", "AAA"))],
    ['a block "X509 CERTIFICATE"', caFileWith({}, (pem) => pem.replaceAll("CERTIFICATE", "X509 $&"))],
  ],
};
