// Several processes as one cluster, with a nats-server as another region: clients and the region notice
// nothing of them.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import { guardProcesses } from "../../lab/process.ts";
import { SuperCluster } from "../../lab/topology/peers.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { allReach, collect, publishNumbers, unique } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

const PROCESSES = 3;
/** With this many clients, the chance that one process gets none is less than one in a thousand. */
const CLIENTS = 24;

describeWith("three processes, and a nats-server in another region", ["isthmus", "2.15"], () => {
  let world: SuperCluster;
  let clients: NatsConnection[] = [];
  let far: NatsConnection;

  beforeAll(async () => {
    const east = {
      name: "east",
      kind: "isthmus",
      top: { processes: PROCESSES, http: "127.0.0.1:-1" },
    } as const;
    world = await SuperCluster.start(east, { name: "west", kind: "2.15" });
    clients = await Promise.all(Array.from({ length: CLIENTS }, () => world.client("east")));
    far = await world.client("west");
    await allReach(...clients, far);
  });
  afterAll(() => world?.close());

  test("a message arrives once at each client, whichever process it is at, and in order", async () => {
    const subject = unique("processes");
    const collectors = await Promise.all([...clients, far].map((client) => collect(client, subject)));
    await allReach(...clients, far);
    for (const [turn, publisher] of [far, clients[0]!, clients[1]!, clients[2]!].entries()) {
      await publishNumbers(publisher, subject, 200);
      for (const collector of collectors) await collector.has((turn + 1) * 200);
    }
    await allReach(...clients, far);
    const once = collectors[0]!.texts;
    expect(once.length).toBe(800);
    for (const { texts } of collectors) expect(texts).toEqual(once);
  });

  test("one member of a queue group gets each message, and all processes have a share", async () => {
    const subject = unique("processes");
    const members = await Promise.all(clients.map((client) => collect(client, subject, "workers")));
    await allReach(...clients, far);
    for (const publisher of [far, clients[0]!]) await publishNumbers(publisher, subject, 300);
    await allReach(...clients, far);
    expect(members.reduce((sum, { count }) => sum + count, 0)).toBe(600);
    const busy = members.flatMap(({ count }, at) => (count > 0 ? [clients[at]!.info!.server_name] : []));
    expect(new Set(busy).size).toBe(new Set(clients.map(({ info }) => info!.server_name)).size);
  });

  test("requests are answered in the other region, and those from there here", async () => {
    const [there, here] = [unique("processes"), unique("processes")];
    const answer = (client: NatsConnection, subject: string) =>
      client.subscribe(subject, { queue: "q", callback: (_, message) => void message.respond("yes") });
    answer(far, there);
    for (const client of clients) answer(client, here);
    await allReach(...clients, far);
    for (const client of clients) expect((await client.request(there)).string()).toBe("yes");
    for (let asked = 0; asked < CLIENTS; asked++) expect((await far.request(here)).string()).toBe("yes");
  });

  test("a new client's first request is answered, by any process and by the other region", async () => {
    const [near, there] = [unique("processes"), unique("processes")];
    clients[0]!.subscribe(near, { callback: (_, message) => void message.respond("near") });
    far.subscribe(there, { callback: (_, message) => void message.respond("far") });
    await allReach(...clients, far);
    for (let asked = 0; asked < 2 * PROCESSES; asked++) {
      const guest = await world.client("east");
      expect((await guest.request(near)).string()).toBe("near");
      expect((await guest.request(there)).string()).toBe("far");
      await guest.close();
    }
  });

  test("the other region reconnects to another process if its own is killed", async () => {
    const { log } = world.member("east", 0).process;
    const [, pid] = [...log.matchAll(/^\[(\d+)\].*Inbound gateway connection from "west"/gm)].at(-1)!;
    process.kill(Number(pid), "SIGKILL");
    const reached = async () => {
      await allReach(far, ...clients); // Fails while a client reconnects.
      return true;
    };
    await until("all clients reach each other again", reached, 30_000);
  });

  test("a lame duck closes the clients of all processes, and ends", async () => {
    const closed = clients.map((client) => client.closed());
    world.member("east", 0).process.signal("SIGUSR2");
    for (const client of clients) await client.close();
    await Promise.all(closed);
    await until("Isthmus ends", () => !world.member("east", 0).running, 30_000);
  });
});
