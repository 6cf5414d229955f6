// Follows a page as ../page.ts does, but on the fleet's machines, with the page's own names, ports and paths.

import { expect } from "bun:test";
import { join } from "node:path";
import { type Block, blocksOf, markOf, writeBlock } from "../page.ts";
import { REPO_ROOT } from "../tools/nats-server.ts";
import { until } from "../wait.ts";
import { WITH_NATS_SERVER } from "./debian-root.ts";
import { hosts, machines, run, WAIT_MILLIS } from "./fleet.ts";

/** A reader is slower than the servers are to connect. All other commands must succeed at the first try. */
const MAY_BE_EARLY = /^nats |isthmus status/;

/** Boots HOST.example.com with this package and nothing of the other. The fleet knows it as `host`. */
export async function bootWith(name: "isthmus" | "nats-server", host: string): Promise<void> {
  const machine = await machines.boot(
    `${host}.example.com`,
    name === "isthmus" ? undefined : WITH_NATS_SERVER,
  );
  hosts.set(host, machine);
  if (name !== "isthmus") return;
  await run(`scp isthmus_*.deb root@${machine.host}:/srv/`);
  await machine.run("apt-get install --yes ./isthmus_*.deb");
}

/** Follows the text of a page, or a part of it. */
export async function follow(page: string): Promise<void> {
  for (const block of blocksOf(page)) {
    if (markOf(block, "with") !== undefined) continue;
    for (const host of markOf(block, "at")?.split(",") ?? [undefined]) {
      writeBlock(block, (name) => pathOf(name, host));
      if (block.marks.includes("start") && host === undefined)
        await machines.start(block.text, atReader(`exec ${block.text}`), /Listening on/);
      else if (block.marks.includes("start") || block.marks.includes("run")) await runBlock(block, host);
    }
  }
}

function pathOf(name: string, host: string | undefined): string {
  if (host === undefined) return join(machines.dir, name);
  return join(hosts.get(host)!.root, name.endsWith(".yaml") ? "etc/isthmus" : "etc", name);
}

/** The reader has the package's program in the working folder, and its scripts in the repository. */
function atReader(script: string): string[] {
  const here = script.replaceAll("/usr/share/isthmus/", join(REPO_ROOT, "packaging/"));
  return [...machines.onLan, "bash", "-ec", `PATH=$PWD:$PATH\n${here}`];
}

async function runBlock({ text, prints }: Block, host: string | undefined): Promise<void> {
  const attempt = async (): Promise<true> => {
    const said = await (host === undefined ? machines.run(...atReader(text)) : hosts.get(host)!.run(text));
    expect(said).not.toMatch(/no responders/i);
    for (const promised of prints) expect(said).toContain(promised);
    return true;
  };
  await (MAY_BE_EARLY.test(text) ? until(`${text} goes well`, attempt, WAIT_MILLIS) : attempt());
}
