// Runs `isthmus survey` against servers of the laboratory, and gives it steady traffic to look at.

import type { NatsConnection } from "@nats-io/transport-node";
import { payloadOf } from "../../bench/lib/payloads.ts";
import type { Survey, SurveyLink } from "../../src/cli/survey/shape.ts";
import { seeded } from "../corpus/s2/generate/traffic.ts";
import { isthmus } from "./admin.ts";
import type { Member } from "./member.ts";
import { loginOf } from "./topology/description.ts";

export function urlOf(server: Member, account: string): string {
  const { user, pass } = loginOf(account);
  return `nats://${user}:${pass}@127.0.0.1:${server.ports.client}`;
}

/** `samples`: the accounts that are sampled at the same server. */
export async function survey(
  server: Member,
  seconds: number,
  samples: readonly string[] = [],
  ...flags: readonly string[]
): Promise<Survey> {
  const sampling = samples.flatMap((account) => ["--sample", urlOf(server, account)]);
  const words = ["-s", urlOf(server, "SYS"), "--seconds", `${seconds}`, "--json", ...sampling, ...flags];
  const { code, out, err } = await isthmus("survey", ...words);
  if (code !== 0) throw new Error(`isthmus survey has ended with ${code}: ${err}${out}`);
  return JSON.parse(out) as Survey;
}

export function linkOf({ links }: Survey, from: string, to: string): SurveyLink {
  return links.find((link) => link.from === from && link.to === to)!;
}

/** In percent of all bytes. */
export function savedPercent(link: Pick<SurveyLink, "saved_bytes_per_second" | "bytes_per_second">): number {
  return (100 * (link.saved_bytes_per_second ?? Number.NaN)) / link.bytes_per_second;
}

/** A larger payload of JSON has several documents: the time to make one grows with the square of its size. */
const DOCUMENT_BYTES_MAX = 1_000;

export type Contents = "JSON" | "binary records" | "noise";

/** The payload of message number `at`. JSON needs 130 bytes. A binary record has 32: a time, a counter, an id
 *  of few values, two measurements and flags. */
export function contentOf(contents: Contents, size: number, at: number): Uint8Array {
  if (contents === "JSON") {
    const length = Math.ceil(size / DOCUMENT_BYTES_MAX);
    const documentOf = (_: unknown, index: number) =>
      payloadOf("json", size / length, at * length + index, 2 ** 30);
    return Buffer.from(Array.from({ length }, documentOf).join(""));
  }
  const [payload, next] = [Buffer.alloc(size), seeded(at + 1)];
  for (let from = 0; contents === "noise" && from < size; from++) payload[from] = next() >>> 24;
  for (let from = 0; contents !== "noise" && from + 32 <= size; from += 32) {
    payload.writeBigUInt64LE(BigInt(1_790_000_000_000 + 37 * at + from), from);
    payload.writeUInt32LE(at, from + 8);
    payload.writeUInt32LE(next() % 200, from + 12);
    payload.writeFloatLE(20 + (next() % 1_000) / 100, from + 16);
    payload.writeFloatLE(next() / 2 ** 32, from + 20);
    payload.writeUInt32LE(next() % 3, from + 24);
  }
  return payload;
}

/** Publishes at an even rate, until it is disposed of. A late timer does not lower the count. */
export class Steady {
  sentCount = 0;
  readonly #timer: Timer;

  constructor(client: NatsConnection, subject: string, perSecond: number, contents: Contents, size: number) {
    const begunAt = performance.now();
    this.#timer = setInterval(() => {
      const due = (perSecond * (performance.now() - begunAt)) / 1_000;
      while (this.sentCount < due && !client.isClosed())
        client.publish(subject, contentOf(contents, size, this.sentCount++));
    }, 2);
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }
}

/** Subscribes, and counts what arrives. */
export async function listen(client: NatsConnection, subject: string, queue?: string) {
  const subscription = client.subscribe(subject, { callback: () => {}, ...(queue ? { queue } : {}) });
  await client.flush();
  return subscription;
}
