// Host names are resolved as resolv.conf(5) and hosts(5) describe, and a silent name server delays only its
// own names. The file runs itself again in a network and mount namespace, which no query can leave.

import { afterAll, beforeEach, expect, setDefaultTimeout, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { availableParallelism } from "node:os";
import { Outage } from "../../../src/connection/dialing/outage.ts";
import { SYSTEM_SOCKETS } from "../../../src/connection/link/sockets.ts";
import { DialAttempt } from "../../../src/connection/net/dial-attempt.ts";
import type { DialFailure } from "../../../src/connection/session/close.ts";
import { testUnless } from "../../lab/skip.ts";
import { until } from "../../lab/wait.ts";
import { whyNoWan } from "../../lab/wan/wan.ts";
import { Rig } from "./fake-core.ts";

setDefaultTimeout(120_000);

/** The two files are unlinked once they are mounted, so nothing is left behind. */
const ENTER = `set -e; ip link set lo up
  for file in /etc/hosts /etc/resolv.conf; do own=$(mktemp); mount --bind "$own" $file; rm "$own"; done
  ISTHMUS_TEST_OWN_NAMES=1 exec "$@"`;

const [A, AAAA] = [1, 28];

/** Answers from `zone`, and never for a name with the label `silent`. Source: RFC 1035 §4.1. */
class NameServer {
  readonly zone = new Map<string, readonly string[]>();
  readonly asked: string[] = [];

  listen(hostname: string) {
    const data = (socket: Bun.udp.Socket<"buffer">, query: Buffer, port: number, address: string): void => {
      const response = this.#respond(query);
      if (response !== null) socket.send(response, port, address);
    };
    return Bun.udpSocket({ hostname, port: 53, socket: { data } });
  }

  #respond(query: Buffer): Buffer | null {
    const labels: string[] = [];
    let at = 12;
    for (; query[at] !== 0; at += 1 + query[at]!)
      labels.push(query.toString("latin1", at + 1, at + 1 + query[at]!));
    const [name, type] = [labels.join(".").toLowerCase(), query.readUInt16BE(at + 1)];
    if (type === A) this.asked.push(name);
    if (labels.includes("silent")) return null;
    const records = (this.zone.get(name) ?? [])
      .filter((address) => type === (address === "::1" ? AAAA : A))
      .map((address) => (type === A ? address.split(".").map(Number) : [...Array(15).fill(0), 1]))
      // The name of the question, the class IN, and a lifetime of 256 s.
      .map((bytes) => [0xc0, 12, 0, type, 0, 1, 0, 0, 1, 0, 0, bytes.length, ...bytes]);
    const noSuchName = this.zone.has(name) ? 0 : 3;
    const header = [...query.subarray(0, 2), 0x81, 0x80 | noSuchName, 0, 1, 0, records.length, 0, 0, 0, 0];
    return Buffer.from([...header, ...query.subarray(12, at + 5), ...records.flat()]);
  }
}

function configure(...lines: string[]): void {
  writeFileSync("/etc/resolv.conf", `${lines.join("\n")}\n`);
}

async function cases(): Promise<void> {
  const server = new NameServer();
  const socket = await server.listen("127.0.0.1");
  const listener = Bun.listen({ hostname: "::", port: 0, socket: { data() {} } });
  const rig = new Rig();
  const lookup = SYSTEM_SOCKETS.lookup!;
  const dial = (host: string) =>
    new Promise<DialFailure | "connected">((resolve) => {
      const attempt = new DialAttempt(rig.driver, { outage: new Outage() }, resolve);
      attempt.connect(
        { host, port: listener.port },
        null,
        60_000,
        () => attempt.succeed() && resolve("connected"),
      );
    });

  beforeEach(() => {
    configure("nameserver 127.0.0.1", "search one.test two.test.", "options timeout:30");
    writeFileSync("/etc/hosts", "");
    server.zone.clear();
    server.asked.length = 0;
  });
  afterAll(() => {
    socket.close();
    listener.stop(true);
    return rig.stop();
  });

  test("the hosts file takes precedence over the name server", async () => {
    writeFileSync("/etc/hosts", "10.0.0.1 other West.test\n::1\twest.test.\n10.0.0.2 other # west.test\n");
    server.zone.set("west.test", ["10.0.0.3"]);
    expect([await lookup("west.TEST"), server.asked]).toEqual([["10.0.0.1", "::1"], []]);
  });

  test("a lookup returns all addresses of a name, and IPv6 addresses are dialed too", async () => {
    server.zone.set("west.test", ["10.0.0.1", "127.0.0.2", "::1"]).set("six.test", ["::1"]);
    expect((await lookup("west.test")).toSorted()).toEqual(["10.0.0.1", "127.0.0.2", "::1"]);
    expect(await dial("six.test")).toBe("connected");
  });

  test.each([
    ["a", "", ["a.one.test", "a.two.test", "a"]],
    ["a.b", "", ["a.b", "a.b.one.test", "a.b.two.test"]],
    ["a.b", "options ndots:2", ["a.b.one.test", "a.b.two.test", "a.b"]],
    ["a.", "", ["a"]],
    ["a", "domain three.test", ["a.three.test", "a"]],
  ])("the name %p with the settings %p is looked up as %j", async (host, line, expected) => {
    configure("nameserver 127.0.0.1", "search one.test two.test.", line);
    expect(await dial(host)).toMatchObject({ kind: "other", why: expect.stringContaining("no such host") });
    expect(server.asked).toEqual(expected);
  });

  test("a lookup skips a search domain or name server that does not answer", async () => {
    configure(
      "nameserver 127.0.0.9",
      "nameserver 127.0.0.1",
      "search silent.test one.test",
      "options timeout:1",
    );
    server.zone.set("a.one.test", ["10.0.0.1"]);
    expect(await lookup("a")).toEqual(["10.0.0.1"]);
  });

  test("a new address or name server takes effect at once", async () => {
    for (const address of ["10.0.0.1", "10.0.0.2"]) {
      server.zone.set("west.test", [address]);
      expect(await lookup("west.test")).toEqual([address]);
    }
    configure("nameserver 127.0.0.9");
    // Nothing listens there. That refusal must not be taken for one of the host.
    expect(await dial("west.test")).toMatchObject({ kind: "other" });
  });

  test("a lookup times out if the name server does not answer", async () => {
    configure("nameserver 127.0.0.1", "options timeout:1 attempts:1");
    expect(await dial("a.silent.test.")).toMatchObject({ kind: "timeout" });
  });

  test("unanswered lookups are shared, and block neither other dials nor Bun's thread pool", async () => {
    const names = Array.from({ length: 4 * availableParallelism() }, (_, i) => `n${i}.silent.test`);
    let endedCount = 0;
    for (const name of [...names, ...names]) void dial(name).then(() => endedCount++);
    await until("the name server is asked", () => server.asked.length > 0);
    server.zone.set("west.test", ["127.0.0.1"]);
    expect(await dial("west.test")).toBe("connected");
    await readFile("/etc/hosts");
    expect([endedCount, server.asked.toSorted()]).toEqual([0, [...names, "west.test"].sort()]);
  });
}

if (process.env["ISTHMUS_TEST_OWN_NAMES"] === "1") await cases();
else
  testUnless(whyNoWan(), "names are resolved with a name server of the test's own", async () => {
    const command = [
      "unshare",
      "--net",
      "--mount",
      "sh",
      "-c",
      ENTER,
      "sh",
      process.execPath,
      "test",
      import.meta.path,
    ];
    const child = Bun.spawn(command, { stdout: "ignore", stderr: "pipe" });
    const report = await child.stderr.text();
    expect(await child.exited, report).toBe(0);
    expect(report).toMatch(/^ *[1-9]\d+ pass$/m);
  });
