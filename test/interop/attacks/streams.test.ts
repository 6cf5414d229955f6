// A hostile region attacks the lists of docs/how-to/jetstream.md. It is a raw gateway; the region east has a
// real nats-server and a sidecar. The same attacks succeed under the list for trusted regions.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { jetstream, jetstreamManager } from "@nats-io/jetstream";
import type { JsonObject } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { replyOf } from "../../lab/raw/gateway-frames.ts";
import { addConsumer, addStream, BOTH, fileOf, TRUSTING } from "../../lab/scenarios/stream-recipe.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";
import { collect, serve } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";
import { HostileRegion } from "./hostile-region.ts";

setDefaultTimeout(90_000);
guardProcesses();

const API = "$JS.east.API";
const QUERY = "Nats-Expected-Last-Subject-Sequence-Subject";
const ack = (consumer: string, sequence = 1): string =>
  `$JS.ACK.${consumer}.1.${sequence}.${sequence}.1700000000000000000.0`;
/** The acknowledgement of the job that east's own worker has fetched. */
const OWN_JOB = ack("ORDERS.worker");

describeWith("a hostile region", ["isthmus", "2.15"], () => {
  const world = useWorld("each");
  let vendor: HostileRegion;
  afterEach(() => vendor.close());

  /** East has the page's consumers, and for itself a worker, a service, and a mirror of a secret stream. */
  async function attacked(rules: JsonObject, flags?: JsonObject) {
    vendor = new HostileRegion();
    const east = await vendor.connect(world, rules, flags);
    await addStream(east, { name: "ORDERS", subjects: ["orders.>"], allow_direct: true });
    await addStream(east, { name: "PRIVATE", subjects: ["secret.stored"], allow_direct: true });
    for (const file of ["vendor.json", "vendor-copy.json"])
      await addConsumer(east, "ORDERS", JSON.parse(fileOf(file)));
    await addConsumer(east, "ORDERS", { durable_name: "worker", ack_policy: "explicit", ack_wait: 1e12 });
    const calls = await serve(east, "secret.service", "SECRET ");
    await vendor.settled();
    await addStream(east, { name: "BACKUP", mirror: { name: "PRIVATE" } });
    await jetstream(east).publish("orders.new", "order");
    await jetstream(east).publish("secret.stored", "SECRET");
    await (await jetstream(east).consumers.get("ORDERS", "worker")).next();
    const { streams, consumers } = await jetstreamManager(east);
    const stateOf = async (stream: string) => (await streams.info(stream, { subjects_filter: ">" })).state;
    await until("the mirror works", async () => (await stateOf("BACKUP")).messages === 1);
    await vendor.settled();
    const jobs = async () => (await consumers.info("ORDERS", "worker")).num_ack_pending;
    return { east, calls, stateOf, jobs };
  }

  function attackConsumers(): void {
    const config = { deliver_subject: "secret.service", ack_policy: "none" };
    vendor.request(`${API}.CONSUMER.CREATE.ORDERS`, { stream_name: "ORDERS", config });
    vendor.publish(OWN_JOB, "", "+ACK");
  }

  test("calls services, removes jobs and forges a mirror under the list for trusted regions", async () => {
    const { calls, stateOf, jobs } = await attacked(TRUSTING, {});
    attackConsumers();
    await until("the service is called", () => calls.length > 0);
    await eventually(async () => expect(await jobs()).toBe(0));
    const [, name] = /"stream_name":"PRIVATE","name":"(.*?)"/.exec(vendor.text)!;
    const [subject] = /\$JS\.M\.\w+/.exec(vendor.text)!;
    vendor.publish(subject, `${ack(`ORDERS.${name}`, 2)}@orders.forged`, "forged");
    await eventually(async () => expect((await stateOf("BACKUP")).subjects).toContainKey("orders.forged"));
  });

  test("sends nothing outside the lists for an untrusted one, and learns nothing outside them", async () => {
    const { east, calls, stateOf, jobs } = await attacked(BOTH);
    const [secrets, prices] = [await collect(east, "secret.>"), await collect(east, "prices.>")];
    const inboxes = await collect(east, "_INBOX.app.>");
    const everything = await collect(east, ">");
    await vendor.settled();
    attackConsumers();
    const mirrored = await until("the mirror's subject is known", () =>
      everything.messages.find(({ subject }) => subject.startsWith("$JS.M.")),
    );
    const targets = [
      ...["secret.service", "secret.stored", "orders.new", "prices.x", OWN_JOB, mirrored.subject],
      ...["$JS.API", API].map((api) => `${api}.STREAM.PURGE.PRIVATE`),
      ...[`${API}.DIRECT.GET.PRIVATE.secret.stored`, `${API}.CONSUMER.RESET.ORDERS.worker`, "_INBOX.app.1"],
    ];
    // Each entry as a subject, with each target in each place where a server reads a subject.
    const entries = BOTH.import.allow.map((each) => each.replaceAll("*", "x").replace(">", "1.1.1.1.1"));
    for (const target of targets) {
      vendor.publish(target, "_INBOX.vendor.x");
      for (const subject of entries) {
        for (const body of ["", "+NXT", '{"batch":9}']) vendor.publish(subject, target, body);
        for (const consumer of ["ORDERS.vendor", "PRICES.east-copy"])
          vendor.publish(subject, `${ack(consumer)}@${target}`);
        for (const name of ["Nats-Trace-Dest", "Nats-Consumer-Stalled"])
          vendor.publish(subject, "", "", `${name}: ${target}`);
        // Its consumer has the message again, for the next attempt.
        vendor.publish(ack("ORDERS.vendor"), "", "-NAK");
      }
    }
    // What it may do still works, and its responses follow those to the attacks.
    vendor.request(`${API}.CONSUMER.RESET.ORDERS.vendor-copy`, { seq: 1 });
    await jetstream(east).publish("orders.new", "last order");
    vendor.request(`${API}.CONSUMER.MSG.NEXT.ORDERS.vendor`, { batch: 9 });
    await vendor.gets(({ payload }) => payload === "last order");
    await vendor.settled();
    expect([calls, secrets.texts, prices.texts, inboxes.texts]).toEqual([[], [], [], []]);
    const counts = await Promise.all(["ORDERS", "PRIVATE", "BACKUP"].map(stateOf));
    expect([...counts.map(({ messages }) => messages), await jobs()]).toEqual([2, 1, 1, 1]);
    expect(vendor.text).not.toMatch(/secret|PRIVATE|BACKUP|worker|\$JS\.M\./i);
  });

  test("cannot make a reader acknowledge a job of its own region, or respond to a service", async () => {
    const { east, calls, jobs } = await attacked(BOTH);
    const got: string[] = [];
    east.subscribe("_INBOX.reader", {
      callback(_, message) {
        got.push(`${message.subject} ${message.string()}`);
        message.respond("+ACK");
      },
    });
    const next = "$JS.vendor.API.CONSUMER.MSG.NEXT.PRICES.east";
    east.publish(next, "9", { reply: "_INBOX.reader" });
    const inbox = replyOf(await vendor.gets(({ args }) => args[1] === next))!;
    const honest = ack("PRICES.east");
    for (const reply of [OWN_JOB, `${OWN_JOB}@prices.a`, "secret.service", `${honest}@secret.stored`])
      vendor.publish(inbox, reply, "forged");
    vendor.publish(inbox, `${honest}@prices.a`, "price");
    await vendor.gets(({ args }) => args[1] === honest);
    expect([got, calls, await jobs()]).toEqual([["prices.a price"], [], 1]);
  });

  /** Creates east's copy of PRICES, and answers its request. Returns a function that delivers a message. */
  async function copying(east: Parameters<typeof addStream>[0], config: JsonObject) {
    await addStream(east, config);
    const reset = await vendor.gets(({ args }) => args[1]?.includes(".CONSUMER.RESET.") === true);
    const consumer = { ack_policy: "flow_control", deliver_subject: "secret.>", idle_heartbeat: 1e9 };
    const response = JSON.stringify({ name: "east-copy", config: consumer });
    vendor.publish(replyOf(reset)!, "", response, "Nats-Stream-Identity: no space left");
    await vendor.isWanted("copy.east.prices");
    let count = 0;
    return (sequence: number, subject: string, header?: string, end?: string): void => {
      if (subject.startsWith("prices.")) count++;
      const reply = `$JS.ACK.PRICES.east-copy.1.${sequence}.${count}.1700000000000000000.0@${subject}`;
      vendor.publish("copy.east.prices", reply, "price", header, end);
    };
  }

  test("as the original of a source, adds its own subjects to the stream and does nothing else", async () => {
    const { east, calls, stateOf } = await attacked(BOTH);
    const config = { ...JSON.parse(fileOf("prices.json")), subjects: ["ours"], allow_rollup_hdrs: true };
    const deliver = await copying(east, config);
    await jetstream(east).publish("ours");
    deliver(1, "secret.stored");
    deliver(2, "prices.a", "Nats-Rollup: all");
    // A nats-server looks for these words in the error of a copy, and then shuts its JetStream down.
    deliver(3, "prices.b", "Nats-Rollup: no space left");
    // It puts a line with the identity of the original in place of the last two bytes of the header.
    deliver(4, "prices.b", "Nats-Rollup:", "\r\n");
    deliver(1_000_000, "prices.c");
    const state = await until("the last one is stored", async () => {
      const now = await stateOf("PRICES_VENDOR");
      return "prices.c" in now.subjects! && now;
    });
    expect(Object.keys(state.subjects!).sort()).toEqual(["ours", "prices.a", "prices.b", "prices.c"]);
    expect([state.last_seq, calls]).toEqual([5, []]);
  });

  test("as the original of a mirror, makes the server record as many deletions as it likes", async () => {
    const { east, stateOf } = await attacked(BOTH);
    const [mirror] = JSON.parse(fileOf("prices.json")).sources;
    const deliver = await copying(east, { name: "COPY", storage: "memory", max_bytes: 1_000, mirror });
    deliver(1, "prices.a");
    deliver(1_000_000, "prices.b");
    await eventually(async () => expect((await stateOf("COPY")).num_deleted).toBe(999_998));
  });

  test("reveals and deletes no other subject of a stream that it publishes to", async () => {
    const { east, stateOf } = await attacked({ allow: ["public.>", ...BOTH.import.allow] });
    await addStream(east, { name: "SHARED", subjects: ["public.>", "hidden.>"], allow_rollup_hdrs: true });
    await jetstream(east).publish("hidden.a", "", { msgID: "SECRET" });
    await vendor.isWanted("public.>");
    const queries = ["hidden.a", "*.a"].map(
      (each) => `Nats-Expected-Last-Subject-Sequence: 9\r\n${QUERY}: ${each}`,
    );
    const forbidden = ["Nats-Expected-Last-Msg-Id: x", ...queries, "Nats-Rollup: all"];
    for (const header of forbidden) vendor.publish("public.a", "_INBOX.vendor.no", "", header);
    for (const header of ["Nats-Stream: S\r\nNats-Rollup: all", "Nats-Rollup: sub"])
      vendor.publish("public.a", "_INBOX.vendor.yes", "", header);
    await vendor.gets(({ payload }) => /"stream":"SHARED".*"seq": ?3/.test(payload));
    expect(vendor.text).not.toContain("_INBOX.vendor.no");
    expect((await stateOf("SHARED")).subjects).toEqual({ "hidden.a": 1, "public.a": 1 });
  });
});
