// Honest regions read and copy streams under the guide's lists for a region that is not trusted, and get
// stored messages whatever their headers. ../attacks/streams.test.ts attacks these lists.

import { expect, setDefaultTimeout, test } from "bun:test";
import { jetstream, jetstreamManager } from "@nats-io/jetstream";
import { headers, type NatsConnection } from "@nats-io/transport-node";
import { of } from "../../config/lint-table.ts";
import type { JsonObject } from "../../lab/member.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import {
  ACCOUNT,
  addConsumer,
  addStream,
  BOTH,
  fileOf,
  OFFERING,
  READING,
  runRegion,
  TRUSTING,
} from "../../lab/scenarios/stream-recipe.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";
import { allReach, collect, reaches } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

/** A copy waits up to 10 s before it asks again. */
const COPY_MILLIS = 40_000;
const QUERY = "Nats-Expected-Last-Subject-Sequence-Subject";

/** A text of the page about east's stream, for the same about vendor's. */
const exchanged = (text: string): string =>
  text.replaceAll("vendor", "east").replaceAll("orders", "prices").replaceAll("ORDERS", "PRICES");

function withHeaders(values: Record<string, string>) {
  const block = headers();
  for (const [name, value] of Object.entries(values)) block.set(name, value);
  return { headers: block };
}

const configWith = (rules: object): string =>
  `gateway: {name: a, gateways: [${JSON.stringify({ name: "*", ...rules })}]}`;

test("check warns of the list for trusted regions, and not of the others", () => {
  const warnings = (rules: object) => of("wide-allow-list", configWith(rules));
  expect([OFFERING, READING, BOTH].flatMap(warnings)).toEqual([]);
  expect(warnings(TRUSTING)).toHaveLength(10);
});

test("every list names both formats of acknowledgements and flow control", () => {
  const lists = [TRUSTING, OFFERING, READING];
  expect(lists.flatMap((rules) => of("subject-format", configWith(rules)))).toEqual([]);
});

describeWith("two regions with JetStream", ["isthmus", "2.15"], () => {
  const world = useWorld("each");

  function regions(ofEast: JsonObject, ofVendor: JsonObject, flags?: JsonObject, servers = 1) {
    const [east, vendor] = ["east", "vendor"].map((name) => ({ name, port: freePort(), servers }));
    return Promise.all([
      runRegion(world, east!, vendor!, ofEast, flags),
      runRegion(world, vendor!, east!, ofVendor, flags),
    ]);
  }

  /** The owner has `stream` with the page's consumers; the other region reads it and makes the copy. */
  async function expectShared(
    owner: NatsConnection,
    other: NatsConnection,
    [domain, stream, consumer]: readonly [string, string, string],
    copy: JsonObject,
    replicas = 1,
  ): Promise<void> {
    const subject = stream.toLowerCase();
    // A new cluster places replicas only when it has heard from all its servers.
    const add = (client: NatsConnection, config: JsonObject) => {
      const isAdded = () => addStream(client, { ...config, num_replicas: replicas }).then(() => true);
      return until("the stream is added", isAdded, COPY_MILLIS);
    };
    await add(owner, { name: stream, subjects: [`${subject}.>`], allow_rollup_hdrs: true });
    for (const file of ["vendor.json", "vendor-copy.json"])
      await addConsumer(
        owner,
        stream,
        JSON.parse(domain === "east" ? fileOf(file) : exchanged(fileOf(file))),
      );
    // The stream's interest takes another route than the API's responses.
    for (const server of world.members().filter(({ name }) => RegExp(`^${domain}-\\d`).test(name)))
      await reaches(owner, await world.client(server.name, { account: ACCOUNT }));
    const publish = (text: string, more = {}) => jetstream(owner).publish(`${subject}.new`, text, more);
    const expected = { "Nats-Expected-Last-Subject-Sequence": "0", [QUERY]: "elsewhere.*" };
    await publish("first", withHeaders({ "Nats-Rollup": "all", ...expected }));
    const far = jetstream(other, { domain, timeout: 1_000 });
    const reader = await until("it is found", () => far.consumers.get(stream, consumer), COPY_MILLIS);
    const message = await until("it is read", async () => (await reader.next({ expires: 2_000 })) ?? false);
    expect([message.string(), await message.ackAck({ timeout: 10_000 })]).toEqual(["first", true]);
    await add(other, copy);
    // More than the consumer may have unacknowledged, so flow control must work.
    const count = 1_500;
    await Promise.all(Array.from({ length: count }, () => publish("more")));
    const { streams } = await jetstreamManager(other);
    const isCopied = async () => (await streams.info(String(copy["name"]))).state.messages === count + 1;
    await until("all is copied", isCopied, COPY_MILLIS);
  }

  const MIRROR = JSON.parse(fileOf("vendor-mirror.json"));
  const SOURCE = JSON.parse(fileOf("prices.json"));

  test("the other region reads and mirrors a stream", async () => {
    const [east, vendor] = await regions(OFFERING, {});
    await expectShared(east, vendor, ["east", "ORDERS", "vendor"], MIRROR);
  });

  test("the local region reads the other region's stream and uses it as a source", async () => {
    const [east, vendor] = await regions(READING, {});
    await expectShared(vendor, east, ["vendor", "PRICES", "east"], SOURCE);
  });

  test("both directions work at once between clusters of three servers with js_ack_fc_v2", async () => {
    const flags = { js_api_reply_v2: true, js_ack_fc_v2: true };
    const [east, vendor] = await regions(BOTH, {}, flags, 3);
    await expectShared(east, vendor, ["east", "ORDERS", "vendor"], MIRROR, 3);
    await expectShared(vendor, east, ["vendor", "PRICES", "east"], SOURCE, 3);
  });

  test.each([
    ["deny", { deny: ["orders.>"] }],
    ["allow and deny", { ...TRUSTING, allow: [...TRUSTING.allow, "probe.>"] }],
  ])("under %s, a direct get returns stored messages with any headers", async (_, rules) => {
    const [east, vendor] = await regions(rules, rules);
    const stream = { name: "ORDERS", subjects: ["orders.>"], allow_direct: true, allow_msg_schedules: true };
    await addStream(east, stream);
    const schedule = { "Nats-Schedule": "@at 2999-01-01T00:00:00Z", "Nats-Schedule-Target": "orders.due" };
    await jetstream(east).publish("orders.a", "rollup", withHeaders({ "Nats-Rollup": "all" }));
    await jetstream(east).publish("orders.later", "schedule", withHeaders(schedule));
    const inbox = await collect(vendor, "_INBOX.batch");
    await allReach(east, vendor);
    vendor.publish("$JS.east.API.DIRECT.GET.ORDERS", '{"seq":1,"batch":9}', { reply: "_INBOX.batch" });
    await until("the batch ends", () => inbox.texts.includes(""));
    expect(inbox.texts).toEqual(["rollup", "schedule", ""]);
  });
});
