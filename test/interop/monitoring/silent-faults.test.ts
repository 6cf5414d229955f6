// Faults with which all connections stay up. `isthmus status` must name each one, beside sidecars and in
// tunnels. The tests run at the same time, because each mostly waits for a periodic check.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { delay } from "../../lab/faults/faults.ts";
import { type JsonObject, type Member, whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { commandAt, expectNoProblem, expectProblem, statusAt } from "../../lab/monitoring/commands.ts";
import { monitor, problemsAt } from "../../lab/monitoring/endpoints.ts";
import { freePort, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { SMALLEST, securedDescriptionOf, tlsBlocksOf } from "../../lab/topology/sidecars.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { World } from "../../lab/topology/world.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(180_000);
guardProcesses();

const WAIT_MILLIS = 60_000;
const ACCOUNTS = ["APP", "PAY"];
const PINGS = { ping_interval: "1s", ping_max: 60 };
const ACCOUNT_CLOSED = /Leafnode connection closed.*"(APP|PAY)"/;
const MODES = ["sidecar", "tunnel"] as const;

let world: World;
let tunnels: SuperCluster;
let foreign: Authority;
/** The Isthmus servers of east and west. */
let servers: Record<(typeof MODES)[number], readonly [east: Member, west: Member]>;
/** Two tests write the file of the tunnel in west. */
const tunnelReloaded = Promise.withResolvers<void>();

/** Each sidecar is connected to the first of two nats-servers. Both clusters have the same domain. */
async function startSidecars(): Promise<World> {
  const cluster = { servers: 2, jetstream: true, domain: "main", cabled: false } as const;
  const layout = { ...SMALLEST, east: ["east/1"], west: ["west/1"], accounts: ACCOUNTS, cabled: true };
  const except = { EAST: cluster, WEST: cluster };
  return World.start((dir) => {
    const { clusters, links } = securedDescriptionOf(
      { ...layout, except },
      new Authority(dir, "ours"),
      PINGS,
    );
    return { clusters, links: links!.map((link) => ({ ...link, only: () => 0 })) };
  });
}

/** Returns the ids of the open connections to regions and to the cluster. */
async function connectionIds(server: Member): Promise<string[]> {
  const all = await Promise.all(["gatewayz", "leafz"].map((path) => monitor(server, path)));
  return [...new Set(JSON.stringify(all).match(/"(cid|id)":\d+/g))].sort();
}

describeUnless(whyAbsent("2.15") ?? whyNoIsthmus() ?? whyNoCertificates(), "isthmus status names", () => {
  beforeAll(async () => {
    [world, tunnels] = await Promise.all([
      startSidecars(),
      SuperCluster.up({ isSecure: true, isTapped: true, accounts: ACCOUNTS, top: () => PINGS }),
    ]);
    foreign = new Authority(world.dir, "foreign");
    servers = {
      sidecar: [world.member("east/1"), world.member("west/1")],
      tunnel: [tunnels.tunnels("east")[0]!, tunnels.tunnels("west")[0]!],
    };
    for (const [owner, east, west] of [
      [world, "EAST", "WEST"],
      [tunnels.world, "east-1", "west-1"],
    ] as const) {
      const [from, to] = await owner
        .clients([east, west], { account: "PAY" })
        .then((all) => [all[0]!, all.at(-1)!]);
      await reaches(from!, to!, WAIT_MILLIS);
    }
  });
  afterAll(async () => {
    await Promise.all([world?.close(), tunnels?.[Symbol.asyncDispose]()]);
  });

  test.concurrent("equal JetStream domains", async () => {
    const { reason } = await eventually(
      () => expectProblem(servers.sidecar[0], "equal JetStream domains"),
      40_000,
    );
    expect(reason).toContain('the JetStream domain "main" too');
  });

  test.concurrent("old gateway blocks, also at nats-servers to which no sidecar is connected", async () => {
    const members = [world.member("EAST", 1), world.member("WEST", 1)];
    const entries = ["EAST", "WEST"].map((name, at) => ({
      name,
      url: `nats://${loopback(members[at]!.ports.gateway)}`,
    }));
    for (const [at, member] of members.entries()) {
      const gateway = { name: entries[at]!.name, listen: loopback(member.ports.gateway), gateways: entries };
      await member.stop();
      await member.reconfigured((config) => ({ ...config, gateway }));
    }
    const isOurs = ({ kind, region }: { kind: string; region: string }) =>
      kind === "gateways beside sidecars" && region === "east";
    await eventually(async () => {
      const { problems } = await statusAt(servers.sidecar[0]);
      expect(problems.find(isOurs)).toMatchObject({
        about: "west",
        reason: expect.stringContaining("at EAST2"),
      });
    }, 40_000);
  });

  test.concurrent.each([...MODES])("a file that is not reloaded, and a broken one, of a %s", async (mode) => {
    const [, west] = servers[mode];
    if (mode === "tunnel") await tunnelReloaded.promise;
    const { config } = west;
    await west.edit(() => ({ ...config, debug: true }));
    await eventually(async () => {
      const { notices } = await statusAt(west);
      expect(notices?.find(({ kind }) => kind === "file not reloaded")?.reason).toEndWith("differs in debug");
    }, 40_000);
    await west.edit(() => ({ ...config, "s3cret-in-the-wrong-place": 1 }));
    const { reason } = await eventually(() => expectProblem(west, "file unusable"), 40_000);
    expect(reason).toMatch(/an error in .*\.yaml, line \d+/);
    expect(reason).not.toContain("s3cret");
    expect((await commandAt(west, "status")).code).toBe(1);
    await west.edit(() => config);
    await eventually(() => expectNoProblem([west], "file unusable"), 40_000);
  });

  test.concurrent("a certificate that the sidecar's cluster will refuse, and keeps the connections", async () => {
    const [, west] = servers.sidecar;
    const log = west.logFromNow();
    foreign.renew(tlsBlocksOf(west).leaf!);
    const { remedy } = await eventually(() => expectProblem(west, "next login fails"), 40_000);
    expect(remedy).toContain("ca_file");
    expect(log()).not.toMatch(ACCOUNT_CLOSED);
  });

  test.concurrent("nothing after a good certificate, which the sidecar has tried at its cluster", async () => {
    const [[east], hub] = [servers.sidecar, world.member("EAST")];
    const [log, hubLog] = [east.logFromNow(), hub.logFromNow()];
    const { cert_file } = tlsBlocksOf(east).leaf!;
    await Bun.write(cert_file as string, `${await Bun.file(cert_file as string).text()}\n`);
    await eventually(() => expect(hubLog()).toMatch(/Leafnode connection closed/), WAIT_MILLIS);
    expect(log()).not.toMatch(ACCOUNT_CLOSED);
    expect((await problemsAt(east)).map(({ kind }) => kind)).not.toContain("next login fails");
  });

  test.concurrent("a tunnel's certificate that its cluster and the other region will refuse", async () => {
    const [east, west] = servers.tunnel;
    const before = await connectionIds(west);
    const ca_file = `${tlsBlocksOf(west).gateway["ca_file"]}`;
    const tls = foreign.ownFiles("west");
    await Bun.write(
      tls["ca_file"] as string,
      (await Bun.file(ca_file).text()) + (await Bun.file(foreign.certificate).text()),
    );
    const refusedAt = async (server: Member) =>
      (await problemsAt(server))
        .flatMap(({ kind, about }) => (kind === "next login fails" ? about : []))
        .sort()
        .join();
    await west.reload((config) => ({ ...config, gateway: { ...(config["gateway"] as JsonObject), tls } }));
    tunnelReloaded.resolve();
    await eventually(async () => expect(await refusedAt(west)).toBe("east,west"), WAIT_MILLIS);
    await eventually(async () => expect(await refusedAt(east)).toBe("west"), WAIT_MILLIS);
    expect(await connectionIds(west)).toEqual(before);
  });

  test.concurrent("a remedy of its own for a closed port, a login and certificates, and a broken certificate file", async () => {
    const hub = loopback(world.member("WEST").ports.leaf!);
    const { leaf } = tlsBlocksOf(servers.sidecar[0]);
    const remotes = [
      { account: "PORT", url: `nats-leaf://${loopback(freePort())}` },
      { account: "LOGIN", url: `nats-leaf://APP-user:wrong@${hub}`, tls: leaf! },
      { account: "TLS", url: `nats-leaf://APP-user:APP-pass@${hub}`, tls: foreign.tls("box") },
      {
        account: "OWN",
        url: `nats-leaf://APP-user:APP-pass@${hub}`,
        tls: { ...foreign.tls("own"), ca_file: leaf!["ca_file"]! },
      },
    ];
    const accounts = { PORT: {}, LOGIN: {}, TLS: {}, OWN: {} };
    const box = await world.run("box", "isthmus", { accounts, leafnodes: { remotes } });
    await eventually(async () => {
      expect((await problemsAt(box)).map(({ remedy }) => remedy)).toEqual(
        ["nothing accepts connections", "refuses the login", "ca_file", "ca_file"].map(
          expect.stringContaining,
        ),
      );
    }, WAIT_MILLIS);
    await Bun.write(remotes[2]!.tls!["cert_file"] as string, "half a certificate");
    const { reason } = await eventually(() => expectProblem(box, "file unusable"), 40_000);
    expect(reason).toContain("TLS of leafnodes.remotes[2]");
    await box.stop();
  });

  test("a round trip of seconds, and a sidecar's certificate that the other region will refuse", async () => {
    const [east, west] = servers.sidecar;
    foreign.renew(tlsBlocksOf(west).gateway);
    await eventually(async () => {
      const refusal = (await problemsAt(west)).find(({ about }) => about === "east/1");
      expect(refusal).toMatchObject({ kind: "next login fails", code: expect.any(String) });
    }, WAIT_MILLIS);
    delay([...world.cables("west/1").gateways, ...tunnels.taps("west")], 1_100);
    for (const server of [east, servers.tunnel[0]]) {
      const { reason } = await eventually(() => expectProblem(server, "slow round trip"), 40_000);
      expect(reason).toMatch(/^a round trip to west(\/1)? takes \d+\.\d s/);
    }
  });
});
