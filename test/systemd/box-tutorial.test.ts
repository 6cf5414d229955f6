// The gateway box tutorial on Debian machines with Debian's own nats-server, and the faults that its system
// must survive or name: `bun run test systemd`. The tests build on each other, and print their times.

import { expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { blocksOf, readPage, sectionOf } from "../lab/page.ts";
import type { ServerProcess } from "../lab/process.ts";
import { describeUnless } from "../lab/skip.ts";
import { at, hosts, machines, prints, run, useFleet, WAIT_MILLIS, whyNoFleet } from "../lab/systemd/fleet.ts";
import { bootWith, follow } from "../lab/systemd/reader.ts";
import { REPO_ROOT } from "../lab/tools/nats-server.ts";
import { rejectionOf, until } from "../lab/wait.ts";

setDefaultTimeout(600_000);
useFleet();

/** The rules also admit the requests that measure the interruptions, and a drain is shorter. */
const PAGE = readPage("docs/tutorials/gateway-box.md")
  .replace("server_name: gw-1\n", "$&lame_duck_duration: 30s\n")
  .replace(/^( +- )greet\n/m, '$&$1"probe.*"\n');
const [DRAIN, RESTART] = blocksOf(
  sectionOf(readPage("docs/how-to/box-checklist.md"), "Restarts and maintenance"),
).map(({ text }) => text) as [string, string];
const BOXES = ["gw-1.east", "gw-2.east"];
const NATS_SERVERS = ["nats-1.west", "nats-2.west", "edge-1"];
const PATHS = {
  edge: ["edge>nats-1", "edge>nats-2"],
  client: ["client>nats-1", "client>nats-2"],
  west: ["nats-1>edge", "nats-1>client", "nats-2>edge", "nats-2>client"],
};

/** The test's own clients, at the end of the machines' network, are not affected. */
const SERVERS = "192.0.2.0/25";

let requests: ServerProcess;

const seconds = (millis: number): string => `${(millis / 1_000).toFixed(1)} s`;

/** Waits until three seconds of requests that are sent from now on succeed in a row on this path. Returns the
 *  longest time between two successful requests since `from`. */
function gapOf(path: string, from: number): Promise<number> {
  const now = Date.now();
  const measure = async (): Promise<number | undefined> => {
    await Bun.sleep(500);
    const results = [...requests.log.matchAll(new RegExp(`^${path} (\\d+) (ok|failed)$`, "gm"))]
      .map(([, sent, result]) => ({ sent: Number(sent), isOk: result === "ok" }))
      .filter(({ sent }) => sent >= from)
      .sort((a, b) => a.sent - b.sent);
    const last = results.filter(({ sent }) => sent >= now).slice(-30);
    if (last.length < 30 || !last.every(({ isOk }) => isOk)) return undefined;
    const times = [from, ...results.filter(({ isOk }) => isOk).map(({ sent }) => sent)];
    return Math.max(...times.slice(1).map((time, index) => time - times[index]!));
  };
  return until(`requests succeed on the path ${path}`, measure, WAIT_MILLIS);
}

const allWork = () =>
  Promise.all(Object.values(PATHS).flatMap((paths) => paths.map((path) => gapOf(path, Date.now()))));

/** Causes a fault, waits until all paths work again, and returns the longest interruption. */
async function interruptionBy(title: string, fault: () => Promise<unknown>): Promise<number> {
  const from = Date.now();
  await fault();
  const worst = async (paths: string[]) =>
    Math.max(...(await Promise.all(paths.map((path) => gapOf(path, from)))));
  const gaps = await Promise.all(Object.values(PATHS).map(worst));
  console.log(
    `${title}: ${Object.keys(PATHS)
      .map((name, index) => `${name} ${seconds(gaps[index]!)}`)
      .join(", ")}`,
  );
  return Math.max(...gaps);
}

async function isHealthy(): Promise<void> {
  await allWork();
  for (const box of BOXES) await prints(box, "isthmus status", /^no problems/);
}

/** Waits until `isthmus status` fails at these boxes with a problem of this kind that names the host. */
async function expectNamed(boxes: string[], kind: string, host: string, from: number): Promise<void> {
  const problem = new RegExp(`^${kind} (?:.|\\n )*${host}(?:.|\\n )*`, "m");
  for (const box of boxes) {
    const said = await prints(box, "isthmus status >said || cat said", problem);
    console.log(`${box} after ${seconds(Date.now() - from)}: ${problem.exec(said)}`);
  }
  expect(Date.now() - from).toBeLessThan(60_000);
}

/** Moves the edge server, the client and west's connections to gw-1. */
async function useFirstBox(): Promise<void> {
  await at("gw-2.east", "systemctl stop isthmus");
  await allWork();
  await at("gw-2.east", "systemctl start isthmus");
  await isHealthy();
}

describeUnless(whyNoFleet, "the gateway box tutorial with Debian's nats-server:", () => {
  const [steps, rules, secondBox] = PAGE.split(/^## (?:6\. .*|A second box)$/m);

  test("its commands build a box with an edge server", async () => {
    await bootWith("isthmus", "gw-1.east");
    for (const host of NATS_SERVERS) await bootWith("nats-server", host);
    console.log((await at("edge-1", "nats-server --version")).trim());
    await follow(steps!);
  });

  test("a direct get times out at the edge server, and the two ways around it work", async () => {
    const nats = (words: string) => machines.run(...machines.onLan, "nats", ...words.split(" "));
    const atEdge = (words: string) => nats(`-s edge-1.example.com --js-domain hub ${words}`);
    const atBox = "-s shop:shop-secret@gw-1.east.example.com --tlsca certificates/ca.crt";
    await atEdge("kv add PRICES");
    await atEdge("kv put PRICES lamp 42");
    expect(await nats(`${atBox} kv get PRICES lamp --raw`)).toBe("42");
    expect(await rejectionOf(atEdge("kv get PRICES lamp"))).toMatch(/deadline exceeded|timeout/);
    expect(await atEdge("stream get KV_PRICES --last-for $KV.PRICES.lamp")).toMatch(/^42$/m);
  });

  test("its commands add rules and a second box", async () => {
    await follow(rules!);
    await bootWith("isthmus", "gw-2.east");
    await follow(secondBox!);
    const millis = /pingInterval: (\d+), timeout: (\d+)/.exec(PAGE)!.slice(1);
    const program = [process.execPath, join(REPO_ROOT, "test/lab/systemd/box-requests.ts"), ...millis];
    requests = await machines.start("requests", [...machines.onLan, ...program], /sending/);
    await isHealthy();
  });

  test.each([...BOXES, ...NATS_SERVERS])(
    "traffic recovers when %s is reset and cut off for 3 s",
    async (host) => {
      const route = `unreachable ${SERVERS}`;
      const fault = `ss -HKt dst ${SERVERS} && ip route add ${route} && sleep 3 && ip route delete ${route}`;
      await interruptionBy(`${host} is reset and cut off for 3 s`, async () =>
        expect(await at(host, fault)).toContain("ESTAB"),
      );
      await isHealthy();
    },
  );

  test("status names a server of west whose firewall blocks the gateway port", async () => {
    const from = Date.now();
    const rules =
      "table inet fault { chain out { type filter hook output priority 0; tcp dport 7222 drop; }; }";
    await at("nats-2.west", `nft '${rules}'`);
    await expectNamed(BOXES, "server cut off", "nats-2", from);
    await at("nats-2.west", "nft delete table inet fault");
    await isHealthy();
  });

  test("status names a server of west whose certificate has expired", async () => {
    const valid = "certificates/nats-1.west.example.com/tls.crt";
    const use = (file: string) =>
      run(
        `ssh root@nats-1.west.example.com 'cat >/etc/nats/gateway-tls/tls.crt && systemctl restart nats-server' <${file}`,
      );
    // The intermediate certificate follows the server's own.
    await run(`host=nats-1.west.example.com ca=certificates/west.ca
      openssl req -new -key certificates/$host/tls.key -subj /CN=$host -addext subjectAltName=DNS:$host |
        openssl x509 -req -copy_extensions copy -CA $ca.crt -CAkey $ca.key -days 0 >expired
      sed '1,/END CERTIFICATE/d' ${valid} >>expired && sleep 2`);
    const from = Date.now();
    await use("expired");
    await expectNamed(BOXES, "server cut off", "nats-1", from);
    await use(valid);
    await isHealthy();
  });

  test("status names an edge server with a wrong password", async () => {
    const change = (from: string, to: string) =>
      at("edge-1", `sed -i s/${from}/${to}/ /etc/nats-server.conf && systemctl restart nats-server`);
    const from = Date.now();
    await change("shop-secret", "wrong-secret");
    await expectNamed(BOXES, "edge refused", "edge-1", from);
    await change("wrong-secret", "shop-secret");
    await isHealthy();
  });

  test("the checklist's restart stops without an outage at a box that returns behind a firewall", async () => {
    const rules = `table inet fault {
      chain in { type filter hook input priority 0; tcp dport { 6222, 7222 } drop; }
      chain out { type filter hook output priority 0; tcp dport { 6222, 7222 } drop; }
    }`;
    // The box's host has no nft, so this borrows the program of another machine.
    const nft = "chroot edge-1.example.com /usr/sbin/nft";
    const firewall = (command: string) =>
      run(`nsenter --net --target $(cat gw-1.east.example.com.pid) ${nft} '${command}'`);
    await at("gw-1.east", DRAIN);
    await allWork();
    const from = Date.now();
    await firewall(rules);
    expect(await rejectionOf(at("gw-1.east", RESTART.replace("60", "10")))).toMatch(
      /route gw-2.*region west/,
    );
    expect(await rejectionOf(at("gw-2.east", DRAIN))).toContain("no other server could take over");
    await allWork();
    const results = [...requests.log.matchAll(/^\S+ (\d+) failed$/gm)];
    expect(results.filter(([, sent]) => Number(sent) >= from).map(([line]) => line)).toEqual([]);

    await firewall("delete table inet fault");
    await at("gw-1.east", RESTART);
    const millis = await interruptionBy("the second box is drained", () => at("gw-2.east", DRAIN));
    await at("gw-2.east", RESTART);
    await isHealthy();
    expect(millis).toBeLessThan(10_000);
  });

  test("all requests work within 10 s after their box loses power, and the other box names it", async () => {
    await useFirstBox();
    const from = Date.now();
    let powerOn!: () => Promise<void>;
    const millis = await interruptionBy("power loss", async () => {
      powerOn = await hosts.get("gw-1.east")!.cutPower();
    });
    await expectNamed(["gw-2.east"], "server missing", "gw-1", from).finally(powerOn);
    await isHealthy();
    expect(millis).toBeLessThan(10_000);
  });

  test.each([
    ["a reset", "ss -HKt"],
    ["kill -9", "systemctl kill --signal KILL isthmus"],
    ["a stop", "systemctl stop isthmus"],
    ["a drain", "isthmus drain && while systemctl is-active --quiet isthmus; do sleep 0.2; done"],
  ])("all requests work within 10 s after %s of their box", async (title, command) => {
    await useFirstBox();
    const millis = await interruptionBy(title, () => at("gw-1.east", command));
    await at("gw-1.east", "systemctl start isthmus");
    expect(millis).toBeLessThan(10_000);
  });
});
