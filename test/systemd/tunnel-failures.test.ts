// `isthmus tunnel enable` and `disable` when something is wrong, beside a region without Isthmus:
// `bun run test systemd`. Each test begins and ends without a tunnel.

import { afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { blocksOf, readPage, sectionOf } from "../lab/page.ts";
import { describeUnless, testUnless, whyNo } from "../lab/skip.ts";
import { at, prints, run, useFleet, whyNoFleet } from "../lab/systemd/fleet.ts";
import { gatewayHolders, Mesh, property, put, startNatsHost } from "../lab/systemd/nats-hosts.ts";
import { rejectionOf } from "../lab/wait.ts";

setDefaultTimeout(300_000);
useFleet();

const HOST = "east-1";
const CONF = "/etc/nats-server.conf";
const TUNNEL = "isthmus-tunnel@nats-server";
const [ENABLE, DISABLE] = ["isthmus tunnel enable", "isthmus tunnel disable"];
const RESTART = blocksOf(sectionOf(readPage("docs/how-to/tunnel-checklist.md"), "Restarts"))[0]!.text;
const BREAK_CONF = `echo 'gateway {{' >>${CONF}`;

const here = (command: string) => at(HOST, command);
const pidOf = (unit: string) => property(HOST, unit, "MainPID");
const leftovers = () =>
  here(
    "find /etc/systemd /run /var/lib -path '*isthmus-[to]*' -type f -not -name test.conf -not -path '/var/lib/dpkg/*' -not -path '/run/host/*'",
  );

async function dropIn(unit: string, lines: string): Promise<void> {
  await put(HOST, `/etc/systemd/system/${unit}.service.d/test.conf`, `[Service]\n${lines}\n`);
  await here("systemctl daemon-reload");
}

describeUnless(whyNoFleet, "a tunnel under systemd:", () => {
  const mesh = new Mesh();

  async function expectHolder(program: "isthmus" | "nats-server"): Promise<void> {
    await mesh.flows();
    expect(await gatewayHolders(HOST)).toEqual([program]);
  }

  beforeAll(async () => {
    for (const host of [HOST, "west-1"]) {
      await startNatsHost(host, "upstream", [HOST, "west-1"]);
      await mesh.add(host);
    }
    await here(`apt install --yes ./isthmus_*.deb && cp ${CONF} good`);
    await mesh.flows();
  }, 900_000);

  afterEach(async () => {
    const left = await leftovers();
    await here(`cat good >${CONF}; rm -f /etc/systemd/system/*.d/test.conf; systemctl daemon-reload`);
    // Keeps a failed test from failing the later ones.
    if (left !== "") await here(`${DISABLE}; systemctl start nats-server`);
    expect(left).toBe("");
    await expectHolder("nats-server");
  }, 300_000);

  test("what cannot work is refused with its place, and a dry run changes nothing", async () => {
    const pid = await pidOf("nats-server");
    expect(await here(`${ENABLE} --dry-run`)).toMatch(
      /nats-server\.conf, as nats.*0\.0\.0\.0:7222.*for +west/s,
    );
    for (const [lines, reason] of [
      ["ExecStart=\nExecStart=/bin/sh /srv/start", /test\.conf:3: ExecStart: \/bin\/sh is not a nats-server/],
      ["ExecStart=\nExecStart=/usr/sbin/nats-server -js", /test\.conf:3: ExecStart: there is no -c/],
      ["SocketBindDeny=any", /test\.conf:2: SocketBindDeny: /],
      ["IPAddressDeny=any", /loopback/],
      ["User=nobody\nGroup=nogroup", /tls\.(?:crt|key).*permission denied/i],
    ] as const) {
      await dropIn("nats-server", lines);
      expect(await rejectionOf(here(ENABLE))).toMatch(reason);
    }
    await dropIn("nats-server", "");
    expect(await rejectionOf(here(`${ENABLE} --unit nats`))).toMatch("the unit nats is not-found");
    expect(await rejectionOf(here(`${ENABLE} -c /etc/isthmus/appliance.yaml`))).toMatch(/permission denied/i);
    expect(await rejectionOf(here(`setpriv --reuid nats ${ENABLE}`))).toMatch("run it as root");
    expect(await rejectionOf(here(`echo n | script -qec '${ENABLE}' /dev/null`))).toMatch(
      /Continue\?.*nothing was/s,
    );
    await here("systemd-run --unit other nats-server -p 4333");
    expect(await rejectionOf(here(ENABLE))).toMatch(
      "nats-server and other each run a nats-server; use --unit",
    );
    await here("systemctl stop other");
    expect(await rejectionOf(here(`echo 'max_paylod: 1' >>${CONF}; ${ENABLE}`))).toMatch(
      /conf:\d+.*max_paylod/,
    );
    expect(await rejectionOf(here(`echo 'port: 4222' >${CONF}; ${ENABLE}`))).toMatch(
      /nats-server\.conf.*gateway/,
    );
    expect(await pidOf("nats-server")).toBe(pid);
  });

  test.each([
    ["does not start", "ExecStartPre=/bin/sh -c 'echo no luck >&2; exit 1'", /could not start\.\n +no luck/],
    [
      "reaches no region",
      "InaccessiblePaths=/etc/hosts",
      /gateway to west.* has not reconnected after 5 s\.\n.*west/s,
    ],
  ])("enable takes itself back if the tunnel %s", async (_, lines, reason) => {
    await dropIn(TUNNEL, lines);
    const said = await here(`${ENABLE} --timeout 5`).catch(String);
    expect(said).toMatch(reason);
    expect(said).toMatch(/exit 1.*reaches west with plain gateways.*the change was rolled back/s);
  });

  test("the watchdog replaces a frozen tunnel, and the nats-server runs on", async () => {
    await here(ENABLE);
    const [server, tunnel] = [await pidOf("nats-server"), await pidOf(TUNNEL)];
    await here(`kill -STOP ${tunnel}`);
    await prints(HOST, `journalctl -u ${TUNNEL}`, /Watchdog timeout/);
    await expectHolder("isthmus");
    expect([await pidOf("nats-server"), (await pidOf(TUNNEL)) === tunnel]).toEqual([server, false]);
    await here(DISABLE);
  });

  test("the tunnel follows its nats-server, and is added to one that is stopped", async () => {
    await here(`systemctl stop nats-server && ${ENABLE} --unit nats-server`);
    expect(await pidOf("nats-server")).toBe("0");
    await here("systemctl start nats-server");
    await expectHolder("isthmus");
    const tunnel = await pidOf(TUNNEL);
    await here("systemctl restart nats-server");
    await expectHolder("isthmus");
    expect(await pidOf(TUNNEL)).not.toBe(tunnel);
    await here("systemctl stop nats-server");
    await prints(HOST, `systemctl show ${TUNNEL} --property ActiveState`, /=inactive/);
    await here(DISABLE);
    expect(await pidOf("nats-server")).toBe("0");
    await here("systemctl start nats-server");
  });

  test("a later enable adds the tunnel's own file and keeps it, and systemctl reload reads it", async () => {
    await here(`${ENABLE} && echo 'http: 127.0.0.1:8221' >/etc/nats/tunnel.yaml`);
    await here(`cd /etc/nats && ${ENABLE} -c tunnel.yaml && curl --fail --silent 127.0.0.1:8221/metrics`);
    await here("echo 'http: 203.0.113.1:8221' >/etc/nats/wrong.yaml");
    expect(await rejectionOf(here(`${ENABLE} -c /etc/nats/wrong.yaml`))).toMatch(
      /203\.0\.113\.1.*previous settings/s,
    );
    await expectHolder("isthmus");
    expect(await here(ENABLE)).toContain("already runs");
    await here("echo 'gateway: { gateways: [{ name: west, deny: [mesh] }] }' >>/etc/nats/tunnel.yaml");
    await here("systemctl reload nats-server");
    await mesh.stops(HOST, "west-1");
    await here(DISABLE);
  });

  test("two nats-servers of one host get a tunnel each, and one command takes both away", async () => {
    const ports = "s/name: east$/name: lab/; s/port: 7222/port: 7223/; /advertise/s/7222/7223/";
    await here(`sed '${ports}; /^http\\|^cluster\\|^server_name/d' ${CONF} >/etc/lab.conf`);
    const unit = "[Service]\nUser=nats\nExecStart=/usr/sbin/nats-server -c /etc/lab.conf -p 4223 -m 8223\n";
    await put(HOST, "/etc/systemd/system/lab.service", unit);
    await here("systemctl daemon-reload && systemctl start lab");
    await prints(
      HOST,
      "curl -s 127.0.0.1:8223/gatewayz",
      /"outbound_gateways": \{\s+"east".*"west".*"inbound/s,
    );
    expect(await here(`${ENABLE} --unit lab`)).toMatch(/lab reaches (?:east, west|west, east) through/);
    expect(await here(`${ENABLE} --unit nats-server`)).toMatch(/reaches (?:lab, west|west, lab) through/);
    expect(await rejectionOf(here("isthmus status"))).toMatch("several tunnels are running; use --admin");
    expect((await here(DISABLE)).match(/ with plain gateways, /g)).toHaveLength(2);
    await here("systemctl stop lab");
  });

  test("a command that is killed in the restart leaves a running server, and can be repeated or undone", async () => {
    const kill = (command: string) =>
      here(
        `setsid ${command} >/dev/null & until systemctl show nats-server | grep -q ^ActiveState=deactivating; do sleep 0.05; done; kill -KILL -$!`,
      );
    await kill(ENABLE);
    await prints(HOST, `systemctl is-active ${TUNNEL}`, /^active/);
    await expectHolder("isthmus");
    expect(await here(ENABLE)).toContain("reaches west through its tunnel");
    await kill(DISABLE);
    await here(DISABLE);
    await expectHolder("nats-server");
    await kill(ENABLE);
    await here(DISABLE);
  });

  test("disable works with a frozen tunnel, and with a dead one while the other region is down", async () => {
    await here(
      `${ENABLE} && kill -STOP $(systemctl show ${TUNNEL} --value --property MainPID) && ${DISABLE}`,
    );
    await expectHolder("nats-server");
    await here(ENABLE);
    await dropIn(TUNNEL, "ExecStartPre=/bin/false");
    await at("west-1", "systemctl stop nats-server");
    await here(`systemctl kill --signal=KILL ${TUNNEL} && sed -i 's/port: 6222/port: 6223/' ${CONF}`);
    await here(`${DISABLE} --timeout 3`);
    await at("west-1", "systemctl start nats-server");
  });

  test("with a broken nats.conf, disable stops no server, and the next start is without the tunnel", async () => {
    for (const start of [
      "systemctl restart nats-server",
      "systemctl kill --signal=INT nats-server; sleep 2; systemctl start nats-server",
    ]) {
      await here(`${ENABLE} && ${BREAK_CONF}`);
      const said = await mesh.losesNothing(() => here(DISABLE).catch(String));
      expect(said).toMatch(/exit 1.*keeps its tunnel until its next start.*Parse error/s);
      await here(`cat good >${CONF}; ${start}`);
      await expectHolder("nats-server");
      await mesh.losesNothing(() => here(DISABLE));
    }
  });

  test("the checklist does not restart a tunnel whose new key only root can read", async () => {
    await here(ENABLE);
    const pid = await pidOf(TUNNEL);
    await here("cd /etc/nats/tls && mv tls.key old && install -m 600 old tls.key");
    await prints(HOST, "isthmus status", /tls\.key/);
    expect(await rejectionOf(here(RESTART))).toContain("tls.key");
    expect(await pidOf(TUNNEL)).toBe(pid);
    await here("cd /etc/nats/tls && mv old tls.key");
    await prints(HOST, "isthmus status", /^no problems/);
    await here(RESTART);
    expect(await pidOf(TUNNEL)).not.toBe(pid);
    await expectHolder("isthmus");
    await here(DISABLE);
  });

  test("an upgrade restarts nothing, and a removal of the .deb takes the tunnel away first", async () => {
    await here(ENABLE);
    const said = await mesh.losesNothing(() => here("dpkg --install isthmus_*.deb"));
    expect(said).toContain("The tunnel still runs the old version");
    await here("systemctl restart 'isthmus-tunnel@*'");
    await expectHolder("isthmus");
    expect(await rejectionOf(here(`${BREAK_CONF}; apt remove --yes isthmus`))).toMatch("keeps its tunnel");
    await here(`cat good >${CONF}; apt purge --yes isthmus`);
  });

  testUnless(whyNo("rpmbuild", Bun.which("rpmbuild")), "so does a removal of the .rpm", async () => {
    await run(`scp *.rpm root@${HOST}:/srv/`);
    await here(`dpkg --purge isthmus; rpm --install --nodeps *.rpm && ${ENABLE}`);
    await expectHolder("isthmus");
    await here("rpm --erase isthmus");
  });
});
