// The machines of a test that operates regions, and the commands that it runs on them. Paths without a host
// are in the working folder of the operator.

import { afterAll, beforeAll, expect } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { whyNoPages } from "../page.ts";
import { REPO_ROOT } from "../tools/nats-server.ts";
import { eventually, until } from "../wait.ts";
import { type Machine, Machines, whyNoMachines } from "./machines.ts";

export const WAIT_MILLIS = 90_000;
const CPU = process.arch === "x64" ? "amd64" : process.arch;
const UNIT = "[Service]\nUser=nats\nExecStart=/usr/local/bin/nats-server -c /etc/nats/nats.conf\n";

export const whyNoFleet = whyNoMachines() ?? whyNoPages();

export let machines: Machines;
export const hosts = new Map<string, Machine>();

/** Gives the calling test file its own machines and the package, and stops the machines at its end. */
export function useFleet(): void {
  beforeAll(async () => {
    if (whyNoFleet !== undefined) return;
    machines = new Machines();
    hosts.clear();
    await machines.run(process.execPath, join(REPO_ROOT, "packaging/build.ts"), "--to", ".", `linux-${CPU}`);
  }, 600_000);
  afterAll(() => machines?.close(), WAIT_MILLIS);
}

/** Runs commands on the operator's machine, which has the scripts in its PATH. */
export const run = (script: string) =>
  machines.run("sh", "-ec", `PATH=$PWD:${REPO_ROOT}/packaging:$PATH\n${script}`);
export const at = (host: string, command: string) => hosts.get(host)!.run(command);
export const reboot = (host: string) => hosts.get(host)!.reboot();
export const read = (path: string) => readFileSync(join(machines.dir, path), "utf8");
export const write = (path: string, text: string) => writeFileSync(join(machines.dir, path), text);

export function edit(path: string, from: string | RegExp, to: string): void {
  const changed = read(path).replace(from, to);
  expect(changed).not.toBe(read(path));
  write(path, changed);
}

export async function boot(host: string, natsConf?: string): Promise<void> {
  const machine = await machines.boot(host);
  hosts.set(host, machine);
  if (natsConf === undefined) return;
  await Bun.write(join(machine.root, "etc/nats/nats.conf"), `http: 127.0.0.1:8222\n${natsConf}`);
  await Bun.write(join(machine.root, "etc/systemd/system/nats-server.service"), UNIT);
  await machine.run("useradd nats && chown -R nats /etc/nats && systemctl daemon-reload");
}

/** Repeats the command until its output or its error matches, and returns that. */
export function prints(host: string, command: string, wanted: RegExp): Promise<string> {
  return eventually(async () => {
    const said = await at(host, command).catch(String);
    // Each attempt starts processes on a machine that shares its cores with the others.
    if (!wanted.test(said)) await Bun.sleep(500);
    expect(said, `${host}: ${command}`).toMatch(wanted);
    return `${said}\n`;
  }, WAIT_MILLIS);
}

const nats = (user: string) => `nats -s ${user}:${user}@127.0.0.1:4222`;
export const serve = (host: string, subject: string, user = "app") =>
  at(host, `systemd-run -p Restart=always ${nats(user)} reply '${subject}' served`);
export const answers = (host: string, subject: string, user = "app") =>
  prints(host, `${nats(user)} request ${subject} ''`, /served/);
export const expectDenied = async (host: string, subject: string) =>
  expect(await at(host, `${nats("app")} request ${subject} ''`).catch(String)).not.toContain("served");

/** Starts numbered messages. Returns a function that makes a change, and checks that each arrived once. */
export async function startFlow(from: string, to: string) {
  const file = join(hosts.get(to)!.root, "srv/flow");
  const numbers = () => (existsSync(file) ? readFileSync(file, "utf8").match(/^\d+(?=\n)/gm) : null) ?? [];
  const more = (count = numbers().length) =>
    until("messages arrive", () => numbers().length > count + 10, WAIT_MILLIS);
  await at(to, `systemd-run -p StandardOutput=file:/srv/flow ${nats("app")} sub flow --raw`);
  await at(from, `systemd-run ${nats("app")} pub flow '{{Count}}' --count 1000000 --sleep 50ms --quiet`);
  return async <T>(change: () => Promise<T>): Promise<T> => {
    await more();
    const first = numbers().length - 1;
    const result = await change();
    await more();
    const got = numbers().slice(first).map(Number);
    got.sort((a, b) => a - b);
    expect(got.filter((number, index) => index > 0 && number !== got[index - 1]! + 1)).toEqual([]);
    return result;
  };
}
