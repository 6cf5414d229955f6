// Kinds of traffic for which an orderly switchover needs more than one queue group of both servers. Each test
// widens the moment in which a message of its kind could be lost.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import type { JsonObject } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { connectRaw } from "../../lab/raw/raw-client.ts";
import { YIELD } from "../../lab/scenarios/pair/steps.ts";
import { testSteps, usePair } from "../../lab/scenarios/pair/suite.ts";
import { accountsOf, loginOf } from "../../lab/topology/description.ts";
import { socketOf } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { allReach, collect, numbers, sortedNumbers, unique } from "../../lab/traffic/messages.ts";

setDefaultTimeout(90_000);
guardProcesses();

/** The successor leaves the queue group of a switchover in this time after it has become active. */
const ENDING_MILLIS = 500;
const LONG_LIST = 5_000;
const SLOW_MILLIS = 1_500;
const PENDING_BYTES_MAX = 4 << 20;

const { SYS, APP, IMPORTER } = accountsOf(["SYS", "APP", "IMPORTER"]) as Record<string, JsonObject>;
const IMPORTS = [
  { stream: { account: "APP", subject: "news" } },
  { service: { account: "APP", subject: "rate" } },
];
const accounts = {
  SYS,
  APP: { ...APP, exports: [{ stream: "news" }, { service: "rate" }] },
  IMPORTER: { ...IMPORTER, imports: IMPORTS },
} as JsonObject;

describeWith("a switchover", ["2.15"], () => {
  const pair = usePair({
    // Steps measure the first and the last one.
    accounts: ["SYS", "APP", "IMPORTER"],
    except: {
      EAST: { top: { system_account: "SYS", max_pending: PENDING_BYTES_MAX, write_deadline: "60s" } },
      "east/1": { top: { accounts, admin: socketOf("east/1") } },
      "east/2": { top: { accounts, admin: socketOf("east/2") } },
    },
  });
  const client = (cluster: string, account = "APP") => pair().world.client(cluster, { account });
  afterEach(() => pair().world.closeClients());

  /** Calls `send` with one number after the other until the switchovers are over. Returns the numbers. */
  async function during(act: () => Promise<unknown>, send: (number: string) => Promise<unknown>) {
    await pair().settled();
    let isOver = false;
    const acted = act()
      .then(() => Bun.sleep(ENDING_MILLIS))
      .finally(() => {
        isOver = true;
      });
    let count = 0;
    while (!isOver) await send(String(count++));
    await acted;
    return numbers(count);
  }

  testSteps(pair, [
    { ...YIELD, name: "loses nothing in the system account, or in one that imports a stream" },
  ]);

  test("loses nothing that a stream import of the sidecar brings to the cluster", async () => {
    const [home, away, importer] = [
      await client("EAST"),
      await client("WEST"),
      await client("EAST", "IMPORTER"),
    ];
    const got = [await collect(home, "news"), await collect(importer, "news")];
    await allReach(home, away);
    await allReach(importer, await client("WEST", "IMPORTER"));
    const sent = await during(
      () => pair().yield(),
      (number) => publish(away, "news", number),
    );
    await got[1]!.has(sent.length).catch(() => {});
    expect(got.map((each) => sortedNumbers([each]))).toEqual([sent, sent]);
  });

  test("lets both servers answer each request of a region once, and afterwards too", async () => {
    const away = await client("WEST", "SYS");
    const inbox = unique("inbox");
    const responses = await collect(away, `${inbox}.*`);
    await allReach(await client("EAST", "SYS"), away);
    const sent = await during(
      () => pair().yield(),
      (number) => {
        away.publish("$SYS.REQ.SERVER.PING.IDZ", "", { reply: `${inbox}.${number}` });
        return Bun.sleep(10);
      },
    );
    await responses.has(4 * sent.length).catch(() => {});
    for (const name of ["EAST", "east/1", "east/2"]) {
      const own = responses.messages.filter((each) => each.json<{ name: string }>().name === name);
      const answered = own.map(({ subject }) => subject.slice(inbox.length + 1));
      expect([name, answered.sort()]).toEqual([name, sent.toSorted()]);
    }
  });

  test("loses no job of a queue group beside other subscriptions that match it", async () => {
    const [home, away] = [await client("EAST"), await client("WEST")];
    const got = [await collect(home, "jobs.*"), await collect(home, "tasks.*", "first")];
    for (let i = 0; i < LONG_LIST; i++) home.subscribe(`other.${i}`, { queue: "others", callback: () => {} });
    got.push(await collect(home, "jobs.a", "workers"), await collect(home, "tasks.a", "second"));
    await allReach(home, away);
    // The region prefers the nearer server, which is the successor in one of the two.
    const twice = () =>
      pair()
        .yield()
        .then(() => pair().settled())
        .then(() => pair().yield());
    const sent = await during(twice, (number) => {
      away.publish("jobs.a", number);
      return publish(away, "tasks.a", number);
    });
    await allReach(home, away);
    expect(got.map((each) => sortedNumbers([each]))).toEqual([sent, sent, sent, sent]);
  });

  test("loses no message that nats-server has matched long before it writes it", async () => {
    const [home, away] = [await client("EAST"), await client("WEST")];
    const hub = pair().world.member("EAST");
    // A publisher waits 2 ms at each subscriber whose buffer is three quarters full, before leaf nodes.
    const { link } = await connectRaw(hub.ports.client, loginOf("APP"));
    link.send("SUB filler 1\r\nSUB stalled 2\r\n");
    await link.barrier();
    link.pause();
    const stalls = async () => (await monitor<{ stalled_clients: number }>(hub, "varz")).stalled_clients;
    for (const before = await stalls(); (await stalls()) === before; await home.flush())
      home.publish("filler", new Uint8Array(PENDING_BYTES_MAX / 32));
    const got = await collect(away, "stalled");
    await allReach(home, away);
    const sent = await during(
      () => pair().yield(),
      (number) => {
        home.publish("stalled", number);
        return home.flush();
      },
    );
    link.close();
    await allReach(home, away);
    expect(sortedNumbers([got])).toEqual(sent);
  });

  test("before a stop loses no slow response to a new reply subject", async () => {
    const [home, away, importer] = [
      await client("EAST"),
      await client("WEST"),
      await client("EAST", "IMPORTER"),
    ];
    for (const [server, subject] of [
      [home, "home"],
      [away, "away"],
      [away, "rate"],
    ] as const)
      server.subscribe(subject, {
        callback: (_, request) => void setTimeout(() => request.respond(), SLOW_MILLIS),
      });
    await allReach(home, away);
    const asked: Promise<string | null>[] = [];
    await during(
      () => pair().active.stop(),
      (number) => {
        for (const [from, subject] of [
          [away, "home"],
          [home, "away"],
          [importer, "rate"],
        ] as const) {
          const response = from.request(subject, "", { noMux: true, timeout: 4 * SLOW_MILLIS });
          asked.push(
            response.then(
              () => null,
              () => `${subject} ${number}`,
            ),
          );
        }
        return Bun.sleep(20);
      },
    );
    expect((await Promise.all(asked)).filter((lost) => lost !== null)).toEqual([]);
  });
});

function publish(from: NatsConnection, subject: string, text: string): Promise<void> {
  from.publish(subject, text);
  return Bun.sleep(1);
}
