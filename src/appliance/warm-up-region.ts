// A region of the warm-up: a core and its driver, connected in memory to another region in this process.

import { loadText } from "../config/load.ts";
import type { Clock } from "../lib/clock.ts";
import { Log, SILENT } from "../lib/log.ts";
import { makeServerId, SystemRandom } from "../lib/random.ts";
import { Driver } from "../net/driver.ts";
import { Link } from "../net/link.ts";
import type { Transport } from "../net/transport.ts";
import { Core } from "../server/core.ts";
import type { CoreOptions } from "../server/options.ts";
import type { Session } from "../sessions/common/session.ts";
import type { DialRequest } from "../sessions/gateway/remotes.ts";
import { coreOptions } from "./core-options.ts";
import { TlsContexts } from "./tls-contexts.ts";

const ADDRESS = { ip: "127.0.0.1", port: 1 };

/** One end of a connection. Data from the other end is queued until it is read. */
class ConnectionEnd implements Transport {
  readonly link: Link;
  /** null: written data is discarded. */
  other: ConnectionEnd | null = null;
  #received: Uint8Array[] = [];

  constructor(private readonly region: WarmUpRegion) {
    this.link = new Link(region.clock, this);
  }

  write(buf: Uint8Array, from: number, length: number): number {
    this.other?.deliver(buf.slice(from, from + length));
    return length;
  }

  end(): void {}
  terminate(): void {}

  deliver(chunk: Uint8Array): void {
    this.#received.push(chunk);
  }

  /** Returns whether there was any data. */
  read(): boolean {
    const { driver } = this.region;
    const chunks = this.#received;
    this.#received = [];
    for (const chunk of chunks) {
      this.link.data(chunk);
      driver.flushLarge();
      driver.received(this.link, chunk.length);
    }
    return chunks.length > 0;
  }
}

export class WarmUpRegion {
  readonly driver: Driver;
  readonly core: Core;
  readonly ends = new Set<ConnectionEnd>();
  #dials: DialRequest[] = [];

  constructor(
    name: string,
    other: string,
    accounts: readonly string[],
    readonly clock: Clock,
  ) {
    // As with nats-servers: a resumable stream would need sockets that the driver opens.
    const link = "{resume: false, compression: off}";
    const gateways = `[{name: ${other}, url: "nats://${other}:1"}]`;
    const text = `{ping_interval: 1h, gateway: {name: ${name}, port: 1, link: ${link}, gateways: ${gateways}}}`;
    const { configuration } = loadText(text, "warm-up", { environment: {} });
    const random = new SystemRandom();
    this.driver = new Driver(clock, new TlsContexts(configuration));
    this.core = new Core(
      small(coreOptions({ ...configuration, serverName: name }, makeServerId(random)), accounts),
      {
        clock,
        random,
        log: new Log(SILENT, clock),
        dial: (request) => this.#dials.push(request),
        dialLeaf: () => {},
        dialRoute: () => {},
        passwordMatches: (given, wanted) => given === wanted,
        flushLarge: (leastBytes) => this.driver.flushLarge(leastBytes),
      },
    );
    this.driver.core = this.core;
    this.core.start(clock.now());
  }

  client(account: string): ConnectionEnd {
    const end = this.#bind(this.core.acceptClient(ADDRESS, this.clock.now()));
    end.deliver(Buffer.from(`CONNECT {"verbose":false,"headers":true,"user":"${account}","pass":""}\r\n`));
    return end;
  }

  /** Opens the connections that the core asks for; all lead to the other region. */
  dial(other: WarmUpRegion): void {
    const now = this.clock.now();
    this.core.tick(now);
    for (const request of this.#dials.splice(0)) {
      const near = this.#bind(this.core.dialed(request, ADDRESS, now));
      const far = other.#bind(other.core.acceptGateway(ADDRESS, now));
      near.other = far;
      far.other = near;
    }
  }

  /** Closes all connections to the other region. */
  disconnect(): void {
    for (const end of this.ends) {
      if (end.other === null) continue;
      this.ends.delete(end);
      this.driver.linkClosed(end.link, "Client Closed");
    }
  }

  #bind(session: Session): ConnectionEnd {
    const end = new ConnectionEnd(this);
    this.driver.bind(end.link, session);
    this.ends.add(end);
    return end;
  }
}

/** The options with these accounts and little memory. */
function small(options: CoreOptions, names: readonly string[]): CoreOptions {
  const users = names.map((account) => ({ user: account, password: "", account }));
  const accounts = { ...options.accounts, names, users };
  return { ...options, accounts, cacheSlots: 1_024, arenaBytes: 4 * 1024 * 1024 };
}
