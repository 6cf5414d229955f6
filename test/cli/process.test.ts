// The output and the exit codes of a server process.

import { describe, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { freePort } from "../lab/ports.ts";

const MAIN = new URL("../../src/main.ts", import.meta.url).pathname;
const TEST_MILLIS = 60_000;

/** Runs Isthmus; `until`: what it must have printed before it is sent SIGTERM. */
async function run(
  args: string[],
  until?: string | ((err: string) => boolean),
): Promise<{ code: number; out: string; err: string }> {
  const child = Bun.spawn([process.execPath, MAIN, ...args], {
    stdout: "pipe",
    stderr: "pipe",
    stdin: "ignore",
  });
  const killer = setTimeout(() => child.kill("SIGKILL"), TEST_MILLIS / 2);
  let err = "";
  const reading = (async () => {
    const decoder = new TextDecoder();
    for await (const chunk of child.stderr) {
      err += decoder.decode(chunk, { stream: true });
      const isDue = typeof until === "string" ? err.includes(until) : until?.(err);
      if (isDue) child.kill("SIGTERM");
    }
  })();
  const out = await new Response(child.stdout).text();
  await reading;
  const code = await child.exited;
  clearTimeout(killer);
  return { code, out, err };
}

function withFile<T>(text: string, use: (file: string) => Promise<T>): Promise<T> {
  const dir = mkdtempSync(join(tmpdir(), "isthmus-process-"));
  const file = join(dir, "isthmus.yaml");
  writeFileSync(file, text);
  return use(file).finally(() => rmSync(dir, { recursive: true, force: true }));
}

describe("the process", () => {
  test(
    "prints its listen addresses, and exits with 0 when it is stopped",
    async () => {
      const yaml =
        "listen: 127.0.0.1:-1\nhttp: 127.0.0.1:-1\ngateway: { name: here, listen: '127.0.0.1:-1' }\n";
      const { code, err } = await withFile(yaml, (file) => run(["-c", file], "Server is ready"));
      for (const what of ["client connections on", "gateway connections on", "http monitor on"]) {
        expect(err).toMatch(new RegExp(`${what} 127\\.0\\.0\\.1:[1-9]\\d+`));
      }
      expect(err).toContain("Server Exiting");
      expect(code).toBe(0);
    },
    TEST_MILLIS,
  );

  test(
    "exits with 1 and all diagnostics if the configuration is invalid, and opens no port",
    async () => {
      const yaml = "listen: 127.0.0.1:-1\nmax_payloda: 5\ngateway: { name: 7 }\n";
      const { code, err } = await withFile(yaml, (file) => run(["-c", file]));
      expect(err).toContain("isthmus.yaml:2:1 max_payloda");
      expect(err).toContain("isthmus.yaml:3:");
      expect(err).not.toContain("Listening");
      expect(code).toBe(1);
    },
    TEST_MILLIS,
  );

  const LISTENERS: readonly (readonly [what: string, yaml: (at: string) => string])[] = [
    ["listening for client connections", (at) => `listen: ${at}`],
    ["listening for gateway connections", (at) => `gateway: { name: here, listen: "${at}" }`],
    ["listening for leafnode connections", (at) => `leafnodes: { listen: "${at}" }`],
    ["listening for websocket connections", (at) => `websocket: { listen: "${at}", no_tls: true }`],
    ["starting the http monitor", (at) => `http: ${at}`],
  ];
  test.each(LISTENERS)(
    "exits with 1 and names address and cause if the port is in use: %s",
    async (what, yaml) => {
      const taken = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
      const at = `127.0.0.1:${taken.port}`;
      const text = `${what.includes("client") ? "" : "listen: 127.0.0.1:-1\n"}${yaml(at)}\n`;
      const { code, err } = await withFile(text, (file) => run(["-c", file]));
      taken.stop(true);
      expect(err).toContain(`Error ${what}: cannot listen on ${at}: address already in use`);
      expect(code).toBe(1);
    },
    TEST_MILLIS,
  );

  test(
    "exits with 1 and names path and cause if the admin socket cannot be opened",
    async () => {
      const socket = "/no-such-folder/admin.sock";
      const text = `listen: 127.0.0.1:-1\nadmin: ${socket}\n`;
      const { code, err } = await withFile(text, (file) => run(["-c", file]));
      expect(err).toContain(`cannot listen on ${socket}: no such file or directory`);
      expect(code).toBe(1);
    },
    TEST_MILLIS,
  );

  test(
    "logs address and cause if it cannot reach a gateway or hub, by TCP or WebSocket",
    async () => {
      const [region, hub, web] = [freePort(), freePort(), freePort()].map((port) => `127.0.0.1:${port}`);
      const text = [
        "listen: 127.0.0.1:-1",
        `gateway: { name: here, listen: "127.0.0.1:-1", gateways: [{ name: there, url: "nats://${region}" }] }`,
        `leafnodes: { remotes: [{ url: "nats-leaf://${hub}" }, { url: "ws://${web}" }] }`,
      ].join("\n");
      const told = [region, hub, web].map((at) => `dial ${at}: connection refused\n`);
      const { err } = await withFile(text, (file) =>
        run(["-c", file], (log) => told.every((line) => log.includes(line))),
      );
      for (const line of told) expect(err).toContain(line);
    },
    TEST_MILLIS,
  );

  test(
    "logs at both ends that a URL leads back to the same server",
    async () => {
      const [region, hub] = [freePort(), freePort()].map((port) => `127.0.0.1:${port}`);
      const text = [
        "listen: 127.0.0.1:-1",
        `gateway: { name: here, listen: "${region}", gateways: [{ name: there, url: "nats://${region}" }] }`,
        `leafnodes: { listen: "${hub}", remotes: [{ url: "nats-leaf://${hub}" }] }`,
      ].join("\n");
      const told = [`${region} is this server`, `${hub} is this server`];
      // Each end has a line about its own connection.
      const toldBy = (log: string, what: string) =>
        new Set(
          log.split("\n").flatMap((line) => (line.includes(what) ? (/[gl]id:\d+/.exec(line) ?? []) : [])),
        );
      const { err } = await withFile(text, (file) =>
        run(["-c", file], (log) => told.every((what) => toldBy(log, what).size >= 2)),
      );
      for (const what of told) expect(toldBy(err, what).size).toBeGreaterThanOrEqual(2);
      expect(err).not.toContain("Authentication Failure");
    },
    TEST_MILLIS,
  );

  test(
    "prints the diagnostics of a configuration as text or JSON, with the same exit code",
    async () => {
      const wise = "listen: 127.0.0.1:4222\n";
      expect(await withFile(wise, (file) => run(["check", "-c", file]))).toMatchObject({ code: 0, out: "" });
      const unwise = "host: 0.0.0.0\n";
      const { code, out } = await withFile(unwise, (file) => run(["check", "--json", "-c", file]));
      expect(code).toBe(0);
      expect(JSON.parse(out)[0]).toMatchObject({ key: "host", severity: "warning", danger: "clear-text" });
      const wrong = "prot: 1\n";
      const told = await withFile(wrong, (file) => run(["check", "-c", file]));
      expect(told).toMatchObject({ code: 1, out: "" });
      expect(told.err).toContain("isthmus.yaml:1:1 prot: unknown key; did you mean port?");
    },
    TEST_MILLIS,
  );

  test(
    "appends to an output file without truncating it",
    async () => {
      const earlier = "what an earlier command printed\n";
      await withFile("listen: 127.0.0.1:4222\n", async (file) => {
        const log = `${file}.log`;
        const commands = ["check -c FILE", "check --json -c FILE", "import FILE"];
        for (const command of commands) {
          writeFileSync(log, earlier);
          const argv = [process.execPath, MAIN, ...command.replace("FILE", file).split(" ")];
          // With a shell, because only its `>>` opens the file in the same way as for an operator.
          const shell = ["sh", "-c", 'log="$1"; shift; "$@" >>"$log" 2>>"$log"', "sh", log, ...argv];
          await Bun.spawn(shell, { stdin: "ignore" }).exited;
          const text = readFileSync(log, "utf8");
          expect(text.startsWith(earlier), command).toBe(true);
          expect(text.length, command).toBeGreaterThan(earlier.length);
        }
      });
    },
    TEST_MILLIS,
  );

  test(
    "prints a long text completely to a slow pipe",
    async () => {
      const program = `
        import { Out } from ${JSON.stringify(join(dirname(MAIN), "cli/output.ts"))};
        const out = new Out();
        out.write("stdout", "x".repeat(1_000_000));
        await out.flushed();
        process.exit(0);`;
      const piped = ["sh", "-c", '"$0" -e "$1" | { sleep 0.3; wc -c; }', process.execPath, program];
      const child = Bun.spawn(piped, { stdin: "ignore", stdout: "pipe" });
      expect(Number(await new Response(child.stdout).text())).toBe(1_000_000);
    },
    TEST_MILLIS,
  );

  test(
    "prints version and help with exit code 0",
    async () => {
      expect(await run(["-v"])).toMatchObject({ code: 0, out: expect.stringContaining("isthmus: v") });
      expect(await run(["--help"])).toMatchObject({ code: 0, out: expect.stringContaining("--config") });
    },
    TEST_MILLIS,
  );
});
