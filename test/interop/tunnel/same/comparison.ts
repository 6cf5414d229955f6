// Compares what one nats-server wrote to a gateway connection with what the other one read. A plain gateway
// is one socket, so the written bytes are what it would deliver. The only differences that are accepted are
// the addresses in INFO, the order between different publishers, PING and PONG, which tunnels also send, and
// queue groups that are withdrawn while a link is away, and restored.

import { expect } from "bun:test";
import { until } from "../../../lab/wait.ts";
import { WAIT_MILLIS } from "./deployment.ts";
import type { BothEnds } from "./recorded-cluster.ts";
import type { Recording } from "./recorder.ts";

/** The prefix of the inboxes of a client that reads from consumers. */
export const READER = "_READER";

const ADDRESSES = /(?<="gateway_urls":)\[[^\]]+\]|(?<="gateway_url":)"[^"]+"/g;
/** Where the tests' consumers send deliveries and heartbeats: to mirrors, and to READER's inboxes. */
const DELIVERY_SUBJECTS = RegExp(`^(\\$JS\\.M|${READER})\\.`);
const GROUP_LINE = /^RS([+-]) ([^ ]+ [^ ]+ [^ ]+)(?: \d+)?\r\n$/;
/** How many characters of a differing frame a failure shows. */
const SHOWN_MAX = 300;

/** Waits until each end has read what the other has written so far, and expects the same bytes. */
export async function expectSameBytes({ title, dialer, acceptor }: BothEnds): Promise<void> {
  await expectSameFrames(`${title}, from the dialer`, dialer.forth, acceptor.forth);
  await expectSameFrames(`${title}, from the acceptor`, acceptor.back, dialer.back);
  const areSame = (): boolean => Bun.deepEquals(groupsIn(dialer.back), groupsIn(acceptor.back));
  await until(`${title}: both ends know the same queue groups`, areSame, WAIT_MILLIS);
}

/** The queue groups that were announced and not withdrawn. */
function groupsIn({ frames }: Recording): Set<string> {
  const groups = new Set<string>();
  for (const frame of frames) {
    const [, sign, group] = GROUP_LINE.exec(frame) ?? [];
    if (group !== undefined) groups[sign === "+" ? "add" : "delete"](group);
  }
  return groups;
}

/** The servers never stop sending. So each publisher's frames must have been read up to where they were
 *  written at the start, and all that was read must be the beginning of what was written. */
async function expectSameFrames(title: string, writer: Recording, reader: Recording): Promise<void> {
  const due = byPublisher(writer);
  const missing = (read = byPublisher(reader)): string[] =>
    [...due].flatMap(([name, { length }]) => ((read.get(name)?.length ?? 0) < length ? [name] : []));
  await until("all has arrived", () => missing().length === 0, WAIT_MILLIS).catch(() => {});
  const written = byPublisher(writer);
  for (const [name, frames] of byPublisher(reader)) {
    const originals = written.get(name) ?? [];
    const at = frames.findIndex(
      (frame, i) => withoutAddresses(frame) !== withoutAddresses(originals[i] ?? ""),
    );
    if (at >= 0)
      throw new Error(
        `${title}, ${name}: frame ${at} was ${shown(originals[at])}, and is ${shown(frames[at])}`,
      );
  }
  expect(missing(), `${title}: publishers that lack frames`).toEqual([]);
}

function byPublisher({ frames }: Recording): Map<string, string[]> {
  return Map.groupBy(
    frames.filter((frame) => !/^P[IO]NG\r\n$/.test(frame) && !GROUP_LINE.test(frame)),
    publisherOf,
  );
}

/** Who has published a frame. All clients of an account count as one, which is stricter than NATS's promise.
 *  So do all senders of the system account, except those that have a queue of their own in a nats-server. */
export function publisherOf(frame: string): string {
  const line = /^[RH]MSG ([^ ]+) (?:_GR_\.[^.]{6}\.[^.]{6}\.)?([^ ]+)/.exec(frame);
  if (line === null) return "protocol lines";
  const [, account, subject = ""] = line;
  const caller = /^HMSG .*\r\n(?:.+\r\n)*?Nats-Request-Info: .*?"acc":"([^"]+)"/.exec(frame)?.[1];
  if (caller !== undefined) return `clients of ${caller}`;
  if (account === "SYS")
    return /^(\$NRG|\$JSC\.R|_R_)\./.test(subject) ? `SYS to ${subject}` : "clients of SYS";
  return DELIVERY_SUBJECTS.test(subject)
    ? `the consumer of ${account} for ${subject}`
    : `clients of ${account}`;
}

function withoutAddresses(frame: string): string {
  return frame.startsWith("INFO ") ? frame.replace(ADDRESSES, "…") : frame;
}

function shown(frame = ""): string {
  return `${frame.length} bytes ${JSON.stringify(frame.slice(0, SHOWN_MAX))}`;
}
