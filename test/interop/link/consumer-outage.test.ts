// JetStream consumers behind a resumable link that is reset. nats-servers in the place of the Isthmus servers
// show what to expect: no stored message is skipped.

import { expect, setDefaultTimeout, test } from "bun:test";
import { AckPolicy, jetstream, jetstreamManager } from "@nats-io/jetstream";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { type Cable, cut, during, gatewayCables, hubCables } from "../../lab/faults/faults.ts";
import { type Kind, whyAbsent } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { consumersSkipNothing, SHORT_MAX_TIME } from "../../lab/scenarios/consumer-outage.ts";
import { Pair } from "../../lab/scenarios/pair/pair.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import { ownerOfPort } from "../../lab/sockets.ts";
import { FACING, securedDescriptionOf } from "../../lab/topology/sidecars.ts";
import { World } from "../../lab/topology/world.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(180_000);
guardProcesses();

const WITHIN_MILLIS = 60_000;
const LOGIN = { account: "APP" };

/** Starts the clusters EAST and WEST, and the servers between them, whose link can resume for `maxTime`. */
type Deployment = (maxTime: string) => Promise<{ world: World; wan: Cable[] }>;

const pairsOfSidecars: Deployment = async (max_time) => {
  const world = await World.start((dir) => {
    const secured = securedDescriptionOf({ ...FACING, hubs: 1 }, new Authority(dir, "authority"));
    const clusters = secured.clusters.map((spec) =>
      spec.kind === "isthmus"
        ? { ...spec, gateway: { ...spec.gateway, link: { resume: { max_time } } } }
        : spec,
    );
    return { ...secured, clusters };
  });
  const [east, west] = [FACING.east, FACING.west].map((names) => names.map((name) => world.member(name)));
  const wan = gatewayCables(world, east!, west!);
  // With TLS, a tap cannot read who dials. It can look that up, but only for new connections.
  for (const [tap] of wan) {
    tap.dialerAt = (port) => ownerOfPort(world.members(), port, tap.port)?.name ?? "";
    tap.cut();
  }
  await world.orClose(new Pair(world, FACING).settled());
  return { world, wan };
};

/** Each cluster is a leaf node of one server in the middle, and `block` connects those two servers. */
function hubs(kind: Kind, block: "gateway" | "leafnodes"): Deployment {
  return async (max_time) => {
    const common = { accounts: ["APP"], cabled: true };
    const middle = (name: string, other: string) => ({
      ...common,
      name,
      kind,
      ...(block === "gateway" && { gateways: [other] }),
      ...(kind === "isthmus" && { [block]: { link: { resume: { max_time } } } }),
    });
    const link = (from: string, to: string) => ({ from, to, ...LOGIN });
    const world = await World.up({
      clusters: [
        { ...common, name: "EAST", kind: "2.15", jetstream: true, domain: "east" },
        { ...common, name: "WEST", kind: "2.15" },
        middle("A", "B"),
        middle("B", "A"),
      ],
      links: [link("EAST", "A"), link("WEST", "B"), ...(block === "gateway" ? [] : [link("A", "B")])],
    });
    const [a, b] = [world.member("A"), world.member("B")];
    return { world, wan: block === "gateway" ? gatewayCables(world, [a], [b]) : hubCables(world, a) };
  };
}

const DEPLOYMENTS = {
  "nats-server's gateways": hubs("2.15", "gateway"),
  "pairs of sidecars": pairsOfSidecars,
  "gateway boxes": hubs("isthmus", "gateway"),
  "a leaf node connection between two Isthmus servers": hubs("isthmus", "leafnodes"),
};

/** Creates the stream ORDERS in EAST, and a client in WEST that can read it. */
async function orders(world: World) {
  const [east, west] = [await world.client("EAST", LOGIN), await world.client("WEST", LOGIN)];
  const linked = () => Promise.all([reaches(east, west, WITHIN_MILLIS), reaches(west, east, WITHIN_MILLIS)]);
  const { streams, consumers } = await jetstreamManager(east, { timeout: WITHIN_MILLIS });
  await streams.add({ name: "ORDERS", subjects: ["orders"] });
  await linked();
  const publish = () => jetstream(east, { timeout: WITHIN_MILLIS }).publish("orders", "x");
  return { consumers, remote: jetstream(west, { domain: "east" }).consumers, publish, linked };
}

/** Lets time pass, counting from when every server has had a chance to read its sockets. */
async function pass(world: World, millis: number): Promise<void> {
  await Promise.all(world.members().map((member) => monitor(member, "varz")));
  await Bun.sleep(millis);
}

for (const [name, deploy] of Object.entries(DEPLOYMENTS)) {
  describeUnless(whyAbsent("2.15") ?? whyNoCertificates() ?? whyNoLinux(), `consumers behind ${name}`, () => {
    test.each([
      ["longer", SHORT_MAX_TIME],
      ["shorter", "2m"],
    ])("skip no message in an outage that is %s than the time limit for resumption", async (_, maxTime) => {
      const deployed = await deploy(maxTime);
      await using world = deployed.world;
      await consumersSkipNothing(await orders(world), deployed.wan);
    });

    test("deliver nothing to a fetch that ended during the outage", async () => {
      const deployed = await deploy("2m");
      await using world = deployed.world;
      const { consumers, remote, publish, linked } = await orders(world);
      await consumers.add("ORDERS", { durable_name: "ONCE", ack_policy: AckPolicy.Explicit, max_deliver: 1 });
      const consumer = await until(
        "WEST finds the consumer",
        () => remote.get("ORDERS", "ONCE"),
        WITHIN_MILLIS,
      );
      const fetchOne = async (expires: number) => (await consumer.next({ expires }).catch(() => null))?.seq;
      const fetchInVain = async (): Promise<void> => {
        // Wait until the outage has been noticed. A request that is already in flight would be resent.
        await pass(world, 1_000);
        for (let i = 0; i < 2; i++) await publish();
        expect(await fetchOne(1_000)).toBeUndefined();
        await pass(world, 2_000);
      };
      await during(cut("sever", deployed.wan), fetchInVain());
      await linked();
      expect(await until("a message arrives", () => fetchOne(20_000), WITHIN_MILLIS)).toBe(1);
    });
  });
}
