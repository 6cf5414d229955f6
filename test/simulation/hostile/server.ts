// An honest server of the search, with its WebSocket port and its services in the system account.

import { coreOptions } from "../../../src/appliance/core-options.ts";
import { claimsOf } from "../../../src/appliance/secrets/credentials-file.ts";
import type { Loaded } from "../../../src/config/read/read.ts";
import { History } from "../../../src/monitoring/history/history.ts";
import { Incidents } from "../../../src/monitoring/status/incidents/incidents.ts";
import { SystemService } from "../../../src/monitoring/system-account/service.ts";
import type { AnyCore } from "../../../src/server/any-core.ts";
import type { CoreOptions } from "../../../src/server/options.ts";
import { ALL_CLEAR } from "../../connection/net/fake-core.ts";
import { configurationOf, DeployedServer, MEMORY } from "../deployment.ts";
import type { HostileDeployment } from "./deployment.ts";
import { nameOf, userOf } from "./operator.ts";
import { Settings } from "./settings.ts";

export const WEBSOCKET_PORT = 8080;
/** The number of open requests in the system account at which the product refuses more. */
const REQUESTS_MAX = 16;

export class HonestServer extends DeployedServer {
  declare protected readonly world: HostileDeployment;
  /** The revision of its file, which each reload raises. */
  revision = 0;

  get #configuration(): Loaded["configuration"] {
    const { plans, layout } = this.world;
    return configurationOf(new Settings(this.plan, plans, layout, this.revision), this.host);
  }

  protected override coreOptions(serverId: string): CoreOptions {
    const { hasFastPath, resolver } = this.world.layout;
    const options = { ...coreOptions(this.#configuration, serverId), ...MEMORY, fastPath: hasFastPath };
    if (resolver === null) return options;
    const { accounts } = options;
    // The configuration would refuse an invalid JWT before the server had read it.
    const preload = [...accounts.operator!.preload, ...this.world.tenantJwt.preloaded];
    options.accounts = { ...accounts, operator: { ...accounts.operator!, preload } };
    if (options.leaf === null) return options;
    // The product reads credentials only from files.
    const remotes = options.leaf.remotes.map((remote) => {
      const user = userOf(nameOf(remote.account));
      return { ...remote, credentials: { ...user, ...claimsOf(user.jwt) } };
    });
    return { ...options, leaf: { ...options.leaf, remotes } };
  }

  override start(): void {
    super.start();
    const { host, driver } = this;
    const core: AnyCore = this.core as AnyCore;
    if (core.isTunnel)
      return driver.tunnelPorts.stage(host, core.tunnel.options.ports, ALL_CLEAR.clients).use();
    const origins = { sameOrigin: false, allowedOrigins: [] };
    const webSocket = {
      host,
      port: WEBSOCKET_PORT,
      tls: null,
      compression: true,
      handshakeTimeoutMillis: 2_000,
    };
    driver.listeners.stageWebSocket({ ...webSocket, ...origins }).use();
    this.#startSystemAccount();
  }

  /** Each slice of a response is a step of its own. */
  #startSystemAccount(): void {
    const { core } = this;
    const running = {
      configuration: this.#configuration,
      digest: "",
      loadedAt: 0,
      reloadFailed: false,
      notAfter: {},
    };
    const source = {
      core,
      history: new History(core),
      incidents: new Incidents(core).log,
      running: () => running,
      process: () => ({ memBytes: 0, cpuPercent: 0, cores: 1 }),
      notReady: () => null,
      tls: () => null,
    };
    const listener = () => ({ host: "", port: 0, basePath: "", requests: new Map() });
    let openCount = 0;
    const resume = (work: Iterator<unknown>): void =>
      this.command(() => (work.next().done ? openCount-- : resume(work)));
    const defer = (work: () => Iterator<unknown>): boolean => {
      if (openCount === REQUESTS_MAX) return false;
      openCount++;
      resume(work());
      return true;
    };
    new SystemService({ source, listener, defer });
  }
}
