// Peers without the password, at gateways without TLS. They connect from the region's own address, as they do
// behind a load balancer.

import { expect, setDefaultTimeout, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import type { Socket } from "bun";
import { guardProcesses } from "../../lab/process.ts";
import { connectLine } from "../../lab/raw/raw-gateway.ts";
import { describeUnless } from "../../lab/skip.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { until } from "../../lab/wait.ts";
import { whyNoTunnels, withGateway } from "./checks.ts";

setDefaultTimeout(120_000);
guardProcesses();

const LOGIN = { user: "gateway", password: "gateway-pass" };
const GUESS = connectLine({ gateway: "east", user: LOGIN.user, pass: "guess" });
const REDIAL_MILLIS = 1_000;

/** Keeps `count` connections to a port, each of which answers the INFO with this text. */
function crowd(port: number, count: number, answer: string): Disposable {
  const sockets = new Set<Socket>();
  let isOver = false;
  const again = (): void => void setTimeout(dial, REDIAL_MILLIS);
  const socket: Bun.SocketHandler<undefined> = {
    open: (opened) => void (isOver ? opened.terminate() : sockets.add(opened)),
    data: (from, chunk) => void (chunk.includes("INFO") && from.write(answer)),
    close: (closed) => void (sockets.delete(closed) && again()),
  };
  const dial = (): void => {
    if (!isOver) Bun.connect({ hostname: "127.0.0.1", port, socket }).catch(again);
  };
  for (let i = 0; i < count; i++) dial();
  return {
    [Symbol.dispose]() {
      isOver = true;
      for (const each of sockets) each.terminate();
    },
  };
}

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
    const { gateway } = cluster.servers("west")[0]!.ports;
    const sockets = (state: string): number =>
      readFileSync("/proc/net/tcp", "utf8")
        .split("\n")
        .filter((line) => line.includes(`:${gateway.toString(16).toUpperCase().padStart(4, "0")} ${state} `))
        .length;
    const [established, timeWait] = ["01", "06"];
    {
      using _ = crowd(cluster.tunnels("west")[0]!.ports.gateway, 200, "");
      await until("the tunnel has dialed for each", () => sockets(established) > 200);
    }
    await until("the tunnel has closed its sockets", () => sockets(established) < 10);
    expect(sockets(timeWait)).toBeLessThan(10);
  });

  test("cannot make a tunnel dial with its reserved file descriptors", async () => {
    const descriptorsMax = 512;
    await using cluster = await started();
    const [tunnel] = cluster.tunnels("west");
    tunnel!.command = ["sh", "-c", `ulimit -n ${descriptorsMax}; exec "$@"`, "sh", ...tunnel!.command!];
    await tunnel!.restart();
    await cluster.linked();
    const logged = tunnel!.logFromNow();
    using _ = crowd(tunnel!.ports.gateway, 400, "");
    await until("it refuses connections", () => logged().includes("Rejecting new connections"));
    await Bun.sleep(1_000);
    expect(readdirSync(`/proc/${tunnel!.process.pid}/fd`).length).toBeLessThanOrEqual(descriptorsMax - 64);
    expect(logged()).not.toContain("Error connecting to cluster");
  });
});
