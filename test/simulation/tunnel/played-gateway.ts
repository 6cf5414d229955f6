// What all played nats-servers share: they listen and dial as the `gateway` block of their file says, and
// learn further URLs from inbound connections. Source: solicitGateway and processImplicitGateway in
// server/gateway.go of nats-server.

import { ClusterFile, type ConfKey } from "../../../src/config/nats-conf/cluster-file.ts";
import type { Millis } from "../../../src/lib/clock.ts";
import { type Random, shuffled } from "../../../src/lib/random.ts";
import type { RawIdentity } from "../../lab/raw/raw-gateway.ts";
import { LOGIN } from "../../tunnel/tunneled.ts";
import { type End, isLoopback } from "../network.ts";
import { GATEWAY_PORT } from "../server.ts";
import type { World } from "../world.ts";

/** A nats-server waits this long before its first dial, after a failed round, and after a disconnect. */
const DIAL_DELAY_MILLIS: Millis = 1_000;

export function urlOf(host: string, port = GATEWAY_PORT): string {
  return `nats://${host}:${port}`;
}

/** Returns the nats.conf of the server on the host `name`. `remotes` has the URLs of each other region. */
export function natsConf(name: string, region: string, remotes: Record<string, string[]> = {}): ClusterFile {
  const gateway = {
    name: region,
    port: GATEWAY_PORT,
    advertise: `${name}:${GATEWAY_PORT}`,
    authorization: { user: LOGIN.user, password: LOGIN.pass },
    gateways: Object.entries(remotes).map(([name, urls]) => ({ name, urls })),
  };
  const text = JSON.stringify({ server_name: name, system_account: "SYS", gateway });
  return new ClusterFile(text, { file: "nats.conf", environment: {}, readFile: () => ({ text }) });
}

export class PlayedGateway {
  /** The name of the server and of its host. */
  readonly name: string;
  /** What its INFO and CONNECT say. Beside a tunnel it has no password. */
  readonly identity: RawIdentity;
  readonly #block: ConfKey;
  readonly #listen: { readonly host: string; readonly port: number };
  readonly #random: Random;
  /** The configured and learned URLs of each region, as `host:port`. null while the server is down. */
  #urls: Map<string, Set<string>> | null = null;

  constructor(
    private readonly world: World,
    { root }: ClusterFile,
  ) {
    const block = root.get("gateway");
    this.name = root.get("server_name").text;
    this.identity = {
      gateway: block.get("name").text,
      serverId: `ID${this.name}`,
      serverName: this.name,
      urls: [block.get("advertise").text],
      ...(block.get("authorization").get("user").exists ? LOGIN : {}),
    };
    this.#block = block;
    this.#listen = addressOf(block.get("listen").text || block.get("advertise").text);
    this.#random = world.fork();
  }

  start(accept: (end: End) => void): void {
    this.#urls = new Map();
    for (const entry of this.#block.get("gateways").items) {
      const urls = entry.get("urls").items.map(({ text }) => text.replace("nats://", ""));
      this.#urls.set(entry.get("name").text, new Set(urls));
    }
    this.world.network.listen(this.name, this.#listen.port, accept, this.#listen.host);
  }

  /** Stops listening and dialing, and forgets the learned URLs. */
  stop(): void {
    this.#urls = null;
    this.world.network.stopListening(this.name, this.#listen.port, this.#listen.host);
  }

  /** Call it with the JSON of each INFO on an inbound connection. This is how a tunnel's visit tells the
   *  server where to dial. */
  learn(info: string): void {
    const { gateway, gateway_urls: urls = [] } = JSON.parse(info);
    for (const url of urls) this.#urls?.get(gateway)?.add(url);
  }

  /** Dials the region's URLs in random order until one connects, and passes the socket and the host that it
   *  leads to. Does nothing if the server has no entry for the region. */
  solicit(region: string, connected: (end: End, host: string) => void): void {
    const { clock, network } = this.world;
    const urls = this.#urls?.get(region);
    if (urls === undefined) return;
    const isRunning = (): boolean => this.#urls?.get(region) === urls;
    const dial = ([url, ...others]: string[]): void => {
      if (!isRunning()) return;
      if (url === undefined) return this.solicit(region, connected);
      const { host, port } = addressOf(url);
      const opened = (end: End): void => {
        // Beside a tunnel the server trusts only the CA of the loopback hop, so any other handshake fails.
        const isTrusted = isLoopback(host) || !this.#block.get("tls").exists;
        if (isRunning() && isTrusted) return connected(end, isLoopback(host) ? this.name : host);
        end.terminate();
        dial([]);
      };
      network.dial({ from: this.name, to: host, port, opened, failed: () => dial(others) });
    };
    clock.after(DIAL_DELAY_MILLIS, () => dial(shuffled(this.#random, [...urls])));
  }
}

function addressOf(text: string): { host: string; port: number } {
  const [host, port] = text.split(":");
  return { host: host!, port: Number(port) };
}
