// Exceptions in the background don't end the process. Failed assertions do, with an explanation in the last
// log line.

import { expect, test } from "bun:test";

const ROOT = `${import.meta.dir}/../../src`;

/** Runs a program after the handlers are installed, with a log that writes to standard output. */
async function run(program: string): Promise<{ lines: string[]; exitCode: number }> {
  const script = `
    import { handleUncaughtErrors } from "${ROOT}/appliance/process-events.ts";
    import { assert } from "${ROOT}/lib/assert.ts";
    import { Log } from "${ROOT}/lib/log.ts";
    const log = new Log({ write: (level, _at, line) => console.log(level, line) }, { now: () => Date.now() });
    handleUncaughtErrors({ log }, (code) => process.exit(code));
    ${program}
  `;
  const child = Bun.spawn([process.execPath, "-e", script], { stdout: "pipe", stderr: "inherit" });
  const lines = (await new Response(child.stdout).text()).trimEnd().split("\n");
  return { lines, exitCode: await child.exited };
}

test("a timer that throws is called again, and its error is logged once", async () => {
  const { lines, exitCode } = await run(`
    let calls = 0;
    const timer = setInterval(() => {
      if (++calls === 5) {
        clearInterval(timer);
        console.log("errors", log.errors.count);
      }
      throw new Error("no descriptor is free");
    }, 1);
  `);
  expect(exitCode).toBe(0);
  expect(lines).toHaveLength(2);
  expect(lines[0]).toStartWith("error background work: unexpected error: no descriptor is free < ");
  expect(lines[1]).toBe("errors 4");
});

test("exceptions in callbacks and rejected promises are logged, and the process continues", async () => {
  const { lines, exitCode } = await run(`
    setImmediate(() => { throw new Error("one"); });
    void Promise.reject(new Error("two"));
    setTimeout(() => console.log("alive"), 20);
  `);
  expect(exitCode).toBe(0);
  expect(lines).toHaveLength(3);
  expect(lines.at(-1)).toBe("alive");
});

test("a failed assertion ends the process, also in a socket handler", async () => {
  const ends = [
    `setTimeout(() => assert(false, "one and one are two"), 1);`,
    `
    import { socketHandlers } from "${ROOT}/connection/net/socket-handlers.ts";
    import { Link } from "${ROOT}/connection/link/link.ts";
    const session = { receive: () => assert(false, "one and one are two"), onException: (e) => { throw e; } };
    Object.assign(session, { link: {}, attached() {}, allowance: { grant() {} } });
    const open = (socket) => {
      socket.data = new Link(log.clock, socket);
      socket.data.attach(session, null);
    };
    const driver = { read: (link, chunk) => link.data(chunk), handshakeBudget: { endStep() {} } };
    const handlers = { ...socketHandlers(driver), open };
    const server = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: handlers });
    const socket = { data() {}, open: (peer) => void peer.write("x") };
    await Bun.connect({ hostname: "127.0.0.1", port: server.port, socket });
    `,
  ];
  for (const program of ends) {
    const { lines, exitCode } = await run(`${program}; setTimeout(() => console.log("still here"), 2_000);`);
    expect(exitCode).toBe(1);
    expect(lines).toHaveLength(1);
    expect(lines[0]).toContain("Exiting after an internal error: assertion failed: one and one");
  }
});
