// The client protocol byte by byte. Isthmus and a real server get the same script and must send the
// same responses.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { guardProcesses } from "../../lab/process.ts";
import { dialRaw } from "../../lab/raw/raw-client.ts";
import { startRegions } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const QUIET = { verbose: false, pedantic: false, headers: true, no_responders: true, protocol: 0 };

/** A name, the CONNECT options or null for no CONNECT, and the lines after CONNECT, with one character
 *  for each byte. */
const SCRIPTS: readonly (readonly [string, Record<string, unknown> | null, string])[] = [
  ["SUB without CONNECT", null, "SUB a 1\r\nPUB a 1\r\n1\r\n"],
  ["PUB without CONNECT", null, "PUB a 1\r\n1\r\nSUB a 1\r\nPUB a 1\r\n2\r\n"],
  ["SUB before CONNECT", null, 'SUB a 1\r\nCONNECT {"verbose":false}\r\nPUB a 1\r\n1\r\n'],
  ["a message to oneself", QUIET, "SUB a.b 1\r\nPUB a.b 5\r\nhello\r\n"],
  ["a message with a reply", QUIET, "SUB a.b 1\r\nPUB a.b back.here 5\r\nhello\r\n"],
  ["an empty message", QUIET, "SUB a.b 1\r\nPUB a.b 0\r\n\r\n"],
  ["headers", QUIET, "SUB a.b s7\r\nHPUB a.b 20 22\r\nNATS/1.0\r\nX-A: 1\r\n\r\nhi\r\n"],
  [
    "headers to a client that has none",
    { ...QUIET, headers: false, no_responders: false },
    "SUB a.b 1\r\nPUB a.b 2\r\nhi\r\n",
  ],
  ["wildcards", QUIET, "SUB a.* 1\r\nSUB b.> 2\r\nSUB a.b.* 3\r\nPUB a.b.c 1\r\nx\r\nPUB b.x.y 1\r\ny\r\n"],
  ["an end by count", QUIET, "SUB a 1\r\nUNSUB 1 2\r\nPUB a 1\r\n1\r\nPUB a 1\r\n2\r\nPUB a 1\r\n3\r\n"],
  ["an end by hand", QUIET, "SUB a 1\r\nPUB a 1\r\n1\r\nUNSUB 1\r\nPUB a 1\r\n2\r\n"],
  ...["x", "-1", "0", "01", "999999999", "1000000000", "99999999999999999999"].map(
    (max) =>
      [`UNSUB 1 ${max}`, QUIET, `SUB a 1\r\nUNSUB 1 ${max}\r\n${"PUB a 1\r\nx\r\n".repeat(2)}`] as const,
  ),
  ["a second CONNECT", QUIET, "SUB a 1\r\nCONNECT {}\r\nPUB a 1\r\n1\r\nSUB a 1\r\nPUB a 1\r\n2\r\n"],
  ["CONNECT with null", { ...QUIET, name: null, user: null }, "SUB a 1\r\nPUB a 1\r\n1\r\n"],
  ...[
    { user: 5 },
    { name: {} },
    { verbose: "no" },
    { protocol: 0.5 },
    { new_account: "A" },
    { import: 1 },
  ].map((wrong) => [`CONNECT with ${JSON.stringify(wrong)}`, { ...QUIET, ...wrong }, ""] as const),
  ["no echo", { ...QUIET, echo: false }, "SUB a 1\r\nPUB a 1\r\n1\r\n"],
  ["verbose", { ...QUIET, verbose: true }, "SUB a 1\r\nPUB a 1\r\n1\r\nUNSUB 1\r\n"],
  ["pedantic, a subject that is none", { ...QUIET, pedantic: true }, "PUB a.* 1\r\n1\r\nPUB a..b 1\r\n1\r\n"],
  ["nobody answers", QUIET, "SUB in 1\r\nPUB nobody.home in 1\r\nq\r\n"],
  ["nobody answers, in bytes that are not UTF-8", QUIET, "SUB in\xff \xfe\r\nPUB \xfd in\xff 1\r\nq\r\n"],
  ["a refused subject that is not UTF-8", QUIET, "PUB _GR_.\xff\xc3\xa9 1\r\nx\r\n"],
  ["a subscription that is none", QUIET, "SUB a..b 1\r\nSUB a.b. 2\r\nSUB a.>.b 3\r\n"],
  ["lower case and many blanks", QUIET, "sub  a   1\r\npub\ta  1\r\nx\r\n"],
  ["an unknown word", QUIET, "HELLO\r\n"],
  ["a payload over the limit", QUIET, "PUB a 1048577\r\n"],
  ["a control line over the limit", QUIET, `PUB ${"a".repeat(5_000)} 1\r\n1\r\n`],
  ["no responders without headers", { ...QUIET, headers: false }, "SUB a 1\r\n"],
  ["a protocol that is none", { ...QUIET, protocol: 7 }, "SUB a 1\r\n"],
  ["a payload without its end", QUIET, "SUB a 1\r\nPUB a 1\r\nxxx\r\n"],
  ["JetStream's queue group", { ...QUIET, verbose: true }, "SUB a _sys_ 1\r\nPUB a 1\r\nx\r\n"],
  ["JetStream's queue group in an invalid SUB", QUIET, "SUB a 1\r\nSUB a _sys_ 1\r\nSUB a..b _sys_ 2\r\n"],
  ...["_SYS_", "_sys_.a", "_sys"].map(
    (group) => [`the queue group ${group}`, QUIET, `SUB a ${group} 1\r\nPUB a 1\r\nx\r\n`] as const,
  ),
  ...["_GR_.a", "$GR.a", "_R_.", "_R_.a", "$JS.", "$JS.a", "$NRG.", "$NRG.a", "$LDS.a"].map(
    (name) =>
      [
        `the name ${name}`,
        QUIET,
        `SUB ${name} 1\r\nSUB a 2\r\nPUB ${name} 0\r\n\r\nPUB a ${name} 0\r\n\r\n`,
      ] as const,
  ),
  ["what is for gateways only", QUIET, "PUB _GR_.abcdef.abcdef.x 1\r\nx\r\n"],
];

describeWith("Isthmus and nats-server 2.15, given the same input", ["isthmus", "2.15"], () => {
  let world: World;
  beforeAll(async () => {
    world = await startRegions(
      { name: "ISTHMUS", kind: "isthmus", gateways: [] },
      { name: "REAL", kind: "2.15", gateways: [] },
      { name: "LOCKED_ISTHMUS", kind: "isthmus", gateways: [], accounts: ["A"] },
      { name: "LOCKED_REAL", kind: "2.15", gateways: [], accounts: ["A"] },
    );
  });
  afterAll(() => world?.close());

  test.each(SCRIPTS)("%s", async (_, options, script) => {
    const [isthmus, real] = await Promise.all(
      ["ISTHMUS", "REAL"].map((name) => answerOf(world.member(name).ports.client, options, script)),
    );
    expect(isthmus).toBe(real!);
  });

  test.each(["PING", "PONG", "+OK", "-ERR 'x'", "INFO {}", "HELLO", "UNSUB 1"])(
    "%s before a required login",
    async (line) => {
      const [isthmus, real] = await Promise.all(
        ["LOCKED_ISTHMUS", "LOCKED_REAL"].map((name) =>
          answerOf(world.member(name).ports.client, null, `${line}\r\n`),
        ),
      );
      expect(isthmus).toBe(real!);
    },
  );
});

/** Everything sent in response to the script after INFO, and whether the connection was closed. */
async function answerOf(
  port: number,
  options: Record<string, unknown> | null,
  script: string,
): Promise<string> {
  const { link } = await dialRaw(port);
  link.answersPings = false;
  const greeting = link.text.length;
  const first = options === null ? "" : `CONNECT ${JSON.stringify(options)}\r\n`;
  link.send(Buffer.from(`${first}${script}PING\r\n`, "latin1"));
  const answer = () => link.text.slice(greeting).replace(/^PING\r\n/gm, "");
  await until("it has answered", () => link.closed || /PONG\r\n$/.test(answer()));
  const closed = link.closed;
  link.close();
  return `${answer()}${closed ? "(closed)" : ""}`;
}
