// `isthmus bench` as a command: its sweep and reports, stalls and failovers, and how its processes end.

import { expect, setDefaultTimeout, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@nats-io/transport-node";
import manifest from "../../../package.json";
import type { LoadReport } from "../../../src/cli/load/report.ts";
import { Authority } from "../../lab/certificates.ts";
import { LinkTap } from "../../lab/faults/link-tap.ts";
import { ISTHMUS_COMMAND, type Member } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { proxy } from "../../lab/network.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { REPO_ROOT } from "../../lab/tools/nats-server.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const BENCH = [...ISTHMUS_COMMAND, "bench"];

/** Starts the command in a process group of its own, as a shell does. `flags` are separated by spaces. */
function start(flags: string, command: readonly string[] = BENCH) {
  // Bun's `detached` would also begin a session, in which the command would outlive an interrupted run.
  const inGroup = ["perl", "-e", "setpgrp; exec @ARGV", "--"];
  const child = Bun.spawn([...inGroup, ...command, ...flags.split(" ")], { cwd: REPO_ROOT, stderr: "pipe" });
  // The generator's processes inherit standard error, so it closes only when they have all ended.
  const ended = Promise.all([child.stdout.text(), child.stderr.text(), child.exited]).then(
    ([text, error, code]) => ({ text, error, code, report: () => JSON.parse(text) as LoadReport }),
  );
  return { pid: child.pid, ended };
}

const endsAt = ({ clientUrl }: Member): string => `--from ${clientUrl} --to ${clientUrl}`;

/** Subscribes to the load. `flows` waits for 20 further messages, and `count` returns how many arrived. */
async function witnessAt({ clientUrl }: Member) {
  const connection = await connect({ servers: clientUrl, reconnect: false });
  let count = 0;
  connection.subscribe("isthmus.bench.>", { callback: (_, { data }) => void (data.length > 0 && count++) });
  await connection.flush();
  const flows = (from = count) => until("the load flows", () => count >= from + 20, 30_000);
  return { flows, count: () => connection.flush().then(() => count) };
}

function childrenOf(pid: number): { pid: number; args: string }[] {
  const lines = `${Bun.spawnSync(["ps", "-A", "-ww", "-o", "ppid=,pid=,args="]).stdout}`.split("\n");
  return lines
    .map((line) => line.trim().split(/\s+/))
    .filter(([parent]) => Number(parent) === pid)
    .map(([, own, ...args]) => ({ pid: Number(own), args: args.join(" ") }));
}

describeWith("isthmus bench", ["isthmus", "2.15"], () => {
  const world = useWorld("each");
  const pageOf = (name: string): string => join(world.dir, `${name}.html`);

  test("a sweep with two processes counts what a subscriber counts, and plots its steps", async () => {
    const server = await world.run("server", "2.15", {});
    const witness = await witnessAt(server);
    const page = pageOf("sweep");
    const sweep = "--sweep --rate 100 --max-rate 200 --duration 1 --p99 30s --processes 2";
    const { report, error } = await start(`${endsAt(server)} ${sweep} --json --html ${page}`).ended;
    const { steps, date } = report();
    const end = { url: server.clientUrl, name: "server", version: expect.stringMatching(/^2\.15\./) };
    expect(report()).toMatchObject({ version: manifest.version, from: end, to: end });
    expect(Math.abs(Date.now() - Date.parse(date))).toBeLessThan(120_000);
    expect(steps[0]).toMatchObject({ rate: 100, processCount: 2 });
    expect(steps[0]!.messages.sent).toBeLessThanOrEqual(100);
    expect(steps.reduce((sum, { messages }) => sum + messages.received, 0)).toBe(await witness.count());
    // A busy machine can spoil a step, but that is never the deployment's fault.
    expect(report().sweep!.endedBy).toBeOneOf(["max-rate", "generator"]);
    expect(error).toContain("100 messages/s: p99");
    expect(readFileSync(page, "utf8").includes("<svg")).toBe(steps.some(({ held }) => held));
    expect(readFileSync(page, "utf8")).not.toContain("<script");
  });

  test("a sweep ends after it has repeated a loss, and at its time limit", async () => {
    const users = [{ user: "a", password: "b", permissions: { subscribe: { deny: "lossy.*.1" } } }];
    const server = await world.run("server", "2.15", { authorization: { users } });
    const sweep = `${endsAt(server)} --user a --password b --sweep --rate 10 --duration 1 --p99 30s --json`;
    const [lossy, brief] = await Promise.all([
      start(`${sweep} --subject lossy --timeout 2`).ended,
      start(`${sweep} --max-duration 2`).ended,
    ]);
    expect(lossy.report()).toMatchObject({
      sweep: { highestRate: null, endedBy: "loss" },
      steps: [{ held: false }, { held: false }],
      verdict: { result: "faults" },
    });
    expect(lossy.code).toBe(1);
    expect(brief.report().sweep!.endedBy).toBe("max-duration");
  });

  test("a link that is too slow for the rate builds up a queue, and the step is repeated", async () => {
    const server = await world.run("server", "2.15", {});
    // The link carries 5 of these messages per second, so a pause of up to 3 s is not an outage.
    const link = proxy(0, 5000);
    const ends = `--from 127.0.0.1:${link.across(server.ports.client).port} --to ${server.clientUrl}`;
    const sweep = "--sweep --rate 15 --size 1000 --requests 0 --duration 2 --p99 1s --json";
    const { report } = await start(`${ends} ${sweep}`).ended.finally(() => link.close());
    expect(report().verdict).toMatchObject({ result: "deployment", reason: "queue" });
    expect(report().steps.length).toBeGreaterThan(1);
  });

  test("a link that is too slow only for the responses is the deployment's limit too", async () => {
    const server = await world.run("server", "2.15", {});
    const tap = new LinkTap(server.ports.client);
    tap.throttle("forth", 5000);
    const ends = `--from ${server.clientUrl} --to 127.0.0.1:${tap.port}`;
    // At this rate too, a pause of up to 3 s is not an outage.
    const load = "--rate 5 --size 3000 --requests 100 --duration 2 --json";
    const { report } = await start(`${ends} ${load}`).ended.finally(() => tap.close());
    expect(report().verdict).toMatchObject({ result: "deployment", reason: "queue" });
  });

  test("a window that is too small for a long path is not the deployment's limit", async () => {
    const server = await world.run("server", "2.15", {});
    const link = proxy(3000);
    // 17 messages of this size fill the window, and the first arrives only when the step is over.
    const ends = `--from 127.0.0.1:${link.across(server.ports.client).port} --to ${server.clientUrl}`;
    const load = "--timeout 30 --rate 100 --size 1000000 --requests 0 --duration 1.5 --json";
    const { report } = await start(`${ends} ${load}`).ended.finally(() => link.close());
    expect(report().verdict).toMatchObject({ result: "inconclusive", reason: "window" });
  });

  test("it reports the CPU and memory of both kinds of server, and outlasts one that stops", async () => {
    const [server, box, other] = await Promise.all([
      world.run("server", "2.15", {}),
      world.run("box", "isthmus", {}),
      world.run("other", "2.15", {}),
    ]);
    const witness = await witnessAt(box);
    const monitors = `--monitor ${server.monitorUrl},${box.monitorUrl}/varz --monitor ${other.monitorUrl}`;
    const run = start(`${endsAt(box)} --duration 4 ${monitors} --json`);
    await witness.flows();
    await other.stop();
    const { servers, messages } = (await run.ended).report().steps[0]!;
    expect(servers).toMatchObject([
      { name: "server", version: expect.stringMatching(/^nats-server 2\.15\./), cpu: expect.any(Number) },
      { name: "box", version: `isthmus ${manifest.version}` },
      { name: "other" },
    ]);
    expect(servers[0]!.memoryBytes).toBeGreaterThan(1 << 20);
    expect(servers[1]!.cpuMicrosPerMessage).toBeGreaterThan(0);
    expect(servers[2]!.missedSamples).toBeGreaterThan(0);
    expect(messages.lost).toBe(0);
  });

  test("a stall of the server delays the messages that were due meanwhile, and is the gap", async () => {
    const server = await world.run("server", "2.15", {});
    // 17 messages of this size fill the window. They are less than a tenth of all messages.
    const run = start(`${endsAt(server)} --rate 60 --size 1000000 --requests 0 --duration 4 --json`);
    await until("the load flows", async () => {
      const varz = (await (await fetch(`${server.monitorUrl}/varz`)).json()) as { out_bytes: number };
      return varz.out_bytes > 5e6;
    });
    server.process.signal("SIGSTOP");
    await Bun.sleep(1500);
    server.process.signal("SIGCONT");
    const { messages, messageGap } = (await run.ended).report().steps[0]!;
    expect(messageGap.millis).toBeGreaterThan(1000);
    expect(messageGap.isUnfinished).toBe(false);
    expect(messages.delayMillis!.p90).toBeGreaterThan(500);
    expect(messages.lost).toBe(0);
  });

  test("gaps that last until the end of the test are unfinished", async () => {
    const server = await world.run("server", "2.15", {});
    const witness = await witnessAt(server);
    const run = start(`${endsAt(server)} --rate 200 --duration 3 --timeout 2`);
    await witness.flows();
    server.process.signal("SIGSTOP");
    const { text } = await run.ended.finally(() => server.process.signal("SIGCONT"));
    expect(text).toMatch(/between messages .* at least .* not resumed.*\n.* between responses .* at least/);
  });

  test("a pause of the generator counts as latency, but not against the deployment", async () => {
    const server = await world.run("server", "2.15", {});
    const witness = await witnessAt(server);
    const run = start(`${endsAt(server)} --rate 200 --duration 4 --p99 500ms --json`);
    await witness.flows();
    const { pid } = childrenOf(run.pid)[0]!;
    process.kill(pid, "SIGSTOP");
    await Bun.sleep(1500);
    process.kill(pid, "SIGCONT");
    const step = (await run.ended).report().steps[0]!;
    expect(step).toMatchObject({ failure: "latency", limitedBy: "machine" });
    expect(step.messages.delayMillis!.p90).toBeGreaterThan(500);
    expect(step.generatorPauseMillis).toBeGreaterThan(1000);
  });

  test.each(["SIGKILL", "SIGSTOP"] as const)("after %s, it reconnects to the next server", async (signal) => {
    const [first, second] = await Promise.all([
      world.run("first", "isthmus", {}),
      world.run("second", "isthmus", {}),
    ]);
    const [before, after] = [await witnessAt(first), await witnessAt(second)];
    const list = `${first.clientUrl},${second.clientUrl}`;
    // The wait for a frozen server must not depend on --timeout.
    const run = start(`--from ${list} --to ${list} --rate 200 --duration 1m --timeout 2m --json`);
    await before.flows();
    first.process.signal(signal);
    await after.flows().finally(() => first.process.signal("SIGKILL"));
    // Each end reconnects by itself, and the witness sees only the sender.
    await until("both ends have reconnected", async () => {
      type Connz = { connections: { name?: string; subscriptions: number }[] };
      const { connections } = await monitor<Connz>(second, "connz");
      return (
        connections.filter((each) => each.name === "isthmus bench" && each.subscriptions > 0).length === 2
      );
    });
    await after.flows();
    process.kill(run.pid, "SIGINT");
    const { reconnects, responseGap } = (await run.ended).report().steps[0]!;
    expect(responseGap.millis).toBeGreaterThan(0);
    expect(reconnects).toMatchObject([
      { end: "from", server: "second" },
      { end: "to", server: "second" },
    ]);
  });

  test.each([
    ["isthmus bench", BENCH],
    ["bun run bench", [process.execPath, "run", "bench"]],
  ])("Ctrl-C ends %s with a report, in which messages in flight are not lost", async (name, command) => {
    const server = await world.run("server", "2.15", {});
    const witness = await witnessAt(server);
    const page = pageOf(name.replaceAll(" ", "-"));
    const run = start(`${endsAt(server)} --sweep --duration 1m --p99 60s --json --html ${page}`, command);
    await witness.flows();
    server.process.signal("SIGSTOP");
    await Bun.sleep(200);
    process.kill(-run.pid, "SIGINT");
    const { report, code } = await run.ended.finally(() => server.process.signal("SIGCONT"));
    expect(report()).toMatchObject({
      interrupted: true,
      sweep: { highestRate: null, endedBy: "interrupt" },
      steps: [{ interrupted: true, messages: { lost: 0 }, responses: { lost: 0 } }],
    });
    expect(readFileSync(page, "utf8")).toContain(server.clientUrl);
    expect(readFileSync(page, "utf8")).toContain("in flight are not counted");
    expect(code).toBe(130);
  });

  test("its processes get no login in their arguments, and end when it is killed", async () => {
    const server = await world.run("server", "2.15", {});
    const witness = await witnessAt(server);
    const run = start(`${endsAt(server)} --user a --password s3cret --duration 5m --processes 2`);
    await witness.flows();
    const children = childrenOf(run.pid);
    process.kill(run.pid, "SIGKILL");
    await run.ended;
    expect(children.map(({ args }) => args.includes("s3cret"))).toEqual([false, false]);
  });

  test("messages and responses may have the same prefix", async () => {
    const server = await world.run("server", "2.15", {});
    const flags = "--subject load --inbox-prefix load --rate 20 --duration 500ms --json";
    const { messages, responses } = (await start(`${endsAt(server)} ${flags}`).ended).report().steps[0]!;
    expect([messages, responses]).toMatchObject(Array(2).fill({ lost: 0, duplicated: 0 }));
    expect(responses.received).toBeGreaterThan(0);
  });

  test.each(["--to", "--monitor"])("Ctrl-C does not wait for a silent server at %s", async (flag) => {
    const server = await world.run("server", "2.15", {});
    const dialed = Promise.withResolvers<void>();
    const socket = { open: () => dialed.resolve(), data: () => {} };
    using silent = Bun.listen({ hostname: "127.0.0.1", port: 0, socket });
    const run = start(`${endsAt(server)} ${flag} 127.0.0.1:${silent.port} --timeout 2m`);
    await dialed.promise;
    process.kill(-run.pid, "SIGINT");
    expect(await run.ended).toMatchObject({ code: 130, error: expect.stringContaining("interrupted") });
  });

  test("Ctrl-C ends it although one of its processes is frozen", async () => {
    const server = await world.run("server", "2.15", {});
    const witness = await witnessAt(server);
    const run = start(`${endsAt(server)} --duration 5m`);
    await witness.flows();
    process.kill(childrenOf(run.pid)[0]!.pid, "SIGSTOP");
    process.kill(-run.pid, "SIGINT");
    expect(await run.ended).toMatchObject({ code: 130, text: expect.stringContaining("nothing measured") });
  });

  test("TLS options are not ignored with a WebSocket URL", async () => {
    const listen = `127.0.0.1:${freePort()}`;
    await world.run("server", "2.15", { websocket: { listen, no_tls: true } });
    const ca = new Authority(world.dir, "bench").certificate;
    const run = start(`--from ws://${listen} --to ws://${listen} --tlsca ${ca} --duration 1`);
    expect(await run.ended).toMatchObject({ code: 2, error: expect.stringContaining("TLS options") });
  });

  test("a gateway port and a host that is not in the certificate each get their own advice", async () => {
    const authority = new Authority(world.dir, "bench");
    const [tls, listen] = [authority.tls("server"), `127.0.0.1:${freePort()}`];
    await world.run("server", "2.15", { gateway: { name: "east", listen, tls: { ...tls, timeout: 0.5 } } });
    const other = await world.run("other", "2.15", {
      tls: authority.tls("other", { names: "DNS:example.com" }),
    });
    const [gateway, host] = await Promise.all([
      start(`--from ${listen} --to ${listen}`).ended,
      start(`${endsAt(other)} --tlsca ${authority.certificate}`).ended,
    ]);
    expect(gateway.error).toContain("check that this is a client port and not a gateway port");
    expect(host.error).toContain("the URL's host must be a name or address in the server's certificate");
  });

  test("a login is not sent to a server for which it was not meant", async () => {
    const server = await world.run("server", "2.15", {});
    const address = server.clientUrl.slice("nats://".length);
    const run = await start(
      `${endsAt(server)} --to s3cret@127.0.0.1:${freePort()},other@${address} --duration 1`,
    ).ended;
    expect(run).toMatchObject({ code: 2, error: expect.stringContaining("invalid URL") });
    expect(run.error).not.toContain("s3cret");
  });

  test("bad input is named before any load starts", async () => {
    const server = await world.run("server", "2.15", {});
    const witness = await witnessAt(server);
    const [closed, ca] = [`127.0.0.1:${freePort()}`, new Authority(world.dir, "bench").certificate];
    const tls = server.clientUrl.replace("nats:", "tls:");
    for (const [flags, message] of [
      [`--monitor http://u:s3cret@${closed}`, `cannot read http://${closed}/varz`],
      [`--monitor u:s3cret@${closed},u:s3cret@${closed}`, "invalid URL for --monitor"],
      [`--monitor ${server.monitorUrl}/nothing`, "/nothing/varz (status 404)"],
      [`--to ${server.clientUrl},${closed}`, `cannot connect to nats://${closed}`],
      [
        `--to ${server.clientUrl},nats://u:s3cret@${server.clientUrl.slice(7)}`,
        "same scheme and credentials",
      ],
      [`--html ${world.dir}/missing/report.html`, "cannot write"],
      [`--html ${world.dir}`, "it is a directory"],
      [
        `--tlsca ${ca}`,
        "does not offer TLS; to use TLS only for the other server, write its options as in --to-tlsca",
      ],
      [`--to ${tls}`, `${tls} does not offer TLS`],
      ["--size 2000000", "--size must be between 16 and 1048576"],
      ["--max-rate 5", "add --sweep"],
      ["--sweep --rate max", "a sweep begins at --rate"],
      ["--sweep --duration 5m", "must be less than --max-duration"],
      ["--p99 50", "use --p99 <duration>, such as 50ms"],
      ["--rate 10k", "such as 10000"],
      ["--p99 1ms", "--p99 must be at least 5ms"],
    ] as const) {
      const { error, code } = await start(`${endsAt(server)} ${flags}`).ended;
      expect(error).toContain(message);
      expect(error).not.toContain("s3cret");
      expect(code).toBe(2);
    }
    expect(await witness.count()).toBe(0);
  });
});
