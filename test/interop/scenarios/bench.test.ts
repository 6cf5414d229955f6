// The bench with real systems: a command ends with figures, and with exit code 1 if a message is missing.

import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { type Candidate, measure } from "../../../bench/lib/measure.ts";
import type { WholeReport } from "../../../bench/lib/report.ts";
import { whyNoCertificates } from "../../lab/certificates.ts";
import { freePort } from "../../lab/ports.ts";
import { REPO_ROOT, whyMissing } from "../../lab/tools/nats-server.ts";

const missing = whyMissing("2.15");
if (missing !== undefined) console.log(`skipped, the bench beside nats-server: ${missing}`);
const noTls = missing ?? whyNoCertificates();
if (noTls !== undefined) console.log(`skipped, the bench with TLS: ${noTls}`);

interface Ended {
  readonly report: WholeReport;
  readonly code: number;
}

/** Runs a command of the bench in a process of its own. */
async function bench(...args: string[]): Promise<Ended> {
  const child = Bun.spawn([process.execPath, "bench/main.ts", "--quick", "--json", ...args], {
    cwd: REPO_ROOT,
    stdout: "pipe",
    stderr: "ignore",
  });
  const report = JSON.parse(await new Response(child.stdout).text()) as WholeReport;
  return { report, code: await child.exited };
}

/** For each row, its name and whether it has a ratio. */
const rows = ({ report }: Ended): [string, boolean][] =>
  report.suites.flatMap(({ ratios }) =>
    ratios.map(({ name, ratio }) => [name, (ratio ?? 0) > 0] as [string, boolean]),
  );

const failures = ({ report }: Ended) => report.suites.flatMap((suite) => suite.failures ?? []);

test.skipIf(missing !== undefined)(
  "a case has a ratio, and writes an HTML page and plots",
  async () => {
    const ended = await bench("forward", "--only", "client→gateway 16 B");
    expect(failures(ended)).toEqual([]);
    expect(rows(ended)).toEqual([["client→gateway 16 B", true]]);
    expect(ended.code).toBe(0);
    for (const name of ["forward.html", "forward.json", "targets.svg"]) {
      expect(existsSync(join(REPO_ROOT, "bench/out", name))).toBe(true);
    }
  },
  60_000,
);

test.skipIf(missing !== undefined)(
  "requests are answered across two regions of each system",
  async () => {
    const ended = await bench("request", "--only", "64 requests in flight");
    expect(failures(ended)).toEqual([]);
    expect(rows(ended).every(([, has]) => has)).toBe(true);
    expect(rows(ended).length).toBeGreaterThan(1);
  },
  60_000,
);

test.skipIf(missing !== undefined)(
  "a suite without a matching case fails, and the others run",
  async () => {
    const ended = await bench("leaf", "micro", "--only", "write RS+");
    expect(failures(ended)).toEqual([expect.stringMatching(/^no case has "write RS\+".*\n {2}leaf→gateway/)]);
    expect(rows(ended).map(([name]) => name)).toEqual(["write RS+"]);
    expect(ended.code).toBe(1);
  },
  60_000,
);

const METHOD = { rounds: 1, roundMillis: 60, warmUpMillis: 30, leadMillis: 0, pinned: null };

/** A relay in this process that passes each chunk to `pass`, with the number of bytes before it. */
function relay(pass: (chunk: Uint8Array, before: number) => Uint8Array): Candidate {
  return {
    name: "a faulty relay",
    spec: { direction: "raw-to-raw", size: 16, subjects: 1, connections: 1 },
    async start(loadPort) {
      const port = freePort();
      let came = 0;
      const to = await Bun.connect({ hostname: "127.0.0.1", port: loadPort, socket: { data() {} } });
      Bun.listen({
        hostname: "127.0.0.1",
        port,
        socket: {
          data(_, chunk) {
            const passed = pass(chunk, came);
            came += chunk.length;
            to.write(passed);
          },
        },
      });
      return { children: [], ports: { client: port, gateway: port, leaf: port } };
    },
  };
}

test("a changed byte is detected before the measurement", async () => {
  const changed = relay((chunk, before) => {
    const copy = chunk.slice();
    if (before === 0) copy[copy.length - 4]! ^= 1;
    return copy;
  });
  await expect(measure([changed], METHOD)).rejects.toThrow(
    /a faulty relay: \d+ messages sent, \d+ arrived; number/,
  );
}, 30_000);

test("a missing message makes the measurement fail", async () => {
  const frame = "RMSG $G bench.orders.10000 16\r\n0123456789abcdef\r\n".length;
  const short = relay((chunk, before) => (before === 0 ? chunk.slice(frame) : chunk));
  await expect(measure([short], METHOD)).rejects.toThrow(/1\d\d\d messages sent, \d+ arrived/);
}, 30_000);
