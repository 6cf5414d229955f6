// A standby gets no updates of account JWTs from its cluster, so it asks for them when it takes over.

import { afterAll, afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { credsAuthenticator } from "@nats-io/transport-node";
import type { JsonObject } from "../../lab/member.ts";
import { type AccountKeys, Operator } from "../../lab/operator.ts";
import { guardProcesses } from "../../lab/process.ts";
import { regionAt } from "../../lab/scenarios/pair/pair.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const PAIR = ["east/1", "east/2"];

describeWith("a standby beside a cluster with a full resolver", ["2.15"], () => {
  const dir = mkdtempSync(join(tmpdir(), "isthmus-standby-"));
  let world: World;
  afterEach(() => world.close());
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  test.each([
    ["stop", "full", "that was revoked"],
    ["kill", "cache", "that was revoked"],
    ["kill", "full", "whose account was deleted"],
  ] as const)("after a %s, its %s resolver refuses a user %s before", async (how, type, change) => {
    const operator = await Operator.create(dir);
    const red = await operator.account("RED");
    const { resolver_preload } = operator.config();
    const topOf = (more: JsonObject = {}) =>
      ({
        ...operator.keptIn(mkdtempSync(join(dir, "accounts-")), { allow_delete: type === "full", ...more }),
        resolver_preload,
      }) as JsonObject;
    const remote = { credentials: await operator.credentialsFile(operator.system, "sidecar") };
    world = await World.start({
      clusters: [
        { name: "EAST", kind: "2.15", top: topOf() },
        ...PAIR.map((name) => ({ name, kind: "isthmus" as const, gateways: ["east"], top: topOf({ type }) })),
      ],
      links: PAIR.map((from) => ({ from, to: "EAST", account: operator.system.id, remote })),
    });
    const loginOf = async (account: AccountKeys) => {
      const authenticator = credsAuthenticator(Buffer.from(await operator.credentials(account, "user")));
      return (server: string) => world.client(server, { more: { reconnect: false, authenticator } });
    };
    const [admin, user] = [await loginOf(operator.system), await loginOf(red)];
    const isRefused = (server: string) => () =>
      user(server).then(
        () => false,
        (error) => /Authorization/.test(error),
      );
    const active = await until("one is active, and has a standby", async () => {
      const { active, servers } = await regionAt(world.member(PAIR[0]!));
      const isWhole =
        servers.some(({ role }) => role === "standby") &&
        servers.every(({ missing }) => missing.length === 0);
      return isWhole && active !== "" && active;
    });
    expect(await isRefused(active)()).toBeFalse();

    // A JWT of the same second would not count as newer.
    await Bun.sleep(1_000);
    const revoked = await operator.renew(red, { revocations: { "*": Math.ceil(Date.now() / 1_000) } });
    const [subject, payload] =
      change === "that was revoked" ? ["UPDATE", revoked.jwt] : ["DELETE", operator.deletion(red.id)];
    await (await admin("EAST")).request(`$SYS.REQ.CLAIMS.${subject}`, payload, { timeout: 5_000 });
    await until("the active server refuses the user", isRefused(active));
    await world.member(active)[how]();
    await until("its successor refuses the user", isRefused(PAIR.find((name) => name !== active)!));
  });
});
