// Responses pass allow lists that name no inbox, and nothing else of an inbox does. EAST has a pair and WEST
// one sidecar, all with a list; NORTH has gateways of its own.

import { afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { jetstreamManager } from "@nats-io/jetstream";
import { createInbox, headers, type Msg } from "@nats-io/transport-node";
import { REPLY_MAPPING_MILLIS } from "../../../src/lib/limits.ts";
import type { JsonObject } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { usePair } from "../../lab/scenarios/pair/suite.ts";
import { loginOf } from "../../lab/topology/description.ts";
import { withGateways } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { DistantBucket, DistantStream } from "../../lab/traffic/jetstream.ts";
import { allReach, collect, numbers, reaches, serve, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

const ALLOW = ["probe.>", "public.>", "$JS.*.API.>", "$JS.ACK.>", "STORED.>", "$KV.>"];
const WAYS = [
  ["EAST", "WEST"],
  ["WEST", "EAST"],
  ["EAST", "NORTH"],
  ["NORTH", "EAST"],
] as const;
const ASKED = { timeout: 10_000 };

const domainOf = (region: string) => ({ jetstream: true, domain: region.toLowerCase() });

/** The account USER imports a service of APP, so its requests have replies that begin with `_R_.` there. */
const WITH_IMPORTER = {
  SYS: {},
  APP: { users: usersOf("APP"), jetstream: "enabled", exports: [{ service: "public.>" }] },
  USER: { users: usersOf("USER"), imports: [{ service: { account: "APP", subject: "public.>" } }] },
};

function usersOf(account: string): JsonObject[] {
  const { user, pass: password } = loginOf(account);
  return [{ user, password }];
}

describeWith("allow lists without inboxes", ["isthmus", "2.15"], () => {
  const pair = usePair({
    west: ["west/1"],
    except: {
      EAST: { ...domainOf("EAST"), top: { accounts: WITH_IMPORTER } },
      WEST: domainOf("WEST"),
      "east/1": { gateways: ["east", "west", "NORTH"] },
      "east/2": { gateways: ["east", "west", "NORTH"] },
      "west/1": { gateways: ["east", "NORTH"] },
    },
    others: [{ name: "NORTH", kind: "2.15", gateways: ["east/1", "east/2", "west/1"] }],
  });
  const client = (region: string, account = "APP") => pair().world.client(region, { account });
  const flushed = async () =>
    allReach(...(await Promise.all(["EAST", "WEST", "NORTH"].map((at) => client(at)))));
  beforeAll(async () => {
    const { world, standby, active } = pair();
    const listed = withGateways((entries) => [...entries, { name: "*", allow: ALLOW }]);
    for (const server of [standby, active, world.member("west/1")]) await server.reload(listed, 30_000);
    await pair().settled();
    await flushed();
  });
  afterEach(() => pair().world.closeClients());

  test("a region that subscribes to all inboxes gets only the responses to its own requests", async () => {
    const [east, west, north] = [await client("EAST"), await client("WEST"), await client("NORTH")];
    const spy = await collect(north, "_INBOX.>");
    const subject = unique("public");
    await serve(east, subject);
    await flushed();
    for (const [name, from] of Object.entries({ east, west, north }))
      await from.request(subject, name, ASKED);
    await reaches(east, north);
    expect(spy.texts).toEqual(["answer to north"]);
  });

  test.each([...WAYS, ["USER", "WEST"], ["USER", "NORTH"]])(
    "%s gets a response from %s",
    async (from, to) => {
      const asker = await (from === "USER" ? client("EAST", from) : client(from));
      const [service, subject] = [await client(to), unique("public")];
      const replies = await serve(service, subject);
      await flushed();
      expect((await asker.request(subject, "it", ASKED)).string()).toBe("answer to it");
      expect(replies[0]).toStartWith(from === "USER" ? "_R_._" : "_INBOX._");
    },
  );

  test("pulls, acknowledgements and direct gets work in another domain", async () => {
    const [east, west] = [await client("EAST"), await client("WEST")];
    await jetstreamManager(west);
    const stream = await DistantStream.create(east, "west", "STORED");
    await flushed();
    await stream.publish(120);
    expect(await stream.pull("worker", 120)).toEqual(numbers(120));
    const bucket = await DistantBucket.create(await client("NORTH"), "east", "B");
    await bucket.put("key", "value");
    expect(await bucket.get("key")).toBe("value");
  });

  test("a trace has the events of a region without a list", async () => {
    const [from, to] = ["EAST", "NORTH"];
    const [sender, subject, inbox] = [await client(from), unique("public"), createInbox()];
    await collect(await client(to), subject);
    const events = await collect(sender, inbox);
    await flushed();
    const traced = headers();
    traced.set("Nats-Trace-Dest", inbox);
    sender.publish(subject, "", { headers: traced });
    const { name } = pair().world.member(to);
    const servers = () =>
      events.messages.map((each) => each.json<{ server: { name: string } }>().server.name);
    await eventually(() => expect(servers()).toContain(name));
  });

  test("a region gets the allowed part of a wider subscription, also after a yield", async () => {
    const [east, north] = [await client("EAST"), await client("NORTH")];
    const known = async (): Promise<string> =>
      (await fetch(`${pair().world.member("NORTH").monitorUrl}/gatewayz?accs=1&subs=1`)).text();
    const received = await collect(east, "*.patients.bob");
    for (const [i, step] of [flushed, () => pair().yield()].entries()) {
      await step();
      await pair().settled();
      await flushed();
      north.publish("public.patients.bob", String(i));
      await received.has(i + 1);
      expect(await known()).toContain('"public.patients.bob"');
      expect(await known()).not.toContain("*.patients.bob");
    }
    await east.close();
    await eventually(async () => expect(await known()).not.toContain("patients"));
    expect(received.texts).toEqual(numbers(2));
  });

  test("streamed responses arrive once, after a yield and after a failover", async () => {
    const open = [];
    for (const [from, to] of WAYS) {
      const [asker, service, subject, reply] = [
        await client(from),
        await client(to),
        unique("public"),
        createInbox(),
      ];
      const [requests, responses] = [await collect(service, subject), await collect(asker, reply)];
      await reaches(asker, service);
      asker.publish(subject, "", { reply });
      const request: Msg = await until("the request arrives", () => requests.messages[0]!);
      open.push({ request, responses });
    }
    // Until then, responses follow their routing prefix to the server that forwarded the request.
    await Bun.sleep(REPLY_MAPPING_MILLIS);
    const steps = [
      () => pair().yield(),
      () => pair().yield(),
      () =>
        pair()
          .active.kill()
          .then(() => pair().takenOver()),
    ];
    for (const [i, step] of steps.entries()) {
      await step();
      await flushed();
      // The new active server may have fenced its peer before it forwarded, and the next step needs both.
      await pair().settled();
      for (const { request } of open) request.respond(String(i));
      for (const { responses } of open) await until(`response ${i} arrives`, () => responses.count > i);
    }
    await flushed();
    expect(open.map(({ responses }) => responses.texts)).toEqual(WAYS.map(() => numbers(steps.length)));
  });
});
