// Two tunnels whose versions differ in the protocol of resumable links. The simulated WAN rewrites what the
// accepting tunnel offers.

import { expect, test } from "bun:test";
import { message, Tunneled } from "./tunneled.ts";

const OFFER = '"isthmus_link":1';

/** Connects east to west, whose tunnel seems to make this offer. It must be as long as the real one. */
function connectWith(offer: string) {
  const world = new Tunneled();
  world.network.watch = ({ acceptor, path }) => {
    if (path !== world.wan) return;
    const write = acceptor.write.bind(acceptor);
    acceptor.write = (buf, from, length) => {
      const text = Buffer.from(buf.subarray(from, from + length)).toString("latin1");
      return write(Buffer.from(text.replace(OFFER, offer), "latin1"), 0, length);
    };
  };
  const { dialer, acceptor } = world.connect();
  const isResumable = world.east.tunnel.connectionsOf("west", "outbound")[0]!.dialed!.resumable !== null;
  return { world, dialer, acceptor, isResumable };
}

test("with a later version of the link, both use the earlier one, and resume it", () => {
  const { world, dialer, acceptor, isResumable } = connectWith('"isthmus_link":2');
  dialer.send(message("APP before"));
  world.pass(5);
  world.network.cut(world.wan);
  dialer.send(message("APP after"));
  world.pass(3_000);
  expect([isResumable, dialer.isClosed, acceptor.messages]).toEqual([
    true,
    false,
    ["APP before", "APP after"],
  ]);
});

test.each(['"isthmus_next":1', '"isthmus_link":0'])(
  "without a common version (%s), they use the plain gateway protocol",
  (offer) => {
    const { world, dialer, acceptor, isResumable } = connectWith(offer);
    acceptor.send("RS+ APP orders\r\n");
    dialer.send(message("APP orders"));
    world.pass(100);
    expect([isResumable, dialer.got("RS+"), acceptor.messages]).toEqual([
      false,
      ["APP orders"],
      ["APP orders"],
    ]);
  },
);

test("an unknown frame in an agreed version ends the link, and the connection continues on a new one", () => {
  const { world, dialer, acceptor } = connectWith(OFFER);
  const lineCount = acceptor.lines.length;
  for (const connection of world.wan.connections) connection.dialer.write(Uint8Array.of(99), 0, 1);
  world.pass(3_000);
  expect(world.log).toContain("the peer sent an unexpected frame");
  expect([acceptor.lines.slice(lineCount), acceptor.isClosed]).toEqual([[], true]);
  dialer.send(message("APP after"));
  world.pass(100);
  expect(world.accepted.west.flatMap(({ messages }) => messages)).toEqual(["APP after"]);
});
