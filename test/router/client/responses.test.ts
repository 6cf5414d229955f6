import { expect, test } from "bun:test";
import type { Permission } from "../../../src/access/permissions/permission.ts";
import type { AllowedResponses } from "../../../src/access/permissions/response-permissions.ts";
import { TestServer } from "../../support/test-server.ts";

test("a user with allow_responses may only publish responses, up to their maximum number and age", () => {
  const permissions = {
    publish: { allow: [], deny: [] },
    subscribe: { allow: null, deny: [] },
    responses: { max: 2, expiresMillis: 5_000 },
  };
  const users = [
    { user: "svc", password: "s", account: "$G", permissions },
    { user: "g", password: "g", account: "$G" },
  ];
  const server = new TestServer({ accounts: { users } });
  const service = server.client({ user: "svc", pass: "s" });
  const asker = server.client({ user: "g", pass: "g" });
  service.send("SUB svc 1");
  asker.send("SUB _INBOX.> 1", "PUB svc _INBOX.1 1", "?");
  const answer = (text: string) => service.send("PUB _INBOX.1 1", text);
  service.send("PUB other 1", "x");
  answer("1");
  answer("2");
  answer("3");
  expect(asker.received()).toEqual(["MSG _INBOX.1 1 1", "1", "MSG _INBOX.1 1 1", "2"]);
  expect(service.received().filter((line) => line.startsWith("-ERR"))).toEqual([
    "-ERR 'Permissions Violation for Publish to \"other\"'",
    "-ERR 'Permissions Violation for Publish to \"_INBOX.1\"'",
  ]);
  asker.send("PUB svc _INBOX.2 1", "?");
  server.wait(5_001);
  service.send("PUB _INBOX.2 1", "!");
  expect(asker.received()).toEqual([]);
});

test("a JetStream acknowledgement needs publish permission or allow_responses", () => {
  const may = (publish: Permission, responses?: AllowedResponses) => ({
    publish,
    subscribe: { allow: null, deny: [] },
    ...(responses === undefined ? {} : { responses }),
  });
  const users = [
    { user: "none", password: "p", account: "$G", permissions: may({ allow: null, deny: [">"] }) },
    { user: "acks", password: "p", account: "$G", permissions: may({ allow: ["$JS.ACK.>"], deny: [] }) },
    {
      user: "answers",
      password: "p",
      account: "$G",
      permissions: may({ allow: [], deny: [] }, { max: 1, expiresMillis: 5_000 }),
    },
    { user: "g", password: "g", account: "$G" },
  ];
  const ack = "$JS.ACK.S.C.1.2.3.4.5";
  const heard = (user: string): string[] => {
    const server = new TestServer({ accounts: { users } });
    const stream = server.spoke("stream", { user: "g", pass: "g" });
    const client = server.client({ user, pass: "p" });
    client.send("SUB work 1");
    stream.received();
    stream.send("LS+ $JS.ACK.S.C.>", `LMSG work ${ack} 1`, "x");
    const other = `$JS.ACK.S.C.1.3.3.4.5`;
    client.send(`PUB ${ack} 0`, "", `PUB ${other} 0`, "");
    return stream.received().filter((line) => line.startsWith("LMSG"));
  };
  expect(heard("none")).toEqual([]);
  expect(heard("acks")).toEqual([`LMSG ${ack} 0`, "LMSG $JS.ACK.S.C.1.3.3.4.5 0"]);
  expect(heard("answers")).toEqual([`LMSG ${ack} 0`]);
});

test("allow_responses never permits a call of the JetStream API", () => {
  const permissions = {
    publish: { allow: [], deny: [] },
    subscribe: { allow: null, deny: [] },
    responses: { max: 1, expiresMillis: 5_000 },
  };
  const server = new TestServer({
    accounts: { users: [{ user: "svc", password: "s", account: "$G", permissions }] },
  });
  const service = server.client({ user: "svc", pass: "s" });
  service.send("SUB svc 1");
  server.inbound("B").send("RMSG $G svc $JS.API.STREAM.DELETE.ORDERS 0\r\n");
  expect(service.received()[0]).toBe("MSG svc 1 $JS.API.STREAM.DELETE.ORDERS 0");
  service.send("PUB $JS.API.STREAM.DELETE.ORDERS 0\r\n");
  expect(service.received()).toEqual([
    `-ERR 'Permissions Violation for Publish to "$JS.API.STREAM.DELETE.ORDERS"'`,
  ]);
});
