// Peers without the password, at gateways without TLS. They connect from the region's own address, as they do
// behind a load balancer. Plain gateways are the reference.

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

/** A nats-server that has lost a connection dials again after a second, so one run may need an attempt more
 *  than another. */
const SLACK_MILLIS = 3_000;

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
async function started(tunnels: number, password = LOGIN.password): Promise<SuperCluster> {
  const gateway = { authorization: { ...LOGIN, password } };
  const cluster = new SuperCluster({ tunnels, gateway });
  for (const server of cluster.servers()) await server.edit(withGateway({ authorization: LOGIN }));
  await cluster.start();
  await cluster.linked();
  return cluster;
}

/** Restarts east's nats-server while a crowd is at each port on its way to west. Returns the time until both
 *  regions are connected again. */
async function reconnectMillis(cluster: SuperCluster, answer: string): Promise<number> {
  const [tunnel] = cluster.tunnels("west");
  const [east, west] = cluster.servers();
  using _far = crowd((tunnel ?? west!).ports.gateway, 400, answer);
  using _near = tunnel ? crowd(cluster.tunnelPort("east", "west"), 400, answer) : null;
  // Longer than the login timeout.
  await Bun.sleep(3_000);
  await east!.stop();
  const from = performance.now();
  await east!.start();
  await cluster.linked(20_000);
  return performance.now() - from;
}

const why = whyNoTunnels() ?? (process.platform === "linux" ? undefined : "sockets are counted in /proc");

describeUnless(why, "peers without a login", () => {
  /** By the crowd's answer. The nats-servers have the same password in each case. */
  const plainMillis = new Map<string, number>();

  test.each([
    ["400 silent connections", "", LOGIN.password],
    ["400 connections with half a CONNECT", GUESS.slice(0, 40), LOGIN.password],
    ["wrong passwords", GUESS, LOGIN.password],
    ["wrong passwords for a bcrypt hash", GUESS, Bun.password.hashSync(LOGIN.password, "bcrypt")],
  ])("a region connects again in spite of %s", async (_, answer, password) => {
    if (!plainMillis.has(answer)) {
      await using plain = await started(0);
      plainMillis.set(answer, await reconnectMillis(plain, answer));
    }
    await using cluster = await started(1, password);
    const logged = cluster.tunnels("west")[0]!.logFromNow();
    const millis = await reconnectMillis(cluster, answer);
    expect(millis).toBeLessThan(plainMillis.get(answer)! + SLACK_MILLIS);
    expect(logged()).not.toContain("Error connecting to cluster");
  });

  test("leave no ports in TIME_WAIT between a tunnel and its nats-server", async () => {
    await using cluster = await started(1);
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
    await using cluster = await started(1);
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
