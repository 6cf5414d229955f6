// The work that a client can choose in other accounts: by imports, and by requests to the system account.

import { burst, burstOf, INPUT, linesOf, type PeerWork, type ServerSetup, subscriptions } from "./loads.ts";
import { loggedIn } from "./peer.ts";

const EXPORTERS = Array.from({ length: 100 }, (_, i) => `EXPORTER${i}`);
const STREAM_IMPORTS: ServerSetup = {
  accounts: Object.fromEntries(EXPORTERS.map((name) => [name, { exports: [{ stream: "s.>" }] }])),
  loadAccount: { imports: EXPORTERS.map((account) => ({ stream: { account, subject: "s.>" } })) },
};

const SERVICE_IMPORT: ServerSetup = {
  accounts: { SERVICE: { users: [{ user: "service", password: "bench" }], exports: [{ service: "ask" }] } },
  loadAccount: { imports: [{ service: { account: "SERVICE", subject: "ask" } }] },
};

const IN_SYSTEM_ACCOUNT: ServerSetup = { keys: { system_account: "LOAD" } };

const published = (subjects: string, body: object): string =>
  `PUB ${subjects} ${JSON.stringify(body).length}\r\n${JSON.stringify(body)}`;

export const ACCOUNT_WORK: readonly PeerWork[] = [
  {
    name: "subscriptions match 100 stream imports, and end",
    amount: [2_000, "SUB"],
    bound: `${INPUT}; max_subscriptions`,
    async prepare(start, count) {
      const client = await (await start(STREAM_IMPORTS)).client();
      const subscribe = burst([client], subscriptions(count));
      return () => subscribe().then(() => client.end.end());
    },
  },
  {
    name: "requests to an imported service get no response",
    amount: [100_000, "request"],
    bound: `${INPUT}; 65,536 open requests an account`,
    async prepare(start, count) {
      const peers = await start(SERVICE_IMPORT);
      await loggedIn(await peers.greeted(), { user: "service", pass: "bench" }, "SUB ask 1\r\n");
      const lines = linesOf(count, (i) => `PUB ask reply.${i} 0\r\n`);
      return burst([await peers.client()], lines);
    },
  },
  {
    name: "system account: requests for 20,000 subscriptions",
    amount: [5_000, "request"],
    bound: "responses are written in slices; 16 requests wait",
    async prepare(start, count) {
      const peers = await start(IN_SYSTEM_ACCOUNT);
      const reader = await peers.client(`${subscriptions(20_000)}SUB reply r\r\n`);
      const request = published("$SYS.REQ.SERVER.PING.CONNZ reply", { subscriptions: true });
      const ask = burst([await peers.client()], `${request}\r\n`.repeat(count));
      // Sixteen lists of half a megabyte.
      return () => Promise.all([ask(), reader.receives(8_000_000)]);
    },
  },
  {
    name: "system account: new servers announce themselves",
    amount: [15_000, "server"],
    bound: `${INPUT}; 10,000 servers`,
    prepare: burstOf(
      1,
      (peers) => peers.client(),
      (each) =>
        linesOf(each, (i) =>
          published(`$SYS.SERVER.N${i}.STATSZ`, { server: { id: `N${i}`, name: `n${i}` }, statsz: {} }),
        ),
      IN_SYSTEM_ACCOUNT,
    ),
  },
];
