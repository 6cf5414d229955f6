// The differential test: apart from the addresses in INFO and the order between publishers, each nats-server
// reads the bytes that the other one wrote.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { whyNoCertificates } from "../../lab/certificates.ts";
import { describeKind, type Kind, whyNoIsthmus } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { connectRaw } from "../../lab/raw/raw-client.ts";
import type { RawLink } from "../../lab/raw/raw-link.ts";
import { seededBytes } from "../../lab/seed.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import { loginOf } from "../../lab/topology/description.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { hasMetaLeader } from "../../lab/traffic/jetstream.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";
import { expectSameBytes, publisherOf, READER } from "./same/comparison.ts";
import { REGIONS, WAIT_MILLIS } from "./same/deployment.ts";
import { addStream, read, store } from "./same/jetstream.ts";
import { BULK, LARGE_SIZES, noise, oddOperations, publication } from "./same/odd-traffic.ts";
import { RecordedCluster } from "./same/recorded-cluster.ts";
import { RECORDER_HOST, type RecordedConnection } from "./same/recorder.ts";

setDefaultTimeout(4 * WAIT_MILLIS);
guardProcesses();

const ACCOUNTS = ["APP", "Büro/$1"];
const FULL_BYTES_PER_SECOND = 400_000;

let recorded: RecordedCluster;
/** A client for each account in each region. Beside each, another client has subscribed to everything. */
let links: RawLink[][];

for (const kind of ["2.15", "2.10"] as const)
  describeWith(describeKind(kind), [kind], () =>
    describeUnless(whyNoIsthmus() ?? whyNoLinux() ?? whyNoCertificates(), "reads the same bytes", () => {
      beforeAll(() => start(kind));
      afterAll(() => recorded?.close());
      coreCases();
      linkCases();
    }),
  );

function coreCases(): void {
  test("in the handshake, where only the addresses differ", async () => {
    await expectAllSame();
    const { cluster } = recorded;
    for (const to of ["west", "north"]) {
      const infos = recorded
        .connection("east", to)
        .dialer.back.frames.filter((frame) => /^INFO.*_url/.test(frame));
      for (const info of infos.map((frame) => JSON.parse(frame.slice("INFO".length))))
        expect(info.gateway_urls).toEqual([`${RECORDER_HOST}:${cluster.tunnelPort("east", info.gateway)}`]);
      expect(infos.length).toBeGreaterThan(0);
    }
  });

  test("with odd subjects, replies, queue groups and headers, while subscriptions come and go", async () => {
    // Some seeds have no message without a body, a reply and a queue group.
    await send(links[0]![0]!, `PUB ${BULK} 0\r\n\r\n`);
    for (let round = 0; round < 4; round++) {
      await Promise.all(links.flat().map((link) => send(link, oddOperations(100))));
      await expectAllSame();
    }
    const { acceptor } = recorded.connection("east", "west");
    const forms = [
      /^RMSG \S+ \S+ 0\r/,
      /^RMSG \S+ \S+ \| /,
      /^RMSG \S+ \S+ \+ /,
      /^HMSG \S+ \S+ \+ /,
      /^HMSG B/,
    ];
    for (const form of forms)
      expect(
        acceptor.forth.frames.some((frame) => form.test(frame)),
        `${form}`,
      ).toBe(true);
    for (const form of [/^RS- [^ ]+ [^ ]+\r/, /^RS- [^ ]+ [^ ]+ [^ ]+\r/])
      expect(
        acceptor.back.frames.some((frame) => form.test(frame)),
        `${form}`,
      ).toBe(true);
  });

  test("with large messages, and a line that names 200 queue groups", async () => {
    const [east, west] = links.map(([link]) => link!);
    const groups = Array.from({ length: 200 }, (_, i) => `SUB many ${"q".repeat(200)}${i} ${2_000 + i}\r\n`);
    await send(west!, groups.join(""));
    const { forth } = recorded.connection("east", "west").acceptor;
    // The subscriptions take a moment to reach east, which until then names fewer groups.
    const namesAll = async (): Promise<boolean> => {
      await send(east!, "PUB many 0\r\n\r\n");
      return forth.frames.some((frame) => frame.startsWith("RMSG APP many |") && frame.length > 40_000);
    };
    await until("a line names all groups", namesAll, WAIT_MILLIS);
    const bodies = [...LARGE_SIZES.map(noise), "tea ".repeat(1_500_000)];
    await send(east!, bodies.map((body) => publication(body, BULK)).join(""));
    await expectAllSame();
  });
}

function linkCases(): void {
  test("on a congested link, where one account overtakes another", async () => {
    const tap = recorded.cluster.taps("west")[0]!;
    const { dialer, acceptor } = recorded.connection("east", "west");
    const [bulk, other] = links[0]!;
    const markers = ({ forth }: RecordedConnection): string[] =>
      forth.frames.flatMap((frame) => /^RMSG [^ ]+ (first|second) /.exec(frame)?.[1] ?? []);
    tap.throttle("forth", FULL_BYTES_PER_SECOND);
    await send(bulk!, Array.from({ length: 200 }, () => publication(noise(50_000), BULK)).join(""));
    await Promise.all([bulk!, other!].map((link) => send(link, oddOperations(100))));
    await send(bulk!, "PUB first 0\r\n\r\n");
    await send(other!, "PUB second 0\r\n\r\n");
    await until("one has arrived", () => markers(acceptor).length > 0, WAIT_MILLIS);
    tap.throttle("forth", Number.POSITIVE_INFINITY);
    await expectAllSame();
    expect([markers(dialer).join(), markers(acceptor).join()]).toEqual(["first,second", "second,first"]);
  });

  test("when the link is down with messages under way", async () => {
    const taps = recorded.cluster.taps();
    for (const tap of taps) tap.unplug();
    await Promise.all(links.flat().map((link) => send(link, oddOperations(100))));
    for (const tap of taps) {
      tap.cut();
      tap.restore();
    }
    await expectAllSame();
  });

  test("with JetStream's API, Raft, a mirror and a consumer", async () => {
    const { cluster } = recorded;
    // Subscribers of everything would hide that a stream does not answer yet.
    await cluster.world.closeClients();
    const [east, west, north] = await Promise.all(REGIONS.map((region) => cluster.client(region)));
    await hasMetaLeader(cluster.servers(), east!);
    await addStream(east!, "west", { name: "ORIGIN", subjects: ["ORIGIN.>"] });
    await addStream(east!, "north", { name: "MIRROR", mirror: { name: "ORIGIN" } });
    const bodies = Array.from({ length: 50 }, (_, i) => seededBytes(i * 1_000));
    await store(east!, "ORIGIN.x", bodies);
    const reader = await cluster.client("west", { more: { inboxPrefix: READER } });
    expect(await read(reader, "MIRROR", bodies.length)).toEqual(bodies);
    await allReach(east!, west!, north!);
    await expectAllSame();
    const frames = recorded.connections().flatMap(({ acceptor }) => acceptor.forth.frames);
    const publishers = [...new Set(frames.map(publisherOf))].join();
    for (const name of ["SYS to $NRG.", "SYS to _R_.", "for $JS.M.", `for ${READER}.`])
      expect(publishers).toContain(name);
    expect(frames.filter((frame) => frame.startsWith("HMSG SYS $JS.API.")).map(publisherOf)).toContain(
      "clients of APP",
    );
  });
}

async function start(kind: Kind): Promise<void> {
  recorded = new RecordedCluster({
    regions: REGIONS,
    kind,
    accounts: ACCOUNTS,
    jetstream: true,
    top: () => ({ max_payload: 8_000_000 }),
    // `auto` would not compress at this round trip.
    entry: (region) => ({ link: { compression: region === "north" ? "off" : 3 } }),
  });
  const { cluster } = recorded;
  // Its connections get the small buffers of such a link, and keep them.
  for (const rate of [FULL_BYTES_PER_SECOND, Number.POSITIVE_INFINITY])
    cluster.taps("west")[0]!.throttle("forth", rate);
  await recorded.start();
  const linkOf = async (region: string, account: string): Promise<RawLink> => {
    const { link } = await connectRaw(cluster.servers(region)[0]!.ports.client, {
      ...loginOf(account),
      echo: false,
    });
    (await cluster.client(region, { account })).subscribe(">", { callback: () => {} });
    return link;
  };
  links = await Promise.all(
    REGIONS.map((region) => Promise.all(ACCOUNTS.map((each) => linkOf(region, each)))),
  );
  const knowsAll = ({ frames }: { frames: string[] }) =>
    frames.filter((frame) => /^RS\+ [AB][^ ]+ >\r/.test(frame));
  const isKnown = () => recorded.connections().every(({ dialer }) => knowsAll(dialer.back).length === 2);
  await until("all regions know the subscriptions", isKnown, WAIT_MILLIS);
}

/** Returns when the server has processed the text. */
async function send(link: RawLink, text: string): Promise<void> {
  link.send(Buffer.from(`${text}PING\r\n`, "latin1"));
  await link.next("PONG", WAIT_MILLIS);
}

async function expectAllSame(): Promise<void> {
  for (const connection of recorded.connections()) await expectSameBytes(connection);
}
