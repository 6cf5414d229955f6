// Deploys the sidecar tutorial with three nats-servers in each region, and follows
// docs/how-to/region-failover.md while its clients run. Each test continues where the previous one ended.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { jetstream, jetstreamManager } from "@nats-io/jetstream";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { blocksOf, readPage, Stage, sectionOf, whyNoPages } from "../../lab/page.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless, whyNo } from "../../lab/skip.ts";
import { eventually, until } from "../../lab/wait.ts";
import { Publisher, storedIn, Worker } from "./orders-application.ts";

setDefaultTimeout(480_000);
guardProcesses();

const GUIDE = readPage("docs/how-to/region-failover.md");
const PASSWORD = "for-the-test";

const EASTS_SIDECARS = ["gw-1.east", "gw-2.east"];
const EASTS_SERVERS = ["nats-1.east", "nats-2.east", "nats-3.east"];
const EAST = [...EASTS_SIDECARS, ...EASTS_SERVERS];

/** Without a verdict on a stopped region, the sidecars would wait for 30 s. The guide promises 2 s, which a
 *  busy machine can miss, so the tests print the time and allow this much. */
const STOP_NOTICED_MILLIS = 10_000;

const block = (marks: string, text: string): string => `\`\`\`${marks}\n${text}\n\`\`\`\n`;

const exchanged = (text: string): string =>
  text.replaceAll(/east|west/g, (region) => (region === "east" ? "west" : "east"));

const stepOf = (number: number): string =>
  sectionOf(GUIDE, new RegExp(`^### (${number}\\. .*)`, "m").exec(GUIDE)![1]!);

let stage: Stage;
const clients: NatsConnection[] = [];

async function deploy(): Promise<void> {
  const [, certificates, files, first, , standby] = readPage("docs/tutorials/sidecar.md")
    .replaceAll(/ nats-2\.(east|west)\.example\.com/g, "$& nats-3.$1.example.com")
    .replace("at=nats-1.east,nats-2.east", "$&,nats-3.east")
    .replace('"nats-route://nats-2.east.example.com:6222"', '$&, "nats-route://nats-3.east.example.com:6222"')
    .replace(/^jetstream \{/m, `${blocksOf(GUIDE)[0]!.text}$&`)
    .split(/^## (?:[123]\. .*|Check .*|Add the standbys)$/m);
  const east = files! + first! + standby!;
  await stage.follow(certificates!);
  await Promise.all([stage.follow(east), stage.follow(exchanged(east))]);
}

/** Follows steps of the guide, each of them twice. */
async function follow(numbers: readonly number[], rename = (text: string) => text): Promise<void> {
  for (const step of numbers.map(stepOf).map(rename)) {
    const again = step.replace(/^nats .* consumer resume .*/m, "$& 2>&1 | grep 'consumer is not paused'");
    for (const text of [step, again])
      await (text.includes("systemctl restart") ? followRestarts(text) : stage.follow(text));
  }
}

/** The stage neither restarts a running server nor waits for its health, so this does both for each host. */
async function followRestarts(step: string): Promise<void> {
  const hosts = /for host in (.*); do/.exec(step)![1]!;
  for (const host of hosts.split(" ")) {
    await stage.stop(host.replace(".example.com", ""));
    await stage.follow(step.replace(hosts, host));
    const url = `http://${stage.address(`${host}:8222`)}/healthz`;
    await until(`${host} is healthy`, async () => (await fetch(url)).ok, 60_000);
  }
}

/** Expects a block of a step to fail, by default the last one. */
async function fails(number: number, index = -1): Promise<void> {
  const command = blocksOf(stepOf(number)).at(index)!.text.replaceAll("\n", " ");
  const said = await stage.follow(
    block("sh run", `if { ${command}; } >/dev/null 2>&1; then echo SUCCEEDED; fi`),
  );
  expect(said).not.toContain("SUCCEEDED");
}

/** Returns the number of regions that accept writes, according to the guide's check. */
async function writableRegions(): Promise<number> {
  const said = await stage.follow(sectionOf(GUIDE, "Check whether both regions accept writes"));
  return said.match(/^ORDERS$/gm)?.length ?? 0;
}

/** Connects to the first of these regions, and reconnects to any of them. */
async function clientOf(...regions: string[]): Promise<NatsConnection> {
  const client = await connect({
    servers: regions.flatMap((region) =>
      [1, 2, 3].map((number) => stage.address(`nats-${number}.${region}.example.com:4222`)),
    ),
    user: "shop",
    pass: PASSWORD,
    noRandomize: true,
    ignoreClusterUpdates: true,
    maxReconnectAttempts: -1,
    reconnectTimeWait: 250,
  });
  clients.push(client);
  return client;
}

function signal(machines: readonly string[], name: NodeJS.Signals): void {
  for (const machine of machines) stage.signal(machine, name);
}

async function restartEast(): Promise<void> {
  signal(EAST, "SIGKILL");
  for (const machine of EAST) await stage.stop(machine);
  await stage.follow(block(`sh run at=${EASTS_SERVERS}`, "systemctl start nats-server"));
  await stage.follow(block(`sh start at=${EASTS_SIDECARS}`, "systemctl start isthmus"));
}

/** Starts a service in east. Returns a function that sends a signal to all of east, and returns the time
 *  until a caller in west gets "no responders". */
async function watchEast(): Promise<(name: NodeJS.Signals) => Promise<number>> {
  const [service, caller] = [await clientOf("east"), await clientOf("west")];
  service.subscribe("stock", { callback: (_, request) => void request.respond() });
  const call = () => caller.request("stock", "", { timeout: 200 });
  await until("east's service answers", call);
  return async (name) => {
    const from = performance.now();
    signal(EAST, name);
    const isRefused = (error: Error) => /no responders/.test(error.message);
    await until("the caller gets no responders", () => call().then(() => false, isRefused), 60_000);
    const millis = Math.round(performance.now() - from);
    console.log(`"no responders" ${millis} ms after ${name} to all of east`);
    await service.close();
    return millis;
  };
}

const why = whyNoPages() ?? whyNo("jq", Bun.which("jq"));
describeUnless(why, "failing over to another region:", () => {
  let resending: Publisher;
  let forgetful: Publisher;
  let worker: Worker;
  let inWest: NatsConnection;

  const bothReach = (domain: string, more: number) =>
    Promise.all([resending, forgetful].map((publisher) => publisher.reaches(domain, more)));

  beforeAll(async () => {
    stage = new Stage({
      ADMIN_PASSWORD: PASSWORD,
      BILLING_PASSWORD: PASSWORD,
      SHOP_PASSWORD: PASSWORD,
      NATS_USER: "shop",
      NATS_PASSWORD: PASSWORD,
    });
    await deploy();
    process.env["NATS_URL"] = stage.address("nats-1.west.example.com:4222");
    inWest = await clientOf("west");
  });

  afterAll(async () => {
    delete process.env["NATS_URL"];
    for (const client of clients) await client.close();
    signal(EAST, "SIGKILL");
    await stage.close();
  });

  test("a worker in west gets east's orders, although west has a consumer with the same name", async () => {
    await follow([1, 2]);
    resending = new Publisher(await clientOf("east", "west"), "resending", { resends: true });
    forgetful = new Publisher(await clientOf("east", "west"), "forgetful", { resends: false });
    worker = new Worker(await clientOf("west", "east"));
    const { consumers } = await jetstreamManager(inWest, { domain: "east", checkAPI: false });
    const acknowledged = async () => (await consumers.info("ORDERS", "packer")).ack_floor.stream_seq;
    await until("the worker has acknowledged orders", async () => (await acknowledged()) >= 50, 60_000);
    await until("the mirror has them", async () => (await storedIn(inWest, "west")).length >= 50);
    await follow([3]);
    expect(new Set([...worker.received.values()].flat())).toEqual(new Set(["east"]));
    expect(await writableRegions()).toBe(1);
  });

  test("after east is killed, the application continues in west, and a publisher that resends loses nothing", async () => {
    const stopEast = await watchEast();
    // The orders that east acknowledges from now on cannot reach the mirror.
    signal(EASTS_SIDECARS, "SIGSTOP");
    await bothReach("east", 20);
    const killedAt = performance.now();
    expect(await stopEast("SIGKILL")).toBeLessThan(STOP_NOTICED_MILLIS);
    await fails(3);
    const promotedAt = performance.now();
    await follow([4]);
    // Until step 6, the stream's only subject is its name.
    const copy = await jetstream(inWest).publish("ORDERS", "", { msgID: "forgetful-1", timeout: 30_000 });
    expect(copy.duplicate).toBe(false);
    await followRestarts(stepOf(5));
    await follow([6]);
    await bothReach("west", 1);
    const newest = [...forgetful.acknowledged.keys()].at(-1)!;
    await until("the worker gets a new order", () => worker.received.has(newest), 60_000);
    const since = (time: number) => Math.round(performance.now() - time);
    console.log(
      `the application works ${since(killedAt)} ms after the kill, ${since(promotedAt)} ms after step 4 began`,
    );

    const [resent, forgotten] = [[...resending.acknowledged.keys()], [...forgetful.acknowledged.keys()]];
    const stored = await storedIn(inWest, "west");
    expect(stored).toEqual([...new Set(stored)]);
    expect(resent.filter((id) => !stored.includes(id))).toEqual([]);
    expect(resending.recognized).toBeGreaterThan(0);
    expect(forgotten.filter((id) => !stored.includes(id)).length).toBeGreaterThanOrEqual(19);
    // West's consumer has started from the saved position.
    expect(worker.received.get([...worker.received.keys()][0]!)).not.toContain("west");
  });

  test("after the failback, every acknowledged message is stored exactly once", async () => {
    await restartEast();
    await eventually(async () => expect(await writableRegions()).toBe(2));
    const isFromBoth = (domains: string[]) => domains.includes("east") && domains.includes("west");
    const known = worker.received.size;
    await until(
      "a new order arrives from both",
      () => [...worker.received.values()].slice(known).some(isFromBoth),
      60_000,
    );
    await fails(3);
    await follow([7]);
    expect(await writableRegions()).toBe(1);
    // Step 9 now has all its files, so only the missing marker can stop it.
    await stage.follow(stepOf(8).replace(/^nats request .*\n/m, ""));
    await fails(9);
    await follow([8, 9]);
    await follow([2, 3], exchanged);

    const back = /follow steps ((?:\d,\s)+\d\sand\s\d), in this order/.exec(GUIDE)![1]!;
    await follow(back.match(/\d/g)!.map(Number), exchanged);
    await follow([2, 3]);
    await bothReach("east", 20);
    await Promise.all([resending.stop(), forgetful.stop()]);

    const acknowledged = [...resending.acknowledged.keys(), ...forgetful.acknowledged.keys()].sort();
    expect(await storedIn(inWest, "east")).toEqual(acknowledged);
    await until(
      "the mirror has caught up",
      async () => (await storedIn(inWest, "west")).length >= acknowledged.length,
    );
    expect(await storedIn(inWest, "west")).toEqual(acknowledged);
    await until(
      "the worker has every order",
      () => acknowledged.every((id) => worker.received.has(id)),
      60_000,
    );
    const repeated = [...worker.received.values()].filter((domains) => domains.length > 1);
    console.log(
      `${acknowledged.length} orders are stored once, and the worker got ${repeated.length} of them again`,
    );
  });

  test("callers get no responders soon after a region has shut down", async () => {
    const stopEast = await watchEast();
    expect(await stopEast("SIGTERM")).toBeLessThan(STOP_NOTICED_MILLIS);
  });

  test("max_time decides when callers get no responders from a silent region", async () => {
    const at = "at=gw-1.west,gw-2.west";
    await stage.follow(
      block(`yaml part into=appliance.yaml ${at}`, "gateway: { link: { resume: { max_time: 2s } } }"),
    );
    await stage.follow(block(`sh run ${at}`, "isthmus reload"));
    await restartEast();
    const stopEast = await watchEast();
    // The default would take 40 s.
    expect(await stopEast("SIGSTOP")).toBeLessThan(30_000);
    await fails(3, 0);
  });
});
