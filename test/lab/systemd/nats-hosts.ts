// The hosts of a super-cluster that was set up without Isthmus in mind, with TLS and several kinds of units,
// and numbered messages between all of them. A host's name is REGION-NUMBER.

import { expect } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { findNatsServer } from "../tools/nats-server.ts";
import { until } from "../wait.ts";
import { at, boot, hosts, prints, run, WAIT_MILLIS } from "./fleet.ts";

/** The files in ./units. */
export type UnitShape = "upstream" | "hardened" | "debian" | "template";

export interface NatsHost {
  readonly name: string;
  readonly unit: string;
  readonly conf: string;
}

const regionOf = (host: string): string => host.split("-")[0]!;

export const unitText = (shape: UnitShape): string =>
  readFileSync(join(import.meta.dir, "units", `${shape}.service`), "utf8");

export const put = (host: string, path: string, text: string) =>
  Bun.write(join(hosts.get(host)!.root, path), text);

/** Its gateways and routes are the hosts in `known`. Of the shapes, "hardened" has its monitoring port in a
 *  variable of its command, and "template" has none, and runs nats-server 2.10 on a host without D-Bus. */
export async function startNatsHost(
  name: string,
  shape: UnitShape,
  known: readonly string[],
  { hasJetStream = false, hasDefaultTimers = false } = {},
): Promise<NatsHost> {
  const region = regionOf(name);
  const isTemplate = shape === "template";
  const unit = isTemplate ? `nats@${region}` : "nats-server";
  const conf = isTemplate ? `/etc/nats/${region}.conf` : "/etc/nats-server.conf";
  await boot(name);
  const storage = hasJetStream ? "jetstream { store_dir: /var/lib/nats }\n" : "";
  const timers = hasDefaultTimers ? "" : 'lame_duck_grace_period: "1s"\nlame_duck_duration: "30s"\n';
  await put(name, conf, confOf(name, shape, known) + timers + storage);
  const account = `jetstream: ${hasJetStream ? "enabled" : "disabled"}, users: [{ user: app, password: app }]`;
  await put(name, "/etc/nats/accounts.conf", `accounts { APP { ${account} }, SYS {} }\n`);
  await put(name, `/usr/lib/systemd/system/${unit.replace(/@.*/, "@")}.service`, unitText(shape));
  if (isTemplate) await put(name, `/etc/nats/${region}.env`, "GATEWAY_PASSWORD=secret\n");
  if (shape === "hardened") {
    await put(name, "/etc/default/nats-server", 'OPTIONS="-c /etc/nats-server.conf -m 8222"\n');
    const override = "[Service]\nExecStart=\nExecStart=/usr/sbin/nats-server $OPTIONS\n";
    await put(name, "/etc/systemd/system/nats-server.service.d/override.conf", override);
  }
  await at(name, "useradd --system nats && install -d -o nats /var/lib/nats && mkdir -p /etc/ssh");
  await renewCertificate(name);
  await run(`scp ${findNatsServer(isTemplate ? "2.10" : "2.15")!.path} root@${name}:/usr/sbin/nats-server
    scp isthmus_*.deb root@${name}:/srv/`);
  if (isTemplate) await at(name, "systemctl mask --now dbus.socket dbus.service");
  await at(name, `systemctl daemon-reload && systemctl start ${unit}`);
  await prints(name, `journalctl -u ${unit}`, /Server is ready/);
  return { name, unit, conf };
}

function confOf(name: string, shape: UnitShape, known: readonly string[]): string {
  const region = regionOf(name);
  const urls = (of: string, port: number, login = ""): string =>
    JSON.stringify(
      known.filter((host) => regionOf(host) === of).map((host) => `nats://${login}${host}:${port}`),
    );
  const regions = [...new Set(known.map(regionOf))];
  const entries = regions.map((each) => `{ name: ${each}, urls: ${urls(each, 7222, "gateway:secret@")} }`);
  const isTemplate = shape === "template";
  const folder = isTemplate ? "tls" : "/etc/nats/tls";
  const login = isTemplate
    ? "user: $GATEWAY_USER, password: $GATEWAY_PASSWORD"
    : "user: gateway, password: secret";
  return `server_name: ${name}
${shape === "upstream" || shape === "debian" ? "http: 127.0.0.1:8222" : ""}
include "${isTemplate ? "" : "nats/"}accounts.conf"
system_account: SYS
cluster { name: ${region}, port: 6222, routes: ${urls(region, 6222)} }
gateway {
  name: ${region}
  port: 7222
  advertise: "${name}:7222"
  authorization { ${login} }
  tls {
    cert_file: "${folder}/tls.crt", key_file: "${folder}/tls.key", ca_file: "${folder}/ca.crt"
  }
  gateways: [${entries.join(", ")}]
}
`;
}

/** Writes a new key and certificate over the host's files. Only the user nats may read them. */
export async function renewCertificate(host: string): Promise<void> {
  await at(host, "mkdir -p /etc/nats/tls");
  await run(`rm -f theirs/${host}/tls.crt && certificates.sh theirs ${host}
    scp theirs/${host}/* root@${host}:/etc/nats/tls/`);
  await at(host, "chown -R nats /etc/nats/tls");
}

export const property = async (host: string, unit: string, name: string): Promise<string> =>
  (await at(host, `systemctl show ${unit} --value --property ${name}`)).trim();

/** The programs that hold the host's gateway port, and its gateway connections with other hosts. */
export async function gatewayHolders(host: string): Promise<string[]> {
  const sockets = await at(host, "ss -Htanp '( sport = 7222 or dport = 7222 )' | grep -v ' 127\\.'");
  return [...new Set(sockets.match(/(?<=users:\(\(")[^"]+/g))].sort();
}

/** Each host publishes numbered messages, and receives those of all hosts. */
export class Mesh {
  readonly #hosts: string[] = [];

  /** Call it again after a reboot. */
  async add(host: string): Promise<void> {
    const start = "systemd-run -p Restart=on-failure";
    const nats = "nats -s app:app@127.0.0.1:4222";
    await at(host, `${start} -p StandardOutput=append:/srv/mesh ${nats} sub mesh --raw`);
    // The time tells the messages of a restarted publisher from those before.
    await at(
      host,
      `${start} ${nats} pub mesh '${host} {{Count}} {{UnixNano}}' --count 1000000 --sleep 100ms --quiet`,
    );
    if (!this.#hosts.includes(host)) this.#hosts.push(host);
  }

  /** The numbers and times of the messages from one host that another has received. */
  #received(from: string, to: string): string[] {
    const file = join(hosts.get(to)!.root, "srv/mesh");
    const text = existsSync(file) ? readFileSync(file, "utf8") : "";
    return text.match(new RegExp(`(?<=^${from} )\\d+ \\d+(?=\\n)`, "gm")) ?? [];
  }

  #pairs(among = this.#hosts): (readonly [string, string])[] {
    return among.flatMap((from) => among.map((to) => [from, to] as const));
  }

  /** Waits until new messages pass between all these hosts, and checks that none has ever arrived twice. */
  async flows(among = this.#hosts): Promise<void> {
    const counts = this.#pairs(among).map((pair) => [pair, this.#received(...pair).length] as const);
    for (const [pair, count] of counts) {
      const hasMore = () => this.#received(...pair).length > count + 5;
      await until(`messages pass from ${pair.join(" to ")}`, hasMore, WAIT_MILLIS);
      const received = this.#received(...pair);
      expect([pair, received.length - new Set(received).size]).toEqual([pair, 0]);
    }
  }

  /** Waits until no message passes from one host to another for two seconds. */
  async stops(from: string, to: string): Promise<void> {
    const isQuiet = async (count = this.#received(from, to).length) =>
      Bun.sleep(2_000).then(() => this.#received(from, to).length === count);
    await until(`no message passes from ${from} to ${to}`, isQuiet, WAIT_MILLIS);
  }

  /** Makes a change, and checks that each message between the present hosts has arrived, in order. */
  async losesNothing<T>(change: () => Promise<T>): Promise<T> {
    const among = [...this.#hosts];
    await this.flows(among);
    const firsts = this.#pairs(among).map((pair) => [pair, this.#received(...pair).length - 1] as const);
    const result = await change();
    await this.flows(among);
    for (const [pair, first] of firsts) {
      const numbers = this.#received(...pair)
        .slice(first)
        .map((each) => Number.parseInt(each, 10));
      expect([pair, numbers.filter((number, at) => at > 0 && number !== numbers[at - 1]! + 1)]).toEqual([
        pair,
        [],
      ]);
    }
    return result;
  }
}
