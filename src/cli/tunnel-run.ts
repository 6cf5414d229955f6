// `isthmus tunnel run`: runs a tunnel at the gateway address of the nats-server on this host. If the tunnel
// cannot start, the server runs with plain gateways (bypass).

import { existsSync, rmSync } from "node:fs";
import { autoSocketPath } from "../appliance/admin.ts";
import { IsthmusServer } from "../appliance/appliance.ts";
import { enterBypass, runningServerOf, type ServerFiles, type ServerMode } from "../appliance/bypass.ts";
import type { Load } from "../appliance/control.ts";
import { LastGood } from "../appliance/last-good.ts";
import { Predecessors } from "../appliance/predecessors.ts";
import { idleUntilStopped, removeHandlers } from "../appliance/process-events.ts";
import { TlsContexts } from "../appliance/secrets/tls-contexts.ts";
import { Snapshot } from "../appliance/snapshot.ts";
import { prepareHost, replaceFile } from "../appliance/tunnel-host.ts";
import { adminSocketIn, loadClusterFile, loadConfiguration } from "../config/load.ts";
import { lameDuckMillisOf, monitorUrlOf } from "../config/nats-conf/server-file.ts";
import type { LoadedTunnel, ServerSettings } from "../config/nats-conf/server-settings.ts";
import { serverSettingsOf } from "../config/nats-conf/tunnel.ts";
import { hasRules } from "../config/nats-conf/tunnel-additions.ts";
import type { Loaded } from "../config/read/read.ts";
import { formatAddress } from "../config/schema/address.ts";
import { bypassNoteOf, isListening, TUNNELS_FOLDER } from "../connection/net/unix-socket.ts";
import { printableLines } from "../lib/printable.ts";
import { LOOPBACK_PORT } from "../tunnel/base/loopback.ts";
import { diagnosticLines } from "./check.ts";
import type { Flag, Invocation } from "./command.ts";
import type { Out } from "./output.ts";
import { loaderOf, overridesOf, SERVER_FLAGS, startServer } from "./serve.ts";
import type { CheckedTunnel } from "./systemd/preflight.ts";

const PORT_MAX = 65_535;

const IN_BYPASS =
  "This host is in bypass: the tunnel could not start, so the nats-server uses plain gateways, " +
  "and the tunnel's filters are off.";
const WAY_OUT =
  "To leave the bypass, correct the cause, stop both the nats-server and the tunnel, and start them again.";

export const TUNNEL_RUN_FLAGS: readonly Flag[] = [
  { names: ["--nats-conf"], takes: "file", help: "The nats-server's configuration file (never modified)" },
  {
    names: ["--write"],
    takes: "file",
    help: "Configuration file to generate; start the nats-server with it",
  },
  { names: ["-c", "--config"], takes: "file", help: "YAML file with rules, links, monitoring and logging" },
  {
    names: ["--loopback-port"],
    takes: "port",
    pattern: /^[1-9]\d{0,4}$/,
    help: `Port between the tunnel and its nats-server (default: ${LOOPBACK_PORT})`,
  },
  { names: ["-t"], help: "Test the configuration, generate the --write file, and exit" },
  { names: ["--json"], help: "With -t: print the result as JSON" },
  ...SERVER_FLAGS.filter(({ names }) => ["-m", "--admin", "-P", "-l", "-D"].includes(names[0]!)),
];

interface TunnelRun extends ServerFiles, Invocation {
  /** The file given with `-c`. */
  readonly file: string | null;
  readonly lastGood: LastGood | null;
  /** If set, this is loaded in place of the file's current content. */
  readonly texts?: Loaded["texts"];
  /** The path of the admin socket; null if there is none. */
  readonly socket: string | null;
}

/** Runs the tunnel, or waits in bypass, until the process is stopped. */
export async function tunnelRun(invocation: Invocation, out: Out): Promise<number> {
  const { flags, environment } = invocation;
  const { "nats-conf": natsConf, write: path, config: file = null } = flags;
  if (natsConf === undefined || path === undefined)
    throw new Error(
      "both files are required, as in --nats-conf /etc/nats/nats.conf --write /var/lib/nats/tunneled.conf",
    );
  const lastGood = file === null ? null : new LastGood(`${path}.last-good`, file);
  const adminIn = (texts?: Loaded["texts"]) => file && adminSocketIn(file, { environment, texts });
  const admin = flags["admin"] ?? adminIn() ?? adminIn(lastGood?.texts);
  const socket = admin === "auto" ? (autoSocketPath() ?? null) : admin;
  const run: TunnelRun = { ...invocation, natsConf, path, file, lastGood, socket };
  if (flags["t"] === "true") return check(run, out);
  // Stop before touching any files. They belong to the other process, which is probably the same tunnel.
  if (socket !== null && (await isListening(socket)))
    throw new Error(`another process is listening on ${socket}`);
  const server = await start(run).catch((error: Error) => error);
  if (server instanceof Error) await bypassOrThrow(run, server.message, out);
  else await server.ended;
  return 0;
}

/** Loads the tunnel's configuration for these nats-server settings. Throws if any of it is unusable. */
function loadWith(run: TunnelRun, started: ServerSettings, natsConf: string | null = run.natsConf): Loaded {
  const loaded = loadConfiguration(run.file, { ...optionsOf(run, started, natsConf), texts: run.texts });
  // Throws for a certificate that cannot be used.
  new TlsContexts(loaded.configuration);
  return loaded;
}

function optionsOf(
  { flags, environment }: TunnelRun,
  started: ServerSettings | null,
  natsConf: string | null,
) {
  const loopbackPort = Number(flags["loopback-port"] ?? LOOPBACK_PORT);
  if (loopbackPort > PORT_MAX) throw new Error(`--loopback-port: the port must be at most ${PORT_MAX}`);
  return { environment, overrides: overridesOf(flags), tunnel: { natsConf, started, loopbackPort } };
}

/** Loads the current nats.conf, and writes the nats-server's file unless a running server uses it. */
async function prepare(run: TunnelRun, running: ServerMode | null) {
  const conf = loadClusterFile(run.natsConf, run.environment);
  const loaded = loadWith(run, serverSettingsOf(conf));
  if (running === "bypass")
    throw new Error("The nats-server is running in bypass, and holds the gateway address until it stops.");
  const complete = await prepareHost(running === null ? conf : null, loaded.configuration.gateway!, run.path);
  return { conf, loaded, complete };
}

/**
 * Loads the settings of the running nats-server, with the `tls` blocks of nats.conf if that file can be used.
 * Returns null if these settings no longer work either, for example because their certificate is gone.
 */
async function resume(run: TunnelRun, started: ServerSettings) {
  for (const natsConf of [run.natsConf, null]) {
    try {
      const loaded = loadWith(run, started, natsConf);
      const complete = await prepareHost(null, loaded.configuration.gateway!, run.path);
      return { loaded, complete, ignoresNatsConf: natsConf === null };
    } catch {
      // Try again without nats.conf. The next reload reports the error.
    }
  }
  return null;
}

async function check(run: TunnelRun, out: Out): Promise<number> {
  const { conf, loaded } = await prepare(run, await runningServerOf(run));
  const gateway = loaded.configuration.gateway!;
  const checked: CheckedTunnel = {
    region: gateway.name,
    listen: formatAddress(gateway.listen),
    regions: gateway.remotes.filter(({ urls }) => urls.length > 0).map(({ name }) => name),
    monitor: monitorUrlOf(conf.root),
    lame_duck_millis: lameDuckMillisOf(conf.root),
    has_rules: hasRules(gateway),
  };
  out.write("stderr", diagnosticLines(loaded.warnings));
  const advice = `start nats-server -c ${run.path}`;
  if (run.flags["json"] === "true") out.line(JSON.stringify(checked));
  else out.line(`A tunnel can listen on ${checked.listen} for region "${checked.region}"; ${advice}`);
  return 0;
}

/** Starts the tunnel, with the last good version of its file if the current one does not work. If this
 *  rejects, no listener is left open. */
async function start(run: TunnelRun): Promise<IsthmusServer> {
  if (run.socket !== null) rmSync(bypassNoteOf(run.socket), { force: true });
  const host = await hostOf(run);
  const server = await startOn(host, run).catch(async (error: Error) => {
    const texts = run.lastGood?.texts;
    if (texts === undefined) throw error;
    const started = await startOn(host, { ...run, texts }).catch(() => null);
    // If the copy no longer works, losing a rule is better than losing the tunnel.
    if (started === null) return startOn(host, run, { keepsRules: false });
    for (const line of error.message.split("\n"))
      started.log.error(`Using the last good version of ${run.file}: ${line}`);
    return started;
  });
  // nats.conf is unusable, so this reload will fail. That puts the error in the log and in `isthmus status`.
  if (host.ignoresNatsConf) void server.control.reloadSecrets();
  return server;
}

/** Prepares everything that does not depend on the tunnel's own file. */
async function hostOf(run: TunnelRun) {
  const withoutFile = { ...run, file: null };
  const running = await runningServerOf(run);
  const snapshot = new Snapshot(run.socket && `${run.socket}.snapshot`);
  if (running === "tunnel") snapshot.restore();
  const resumed = snapshot.settings && (await resume(withoutFile, snapshot.settings));
  const { complete, loaded } = resumed ?? (await prepare(withoutFile, running));
  snapshot.settings = (loaded as LoadedTunnel).serverSettings;
  return { snapshot, complete, ignoresNatsConf: resumed?.ignoresNatsConf === true };
}

async function startOn(
  host: Awaited<ReturnType<typeof hostOf>>,
  run: TunnelRun,
  { keepsRules = true } = {},
): Promise<IsthmusServer> {
  const { natsConf, file, lastGood, socket } = run;
  const { snapshot } = host;
  const removedRules = (next: Loaded) => lastGood?.removedRules(next) ?? [];
  const complete = (next: Loaded) =>
    host.complete({ ...next, warnings: [...next.warnings, ...removedRules(next)] });
  const loaded = complete(loadWith(run, snapshot.settings!, host.ignoresNatsConf ? null : natsConf));
  // Nobody may be watching a start, and a crash or a power failure can leave the file half written.
  const [removed] = keepsRules ? removedRules(loaded) : [];
  if (removed !== undefined) throw new Error(`${removed.message}, and then run isthmus reload`);
  const load: Load = async (instead) => {
    const loadFor = (started: ServerSettings | null) =>
      loaderOf(file, optionsOf(run, started, natsConf))(instead);
    if (snapshot.settings !== null) return complete(await loadFor(snapshot.settings));
    // The nats-server has restarted. If the tunnel refuses its new settings, TLS changes must still apply.
    return complete(await loadFor(null).catch(() => loadFor(snapshot.previous)));
  };
  const server = new IsthmusServer(loaded, load, file);
  Object.assign(server.control, { snapshot, lastGood });
  if (socket !== null)
    server.control.predecessors = new Predecessors(socket.replace(/[^/]*$/, "predecessors"));
  try {
    await startServer(server, loaded, run.exit);
  } catch (error) {
    await server.stop();
    removeHandlers();
    throw error;
  }
  return server;
}

/** Waits in bypass until the process is stopped. Throws an Error with the cause if a bypass is not
 *  possible. */
async function bypassOrThrow(run: TunnelRun, cause: string, out: Out): Promise<void> {
  const failure = (outcome: string) => new Error(`the tunnel cannot start:\n${cause}\n${outcome}`);
  // Under systemd, packaging/tunnel-supervisor starts the bypass, so the tunnel's unit must fail.
  if (run.socket?.startsWith(`${TUNNELS_FOLDER}/`)) throw new Error(`the tunnel cannot start:\n${cause}`);
  const running = await runningServerOf(run);
  if (running === "tunnel") throw failure("The running nats-server has no gateways until the tunnel starts.");
  try {
    if (running === null) enterBypass(run);
  } catch (error) {
    throw failure((error as Error).message);
  }
  const text = `${IN_BYPASS}\n${cause}\n${WAY_OUT}\n`;
  const note = run.socket === null ? null : bypassNoteOf(run.socket);
  const stopped = idleUntilStopped();
  try {
    if (note !== null) replaceFile(note, text);
  } catch (error) {
    out.write("stderr", printableLines(`${(error as Error).message}\n`));
  }
  out.write("stderr", printableLines(text));
  await stopped;
  if (note !== null && existsSync(note)) rmSync(note);
}
