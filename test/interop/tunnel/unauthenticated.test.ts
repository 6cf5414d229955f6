// Peers without the password, at gateways without TLS. They connect from the region's own address, as they do
// behind a load balancer.

import { expect, setDefaultTimeout, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { guardProcesses } from "../../lab/process.ts";
import { crowd } from "../../lab/raw/crowd.ts";
import { connectLine } from "../../lab/raw/raw-gateway.ts";
import { describeUnless } from "../../lab/skip.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { eventually } from "../../lab/wait.ts";
import { whyNoTunnels, withGateway } from "./checks.ts";

setDefaultTimeout(120_000);
guardProcesses();

const LOGIN = { user: "gateway", password: "gateway-pass" };
const GUESS = connectLine({ gateway: "east", user: LOGIN.user, pass: "guess" });

/** Starts east and west with a password, which the tunnels have in this form. */
async function started(password = LOGIN.password): Promise<SuperCluster> {
  const gateway = { authorization: { ...LOGIN, password } };
  const cluster = new SuperCluster({ tunnels: 1, gateway });
  for (const server of cluster.servers()) await server.edit(withGateway({ authorization: LOGIN }));
  await cluster.start();
  await cluster.linked();
  return cluster;
}

const why = whyNoTunnels() ?? (process.platform === "linux" ? undefined : "sockets are counted in /proc");

describeUnless(why, "peers without a login", () => {
  test.each([
    ["400 silent connections", "", LOGIN.password],
    ["400 connections with half a CONNECT", GUESS.slice(0, 40), LOGIN.password],
    ["wrong passwords", GUESS, LOGIN.password],
    ["wrong passwords for a bcrypt hash", GUESS, Bun.password.hashSync(LOGIN.password, "bcrypt")],
  ])("a region connects again in spite of %s", async (_, answer, password) => {
    await using cluster = await started(password);
    const [tunnel] = cluster.tunnels("west");
    const logged = tunnel!.logFromNow();
    using _remote = crowd(tunnel!.ports.gateway, 400, answer);
    using _local = crowd(cluster.tunnelPort("east", "west"), 400, answer);
    // Longer than the login timeout.
    await Bun.sleep(3_000);
    await cluster.servers("east")[0]!.restart();
    await cluster.linked();
    expect(logged()).not.toContain("Error connecting to cluster");
  });

  test("leave no ports in TIME_WAIT between a tunnel and its nats-server", async () => {
    await using cluster = await started();
    const server = cluster.servers("west")[0]!;
    const { gateway } = server.ports;
    const sockets = (state: string): number =>
      readFileSync("/proc/net/tcp", "utf8")
        .split("\n")
        .filter((line) => line.includes(`:${gateway.toString(16).toUpperCase().padStart(4, "0")} ${state} `))
        .length;
    const [established, timeWait] = ["01", "06"];
    {
      using _ = crowd(cluster.tunnels("west")[0]!.ports.gateway, 200, "");
      await eventually(() => expect(server.log.split("Processing inbound").length).toBeGreaterThan(40));
    }
    await eventually(() => expect(sockets(established)).toBeLessThan(10));
    expect(sockets(timeWait)).toBeLessThan(10);
  });

  test("cannot use up a tunnel's reserved file descriptors", async () => {
    const descriptorsMax = 512;
    await using cluster = await started();
    const [tunnel] = cluster.tunnels("west");
    tunnel!.command = ["sh", "-c", `ulimit -n ${descriptorsMax}; exec "$@"`, "sh", ...tunnel!.command!];
    await tunnel!.restart();
    await cluster.linked();
    const logged = tunnel!.logFromNow();
    using _ = crowd(tunnel!.ports.gateway, 600, "");
    await eventually(() => expect(logged()).toContain("Rejecting new connections"));
    await Bun.sleep(1_000);
    // The few dials for them may use the reserve, but must leave the quarter that monitoring needs.
    expect(readdirSync(`/proc/${tunnel!.process.pid}/fd`).length).toBeLessThan(descriptorsMax - 16);
    expect(logged()).not.toContain("Error connecting to cluster");
  });
});
