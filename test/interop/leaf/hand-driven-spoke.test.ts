// Hubs controlled by the test with a real spoke. The spoke must disconnect from silent, faulty and hostile
// hubs and dial them again with the delay for each case. A server and a nats-server must do the same. All
// hubs run at once, each as the remote of its own account, so that their delays don't add up.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { documentOf } from "../../lab/raw/gateway-frames.ts";
import { leafInterest, leafMessages } from "../../lab/raw/leaf-frames.ts";
import { leafInfo, RawHub } from "../../lab/raw/raw-leaf.ts";
import type { RawLink } from "../../lab/raw/raw-link.ts";
import { RawListener } from "../../lab/raw/raw-listener.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { collect, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

/** What a hub sends after the handshake, and the error that the spoke sends before it disconnects. */
const OFFENCES = [
  ["a payload without its end", "LMSG foo 2\r\nhiXY", "Unknown Protocol Operation"],
  ["an unknown protocol operation", "FOO\r\n", "Unknown Protocol Operation"],
  ["bytes that are no text", "\u0001\u0000\r\n", "Unknown Protocol Operation"],
  ["interest with two words", "LS+ foo bar\r\n", null],
  ["headers that are longer than the whole", "HMSG foo 20 10\r\n0123456789\r\n", null],
  ["an INFO of 70,000 bytes", `INFO ${"a".repeat(70_000)}\r\n`, "maximum control line exceeded"],
] as const;

/** Errors of a hub after which the spoke must wait half a minute. */
const DISMISSALS = [
  ["a loop", 'Loop detected for leafnode account="X". Delaying attempt to reconnect for 30s'],
  ["its own cluster's name", "remote leafnode has same cluster name"],
] as const;

for (const kind of ["isthmus", "2.15"] as const) {
  describeWith(`scripted hubs and a ${kind} as spoke`, [kind], () => {
    let world: World;
    const hubs = new Map<string, RawListener>();
    beforeAll(async () => {
      for (const [account, hub] of cast()) hubs.set(account, hub);
      const remotes = [...hubs].map(([account, { port }]) => ({
        urls: [`nats-leaf://127.0.0.1:${port}`],
        account,
      }));
      world = await World.start({
        clusters: [
          {
            name: "SPOKE",
            kind,
            accounts: [...hubs.keys()],
            leafnodes: { compression: "off" },
            remotes,
          },
        ],
        links: [],
      });
    });
    afterEach(async () => {
      expect(world.member("SPOKE").running).toBe(true);
      await world.closeClients();
    });
    afterAll(async () => {
      await world?.close();
      for (const hub of hubs.values()) hub.close();
    });
    const hub = (name: string) => hubs.get(account(name))!;
    const rawHub = (name: string) => hub(name) as RawHub;
    const linksOf = async (name: string) =>
      (await leafs(world.member("SPOKE"))).filter((leaf) => leaf.account === account(name));

    describe("a hub receives interest and messages", () => {
      test("if it sends only the required fields", async () => {
        const link = await rawHub("served").spoke();
        const connect = documentOf(link.frames.find(({ verb }) => verb === "CONNECT")!);
        expect(connect).toMatchObject({ name: "SPOKE", headers: true });
        expect([connect["gateway"], connect["lang"]]).toEqual([undefined, undefined]);
        const client = await world.client("SPOKE", { account: account("served") });
        const subject = unique("least");
        const received = await collect(client, subject);
        await until("interest is advertised", () => leafInterest(link.frames, subject).length === 1);
        link.send(`LMSG ${subject} 5\r\nhello\r\nLS+ ${subject}.up\r\n`);
        await received.has(1);
        await link.barrier();
        client.publish(`${subject}.up`, "up");
        await link.next(({ args }) => args[0] === `${subject}.up`);
        expect(received.texts).toEqual(["hello"]);
        expect(leafMessages(link.frames, `${subject}.up`).map(({ payload }) => payload)).toEqual(["up"]);
      });

      test("if it sends an -ERR that a spoke ignores", async () => {
        const link = await rawHub("served").spoke();
        link.send("-ERR 'Permissions are a matter of taste'\r\n");
        await link.barrier();
        expect((await linksOf("served")).length).toBe(1);
      });

      test("and the complete interest again after each reconnect", async () => {
        const client = await world.client("SPOKE", { account: account("again") });
        const subject = unique("again");
        await collect(client, subject);
        await collect(client, subject, "crew");
        for (let round = 0; round < 2; round++) {
          const link = await rawHub("again").spoke();
          const advertised = () => leafInterest(link.frames, subject).sort();
          await until("interest is advertised", () => advertised().length === 2);
          expect(advertised()).toEqual([`LS+ ${subject}`, `LS+ ${subject} crew 1`]);
          link.close();
          await eventually(async () => expect(await linksOf("again")).toEqual([]));
        }
      });

      test("if it was announced by the first hub, which is gone", async () => {
        const successor = new RawHub();
        try {
          const first = rawHub("first");
          const link = await first.spoke();
          link.send(leafInfo(first.port, { leafnode_urls: [`127.0.0.1:${successor.port}`], client_id: 0 }));
          await link.barrier();
          first.close();
          await successor.spoke();
        } finally {
          successor.close();
        }
      });
    });

    describe("the spoke disconnects, and dials the hub again", () => {
      const firstOf = async (name: string): Promise<[RawLink, RawLink]> => {
        await until("it is dialed twice", () => hub(name).links.length >= 2, 18_000);
        const [first, second] = hub(name).links;
        expect(first!.closed).toBe(true);
        return [first!, second!];
      };

      test("if no INFO arrives, without sending an error", async () => {
        const [first] = await firstOf("silent");
        expect(first.text).toBe("");
      });

      test("if the first INFO is not that of a hub", async () => {
        const [first] = await firstOf("wrong-port");
        expect(first.text).not.toContain("CONNECT");
      });

      test("if the hub uses another protocol", async () => {
        const [first] = await firstOf("http");
        expect(first.text).not.toContain("CONNECT");
      });

      test("after a delay if the hub closes the connection immediately", async () => {
        const [first, second] = await firstOf("closing");
        expect(second.at.opened - first.at.opened).toBeGreaterThan(700);
      });

      test("after an unanswered CONNECT, and sends the reason", async () => {
        const [first] = await firstOf("unanswering");
        expect(first.text).toContain("CONNECT ");
        expect(first.text).not.toContain("LS+");
        expect(first.text).toEndWith("-ERR 'Stale Leaf Node Connection - Closing'\r\n");
      });

      for (const [title, , answer] of OFFENCES) {
        test(`after ${title}`, async () => {
          const [first] = await firstOf(title);
          if (answer === null) expect(first.text).not.toContain("-ERR");
          else expect(first.text).toEndWith(`-ERR '${answer}'\r\n`);
        });
      }
    });

    describe("the spoke waits longer before it dials again", () => {
      /** Waits twice the normal delay and checks that there is no further dial. Isthmus dials once more after
       *  a loop, because it may have been a mistake. */
      const staysAlone = async (name: string, isLoop: boolean) => {
        const dials = isLoop && kind === "isthmus" ? 2 : 1;
        await until("it is dialed", () => hub(name).links.length >= dials);
        const link = hub(name).links[dials - 1]!;
        await link.gone();
        await until("it would be dialed again", () => performance.now() > link.at.lost + 2_200);
        expect(hub(name).links.length).toBe(dials);
      };
      for (const [title] of DISMISSALS)
        test(`if the hub reports ${title}`, () => staysAlone(title, title.includes("loop")));

      test("if the hub sends back the spoke's loop detection subject, and the spoke sends the reason", async () => {
        await staysAlone("mark", true);
        const [link] = hub("mark").links;
        const loop = `Loop detected for leafnode account="${account("mark")}"`;
        expect(link!.text).toEndWith(`-ERR '${loop}. Delaying attempt to reconnect for 30s'\r\n`);
      });
    });
  });
}

/** The account of the remote for a hub with this name. */
function account(name: string): string {
  return name.toUpperCase().replaceAll(/[^A-Z0-9]/g, "_");
}

/** All hubs by the accounts of their remotes; they become active when they are dialed. */
function cast(): [string, RawListener][] {
  const wrong = { client_id: 0, leafnode_urls: undefined, info_on_connect: undefined };
  const http = "HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n";
  const plain: [string, RawListener][] = [
    ["served", new RawHub({ max_payload: 65_536, cluster: "RAW" })],
    ["again", new RawHub()],
    ["first", new RawHub()],
    ["silent", new RawListener()],
    ["wrong-port", new RawListener((link) => link.send(leafInfo(1, wrong)))],
    ["http", new RawListener((link) => link.send(http))],
    ["closing", new RawListener((link) => link.close())],
    ["unanswering", new RawListener((link) => link.send(leafInfo(1)))],
    ["mark", new RawHub({}, (link, mark) => link.send(`LS+ ${mark}\r\n`))],
  ];
  const offenders = OFFENCES.map(([title, bytes]): [string, RawListener] => {
    return [title, new RawHub({}, (link) => link.send(Buffer.from(bytes, "latin1")))];
  });
  const dismissing = DISMISSALS.map(([title, text]): [string, RawListener] => {
    const last = (link: RawLink) => {
      link.send(`-ERR '${text}'\r\n`);
      setTimeout(() => link.close(), 50);
    };
    return [title, new RawHub({}, last)];
  });
  return [...plain, ...offenders, ...dismissing].map(([name, hub]) => [account(name), hub]);
}
