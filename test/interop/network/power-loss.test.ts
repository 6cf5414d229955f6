// Busy senders fail over when their box loses power, and its packets vanish. A frozen process is a milder
// fault: its kernel goes on acknowledging, so a sender's socket stays writable for much longer.

import { expect, setDefaultTimeout, test } from "bun:test";
import type { LoadReport } from "../../../src/cli/load/report.ts";
import { Authority } from "../../lab/certificates.ts";
import { blackHole } from "../../lab/faults/packet-faults.ts";
import { commandFor, ISTHMUS_COMMAND, type Member } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { blocksOf, readPage, sectionOf } from "../../lab/page.ts";
import { guardProcesses, ServerProcess } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { REPO_ROOT } from "../../lab/tools/nats-server.ts";
import { whyNoWanWorld } from "../../lab/topology/wan-world.ts";
import { World } from "../../lab/topology/world.ts";
import { eventually, until } from "../../lab/wait.ts";
import { type Site, Wan } from "../../lab/wan/wan.ts";

setDefaultTimeout(90_000);
guardProcesses();

const PORT = 4222;
const LEAF_PORT = 7422;
const TUTORIAL = sectionOf(readPage("docs/tutorials/gateway-box.md"), "A second box");

/** Starts two boxes, each on its own host, or two nats-servers for WebSocket. Senders get a third host. */
async function startBoxes(stack: AsyncDisposableStack, scheme: "tls" | "ws") {
  const { sites } = stack.use(await Wan.open(2, "first", "second", "clients"));
  const world = stack.use(new World());
  const authority = new Authority(world.dir, "boxes");
  const names = ["first", "second"] as const;
  for (const name of names) {
    const site = sites[name];
    const listen = `${site.listenHost}:${PORT}`;
    const tls = authority.tls(name, { names: `DNS:${site.hostName}` });
    // As in the tutorial. An edge server would also dial an advertised IP address, and so retry the dead box.
    const advertise = `${site.hostName}:${LEAF_PORT}`;
    const leafnodes = { listen: `${site.listenHost}:${LEAF_PORT}`, advertise, tls };
    const box =
      scheme === "ws"
        ? world.add(name, "2.15", { websocket: { listen, no_tls: true } })
        : world.add(name, "isthmus", { listen, tls, leafnodes });
    box.command = [...site.enter, ...commandFor(box.kind)];
    await site.forward([box.ports.monitor]);
  }
  await world.startAll();
  const urls = names.map((name) => `${scheme}://${sites[name].hostName}:${PORT}`);
  return {
    sites,
    world,
    urls,
    ca: authority.certificate,
    first: world.member("first"),
    second: world.member("second"),
  };
}

function startBench(stack: AsyncDisposableStack, site: Site, flags: string) {
  const bench = Bun.spawn([...site.enter, ...ISTHMUS_COMMAND, "bench", ...flags.split(" ")], {
    stderr: "ignore",
  });
  stack.defer(() => bench.kill("SIGKILL"));
  return bench;
}

/** The number of messages that the client with this name has published to a box. */
async function publishedTo(box: Member, name: string): Promise<number> {
  const { connections } = await monitor<{ connections: { name?: string; in_msgs: number }[] }>(box, "connz");
  return connections.reduce((sum, each) => sum + (each.name === name ? each.in_msgs : 0), 0);
}

describeUnless(whyNoWanWorld(), "after a loss of power", () => {
  test.each(["tls", "ws"] as const)("isthmus bench fails over at the guide's rate (%s)", async (scheme) => {
    await using stack = new AsyncDisposableStack();
    const { sites, urls, ca, first, second } = await startBoxes(stack, scheme);
    const rate = /--rate \d+/.exec(sectionOf(readPage("docs/how-to/load-test.md"), "Measure a failover"))![0];
    const tls = scheme === "ws" ? "" : ` --tlsca ${ca}`;
    const flags = `--from ${urls} --to ${urls} ${rate} --duration 1m --timeout 30 --json${tls}`;
    const bench = startBench(stack, sites.clients, flags);
    await until("the load flows", async () => (await publishedTo(first, "isthmus bench")) > 500);

    blackHole(sites.first);
    await eventually(async () =>
      expect((await monitor<{ out_msgs: number }>(second, "varz")).out_msgs).toBeGreaterThan(1000),
    );
    bench.kill("SIGINT");
    const { steps, verdict } = (await bench.stdout.json()) as LoadReport;
    expect(steps[0]).toMatchObject({
      reconnects: [{ server: "second" }, { server: "second" }],
      messageGap: { isUnfinished: false },
    });
    expect(verdict.result).toBe("faults");
  });

  test("a busy nats.js publisher fails over with the tutorial's options", async () => {
    await using stack = new AsyncDisposableStack();
    const { sites, urls, ca, first, second } = await startBoxes(stack, "tls");
    const name = "publisher";
    const program = `import { connect } from "@nats-io/transport-node";
      const options = ${JSON.stringify({ name, servers: urls, noRandomize: true, tls: { caFile: ca } })};
      ${blocksOf(TUTORIAL).find(({ marks }) => marks[0] === "js")!.text}
      setInterval(() => { for (let i = 0; i < 10; i++) nc.publish("orders", new Uint8Array(512)); }, 10);
      console.log("publishing");`;
    const command = [...sites.clients.enter, process.execPath, "--eval", program];
    const publisher = await ServerProcess.start({ name, command, cwd: REPO_ROOT, ready: /publishing/ });
    stack.defer(async () => void (await publisher.stop()));
    await until("the messages flow", async () => (await publishedTo(first, name)) > 100);

    blackHole(sites.first);
    await eventually(async () => expect(await publishedTo(second, name)).toBeGreaterThan(3000));
  });

  test("a busy edge server fails over in time only with the tutorial's write deadline", async () => {
    await using stack = new AsyncDisposableStack();
    const { sites, world, ca, second } = await startBoxes(stack, "tls");
    // Linux enlarges a send buffer to as much as 4 MiB, and a write blocks only once that is full.
    sites.clients.run("sh", "-c", "echo 4096 16384 65536 >/proc/sys/net/ipv4/tcp_wmem");
    const urls = [sites.first, sites.second].map(({ hostName }) => `nats-leaf://${hostName}:${LEAF_PORT}`);
    const leafnodes = { remotes: [{ urls, no_randomize: true, compression: "off", tls: { ca_file: ca } }] };
    const advice = { write_deadline: /`write_deadline: "(\w+)"`/.exec(TUTORIAL)![1]! };
    const plain = world.add("plain", "2.15", { ping_interval: "2s", leafnodes });
    const advised = world.add("advised", "2.15", { ping_interval: "2s", leafnodes, ...advice });
    for (const edge of [plain, advised]) edge.command = [...sites.clients.enter, ...commandFor(edge.kind)];
    await sites.clients.forward([plain.ports.client, advised.ports.client]);
    await world.startAll([plain, advised]);
    const clients = await world.clients(["plain", "advised"], { more: { noEcho: true } });
    const inboxes = clients.map((client) => client.subscribe("orders", { callback: () => {} }));
    let payload = new Uint8Array(1);
    const timer = setInterval(() => clients.map((client) => client.publish("orders", payload)), 100);
    stack.defer(() => clearInterval(timer));
    await until("the edge servers reach each other", () => inboxes.every((each) => each.getReceived() > 0));

    blackHole(sites.first);
    payload = new Uint8Array(100_000);
    const seconds = Number(/work again within (\d+) seconds/.exec(TUTORIAL)![1]);
    await eventually(async () => {
      const { leafs } = await monitor<{ leafs: { name: string }[] }>(second, "leafz");
      expect(leafs.map(({ name }) => name)).toContain("advised");
    }, 1000 * seconds);
    // The other waits for its default deadline before it leaves the dead box.
    await eventually(() => expect(plain.log).toContain("WriteDeadline of 10s"));
    expect(plain.log).not.toMatch(/second\.test.*WriteDeadline/s);
  });
});
