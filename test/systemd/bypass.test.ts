// A host whose tunnel fails falls back to plain gateways, and each start follows the unit as it is then.
// Three servers with NATS's hardened unit, Debian's and the upstream one hold a replicated stream, under
// traffic from a second region: `bun run test systemd`. Each test begins and ends with all tunnels running.

import { afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { describeUnless } from "../lab/skip.ts";
import {
  answers,
  at,
  expectDenied,
  prints,
  reboot,
  serve,
  useFleet,
  whyNoFleet,
} from "../lab/systemd/fleet.ts";
import { gatewayHolders, Mesh, property, put, startNatsHost } from "../lab/systemd/nats-hosts.ts";
import { eventually, rejectionOf } from "../lab/wait.ts";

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
const [HARDENED, DEBIAN] = ["east-1", "east-2"];

const CONF = "/etc/nats-server.conf";
const YAML = "/etc/nats/tunnel.yaml";
const TUNNEL = "isthmus-tunnel@nats-server";
const STATE = "/var/lib/isthmus-tunnel/nats-server";
const RESTART = "systemctl restart nats-server";
const NATS = "nats -s app:app@127.0.0.1:4222";
const RULES = "gateway: { gateways: [{ name: west, deny: [secret] }] }";

/** nats-server accepts this, and a tunnel does not. */
const UNSUPPORTED = `sed -i 's/^  tls {/&\\n    ocsp_peer: { verify: true }/' ${CONF}`;
const REMOVE_EXECUTABLE = "mv /usr/bin/isthmus /srv/isthmus";
const KILL_TUNNEL = `systemctl kill --signal=KILL ${TUNNEL}`;

/** Undoes all that a test may have done to a host. */
const RESTORE = `systemctl stop occupant; umount ${STATE}
  [ ! -e /srv/isthmus ] || mv /srv/isthmus /usr/bin/isthmus
  cat good >${CONF}; echo '${RULES}' >${YAML}
  rm -f /etc/systemd/system/*.d/test.conf /etc/systemd/system/nats.slice; systemctl daemon-reload
  systemctl reset-failed; ${RESTART}`;

const pidOf = (host: string, unit = "nats-server") => property(host, unit, "MainPID");
const statusOf = (host: string) => at(host, "$(ls /usr/bin/isthmus /srv/isthmus 2>&-) status").catch(String);
const commandOf = async (host: string) => at(host, `tr '\\0' ' ' </proc/${await pidOf(host)}/cmdline`);

async function dropIn(host: string, unit: string, lines: string): Promise<void> {
  await put(host, `/etc/systemd/system/${unit}.service.d/test.conf`, `[Service]\n${lines}\n`);
  await at(host, "systemctl daemon-reload");
}

/** The times in seconds at which the host's nats-server has logged these words. */
async function timesOf(host: string, words: string): Promise<number[]> {
  const log = await at(host, "journalctl --unit nats-server --output short-unix");
  return log.split("\n").flatMap((line) => (line.includes(words) ? [Number.parseFloat(line)] : []));
}

describeUnless(whyNoFleet, "with JetStream and traffic,", () => {
  const mesh = new Mesh();
  /** The hosts that the current test has changed. */
  const changed = new Set<string>();
  let lastSequence = 0;

  function change(host: string, command: string): Promise<string> {
    changed.add(host);
    return at(host, command);
  }

  /** Checks who has the gateways, that messages pass between all hosts, and that the stream lost none. */
  async function expectHolder(host: string, program: "isthmus" | "nats-server"): Promise<void> {
    await prints(host, "ss -Htlnp 'sport = 7222'", new RegExp(`"${program}"`));
    await mesh.flows();
    expect(await gatewayHolders(host)).toEqual([program]);
    const acknowledgement = await prints("west-1", `${NATS} request --raw orders.new x`, /"seq": ?\d+/);
    const sequence = Number(/"seq": ?(\d+)/.exec(acknowledgement)![1]);
    expect(sequence).toBeGreaterThan(lastSequence);
    lastSequence = sequence;
  }

  /** Prints the time instead of checking it, because a busy machine can miss any limit. */
  async function timed(what: string, step: () => Promise<unknown>): Promise<void> {
    const start = performance.now();
    await step();
    console.log(`${what}: ${((performance.now() - start) / 1_000).toFixed(1)} s`);
  }

  beforeAll(async () => {
    for (const [host, shape] of Object.entries(SHAPES)) {
      await startNatsHost(host, shape, HOSTS, { hasJetStream: true });
      await mesh.add(host);
      await at(host, `dpkg --install isthmus_*.deb && cp ${CONF} good`);
      await put(host, YAML, EAST.includes(host) ? `${RULES}\n` : "{}");
    }
    const stream = "stream add ORDERS --subjects 'orders.*,mesh' --replicas 3 --cluster east --defaults";
    await prints(HARDENED, `${NATS} ${stream}`, /was created/);
    const plans = [];
    for (const host of HOSTS) plans.push(await at(host, `isthmus tunnel enable -c ${YAML}`));
    expect(plans[0]).toMatch(/not inherited +MemoryDenyWriteExecute, PrivateUsers.*Restarting/s);
    expect(plans[1]).not.toContain("not inherited");
    await expectHolder(HARDENED, "isthmus");
  }, 900_000);

  afterEach(async () => {
    const hosts = [...changed];
    changed.clear();
    for (const host of hosts) await at(host, RESTORE);
    for (const host of hosts) await expectHolder(host, "isthmus");
  }, 600_000);

  describe("a server starts with plain gateways", () => {
    // A tunnel saves its state when it stops, and that must not end up on the new file system.
    const mount = (options: string) =>
      `systemctl stop nats-server ${TUNNEL}; mount -t tmpfs -o ${options} tmpfs ${STATE}`;
    const occupy = (port: number) =>
      `systemctl stop nats-server ${TUNNEL}; systemd-run --unit occupant nats-server -p ${port}; sleep 1`;

    test.each([
      ["its nats.conf has a key that a tunnel refuses", HARDENED, UNSUPPORTED, /conf:\d+.*ocsp_peer/],
      [
        "tunnel.yaml is invalid and has no good version",
        HARDENED,
        `rm ${STATE}/*.last-good; echo 'max_backlock: 1MB' >${YAML}`,
        /max_backlock/,
      ],
      ["the executable is missing", DEBIAN, REMOVE_EXECUTABLE, /isthmus.*No such file/],
      ["the loopback port is in use", HARDENED, occupy(7219), /7219.*in use/],
      [
        "the monitoring port is in use",
        DEBIAN,
        `echo 'http: 8221' >${YAML}; isthmus reload; ${occupy(8221)}`,
        /8221.*in use/,
      ],
      [
        "the disk is full",
        HARDENED,
        `${mount("size=4k")}; cd ${STATE}; head -c 4096 /dev/zero >filler`,
        /no space/i,
      ],
    ])("if %s", async (what, host, fault, cause) => {
      await change(host, fault);
      await timed(`The start in bypass if ${what}`, () => at(host, RESTART));
      await expectHolder(host, "nats-server");
      expect(await commandOf(host)).not.toContain("isthmus");
      await eventually(async () => {
        const status = await statusOf(host);
        expect(status).toMatch(/exit 1.*started in bypass.*filters are off/s);
        expect(status).toMatch(cause);
        expect(await at(host, "journalctl --unit isthmus-tunnel-start@nats-server --priority err")).toMatch(
          cause,
        );
      });
    });

    test("if the tunnel hangs at its start, and the other hosts report that", async () => {
      await dropIn(DEBIAN, TUNNEL, "ExecStartPre=/bin/sleep 1h");
      await timed("The start in bypass if the tunnel hangs", () => change(DEBIAN, RESTART));
      await expectHolder(DEBIAN, "nats-server");
      for (const host of [HARDENED, "west-1"])
        await prints(host, "isthmus status", /bypass.*east-2|east-2.*bypass/);
    });
  });

  test("each start follows the unit's binary, file and variables, also in bypass", async () => {
    const start = "ExecStart=\nExecStart=/usr/local/bin/nats-server";
    await change(DEBIAN, `sed 's/^server_name.*/&\\nmax_payload: 77777/' ${CONF} >/etc/other.conf`);
    await dropIn(DEBIAN, "nats-server", `Environment=FILE=/etc/other.conf\n${start} -c \${FILE}`);
    await at(DEBIAN, RESTART);
    await expectHolder(DEBIAN, "isthmus");
    expect(await commandOf(DEBIAN)).toStartWith("/usr/local/bin/nats-server -c /etc/other.conf");
    await eventually(async () =>
      expect(await at(DEBIAN, "curl --silent 127.0.0.1:8222/varz")).toContain('"max_payload": 77777'),
    );

    await dropIn(DEBIAN, "nats-server", `${start} -c ${CONF} -D`);
    await at(DEBIAN, `${REMOVE_EXECUTABLE}; ${RESTART}`);
    expect(await commandOf(DEBIAN)).toBe(`/usr/local/bin/nats-server -c ${CONF} -D `);

    await dropIn(DEBIAN, "nats-server", `ExecStart=\nExecStart=/bin/sh -c 'exec nats-server -c ${CONF}'`);
    await at(DEBIAN, `mv /srv/isthmus /usr/bin/isthmus; ${RESTART}`);
    await expectHolder(DEBIAN, "nats-server");
    await eventually(async () =>
      expect(await statusOf(DEBIAN)).toMatch(/test\.conf:3: ExecStart: \/bin\/sh is not a nats-server/),
    );
  });

  test("a restart of only the tunnel keeps the settings of the running server, and is no failure", async () => {
    const pid = await pidOf(HARDENED);
    await change(HARDENED, `sed -i 's/password: secret/password: staged/' ${CONF}; ${UNSUPPORTED}`);
    for (let count = 0; count < 6; count++) await at(HARDENED, `systemctl restart ${TUNNEL}`);
    await at(HARDENED, `systemctl stop ${TUNNEL}; sleep 3; systemctl start ${TUNNEL} nats-server`);
    await at(HARDENED, KILL_TUNNEL);
    await expectHolder(HARDENED, "isthmus");
    expect(await pidOf(HARDENED)).toBe(pid);
  });

  test("the tunnel has its server's restrictions, and gets no code or secret from its environment", async () => {
    await put(DEBIAN, "/etc/systemd/system/nats.slice", "[Slice]\n");
    await put(DEBIAN, "/etc/nats/planted.js", "process.exit(9)");
    await put(DEBIAN, "/etc/nats/environment", "BUN_OPTIONS=--preload=/etc/nats/planted.js\n");
    const lines = [
      "Slice=nats.slice\nInaccessiblePaths=/srv\nMemoryMax=900M\nIPAddressDeny=198.51.100.0/24",
      "Environment=TOKEN=opensesame\nEnvironmentFile=/etc/nats/environment",
    ];
    await dropIn(DEBIAN, "nats-server", lines.join("\n"));
    await change(DEBIAN, `isthmus tunnel enable --dry-run && ${RESTART}`);
    await expectHolder(DEBIAN, "isthmus");
    for (const key of ["Slice", "InaccessiblePaths", "MemoryMax", "IPAddressDeny", "LimitNOFILE"])
      expect(await property(DEBIAN, TUNNEL, key)).toBe(await property(DEBIAN, "nats-server", key));
    expect(await at(DEBIAN, `grep -c opensesame /proc/${await pidOf(DEBIAN, TUNNEL)}/environ`)).toBe("1\n");
    const readable =
      "find /run/isthmus* /run/systemd/system -type f -perm -o=r -exec grep -l opensesame {} +";
    expect(await at(DEBIAN, `${readable} || true`)).toBe("");

    const greeting = `curl -s -m 2 --http0.9 ${DEBIAN}:7222 --write-out 'connects: %{num_connects}'`;
    await prints("west-1", greeting, /connects: 1/);
    const [west] = (await at(DEBIAN, "getent hosts west-1")).split(" ");
    await put(DEBIAN, "/etc/systemd/system/nats.slice", `[Slice]\nIPAddressDeny=${west}\n`);
    await at(DEBIAN, `systemctl daemon-reload; ${RESTART}; systemctl is-active ${TUNNEL}`);
    expect(await rejectionOf(at("west-1", greeting))).toContain("connects: 0");

    await dropIn(DEBIAN, "nats-server", "IPAddressDeny=127.192.0.0/10");
    await at(DEBIAN, RESTART);
    await expectHolder(DEBIAN, "nats-server");
    await eventually(async () => expect(await statusOf(DEBIAN)).toContain("loopback"));
  });

  describe("a mistake in tunnel.yaml", () => {
    /** Runs the command, and waits until the tunnel has logged these words. */
    async function logs(command: string, words: RegExp): Promise<void> {
      const journal = `journalctl --unit ${TUNNEL} --priority warning --since @${Date.now() / 1_000}`;
      await change(DEBIAN, command);
      await prints(DEBIAN, journal, words);
    }

    async function expectFilter(): Promise<void> {
      await answers(DEBIAN, "open");
      await expectDenied(DEBIAN, "secret");
    }

    beforeAll(async () => {
      for (const subject of ["secret", "open"]) await serve("west-1", subject);
    });

    test.each([
      ["empty", `: >${YAML}`, /tunnel\.yaml:1:1: is empty/, /file unusable.*tunnel\.yaml, line 1/s],
      ["misspelt", `sed -i s/deny/denny/ ${YAML}`, /tunnel\.yaml:1:\d+ .*denny/, /tunnel\.yaml, line 1/],
      ["missing", `rm ${YAML}`, /tunnel\.yaml: no such file/, /file unusable.*tunnel\.yaml/s],
      ["set to the server's port", `echo 'http: 4222' >>${YAML}`, /4222.*in use/, /tunnel\.yaml, line 2/],
      [
        "set to another host's address",
        `echo 'http: 203.0.113.1:8221' >>${YAML}`,
        /203\.0\.113\.1/,
        /file not reloaded/,
      ],
    ])("costs neither the tunnel nor its filter if the file is %s", async (_, fault, error, status) => {
      const pid = await pidOf(DEBIAN);
      await logs(`${fault}; ! isthmus reload`, error);
      await logs(KILL_TUNNEL, error);
      await prints(DEBIAN, "isthmus status --all", status);
      await expectFilter();
      expect(await pidOf(DEBIAN)).toBe(pid);
      await logs(RESTART, error);
      await expectFilter();
    });

    test("that leaves a valid file without a rule is applied only by a reload, which warns", async () => {
      const truncate = `printf 'gateway:\\n  gateways:\\n    - name: west\\n' >${YAML}`;
      const warning = /removes the rule "west deny secret".*tunnel\.yaml.*line 3/;
      await logs(`${truncate}; ${KILL_TUNNEL}`, warning);
      await expectFilter();
      for (const verb of ["plan", "reload"]) expect(await at(DEBIAN, `isthmus ${verb}`)).toMatch(warning);
      await answers(DEBIAN, "secret");
      await at(DEBIAN, `echo '${RULES}' >${YAML}; systemctl restart ${TUNNEL}`);
      await expectFilter();
      await logs(`${truncate}; ${RESTART}`, warning);
      await expectFilter();
    });
  });

  test("after systemctl revert, the next start leaves no tunnel behind, and status says why", async () => {
    await prints("east-3", "systemctl is-active isthmus-tunnel-watch@nats-server", /inactive/);
    await change("east-3", `systemctl revert nats-server; ${RESTART}`);
    await prints("east-3", `systemctl show --value --property=SubState ${TUNNEL}`, /dead/);
    await expectHolder("east-3", "nats-server");
    await eventually(async () =>
      expect(await statusOf("east-3")).toMatch(/systemctl revert.*filters are off/),
    );
    await at("east-3", `isthmus tunnel enable -c ${YAML}`);
  });

  test("a server that would not start again keeps running until its nats.conf is corrected", async () => {
    const pid = await pidOf(HARDENED);
    await change(HARDENED, `echo 'typo: {' >>${CONF}; ${REMOVE_EXECUTABLE}; ${KILL_TUNNEL}`);
    await prints(HARDENED, "journalctl --unit 'isthmus-tunnel-watch@*'", /would not start again/);
    expect(await pidOf(HARDENED)).toBe(pid);
    await at(HARDENED, `cat good >${CONF}`);
    await expectHolder(HARDENED, "nats-server");
  });

  test("a server that systemd would refuse to restart keeps running until its unit is corrected", async () => {
    const pid = await pidOf(DEBIAN);
    await dropIn(DEBIAN, "nats-server", "[Unit]\nRefuseManualStart=yes");
    await change(DEBIAN, `${REMOVE_EXECUTABLE}; ${KILL_TUNNEL}`);
    await prints(DEBIAN, "journalctl --unit 'isthmus-tunnel-watch@*'", /systemd refuses to restart/);
    expect(await pidOf(DEBIAN)).toBe(pid);
    await dropIn(DEBIAN, "nats-server", "");
    await expectHolder(DEBIAN, "nats-server");
  });

  test("if the tunnels of a region all crash in a loop, its servers restart one after the other", async () => {
    const since = Date.now() / 1_000;
    for (const host of EAST)
      await dropIn(host, TUNNEL, "ExecStartPost=/bin/sh -c 'sleep 1; kill -KILL $MAINPID'");
    await Promise.all(EAST.map((host) => change(host, KILL_TUNNEL)));
    for (const host of EAST) await prints(host, "ss -Htlnp 'sport = 7222'", /"nats-server"/);
    await expectHolder(HARDENED, "nats-server");
    const moments = [];
    for (const host of EAST)
      for (const words of ["Initiating Shutdown", "Listening for gateways connections"])
        moments.push(...(await timesOf(host, words)).filter((time) => time > since));
    console.log(`Restarts began and ended after ${moments.map((time) => Math.round(time - since))} s`);
    expect(moments).toHaveLength(2 * EAST.length);
    expect(moments).toEqual(moments.toSorted((one, other) => one - other));
  });

  test.each([HARDENED, DEBIAN])(
    "%s follows its files across a reboot, into bypass and back",
    async (host) => {
      await change(host, `systemctl enable nats-server; ${UNSUPPORTED}`);
      for (const program of ["nats-server", "isthmus"] as const) {
        await reboot(host);
        await mesh.add(host);
        await expectHolder(host, program);
        await at(host, `cat good >${CONF}`);
      }
      changed.clear();
    },
  );
});
