// The samples of `isthmus survey` must change nothing for the applications, and nothing on the link.

import { describe, expect, test } from "bun:test";
import { AckPolicy, jetstreamManager } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/transport-node";
import { LinkTap } from "../../lab/faults/link-tap.ts";
import { connectRaw } from "../../lab/raw/raw-client.ts";
import { linkOf, listen, Steady, savedPercent, survey, urlOf } from "../../lab/survey.ts";
import { loginOf } from "../../lab/topology/description.ts";
import type { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { until } from "../../lab/wait.ts";

import { addStream, crossed, events, SECONDS, up } from "./tapped-regions.ts";

/** A login of APP in east, through a tap that shows what the sampler sends and gets. */
function tappedLogin(cluster: SuperCluster, stack: DisposableStack): { tap: LinkTap; url: string } {
  const server = cluster.servers("east").at(-1)!;
  const tap = stack.adopt(new LinkTap(server.ports.client), (each) => each.close());
  return { tap, url: urlOf(server, "APP").replace(/\d+$/, `${tap.port}`) };
}

describe("a survey with samples", () => {
  test("attracts no traffic by sampling, takes no queue message, and leaves requests and consumers alone", async () => {
    await using cluster = await up({ jetstream: true, servers: 2 });
    const [east, west] = [await cluster.client("east"), await cluster.client("west")];
    await addStream(east, "east", { name: "LOG", subjects: ["log"] });
    await (await jetstreamManager(east, { checkAPI: false })).consumers.add("LOG", {
      name: "push",
      deliver_subject: "pushed",
      ack_policy: AckPolicy.None,
    });
    // East has busy subscriptions of each kind. West publishes jobs too, which its own workers take.
    const [eastJobs, westJobs] = [
      await listen(east, "jobs", "workers"),
      await listen(west, "jobs", "workers"),
    ];
    for (const subject of ["pushed", "_INBOX.answers", "prices"]) await listen(east, subject);
    await listen(west, "unwanted");
    using _events = await events(cluster, "APP", 200, "JSON", 500);
    using stack = new DisposableStack();
    const start = (client: NatsConnection, subject: string) =>
      stack.use(new Steady(client, subject, 100, "noise", 500));
    const [fromEast, fromWest] = [start(east, "jobs"), start(west, "jobs")];
    start(west, "unwanted");
    for (const subject of ["log", "_INBOX.answers"]) start(east, subject);
    const asking = setInterval(() => east.publish("prices", "", { reply: "somewhere" }), 10);
    stack.defer(() => clearInterval(asking));
    const interest = () =>
      cluster
        .taps("east")
        .flatMap((tap) => tap.frames("back"))
        .filter(({ args }) => args[0] === "APP")
        .map(({ line }) => line);
    const known = new Set(interest());
    const { tap, url } = tappedLogin(cluster, stack);
    const found = await survey(cluster.servers("east")[1]!, SECONDS, [], "--sample", url);
    const sent = tap.frames("forth");
    stack.dispose();
    expect(savedPercent(linkOf(found, "west", "east"))).toBeGreaterThan(50);
    expect(new Set(crossed(cluster).map(({ args }) => args[1]))).toEqual(
      new Set(["orders.europe.germany.berlin.created.v2"]),
    );
    expect(interest().filter((line) => !known.has(line))).toEqual([]);
    await until(
      "each job was done in its region",
      () => eastJobs.getReceived() === fromEast.sentCount && westJobs.getReceived() === fromWest.sentCount,
    );
    const argsOf = (verb: string) => sent.filter((frame) => frame.verb === verb).map(({ args }) => args);
    const subjects = argsOf("SUB").map(([subject]) => subject);
    // The first message with a reply shows that a subject is that of a service or a consumer.
    expect(subjects.filter((subject) => subject !== "orders.>").sort()).toEqual(["prices", "pushed"]);
    // Each subscription has ended, and none had a limit of messages.
    expect(argsOf("UNSUB").sort()).toEqual(
      argsOf("SUB")
        .map(([, sid]) => [sid!])
        .sort(),
    );
    expect([...argsOf("PUB"), ...argsOf("HPUB")]).toEqual([]);
  });

  test("samples messages whose headers the client library cannot parse", async () => {
    await using cluster = await up();
    await listen(await cluster.client("east"), "orders");
    const { link } = await connectRaw(cluster.servers("west")[0]!.ports.client, loginOf("APP"));
    const header = `NATS/1.0\r\nOrder Id: 1\r\nLine\tNumber: 2\r\nNote: ${"x".repeat(500)}\n1\r\n\r\n`;
    const size = header.length;
    using stack = new DisposableStack();
    stack.adopt(
      setInterval(() => link.send(`HPUB orders ${size} ${size}\r\n${header}\r\n`), 10),
      clearInterval,
    );
    await until("the messages cross", () => crossed(cluster).length > 0);
    const found = await survey(cluster.servers("east")[0]!, SECONDS, ["APP"]);
    // The messages have no payload, so this saving is that of their headers.
    expect(savedPercent(linkOf(found, "west", "east"))).toBeGreaterThan(70);
  });

  test("samples little of a busy subject, and unsubscribes when the application does", async () => {
    await using cluster = await up();
    using stack = new DisposableStack();
    const { tap, url } = tappedLogin(cluster, stack);
    const subscription = await listen(await cluster.client("east"), "video");
    using _ = new Steady(await cluster.client("west"), "video", 100, "binary records", 10_000);
    const running = survey(cluster.servers("east")[0]!, 2 * SECONDS, [], "--sample", url);
    const countOf = (verb: string) => tap.frames("forth").filter((frame) => frame.verb === verb).length;
    await until("it has sampled once", () => countOf("UNSUB") > 0, 30_000);
    subscription.unsubscribe();
    const isWithdrawn = () =>
      cluster
        .taps("east")[0]!
        .frames("back")
        .some(({ line }) => line === "RS- APP video");
    await until("west has heard of it", isWithdrawn);
    const before = countOf("SUB");
    await running;
    expect(
      cluster
        .taps("east")[0]!
        .frames("back")
        .filter(({ line }) => line === "RS+ APP video"),
    ).toHaveLength(1);
    expect(countOf("SUB")).toBe(before);
    // A pass of a whole second would take 1 MB.
    expect(tap.bytes("back") / before).toBeLessThan(700_000);
  });
});
