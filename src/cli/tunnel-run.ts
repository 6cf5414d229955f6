// `isthmus tunnel run`: runs a tunnel at the gateway address of the nats-server on this host.

import type { Load } from "../appliance/control.ts";
import { TlsContexts } from "../appliance/secrets/tls-contexts.ts";
import { prepareHost } from "../appliance/tunnel-host.ts";
import { loadClusterFile, loadConfiguration } from "../config/load.ts";
import { lameDuckMillisOf, monitorUrlOf } from "../config/nats-conf/server-file.ts";
import { formatAddress } from "../config/schema/address.ts";
import { formatDiagnostic } from "../config/schema/diagnostic.ts";
import type { CheckedTunnel } from "../systemd/preflight.ts";
import { LOOPBACK_PORT } from "../tunnel/common/loopback.ts";
import type { Flag, Invocation } from "./command.ts";
import type { Out } from "./output.ts";
import { loaderOf, overridesOf, runServer, SERVER_FLAGS } from "./serve.ts";

const PORT_MAX = 65_535;

export const TUNNEL_RUN_FLAGS: readonly Flag[] = [
  { names: ["--nats-conf"], takes: "file", says: "Configuration of the nats-server, which is never edited" },
  { names: ["--write"], takes: "file", says: "File to write, with which the nats-server must start" },
  { names: ["-c", "--config"], takes: "file", says: "YAML file with rules, links, monitoring and logging" },
  {
    names: ["--loopback-port"],
    takes: "port",
    pattern: /^[1-9]\d{0,4}$/,
    says: `Port between the tunnel and its nats-server (default: ${LOOPBACK_PORT})`,
  },
  { names: ["-t"], says: "Check everything, write the file, and exit" },
  { names: ["--json"], says: "With -t: print what was found" },
  ...SERVER_FLAGS.filter(({ names }) => ["-m", "--admin", "-P", "-l", "-D"].includes(names[0]!)),
];

/** Runs the tunnel until it is stopped. Nothing is written unless the configuration is valid. */
export async function tunnelRun({ flags, environment, exit }: Invocation, out: Out): Promise<number> {
  const { "nats-conf": natsConf, write, config: file = null } = flags;
  if (natsConf === undefined || write === undefined)
    throw new Error("name both files: --nats-conf /etc/nats/nats.conf --write /var/lib/nats/tunneled.conf");
  const loopbackPort = Number(flags["loopback-port"] ?? LOOPBACK_PORT);
  if (loopbackPort > PORT_MAX) throw new Error(`--loopback-port: a port is at most ${PORT_MAX}`);
  const conf = loadClusterFile(natsConf, environment);
  const tunnel = { natsConf, startTexts: conf.texts, loopbackPort };
  const options = { environment, overrides: overridesOf(flags), tunnel };
  const loaded = loadConfiguration(file, options);
  const gateway = loaded.configuration.gateway!;
  // Throws for a certificate that cannot be used.
  new TlsContexts(loaded.configuration);
  const complete = await prepareHost(conf, gateway, write);
  if (flags["t"] !== "true") {
    const load: Load = ({ hasServerRestarted, ...instead }) => {
      if (hasServerRestarted) tunnel.startTexts = loadClusterFile(natsConf, environment).texts;
      return loaderOf(file, options)(instead).then(complete);
    };
    await runServer(complete(loaded), load, file, exit);
    return 0;
  }
  const checked: CheckedTunnel = {
    region: gateway.name,
    listen: formatAddress(gateway.listen),
    regions: gateway.remotes.filter(({ urls }) => urls.length > 0).map(({ name }) => name),
    monitor: monitorUrlOf(conf.root),
    lame_duck_millis: lameDuckMillisOf(conf.root),
  };
  out.write("stderr", loaded.warnings.map((warning) => `${formatDiagnostic(warning)}\n`).join(""));
  if (flags["json"] === "true") out.line(JSON.stringify(checked));
  else out.line(`A tunnel can take ${checked.listen} for "${checked.region}"; start nats-server -c ${write}`);
  return 0;
}
