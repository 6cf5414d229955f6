// The work that gateways and routes can choose.

import { freePort } from "../../test/lab/ports.ts";
import { FarRegion } from "../lib/far-region.ts";
import { gatewayCommand, gatewayInfo, LOAD_GATEWAY } from "../lib/handshakes.ts";
import { burst, INPUT, linesOf, OUTPUT, type PeerWork, subscriptions, times } from "./loads.ts";
import { connectLine, Peer, type Peers } from "./peer.ts";

const SUBJECTS = 50_000;
/** A list of that many subjects has more bytes than this. */
const LIST_BYTES = SUBJECTS * 25;

function gatewayAt(port: number, region: FarRegion) {
  const gateways = [{ name: LOAD_GATEWAY, url: `nats://127.0.0.1:${region.port}` }];
  return { keys: { gateway: { name: "home", listen: `127.0.0.1:${port}`, gateways } } };
}

/** A region sends these lines on the connection that the server dialed. */
function fromRegion(lines: (count: number) => string): PeerWork["prepare"] {
  return async (start, count) => {
    const region = new FarRegion(true);
    const peers = await start(gatewayAt(freePort(), region));
    const send = burst([new Peer(await region.reached())], lines(count));
    await peers.client(subscriptions(SUBJECTS));
    return () => send().finally(() => region.stop());
  };
}

const clusterAt = (port: number) => ({ keys: { cluster: { name: "home", listen: `127.0.0.1:${port}` } } });

async function route(peers: Peers, port: number, name: string): Promise<Peer> {
  const peer = await peers.greeted(port);
  const info = { server_id: name, server_name: name, cluster: "home", proto: 3, lnoc: true, lnocu: true };
  peer.send(`${connectLine({ name, cluster: "home" })}INFO ${JSON.stringify(info)}\r\n`);
  return peer;
}

export const SERVER_WORK: readonly PeerWork[] = [
  {
    name: "gateways get 50,000 subjects each",
    amount: [20, "gateway"],
    bound: `${OUTPUT}; lists go in slices`,
    async prepare(start, count) {
      const [port, region] = [freePort(), new FarRegion(false)];
      const peers = await start(gatewayAt(port, region));
      await peers.client(subscriptions(SUBJECTS));
      const join = async (i: number): Promise<void> => {
        const [peer, name] = [await peers.greeted(port), `server-${i}`];
        peer.send(connectLine({ name, gateway: LOAD_GATEWAY }));
        peer.send(gatewayInfo(region.port).replace("BENCHLOAD", name));
        await peer.receives(LIST_BYTES);
      };
      return () => times(count, join).finally(() => region.stop());
    },
  },
  {
    name: "a gateway restarts its list among 50,000 subjects",
    amount: [300, "start"],
    bound: `${INPUT}; one start is not divided`,
    prepare: fromRegion((count) => `${gatewayCommand(2, "LOAD")}RS+ LOAD a\r\n`.repeat(count)),
  },
  {
    name: "a gateway subscribes after refusing 2,000 subjects",
    amount: [2_000, "RS+"],
    bound: `${INPUT}; 2,000 subjects an account`,
    prepare: fromRegion(
      (count) => linesOf(2_000, (i) => `RS- LOAD no.${i}`) + "RS+ LOAD *\r\n".repeat(count),
    ),
  },
  {
    name: "routes get 50,000 subjects each",
    amount: [10, "route"],
    bound: `${OUTPUT}; lists go in slices`,
    async prepare(start, count) {
      const port = freePort();
      const peers = await start(clusterAt(port));
      await peers.client(subscriptions(SUBJECTS));
      return () => times(count, async (i) => (await route(peers, port, `server-${i}`)).receives(LIST_BYTES));
    },
  },
  {
    name: "a route names new accounts and clusters, and ends",
    amount: [50_000, "LS+"],
    bound: `${INPUT}; 500,000 accounts, 65,536 clusters`,
    async prepare(start, count) {
      const port = freePort();
      const peer = await route(await start(clusterAt(port)), port, "server");
      const lines = linesOf(count, (i) => `LS+ cluster${i} account${i} a queue${i} 1`);
      const send = burst([peer], lines);
      return () => send().then(() => peer.end.end());
    },
  },
];
