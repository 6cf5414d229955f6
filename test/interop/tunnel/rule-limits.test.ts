// A tunnel's rules filter live traffic, but do not keep stored messages in a region. This file demonstrates
// the limits that docs/how-to/tunnels.md states under "What rules do not cover".

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { jetstream, jetstreamManager } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/transport-node";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { hasMetaLeader, reachesConsumer } from "../../lab/traffic/jetstream.ts";
import { collect, reaches } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";
import { whyNoTunnels } from "./checks.ts";
import { REGIONS, WAIT_MILLIS } from "./same/deployment.ts";
import { addStream } from "./same/jetstream.ts";

setDefaultTimeout(3 * WAIT_MILLIS);
guardProcesses();

const CARD = "4111 1111 1111 1111";

describeUnless(
  whyNoTunnels() ?? whyNoLinux(),
  "tunnels that deny secret.> in APP and do not list PAY",
  () => {
    let cluster: SuperCluster;
    beforeAll(async () => {
      cluster = await SuperCluster.up({
        regions: REGIONS,
        tunnels: "beside",
        jetstream: true,
        accounts: ["APP", "PAY"],
        entry: () => ({ accounts: { APP: { deny: ["secret.>"] } } }),
      });
      for (const region of REGIONS) await hasMetaLeader(cluster.servers(), await cluster.client(region));
    });
    afterAll(() => cluster?.[Symbol.asyncDispose]());

    /** Stores CARD in a new stream in east, and returns a client of the same account in west. */
    async function storeInEast(account: string, name: string): Promise<NatsConnection> {
      const east = await cluster.client("east", { account });
      await addStream(east, "east", { name, subjects: [`${name}.>`, `secret.${name}`], allow_direct: true });
      await jetstream(east).publish(`secret.${name}`, CARD);
      return cluster.client("west", { account });
    }

    /** Waits until west's nats-server stores a message in a stream with this name. */
    async function isStoredInWest(name: string): Promise<void> {
      type Stream = { name: string; state: { messages: number } };
      type Jsz = { account_details?: { stream_detail?: Stream[] }[] };
      const hasMessage = async (): Promise<boolean> => {
        const jsz = await monitor<Jsz>(cluster.servers("west")[0]!, "jsz?streams=true");
        const streams = (jsz.account_details ?? []).flatMap(({ stream_detail = [] }) => stream_detail);
        return streams.some((stream) => stream.name === name && stream.state.messages === 1);
      };
      await until(`west stores the message of ${name}`, hasMessage, WAIT_MILLIS);
    }

    test("stop a live message on a denied subject", async () => {
      const [east, west] = await Promise.all([cluster.client("east"), cluster.client("west")]);
      const received = await collect(west, "*.live");
      await reaches(east, west);
      for (const subject of ["secret.live", "public.live"]) east.publish(subject, subject);
      await received.has(1);
      expect(received.texts).toEqual(["public.live"]);
    });

    test.each(["APP", "PAY"])(
      "let a client of %s get a stored message, and move its stream",
      async (account) => {
        const name = `CARDS_${account}`;
        const { streams } = await jetstreamManager(await storeInEast(account, name), {
          timeout: WAIT_MILLIS,
        });
        expect((await streams.getMessage(name, { seq: 1 }))?.string()).toBe(CARD);
        await streams.update(name, { placement: { cluster: "west", tags: [] } });
        await isStoredInWest(name);
      },
    );

    test("let a client of an account that does not cross purge its stream", async () => {
      const { streams } = await jetstreamManager(await storeInEast("PAY", "PURGED"), {
        timeout: WAIT_MILLIS,
      });
      expect((await streams.purge("PURGED")).purged).toBe(1);
    });

    test("let a direct get, a consumer and a mirror of APP read a stored message", async () => {
      const west = await storeInEast("APP", "READ");
      const { consumers, direct } = await jetstreamManager(west, { timeout: WAIT_MILLIS });
      const stored = await until("the direct get is answered", () => direct.getMessage("READ", { seq: 1 }));
      expect(stored?.string()).toBe(CARD);

      await consumers.add("READ", { durable_name: "reader", ack_policy: "explicit" });
      await reachesConsumer(west, "READ", "reader");
      const reader = await jetstream(west).consumers.get("READ", "reader");
      expect((await reader.next())?.string()).toBe(CARD);

      await addStream(west, "west", { name: "COPY", mirror: { name: "READ" } });
      await isStoredInWest("COPY");
    });
  },
);
