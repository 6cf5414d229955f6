// Message tracing. Isthmus sends the same trace events as a nats-server 2.15 in its place, a trace-only
// message is not delivered, and the trace continues over gateways.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { headers, type NatsConnection } from "@nats-io/transport-node";
import { type Reply, SYSTEM_ACCOUNTS, shape, tool } from "../../lab/monitoring/system.ts";
import { guardProcesses } from "../../lab/process.ts";
import { testUnless } from "../../lab/skip.ts";
import { whyNoNatsCli } from "../../lab/tools/nats-cli.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { allReach, type Collector, collect, reaches, unique } from "../../lab/traffic/messages.ts";

setDefaultTimeout(60_000);
guardProcesses();

interface Told {
  readonly server: { readonly name: string };
  readonly request: { readonly header: Record<string, string[]>; readonly msgsize: number };
  readonly hops?: number;
  readonly events: readonly Reply[];
}

describeWith("traces of Isthmus and a nats-server 2.15", ["isthmus", "2.15"], () => {
  let world: World;
  beforeAll(async () => {
    world = await meshRegions(
      { name: "ISTHMUS", kind: "isthmus", ...SYSTEM_ACCOUNTS },
      { name: "EAST", kind: "2.15", ...SYSTEM_ACCOUNTS },
    );
  });
  afterEach(() => world?.closeClients());
  afterAll(() => world?.close());

  const app = (at: string): Promise<NatsConnection> =>
    world.client(at, { account: "APP", more: { name: `at-${at}` } });

  /** Publishes with a trace; both sides have a plain subscription, and the remote side also one in a queue
   *  group. */
  async function trace(from: string, only: boolean) {
    const to = from === "ISTHMUS" ? "EAST" : "ISTHMUS";
    const [near, far] = [await app(from), await app(to)];
    const [subject, dest] = [unique("traced"), unique("told")];
    const wanted: Collector[] = [await collect(near, subject), await collect(far, subject, "crew")];
    const told = await collect(near, dest);
    await allReach(near, far);
    await reaches(far, near);
    const asked = headers();
    asked.set("Nats-Trace-Dest", dest);
    if (only) asked.set("Nats-Trace-Only", "true");
    near.publish(subject, "payload", { headers: asked });
    await told.has(2);
    await allReach(near, far);
    const events = new Map<string, Told>();
    for (const message of told.messages) events.set(message.json<Told>().server.name, message.json<Told>());
    return { subject, wanted, near: events.get(`${from}1`)!, far: events.get(`${to}1`)! };
  }

  describe.each([
    ["only traced", true],
    ["traced and delivered", false],
  ])("a message that is %s", (_title, only) => {
    test.each(["ISTHMUS", "EAST"])(
      "published at %s is traced by both servers, with each delivery",
      async (from) => {
        const { subject, wanted, near, far } = await trace(from, only);
        expect(wanted.map(({ count }) => count)).toEqual(only ? [0, 0] : [1, 1]);
        const [came, ...left] = near.events;
        expect(came).toMatchObject({ type: "in", kind: 0, acc: "APP", subj: subject, name: `at-${from}` });
        expect(left.map(({ type, kind }) => [type, kind])).toEqual([
          ["eg", 0],
          ["eg", 2],
        ]);
        expect([near.hops, left[1]!["hop"], left[0]!["sub"]]).toEqual([1, "1", subject]);
        expect(far.events.map(({ type, kind, queue }) => [type, kind, queue])).toEqual([
          ["in", 2, undefined],
          ["eg", 0, "crew"],
        ]);
        expect(far.request.header["Nats-Trace-Hop"]).toEqual(["1"]);
      },
    );

    test("has a trace with the same fields from Isthmus and nats-server", async () => {
      const [isthmus, east] = [await trace("ISTHMUS", only), await trace("EAST", only)];
      const members = ({ server: _, ...rest }: Told) =>
        rest.events.map((event) => shape(event).sort()).concat(shape(rest.request).sort());
      expect(members(isthmus.near)).toEqual(members(east.near));
      expect(members(isthmus.far)).toEqual(members(east.far));
    });
  });

  for (const at of ["ISTHMUS", "EAST"])
    testUnless(whyNoNatsCli(), `nats trace at ${at} shows the path of a message`, async () => {
      const other = at === "ISTHMUS" ? "EAST" : "ISTHMUS";
      const far = await app(other);
      const subject = unique("cli-trace");
      const wanted = await collect(far, subject);
      await reaches(await app(at), far);
      const said = await tool(world, at, "APP", "trace", subject);
      expect(said).toContain(`at-${other}`);
      expect(said).toMatch(/Gateway|gateway/);
      expect(wanted.count).toBe(0);
    });
});
