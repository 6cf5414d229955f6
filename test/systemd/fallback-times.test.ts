// How long a server stays cut off when its tunnel fails, with nats-server's default timers, JetStream, and
// 130 clients on each server of east: `bun run test systemd`. Each test begins with all tunnels running.

import { afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { describeUnless } from "../lab/skip.ts";
import { at, prints, useFleet, whyNoFleet } from "../lab/systemd/fleet.ts";
import { Mesh, property, put, startNatsHost } from "../lab/systemd/nats-hosts.ts";

setDefaultTimeout(600_000);
useFleet();

const SHAPES = {
  "east-1": "hardened",
  "east-2": "debian",
  "east-3": "upstream",
  "west-1": "debian",
} as const;
const HOSTS = Object.keys(SHAPES);
const EAST = HOSTS.slice(0, 3);
const [FIRST, SECOND, LAST] = EAST as [string, string, string];

const CLIENTS = 130;
const CONF = "/etc/nats-server.conf";
const TUNNEL = "isthmus-tunnel@nats-server";
const WATCH = "isthmus-tunnel-watch@nats-server";
const PREDECESSORS = "/run/isthmus-tunnel/nats-server/predecessors";
const NATS = "nats -s app:app@127.0.0.1:4222";
const BREAK = `mv /usr/bin/isthmus /srv/isthmus; systemctl kill --signal=KILL ${TUNNEL}`;
const REPAIR = "[ ! -e /srv/isthmus ] || mv /srv/isthmus /usr/bin/isthmus";
/** Stops the server without lame duck mode, which would take two minutes. */
const STOP = "systemctl kill --signal=INT nats-server; systemctl stop nats-server";

/** Like most real clients, these stay connected until the server closes their connections. */
const CLIENTS_SCRIPT = `for _ in {1..${CLIENTS}}; do
  exec {socket}<>/dev/tcp/127.0.0.1/4222
  printf 'CONNECT {"user":"app","pass":"app"}\\r\\nSUB client.%s 1\\r\\n' $socket >&$socket
done
sleep infinity`;

const now = (): number => Date.now() / 1_000;
const pidOf = (host: string, unit = "nats-server") => property(host, unit, "MainPID");
const untilHolder = (host: string, program: string) =>
  prints(host, "ss -Htlnp 'sport = 7222'", new RegExp(`"${program}"`));

/** Waits until the unit logs these words after the time `since`, and returns their time in seconds. */
async function timeOf(host: string, words: RegExp, since: number, unit = "nats-server"): Promise<number> {
  const log = await prints(host, `journalctl --unit ${unit} --output short-unix --since @${since}`, words);
  return Number.parseFloat(log.split("\n").find((line) => words.test(line))!);
}

/** Returns how many seconds after `since` the server began to stop, listened again, and reached west. */
async function fallbackOf(host: string, since: number) {
  const stopped = await timeOf(host, /Initiating Shutdown/, since);
  const listening = await timeOf(host, /Listening for gateways/, stopped);
  const back = await timeOf(host, /Outbound gateway connection to "west".*registered/, listening);
  await untilHolder(host, "nats-server");
  console.log(`${host} had its gateways back after ${(back - since).toFixed(1)} s`);
  return { stopped: stopped - since, listening: listening - since, back: back - since };
}

describeUnless(whyNoFleet, "with default timers,", () => {
  const mesh = new Mesh();

  /** Connects the clients, runs the command on these hosts at once, and returns the time of that. */
  async function fail(hosts: readonly string[], command: string): Promise<number> {
    for (const host of hosts) {
      await at(host, "systemd-run --collect --unit clients bash /srv/clients");
      await prints(host, "curl --silent 127.0.0.1:8222/varz", /"connections": 1[3-9]\d/);
    }
    const since = now();
    await Promise.all(hosts.map((host) => at(host, command)));
    return since;
  }

  async function expectTraffic(): Promise<void> {
    await mesh.flows();
    await prints("west-1", `${NATS} request --raw orders.new x`, /"seq": ?[1-9]/);
  }

  async function restore(): Promise<void> {
    for (const host of EAST) {
      await at(host, `systemctl stop clients; rm -rf /etc/systemd/system/${TUNNEL}.service.d; ${REPAIR}`);
      const restart = `${STOP}; systemctl daemon-reload; systemctl start nats-server`;
      await at(host, `systemctl is-active ${TUNNEL} || { ${restart}; }`);
    }
    for (const host of EAST) await untilHolder(host, "isthmus");
    await prints(LAST, `cat ${PREDECESSORS}`, /east-\d.*east-\d/s);
    await expectTraffic();
  }

  beforeAll(async () => {
    for (const [host, shape] of Object.entries(SHAPES)) {
      await startNatsHost(host, shape, HOSTS, { hasJetStream: true, hasDefaultTimers: true });
      await put(host, "/srv/clients", CLIENTS_SCRIPT);
      await put(host, "/etc/nats/tunnel.yaml", 'gateway: { gateways: [{ name: "*", deny: [secret] }] }');
      const enable = "isthmus tunnel enable --unit nats-server -c /etc/nats/tunnel.yaml";
      await at(host, `${STOP}; dpkg --install isthmus_*.deb && ${enable} && systemctl start nats-server`);
      await mesh.add(host);
    }
    const stream = "stream add ORDERS --subjects 'orders.*,mesh' --replicas 3 --cluster east --defaults";
    await prints(FIRST, `${NATS} ${stream}`, /was created/);
    await restore();
  }, 900_000);

  afterEach(restore, 600_000);

  test("a host waits 20 s from its tunnel's first failure, and has its gateways back within 40 s", async () => {
    // The watch runs for a minute after the tunnel's start, and that time must not count.
    await at(LAST, `systemctl restart ${WATCH}; sleep 15`);
    const { stopped, back } = await fallbackOf(LAST, await fail([LAST], BREAK));
    expect(stopped).toBeGreaterThan(17);
    expect(back).toBeLessThan(40);
    await expectTraffic();
    const pid = await pidOf(LAST);
    await at(LAST, `${REPAIR}; systemctl restart ${TUNNEL} && systemctl start nats-server && sleep 5`);
    expect([await pidOf(LAST), await pidOf(LAST, TUNNEL)]).toEqual([pid, "0"]);
    await prints(LAST, "isthmus status", /failed repeatedly.*filters are off.*isthmus.*No such file/s);
  });

  test("a tunnel that the operator stops long after its start is given up within 40 s too", async () => {
    await prints(FIRST, `systemctl is-active ${WATCH}`, /inactive/);
    // If root followed this link of the user nats, the host would wait for a closed port.
    await at(FIRST, "umask 077; echo '127.0.0.1 1' >/srv/private");
    const plant = `setpriv --reuid nats ln -sf /srv/private ${PREDECESSORS}`;
    const { back } = await fallbackOf(FIRST, await fail([FIRST], `systemctl stop ${TUNNEL} && ${plant}`));
    expect(back).toBeLessThan(40);
  });

  test.each([
    ["hangs at each start", "ExecStartPre=/bin/sleep 1h"],
    [
      "runs only once between failed starts",
      `ExecStartPre=/bin/sh -c 'cd $RUNTIME_DIRECTORY; echo >>starts; [ $(wc -l <starts) = 13 ]'\nRuntimeMaxSec=3`,
    ],
    ["runs for a few seconds between failures", "RuntimeMaxSec=4"],
  ])("a tunnel that %s is given up within 40 s too", async (_, line) => {
    await put(SECOND, `/etc/systemd/system/${TUNNEL}.service.d/test.conf`, `[Service]\n${line}\n`);
    const since = await fail([SECOND], `systemctl kill --signal=KILL ${TUNNEL}; systemctl daemon-reload`);
    expect((await fallbackOf(SECOND, since)).back).toBeLessThan(40);
  });

  async function expectTurns(since: number): Promise<void> {
    const moments = [];
    for (const host of EAST) {
      const { stopped, listening, back } = await fallbackOf(host, since);
      expect(back).toBeLessThan(75);
      moments.push(stopped, listening);
    }
    expect(moments).toEqual(moments.toSorted((one, other) => one - other));
    await expectTraffic();
  }

  test("three hosts that fail together take turns, and have their gateways back within 75 s", async () => {
    await expectTurns(await fail(EAST, BREAK));
  });

  test("hosts also take turns after they have long waited for a corrected nats.conf", async () => {
    await fail(EAST, `cp ${CONF} good; echo 'typo: {' >>${CONF}; ${BREAK}; sleep 55`);
    const since = now();
    for (const host of EAST.toReversed()) await at(host, `cat good >${CONF}; sleep 6`);
    await expectTurns(since);
  });

  test("a repair cancels a restart that waits for its turn, and nobody waits long for a host that is down", async () => {
    const pid = await pidOf(LAST);
    await at(FIRST, STOP);
    const since = await fail([SECOND, LAST], BREAK);
    await timeOf(LAST, /restarts when its turn comes/, since, WATCH);
    await at(LAST, REPAIR);
    await untilHolder(LAST, "isthmus");
    expect((await fallbackOf(SECOND, since)).back).toBeWithin(45, 70);
    await at(FIRST, "systemctl start nats-server");
    await prints(LAST, `systemctl is-active ${WATCH}`, /inactive/);
    expect(await pidOf(LAST)).toBe(pid);
  });
});
