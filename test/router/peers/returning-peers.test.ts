// A peer chooses its name and its server id. They give it no power over what the server keeps for a peer
// with another login.

import { expect, test } from "bun:test";
import { makeResumable } from "../../support/resumable-session.ts";
import { infoOf, TestServer } from "../../support/test-server.ts";

const users = ["owner", "other"].map((user) => ({ user, password: user, account: "$G" }));
const accounts = { users, noAuthUser: "owner" };
const as = (user: string) => ({ user, pass: user });

test("the resumable link of a leaf node that is disconnected ends only when the same user takes its name", () => {
  const server = new TestServer({ accounts });
  const disconnected = server.spoke("edge", as("owner"));
  makeResumable(disconnected.session);
  disconnected.session.linkPaused("Read Error", server.now);
  server.spoke("edge", as("other"));
  expect(disconnected.ended).toBeNull();
  server.spoke("edge", as("owner"));
  expect(disconnected.ended).toBe("Not Resumed");
});

test("the link of a gateway that is disconnected ends only when the same certificate takes its name", () => {
  const server = new TestServer();
  const connect = (holder: string, id: string) => {
    const peer = server.rawInbound({ hosts: [holder], all: [holder] });
    peer.send(`CONNECT ${JSON.stringify({ gateway: "B", name: id })}`, infoOf("B", { server_id: id }));
    return peer;
  };
  const disconnected = connect("owner", "N1");
  makeResumable(disconnected.session);
  disconnected.session.linkPaused("Read Error", server.now);
  connect("other", "N2");
  expect(disconnected.ended).toBeNull();
  connect("owner", "N3");
  expect(disconnected.ended).toBe("Not Resumed");
});

test("a message size that a leaf node refused is still sent to another user with the same server id", () => {
  const server = new TestServer({ accounts });
  const publish = () => server.client().send("PUB big 90000", "x".repeat(90_000));
  const other = server.spoke("edge", as("other"));
  other.send("LS+ big");
  publish();
  other.send("-ERR 'Maximum Payload Violation'");
  const owner = server.spoke("edge", as("owner"));
  owner.send("LS+ big");
  publish();
  expect(owner.received()[0]).toBe("LMSG big 90000");
});
