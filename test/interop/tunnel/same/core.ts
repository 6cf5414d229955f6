// Queue groups, leaf nodes and the nats tool across three regions.

import { expect, test } from "bun:test";
import { rows } from "../../../lab/monitoring/system.ts";
import { DistantStream } from "../../../lab/traffic/jetstream.ts";
import {
  allReach,
  collect,
  haveTogether,
  numbers,
  publishNumbers,
  serve,
  sortedNumbers,
  unique,
} from "../../../lab/traffic/messages.ts";
import { until } from "../../../lab/wait.ts";
import { type Deployment, isBefore211, type Setup, WAIT_MILLIS } from "./deployment.ts";

const COUNT = 200;

export function coreCases(_: Setup, deployment: () => Deployment): void {
  test("a queue group in two other regions gets each message once, and so does a second group", async () => {
    const [east, west, north] = await deployment().clients();
    const subject = unique("jobs");
    const crew = [await collect(west, subject, "crew"), await collect(north, subject, "crew")];
    const [audit, plain] = [await collect(north, subject, "audit"), await collect(west, subject)];
    await allReach(east, west, north);
    await publishNumbers(east, subject, COUNT);
    await allReach(east, west, north);
    expect(sortedNumbers(crew)).toEqual(numbers(COUNT));
    expect([audit.texts, plain.texts]).toEqual([numbers(COUNT), numbers(COUNT)]);
  });

  test("a queue group prefers its member in the sender's region, and then fails over", async () => {
    const [east, west, north] = await deployment().clients();
    const subject = unique("jobs");
    const members = await Promise.all([east, west, north].map((client) => collect(client, subject, "crew")));
    const totalsAfterJobs = async (): Promise<number[]> => {
      await allReach(east, west, north);
      await publishNumbers(east, subject, COUNT);
      await allReach(east, west, north);
      return members.map(({ count }) => count);
    };
    expect(await totalsAfterJobs()).toEqual([COUNT, 0, 0]);
    for (const member of members.slice(0, 2)) member.unsubscribe();
    expect(await totalsAfterJobs()).toEqual([COUNT, 0, COUNT]);
  });

  test("leaf nodes of two regions exchange messages, queue messages and requests, and use a third one's stream", async () => {
    const [near, far] = await Promise.all(["east", "north"].map((region) => deployment().leafClient(region)));
    const west = await deployment().client("west");
    const subject = unique("edge");
    const plain = await collect(far!, subject);
    const crew = [await collect(far!, subject, "crew"), await collect(west, subject, "crew")];
    await serve(far!, `${subject}.ask`);
    await allReach(near!, far!, west);
    await publishNumbers(near!, subject, COUNT);
    await haveTogether(crew, COUNT);
    await allReach(near!, far!, west);
    expect([plain.texts, sortedNumbers(crew)]).toEqual([numbers(COUNT), numbers(COUNT)]);
    const response = await near!.request(`${subject}.ask`, "tea", { timeout: WAIT_MILLIS });
    expect(response.string()).toBe("answer to tea");

    const members = deployment().cluster.world.members();
    const logs = members.map((member) => member.logFromNow());
    await until("the stream exists", () => DistantStream.create(west, undefined, "EDGE"), WAIT_MILLIS);
    await allReach(near!, far!, west);
    await (await DistantStream.open(near!, "west", "EDGE")).publish(20);
    const remote = await DistantStream.open(far!, "west", "EDGE");
    const hub = await deployment().connect("north-1");
    const pulled = await remote.pull("reader", 20, { probeFrom: hub }).catch((error: Error) => error.stack);
    // After a timeout, the logs show whether and when a server created the consumer.
    expect(pulled, members.map(({ name }, at) => `${name}:\n${logs[at]!()}`).join("")).toEqual(numbers(20));
  });
}

export function toolCases(setup: Setup, deployment: () => Deployment): void {
  test("nats server list shows each nats-server with its cluster and two gateways", async () => {
    const names = deployment()
      .cluster.servers()
      .map(({ name }) => name);
    // With their number, the tool waits for all servers.
    const table = rows(await deployment().tool("east", "SYS", "server", "list", `${names.length}`));
    const header = table.find(([first]) => first === "Name")!;
    const listed = table
      .filter((row) => row.length === header.length && row !== header && row[0] !== "")
      .map((row) =>
        ["Name", "Cluster", "GWs"].map((column) => row[header.indexOf(column)]!.replace("*", "")),
      );
    expect(listed.sort()).toEqual(names.sort().map((name) => [name, name.split("-")[0]!, "2"]));
  });

  if (isBefore211(setup)) return;
  test("nats trace follows a message to the subscribers in both other regions", async () => {
    const [, west, north] = await deployment().clients();
    const subject = unique("traced");
    const subscribers = [await collect(west, subject), await collect(north, subject, "crew")];
    // The tool is a client of another server, which may learn of the interest later.
    const trace = await until(
      "the trace has two subscribers",
      async () => {
        const output = await deployment().tool("east", "APP", "trace", subject);
        return /Client: 2/.test(output) && output;
      },
      WAIT_MILLIS,
    );
    // Each end of a gateway connection names the nats-server at the other end.
    for (const region of ["west", "north"])
      expect(trace).toMatch(
        RegExp(`==> Gateway "${region}-\\d".*\n +Gateway "east-1" .* cluster:"${region}"`),
      );
    expect(trace).toContain(`subject:"${subject}" queue:"crew"`);
    expect(subscribers.map(({ count }) => count)).toEqual([0, 0]);
  });
}
