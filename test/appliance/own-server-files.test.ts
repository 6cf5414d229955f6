// The files that a tunnel keeps about its nats-server: the snapshot of its settings, its predecessors, and
// its loopback certificate.

import { afterAll, beforeEach, describe, expect, test } from "bun:test";
import { X509Certificate } from "node:crypto";
import {
  appendFileSync,
  copyFileSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { LastGood } from "../../src/appliance/last-good.ts";
import { Predecessors } from "../../src/appliance/predecessors.ts";
import { ServerCertificate } from "../../src/appliance/server-certificate.ts";
import { Snapshot } from "../../src/appliance/snapshot.ts";
import { buildTls } from "../../src/config/blocks/tls.ts";
import { loadConfiguration } from "../../src/config/load.ts";
import { formatDiagnostic } from "../../src/config/schema/diagnostic.ts";
import { newKey } from "../../src/connection/tls/issue.ts";
import { SystemClock } from "../../src/lib/clock.ts";
import { Log } from "../../src/lib/log.ts";
import { Authority, whyNoCertificates } from "../lab/certificates.ts";
import { describeUnless, testUnless } from "../lab/skip.ts";
import { until } from "../lab/wait.ts";

const root = mkdtempSync(join(tmpdir(), "isthmus-own-server-"));
afterAll(() => rmSync(root, { recursive: true }));

let [path, conf, included] = ["", "", ""];
beforeEach(() => {
  const folder = mkdtempSync(join(root, "host-"));
  [path, conf, included] = [`${folder}/kept`, `${folder}/nats.conf`, `${folder}/gateway.conf`];
});

const log = new Log({ write() {} }, new SystemClock(), "error");

describe("the snapshot", () => {
  function writeConf(keys: string): void {
    const others =
      'authorization { token: client-secret }\ncluster { routes: ["nats://r:route-secret@e2:6222"] }';
    writeFileSync(conf, `${others}\ninclude gateway.conf\n`);
    const login = "# comment-secret\nauthorization { user: gw, password: $PASSWORD } # comment-secret";
    writeFileSync(included, `gateway {\nname: east\n${login}\n${keys}\n}`);
  }

  function load(snapshot: Snapshot, password: string, natsConf: string | null = conf) {
    const tunnel = { natsConf, started: snapshot.settings, loopbackPort: 7219 };
    const loaded = loadConfiguration(null, { environment: { PASSWORD: password }, tunnel });
    snapshot.applied(loaded, log);
    return loaded;
  }

  function restored(): Snapshot {
    const snapshot = new Snapshot(path);
    snapshot.restore();
    return snapshot;
  }

  test("keeps the values of variables and includes until another server has started", () => {
    writeConf("port: 7222");
    const first = restored();
    const { configuration } = load(first, "old");
    expect(first.onServerId("ONE", log)).toBe(false);
    writeConf("port: 7223");
    const second = restored();
    expect(second.onServerId("ONE", log)).toBe(false);
    const resumed = load(second, "new");
    expect(resumed.configuration).toEqual(configuration);
    expect(resumed.waitingKeys).toEqual(["gateway.authorization", "gateway.port"]);

    const third = restored();
    expect(third.onServerId("TWO", log)).toBe(true);
    third.applied(resumed, log);
    expect(load(third, "new").settings.gateway).toMatchObject({
      port: 7223,
      authorization: { password: "new" },
    });
  });

  testUnless(
    whyNoCertificates(),
    "keeps the last pins that were applied, for a start without nats.conf",
    () => {
      const tls = new Authority(root, "gateways").tls("east");
      const [stays, leaves] = ["a".repeat(64), "b".repeat(64)];
      for (const pins of [[stays, leaves], [stays]]) {
        writeConf(`port: 7222\ntls: ${JSON.stringify({ ...tls, pinned_certs: pins })}`);
        load(restored(), "old");
      }
      const { settings, secretFiles } = load(restored(), "new", null);
      expect(settings.gateway).toMatchObject({ tls: { pinned_certs: [stays] } });
      expect(secretFiles).toEqual([conf, included]);
    },
  );

  describeUnless(whyNoCertificates(), "takes new pins, although the next start would refuse", () => {
    test.each([
      ["max_control_line", "max_control_line: 128KB", "", {}],
      ["gateway.new_key", "", "new_key: 1", {}],
      ["gateway.tls.ocsp_peer", "", "", { ocsp_peer: true }],
    ])("%s", (key, top, inGateway, inTls) => {
      const tls = new Authority(dirname(path), "gateways").tls("east");
      const pins = { pinned_certs: ["a".repeat(64)] };
      writeConf(`port: 7222\ntls: ${JSON.stringify(tls)}`);
      load(restored(), "old");
      writeConf(`port: 7222\n${inGateway}\ntls: ${JSON.stringify({ ...tls, ...pins, ...inTls })}`);
      appendFileSync(conf, top);
      expect(load(restored(), "old")).toMatchObject({
        settings: { gateway: { tls: pins } },
        refusals: [{ path: key }],
      });
      expect(() => load(new Snapshot(null), "old")).toThrow(key);
    });
  });

  testUnless(whyNoCertificates(), "names the file of a private key, and does not hold the key", () => {
    const tls = new Authority(dirname(path), "gateways").tls("east");
    writeConf(`port: 7222\ntls: ${JSON.stringify(tls)}`);
    load(restored(), "old");
    const keyFile = String(tls["key_file"]);
    const [, firstLineOfKey] = readFileSync(keyFile, "utf8").split("\n");
    const snapshot = readFileSync(path, "utf8");
    expect(snapshot).toContain(keyFile);
    expect(snapshot).not.toContain(firstLineOfKey!);
  });

  test("holds no secret but the gateway logins, and only its user can read it", () => {
    writeConf("port: 7222");
    load(restored(), "gateway-secret");
    expect(readFileSync(path, "utf8").match(/\w+-secret/g)).toEqual(["gateway-secret"]);
    expect(statSync(path).mode & 0o777).toBe(0o600);
  });

  test.each(["{", "null", '{"format":0,"settings":{}}'])("is ignored if it is %s", (text) => {
    writeFileSync(path, text);
    expect(restored().settings).toBeNull();
  });
});

describe("the last good settings file", () => {
  const FILE = "tunnel.yaml";
  const TEXT = `gateway:
  gateways:
    - name: west
      deny:
        - a.b
        - c
      accounts:
        A: {}
        B:
          export: { deny: [d] }`;

  function load(text: string) {
    writeFileSync(conf, "gateway { name: east, port: 7222 }");
    const tunnel = { natsConf: conf, started: null, loopbackPort: 7219 };
    return loadConfiguration(FILE, { environment: {}, tunnel, texts: new Map([[FILE, text]]) });
  }

  beforeEach(() => new LastGood(path, FILE).applied(load(TEXT), log));

  test("makes every truncation an error or a warning, with the file and a line", () => {
    const reportOf = (text: string): string => {
      try {
        return new LastGood(path, FILE).removedRules(load(text)).map(formatDiagnostic).join();
      } catch (error) {
        return (error as Error).message;
      }
    };
    const cuts = Array.from(TEXT, (_, length) => TEXT.slice(0, length));
    expect(cuts.filter((text) => !/tunnel\.yaml:\d+/.test(reportOf(text)))).toEqual([]);
    expect(reportOf(`${TEXT}\n          deny: [e]`)).toBe("");
  });

  test("is private, and is ignored if it is damaged or belongs to another file", () => {
    expect(statSync(path).mode & 0o777).toBe(0o600);
    expect(new LastGood(path, FILE).texts?.get(FILE)).toBe(TEXT);
    expect(new LastGood(path, "other.yaml").texts).toBeUndefined();
    writeFileSync(path, "{");
    expect(new LastGood(path, FILE).texts).toBeUndefined();
  });
});

test("the predecessors are sorted and well-formed, and are written only when they change", () => {
  const clusterAddresses = ["e3:7222", "e2:7222", "e1:7223", "e1:7222", "[fd00::1]:7222", "-x:1", "a b:1"];
  const update = (address: string) =>
    new Predecessors(path).update({ id: "ONE", address, clusterAddresses }, 0);
  update("e2:7222");
  expect(readFileSync(path, "utf8")).toBe("fd00::1 7222\ne1 7222\ne1 7223\n");
  const { ino } = statSync(path);
  update("e2:7222");
  expect(statSync(path).ino).toBe(ino);
  rmSync(path);
  update("[fd00::1]:7222");
  expect(readFileSync(path, "utf8")).toBe("");
});

test("a predecessor is forgotten once it has been absent for three minutes without a break", () => {
  const predecessors = new Predecessors(path);
  const listedAt = (seconds: number, ...clusterAddresses: string[]): string => {
    predecessors.update({ id: "ONE", address: "e2:7222", clusterAddresses }, seconds * 1_000);
    return readFileSync(path, "utf8");
  };
  listedAt(0, "e1:7222");
  expect(listedAt(1_000)).toBe("e1 7222\n");
  listedAt(1_100, "e1:7222");
  expect([listedAt(1_200), listedAt(1_379), listedAt(1_380)]).toEqual(["e1 7222\n", "e1 7222\n", ""]);
});

testUnless(
  whyNoCertificates(),
  "the loopback certificate follows a renewal from another CA once that is trusted",
  async () => {
    const folder = dirname(path);
    const [old, other] = [new Authority(folder, "old"), new Authority(folder, "other")];
    const defaults = {
      insecure: false,
      timeout: 2_000,
      min_version: "1.2",
      allow_insecure_cipher_suites: false,
    } as const;
    const tls = buildTls({ ...old.ownFiles("east", { days: 1 }), ...defaults });
    const expiryOf = (file: string): string => new X509Certificate(readFileSync(file)).validTo;
    const before = expiryOf(tls.certFile!);
    writeFileSync(`${path}.key`, newKey());
    const shown = new ServerCertificate(path, `${path}.key`, "127.0.0.1", tls, writeFileSync);
    const renewed = other.tls("renewed", { days: 2 }) as Record<"cert_file" | "key_file", string>;
    copyFileSync(renewed.cert_file, tls.certFile!);
    copyFileSync(renewed.key_file, tls.keyFile!);
    shown.follow(tls);
    expect(expiryOf(path)).toBe(before);
    appendFileSync(tls.caFile!, readFileSync(other.certificate));
    await until("the date has changed", () => expiryOf(path) === expiryOf(renewed.cert_file));
    shown.follow(null);
  },
  60_000,
);
