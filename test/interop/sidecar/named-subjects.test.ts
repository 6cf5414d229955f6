// An allow list holds for the subjects that a real nats-server reads in a reply and in headers.

import { expect, setDefaultTimeout, test } from "bun:test";
import { AckPolicy, jetstream, jetstreamManager } from "@nats-io/jetstream";
import { headers } from "@nats-io/transport-node";
import { guardProcesses } from "../../lab/process.ts";
import { inTurn } from "../../lab/scenarios/pair/steps.ts";
import { usePair } from "../../lab/scenarios/pair/suite.ts";
import { withGateways } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { allReach, collect, reaches } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

describeWith("a region that may exchange only public.>", ["isthmus", "2.15"], () => {
  const pair = usePair({
    west: ["west/1"],
    except: { EAST: { jetstream: true, domain: "east" }, WEST: { jetstream: true, domain: "west" } },
  });

  test("cannot store another subject in a stream, or name it as the second destination of a trace", async () => {
    const allow = ["public.>", "probe.>", "$JS.ACK.>"];
    const change = withGateways((entries) => [...entries, { name: "*", allow }]);
    await inTurn(pair(), (server) => server.reload(change));
    const east = await pair().world.client("EAST", { account: "APP" });
    const west = await pair().world.client("WEST", { account: "APP" });
    const [here, there] = [await jetstreamManager(east), await jetstreamManager(west)];
    await here.streams.add({ name: "IN", subjects: ["public.in"] });
    await there.streams.add({ name: "OUT", subjects: ["secret.stored", "public.stored"] });
    for (const subject of ["secret.stored", "public.stored"]) await jetstream(west).publish(subject);
    const traced = await collect(east, "public.traced");
    await allReach(east, west);

    // A consumer sends the stored subject behind an `@`.
    await there.consumers.add("OUT", { deliver_subject: "public.in", ack_policy: AckPolicy.None });
    const stored = async () => (await here.streams.info("IN", { subjects_filter: ">" })).state.subjects ?? {};
    await until("the last message is stored", async () => "public.stored" in (await stored()));
    expect(await stored()).toEqual({ "public.stored": 1 });

    // Under an allow list, no trace enters.
    const denying = withGateways((entries) => [...entries.slice(0, -1), { name: "*", deny: ["secret.>"] }]);
    await inTurn(pair(), (server) => server.reload(denying));
    await allReach(east, west);
    for (const destinations of ["secret.trace public.trace", "public.trace secret.trace"]) {
      const both = headers();
      for (const destination of destinations.split(" ")) both.append("Nats-Trace-Dest", destination);
      west.publish("public.traced", "", { headers: both });
    }
    await reaches(west, east);
    // West's sidecar removes the second destination, and east's rules check the one that remains.
    const arrived = traced.messages.map((message) => message.headers!.values("Nats-Trace-Dest"));
    expect(arrived).toEqual([["public.trace"]]);
  });
});
