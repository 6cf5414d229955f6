// The parser reads what the writer writes, and the writer only produces lines that its side may send.

import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { connect } from "../../src/protocol/connect.ts";
import { commandAccount, gatewayInfo, readObject } from "../../src/protocol/documents.ts";
import {
  commandLine,
  connectLine,
  type GatewayIdentity,
  gossipLine,
  infoLine,
} from "../../src/protocol/gateway-writer.ts";
import { byteByByte, bytes } from "../support/bytes.ts";
import { Desk, type Line, type Reading, readAll, takeServer } from "../support/readings.ts";

const SELF: GatewayIdentity = {
  serverId: "NTEST",
  serverName: "east-1",
  version: "2.15.2",
  gateway: "east",
  host: "127.0.0.1",
  port: 7222,
  url: "127.0.0.1:7222",
  maxPayload: 1_048_576,
  authRequired: false,
  tlsRequired: false,
};

/** Parses one line, whole and byte by byte. */
function readBack(line: string): Reading {
  const whole = readAll(new Desk().gateway(), takeServer, [bytes(line)]);
  expect(readAll(new Desk().gateway(), takeServer, byteByByte(bytes(line)))).toEqual(whole);
  expect(whole).toHaveLength(1);
  return whole[0]!;
}

function documentOf(line: string, op: string): ReadonlyMap<string, unknown> {
  const reading = readBack(line) as Line;
  expect(reading.op).toBe(op);
  const document = Buffer.from(reading.args, "latin1");
  return readObject(document, 0, document.length)!;
}

test("the first INFO contains our identity", () => {
  const info = gatewayInfo(documentOf(infoLine(SELF), "Info"));
  expect(info).toEqual({
    serverId: "NTEST",
    serverName: "east-1",
    version: "2.15.2",
    proto: 3,
    headers: true,
    gateway: "east",
    urls: ["127.0.0.1:7222"],
    url: "127.0.0.1:7222",
    isTunnel: false,
    newReplyPrefix: true,
    interestOnly: true,
    resumableVersion: 0,
    hasReports: true,
    hasIdentities: false,
    command: 0,
    commandPayload: "",
  });
  expect(infoLine(SELF)).not.toContain("tls_");
  expect(infoLine({ ...SELF, authRequired: true, tlsRequired: true })).toContain(
    '"auth_required":true,"tls_required":true,"tls_verify":true,"max_payload"',
  );
});

test("CONNECT contains the gateway name, and credentials only if there are any", () => {
  const open = connect(documentOf(connectLine(SELF, null, null), "Connect"), true);
  expect(open).toMatchObject({ gateway: "east", name: "NTEST", user: "", pass: "", verbose: false });
  expect(connectLine(SELF, null, null)).not.toContain("user");
  const closed = connect(documentOf(connectLine(SELF, 'u"1', "p\r\nPING"), "Connect"), true);
  expect(closed).toMatchObject({ user: 'u"1', pass: "p\r\nPING" });
});

test("start and complete may contain any account name", async () => {
  await fc.assert(
    fc.property(
      fc.constantFrom(2 as const, 3 as const),
      fc.string({ unit: "grapheme", minLength: 1 }),
      (command, account) => {
        const info = gatewayInfo(documentOf(commandLine("east", command, account), "Info"));
        expect(info).toMatchObject({ gateway: "east", command, headers: false, interestOnly: false });
        expect(commandAccount(info.commandPayload)).toEqual(Buffer.from(account));
      },
    ),
  );
});

test("documents contain no line break, whatever the names contain", async () => {
  await fc.assert(
    fc.property(fc.string(), fc.string(), (name, url) => {
      const self = { ...SELF, serverName: name, gateway: name, url };
      const lines = [infoLine(self), connectLine(self, name, url), gossipLine(name, name, [url])];
      for (const line of lines) expect(line.indexOf("\n")).toBe(line.length - 1);
    }),
  );
});
