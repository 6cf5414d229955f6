// When a tunnel gives up a link that has lost its socket. The test decides how each dial ends.

import { expect, mock, test } from "bun:test";
import type { Dial } from "../../src/tunnel/dial.ts";
import type { DialedSession } from "../../src/tunnel/dialed-session.ts";
import { Resumption } from "../../src/tunnel/resumption.ts";

const [OWN, OTHER] = ["gw-1.west", "gw-2.west"].map((host) => ({ scheme: "nats", host, port: 7222 }));

const REFUSED = "connection refused or no route to host";

/** Returns a link that has just lost its socket. Each round adds two `dials`: its own URL, then the other. */
function lostLink() {
  const dials: Dial[] = [];
  const tunnel = { host: { world: { dial: (dial: Dial) => dials.push(dial) } } };
  const destination = { name: "west", urls: [OWN, OTHER], tunnel, paused() {}, avoid() {} };
  const session = { peerId: "1", dial: { destination, url: OWN }, close: mock() };
  new Resumption(session as unknown as DialedSession, "CONNECT {}\r\n").lost("Read Error", true, 0);
  return { dials, isGivenUp: () => session.close.mock.calls.length > 0 };
}

function answer(dial: Dial, peerId: string) {
  const greeting = new Map([["gateway", "west"]]);
  const next = { peerId, greeting, peerTunnel: { name: dial.url.host }, close() {}, continueLink: mock() };
  dial.greeted(next as unknown as DialedSession, 0);
  return next;
}

/** Ends a round in which only the other tunnel answers. */
function ownFails(dials: Dial[], why: string): void {
  const [own, other] = dials.splice(0);
  answer(other!, "2");
  own!.notOpened(`dial gw-1.west:7222: ${why}`, 0);
}

test.each([REFUSED, "i/o timeout"])("a link is resumed if its tunnel answers after one %s", (why) => {
  const { dials, isGivenUp } = lostLink();
  ownFails(dials, why);
  expect(isGivenUp()).toBe(false);
  expect(answer(dials[0]!, "1").continueLink).toHaveBeenCalled();
});

test("a second refusal ends the link, without waiting for the other tunnel again", () => {
  const { dials, isGivenUp } = lostLink();
  ownFails(dials, REFUSED);
  dials[0]!.notOpened(`dial gw-1.west:7222: ${REFUSED}`, 0);
  expect(isGivenUp()).toBe(true);
});

test("a second silence ends the link if the other tunnel answers again", () => {
  const { dials, isGivenUp } = lostLink();
  ownFails(dials, "i/o timeout");
  ownFails(dials, "i/o timeout");
  expect(isGivenUp()).toBe(true);
});
