// Whatever names a client can subscribe or publish to pass tunnels as they pass plain gateways, and leave the
// connection able to fail over. The texts have a character for each byte.

import { expect, setDefaultTimeout, test } from "bun:test";
import { guardProcesses } from "../../lab/process.ts";
import { connectRaw } from "../../lab/raw/raw-client.ts";
import type { RawLink } from "../../lab/raw/raw-link.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { remoteServer } from "../../lab/traffic/watched.ts";
import { until } from "../../lab/wait.ts";
import { connectionIds, whyNoTunnels } from "./checks.ts";
import { WAIT_MILLIS } from "./same/deployment.ts";
import { INVALID_SUBJECTS, WORDS } from "./same/odd-traffic.ts";

setDefaultTimeout(4 * WAIT_MILLIS);
guardProcesses();

/** The clients are at east-1 and west-1, and the connection from east ends at west-2 or west-3. */
const LAYOUT = { servers: (region: string) => (region === "west" ? 3 : 1), hidesFirst: true, isSecure: true };

/** All but the four that separate words. A tunnel drops a line with a carriage return; see decision 49. */
const BYTES = Array.from({ length: 256 }, (_, byte) => String.fromCharCode(byte)).filter(
  (byte) => !" \t\r\n".includes(byte),
);

/** Three of the longest ones fit into a client's control line. */
const NAMES = [
  ...BYTES.flatMap((byte) => [byte, `a${byte}b`]),
  ...WORDS,
  ...INVALID_SUBJECTS,
  ...["**", "*>", "a.>>", "a.*b.*", "x".repeat(1_300), `${"a.".repeat(650)}b`, `${"*.".repeat(650)}>`],
];

/** Each name is the end of a subject, and a queue group. Its number keeps the cases apart. */
const SUBSCRIPTIONS = NAMES.map(
  (name, i) => `SUB plain.${i}.${name} p${i}\r\nSUB queue.${i}.${name} ${name} q${i}\r\n`,
).join("");

/** Each name is also a reply subject, with and without headers. */
const PUBLICATIONS = NAMES.flatMap((name, i) =>
  ["plain", "queue"].flatMap((kind) => [
    `PUB ${kind}.${i}.${name} ${name} 2\r\nhi\r\n`,
    `HPUB ${kind}.${i}.${name} 12 14\r\nNATS/1.0\r\n\r\nhi\r\n`,
  ]),
).join("");

async function connect(cluster: SuperCluster, region: string): Promise<RawLink> {
  const { link } = await connectRaw(cluster.servers(region)[0]!.ports.client, {
    user: "APP-user",
    pass: "APP-pass",
  });
  return link;
}

/** Returns the lines of the messages that a client in west gets from a client in east, sorted. */
async function exchange(east: RawLink, west: RawLink, round: string): Promise<string[]> {
  const before = west.frames.length;
  const messages = () => west.frames.slice(before).filter(({ verb }) => verb.endsWith("MSG"));
  const passes = (subject: string) => () => {
    east.send(`PUB ${subject} 0\r\n\r\n`);
    return messages().some(({ args }) => args[0] === subject);
  };
  // Interest and messages keep their order, so these two subjects show that all before them have arrived.
  west.send(`SUB ${round}.* ${round}\r\n`);
  await until("east knows the subscriptions", passes(`${round}.begin`), WAIT_MILLIS);
  east.send(Buffer.from(PUBLICATIONS, "latin1"));
  await until("the messages have arrived", passes(`${round}.end`), WAIT_MILLIS);
  // Those two are published repeatedly, so copies from an earlier round may still arrive.
  const lines = messages().flatMap(({ args, line }) => (/\.(begin|end)$/.test(args[0]!) ? [] : line));
  // The prefix of a reply names the server that has sent it.
  return lines.map((line) => line.replace(/ _GR_\.\w+\.\w+\./, " ")).sort();
}

async function outcome(tunnels: 0 | "beside") {
  await using cluster = await SuperCluster.up({ ...LAYOUT, tunnels });
  const [east, west] = [await connect(cluster, "east"), await connect(cluster, "west")];
  west.send(Buffer.from(SUBSCRIPTIONS, "latin1"));
  const first = await exchange(east, west, "first");
  const ids = await connectionIds(cluster.servers("east"));
  await (await remoteServer(cluster)).kill();
  const second = await exchange(east, west, "second");
  return { first, second, isSameConnection: `${await connectionIds(cluster.servers("east"))}` === `${ids}` };
}

describeUnless(whyNoTunnels() ?? whyNoLinux(), "odd subjects, queue groups and replies", () => {
  test("pass as through plain gateways, before and after a failover", async () => {
    const { first: expected } = await outcome(0);
    expect(expected.length).toBeGreaterThan(3 * NAMES.length);
    expect(await outcome("beside")).toEqual({ first: expected, second: expected, isSameConnection: true });
  });
});
