// Clients and leaf nodes of the cluster can read presence subscriptions, or write them. They must learn no
// secret, move no role, and keep no server from taking over.

import { expect, setDefaultTimeout, test } from "bun:test";
import { HEARTBEAT_FIELD } from "../../../src/protocol/gateway-writer.ts";
import type { Heartbeat } from "../../../src/router/sidecar/failover/heartbeat.ts";
import {
  hasValidMac,
  type Presence,
  presenceSubject,
  readPresence,
} from "../../../src/router/sidecar/failover/presence.ts";
import { FAILOVER_TIMEOUT_MILLIS } from "../../../src/router/sidecar/failover/times.ts";
import type { JsonObject } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { documentOf } from "../../lab/raw/gateway-frames.ts";
import { dialAsSpoke } from "../../lab/raw/raw-leaf.ts";
import type { RawLink } from "../../lab/raw/raw-link.ts";
import { direct } from "../../lab/scenarios/pair/cuts.ts";
import type { Pair } from "../../lab/scenarios/pair/pair.ts";
import {
  FREEZE,
  inTurn,
  KILL_WITH_COPIED_PRESENCE,
  presencesIn,
  STOP,
  UNNOTICED,
  YIELD,
} from "../../lab/scenarios/pair/steps.ts";
import { expectKept, testSteps, usePair } from "../../lab/scenarios/pair/suite.ts";
import { loginOf } from "../../lab/topology/description.ts";
import { withUsers } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { collect } from "../../lab/traffic/messages.ts";

setDefaultTimeout(90_000);
guardProcesses();

const GHOSTS = 200;
const NOTHING = { deny: ">" };

describeWith("a pair whose cluster has hostile users", ["2.15"], () => {
  const pair = usePair({ cabled: true });
  const leaf = (login: object = {}): Promise<RawLink> =>
    dialAsSpoke(pair().world.member("EAST").ports.leaf!, { ...loginOf("APP"), ...login });
  const addUser = async (user: string, permissions: JsonObject) => {
    await pair()
      .world.member("EAST")
      .reload(withUsers("APP", { user, password: user, permissions }));
    return { user, pass: user };
  };

  test("a leaf node without rights reads presence subscriptions, but they are made with a new random key at each start", async () => {
    const spy = await leaf(await addUser("spy", { publish: NOTHING, subscribe: NOTHING }));
    await inTurn(pair(), (server) => server.restart());
    const heartbeats = direct(pair())
      .flatMap(([tap, dialer]) => tap.frames("forth", dialer))
      .filter(({ line }) => line.includes(HEARTBEAT_FIELD));
    const keys = [
      ...new Set(heartbeats.map((frame) => (documentOf(frame)[HEARTBEAT_FIELD] as Heartbeat).key)),
    ];
    expect(keys).toHaveLength(4);
    const presences = presencesOn(spy);
    expect(presences).not.toEqual([]);
    for (const subject of presences) expect(keys.filter((key) => hasValidMac(subject, key))).toHaveLength(1);
    for (const secret of [...keys, loginOf("APP").pass]) expect(spy.text).not.toContain(secret);
    spy.close();
  });

  test("a leaf node that answers all probes with forged presence subscriptions does not keep the standby waiting", async () => {
    const [forger, real] = [await leaf(), await presenceIn(pair())];
    const answered = new Set<string>();
    const timer = setInterval(() => {
      for (const { term, nonce } of presencesOn(forger).map((subject) => readPresence(subject)!)) {
        if (term !== null || answered.has(nonce)) continue;
        answered.add(nonce);
        forger.send(`LS+ ${presenceSubject({ ...real, term: 1_000, repliesTo: nonce }, "guessed")}\r\n`);
      }
    }, 20);
    try {
      await expectKept(pair(), FREEZE);
    } finally {
      clearInterval(timer);
      forger.close();
    }
    expect(answered.size).toBeGreaterThan(0);
  });

  test("a leaf node that logs in with the names of the active server interrupts it only for a moment", async () => {
    const { name, cluster } = await presenceIn(pair());
    // The hub closes the older of two connections with these names: first the server's, then this one.
    await expectKept(pair(), {
      act: async () => (await leaf({ name, cluster, remote_account: "APP" })).gone(),
    });
  });
});

describeWith("a pair that logs in to its cluster without a password", ["2.15"], () => {
  const pair = usePair({ accounts: [] });

  test("keeps its roles when a client copies a presence subscription and removes it while the direct link works", async () => {
    const client = await pair().world.client("EAST");
    const [presence] = await presencesIn(pair());
    const act = async () => (await collect(client, presence!.subject)).unsubscribe();
    await expectKept(pair(), { ...UNNOTICED, act });
  });

  test("keeps its roles when a client forges active servers", async () => {
    const { world, servers } = pair();
    const client = await world.client("EAST");
    const first = await presenceIn(pair());
    await expectKept(pair(), YIELD);
    const real = [first, await presenceIn(pair())];
    const names = Array.from({ length: GHOSTS }, (_, i) => (i % 2 === 0 ? `east/0${i}` : `ghost-${i}`));
    const ghosts = [...names, ...servers.map(({ name }) => name)].map((name) => ({
      ...first,
      name,
      cluster: `${name}(a)`,
    }));
    await expectKept(pair(), {
      ...UNNOTICED,
      async act() {
        for (const presence of [...ghosts, ...real])
          client.subscribe(presenceSubject({ ...presence, term: 1_000, nonce: "a" }, ""));
        await Bun.sleep(FAILOVER_TIMEOUT_MILLIS);
      },
    });
  });

  // The invented presence subscriptions stay.
  testSteps(pair, [YIELD, KILL_WITH_COPIED_PRESENCE, STOP]);

  test("a server that starts alone becomes active in spite of forged active servers", async () => {
    await expectKept(pair(), { changes: 1, act: async ({ active }) => void (await active.restart()) });
  });
});

/** The subjects of the presence subscriptions and probes that a leaf node has got. */
function presencesOn({ frames }: RawLink): string[] {
  return frames.flatMap(({ verb, args: [subject = ""] }) =>
    verb === "LS+" && readPresence(subject) ? [subject] : [],
  );
}

async function presenceIn(pair: Pair): Promise<Presence> {
  return readPresence((await presencesIn(pair))[0]!.subject)!;
}
