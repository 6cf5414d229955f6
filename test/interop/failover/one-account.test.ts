// A leaf node of one account attacks the election. The other account goes on.

import { expect, setDefaultTimeout, test } from "bun:test";
import type { Problem } from "../../../src/monitoring/api/shapes/servers.ts";
import { PRESENCE_PREFIX } from "../../../src/protocol/subject/reserved.ts";
import {
  type Presence,
  presenceSubject,
  readPresence,
} from "../../../src/router/sidecar/failover/presence.ts";
import { DEGRADED_MILLIS } from "../../../src/router/sidecar/failover/times.ts";
import type { Member } from "../../lab/member.ts";
import { problemsAt } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { dialAsSpoke, dialLeafPort, leafConnect } from "../../lab/raw/raw-leaf.ts";
import { presencesIn, YIELD } from "../../lab/scenarios/pair/steps.ts";
import { expectKept, usePair } from "../../lab/scenarios/pair/suite.ts";
import { loginOf } from "../../lab/topology/description.ts";
import { withUsers } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { eventually, rejectionOf, until } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

describeWith("a pair with a hostile leaf node in one of two accounts", ["2.15"], () => {
  const pair = usePair({ accounts: ["APP", "BILLING"] });
  const leaf = (login: object = {}) =>
    dialAsSpoke(pair().world.member("EAST").ports.leaf!, { ...loginOf("APP"), ...login });
  const activePresence = (): Promise<Presence> =>
    until("the cluster shows the active server in APP", async () =>
      (await presencesIn(pair()))
        .filter(({ account }) => account === "APP")
        .map(({ subject }) => readPresence(subject)!)
        .find(({ name }) => name === pair().active.name),
    );
  const otherAccountFlows = async (): Promise<void> => {
    const client = (cluster: string) => pair().world.client(cluster, { account: "BILLING" });
    await allReach(await client("EAST"), await client("WEST"));
  };

  /** Answers all probes in APP with this presence subscription, without its key. */
  async function forge(presence: Presence): Promise<Disposable> {
    const forger = await leaf();
    let read = 0;
    const timer = setInterval(() => {
      for (const { verb, args } of forger.frames.slice(read)) {
        const probe = verb === "LS+" ? readPresence(args[0]!) : null;
        if (probe?.term === null)
          forger.send(`LS+ ${presenceSubject({ ...presence, repliesTo: probe.nonce }, "guessed")}\r\n`);
      }
      read = forger.frames.length;
    }, 5);
    return {
      [Symbol.dispose]() {
        clearInterval(timer);
        forger.close();
      },
    };
  }

  test("two permissions keep a user from reading the servers' subscriptions and from logging in as a leaf node", async () => {
    const { world } = pair();
    const limits = {
      allowed_connection_types: ["STANDARD", "WEBSOCKET"],
      permissions: { publish: { deny: ["$SYS.REQ.*.PING.CONNZ"] } },
    };
    await world.member("EAST").reload(withUsers("APP", { user: "limited", password: "limited", ...limits }));
    const login = { user: "limited", pass: "limited" };
    const usual = await world.client("EAST", { account: "APP" });
    const limited = await world.client("EAST", { more: login });
    for (const subject of ["$SYS.REQ.ACCOUNT.PING.CONNZ", "$SYS.REQ.SERVER.PING.CONNZ"]) {
      const options = JSON.stringify({ subscriptions: true });
      const asked = { timeout: 10_000 };
      expect((await usual.request(subject, options, asked)).string()).toContain(PRESENCE_PREFIX);
      expect(await rejectionOf(limited.request(subject, options, asked))).toMatch(/permissions violation/i);
    }
    const link = await dialLeafPort(world.member("EAST").ports.leaf!);
    link.send(leafConnect(login));
    await link.gone();
    expect(link.text).toContain("Authorization Violation");
  });

  test("closing the account at whichever server is active causes two yields, and then a pause", async () => {
    /** Logs in with the names of the active server until `isOver`. */
    const closeActive = async (what: string, isOver: () => boolean): Promise<void> => {
      const { name, cluster } = await activePresence();
      await until(what, async () => {
        (await leaf({ name, cluster, remote_account: "APP" })).close();
        return isOver();
      });
    };
    for (const _ of pair().servers) {
      const { standby } = pair();
      const from = standby.log.length;
      await closeActive("a yield", () => standby.log.includes(`"${standby.name}" is active,`, from));
      await pair().settled();
    }
    const { active, servers } = pair();
    for (const server of servers)
      await eventually(async () =>
        expect(await problemsOfKind(server, "yields damped")).toMatchObject([{ about: 'account "APP"' }]),
      );
    const end = performance.now() + 3 * DEGRADED_MILLIS;
    await closeActive("the attack has lasted", () => performance.now() > end);
    await otherAccountFlows();
    await pair().settled();
    expect(pair().active.name).toBe(active.name);
    await expectKept(pair(), YIELD);
  });

  test("forged replies of its peer do not keep a server that starts alone from forwarding", async () => {
    const { active, standby } = pair();
    using _ = await forge({ ...(await activePresence()), name: "forged", nonce: "forged" });
    await Promise.all([active.kill(), standby.kill()]);
    await standby.start();
    await pair().settled();
    await otherAccountFlows();
  });

  test("posing as a conflicting server stops that account alone, and /healthz passes", async () => {
    const { active } = pair();
    using _ = await forge({ ...(await activePresence()), name: "other", cluster: "other/1(x)" });
    const { name, cluster } = await activePresence();
    // Only a new connection waits.
    const conflict = async () => {
      const found = await problemsOfKind(active, "name conflict");
      if (found.length === 0) (await leaf({ name, cluster, remote_account: "APP" })).close();
      return found[0];
    };
    expect(await until("a conflict is listed", conflict)).toMatchObject({ account: "APP" });
    expect((await fetch(`${active.monitorUrl}/healthz`)).status).toBe(200);
    await otherAccountFlows();
  });
});

async function problemsOfKind(server: Member, kind: string): Promise<Problem[]> {
  return (await problemsAt(server)).filter((each) => each.kind === kind);
}
