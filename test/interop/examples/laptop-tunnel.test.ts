// Follows "Try a tunnel on your laptop" in docs/tutorials/tunnel.md, with free ports in place of its own.

import { afterEach, expect, setDefaultTimeout } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ISTHMUS_COMMAND } from "../../lab/member.ts";
import { blocksOf, readPage, sectionOf } from "../../lab/page.ts";
import { onFreePorts } from "../../lab/ports.ts";
import { guardProcesses, ServerProcess } from "../../lab/process.ts";
import { testUnless, whyNoLinux } from "../../lab/skip.ts";
import { findNatsServer, whyMissing } from "../../lab/tools/nats-server.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(180_000);
guardProcesses();

let dir: string;
const started: ServerProcess[] = [];
afterEach(async () => {
  for (const server of started.toReversed()) await server.stop();
  rmSync(dir, { recursive: true, force: true });
});

function commandOf(line: string): string[] {
  const [program, ...words] = line.split(" ");
  return [...(program === "isthmus" ? ISTHMUS_COMMAND : [findNatsServer("2.15")!.path]), ...words];
}

async function outputOf(line: string): Promise<string> {
  const child = Bun.spawn(commandOf(line), { cwd: dir, stdin: "ignore", stdout: "pipe", stderr: "pipe" });
  return (await Promise.all([child.stdout, child.stderr].map((each) => new Response(each).text()))).join("");
}

testUnless(whyMissing("2.15") ?? whyNoLinux(), "the tunnel tutorial works on one machine", async () => {
  dir = mkdtempSync(join(tmpdir(), "isthmus-laptop-"));
  const section = sectionOf(readPage("docs/tutorials/tunnel.md"), "Try a tunnel on your laptop");
  const blocks = blocksOf(onFreePorts(section));
  const linesOf = (mark: string): string[] =>
    blocks.filter(({ marks }) => marks.includes(mark)).flatMap(({ text }) => text.trim().split("\n"));

  for (const { marks, text } of blocks) {
    const file = marks.find((mark) => mark.startsWith("file="))?.slice("file=".length);
    if (file !== undefined) writeFileSync(join(dir, file), text);
  }
  for (const name of linesOf("start")) {
    const launch = { name, command: commandOf(name), cwd: dir, ready: /Server is ready/ };
    started.push(await ServerProcess.start(launch));
  }
  expect(started.length).toBe(4);
  const [tunnels, servers] = [started.slice(0, 2), started.slice(2)];
  for (const server of servers) {
    await eventually(() => expect(server.log).toMatch(/Outbound gateway connection to "(?:east|west)"/));
    await eventually(() => expect(server.log).toMatch(/Inbound gateway connection from "(?:east|west)"/));
    await eventually(() => expect(server.log).toMatch(/isthmus-tunnel/));
  }

  const [bench, status, traffic, ...others] = linesOf("run");
  expect(others).toEqual([]);
  // A busy machine may miss the rate. Lost, duplicated or reordered messages would be named before it.
  expect(await outputOf(bench!)).toMatch(
    /^(?:OK: each message arrived once and in order|FAILED: rate not reached)\.$/m,
  );
  await eventually(async () => {
    const [state, subjects] = [await outputOf(status!), await outputOf(traffic!)];
    expect(state).toStartWith("no problems in 2 regions and 2 servers");
    expect(state).toMatch(/^east → west .* [1-9]\d? %/m);
    expect(subjects).toMatch(/SHOP.*isthmus\.bench/);
  });

  for (const each of [...servers, ...tunnels]) {
    each.signal("SIGINT");
    await until(`${each.name} ends`, () => !each.running);
  }
  expect(tunnels.map(({ exitCode }) => exitCode)).toEqual([0, 0]);
});
