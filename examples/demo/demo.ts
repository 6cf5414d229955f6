// `bun run demo`: shows the main features in half a minute. Two regions with an Isthmus server each, and a
// third one if there is a nats-server, exchange messages, and the demo prints what crosses. Then the link
// between two regions is slow and interrupted. Every claim is checked; the exit code is 0 only if all hold.

import { parseArgs } from "node:util";
import type { NatsConnection } from "@nats-io/transport-node";
import { table } from "../../src/cli/output.ts";
import { describeKind, type Kind, type Member } from "../../test/lab/member.ts";
import { findNatsServer } from "../../test/lab/tools/nats-server.ts";
import { startRegions } from "../../test/lab/topology/clusters.ts";
import type { World } from "../../test/lab/topology/world.ts";
import { until } from "../../test/lab/wait.ts";
import { showSlowLink } from "./slow-link.ts";
import { bold, dim, green, red, Steps } from "./terminal.ts";
import { interestAt, linked, type Sent, sentBy } from "./traffic.ts";

interface Region {
  readonly name: string;
  readonly member: Member;
  readonly shop: NatsConnection;
}

const SHOP = "SHOP";
const LAB = "LAB";
const ORDERS = 1_000;
const UNWANTED = 10_000;
const HELP = `isthmus demo

Starts two regions with an Isthmus server each, connected by gateways on the loopback address, and a third
region if there is a nats-server in PATH or $NATS_SERVER. Then the link between two regions is slow and
interrupted. Downloads nothing.`;

const output = new Steps();

async function run(): Promise<void> {
  const hasNorth = findNatsServer("2.15") !== undefined;
  picture(hasNorth);
  const world = await startRegions(
    ...(["east", "west", "north"] as const)
      .filter((name) => hasNorth || name !== "north")
      .map((name) => regionSpec(name, name === "north" ? "2.15" : "isthmus")),
  );
  try {
    const regions = await connectRegions(world);
    const [east, west] = regions as [Region, Region];
    const atWest = await trade(regions, await world.client("west", { account: LAB }));
    await ask(
      west,
      regions.filter((region) => region !== west),
    );
    await keepHome(regions);
    await leave(east, west, atWest);
  } finally {
    await world.close();
  }
  await showSlowLink(output);
}

function picture(hasNorth: boolean): void {
  output.print(`\n${bold("Isthmus: a gateway appliance between NATS regions")}\n`);
  output.show("clients ── [ Isthmus east ] ═════ WAN ═════ [ Isthmus west ] ── clients");
  if (hasNorth) {
    output.show("                  ╚════════════╗   ╔════════════╝");
    output.show("                      [ nats-server north ] ── clients");
  } else output.show("(a third region joins if there is a nats-server 2.15 in PATH or $NATS_SERVER)");
}

function regionSpec(name: string, kind: Kind) {
  // Servers with a common system account send each other events, which would be counted.
  const system = `SYS_${name}`;
  return { name, kind, accounts: [SHOP, LAB, system], top: { system_account: system } };
}

async function connectRegions(world: World): Promise<Region[]> {
  output.section("Start: each server is configured with the gateways of the others");
  const regions: Region[] = [];
  for (const member of world.members()) {
    const { client, gateway, monitor } = member.ports;
    const name = member.name.slice(0, -1);
    const listens = `pid ${member.process.pid}, clients ${client}, gateway ${gateway}, monitoring ${monitor}`;
    output.show(`${name.padEnd(5)}  ${describeKind(member.kind)}  ${dim(listens)}`);
    regions.push({ name, member, shop: await world.client(name, { account: SHOP }) });
  }
  await linked(new Map(regions.map(({ name, member }) => [name, member])), [SHOP, LAB]);
  output.check(`${regions.length} regions are connected in both directions`, true);
  return regions;
}

/** Every region publishes orders and receives those of all regions; the other account receives none. Returns
 *  the counts of west. */
async function trade(regions: readonly Region[], lab: NatsConnection): Promise<ReceivedNumbers> {
  output.section(`Messages: each region subscribes to orders.> and publishes ${grouped(ORDERS)} orders`);
  const books = regions.map((region) => ({ region, book: new ReceivedNumbers(region.shop, "orders.>") }));
  const labBook = new ReceivedNumbers(lab, "orders.>");
  await Promise.all([lab.flush(), ...regions.map((region) => region.shop.flush())]);
  await interested(regions, "orders.>", regions);
  for (const region of regions) publish(region.shop, `orders.${region.name}`, ORDERS);
  await Promise.all(regions.map((region) => region.shop.flush()));
  await arrived(() => books.every(({ book }) => book.total >= ORDERS * regions.length));
  const rows = books.map(({ region, book }) => [
    `received in ${region.name}`,
    ...regions.map((from) => grouped(book.countOf(`orders.${from.name}`))),
  ]);
  output.show(table([["", ...regions.map((from) => `from ${from.name}`)], ...rows], 1).join("\n"));
  output.check(
    "every order arrived in every region exactly once, and in order",
    books.every(
      ({ book }) => book.inOrder && regions.every((from) => book.countOf(`orders.${from.name}`) === ORDERS),
    ),
  );
  output.check(
    `account ${LAB}, which subscribes to the same subject, received none of them`,
    labBook.total === 0,
  );
  return books[1]!.book;
}

/** A request without a responder in its own region is answered from `answering`. */
async function ask(answering: Region, asking: readonly Region[]): Promise<void> {
  output.section(`Request to another region: only ${answering.name} has the service stock.check`);
  answering.shop.subscribe("stock.check", {
    callback: (_, request) => {
      request.respond(`${request.string()}: 42 in stock in ${answering.name}`);
    },
  });
  await answering.shop.flush();
  await interested(asking, "stock.check", [answering]);
  for (const region of asking) {
    const from = performance.now();
    const answer = await region.shop
      .request("stock.check", "bolts", { timeout: 2_000 })
      .then((message) => message.string())
      .catch((error: Error) => `no answer (${error.message})`);
    const millis = (performance.now() - from).toFixed(1);
    output.check(
      `${region.name} received "${answer}" after ${millis} ms`,
      answer === `bolts: 42 in stock in ${answering.name}`,
    );
  }
}

/** Messages without interest elsewhere stay in their region. */
async function keepHome([home, ...others]: readonly Region[]): Promise<void> {
  output.section(`No interest: ${grouped(UNWANTED)} messages without a subscriber in other regions`);
  const { member, shop, name } = home!;
  const book = new ReceivedNumbers(shop, "debug.>");
  const before = await sentBy(member);
  publish(shop, "debug.trace", UNWANTED);
  await shop.flush();
  await arrived(() => book.total >= UNWANTED);
  output.check(`the subscriber in ${name} received ${grouped(book.total)}`, book.total === UNWANTED);
  const after = await sentBy(member);
  for (const to of others) {
    const { messages, bytes, suppressed } = grown(before, after, to);
    output.check(
      `sent from ${name} to ${to.name}: ${messages} messages, ${bytes} bytes; ${grouped(suppressed)} suppressed`,
      messages === 0 && bytes === 0 && suppressed === UNWANTED,
    );
  }
}

/** The last subscriber of a region unsubscribes, and messages to that region stop. */
async function leave(home: Region, leaving: Region, book: ReceivedNumbers): Promise<void> {
  output.section(
    `The subscriber in ${leaving.name} unsubscribes; ${home.name} publishes ${grouped(ORDERS)} more orders`,
  );
  book.close();
  await leaving.shop.flush();
  await until("the interest is removed", async () => {
    return !(await interestAt(home.member, leaving.name, SHOP)).includes("orders.>");
  });
  const before = await sentBy(home.member);
  publish(home.shop, `orders.${home.name}`, ORDERS);
  await home.shop.flush();
  const { messages } = grown(before, await sentBy(home.member), leaving);
  output.check(`sent from ${home.name} to ${leaving.name}: ${messages}`, messages === 0);
}

/** What was sent to a region between two readings. */
function grown(before: ReadonlyMap<string, Sent>, after: ReadonlyMap<string, Sent>, to: Region): Sent {
  const [was, is] = [before.get(to.name)!, after.get(to.name)!];
  return {
    messages: is.messages - was.messages,
    bytes: is.bytes - was.bytes,
    suppressed: is.suppressed - was.suppressed,
  };
}

/** Counts the messages of a subscription, and checks the order of the numbers on each subject. */
class ReceivedNumbers {
  total = 0;
  inOrder = true;
  readonly #counts = new Map<string, number>();
  readonly close: () => void;

  constructor(connection: NatsConnection, subject: string) {
    const subscription = connection.subscribe(subject, {
      callback: (error, message) => {
        if (error === null) this.#enter(message.subject, Number(message.string()));
      },
    });
    this.close = () => subscription.unsubscribe();
  }

  countOf(subject: string): number {
    return this.#counts.get(subject) ?? 0;
  }

  #enter(subject: string, number: number): void {
    const count = this.countOf(subject);
    if (number !== count) this.inOrder = false;
    this.#counts.set(subject, count + 1);
    this.total++;
  }
}

function publish(connection: NatsConnection, subject: string, count: number): void {
  for (let number = 0; number < count; number++) connection.publish(subject, String(number));
}

/** Waits until `regions` have received the interest of each of `wanting` in `subject`. */
async function interested(
  regions: readonly Region[],
  subject: string,
  wanting: readonly Region[],
): Promise<void> {
  await until(`the interest in ${subject} has arrived`, async () => {
    for (const { member, name } of regions) {
      for (const other of wanting.filter((one) => one.name !== name)) {
        if (!(await interestAt(member, other.name, SHOP)).includes(subject)) return false;
      }
    }
    return true;
  });
}

/** Waits for messages under way. Missing ones show in the counts, which are more useful than a timeout
 *  error. */
async function arrived(all: () => boolean): Promise<void> {
  await until("all messages have arrived", all, 5_000).catch(() => {});
}

function grouped(count: number): string {
  return count.toLocaleString("en-US");
}

async function main(): Promise<number> {
  const { values } = parseArgs({ options: { help: { type: "boolean" } } });
  if (values.help) {
    console.log(HELP);
    return 0;
  }
  const from = performance.now();
  await run();
  const seconds = ((performance.now() - from) / 1_000).toFixed(0);
  const { failed, checks } = output;
  const result =
    failed.length === 0
      ? green(`All ${checks} results were as expected.`)
      : red(`${failed.length} of ${checks} results were not as expected.`);
  output.print(`\n${result} ${seconds} s, all servers are stopped.\n`);
  return failed.length === 0 ? 0 : 1;
}

try {
  process.exit(await main());
} catch (error) {
  console.error(`\n${red("demo:")} ${(error as Error).message}`);
  process.exit(1);
}
