// One hop of the differential test: a raw sender, Isthmus, and a nats-server behind it. Both servers have the
// same two observers, which show how that server has read a line: a client for messages, and a leaf node for
// interest.

import type { JsonObject, Kind, Member } from "../../../lab/member.ts";
import { freePorts, loopback, type Ports } from "../../../lab/ports.ts";
import { connectRaw } from "../../../lab/raw/raw-client.ts";
import { connectLine, infoLine, RawAcceptor, wholeInterest } from "../../../lab/raw/raw-gateway.ts";
import { dialAsSpoke, leafConnect } from "../../../lab/raw/raw-leaf.ts";
import { RawLink } from "../../../lab/raw/raw-link.ts";
import { accountsOf, loginOf } from "../../../lab/topology/description.ts";
import type { World } from "../../../lab/topology/world.ts";
import type { Protocol } from "./lines.ts";

/** What the nats-server is for Isthmus. */
export type Receiver = "hub" | "spoke" | "gateway" | "route";

export interface Path {
  readonly from: Protocol;
  readonly to: Receiver;
  /** The sender is a region with this allow list. */
  readonly allow?: readonly string[];
}

const LOGIN = loginOf("APP");
const CONNECTIONS_AT_ONCE = 8;
const US = { gateway: "us" };

class Observer {
  private constructor(
    private readonly client: RawLink,
    private readonly leaf: RawLink,
  ) {}

  static async at({ client, leaf }: Ports, name: string): Promise<Observer> {
    const { link } = await connectRaw(client, LOGIN);
    link.send("SUB > 1\r\n");
    await link.barrier();
    return new Observer(link, await dialAsSpoke(leaf, { ...LOGIN, name, server_id: name, cluster: name }));
  }

  /** `subject reply payload` of each message, and `subject queue` of all interest that was ever added. */
  get seen(): Set<string> {
    const seen = new Set<string>();
    for (const { verb, args, payload } of this.client.frames) {
      const reply = args.length === (verb === "HMSG" ? 5 : 4) ? args[2] : "";
      if (verb.endsWith("MSG")) seen.add(`${args[0]} ${reply} ${payload}`);
    }
    for (const { verb, args } of this.leaf.frames) if (verb === "LS+") seen.add(interestKey(args));
    return seen;
  }

  /** The interest that was added and not removed. */
  get interest(): Set<string> {
    const interest = new Set<string>();
    for (const { verb, args } of this.leaf.frames) {
      if (verb === "LS+") interest.add(interestKey(args));
      if (verb === "LS-") interest.delete(interestKey(args));
    }
    return interest;
  }

  close(): void {
    this.client.close();
    this.leaf.close();
  }
}

function interestKey([subject, queue = ""]: readonly string[]): string {
  return `${subject} ${queue}`;
}

export class Hop {
  readonly #own = freePorts();
  readonly #other = freePorts();
  readonly #region = new RawAcceptor(US);
  readonly #open: { close(): void }[] = [this.#region];
  #connections = 0;

  constructor(
    private readonly world: World,
    private readonly path: Path,
  ) {}

  /** Starts both servers. `links` are the sender's connections for each topic. */
  async start(kind: Kind) {
    const [own, other] = [this.#own, this.#other];
    const nats: Member = await this.world.run("nats", kind, this.#keysOfNats(), other);
    await this.world.run("isthmus", "isthmus", this.#keysOfIsthmus(), own);
    const [atIsthmus, atNats] = [await Observer.at(own, "ONE"), await Observer.at(other, "TWO")];
    const messages = await RawLink.dial(this.#port);
    this.#open.push(atIsthmus, atNats, messages);
    messages.send(this.#greeting());
    const interest = this.path.from === "gateway" ? await this.#region.dialed(20_000) : messages;
    if (interest !== messages) interest.send(wholeInterest("us", "APP", []));
    return { nats, atIsthmus, atNats, links: { message: messages, interest } };
  }

  /** Sends each text on a connection of its own, and waits until Isthmus has closed that connection. */
  async sendEachAlone(texts: readonly string[]): Promise<void> {
    const queue = texts.values();
    const work = async (): Promise<void> => {
      for (const text of queue) await this.#sendAlone(text);
    };
    await Promise.all(Array.from({ length: CONNECTIONS_AT_ONCE }, work));
  }

  async #sendAlone(text: string): Promise<void> {
    const { promise: closed, resolve } = Promise.withResolvers<void>();
    const socket = { data() {}, close: () => resolve(), error: () => resolve() };
    const connection = await Bun.connect({ hostname: "127.0.0.1", port: this.#port, socket });
    connection.write(Buffer.from(this.#greeting() + text, "latin1"));
    connection.shutdown();
    await closed;
  }

  [Symbol.dispose](): void {
    for (const each of this.#open) each.close();
  }

  get #port(): number {
    return this.#own[this.path.from];
  }

  #greeting(): string {
    const name = `RAW${++this.#connections}`;
    switch (this.path.from) {
      case "client":
        return `CONNECT ${JSON.stringify({ ...LOGIN, verbose: false, pedantic: false, headers: true })}\r\n`;
      case "gateway":
        return connectLine({ ...US, serverId: name }) + infoLine({ ...US, serverId: name });
      case "leaf":
        return leafConnect({ ...LOGIN, name, server_id: name });
      case "route": {
        const fields = { name, server_id: name, server_name: name, cluster: "east", headers: true };
        const json = JSON.stringify({ ...fields, proto: 3, lnoc: true, lnocu: true });
        return `CONNECT ${json}\r\nINFO ${json}\r\n`;
      }
    }
  }

  #keysOfNats(): JsonObject {
    const { leaf, gateway, route } = this.#other;
    const east = { name: "east", url: `nats://${loopback(this.#own.gateway)}` };
    const keys = {
      hub: {},
      spoke: commonKeys(leaf, this.#own.leaf),
      gateway: { gateway: { name: "west", listen: loopback(gateway), gateways: [east] } },
      route: { cluster: { name: "east", listen: loopback(route) } },
    };
    return { ...commonKeys(leaf), ...keys[this.path.to] };
  }

  #keysOfIsthmus(): JsonObject {
    const { from, to, allow } = this.path;
    const [own, other] = [this.#own, this.#other];
    const region =
      from === "gateway"
        ? { name: "us", url: `nats://${loopback(this.#region.port)}`, ...(allow && { allow }) }
        : { name: "west", url: `nats://${loopback(other.gateway)}` };
    const gateway = { name: "east", listen: loopback(own.gateway), gateways: [region] };
    const routes = to === "route" ? [`nats-route://${loopback(other.route)}`] : [];
    return {
      ...commonKeys(own.leaf, to === "hub" ? other.leaf : undefined),
      ...([from, to].includes("gateway") && { gateway }),
      ...([from, to].includes("route") && { cluster: { name: "east", listen: loopback(own.route), routes } }),
    };
  }
}

function commonKeys(leafPort: number, hubPort?: number): JsonObject {
  const url = `nats-leaf://${LOGIN.user}:${LOGIN.pass}@127.0.0.1:${hubPort}`;
  const remotes = hubPort === undefined ? [] : [{ url, account: "APP" }];
  const leafnodes = { listen: loopback(leafPort), compression: "off", remotes };
  return { accounts: { ...accountsOf(["APP"]), SYS: {} }, system_account: "SYS", leafnodes };
}
