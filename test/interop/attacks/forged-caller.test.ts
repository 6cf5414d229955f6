// The accounts A and B share a storage server whose release believes headers that a leaf node connection
// brings. A client of A tries to act as B through a gateway box, and through sidecars.

import { expect, setDefaultTimeout, test } from "bun:test";
import { jetstream, jetstreamManager } from "@nats-io/jetstream";
import { headers, type MsgHdrs } from "@nats-io/transport-node";
import type { JsonObject, Kind } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { accountsOf, type Description } from "../../lab/topology/description.ts";
import { descriptionOf, SMALLEST } from "../../lab/topology/sidecars.ts";
import { describeIfInstalled } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { allReach, collect } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const ACCOUNTS = ["A", "B"];
const API = "$JS.east.API";
const AS_B = ["Nats-Request-Info", '{"acc":"B"}'] as const;

/** The storage server EAST, on which A also imports a service of B. */
function storage(kind: Kind) {
  const { A, B } = accountsOf(ACCOUNTS) as Readonly<Record<string, JsonObject>>;
  const accounts = {
    A: { ...A, jetstream: true, imports: [{ service: { account: "B", subject: "service" } }] },
    B: { ...B, jetstream: true, exports: [{ service: "service" }] },
  };
  return { name: "EAST", kind, jetstream: true, domain: "east", top: { accounts } };
}

/** In both deployments, the attacker is a client of WEST. */
const DEPLOYMENTS: Record<string, (kind: Kind) => Description> = {
  "a box": (kind) => ({
    clusters: [storage(kind), { name: "WEST", kind: "isthmus", accounts: ACCOUNTS }],
    links: ACCOUNTS.map((account) => ({ from: "EAST", to: "WEST", account })),
  }),
  sidecars: (kind) =>
    descriptionOf({
      ...SMALLEST,
      east: ["east"],
      west: ["west"],
      accounts: ACCOUNTS,
      except: { EAST: storage(kind) },
    }),
};

function headersOf(...lines: readonly (readonly [name: string, value: string])[]): MsgHdrs {
  const all = headers();
  for (const [name, value] of lines) all.append(name, value);
  return all;
}

/** Returns the attacker, and B's client at the storage server, whose stream PRIVATE has one message. */
async function clientsOf(world: World) {
  const attacker = await world.client("WEST", { account: "A" });
  const victim = await world.client("EAST", { account: "B" });
  await (await jetstreamManager(victim)).streams.add({ name: "PRIVATE", subjects: ["private"] });
  await jetstream(victim).publish("private", "secret");
  const own = await world.client("EAST", { account: "A" });
  await until("A reaches its JetStream", () => attacker.request(`${API}.INFO`));
  await allReach(attacker, own);
  return { attacker, victim, own };
}

describeIfInstalled("a client of another account", ["isthmus", "2.10", "2.11", "2.15"], () => {
  test.each(Object.keys(DEPLOYMENTS))("cannot pose as the owner of a stream through %s", async (name) => {
    await using world = await World.up(DEPLOYMENTS[name]!("2.10"));
    const { attacker, victim, own } = await clientsOf(world);
    const [answers, calls] = [await collect(attacker, "answers"), await collect(victim, "service")];
    await allReach(own, attacker);
    for (const forged of [headersOf(AS_B, AS_B), headersOf(AS_B)]) {
      attacker.publish(`${API}.STREAM.MSG.GET.PRIVATE`, '{"seq":1}', { reply: "answers", headers: forged });
      attacker.publish(`${API}.STREAM.DELETE.PRIVATE`, "", { reply: "answers", headers: forged });
      attacker.publish(`${API}.STREAM.PURGE.PRIVATE`, "", { headers: forged });
      attacker.publish("service", "", { reply: "unanswered", headers: forged });
    }
    await Promise.all([answers.has(2), calls.has(1)]);
    // JetStream answers this request after it has begun the earlier ones.
    await attacker.request(`${API}.INFO`);
    expect(answers.texts.join()).not.toContain(btoa("secret"));
    expect((await (await jetstreamManager(victim)).streams.info("PRIVATE")).state.messages).toBe(1);
    expect(calls.messages.map(({ headers }) => headers!.values(AS_B[0]))).toEqual([['{"acc":"A"}']]);
  });

  test("cannot have a trace published in the owner's account", async () => {
    await using world = await World.up(DEPLOYMENTS["a box"]!("2.11"));
    const { attacker, victim, own } = await clientsOf(world);
    const [stolen, traces] = [await collect(victim, "traces"), await collect(own, "traces")];
    await collect(own, "event");
    await allReach(attacker, own);
    const destination = ["Nats-Trace-Dest", "traces"] as const;
    attacker.publish("event", "", { headers: headersOf(destination, ["Nats-Trace-Origin-Account", "B"]) });
    // The box and the storage server each report this honest trace, which follows the other one.
    attacker.publish("event", "", { headers: headersOf(destination) });
    await traces.has(2);
    await victim.flush();
    expect(stolen.texts).toEqual([]);
  });
});
