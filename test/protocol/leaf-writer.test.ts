// The parser reads what the writer writes, and the bytes are those that nats-server expects. The writer only
// produces lines that its side may send.

import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { readObject } from "../../src/protocol/documents.ts";
import {
  type LeafConnect,
  type LeafInfo,
  type LeafPermission,
  leafConnect,
  leafInfo,
} from "../../src/protocol/leaf-documents.ts";
import {
  type LeafBinding,
  type LeafConnectFields,
  type LeafServerInfo,
  leafCompressionInfoLine,
  leafConnectedInfoLine,
  leafConnectLine,
  leafInfoLine,
  leafUpdateInfoLine,
} from "../../src/protocol/leaf-writer.ts";
import { byteByByte, bytes } from "../support/bytes.ts";
import { Desk, type Line, type Reading, readAll, takeServer } from "../support/readings.ts";
import { SAYS_NOTHING } from "./leaf-info.ts";

const HUB: LeafServerInfo = {
  serverId: "NTEST",
  serverName: "east-1",
  version: "2.15.2",
  host: "127.0.0.1",
  port: 7422,
  headers: true,
  maxPayload: 1_048_576,
  cluster: "east",
  clientId: 7,
  nonce: "n5leI2nA7Jqrpq4",
  urls: ["127.0.0.1:7422", "[::1]:7422"],
  webSocketUrls: [],
  tlsRequired: false,
  tlsVerify: false,
  compression: "s2_auto",
  offersResumable: false,
};

const BINDING: LeafBinding = { remoteAccount: "ACC", isSystem: false, import: null, export: null };

const SPOKE: LeafConnectFields = {
  version: "2.15.2",
  serverId: "NSPOKE",
  name: "spoke-1",
  cluster: "",
  user: null,
  pass: null,
  authToken: null,
  nkey: null,
  jwt: null,
  sig: null,
  headers: true,
  isHub: false,
  denyPub: [],
  isolate: false,
  compressMode: "off",
  remoteAccount: "$G",
  beginsResumable: false,
};

/** Parses one line, whole and byte by byte. */
function readBack(line: string): Reading {
  const whole = readAll(new Desk().leaf(), takeServer, [bytes(line)]);
  expect(readAll(new Desk().leaf(), takeServer, byteByByte(bytes(line)))).toEqual(whole);
  expect(whole).toHaveLength(1);
  return whole[0]!;
}

function fieldsOf(line: string, op: string): ReadonlyMap<string, unknown> {
  const reading = readBack(line) as Line;
  expect(reading.op).toBe(op);
  const document = Buffer.from(reading.args, "latin1");
  return readObject(document, 0, document.length)!;
}

const infoOf = (line: string): LeafInfo => leafInfo(fieldsOf(line, "Info"));
const connectOf = (line: string): LeafConnect => leafConnect(fieldsOf(line, "Connect"));
const namesOf = (line: string, op = "Info"): string[] => [...fieldsOf(line, op).keys()];

/** The fields of each of our INFOs. */
const LASTING: LeafInfo = {
  ...SAYS_NOTHING,
  domain: "no.jetstream",
  serverId: "NTEST",
  serverName: "east-1",
  version: "2.15.2",
  proto: 3,
  headers: true,
  urls: ["127.0.0.1:7422", "[::1]:7422"],
  cluster: "east",
  infoOnConnect: true,
  maxPayload: 1_048_576,
};

test("the INFO after CONNECT contains the account, but neither nonce nor compression", () => {
  expect(infoOf(leafConnectedInfoLine(HUB, BINDING))).toEqual({
    ...LASTING,
    clientId: 7,
    connectInfo: true,
    remoteAccount: "ACC",
  });
  const system = infoOf(leafConnectedInfoLine(HUB, { ...BINDING, remoteAccount: "$SYS", isSystem: true }));
  expect(system).toMatchObject({ isSystem: true, remoteAccount: "$SYS" });
});

test("a later INFO contains neither client id, nonce, compression nor account", () => {
  expect(infoOf(leafUpdateInfoLine(HUB))).toEqual(LASTING);
});

test("INFO omits values that are false, empty or missing", () => {
  const least = { ...HUB, cluster: "", compression: null, nonce: "" };
  const always =
    "auth_required,domain,go,headers,host,info_on_connect,leafnode_urls,max_payload,port,proto,server_id,server_name,version";
  const sorted = (line: string): string => namesOf(line).sort().join();
  expect(sorted(leafUpdateInfoLine(least))).toBe(always);
  expect(sorted(leafInfoLine(least))).toBe(always.replace("domain,", "client_id,domain,"));
  expect(sorted(leafConnectedInfoLine(least, BINDING))).toBe(
    always
      .replace("domain,", "client_id,connect_info,domain,")
      .replace("server_id", "remote_account,server_id"),
  );
});

test("each INFO of a listener contains its TLS settings and WebSocket URLs", () => {
  const secure = { ...HUB, tlsRequired: true, tlsVerify: true, webSocketUrls: ["127.0.0.1:8443"] };
  for (const line of [
    leafInfoLine(secure),
    leafConnectedInfoLine(secure, BINDING),
    leafUpdateInfoLine(secure),
  ]) {
    expect(infoOf(line)).toMatchObject({
      tlsRequired: true,
      tlsVerify: true,
      webSocketUrls: ["127.0.0.1:8443"],
    });
  }
  expect(infoOf(leafInfoLine({ ...secure, tlsVerify: false })).tlsVerify).toBeFalse();
});

test("permissions are parsed back unchanged, also if they allow nothing", () => {
  const told = (permission: LeafPermission | null): LeafPermission | null => {
    const line = leafConnectedInfoLine(HUB, { ...BINDING, import: permission, export: permission });
    const info = infoOf(line);
    expect(info.import).toEqual(info.export);
    return info.import;
  };
  expect(told(null)).toBeNull();
  expect(told({ allow: null, deny: [] })).toEqual({ allow: null, deny: [] });
  expect(told({ allow: ["ok.>", "a.*"], deny: [] })).toEqual({ allow: ["ok.>", "a.*"], deny: [] });
  expect(told({ allow: null, deny: ["no.>"] })).toEqual({ allow: null, deny: ["no.>"] });
  expect(told({ allow: ["a"], deny: ["b"] })).toEqual({ allow: ["a"], deny: ["b"] });
  expect(told({ allow: [], deny: ["b"] })).toEqual({ allow: null, deny: [">"] });
});

test("import and export have the direction and format of nats-server", () => {
  const line = leafConnectedInfoLine(HUB, {
    ...BINDING,
    import: { allow: ["hub.>"], deny: [] },
    export: { allow: null, deny: ["spoke.>"] },
  });
  expect(line).toContain('"import":{"allow":["hub.>"]},"export":{"deny":["spoke.>"]}');
});

test("the INFO that starts compression is identical to nats-server's", () => {
  expect(leafCompressionInfoLine(5, "s2_auto", 0)).toBe(
    'INFO {"server_id":"","server_name":"","version":"","proto":0,"go":"","host":"","port":0,' +
      '"headers":false,"max_payload":0,"client_id":5,"compression":"s2_auto"}\r\n',
  );
  expect(infoOf(leafCompressionInfoLine(5, "s2_fast", 1_000))).toEqual({
    ...SAYS_NOTHING,
    maxPayload: 1_000,
    clientId: 5,
    compression: "s2_fast",
  });
});

test("all fields of CONNECT are parsed back", () => {
  const all: LeafConnectFields = {
    ...SPOKE,
    cluster: "west",
    user: 'u"1',
    pass: "p\r\nPING",
    authToken: "t",
    nkey: "UKEY",
    jwt: "e.y.J",
    sig: "c2ln",
    isHub: true,
    denyPub: ["ldi.>"],
    isolate: true,
  };
  expect(connectOf(leafConnectLine(all))).toEqual({
    version: "2.15.2",
    serverId: "NSPOKE",
    name: "spoke-1",
    cluster: "west",
    user: 'u"1',
    pass: "p\r\nPING",
    token: "t",
    nkey: "UKEY",
    jwt: "e.y.J",
    sig: "c2ln",
    headers: true,
    isHub: true,
    denyPub: ["ldi.>"],
    isolate: true,
    compressMode: "off",
    remoteAccount: "$G",
    protocol: 3,
    gateway: "",
    lang: "",
    account: "",
    jetStream: false,
    domain: "no.jetstream",
    resumableVersion: 0,
  });
});

test("an empty password is sent, because it differs from none", () => {
  expect(leafConnectLine({ ...SPOKE, user: "u", pass: "" })).toContain('"user":"u","pass":""');
  expect(leafConnectLine({ ...SPOKE, user: "u" })).not.toContain("pass");
});

test("documents contain no line break, whatever the names contain", async () => {
  await fc.assert(
    fc.property(fc.string({ unit: "binary" }), fc.string(), (name, url) => {
      const hub = { ...HUB, serverName: name, cluster: name, urls: [url], webSocketUrls: [url] };
      const permission = { allow: [name], deny: [url] };
      const lines = [
        leafInfoLine(hub),
        leafConnectedInfoLine(hub, {
          ...BINDING,
          remoteAccount: name,
          import: permission,
          export: permission,
        }),
        leafUpdateInfoLine(hub),
        leafCompressionInfoLine(1, name, 0),
        leafConnectLine({ ...SPOKE, name, user: name, pass: url, denyPub: [url] }),
      ];
      for (const line of lines) expect(line.indexOf("\n")).toBe(line.length - 1);
    }),
  );
});
