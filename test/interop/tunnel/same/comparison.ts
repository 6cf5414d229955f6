// Compares what one nats-server wrote to a gateway connection with what the other one read. The differences
// that it accepts are the addresses in INFO and the order between lanes: docs/develop/protocol/tunnel.md §1.

import { expect } from "bun:test";
import { until } from "../../../lab/wait.ts";
import { WAIT_MILLIS } from "./deployment.ts";
import type { BothEnds } from "./recorded-cluster.ts";
import type { Recording } from "./recorder.ts";

const ADDRESSES = /(?<="gateway_urls":)\[[^\]]+\]|(?<="gateway_url":)"[^"]+"/g;
/** How many characters of a differing frame a failure shows. */
const SHOWN_MAX = 300;

/** Waits until each end has read what the other has written so far, and expects the same bytes. */
export async function expectSameBytes({ title, dialer, acceptor }: BothEnds): Promise<void> {
  await expectSameLanes(`${title}, from the dialer`, dialer.forth, acceptor.forth);
  await expectSameLanes(`${title}, from the acceptor`, acceptor.back, dialer.back);
}

/** The servers never stop sending. So each lane must have been read up to where it was written at the start,
 *  and all that was read must be the beginning of what was written. */
async function expectSameLanes(title: string, writer: Recording, reader: Recording): Promise<void> {
  const due = byLane(writer);
  const missing = (read = byLane(reader)): string[] =>
    [...due].flatMap(([lane, { length }]) => ((read.get(lane)?.length ?? 0) < length ? [lane] : []));
  await until("all has arrived", () => missing().length === 0, WAIT_MILLIS).catch(() => {});
  const written = byLane(writer);
  for (const [lane, frames] of byLane(reader)) {
    const originals = written.get(lane) ?? [];
    const at = frames.findIndex(
      (frame, i) => withoutAddresses(frame) !== withoutAddresses(originals[i] ?? ""),
    );
    if (at >= 0)
      throw new Error(
        `${title}, ${lane}: frame ${at} was ${shown(originals[at])}, and is ${shown(frames[at])}`,
      );
  }
  expect(missing(), `${title}: lanes that lack frames`).toEqual([]);
}

function byLane({ frames }: Recording): Map<string, string[]> {
  return Map.groupBy(frames, laneOf);
}

/** Protocol lines keep their order, and so do the messages to one subject. */
export function laneOf(frame: string): string {
  return /^[RH]MSG ([^ ]+ [^ ]+)/.exec(frame)?.[1] ?? "protocol lines";
}

function withoutAddresses(frame: string): string {
  return frame.startsWith("INFO ") ? frame.replace(ADDRESSES, "…") : frame;
}

function shown(frame = ""): string {
  return `${frame.length} bytes ${JSON.stringify(frame.slice(0, SHOWN_MAX))}`;
}
