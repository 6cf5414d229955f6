// The packages on Debian machines with a real systemd: `bun run test systemd`. The tests of a group build on
// each other.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { $ } from "bun";
import { PRODUCT_VERSION } from "../../src/lib/version.ts";
import { commandsFor, whyNoPages } from "../lab/page.ts";
import { describeUnless, testUnless, whyNo } from "../lab/skip.ts";
import { type Machine, Machines, whyNoMachines } from "../lab/systemd/machines.ts";
import { REPO_ROOT } from "../lab/tools/nats-server.ts";
import { eventually, rejectionOf } from "../lab/wait.ts";

setDefaultTimeout(180_000);

/** The first run also downloads Debian. */
const SETUP_MILLIS = 600_000;
const WAIT_MILLIS = 60_000;
const CPU = process.arch === "x64" ? "amd64" : process.arch;
const DEB = `isthmus_${PRODUCT_VERSION}_${CPU}.deb`;
const NEWER_DEB = `newer/isthmus_99_${CPU}.deb`;
const FILE = "/etc/isthmus/appliance.yaml";

const why = whyNoMachines() ?? whyNoPages();

let machines: Machines;
beforeAll(async () => {
  if (why !== undefined) return;
  machines = new Machines();
  await machines.run(process.execPath, join(REPO_ROOT, "packaging/build.ts"), "--to", ".", `linux-${CPU}`);
  // The next version, in which the packaged configuration has changed too.
  const script = `dpkg-deb -R ${DEB} newer && sed -i 's/^Version: .*/Version: 99/' newer/DEBIAN/control &&
    echo '# newer' >>newer${FILE} && dpkg-deb -b -Znone newer newer.deb && mv newer.deb ${NEWER_DEB}`;
  await machines.run("sh", "-c", script);
}, SETUP_MILLIS);
afterAll(() => machines?.close(), WAIT_MILLIS);

async function property(machine: Machine, name: string): Promise<string> {
  return (await machine.run(`systemctl show isthmus --value --property ${name}`)).trim();
}

function shows(machine: Machine, name: string, wanted: RegExp): Promise<unknown> {
  return prints(machine, `systemctl show isthmus --value --property ${name}`, wanted);
}

/** Repeats a command until it succeeds with this output. */
function prints(machine: Machine, command: string, wanted: RegExp): Promise<void> {
  return eventually(
    async () => expect((await machine.run(command)).trim(), command).toMatch(wanted),
    WAIT_MILLIS,
  );
}

async function startNatsServer(machine: Machine, name: string, configuration: string): Promise<void> {
  await Bun.write(join(machine.root, `srv/${name}.conf`), configuration);
  await machine.run(`systemd-run --unit ${name} nats-server -c /srv/${name}.conf`);
  await prints(machine, `journalctl -u ${name}`, /Server is ready/);
}

describeUnless(why, "one machine:", () => {
  let machine: Machine;
  const run = (command: string) => machine.run(command);
  const journal = (priority: string) => `journalctl -u isthmus -o cat -p ${priority}..${priority}`;
  const restore = () => run(`cp /srv/shipped.yaml ${FILE}`);
  const crosses = () => prints(machine, "nats -s 127.0.0.1:4222 request check ''", /hello from west/);

  beforeAll(async () => {
    machine = await machines.boot("one");
    await $`cp ${DEB} ${NEWER_DEB} ${machine.root}/srv/`.cwd(machines.dir);
  }, SETUP_MILLIS);

  test("the .deb starts nothing; its service starts as shipped, although the cluster is down", async () => {
    await run(`apt-get install --yes ./${DEB} && cp ${FILE} /srv/shipped.yaml`);
    expect(await property(machine, "ActiveState")).toBe("inactive");
    expect(await run("dpkg --verify isthmus; stat -c '%a %U %G' /etc/isthmus")).toBe("750 root isthmus\n");
    await run("systemctl enable --now isthmus && isthmus healthcheck");
    await shows(machine, "StatusText", /^not ready: /);
    await eventually(async () => expect(await rejectionOf(run("isthmus status"))).toMatch(/exit 1.*east/s));
    await prints(machine, journal("warning"), /\[WRN\] Problem/);
  });

  test("a message crosses between two nats-servers, and status finds the server", async () => {
    await startNatsServer(machine, "east", "leafnodes { listen: 127.0.0.1:7422 }");
    const gateways = '[{ name: east, url: "nats://127.0.0.1:7221" }]';
    await startNatsServer(
      machine,
      "west",
      `port: 4223, gateway { name: west, port: 7223, gateways: ${gateways} }`,
    );
    await run("systemd-run nats -s 127.0.0.1:4223 reply check 'hello from west'");
    await crosses();
    await shows(machine, "StatusText", /^ready$/);
    await prints(machine, "isthmus status", /west/);
    // Nothing that the server needs is locked by the unit.
    expect(await run("journalctl -u isthmus")).not.toMatch(/fast path is off|sent uncompressed/);
  });

  test("a reload reports its result, also with a file that names no admin socket", async () => {
    const pid = await property(machine, "MainPID");
    await run(`sed -i 's/^admin:.*/max_connections: 77/' ${FILE} && systemctl reload isthmus`);
    await prints(machine, journal("info"), /changed max_connections/);
    expect(await rejectionOf(run(`echo 'max_paylod: 1' >>${FILE} && systemctl reload isthmus`))).toMatch(
      "failed",
    );
    await prints(machine, journal("err"), /Reload failed.*max_paylod/);
    expect(await run(journal("err"))).not.toMatch(/\[(?:INF|WRN)\]/);
    expect(await property(machine, "MainPID")).toBe(pid);
    await crosses();
  });

  test("a start with a broken file fails", async () => {
    expect(await rejectionOf(run("systemctl restart isthmus"))).toMatch("failed");
    await prints(machine, `${journal("err")} | grep -v Reload`, /max_paylod/);
    await run("systemctl stop isthmus");
    await restore();
  });

  test("a start fails while the port is taken, and is repeated until it is free", async () => {
    await startNatsServer(machine, "squatter", "listen: 127.0.0.1:7221");
    expect(await rejectionOf(run("systemctl start isthmus"))).toMatch("failed");
    await prints(machine, journal("err"), /7221.*in use/);
    // More than systemd allows by default.
    await shows(machine, "NRestarts", /^(?:[7-9]|\d\d)$/);
    await run("systemctl stop squatter");
    await shows(machine, "ActiveState", /^active$/);
  });

  test("the watchdog spares a server whose reload takes longer than its time limit", async () => {
    const pid = await property(machine, "MainPID");
    const late = `(sleep 25; cat /srv/shipped.yaml >${FILE}) &`;
    await run(`rm ${FILE}; mkfifo ${FILE}; ${late} systemctl reload isthmus && rm ${FILE}`);
    await restore();
    expect(await property(machine, "MainPID")).toBe(pid);
  });

  test("the watchdog replaces a frozen server", async () => {
    const pid = await property(machine, "MainPID");
    await run(`kill -STOP ${pid}`);
    await prints(machine, "journalctl -u isthmus", /Watchdog timeout.*status=9\/KILL/s);
    await crosses();
    expect(await property(machine, "MainPID")).not.toBe(pid);
  });

  test("it listens on port 443", async () => {
    await run(`sed -i s/:7221/:443/ ${FILE} && systemctl restart isthmus`);
    expect(await run("ss -Hltnp sport = 443")).toContain("isthmus");
  });

  test("an upgrade keeps the configuration and the running server", async () => {
    const [pid, before] = [await property(machine, "MainPID"), await run(`cat ${FILE}`)];
    expect(await run("dpkg --force-confold --install isthmus_99_*.deb")).toContain(
      "still runs the old version",
    );
    // A reload starts a thread from the executable, which is deleted now.
    await run("systemctl reload isthmus");
    expect([await property(machine, "MainPID"), await run(`cat ${FILE}`)]).toEqual([pid, before]);
    await run("systemctl restart isthmus");
  });

  const leftovers = () => run("find /etc /usr /run /var/log -name '*isthmus*' -not -path '/run/host/*'");

  test("a removal stops the service, and a purge leaves no file", async () => {
    await run("apt-get remove --yes isthmus");
    expect(await run(`ss -Hltn sport = 443; grep -c :443 ${FILE}`)).toBe("1\n");
    await run("apt-get purge --yes isthmus");
    expect(await leftovers()).toBe("");
  });

  testUnless(
    whyNo("rpmbuild", Bun.which("rpmbuild")),
    "the .rpm creates the user, runs, and is removed",
    async () => {
      await $`cp *.rpm ${machine.root}/srv/`.cwd(machines.dir);
      // The database of rpm is empty on Debian.
      await run("userdel isthmus && rpm --install --nodeps *.rpm && systemctl enable --now isthmus");
      await crosses();
      await run("rpm --verify --nodeps isthmus && rpm --erase isthmus");
      expect(await run("ss -Hltn sport = 7221")).toBe("");
      expect(await leftovers()).toBe("/var/log/isthmus\n");
    },
  );
});

describeUnless(why, "a pair, deployed as the guide says:", () => {
  let first: Machine;
  let second: Machine;
  /** Installs the next version, and runs the commands of the guide. */
  const upgrade = (machine: Machine, seconds = 60) =>
    machine.run(`dpkg --force-confold --install isthmus_99_*.deb &&
      ${commandsFor("docs/how-to/install.md", "Upgrade", "", "").replace("--timeout 60", `--timeout ${seconds}`)}`);
  const version = (machine: Machine) => machine.run("dpkg-query --show isthmus | cut -f 2 | tr -d '\\n'");

  /** The standby, then the active server. */
  async function byRole(): Promise<[Machine, Machine]> {
    const roles = () => Promise.all([first, second].map((each) => property(each, "StatusText")));
    return eventually(async () => {
      const now = await roles();
      expect(now.toSorted()).toEqual(["active, ready", "standby, ready"]);
      return now[0]!.startsWith("standby") ? [first, second] : [second, first];
    }, WAIT_MILLIS);
  }

  beforeAll(async () => {
    first = await machines.boot("gw-1");
    second = await machines.boot("gw-2");
  }, SETUP_MILLIS);

  test("one host already runs the package as shipped, and the other does not", async () => {
    for (const machine of [first, second]) {
      await $`cp ${DEB} ${NEWER_DEB} ${machine.root}/srv/`.cwd(machines.dir);
      await machine.run(`dpkg --install ${DEB}`);
    }
    await first.run("systemctl start isthmus && useradd nats && mkdir /etc/nats");
    await Bun.write(
      join(first.root, "etc/nats/nats.conf"),
      "server_name: nats\naccounts { APP { users: [{ user: app, password: app }] } }\n",
    );
    const certificates = `${first.root}/usr/share/isthmus/certificates.sh`;
    await machines.run(certificates, "--region", "east", "certificates", "gw-1", "gw-2");
    await machines.run("scp", "-r", "root@gw-1:/etc/nats", "east");
    const words = "import --sidecar east/nats.conf -o east --region east --servers gw-1 east=gw-1,gw-2";
    await machines.run("./isthmus", ...words.split(" "));
    const unit = "[Service]\nUser=nats\nExecStart=/usr/local/bin/nats-server -c /etc/nats/nats.conf\n";
    await Bun.write(join(first.root, "etc/systemd/system/nats-server.service"), unit);
    await first.run("systemctl daemon-reload");
    for (const [title, hosts] of [
      ["3. Add the leaf node listener", "gw-1"],
      ["4. Start the first sidecar", "gw-1"],
      ["Add the standbys", "gw-2"],
    ] as const)
      await machines.run("sh", "-ec", commandsFor("docs/tutorials/sidecar.md", title, "east", hosts));
    await byRole();
  });

  test("a bad upgrade fails at the standby", async () => {
    const [standby] = await byRole();
    await standby.run(`sed -i s/:7422/:7423/ ${FILE}`);
    expect(await rejectionOf(upgrade(standby, 5))).toMatch(/exit 1.* is valid /s);
    await shows(standby, "StatusText", /not ready/);
    await standby.run(`sed -i s/:7423/:7422/ ${FILE} && systemctl restart isthmus`);
  });

  test("a good upgrade restarts both, and the standby takes over", async () => {
    const [standby, active] = await byRole();
    for (const machine of [standby, active]) await upgrade(machine);
    expect([await version(standby), await version(active)]).toEqual(["99", "99"]);
    expect(await byRole()).toEqual([active, standby]);
    await prints(standby, "journalctl -u isthmus", /is active, no longer .*: it is shutting down/);
  });
});
