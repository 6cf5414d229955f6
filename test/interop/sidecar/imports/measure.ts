// Sends the messages of each shape, and counts what arrives.

import { expect } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import { problemsAt } from "../../../lab/monitoring/endpoints.ts";
import { seededId } from "../../../lab/seed.ts";
import { until } from "../../../lab/wait.ts";
import { accountsOf, type Layout, type Regions } from "./regions.ts";
import { COUNT, type Shape } from "./shapes.ts";

const WAIT_MILLIS = 40_000;
/** Time for duplicates, after all expected messages have arrived. */
const LATE_MILLIS = 500;

type Expected = NonNullable<Shape["sidecars"]>;

/** Regions with the accounts of some shapes. Without sidecars, the counts of gateways are expected. */
export interface Measurable extends Pick<Regions, "shapes" | "client" | "sidecars"> {
  readonly layout: Pick<Layout, "regions" | "sidecars">;
}

export interface Measured {
  readonly counts: readonly number[];
  readonly expected: Expected;
}

export function expectCounts({ counts, expected }: Measured): void {
  const inRange = counts.map((count, at) => {
    const range = expected[at];
    return typeof range === "object" && count >= range[0] && count <= range[1] ? range : count;
  });
  expect(inRange).toEqual([...expected]);
}

/** Runs all shapes at once. A third region gets a copy of each subscriber in west that does not respond. */
export async function measure(regions: Measurable): Promise<Measured[]> {
  const runs = await Promise.all(regions.shapes.map((shape, id) => subscribe(regions, shape, id)));
  await interestIsKnown(regions);
  await Promise.all(runs.map(({ prepare }) => prepare()));
  for (let sent = 0; sent < COUNT; sent++, await Bun.sleep(10)) for (const { send } of runs) send();
  const isComplete = ({ counts, expected }: Measured): boolean =>
    counts.every((count, at) => count >= [expected[at]!].flat()[0]!);
  // What is still missing then fails the test of its shape.
  await until("all messages arrive", () => runs.every(isComplete), WAIT_MILLIS).catch(() => {});
  await Bun.sleep(LATE_MILLIS);
  return runs.map(({ counts, expected }) => ({ counts: [...counts], expected }));
}

async function subscribe(regions: Measurable, shape: Shape, id: number) {
  const client = (region: string, letter: string) => regions.client(region, letter + id);
  const counts: number[] = shape.mirror === undefined ? [] : [0];
  const expected = [...((regions.layout.sidecars > 0 && shape.sidecars) || shape.gateways)];
  const listen = async (connection: NatsConnection, subject: string, queue?: string): Promise<void> => {
    const at = counts.push(0) - 1;
    connection.subscribe(subject, {
      ...(queue === undefined ? {} : { queue }),
      callback: (error, message) => {
        if (error !== null || message.data.length === 0) return;
        counts[at]!++;
        for (let i = 0; message.reply && i < (shape.responses ?? 1); i++) message.respond("response");
      },
    });
    await connection.flush();
  };
  const subscribers = shape.subscribers.map((line) => line.split(" ") as [string, string, string, string?]);
  for (const [region, letter, subject, queue] of subscribers)
    await listen(await client(region, letter), subject, queue);
  const senders: (() => void)[] = [];
  for (const [verb, region, letter, subject] of shape.senders.map((line) => line.split(" "))) {
    const connection = await client(region!, letter!);
    const options = verb === "req" ? { reply: `_INBOX.${senders.length}` } : {};
    if (options.reply !== undefined) await listen(connection, options.reply);
    senders.push(() => connection.publish(subject!, "{}", options));
  }
  const third = regions.layout.regions[2];
  const hasCopies = third !== undefined && shape.name.startsWith("stream,") && shape.sidecars === undefined;
  for (const [at, [region, letter, subject, queue]] of subscribers.entries()) {
    if (!hasCopies || region !== "west" || queue !== undefined) continue;
    await listen(await client(third, letter), subject);
    expected.push(expected[at]!);
  }
  const prepare = async (): Promise<void> => {
    if (shape.mirror !== undefined) counts[0] = await mirrored(regions, shape.mirror, id);
  };
  return { counts, expected, prepare, send: () => senders.map((send) => send()) };
}

/** Waits until a later subscription of each account is known in all regions. */
export async function interestIsKnown(regions: Measurable): Promise<void> {
  const { shapes, layout } = regions;
  const importsAll = (account: string): boolean =>
    shapes[Number(account.slice(1))]!.imports.some(({ by, subject }) => by === account[0] && subject === ">");
  const accounts = accountsOf(shapes, { crossing: layout.sidecars > 0 }).filter((each) => !importsAll(each));
  const subject = `probe.${seededId()}`;
  const probe = async (account: string): Promise<void> => {
    const clients = await Promise.all(layout.regions.map((region) => regions.client(region, account)));
    const heard = new Set<string>();
    for (const [at, client] of clients.entries()) {
      const callback = (_: unknown, message: { subject: string }) =>
        void heard.add(`${at} ${message.subject}`);
      client.subscribe(`${subject}.*`, { callback });
    }
    const crosses = async (): Promise<boolean> => {
      for (const [at, client] of clients.entries()) client.publish(`${subject}.${at}`);
      await Bun.sleep(100);
      return heard.size === clients.length ** 2;
    };
    await until(`account ${account} crosses`, crosses, WAIT_MILLIS);
  };
  await Promise.all(accounts.map(probe)).catch(async (error: Error) => {
    const sidecars = layout.regions.flatMap((region) => regions.sidecars(region));
    const problems = await Promise.all(sidecars.map((sidecar) => problemsAt(sidecar)));
    throw new Error(`${error.message}; problems of the sidecars: ${JSON.stringify(problems)}`);
  });
}

/** Fills a stream, mirrors it, and returns the number of messages in the mirror. */
async function mirrored(regions: Measurable, { origin, isOwn }: NonNullable<Shape["mirror"]>, id: number) {
  const owner = await regions.client(origin, (isOwn ? "B" : "A") + id);
  const copier = await regions.client("east", `B${id}`);
  const config = { name: "EV", subjects: ["ev.>"], storage: "memory" };
  await until("the stream exists", () => api(owner, "STREAM.CREATE.EV", config), WAIT_MILLIS);
  // Large messages need flow control.
  const store = () => owner.request("ev.x", "x".repeat(isOwn ? 300_000 : 10), { timeout: WAIT_MILLIS });
  // In a cluster, the stream's interest takes another route than the API's response, and can arrive later.
  // Only "no responders" is repeated, because a timeout uses up the whole wait.
  await until("the stream's interest is known", store, WAIT_MILLIS);
  for (let i = 1; i < COUNT; i++) await store();
  const ownDomain = regions.layout.sidecars === 0 ? undefined : { api: "$JS.west.API" };
  const mirror = { name: "EV", external: isOwn ? ownDomain : { api: "JS.a", deliver: "copy.b" } };
  const create = () => api(copier, "STREAM.CREATE.M", { name: "M", storage: "memory", mirror });
  await until("the mirror exists", create, WAIT_MILLIS);
  let count = 0;
  const isComplete = async (): Promise<boolean> => {
    count = (await api(copier, "STREAM.INFO.M")).state.messages;
    return count >= COUNT;
  };
  await until("the mirror is complete", isComplete, WAIT_MILLIS).catch(() => {});
  return count;
}

async function api(client: NatsConnection, subject: string, body?: object) {
  const message = await client.request(`$JS.API.${subject}`, JSON.stringify(body) ?? "", { timeout: 2_000 });
  const response = message.json<{ error?: object; state: { messages: number } }>();
  if (response.error !== undefined) throw new Error(JSON.stringify(response.error));
  return response;
}
