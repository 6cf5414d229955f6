// The sidecar tutorial's rolling restart of a JetStream cluster, on Debian machines with a real systemd:
// `bun run test systemd`. The tests build on each other.

import { beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { commandsFor } from "../lab/page.ts";
import { describeUnless } from "../lab/skip.ts";
import { at, boot, edit, prints, run, useFleet, whyNoFleet } from "../lab/systemd/fleet.ts";

setDefaultTimeout(300_000);
useFleet();

const GUIDE = "docs/tutorials/sidecar.md";
const HOSTS = ["n1", "n2"];
const ACCOUNTS = "accounts { A { jetstream: true, users: [{ user: a, password: $SECRET }] } }";
const HEALTH = "curl -s 127.0.0.1:8222/healthz";

const confOf = (host: string) => `server_name: ${host}
jetstream { domain: east, store_dir: /tmp/store }
cluster { name: east, port: 6222, routes: ["nats://n1:6222", "nats://n2:6222"] }
include more/accounts.conf
`;

/** Runs the loop as the page has it, and checks that the shell survives and learns of a failure. */
async function paste(settings = ""): Promise<string> {
  const loop = commandsFor(GUIDE, "3. Add the leaf node listener", "east", HOSTS.join(" "));
  const said = await run(`set +e\n${loop.replace("bash", `${settings} bash`)}echo "status $?"`);
  expect(said).toEndWith(said.includes("n2: healthy") ? "status 0\n" : "status 1\n");
  return said;
}

/** A server's process and its configuration. */
const stateOf = (host: string) =>
  at(host, "systemctl show nats-server -p MainPID && cd /etc/nats && cat nats.conf more/accounts.conf");
const states = () => Promise.all(HOSTS.map(stateOf));

describeUnless(whyNoFleet, "the rolling restart", () => {
  beforeAll(async () => {
    for (const host of HOSTS) await boot(host, confOf(host));
    for (const host of HOSTS) {
      await at(host, `mkdir /etc/nats/more && echo '${ACCOUNTS}' >/etc/nats/more/accounts.conf`);
      // The server can read its key only through the unit's group, of which its user is not a member.
      await at(host, "groupadd keys && echo Group=keys >>/etc/systemd/system/nats-server.service");
      await at(host, "systemctl daemon-reload");
      await at(host, "systemctl set-environment SECRET=secret && systemctl start nats-server");
    }
    for (const host of HOSTS) await prints(host, HEALTH, /"ok"/);
    await run(`certificates.sh --region east certificates gw n1 n2
      mkdir -p east/nats/n1 east/nats/n2
      for host in n1 n2; do scp -r "root@$host:/etc/nats/*" east/nats/$host/; done
      isthmus import --sidecar east/nats/*/nats.conf -o east --region east east=gw`);
  }, 300_000);

  test("changes no server if an included file is invalid", async () => {
    const before = await states();
    edit("east/nats/n1/more/accounts.conf.new", "accounts", "acounts");
    expect(await paste()).toMatch(/acounts.*was not restarted/s);
    expect(await states()).toEqual(before);
    edit("east/nats/n1/more/accounts.conf.new", "acounts", "accounts");
  });

  test("does not overwrite a file that was edited after the import", async () => {
    await at("n1", "echo '# edited' >>/etc/nats/nats.conf");
    const before = await states();
    expect(await paste()).toContain("/etc/nats/nats.conf is not the file that was imported");
    expect(await states()).toEqual(before);
    await at("n1", "sed -i /edited/d /etc/nats/nats.conf");
  });

  test("does not restart a server while another one is down", async () => {
    await at("n2", "systemctl stop nats-server");
    await prints("n1", "curl -s 127.0.0.1:8222/routez", /"num_routes": 0/);
    const before = await states();
    expect(await paste("NATS_WAIT_SECONDS=0")).toContain("only 1 of 2 servers are connected");
    expect(await states()).toEqual(before);
    await at("n2", "systemctl start nats-server");
    for (const host of HOSTS) await prints(host, HEALTH, /"ok"/);
  });

  test("stops at a server whose JetStream does not recover", async () => {
    await prints("n1", "curl -s 127.0.0.1:8222/routez", /remote_id/);
    await at("n2", "systemctl kill --signal STOP nats-server");
    const before = await stateOf("n2");
    expect(await paste("NATS_WAIT_SECONDS=3")).toContain("n1: the server is not healthy");
    expect(await stateOf("n2")).toBe(before);
    await at("n2", "systemctl kill --signal CONT nats-server");
  });

  test("continues without restarting a server twice, and each server keeps its name", async () => {
    const before = await stateOf("n1");
    expect(await paste()).toMatch(/n1: healthy.*n2: healthy/s);
    expect(await stateOf("n1")).toBe(before);
    for (const host of HOSTS) {
      const varz = JSON.parse(await at(host, "curl -s 127.0.0.1:8222/varz"));
      expect(varz).toMatchObject({ server_name: host, leaf: { port: 7422 } });
    }
  });
});
