// The list of what a peer can make the message thread do: by a connection, a login, interest or a message.
// A new kind of work gets a row here.

import { parseCredentials } from "../../src/accounts/credentials.ts";
import { signNonce } from "../../src/accounts/jwt/nkey.ts";
import { acknowledgeFrame } from "../../src/net/resumable/frame.ts";
import { Operator } from "../../test/lab/operator.ts";
import { scratchDir, until } from "../lib/process.ts";
import { benchTls } from "../lib/tls.ts";
import { ACCOUNT_WORK } from "./account-work.ts";
import {
  burst,
  burstOf,
  INPUT,
  linesOf,
  MB,
  many,
  megabytesTo,
  OUTPUT,
  type PeerWork,
  type ServerSetup,
  subscriptions,
  times,
} from "./loads.ts";
import { connectLine, LOGIN, loggedIn } from "./peer.ts";
import { SERVER_WORK } from "./server-work.ts";

/** Logins do not time out while the load is prepared. */
const PATIENT = { authorization: { timeout: 20 } };
const S2: ServerSetup = { leafnodes: { compression: "s2_best" } };

export const WORK: readonly PeerWork[] = [
  {
    name: "connections open at once",
    amount: [500, "connection"],
    bound: `${OUTPUT}; connection_rate`,
    async prepare(start, count) {
      const peers = await start();
      return () => times(count, () => peers.greeted());
    },
  },
  {
    name: "TLS handshakes at once",
    amount: [300, "handshake"],
    bound: "tls.connection_rate_limit",
    async prepare(start, count) {
      const peers = await start({ leafnodes: { tls: { ...benchTls(), handshake_first: true } } });
      return () => times(count, () => peers.greeted(peers.ports.leaf, true));
    },
  },
  {
    name: "WebSocket handshakes at once",
    amount: [300, "handshake"],
    bound: `${OUTPUT}; 16 KiB a request; connection_rate`,
    async prepare(start, count) {
      const peers = await start();
      return () => times(count, () => peers.webSocket());
    },
  },
  {
    name: "connections close at once, 100 subscriptions each",
    amount: [500, "connection"],
    bound: "subscriptions are removed for 2 ms in a turn",
    async prepare(start, count) {
      const [peers, lines] = [await start(), subscriptions(100)];
      await many(count, () => peers.client(lines));
      return async () => peers.close();
    },
  },
  {
    name: "logins with a wrong bcrypt password",
    amount: [200, "login"],
    bound: "other threads; 4,096 wait, addresses take turns",
    async prepare(start, count) {
      const password = await Bun.password.hash("right", { algorithm: "bcrypt", cost: 4 });
      const keys = { accounts: { A: { users: [{ user: LOGIN.user, password }] } }, ...PATIENT };
      const peers = await start({ keys, watcher: { ...LOGIN, pass: "right" } });
      const all = await many(count, () => peers.greeted());
      return () => {
        for (const peer of all) peer.send(connectLine(LOGIN));
        return Promise.all(all.map((peer) => peer.hears("Authorization Violation")));
      };
    },
  },
  {
    name: "logins with a JWT and a signature",
    amount: [500, "login"],
    bound: `${INPUT}; 16 KiB a line`,
    async prepare(start, count) {
      const operator = await Operator.create(scratchDir());
      const userOf = async (name: string, nats = {}) =>
        parseCredentials(await operator.credentials(await operator.account(name), name, { nats }))!;
      const { jwt, seed } = await userOf("load");
      const watcher = { jwt: (await userOf("other", { bearer_token: true })).jwt };
      const keys = { ...operator.config(), accounts: undefined, ...PATIENT };
      const peers = await start({ keys, watcher });
      const all = await many(count, () => peers.greeted());
      const signatures = all.map(({ tail }) => signNonce(seed, /"nonce":"(.*?)"/.exec(tail)![1]!));
      return () => Promise.all(all.map((peer, i) => loggedIn(peer, { jwt, sig: signatures[i] })));
    },
  },
  {
    name: "leaf nodes return together, plain",
    amount: [300, "leaf node"],
    bound: INPUT,
    secondsMax: 2,
    async prepare(start, count) {
      const peers = await start();
      return () => times(count, (i) => peers.leaf(`LS+ own.${i}\r\n`));
    },
  },
  {
    name: "leaf nodes return together, as resumable links",
    amount: [300, "leaf node"],
    bound: `${OUTPUT}; 1,000 resumable links`,
    secondsMax: 2,
    async prepare(start, count) {
      const peers = await start();
      return () => times(count, () => peers.resumable());
    },
  },
  {
    name: "the same, and each gets 500 subjects",
    amount: [300, "leaf node"],
    bound: `${OUTPUT}; lists go in slices`,
    async prepare(start, count) {
      const peers = await start();
      await peers.client(subscriptions(500));
      return () => times(count, async () => (await peers.resumable()).receives(4_000));
    },
  },
  {
    name: "leaf nodes get 10,000 subjects each",
    amount: [100, "leaf node"],
    bound: `${OUTPUT}; lists go in slices`,
    async prepare(start, count) {
      const peers = await start();
      await peers.client(subscriptions(10_000));
      return () => times(count, async () => (await peers.leaf()).receives(250_000));
    },
  },
  {
    name: "200 clients subscribe at once",
    amount: [200_000, "SUB"],
    bound: `256 lines a read; ${INPUT}`,
    prepare: burstOf(200, (peers) => peers.client(), subscriptions),
  },
  {
    name: "subscriptions go to 300 leaf nodes, and end",
    amount: [2_000, "SUB"],
    bound: INPUT,
    async prepare(start, count) {
      const peers = await start();
      await many(300, () => peers.leaf());
      const client = await peers.client();
      const subscribe = burst([client], subscriptions(count));
      return () => subscribe().then(() => client.end.end());
    },
  },
  {
    name: "new subjects match 4,096 wildcard patterns",
    amount: [300, "message"],
    bound: `${INPUT}; max_subscriptions`,
    async prepare(start, count) {
      const peers = await start();
      const patternOf = (i: number): string =>
        Array.from({ length: 12 }, (_, bit) => ((i >> bit) & 1 ? "*." : "a.")).join("");
      await peers.client(linesOf(4_096, (i) => `SUB ${patternOf(i)}* workers ${i}`));
      return burst(
        [await peers.client()],
        linesOf(count, (i) => `PUB ${patternOf(0)}${i} 0\r\n`),
      );
    },
  },
  {
    name: "messages go to 10,000 subscriptions",
    amount: [300, "message"],
    bound: `${INPUT}; max_subscriptions`,
    async prepare(start, count) {
      const peers = await start();
      await many(10, () => peers.client(linesOf(1_000, (i) => `SUB all ${i}`)));
      return burst([await peers.client()], "PUB all 1\r\nx\r\n".repeat(count));
    },
  },
  {
    name: "traced messages",
    amount: [10_000, "message"],
    bound: INPUT,
    prepare: burstOf(
      10,
      (peers) => peers.client(),
      (each) => "HPUB a 32 32\r\nNATS/1.0\r\nNats-Trace-Dest: t\r\n\r\n\r\n".repeat(each),
    ),
  },
  {
    name: "refused messages, each with an error and a log line",
    amount: [50_000, "message"],
    bound: `${INPUT}; repeated log lines are only counted`,
    prepare: burstOf(
      10,
      (peers) => peers.client(),
      (each) => linesOf(each, (i) => `PUB _GR_.${i} 0\r\n`),
    ),
  },
  {
    name: "one message of 1 MB goes to 100 clients",
    amount: [100, "MB"],
    bound: "not divided: max_payload for each receiver",
    prepare: megabytesTo(100, (peers) => peers.client("SUB big 1\r\n")),
  },
  {
    name: "compressing for a WebSocket",
    amount: [24, "MB"],
    bound: `${OUTPUT}, in chunks of 64 KiB`,
    prepare: megabytesTo(4, (peers) => peers.webSocket("SUB big 1\r\n")),
  },
  {
    name: "compressing with S2",
    amount: [8, "MB"],
    bound: `${OUTPUT}, in chunks of 1 MiB`,
    prepare: megabytesTo(4, (peers) => peers.s2Leaf("LS+ big\r\n"), S2),
  },
  {
    name: "compressing for resumable links",
    amount: [24, "MB"],
    bound: `${OUTPUT}, in chunks of 60 KiB`,
    prepare: megabytesTo(4, (peers) => peers.resumable("LS+ big\r\n"), {
      leafnodes: { link: { compression: 9 } },
    }),
  },
  {
    name: "one WebSocket message inflates to 60 MB",
    amount: [60, "MB"],
    bound: `${INPUT}, in steps of 4 KiB; 32 KiB before the login`,
    prepare: burstOf(
      1,
      (peers) => peers.webSocket(),
      (each) => `PUB a ${MB}\r\n${"x".repeat(MB)}\r\n`.repeat(each),
    ),
  },
  {
    name: "S2 blocks expand a thousandfold",
    amount: [500, "MB"],
    bound: `${INPUT}; 4 MiB a block`,
    prepare: burstOf(
      5,
      (peers) => peers.s2Leaf(),
      (each) => `LMSG a ${MB}\r\n${"x".repeat(MB)}\r\n`.repeat(each),
      S2,
    ),
  },
  {
    name: "frames of a resumable link that carry nothing",
    amount: [1_000_000, "frame"],
    bound: "1,024 in one read end the resumable link",
    async prepare(start, count) {
      const peer = await (await start()).resumable();
      const frame = acknowledgeFrame(0);
      return () => {
        peer.end.send(Buffer.alloc(count * frame.length, frame));
        return until("the end of the resumable link", () => peer.end.closed !== null);
      };
    },
  },
  {
    name: "messages wait for 30 leaf nodes that are disconnected",
    amount: [600, "100 kB"],
    bound: "128 MiB for all, beside the largest",
    async prepare(start, count) {
      const peers = await start();
      await many(30, () => peers.resumable("LS+ big\r\n"));
      peers.close();
      return burst([await peers.client()], `PUB big 100000\r\n${"x".repeat(100_000)}\r\n`.repeat(count));
    },
  },
  {
    name: "monitoring lists 50,000 subscriptions",
    amount: [4, "request"],
    bound: "responses are written in slices",
    async prepare(start, count) {
      const peers = await start();
      await peers.client(subscriptions(50_000));
      const url = `http://127.0.0.1:${peers.ports.monitor}/connz?subs=1`;
      return () => times(count, async () => (await fetch(url)).bytes());
    },
  },
  ...SERVER_WORK,
  ...ACCOUNT_WORK,
];
