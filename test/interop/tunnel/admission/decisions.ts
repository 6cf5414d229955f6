// Configurations that a tunnel accepts, with the peers on which it must decide as its nats-server does.

import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { Authority, type Certified, withUnknownKey } from "../../../lab/certificates.ts";
import type { JsonObject } from "../../../lab/member.ts";
import { freePort, loopback } from "../../../lab/ports.ts";
import { type Peer, pinOf } from "./peers.ts";

export interface Decision {
  /** Keys of the gateway block. */
  readonly gateway: JsonObject;
  /** The host of `gateway.listen`. */
  readonly host?: string;
  /** Further text of nats.conf. */
  readonly more?: string;
  /** Variables of both processes, as NAME=VALUE. */
  readonly environment?: readonly string[];
  readonly peers: Readonly<Record<string, Peer>>;
  /** If present, each peer is also dialed as a region. Returns the keys of its entry in `gateways`. */
  readonly entry?: (address: string) => JsonObject;
  /** The peers that the nats-server admits. This only proves that the row tests what it means to. */
  readonly admitted: readonly string[];
  /** The same for the peers that it dials; by default the same names. */
  readonly dialed?: readonly string[];
  /** The peers that only the tunnel refuses, as the documents say. */
  readonly stricter?: readonly string[];
}

/** Creates the files of a row in `dir`. */
type Row = (authority: Authority, dir: string) => Decision;

const WEST = { gateway: "west" };
const westAt = (host: string) => [{ name: "west", urls: [`nats://${host}:${freePort()}`] }];
const dialing = (address: string) => ({ url: `nats://${address}` });
const holding = (tls: JsonObject): Peer => ({ ...WEST, tls });

function byCertificate(keys: JsonObject, admitted: readonly string[]): Row {
  return (authority, dir) => {
    const login = { ...WEST, user: "gw@example.com", pass: "right" };
    const known = { ...login, tls: authority.tls("known", { names: "DNS:localhost" }) };
    const peers = {
      known,
      noPassword: { ...known, pass: "" },
      address: { ...login, tls: authority.tls("address", { names: "IP:127.0.0.1" }) },
      mapped: { ...login, tls: authority.tls("mapped", { names: "email:gw@example.com" }) },
      otherRegion: { ...known, gateway: "north" },
      otherCa: { ...login, tls: new Authority(dir, "other").tls("otherCa") },
      anonymous: { ...login, tls: {} },
    };
    const pins = "pinned_certs" in keys ? { pinned_certs: [pinOf(known.tls)] } : {};
    const gateway = {
      tls: { ...authority.tls("east"), ...keys, ...pins },
      authorization: { user: login.user, password: login.pass },
      gateways: [...westAt("localhost"), { name: "south", urls: [`nats://${loopback()}`] }],
    };
    return { gateway, peers, admitted };
  };
}

const SUBJECTS = {
  first: "/CN=gw/O=Acme",
  last: "/O=Acme/CN=gw",
  domain: "/DC=org/DC=acme/O=Acme/CN=gw",
  mail: "/O=Acme/CN=gw/emailAddress=gw@example.com",
  twoNames: "/CN=other/CN=gw/O=Acme",
  oneRdn: "/CN=gw+O=Acme",
  all: "/OU=b/CN=#g,w/L=l/C=DE/OU=a/street=s/O=Acme/ST=t/postalCode=1/serialNumber=7",
};

function bySubject(user: string, admitted: readonly string[]): Row {
  return (authority) => {
    const peers = Object.entries(SUBJECTS).map(([name, subject]) => [
      name,
      holding(authority.tls(name, { subject })),
    ]);
    const gateway = { tls: { ...authority.tls("east"), verify_and_map: true }, authorization: { user } };
    return { gateway, peers: Object.fromEntries(peers), admitted };
  };
}

function byAddress(host: string, admitted: readonly string[]): Row {
  const peers = ["127.0.0.1", "127.0.0.2", "::1"].map((host) => [host, { gateway: "prod.eu", host }]);
  return () => ({ gateway: {}, host, peers: Object.fromEntries(peers), admitted });
}

const IPV6 = networkInterfaces()["lo"]?.some(({ family }) => family === "IPv6") ? ["::1"] : [];

const passwords: Row = () => {
  const password = Bun.password.hashSync("right", { algorithm: "bcrypt", cost: 4 });
  const right = { ...WEST, user: "gateway", pass: "right" };
  const peers = {
    right,
    hash: { ...right, pass: password },
    otherUser: { ...right, user: "other" },
    none: WEST,
    unknown: { ...right, gateway: "north" },
  };
  const authorization = { user: "gateway", password };
  const gateway = { authorization, reject_unknown_cluster: true, gateways: westAt("127.0.0.1") };
  return { gateway, peers, admitted: ["right"] };
};

/** The root itself is signed with SHA-1, which does not count. */
const chains: Row = (_, dir) => {
  const root = new Authority(dir, "root", undefined, "sha1");
  const issued = (name: string, certified: Certified) => holding(root.tls(name, certified));
  const below = (name: string, extension: string) => holding(root.chained(name, "sha256", [], [extension]));
  const followedBy = (name: string, pem: string): Peer => {
    const tls = root.tls(name);
    appendFileSync(`${tls["cert_file"]}`, pem);
    return holding(tls);
  };
  const needless = readFileSync(`${root.chained("other", "sha1")["cert_file"]}`, "utf8");
  const plain = issued("plain", {});
  const admitted = {
    plain,
    sha512WithRoot: holding(root.chained("sha512", "sha512", [root.certificate])),
    needlessSha1: followedBy("needlessSha1", needless),
    needlessKey: followedBy("needlessKey", withUnknownKey(needless)),
    ed25519: issued("ed25519", { key: "ed25519" }),
    curveP521: { ...plain, curve: "P-521" },
    mustStaple: issued("mustStaple", { usage: "tlsfeature=status_request" }),
    permittedName: below("permittedName", "nameConstraints=critical,permitted;DNS:localhost"),
    permittedAddress: below("permittedAddress", "nameConstraints=permitted;IP:127.0.0.0/255.0.0.0"),
  };
  const stricter = {
    anyPurpose: issued("anyPurpose", { usage: "extendedKeyUsage=anyExtendedKeyUsage" }),
  };
  const refused = {
    sha1: issued("sha1", { digest: "sha1" }),
    sha224: issued("sha224", { digest: "sha224" }),
    sha1Intermediate: holding(root.chained("sha1Intermediate", "sha1")),
    sha1BehindRoot: holding(root.chained("sha1BehindRoot", "sha1", [root.certificate])),
    rsa768: issued("rsa768", { key: "rsa:768" }),
    expired: issued("expired", { days: -1 }),
    unknownCritical: issued("unknownCritical", { usage: "1.2.3.4=critical,DER:0500" }),
    excludedName: below("excludedName", "nameConstraints=critical,excluded;DNS:localhost"),
    excludedAddress: below("excludedAddress", "nameConstraints=excluded;IP:127.0.0.0/255.0.0.0"),
    otherAddress: below("otherAddress", "nameConstraints=permitted;IP:192.0.2.0/255.255.255.0"),
    otherPurpose: below("otherPurpose", "extendedKeyUsage=codeSigning"),
  };
  const oneWay = {
    clientOnly: issued("clientOnly", { usage: "extendedKeyUsage=clientAuth" }),
    commonNameOnly: issued("commonNameOnly", { subject: "/CN=127.0.0.1", names: "DNS:elsewhere" }),
    serverOnly: issued("serverOnly", { usage: "extendedKeyUsage=serverAuth" }),
  };
  const bothWays = Object.keys({ ...admitted, ...stricter });
  return {
    gateway: { tls: root.tls("east") },
    peers: { ...admitted, ...stricter, ...refused, ...oneWay },
    entry: dialing,
    admitted: [...bothWays, "clientOnly", "commonNameOnly"],
    dialed: [...bothWays, "serverOnly"],
    stricter: Object.keys(stricter),
  };
};

/** Bun adds NODE_EXTRA_CA_CERTS to its built-in CAs, so that file stands for a public CA. */
const onlyCaFile: Row = (root, dir) => {
  const intermediate = new Authority(dir, "intermediate", root);
  const [retired, builtIn] = [new Authority(dir, "retired"), new Authority(dir, "builtIn")];
  const tls = intermediate.ownFiles("east");
  appendFileSync(`${tls["ca_file"]}`, readFileSync(retired.certificate, "utf8").replaceAll(/^(?=.)/gm, "# "));
  const peers = {
    issued: holding(intermediate.tls("issued")),
    ofRoot: holding(root.tls("ofRoot")),
    ofSibling: holding(root.chained("ofSibling", "sha256")),
    commentedOut: holding(retired.tls("commentedOut")),
    builtIn: holding(builtIn.tls("builtIn")),
  };
  const environment = [`SSL_CERT_FILE=${root.certificate}`, `NODE_EXTRA_CA_CERTS=${builtIn.certificate}`];
  return { gateway: { tls }, environment, peers, entry: dialing, admitted: ["issued"] };
};

const unusualTls: Row = (authority, dir) => {
  const { cert_file, key_file, ...rest } = authority.tls("east");
  const certs = [{ cert_file: cert_file!, key_file: key_file! }];
  const peers = {
    issued: holding(authority.tls("issued")),
    otherCa: holding(new Authority(dir, "other").tls("otherCa")),
  };
  const tls = { ...rest, certs, cert_file: "", verify: false, handshake_first: false };
  const entry = (address: string) => ({ ...dialing(address), tls: { ...tls, verify_and_map: true } });
  return { gateway: { tls }, more: "ocsp { mode: must }", peers, entry, admitted: ["issued"] };
};

const unusualKeys: Row = () => ({
  gateway: {
    ...{ ping_interval: "5s", ping_max: 3, connect_retries: -1, advertise: "" },
    authorization: { user: "", password: "", timeout: 0, permissions: { publish: "a" } },
  },
  peers: { west: WEST },
  entry: (address) => ({ url: `tls://${address}` }),
  admitted: ["west"],
});

const latin1: Row = (_, dir) => {
  const text = '# Zürich\nauthorization { user: jürg, password: "grüezi" } // Genève\n';
  writeFileSync(join(dir, "latin1.conf"), text, "latin1");
  const login = { user: "gateway", password: "grüezi" };
  const peers = { right: { ...WEST, user: login.user, pass: login.password }, none: WEST };
  return { gateway: { authorization: login }, more: 'include "latin1.conf"', peers, admitted: ["right"] };
};

const [KNOWN_URLS, MAP] = [{ verify_cert_and_check_known_urls: true }, { verify_and_map: true }];

const ALL_PARTS = "SERIALNUMBER=7,CN=\\#g\\,w,OU=b+OU=a,O=Acme,POSTALCODE=1,STREET=s,L=l,ST=t,C=DE";

export const DECISIONS: Readonly<Record<string, Row>> = {
  "hashed passwords and unknown regions": passwords,
  "a CA": byCertificate({}, ["known", "address", "mapped", "otherRegion"]),
  pins: byCertificate({ pinned_certs: true }, ["known", "otherRegion"]),
  "known URLs": byCertificate(KNOWN_URLS, ["known", "noPassword", "otherRegion"]),
  "mapped users": byCertificate(MAP, ["mapped"]),
  "known URLs and mapped users": byCertificate({ ...KNOWN_URLS, ...MAP }, [
    "known",
    "noPassword",
    "mapped",
    "otherRegion",
  ]),
  "a subject": bySubject("CN=gw,O=Acme", ["first", "last", "domain", "mail", "twoNames", "oneRdn"]),
  "a subject in reverse order": bySubject("O=Acme,CN=gw", []),
  "a subject with a domain": bySubject("CN=gw,O=Acme,DC=org,DC=acme", ["domain"]),
  "a subject with all parts": bySubject(ALL_PARTS, ["all"]),
  "signatures, keys and extensions": chains,
  "an intermediate CA in ca_file, and other CAs on the host": onlyCaFile,
  "certs with one item, and TLS keys without effect": unusualTls,
  "ping settings, empty values, and tls:// without TLS": unusualKeys,
  "a file in Latin-1": latin1,
  "listening on one address": byAddress("127.0.0.2", ["127.0.0.2"]),
  "listening on a name": byAddress("localhost", ["127.0.0.1"]),
  "listening on all addresses": byAddress("0.0.0.0", ["127.0.0.1", "127.0.0.2", ...IPV6]),
  ...(IPV6.length > 0 ? { "listening on IPv6": byAddress("[::1]", IPV6) } : {}),
};
