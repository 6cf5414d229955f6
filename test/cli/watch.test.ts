// `isthmus traffic --watch`, on a terminal and in a pipe.

import { expect, setDefaultTimeout, test } from "bun:test";
import { ISTHMUS_COMMAND } from "../lab/member.ts";
import { eventually } from "../lab/wait.ts";
import { commandLine } from "../support/command-line.ts";
import { trafficzOf } from "../support/traffic-rows.ts";

setDefaultTimeout(90_000);

const CLEAR = "\x1b[H\x1b[J";
const WAIT_MILLIS = 60_000;

/** Runs a shell script in which "$@" is the command. Its server refuses the second request for traffic. */
function watching(script: string, output: "terminal" | "pipe") {
  let count = 0;
  const fetch = ({ url }: Request): Response => {
    if (!url.includes("traffic")) return Response.json({});
    if (++count === 2) return new Response("busy\x07", { status: 503 });
    return Response.json(trafficzOf("east-1", [{ pattern: `report.${count}`, bytes: 1 }]));
  };
  const server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
  const command = [...ISTHMUS_COMMAND, "traffic", "--watch", "--url", `${server.url}`];
  const chunks: Buffer[] = [];
  const shown = (): string => Buffer.concat(chunks).toString();
  const terminal = { data: (_: unknown, bytes: Uint8Array) => void chunks.push(Buffer.from(bytes)) };
  const child = Bun.spawn(["sh", "-c", script, "sh", ...command], {
    ...(output === "terminal" ? { terminal } : { stdout: "pipe", stderr: "pipe" }),
    detached: true,
  });
  return {
    child,
    shown,
    shows: (text: string) => eventually(() => expect(shown()).toContain(text), WAIT_MILLIS),
    async [Symbol.asyncDispose]() {
      if (child.exitCode === null) process.kill(-child.pid, "SIGKILL");
      child.terminal?.close();
      await server.stop(true);
    },
  };
}

test.concurrent("on a terminal, each report replaces the last, which stays while a refresh fails", async () => {
  await using run = watching('exec "$@"', "terminal");
  await run.shows("report.3");
  expect(run.shown().split(CLEAR).slice(1, 4)).toEqual([
    expect.stringMatching(/report\.1 .*\n[\d:]{8}; q quits$/s),
    expect.stringMatching(/report\.1 .*\n[\d:]{8}: the refresh failed: \S+ busy\\u0007$/s),
    expect.not.stringMatching(/report\.1|failed/),
  ]);
});

test.concurrent.each(["q", "\x03"])("the key %j quits, and restores the terminal", async (key) => {
  await using run = watching('stty -g; "$@"; echo "exit $?"; stty -g; echo end', "terminal");
  await run.shows("q quits");
  run.child.terminal!.write(key);
  await run.shows("\nend");
  const lines = run.shown().split("\r\n");
  expect(lines.slice(lines.indexOf("end") - 2, lines.indexOf("end"))).toEqual(["exit 0", lines[0]!]);
});

test.concurrent("in a pipe, one report follows the other until the reader has gone", async () => {
  await using run = watching(`"$@" | sed '/report.3/q'`, "pipe");
  const [out, err] = await Promise.all(
    [run.child.stdout, run.child.stderr].map((stream) => new Response(stream).text()),
  );
  expect(out).toMatch(/^Traffic of .*report\.1 [^\n]*\n\nTraffic of .*report\.3 /s);
  expect(out).not.toContain(CLEAR);
  expect(err).toMatch(/^[\d:]{8}: the refresh failed: \S+ busy\\u0007\n$/);
  await run.child.exited;
});

test("a mistake in the command line ends it", async () => {
  expect(await commandLine(["traffic", "--watch", "--all", "--limit", "3"])).toMatchObject({ exitCode: 1 });
});
