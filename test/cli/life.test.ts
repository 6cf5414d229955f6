// The lifecycle of a server process: signals, pid and ports files, and its log file.

import { afterEach, beforeEach, describe, expect, setDefaultTimeout, test } from "bun:test";
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { rootCertificates } from "node:tls";
import { connect } from "@nats-io/transport-node";
import { Operator } from "../lab/operator.ts";
import { guardProcesses, ServerProcess } from "../lab/process.ts";
import { testUnless, whyNoLinux } from "../lab/skip.ts";
import { eventually, until } from "../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const MAIN = new URL("../../src/main.ts", import.meta.url).pathname;
let dir: string;
const instances: ServerProcess[] = [];
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "isthmus-life-"));
});
afterEach(async () => {
  for (const isthmus of instances.splice(0)) await isthmus.stop();
  rmSync(dir, { recursive: true, force: true });
});

/** Starts a server with these settings plus a client listener and monitoring, and returns its ports. */
async function start(settings: object = {}): Promise<{ isthmus: ServerProcess; ports: Ports }> {
  const file = join(dir, "isthmus.yaml");
  const common = { listen: "127.0.0.1:-1", http: "127.0.0.1:-1", ports_file_dir: dir };
  await Bun.write(file, JSON.stringify({ ...common, ...settings }));
  const launch = {
    name: "isthmus",
    command: [process.execPath, MAIN, "-c", file],
    cwd: dir,
    ready: /Server is ready/,
  };
  const isthmus = await ServerProcess.start(launch);
  instances.push(isthmus);
  return { isthmus, ports: JSON.parse(readFileSync(portsFile(isthmus), "utf8")) as Ports };
}

interface Ports {
  readonly nats: readonly string[];
  readonly monitoring: readonly string[];
}

const portsFile = (isthmus: ServerProcess): string => join(dir, `isthmus_${isthmus.pid}.ports`);

/** The exit code and the error output of the command line tool. */
async function signal(words: string): Promise<{ code: number; err: string }> {
  const child = Bun.spawn([process.execPath, MAIN, "--signal", words], { stderr: "pipe", stdin: "ignore" });
  const err = await new Response(child.stderr).text();
  return { code: await child.exited, err };
}

describe("pid file and ports file", () => {
  test("contain process id and listen addresses, as in nats-server, and are removed when the process exits", async () => {
    const pidFile = join(dir, "isthmus.pid");
    const gateway = { name: "A", listen: "127.0.0.1:-1" };
    const { isthmus, ports } = await start({ pid_file: pidFile, gateway, leafnodes: { listen: "[::1]:-1" } });
    expect(readFileSync(pidFile, "utf8")).toBe(`${isthmus.pid}`);
    const [url, monitor] = [ports.nats[0]!, ports.monitoring[0]!];
    expect(ports).toMatchObject({
      nats: [expect.stringMatching(/^nats:\/\/127\.0\.0\.1:[1-9]\d+$/)],
      monitoring: [expect.stringMatching(/^http:\/\/127\.0\.0\.1:[1-9]\d+$/)],
      gateway: [expect.stringMatching(/^nats:\/\/127\.0\.0\.1:[1-9]\d+$/)],
      leafnodes: [expect.stringMatching(/^nats:\/\/\[::1\]:[1-9]\d+$/)],
    });
    expect(Object.keys(ports)).not.toContain("websocket");
    const client = await connect({ servers: url });
    await client.close();
    expect((await fetch(`${monitor}/healthz`)).status).toBe(200);
    expect(await signal(`term=${pidFile}`)).toEqual({ code: 0, err: "" });
    await until("Isthmus ends", () => !isthmus.running);
    expect(isthmus.exitCode).toBe(0);
    await eventually(() => expect(isthmus.log).toContain('Trapped "terminated" signal'));
    expect([existsSync(pidFile), existsSync(portsFile(isthmus))]).toEqual([false, false]);
  });
});

describe("signals", () => {
  test("INT stops the server with exit code 0", async () => {
    const { isthmus } = await start();
    expect((await signal(`quit=${isthmus.pid}`)).code).toBe(0);
    await until("Isthmus ends", () => !isthmus.running);
    expect(isthmus.exitCode).toBe(0);
    await eventually(() => expect(isthmus.log).toContain("Server Exiting.."));
  });

  test("QUIT prints the internal state and stops the server immediately with exit code 2", async () => {
    const { isthmus, ports } = await start();
    const client = await connect({ servers: ports.nats[0]!, reconnect: false });
    const closed = client.closed();
    isthmus.signal("SIGQUIT");
    await until("Isthmus ends", () => !isthmus.running);
    await closed;
    expect(isthmus.exitCode).toBe(2);
    const state = await eventually(() => JSON.parse(isthmus.log.split("SIGQUIT: quit\n")[1]!));
    expect(isthmus.log).not.toContain("Server Exiting..");
    expect(state).toMatchObject({ clients: 1, lame_duck: false, sessions: [{ closing: null }] });
    expect(state.memory.rss).toBeGreaterThan(1_000_000);
  });

  test("HUP applies the configuration file completely, or logs why not", async () => {
    const { isthmus, ports } = await start();
    const file = join(dir, "isthmus.yaml");
    const text = await Bun.file(file).text();
    await Bun.write(file, text.replace("{", '{"max_payload":2048,'));
    expect((await signal(`reload=${isthmus.pid}`)).code).toBe(0);
    await eventually(() => expect(isthmus.log).toMatch(/Reloaded configuration: 1 change/));
    const failed = async (): Promise<string | undefined> => {
      const metrics = await (await fetch(`${ports.monitoring[0]}/metrics`)).text();
      return /^isthmus_config_reload_failed .*$/m.exec(metrics)?.[0];
    };
    expect(await failed()).toEndWith(" 0");
    // The second line only causes a warning.
    await Bun.write(file, "max_payload: x\nlisten: 0.0.0.0\n");
    isthmus.signal("SIGHUP");
    await eventually(() =>
      expect(isthmus.log).toMatch(
        /Reload failed, configuration not changed: .*isthmus\.yaml:1:14 max_payload/,
      ),
    );
    expect(isthmus.log).not.toMatch(/not changed: .*warning/);
    expect(await failed()).toEndWith(" 1");
  });

  test("HUP logs changed certificate and credentials files", async () => {
    const creds = join(dir, "hub.creds");
    const operator = await Operator.create(dir);
    await Bun.write(creds, await operator.credentials(operator.system, "one"));
    const ca = join(dir, "ca.pem");
    const [one, other] = rootCertificates;
    await Bun.write(ca, one!);
    const remote = { url: "tls://127.0.0.1:1", credentials: creds, tls: { ca_file: ca } };
    const { isthmus } = await start({ leafnodes: { remotes: [remote] } });
    isthmus.signal("SIGHUP");
    await eventually(() => expect(isthmus.log).toMatch(/Reloaded configuration: no changes/));
    await Bun.write(ca, other!);
    isthmus.signal("SIGHUP");
    await eventually(() =>
      expect(isthmus.log).toMatch(/changed {1,2}\S+ca\.pem[\s\S]*Reloaded configuration: 1 change/),
    );
    await Bun.write(creds, await operator.credentials(operator.system, "two"));
    isthmus.signal("SIGHUP");
    await eventually(() =>
      expect(isthmus.log).toMatch(/changed {1,2}\S+hub\.creds[\s\S]*Reloaded configuration: 1 change/),
    );
  });

  test("USR1 opens a new log file after the old one was moved", async () => {
    const log = join(dir, "isthmus.log");
    const file = join(dir, "isthmus.yaml");
    await Bun.write(file, JSON.stringify({ listen: "127.0.0.1:-1", log_file: log }));
    const child = Bun.spawn([process.execPath, MAIN, "-c", file], { stdin: "ignore" });
    try {
      await eventually(() => expect(readFileSync(log, "utf8")).toContain("Server is ready"));
      renameSync(log, `${log}.old`);
      child.kill("SIGUSR1");
      await eventually(() => expect(readFileSync(log, "utf8")).toContain("File log re-opened"));
      expect(readFileSync(log, "utf8")).not.toContain("Server is ready");
    } finally {
      child.kill("SIGTERM");
      await child.exited;
    }
    expect(readFileSync(log, "utf8")).toContain("Server Exiting..");
    expect(readFileSync(`${log}.old`, "utf8")).not.toContain("Server Exiting..");
  });

  test("USR1 is ignored without a log file", async () => {
    const { isthmus } = await start();
    isthmus.signal("SIGUSR1");
    await eventually(() => expect(isthmus.log).toMatch(/File log re-open ignored, not a file logger/));
  });
});

describe("a lame duck", () => {
  test("rejects new clients, is not ready, ignores TERM, closes clients, and exits with 0", async () => {
    // The process ends with the grace period, so all questions must be answered within it.
    const { isthmus, ports } = await start({ lame_duck_grace_period: "8s", lame_duck_duration: "30s" });
    const [url, monitor] = [ports.nats[0]!, ports.monitoring[0]!];
    const client = await connect({ servers: url, reconnect: false });
    const told = (async () => {
      for await (const status of client.status()) if (status.type === "ldm") return true;
      return false;
    })();
    expect((await signal(`ldm=${isthmus.pid}`)).code).toBe(0);
    await eventually(() =>
      expect(isthmus.log).toMatch(/Entering lame duck mode, stop accepting new clients/),
    );
    expect(await told).toBe(true);
    isthmus.signal("SIGTERM");
    await eventually(() => expect(isthmus.log).toMatch(/Trapped "terminated" signal/));
    expect(await connect({ servers: url, reconnect: false }).catch(() => "refused")).toBe("refused");
    const health = async (path: string) => {
      const answer = await fetch(`${monitor}${path}`);
      return [answer.status, await answer.json()];
    };
    const why = "failed to be ready for connections after 1ms: server";
    expect(await health("/healthz")).toEqual([500, { status: "error", error: why }]);
    expect(await health("/readyz")).toEqual([503, { status: "unavailable", error: why }]);
    expect(await health("/livez")).toEqual([200, { status: "ok" }]);
    expect((await health("/varz"))[1]).toMatchObject({ lame_duck_mode: true, connections: 1 });
    await client.closed();
    await until("Isthmus ends", () => !isthmus.running);
    await eventually(() => expect(isthmus.log).toMatch(/Closing existing clients[\s\S]*Server Exiting\.\./));
    expect(isthmus.exitCode).toBe(0);
  });

  test("stops immediately without connections", async () => {
    const { isthmus } = await start();
    isthmus.signal("SIGUSR2");
    await until("Isthmus ends", () => !isthmus.running);
    expect(isthmus.exitCode).toBe(0);
  });
});

testUnless(whyNoLinux(), "a reload during the start follows it", async () => {
  const log = join(dir, "isthmus.log");
  const child = Bun.spawn([process.execPath, MAIN, "-p", "-1", "-l", log], { cwd: dir });
  try {
    // SIGHUP is the lowest bit of the signals that have a handler.
    const isHandled = () => /^SigCgt:.*[13579bdf]$/m.test(readFileSync(`/proc/${child.pid}/status`, "utf8"));
    await until("it handles SIGHUP", isHandled, 15_000);
    child.kill("SIGHUP");
    await eventually(() => expect(readFileSync(log, "utf8")).toMatch(/Reload(ed| failed)/), 15_000);
    expect(readFileSync(log, "utf8")).toMatch(/Server is ready[\s\S]*Reloaded configuration/);
  } finally {
    child.kill("SIGKILL");
    await child.exited;
  }
});
