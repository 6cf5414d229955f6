// When a tunnel gives up a link that has lost its socket. The test decides how each dial ends.

import { expect, mock, test } from "bun:test";
import type { Dial } from "../../src/tunnel/dial.ts";
import type { DialedSession } from "../../src/tunnel/dialed-session.ts";
import { Resumption } from "../../src/tunnel/resumption.ts";

const [OWN, OTHER] = ["gw-1.west", "gw-2.west"].map((host) => ({ scheme: "nats", host, port: 7222 }));

/** Returns whether the link is given up after each round. The other tunnel answers in all of them. */
function givenUpAfter(...failuresOfOwn: readonly string[]): boolean[] {
  const dials: Dial[] = [];
  const tunnel = { host: { world: { dial: (dial: Dial) => dials.push(dial) } } };
  const destination = { name: "west", urls: [OWN, OTHER], tunnel, history: { pushOver() {} }, avoid() {} };
  const session = { peerId: "1", dial: { destination, url: OWN }, log: { warn() {} }, close: mock() };
  new Resumption(session as unknown as DialedSession, "CONNECT {}\r\n").lost("Read Error", true, 0);
  const answer = { peerId: "2", greeting: new Map([["gateway", "west"]]), peerTunnel: null, close() {} };
  return failuresOfOwn.map((why) => {
    const [own, other] = dials.splice(0);
    other!.greeted(answer as unknown as DialedSession, 0);
    own!.notOpened(`dial gw-1.west:7222: ${why}`, 0);
    return session.close.mock.calls.length > 0;
  });
}

test("a link ends at once if its tunnel refuses while another one answers", () => {
  expect(givenUpAfter("connection refused or no route to host")).toEqual([true]);
});

test("a silent tunnel is dialed a second time, because a packet may have been lost", () => {
  expect(givenUpAfter("i/o timeout", "i/o timeout")).toEqual([false, true]);
});
