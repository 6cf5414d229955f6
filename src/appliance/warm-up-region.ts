// A region of the warm-up: a core with its driver and its log, and clients. It uses the same classes and
// system calls as a server, because the JIT compiles a function again when it meets other ones.

import { devNull } from "node:os";
import { loadText } from "../config/load.ts";
import { SystemClock } from "../lib/clock.ts";
import { Log, SILENT } from "../lib/log.ts";
import { makeServerId, SystemRandom } from "../lib/random.ts";
import { Driver } from "../net/driver.ts";
import { type Sockets, SYSTEM_SOCKETS } from "../net/link/sockets.ts";
import { Core } from "../server/core.ts";
import type { CoreOptions } from "../server/options.ts";
import { coreOptions } from "./core-options.ts";
import { openLogOutput } from "./log/output.ts";
import { TlsContexts } from "./tls-contexts.ts";

/** They only become a part of the names of sockets. */
const CLIENT_PORT = 1;
const GATEWAY_PORT = 2;

/** Abstract Unix sockets have neither a port nor a file. */
const PREFIX = `\0isthmus-warm-up-${crypto.randomUUID()}`;

function withoutPort<T extends { hostname: string; port: number }>({ hostname, port, ...options }: T) {
  return { ...options, unix: `${PREFIX}-${hostname}-${port}` };
}

const SOCKETS: Sockets = {
  ...SYSTEM_SOCKETS,
  listen: (options) => Bun.listen(withoutPort(options)) as unknown as ReturnType<Sockets["listen"]>,
  connect: (options) => Bun.connect(withoutPort(options)),
  lookup: null,
  // One region would wait for its sockets while the other has work.
  openPoll: () => null,
};

export class WarmUpRegion {
  readonly core: Core;
  readonly #driver: Driver;

  /** `name` and `other` are gateway names and host names. */
  constructor(
    private readonly name: string,
    other: string,
    accounts: readonly string[],
  ) {
    // As with nats-servers.
    const link = "{resume: false, compression: off}";
    const gateways = `[{name: ${other}, url: "nats://${other}:${GATEWAY_PORT}"}]`;
    const text = `{gateway: {name: ${name}, port: ${GATEWAY_PORT}, link: ${link}, gateways: ${gateways}}}`;
    const { configuration } = loadText(text, "warm-up", { environment: {} });
    const [clock, random] = [new SystemClock(), new SystemRandom()];
    const driver = new Driver(clock, new TlsContexts(configuration), SOCKETS);
    this.#driver = driver;
    const output = openLogOutput({ ...configuration.log, file: devNull }, process.pid);
    this.core = driver.core = new Core(
      small(coreOptions({ ...configuration, serverName: name }, makeServerId(random)), accounts),
      {
        clock,
        random,
        log: new Log(output, clock),
        dial: (request) => driver.dial(request),
        dialLeaf: () => {},
        dialRoute: () => {},
        passwordMatches: (given, wanted) => given === wanted,
        flushLarge: (leastBytes) => driver.flushLarge(leastBytes),
      },
    );
  }

  /** Throws the system's error. */
  listen(): void {
    this.#driver.listen("client", this.name, CLIENT_PORT);
    this.#driver.listen("gateway", this.name, GATEWAY_PORT);
  }

  /** Logs in and sends `lines`. What the client receives is discarded. */
  async client(account: string, lines: string): Promise<Bun.Socket> {
    const address = withoutPort({ hostname: this.name, port: CLIENT_PORT });
    const socket = await Bun.connect({ ...address, socket: { data: () => {} } });
    socket.write(`CONNECT {"verbose":false,"headers":true,"user":"${account}","pass":""}\r\n${lines}`);
    return socket;
  }

  /** Dials the other region, without the pause after the last connection. */
  dial(): void {
    const now = this.core.now();
    this.core.start(now);
    this.core.tick(now);
  }

  disconnect(): void {
    for (const session of this.core.outbounds) session.close("Client Closed");
    this.#driver.planTurn();
  }

  async stop(): Promise<void> {
    await this.#driver.stop(0);
    // A dial may still end, and the server may get the descriptor of the log.
    this.core.world.log.setSink(SILENT);
  }
}

/** The options with these accounts and little memory. */
function small(options: CoreOptions, names: readonly string[]): CoreOptions {
  const users = names.map((account) => ({ user: account, password: "", account }));
  const accounts = { ...options.accounts, names, users };
  return { ...options, accounts, cacheSlots: 1_024, arenaBytes: 4 * 1024 * 1024 };
}
