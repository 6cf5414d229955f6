// /readyz of a server that an upgrade has just replaced, while its peer is active.

import { expect, setDefaultTimeout, test } from "bun:test";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isthmus } from "../../lab/admin.ts";
import type { JsonObject, Member } from "../../lab/member.ts";
import { commandAt } from "../../lab/monitoring/commands.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import type { Gatewayz } from "../../lab/monitoring/gatewayz.ts";
import { Operator } from "../../lab/operator.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import {
  descriptionOf,
  type Layout,
  SMALLEST,
  withGateways,
  withLogin,
  withRemotes,
} from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

type Change = (config: JsonObject) => JsonObject;

const LAYOUT: Layout = { ...SMALLEST, accounts: ["APP", "BILLING"] };
const wrongLogin = (account: string) => withLogin(account, { user: "nobody", password: "wrong" });
const without = (account: string) => withRemotes((all) => all.filter((each) => each["account"] !== account));

const wrongGatewayPassword: Change = (config) =>
  JSON.parse(JSON.stringify(config).replaceAll(/\bright\b/g, "wrong"));

/** The server dials the others, but nobody reaches it. */
const behindDeadBalancer: Change = (config) => {
  const [listen, advertise] = [freePort(), freePort()].map((port) => `127.0.0.1:${port}`);
  return {
    ...config,
    gateway: { ...(config["gateway"] as JsonObject), listen: listen!, advertise: advertise! },
  };
};

const withoutWest: Change = (config) => {
  const gateway = config["gateway"] as JsonObject;
  const gateways = (gateway["gateways"] as JsonObject[]).filter(({ name }) => name !== "WEST");
  return { ...config, gateway: { ...gateway, gateways } };
};

/** "ok", or why the server is not ready. */
async function readiness({ monitorUrl }: Member): Promise<string> {
  const { error = "ok" } = (await (await fetch(`${monitorUrl}/readyz`)).json()) as { error?: string };
  return error;
}

async function says(server: Member, text: RegExp): Promise<void> {
  await eventually(async () => expect(await readiness(server), server.name).toMatch(text), 15_000);
}

const isReady = (server: Member) => says(server, /^ok$/);

/** Starts east/1, which becomes active. `upgrade` restarts east/2 with changes to its first configuration. */
async function startPair({ except = {}, ...more }: Partial<Layout> = {}) {
  const stopped = { ...except["east/2"], stopped: true };
  const world = await World.start(
    descriptionOf({ ...LAYOUT, ...more, except: { ...except, "east/2": stopped } }),
  );
  const [active, standby] = [world.member("east/1"), world.member("east/2")];
  const first = standby.config;
  const upgrade = async (...changes: Change[]): Promise<void> => {
    await standby.stop();
    await standby.reconfigured(() => changes.reduce((config, change) => change(config), first));
  };
  await isReady(active);
  return { world, active, standby, upgrade, [Symbol.asyncDispose]: () => world.close() };
}

describeWith("a new server", ["isthmus", "2.15"], () => {
  test("is not ready while it lacks connections that its peer has, and says why", async () => {
    await using pair = await startPair();
    const { standby, upgrade } = pair;
    await upgrade(wrongLogin("APP"), wrongLogin("BILLING"));
    await says(standby, /^not connected to the cluster \(127.0.0.1:\d+: .*Authorization Violation/);
    await upgrade(wrongLogin("BILLING"));
    await says(
      standby,
      /^missing connections that "east\/1" has: account BILLING \(.*Authorization Violation.*\)$/,
    );
    const waited = await isthmus("healthcheck", "--ready", "--timeout", "4", "--url", standby.monitorUrl);
    expect(waited).toMatchObject({ code: 1, out: expect.stringContaining("account BILLING") });
    await upgrade(behindDeadBalancer);
    await says(
      standby,
      /^missing connections that "east\/1" has: region WEST \(it has not dialed this server/,
    );
  });

  test("is ready without a region that does not dial it, once that region's entry is removed", async () => {
    await using pair = await startPair();
    await pair.upgrade(behindDeadBalancer);
    await says(pair.standby, /region WEST/);
    await pair.standby.reload(withoutWest);
    await isReady(pair.standby);
  });

  test("is not ready with a wrong gateway password, when only the cluster shows its active peer", async () => {
    const login = {
      gateway: { authorization: { user: "gateway", password: "right" } },
      credentials: Object.fromEntries(
        ["east", "east/1", "east/2", "WEST"].map((name) => [name, "gateway:right"]),
      ),
    };
    await using pair = await startPair({ except: { WEST: login, "east/1": login, "east/2": login } });
    await pair.upgrade(wrongGatewayPassword);
    await says(
      pair.standby,
      /^no gateway connection to "east\/1", which is active \(.*Authorization Violation/,
    );
  });

  test("counts the accounts that a heartbeat does not name", async () => {
    const accounts = Array.from({ length: 20 }, (_, at) => `A${at}`);
    await using pair = await startPair({ accounts });
    const broken = accounts.slice(2).map(wrongLogin);
    await pair.active.reload((config) => broken.reduce((changed, change) => change(changed), config));
    await pair.upgrade(...broken);
    await isReady(pair.standby);
    await pair.standby.stop();
    await pair.active.reload(withLogin("A19", { user: "A19-user", password: "A19-pass" }));
    await pair.upgrade(...broken);
    await says(pair.standby, /^missing connections that "east\/1" has: account A18 .*, account A19/);
  });

  test("compares accounts by name, and needs none that its peer lacks or that it has removed", async () => {
    await using pair = await startPair();
    const { active, standby, upgrade } = pair;
    await upgrade(
      without("BILLING"),
      withGateways((all) => all.filter(({ name }) => name !== "WEST")),
    );
    await isReady(standby);
    await standby.stop();
    await active.reload(wrongLogin("BILLING"));
    await upgrade(wrongLogin("APP"));
    await says(standby, /^missing connections that "east\/1" has: account APP/);
    await upgrade(wrongLogin("BILLING"));
    await isReady(standby);
  });

  test("with two remotes in one account needs as many as its peer has", async () => {
    await using pair = await startPair();
    const dead = () => ({ account: "APP", urls: [`nats://127.0.0.1:${freePort()}`] });
    const withDeadRemote = withRemotes((all) => [...all, dead()]);
    await pair.upgrade(withDeadRemote);
    await says(pair.standby, /^missing connections that "east\/1" has: account APP/);
    await pair.standby.stop();
    await pair.active.stop();
    await pair.active.reconfigured(withDeadRemote);
    await isReady(pair.active);
    await pair.upgrade(withDeadRemote);
    await isReady(pair.standby);
  });

  test("counts credentials that yield no remote", async () => {
    const dir = mkdtempSync(join(tmpdir(), "isthmus-readiness-"));
    using _ = { [Symbol.dispose]: () => rmSync(dir, { recursive: true }) };
    const fileOf = (server: string, name: string) => join(dir, server, name);
    const operator = await Operator.create(dir);
    const accounts = [await operator.account("MAIN"), await operator.account("PAY")];
    for (const server of LAYOUT.east) {
      mkdirSync(fileOf(server, "creds"), { recursive: true });
      writeFileSync(fileOf(server, "inspect.creds"), await operator.credentials(operator.system, "inspect"));
      for (const each of accounts)
        writeFileSync(
          fileOf(server, `creds/${each.name}.creds`),
          await operator.credentials(each, "sidecar"),
        );
    }
    const top = { accounts: undefined, system_account: undefined } as unknown as JsonObject;
    const sidecar = { kind: "isthmus", top } as const;
    await using world = await World.start({
      clusters: [
        { name: "EAST", kind: "2.15", top: operator.config() },
        ...LAYOUT.east.map((name) => ({ ...sidecar, name, gateways: ["east"], stopped: name === "east/2" })),
      ],
      links: LAYOUT.east.flatMap((from) => [
        { from, to: "EAST", remote: { credentials: fileOf(from, "creds/") } },
        { from, to: "EAST", remote: { credentials: fileOf(from, "inspect.creds"), inspect: true } },
      ]),
    });
    const [active, standby] = [world.member("east/1"), world.member("east/2")];
    const corrupt = async (server: Member, name: string): Promise<void> => {
      await server.stop();
      writeFileSync(fileOf(server.name, name), "garbage");
      await server.start();
    };
    await isReady(active);
    await corrupt(standby, "creds/PAY.creds");
    await says(
      standby,
      /^missing connections that "east\/1" has: account PAY \(.*PAY.creds: not a .creds file/,
    );
    rmSync(fileOf("east/1", "creds/PAY.creds"));
    await isReady(standby);
    await corrupt(standby, "creds/MAIN.creds");
    await says(standby, /MAIN.creds: not a .creds file/);
    for (const { name } of accounts) rmSync(fileOf("east/2", `creds/${name}.creds`));
    await says(standby, /^no account is configured, but "east\/1" has some/);
    await corrupt(standby, "inspect.creds");
    await says(standby, /inspect.creds: not a .creds file/);
  });

  test("as a box of a cluster is not ready without a region that another box has", async () => {
    const login = {
      gateway: { authorization: { user: "gateway", password: "right" } },
      credentials: { east: "gateway:right", west: "gateway:right" },
    };
    await using world = await World.start({
      clusters: [
        { name: "east", kind: "isthmus", servers: 2, gateways: ["west"], ...login },
        { name: "west", kind: "2.15", gateways: ["east"], ...login },
      ],
    });
    const box = world.member("east", 1);
    await isReady(box);
    await box.stop();
    const isDialed = async (): Promise<boolean> =>
      "west" in ((await monitor<Gatewayz>(world.member("east", 0), "gatewayz")).inbound_gateways ?? {});
    await until("west has dialed the other box", isDialed, 30_000);
    await box.reconfigured(wrongGatewayPassword);
    await says(box, /^missing connections that ".*" has: region west \(.*Authorization Violation/);
  });

  test("is ready in a first installation without other regions, and stays so without its cluster", async () => {
    await using world = await World.start(descriptionOf({ ...LAYOUT, except: { WEST: { stopped: true } } }));
    const servers = LAYOUT.east.map((name) => world.member(name));
    for (const { monitorUrl } of servers)
      expect(await isthmus("healthcheck", "--ready", "--timeout", "20", "--url", monitorUrl)).toMatchObject({
        code: 0,
      });
    await world.member("EAST").kill();
    for (const server of servers)
      await eventually(() => expect(server.log).toMatch(/Error trying to connect as leafnode/), 10_000);
    expect(await Promise.all(servers.map(readiness))).toEqual(["ok", "ok"]);
    const now = await isthmus("healthcheck", "--ready", "--timeout", "1", "--url", servers[0]!.monitorUrl);
    expect(now).toMatchObject({ code: 1, out: expect.stringContaining("not connected to the cluster") });
  });

  test("without its peer needs every region for healthcheck, and refuses a drain", async () => {
    const except = { WEST: { stopped: true }, "east/2": { stopped: true } };
    await using world = await World.start(descriptionOf({ ...LAYOUT, except }));
    const first = world.member("east/1");
    await eventually(async () => {
      const { out } = await commandAt(first, "healthcheck", "--ready", "--timeout", "0.5");
      expect(out).toContain("no other server confirms an outage: region WEST");
    });
    expect((await commandAt(first, "drain")).err).toContain("could take over: there is no standby");
    await world.member("east/2").start();
    await eventually(async () => expect((await commandAt(first, "drain")).code).toBe(0));
  });

  test("that is the only one of its region passes healthcheck while another region is down", async () => {
    const layout = { ...LAYOUT, east: ["east/1"], except: { WEST: { stopped: true } } };
    await using world = await World.start(descriptionOf(layout));
    const { code } = await commandAt(world.member("east/1"), "healthcheck", "--ready", "--timeout", "20");
    expect(code).toBe(0);
  });

  test("is never ready beside a server whose name does not belong to its pair", async () => {
    const layout = { ...LAYOUT, east: ["east-1", "east-2"], except: { "east-2": { stopped: true } } };
    await using world = await World.start(descriptionOf(layout));
    await isReady(world.member("east-1"));
    await world.member("east-2").start();
    await says(world.member("east-2"), /^"east-1" forwards the messages of this cluster/);
  });

  test("without a peer is ready once it has reached its cluster", async () => {
    await using world = await World.start({
      clusters: [
        { name: "EAST", kind: "2.15", stopped: true },
        { name: "east", kind: "isthmus", gateways: ["west"] },
        { name: "west", kind: "2.15", gateways: ["east"], stopped: true },
      ],
      links: [{ from: "east", to: "EAST" }],
    });
    const sidecar = world.member("east");
    await says(sidecar, /^not connected to the cluster \(127.0.0.1:\d+: /);
    await world.member("EAST").start();
    await isReady(sidecar);
  });
});
