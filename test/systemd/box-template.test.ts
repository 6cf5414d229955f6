// Two gateway boxes on each of two Debian machines, operated as docs/how-to/boxes.md says:
// `bun run test systemd`. The tests build on each other.

import { beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { blocksOf, readPage, sectionOf } from "../lab/page.ts";
import { describeUnless } from "../lab/skip.ts";
import {
  answers,
  at,
  boot,
  edit,
  prints,
  run,
  serve,
  useFleet,
  whyNoFleet,
  write,
} from "../lab/systemd/fleet.ts";

setDefaultTimeout(600_000);
useFleet();

const HOSTS = ["gw-1", "gw-2"];
const BOXES = HOSTS.flatMap((host) => ["a", "b"].map((letter) => ({ host, letter })));

const blocksIn = (page: string, title: string): string[] =>
  blocksOf(sectionOf(readPage(page), title)).map(({ text }) => text.replaceAll(".east.example.com", ""));
const [GUIDE, CHECKLIST] = ["docs/how-to/boxes.md", "docs/how-to/box-checklist.md"];
const [ROUTES, START, RELOAD] = blocksIn(GUIDE, "Use all cores of a host") as [string, string, string];
const [DRAIN, RESTART] = blocksIn(CHECKLIST, "Restarts and maintenance") as [string, string];

/** The URLs of all four boxes, given the port of the first. */
const urlsOf = (start: string, port: number): string =>
  JSON.stringify(BOXES.map(({ host, letter }) => `${start}${host}:${letter === "a" ? port : port + 10}`));

const configOf = (host: string): string => `server_name: ${host}
http: 127.0.0.1:8222
listen: 0.0.0.0:4222
client_advertise: ${host}:4222
ping_interval: 2s
tls: &tls { cert_file: tls/tls.crt, key_file: tls/tls.key, ca_file: tls/ca.crt }
leafnodes: { listen: 0.0.0.0:7422, advertise: "${host}:7422", tls: *tls }
accounts:
  APP: { users: [{ user: app, password: app }] }
gateway:
  name: east
  listen: 0.0.0.0:7222
  advertise: ${host}:7222
  tls: *tls
  gateways: [{ name: west, urls: ["nats://west:7222"] }]
cluster:
  name: east
  listen: 0.0.0.0:6222
  advertise: ${host}:6222
  tls: { cert_file: tls/tls.crt, key_file: tls/tls.key, ca_file: tls/region.crt }
  routes: ["nats-route://gw-1:6222", "nats-route://gw-2:6222"]
`;

const WEST = `server_name: west-1
accounts { APP { users: [{ user: app, password: app }] } }
gateway {
  name: west, listen: 0.0.0.0:7222, advertise: "west:7222"
  tls { cert_file: "/etc/nats/tls.crt", key_file: "/etc/nats/tls.key", ca_file: "/etc/nats/ca.crt" }
  gateways: [{ name: east, urls: ${urlsOf("nats://", 7222)} }]
}
`;

/** It runs on west's machine. */
const EDGE = `server_name: edge-1
listen: 127.0.0.1:4223
leafnodes { remotes: [{ urls: ${urlsOf("tls://app:app@", 7422)}, tls { ca_file: "/etc/nats/ca.crt" } }] }
`;

const OWN = "cd /etc/isthmus && chown -R root:isthmus . && chmod -R u=rwX,g=rX,o= .";
const copyFiles = (host: string) =>
  run(`scp ${host}.yaml root@${host}:/etc/isthmus/appliance.yaml
    scp certificates/${host}/* root@${host}:/etc/isthmus/tls/
    ssh root@${host} '${OWN}'`);

const request = (port: number, user = "app") =>
  `nats -s ${user}:${user}@localhost:${port} --tlsca /etc/isthmus/tls/ca.crt request greet ''`;
const edgeWorks = () => prints("west", "nats -s 127.0.0.1:4223 request greet ''", /served/);

async function allAreHealthy(): Promise<void> {
  for (const { host, letter } of BOXES) await prints(host, `isthmus status --box ${letter}`, /^no problems/);
}

/** Asks the boxes for their problems during the changes, and returns those. A stopped box does not answer. */
async function problemsDuring(changes: () => Promise<void>): Promise<string[]> {
  const problems = new Set<string>();
  const answered = new Set<string>();
  let isOver = false;
  const asking = BOXES.map(async ({ host, letter }) => {
    const command = `curl -sf http://127.0.0.1:${letter === "a" ? 8222 : 8232}/statusz`;
    while (!isOver) {
      const said = await at(host, command).catch(() => null);
      if (said !== null) answered.add(host + letter);
      for (const problem of said === null ? [] : (JSON.parse(said) as { problems: object[] }).problems)
        problems.add(`${host} ${letter}: ${JSON.stringify(problem)}`);
      await Bun.sleep(1_000);
    }
  });
  await changes().finally(() => {
    isOver = true;
    return Promise.all(asking);
  });
  expect(answered.size).toBe(BOXES.length);
  return [...problems];
}

describeUnless(whyNoFleet, "gateway boxes from the template isthmus@:", () => {
  beforeAll(async () => {
    await boot("west", WEST);
    for (const host of HOSTS) await boot(host);
    write("edge.conf", EDGE);
    await run(`certificates.sh --region east certificates gw-1 gw-2
      certificates.sh --region west certificates west
      scp certificates/west/* edge.conf root@west:/etc/nats/`);
    await at("west", "chown -R nats /etc/nats && systemctl start nats-server");
    for (const host of HOSTS) {
      write(`${host}.yaml`, configOf(host));
      await run(`scp isthmus_*.deb root@${host}:/srv/`);
      await at(host, "dpkg --install isthmus_*.deb && mkdir /etc/isthmus/tls");
      await copyFiles(host);
      await at(host, "systemctl enable --now isthmus");
    }
    await at("west", "systemd-run --unit edge nats-server -c /etc/nats/edge.conf");
    await serve("west", "greet");
    await answers("west", "greet");
  }, 600_000);

  test("a second box on each host joins the cluster, with the guide's name, ports and socket", async () => {
    for (const host of HOSTS) {
      edit(`${host}.yaml`, /^ {2}routes: .*\n/m, ROUTES.replace("cluster:\n", ""));
      await copyFiles(host);
    }
    for (const host of HOSTS) await at(host, START);
    const names = 'grep -o \'"remote_name": ".*"\' | cut -d\'"\' -f4 | sort -u | xargs';
    await prints("gw-1", `curl -s http://127.0.0.1:8232/routez | ${names}`, /^gw-1 gw-2 gw-2@b$/m);
    await prints("gw-2", "curl -s http://127.0.0.1:8232/varz", /"server_name": "gw-2@b"/);
    await at("gw-2", "test -S /run/isthmus/admin@b.sock");
    await prints("gw-1", "isthmus status", /only to box a; select another box with --box b/);
    for (const host of HOSTS) for (const port of [4222, 4232]) await prints(host, request(port), /served/);
    await edgeWorks();
    await allAreHealthy();
  });

  test("no box reports a problem during routine changes", async () => {
    const reloadAll = async (from: string | RegExp, to: string): Promise<void> => {
      for (const host of HOSTS) {
        edit(`${host}.yaml`, from, to);
        await copyFiles(host);
        await at(host, RELOAD);
      }
    };
    const problems = await problemsDuring(async () => {
      await reloadAll("accounts:\n", "$&  NEW: { users: [{ user: new, password: new }] }\n");
      for (const port of [4222, 4232]) await prints("gw-2", request(port, "new"), /no responders/i);
      await reloadAll(/^ {2}NEW: .*\n/m, "");
      for (const port of [4222, 4232]) await prints("gw-2", request(port, "new"), /authorization violation/i);

      await run("rm certificates/gw-1/tls.crt; certificates.sh --region east certificates gw-1");
      await copyFiles("gw-1");
      for (const unit of ["isthmus", "isthmus@b"])
        await prints("gw-1", `journalctl -u ${unit}`, /renewed from disk/);

      for (const box of BOXES) {
        const follow = (commands: string) => at(box.host, box.letter === "a" ? commands : forBoxB(commands));
        await at(box.host, "dpkg --install isthmus_*.deb");
        await follow(DRAIN);
        await follow(RESTART);
        await edgeWorks();
      }
      await at("west", "systemctl restart edge");
      await edgeWorks();
    });
    expect(problems).toEqual([]);
    await allAreHealthy();
    expect(await at("gw-1", "ls /var/lib/isthmus")).toMatch(/^([\w-]+)\.json$.*^\1@b\.json$/ms);
  });

  test("only the further box of a host is running, and it serves the edge server", async () => {
    await at("gw-1", "systemctl stop isthmus isthmus@b");
    await at("gw-2", "systemctl stop isthmus");
    await edgeWorks();
  });
});

function forBoxB(commands: string): string {
  return commands
    .replaceAll(/(?<=is-active |start )isthmus/g, "$&@b")
    .replaceAll(/isthmus (?:drain|healthcheck)/g, "$& --box b");
}
