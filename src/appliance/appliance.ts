// One running server. It starts, reloads and stops all parts of the process, and opens its listeners before
// it dials.

import type { Configuration } from "../config/blocks/config.ts";
import { type AppliedPlan, type Change, planOf, requireReloadable } from "../config/plan.ts";
import { effectiveOf } from "../config/read/effective.ts";
import type { Loaded } from "../config/read/read.ts";
import { type Ports, withPorts } from "../config/running.ts";
import { CHECKS_AGAIN } from "../config/schema/schema.ts";
import { SYSTEM_SOCKETS } from "../connection/link/sockets.ts";
import { callsOf, Driver } from "../connection/net/driver.ts";
import { dateOf, type Millis, SystemClock } from "../lib/clock.ts";
import type { Log } from "../lib/log.ts";
import { makeServerId, SystemRandom } from "../lib/random.ts";
import { Stage } from "../lib/staged.ts";
import { NATS_VERSION, PRODUCT_VERSION, untestedBunWarning } from "../lib/version.ts";
import { History } from "../monitoring/history/history.ts";
import { ProcessMeter } from "../monitoring/process-meter.ts";
import { runAtOnce } from "../monitoring/query/slices.ts";
import { isOfRouter, type MonitorSource } from "../monitoring/query/source.ts";
import { MonitorServer } from "../monitoring/server.ts";
import { Incidents } from "../monitoring/status/incidents/incidents.ts";
import { problemsOfServer } from "../monitoring/status/problems/problems.ts";
import type { SystemService } from "../monitoring/system-account/service.ts";
import { digestOfRules } from "../router/peers/rules-digest.ts";
import type { PlannedCause } from "../router/sidecar/failover/status.ts";
import type { AnyCore } from "../server/any-core.ts";
import type { Core } from "../server/router-core.ts";
import { TunnelCore } from "../server/tunnel-core.ts";
import { accountSource } from "./account-files.ts";
import { AdminSocket, adminServer, removeStaleSocket, socketPathOf } from "./admin.ts";
import { Control, type Load } from "./control.ts";
import { coreOptions } from "./core-options.ts";
import { DescriptorWatch } from "./descriptor-watch.ts";
import { drain } from "./drain.ts";
import { GcTrigger } from "./gc-trigger.ts";
import { Listeners, tlsSettings } from "./listeners.ts";
import { ServerLog } from "./log/output.ts";
import { LossWatch } from "./loss-watch.ts";
import { connectionTls, logMonitoringListeners, monitorOptions, notReadyText } from "./monitoring.ts";
import { PASSWORD_THREADS, passwordMatches } from "./password.ts";
import { RunFiles } from "./run-files.ts";
import { checkRuntime } from "./runtime-check.ts";
import { CertificateWatch } from "./secrets/certificate-watch.ts";
import type { CredentialsSet } from "./secrets/credentials.ts";
import { CredentialsWatch } from "./secrets/credentials-watch.ts";
import { TlsContexts } from "./secrets/tls-contexts.ts";
import { SelfChecks } from "./self-checks.ts";
import { stateOf } from "./state.ts";
import { notifySystemd } from "./systemd.ts";
import { type YieldOptions, yieldBeforeReload, yieldRole } from "./yield.ts";

/** Maximum time to flush output buffers during shutdown, in milliseconds. */
const STOP_GRACE_MILLIS = 2_000;

type RouterCode = typeof import("./router.ts");

/** The parts created from a configuration. */
interface StartedParts {
  readonly core: AnyCore;
  readonly source: MonitorSource;
  /** The monitor exists even without a monitoring port, because it also serves the admin socket. */
  readonly monitor: MonitorServer;
  /** `router` and `system` are null in a tunnel. */
  readonly router: RouterCode | null;
  readonly system: SystemService | null;
  readonly losses: LossWatch;
}

export class IsthmusServer {
  readonly log: Log;
  readonly control: Control;
  readonly #clock = new SystemClock();
  readonly #random = new SystemRandom();
  readonly #serverId = makeServerId(this.#random);
  #tls: TlsContexts;
  #certificates: CertificateWatch;
  readonly #credentials = new CredentialsWatch(this, (pair) => yieldBeforeReload(this, pair));
  readonly #gcTrigger = new GcTrigger();
  readonly #driver: Driver;
  readonly #descriptors: DescriptorWatch;
  readonly #listeners: Listeners;
  readonly #serverLog: ServerLog;
  readonly #runFiles: RunFiles;
  #adminSocket: AdminSocket | null = null;
  readonly #selfChecks: SelfChecks;
  #isReady = false;
  #isLame = false;
  #stopped: Promise<void> | null = null;
  readonly #end = Promise.withResolvers<void>();
  #loaded: Loaded;
  #loadedAt: Millis;
  /** null before the start. */
  #started: StartedParts | null = null;

  /** No listener is opened until start(). `load` must read `file` again. Throws an Error that names the tls
   *  block if its files are unusable. */
  constructor(loaded: Loaded, load: Load, file: string | null = null) {
    const { configuration } = loaded;
    this.#loaded = loaded;
    this.#loadedAt = dateOf(this.#clock);
    this.control = new Control(this, load);
    this.#serverLog = new ServerLog(configuration.log, this.#clock);
    this.log = this.#serverLog.log;
    this.#runFiles = new RunFiles(this.log);
    this.#tls = new TlsContexts(configuration);
    this.#certificates = new CertificateWatch(this.#tls.uses, this.#clock, this.log);
    this.#driver = new Driver(this.#clock, tlsSettings(configuration, this.#tls), SYSTEM_SOCKETS);
    this.#driver.connectionRates.set(configuration.connectionRates);
    const inUse = () => ({ loaded: this.#loaded, tls: this.#tls, certificates: this.#certificates });
    this.#selfChecks = new SelfChecks(inUse, this.#driver, load, file);
    this.#listeners = new Listeners(this.#driver, this.log);
    this.#descriptors = new DescriptorWatch(
      this.#driver.descriptors,
      () => this.#started?.monitor.listeners ?? [],
      this.log,
    );
  }

  /** Opens the listeners, then dials. Throws an Error that names the listener that cannot be opened, or the
   *  behavior in which an untested version of Bun differs. */
  async start(): Promise<void> {
    const bunWarning = untestedBunWarning(Bun.version);
    if (bunWarning !== null) {
      await checkRuntime();
      this.log.warn(bunWarning);
    }
    const { admin, gateway } = this.#loaded.configuration;
    const router = gateway?.tunnel ? null : await import("./router.ts");
    if (admin !== null) await removeStaleSocket(socketPathOf(admin));
    if (this.#stopped === null) this.#start(router);
  }

  #start(router: RouterCode | null): void {
    const { log } = this;
    const { configuration, digest } = this.#loaded;
    log.info(`Starting isthmus v${PRODUCT_VERSION}, as nats-server ${NATS_VERSION}`);
    log.info(`  Name:     ${configuration.serverName ?? this.#serverId}`);
    log.info(`  ID:       ${this.#serverId}`);
    log.info(`  Config:   ${digest}`);
    this.#logWarnings();
    const { ports, use } = this.#listeners.stage(configuration, this.#tls);
    use();
    const credentials = this.#credentials.read(configuration);
    const options = this.#coreOptions(configuration, ports, credentials);
    const core = new (router?.Core ?? TunnelCore)(options, {
      clock: this.#clock,
      random: this.#random,
      log,
      ...callsOf(this.#driver),
      dialLeaf: (request) => this.#driver.dialLeaf(this.#credentials.withNewest(request)),
      passwordMatches: (given, wanted) => this.#passwordMatches(given, wanted),
      passwordThreads: PASSWORD_THREADS,
      onServerInfo: (info) => this.control.onServerInfo(info),
      control: { reload: () => this.control.reloadError(), lameDuck: () => this.lameDuck() },
      ...accountSource(configuration.accounts.operator, log, (key, { jwt, why }) => {
        this.router?.operator?.fetched(key, jwt, why);
        this.#driver.turn();
      }),
    });
    this.#driver.core = core;
    if (!core.isTunnel) router!.logMachineWarnings(log, core);
    const history = new History(core);
    const incidents = new Incidents(core);
    const source = this.#monitorSource(core, history, incidents);
    const planTurn = () => this.#driver.planTurn();
    const losses = new LossWatch(source, incidents, planTurn);
    Object.assign(this.control, { history, superCluster: losses.superCluster });
    const monitor = new MonitorServer({ ...source, superCluster: losses.superCluster });
    const system = isOfRouter(source)
      ? router!.startSystemAccount(source, () => monitor.listener, planTurn)
      : null;
    this.#started = { core, source, monitor, system, losses, router };
    if (configuration.admin !== null) {
      this.#adminSocket = new AdminSocket(configuration.admin, adminServer(this, monitor));
      this.#adminSocket.start(log);
    }
    const staged = monitor.stage(monitorOptions(configuration, this.#tls));
    staged.use();
    logMonitoringListeners(log, null, configuration, staged.ports);
    this.#certificates.start();
    this.#credentials.watch(credentials);
    this.#selfChecks.start(source, history);
    this.#runFiles.stage(configuration, ports, staged.ports).use();
    this.#driver.start((now) => {
      this.#gcTrigger.check(now);
      this.#descriptors.check(now);
    });
    this.#isReady = true;
    log.info("Server is ready");
    notifySystemd(source);
  }

  #logWarnings(): void {
    for (const { message, path } of this.#loaded.warnings) this.log.warn(`${path}: ${message}`);
  }

  /** Plans a flush after an asynchronous password check, so that its result is sent at once. */
  #passwordMatches(given: string, wanted: string): ReturnType<typeof passwordMatches> {
    const answer = passwordMatches(given, wanted);
    if (typeof answer === "boolean") return answer;
    return () => answer().finally(() => this.#driver.planTurn());
  }

  /** The router's or tunnel's core; null before the start. */
  get core(): AnyCore | null {
    return this.#started?.core ?? null;
  }

  /** The router's core; null in a tunnel and before the start. */
  get router(): Core | null {
    return this.core?.isTunnel === false ? this.core : null;
  }

  /** Internal state, for diagnosis. */
  state(): object {
    return runAtOnce(stateOf(this));
  }

  get isLame(): boolean {
    return this.#isLame;
  }

  /** Resolves when the server has stopped, for whatever reason. */
  get ended(): Promise<void> {
    return this.#end.promise;
  }

  /** The configuration in use, without secrets. */
  effective(): object {
    return effectiveOf(this.#loaded.settings);
  }

  /** The last lines of the log, oldest first. */
  recentLog(): string[] {
    return this.#serverLog.recent();
  }

  /** Closes a connection and returns its name; null if no connection has this id. */
  kick(id: number): string | null {
    const session = this.core?.sessions.get(id);
    if (session === undefined) return null;
    session.close("Kicked");
    this.#driver.planTurn();
    return session.name;
  }

  /** Lets a standby take over. Resolves to null when it has, or else to the reason why it has not. */
  yieldRole(cause: PlannedCause, options?: YieldOptions): Promise<string | null> {
    const planTurn = (): void => this.#driver.planTurn();
    return yieldRole({ core: this.core, clock: this.#clock, log: this.log, planTurn }, cause, options);
  }

  /** Enters lame duck mode, unless that is not forced and no other server could take over. Resolves to null,
   *  or to the reason for the refusal. A tunnel never refuses, because no server stands in for it. */
  async drain(isForced: boolean): Promise<string | null> {
    const { core } = this;
    const [planTurn, lameDuck] = [() => this.#driver.planTurn(), () => this.lameDuck()];
    if (!isForced && !this.#isLame && core?.isTunnel === false) {
      const problems = problemsOfServer(this.#started!.source);
      return drain({ core, clock: this.#clock, problems, planTurn, lameDuck });
    }
    lameDuck();
    return null;
  }

  /** Reopens the log file; false if there is none. Throws the system's error. */
  reopenLog(): boolean {
    return this.#serverLog.reopen();
  }

  /** Enters lame duck mode: accepts no new connections, closes clients and leaf nodes gradually, then stops.
   *  As in nats-server, gateways stay connected until the end. */
  lameDuck(): void {
    if (this.#isLame || this.#stopped !== null || this.#started === null) return;
    this.#isLame = true;
    this.log.info("Entering lame duck mode, stop accepting new clients");
    for (const kind of ["client", "websocket", "leaf"] as const) this.#driver.listeners.stop(kind);
    const { core, system } = this.#started;
    if (core.isTunnel) return void this.stop();
    system?.lameDuck();
    const { lameDuck } = this.#loaded.configuration;
    core.lameDuck(lameDuck, this.#clock.now(), () => void this.stop());
    this.#driver.planTurn();
  }

  /** Yields to a standby if there is one, flushes the output buffers, and closes everything. Further calls
   *  return the same promise. */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    this.#stopped.then(this.#end.resolve, this.#end.reject);
    return this.#stopped;
  }

  async #stop(): Promise<void> {
    this.log.info("Initiating Shutdown...");
    this.#isReady = false;
    this.#certificates.stop();
    this.#credentials.stop();
    this.#selfChecks.stop();
    if (this.#started !== null) {
      const refusal = await this.yieldRole("stop");
      if (refusal !== null && this.core?.pair?.isForwarding === true)
        this.log.warn(`Stopping will interrupt traffic: ${refusal}`);
      await this.#started.losses.stop(() => this.#driver.stop(STOP_GRACE_MILLIS));
    } else this.#driver.stopListening();
    await this.#adminSocket?.stop();
    await this.#started?.monitor.stop();
    this.#runFiles.remove();
    this.log.info("Server Exiting..");
  }

  /** Returns what a reload with this configuration would change. Throws an Error if the reload would refuse
   *  its certificates or credentials. */
  planOf(next: Loaded): Change[] {
    const changes = planOf(this.#loaded, next);
    if (changes.every(({ effect }) => effect !== "restart")) this.#checkFiles(next.configuration);
    return changes;
  }

  /** Reads certificates and credentials, and throws if they are unusable. It changes nothing. */
  #checkFiles(configuration: Configuration): { tls: TlsContexts; credentials: CredentialsSet } {
    const tls = new TlsContexts(configuration, this.#tls);
    this.#certificates.checkReplacements(tls.uses);
    return { tls, credentials: this.#credentials.read(configuration) };
  }

  /** Applies new credentials to the configuration in use, without reading the configuration file. */
  useCredentials(credentials: CredentialsSet): void {
    this.core?.reconfigure(this.#coreOptions(this.#loaded.configuration, this.#listeners.ports, credentials));
    this.#driver.turn();
  }

  #coreOptions(configuration: Configuration, ports: Ports, credentials: CredentialsSet) {
    const cluster = this.core?.options.client.cluster;
    return coreOptions(withPorts(configuration, ports), this.#serverId, credentials, cluster);
  }

  /** Applies a new configuration completely or not at all, and returns the changes. Throws an Error if the
   *  configuration is refused, for example because a key needs a restart or a file is unusable. */
  async reload(next: Loaded): Promise<AppliedPlan> {
    const started = this.#started;
    if (started === null) throw new Error("the server is still starting");
    const { core } = started;
    const changes = planOf(this.#loaded, next);
    requireReloadable(changes);
    let yielded: Omit<AppliedPlan, "changes"> = {};
    let prepared = this.#prepare(next, started);
    if (core.pair !== null && started.router!.wouldInterrupt(core.gateways, core.leafs, prepared.options)) {
      // Release the new ports and files while the standby takes over, and prepare them again afterwards.
      prepared.parts.drop();
      yielded = await yieldBeforeReload(this, core.pair, digestOfRules(prepared.options.gateway!));
      prepared = this.#prepare(next, started);
    }
    const { parts, options, tls, credentials, accountFiles } = prepared;
    parts.use();
    this.#loaded = next;
    this.#logWarnings();
    this.#loadedAt = dateOf(this.#clock);
    this.#tls = tls;
    this.#certificates.replace(tls.uses, () => tls.renew());
    this.#driver.setTls(tlsSettings(next.configuration, tls));
    this.#driver.connectionRates.set(next.configuration.connectionRates);
    this.#certificates.stop();
    this.#certificates = new CertificateWatch(tls.uses, this.#clock, this.log);
    this.#certificates.start();
    this.#credentials.watch(credentials);
    core.reconfigure(options);
    this.#driver.limitRates();
    for (const key of this.router?.operator?.restore(accountFiles) ?? []) {
      changes.push({ key: `account ${key}`, what: "changed", effect: "now", ...CHECKS_AGAIN });
    }
    this.#driver.turn();
    return { changes, ...yielded };
  }

  requireRunning(): void {
    if (this.#isLame || this.#stopped !== null) throw new Error("the server is shutting down");
  }

  /** Reads, writes and opens everything that the configuration needs. If it throws, nothing has changed. */
  #prepare({ configuration: next }: Loaded, { monitor }: StartedParts) {
    this.requireRunning();
    const { configuration: before } = this.#loaded;
    const stage = new Stage();
    try {
      const { tls, credentials } = this.#checkFiles(next);
      const accountFiles = this.router?.operator?.resolver.read() ?? [];
      stage.add(this.#serverLog.stage(before.log, next.log));
      const monitoring = stage.add(monitor.stage(monitorOptions(next, tls)));
      const { ports } = stage.add(this.#listeners.stage(next, tls));
      stage.add(this.#runFiles.stage(next, ports, monitoring.ports));
      const options = this.#coreOptions(next, ports, credentials);
      const use = (): void => {
        stage.use();
        logMonitoringListeners(this.log, before, next, monitoring.ports);
      };
      return { parts: { use, drop: () => stage.drop() }, options, tls, credentials, accountFiles };
    } catch (error) {
      stage.drop();
      throw error;
    }
  }

  #monitorSource(core: AnyCore, history: History, incidents: Incidents): MonitorSource {
    const meter = new ProcessMeter();
    return {
      core,
      history,
      incidents: incidents.log,
      lasting: history.lasting,
      selfChecks: this.#selfChecks,
      running: () => ({
        configuration: withPorts(this.#loaded.configuration, this.#listeners.ports),
        digest: this.#loaded.digest,
        loadedAt: this.#loadedAt,
        reloadFailed: this.control.reloadFailed,
        notAfter: this.#tls.notAfter,
      }),
      process: () => meter.figures(),
      notReady: () => notReadyText(this.#loaded.configuration, this.#isReady, this.#isLame),
      tls: (session) => connectionTls(this.#driver.tlsOf(session)),
      refusedConnections: () => this.#driver.connectionRates.refused(),
    };
  }
}
