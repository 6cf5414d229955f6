// The log has a line for each opened and closed connection. It contains the peer, kind, id, account and
// reason, both in the text and as JSON fields.

import { expect, test } from "bun:test";
import type { LogFields } from "../../src/lib/log.ts";
import { bytes } from "../support/bytes.ts";
import { infoOf, TestServer } from "../support/test-server.ts";

/** A server whose log lines are kept with their fields. */
function logged(): { server: TestServer; lines: { message: string; fields: LogFields | undefined }[] } {
  const server = new TestServer({ gateway: {} });
  const lines: { message: string; fields: LogFields | undefined }[] = [];
  const { log } = server.core.environment;
  log.setSink({ write: (_level, _at, message, fields) => void lines.push({ message, fields }) });
  return { server, lines };
}

test("a client is logged with its account after the login", () => {
  const { server, lines } = logged();
  const client = server.client({ user: "a", pass: "a" });
  client.disconnect();
  const bad = server.rawClient();
  bad.send('CONNECT {"user":"a","pass":"wrong"}');
  const common: object = {
    kind: "client",
    id: client.session.id,
    peer: expect.stringMatching(/^[\d.]+:\d+$/),
  };
  const [created, closed] = lines as unknown[];
  expect(created).toEqual({
    message: expect.stringMatching(/cid:\d+ - Client connection created$/),
    fields: common,
  });
  expect(closed).toEqual({
    message: expect.stringMatching(/cid:\d+ - Client connection closed: Client Closed - Account: "ACC"$/),
    fields: { ...common, account: "ACC", reason: "Client Closed" },
  });
  const refused = { ...common, id: bad.session.id, reason: "Authentication Failure" };
  expect(lines.slice(3) as unknown[]).toEqual([
    { message: expect.stringMatching(/authentication error - User "a"$/), fields: refused },
    {
      message: expect.stringMatching(/closed: Authentication Failure$/),
      fields: { ...refused, account: "" },
    },
  ]);
});

test("a leaf node is logged with its name and account", () => {
  const { server, lines } = logged();
  const spoke = server.spoke("EDGE");
  spoke.disconnect();
  const fields = { kind: "leaf", id: spoke.session.id, peer: "EDGE", account: "$G" } as const;
  expect(lines).toEqual(
    expect.arrayContaining([
      {
        message: expect.stringMatching(/Leafnode connection accepted for account "\$G" with "EDGE"/),
        fields,
      },
      {
        message: expect.stringMatching(/Leafnode connection closed: Client Closed - Account: "\$G"$/),
        fields: { ...fields, reason: "Client Closed" },
      },
    ]),
  );
});

test("a gateway that logs in is logged once, also if its connection breaks before anything is sent", () => {
  const { server, lines } = logged();
  const { session } = server.rawInbound();
  session.receive(bytes(`CONNECT {"gateway":"B"}\r\n${infoOf("B")}\r\n`), server.now);
  session.lost("Write Error", server.now);
  server.inbound("C").disconnect();
  const said = lines.flatMap(({ message }) => /from "."|closed/.exec(message)?.[0] ?? []);
  expect(said).toEqual(['from "B"', "closed", 'from "C"', "closed"]);
});

test("a gateway is logged with its name in both directions, or with its address before CONNECT", () => {
  const { server, lines } = logged();
  for (const [peer, way] of [
    [server.inbound("B"), "Inbound gateway connection from"],
    [server.outbound("B"), "Outbound gateway connection to"],
  ] as const) {
    peer.disconnect();
    const fields = { kind: "gateway", id: peer.session.id, peer: "B" } as const;
    expect(lines).toEqual(
      expect.arrayContaining([
        { message: expect.stringContaining(`${way} "B"`), fields },
        {
          message: expect.stringMatching(/Gateway connection closed: Client Closed - Remote: "B"$/),
          fields: { ...fields, reason: "Client Closed" },
        },
      ]),
    );
  }
  const nobody = server.rawInbound();
  nobody.disconnect();
  expect(lines.at(-1)!.fields).toMatchObject({
    peer: expect.stringMatching(/^[\d.]+:\d+$/),
    reason: "Client Closed",
  });
});
