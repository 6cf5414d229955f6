// What a tunnel beside its nats-server knows of accounts: those of nats.conf.

import { expect, setDefaultTimeout, test } from "bun:test";
import type { JsonObject } from "../../lab/member.ts";
import { commandAt } from "../../lab/monitoring/commands.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { eventually } from "../../lab/wait.ts";
import { whyNoTunnels, withGateway } from "./checks.ts";

setDefaultTimeout(90_000);
guardProcesses();

describeUnless(whyNoTunnels() ?? whyNoLinux(), "a tunnel beside its nats-server", () => {
  test("explain refuses an account until nats.conf has it", async () => {
    await using cluster = await SuperCluster.up({ tunnels: "beside" });
    const { server, tunnel } = cluster.hosts("east")[0]!;
    const explain = (account: string) => commandAt(tunnel, "explain", account, "orders");
    expect(await explain("APP")).toMatchObject({ code: 0 });
    expect(await explain("NEW")).toMatchObject({ code: 1, err: expect.stringContaining("does not exist") });
    await server.reload((config) => ({
      ...config,
      accounts: { ...(config["accounts"] as JsonObject), NEW: {} },
    }));
    await eventually(async () => expect((await explain("NEW")).code).toBe(0));
  });

  test("plan and reload warn once of a misspelled account", async () => {
    await using cluster = await SuperCluster.up({ tunnels: "beside" });
    const { tunnel } = cluster.hosts("east")[0]!;
    await tunnel.edit(withGateway({ gateways: [{ name: "west", accounts: { APPP: {} } }] }));
    const out = expect.stringContaining("APPP: warning: nats.conf has no account APPP; did you mean APP?");
    for (const words of [["plan"], ["plan", "-c", tunnel.file], ["reload"]])
      expect(await commandAt(tunnel, ...words)).toMatchObject({ code: 0, out });
    expect((await commandAt(tunnel, "plan")).out).toBe("no changes\n");
  });
});
