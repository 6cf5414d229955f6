// Starts the path of docs/tutorials/sidecar.md: in each of two regions one nats-server as the cluster, and
// beside it a sidecar. The files are those that `isthmus import --sidecar` writes, with the rule that the
// guide shows. For the comparison, a nats-server takes the sidecar's place.

import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import type { Member } from "../../test/lab/member.ts";
import type { Address, Network } from "../../test/lab/network.ts";
import { freePorts, type Ports } from "../../test/lab/ports.ts";
import { REPO_ROOT } from "../../test/lab/tools/nats-server.ts";
import type { World } from "../../test/lab/topology/world.ts";
import { natsServer, type System, start } from "../lib/systems.ts";
import type { Variant } from "./mixes.ts";
import { type ByRegion, byRegion, otherOf, PASSWORD, REGIONS, type Region } from "./regions.ts";

/** A program for the sidecars' place. */
export interface Middle extends System {
  /** The command of the Isthmus that writes the files. */
  readonly importer: readonly string[];
  /** Keys that are merged into its configuration. */
  readonly keys: object;
  /** The place stays empty, and the clusters have plain gateways. */
  readonly isPlain?: true;
}

export interface Plan {
  /** Each is empty, and gets the files and the two servers of its region. */
  readonly worlds: ByRegion<World>;
  readonly variant: Variant;
  readonly network: Network;
  readonly middle: Middle;
}

export interface Path {
  /** The servers whose CPU time counts. Memory is that of the first two. */
  readonly middles: readonly Member[];
  readonly clusters: readonly Member[];
}

// biome-ignore lint/suspicious/noExplicitAny: a parsed configuration file, of which a few keys are changed.
export type Config = Record<string, any>;

const LOOPBACK = "127.0.0.1";

export async function startPath(plan: Plan): Promise<Path> {
  const { worlds, network, middle } = plan;
  const [ports, middlePorts] = [byRegion(freePorts), byRegion(freePorts)];
  const gateways = byRegion((region) => network.across(middlePorts[region].gateway));
  const inside = (system: System): System => ({ ...system, command: [...network.enter, ...system.command] });
  const [clusters, middles]: [Member[], Member[]] = [[], []];
  for (const region of REGIONS) {
    const files = importedFiles(plan, region, ports[region], gateways);
    const addresses = { own: middlePorts[region], leafPort: ports[region].leaf, gateways };
    const sidecar = sidecarConfig(plan, region, files.sidecar, addresses);
    const config = merged(middle.isNats ? natsConfig(region, sidecar) : sidecar, middle.keys);
    const [world, text] = [worlds[region], JSON.stringify(config, null, 2)];
    clusters.push(await start(world, `nats-1.${region}`, inside(natsServer()), files.cluster, ports[region]));
    middles.push(await start(world, `gw-1.${region}`, inside(middle), text, middlePorts[region]));
  }
  return { middles, clusters };
}

/** SHOP is the guide's account. BILLING imports a service from it. LEGACY has mappings, which would cost the
 *  other mixes time if SHOP had them. */
function clusterConfig(region: Region, ports: Ports): string {
  const users = (user: string): string => `users: [ { user: ${user}, password: ${PASSWORD} } ]`;
  return `server_name: nats-1.${region}
listen: ${LOOPBACK}:${ports.client}
cluster { name: ${region} }
jetstream { domain: ${region}, store_dir: data, max_memory_store: 1GB }
accounts {
  SHOP { jetstream: enabled, ${users("shop")}, exports: [ { service: "prices.>" } ] }
  BILLING { ${users("billing")}, imports: [ { service: { account: SHOP, subject: "prices.>" } } ] }
  LEGACY { ${users("legacy")} }
  SYS { ${users("admin")} }
}
system_account: SYS
`;
}

/** Steps 1 and 2 of the guide. */
function importedFiles(plan: Plan, region: Region, ports: Ports, gateways: ByRegion<Address>) {
  const [{ dir }, certificates] = [plan.worlds[region], join(plan.worlds.east.dir, "certificates")];
  const script = join(REPO_ROOT, "packaging/certificates.sh");
  runIn(dir, [script, "--region", region, certificates, `${region},${gateways[region].host}`]);
  cpSync(join(certificates, region), join(dir, "tls"), { recursive: true });
  for (const name of ["password", "other-password"])
    cpSync(join(certificates, "password"), join(dir, "tls", name));
  writeFileSync(join(dir, "nats.conf"), clusterConfig(region, ports));
  const options = ["--region", region, "--servers", LOOPBACK];
  const hosts = REGIONS.map((name) => `${name}=gw-1.${name}.example.com`);
  runIn(dir, [...plan.middle.importer, "import", "--sidecar", "nats.conf", ...options, ...hosts]);
  const cluster = readFileSync(join(dir, "nats.conf.new"), "utf8")
    .replace("http: 127.0.0.1:8222", "")
    .replace("0.0.0.0:7422", `${LOOPBACK}:${ports.leaf}`)
    .replaceAll("/etc/nats/leaf-tls/", "tls/");
  const sidecar = importedYaml(dir);
  return {
    cluster: plan.variant.hasTls ? cluster : cluster.replace(/^ *tls \{.*\}$/m, ""),
    sidecar: parse(sidecar.replaceAll(" tls/", ` ${dir}/tls/`)) as Config,
  };
}

/** The written file with this machine's addresses, the guide's rule, and what the variant changes. */
function sidecarConfig(
  { variant, network }: Plan,
  region: Region,
  written: Config,
  { own, leafPort, gateways }: { own: Ports; leafPort: number; gateways: ByRegion<Address> },
): Config {
  const { admin: _, gateway, leafnodes, ...rest } = written;
  const other = otherOf(region);
  const addressOf = (name: Region): string => `${gateways[name].host}:${gateways[name].port}`;
  const rule = guideRule();
  rule["accounts"].LEGACY = rule["accounts"].SHOP;
  const clear = variant.hasTls ? {} : { tls: undefined };
  return {
    ...rest,
    listen: `${LOOPBACK}:${own.client}`,
    http: `${LOOPBACK}:${own.monitor}`,
    accounts: { SHOP: {}, BILLING: {}, LEGACY: { mappings: { [`legacy.${other}.>`]: `orders.${other}.>` } } },
    gateway: {
      ...gateway,
      ...clear,
      ...(variant.isCompressed ? {} : { link: { compression: "off" } }),
      name: `${region}/1`,
      listen: `${network.listenHost}:${own.gateway}`,
      advertise: addressOf(region),
      gateways: [...REGIONS.map((name) => ({ name, urls: [`nats://${addressOf(name)}`] })), rule],
    },
    leafnodes: {
      ...leafnodes,
      remotes: leafnodes.remotes.map((remote: Config) => ({
        ...remote,
        ...clear,
        urls: [`nats-leaf://${LOOPBACK}:${leafPort}`],
      })),
    },
  };
}

/** The entry "*" of the guide's section "Accounts". */
function guideRule(): Config {
  const guide = readFileSync(join(REPO_ROOT, "docs/tutorials/sidecar.md"), "utf8");
  const blocks = [...guide.matchAll(/^```yaml.*\n([^`]*)```/gm)].map(([, text]) => parse(text!) as Config);
  const rule = blocks.flatMap((block) => block["gateway"]?.gateways ?? []).find((one) => one.accounts?.SHOP);
  if (rule === undefined)
    throw new Error("docs/tutorials/sidecar.md no longer shows a rule for the account SHOP");
  return rule;
}

/** The same connections for a nats-server. It has no rule to check, and BILLING stays in its region, because
 *  both clusters would import each of its requests. It must be the hub: as a spoke it would not pass on the
 *  interest of its gateways. */
function natsConfig(region: Region, { http, listen, accounts, gateway, leafnodes }: Config): Config {
  const tls = gateway.tls && { ...gateway.tls, verify_cert_and_check_known_urls: undefined };
  const remotes = (leafnodes.remotes as Config[]).filter(({ account }) => /^(SHOP|LEGACY)$/.test(account));
  return {
    server_name: `gw-1.${region}`,
    listen,
    http,
    accounts,
    gateway: {
      name: `gw-${region}`,
      listen: gateway.listen,
      advertise: gateway.advertise,
      tls,
      gateways: [{ name: `gw-${otherOf(region)}`, urls: gateway.gateways[1 - REGIONS.indexOf(region)].urls }],
    },
    leafnodes: {
      remotes: remotes.map(({ urls, user, password, account, tls, compression }) => ({
        url: urls[0].replace("//", `//${user}:${password}@`),
        account,
        tls,
        compression,
        hub: true,
      })),
    },
  };
}

function merged(base: Config, keys: Config): Config {
  const isMap = (value: unknown): boolean => typeof value === "object" && !Array.isArray(value);
  const entries = Object.entries(keys).map(([key, value]) => [
    key,
    isMap(value) && isMap(base[key]) ? merged(base[key], value) : value,
  ]);
  return { ...base, ...Object.fromEntries(entries) };
}

/** Runs a command in a folder. Throws its output if it fails. */
export function runIn(cwd: string, command: readonly string[]): void {
  const ran = Bun.spawnSync([...command], { cwd, stderr: "pipe" });
  if (!ran.success) throw new Error(`${command.join(" ")}: ${ran.stdout}${ran.stderr}`);
}

/** Reads the appliance.yaml that `isthmus import --sidecar` wrote into `dir`. The versions that a benchmark
 *  compares may put it in different places. */
export function importedYaml(dir: string): string {
  const paths = ["sidecar/appliance.yaml", "appliance.yaml"].map((name) => `${dir}/${name}`);
  return readFileSync(paths.find(existsSync)!, "utf8");
}
