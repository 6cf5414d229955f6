// Clients that measure a deployment. Each sends numbered messages at a steady rate. Each message must reach
// all other clients of its account, and one member of the queue group of each region.

import { textOf } from "../../src/lib/bytes.ts";
import type { Millis } from "../../src/lib/clock.ts";
import { below } from "../../src/lib/random.ts";
import { Outlet } from "./frames.ts";
import type { End } from "./network.ts";
import { CLIENT_PORT } from "./server.ts";
import { ACCOUNTS, type ServerPlan } from "./server-plan.ts";
import type { World } from "./world.ts";

const RECONNECT_MILLIS = 200;

/** Each is the worst value between any sender and receiver, exact to one period. */
export interface Disturbance {
  /** The longest time without a message. */
  gapMillis: Millis;
  /** For how long messages arrived twice, in sum. */
  twiceMillis: Millis;
  /** How much older a message was than one that arrived before it. */
  lateMillis: Millis;
}

/** What one subscriber or group has received from one sender. */
class Arrivals {
  /** By the number of the message. */
  readonly counts: number[] = [];
  duplicated = 0;
  lastAt: Millis = Number.POSITIVE_INFINITY;
}

/** One connection of a client. */
interface Probe {
  readonly server: ServerPlan;
  readonly account: string;
  readonly end: End;
  readonly outlet: Outlet;
  /** By the number of the message. */
  readonly sentAt: Millis[];
  /** Of its messages, by subscriber, or by the name of the group. */
  readonly arrivals: Map<Probe | string, Arrivals>;
}

export class Probes {
  worst: Disturbance = { gapMillis: 0, twiceMillis: 0, lateMillis: 0 };
  readonly #all: Probe[] = [];

  constructor(
    private readonly world: World,
    private readonly servers: readonly ServerPlan[],
    private readonly periodMillis: Millis,
  ) {}

  start(): void {
    for (const server of this.servers) for (const account of ACCOUNTS) this.#connect(server, account);
  }

  /** Describes the messages sent in this time that did not arrive exactly once at each receiver. */
  strayed(from: Millis, to: Millis): string[] {
    const open = this.#open;
    const strayed = open.length < this.servers.length * ACCOUNTS.length ? ["a client is not connected"] : [];
    const groups = new Set(this.servers.map(({ region }) => region));
    for (const sender of open) {
      const { account, server, sentAt, arrivals } = sender;
      const subscribers = open.filter((other) => other.account === account && other !== sender);
      const first = sentAt.findLastIndex((at) => at < from) + 1;
      for (const receiver of [...subscribers, ...groups]) {
        for (let number = first; number < sentAt.length && sentAt[number]! < to; number++) {
          const count = arrivals.get(receiver)?.counts[number] ?? 0;
          if (count !== 1)
            strayed.push(`${account} ${number} of ${server.host} reached ${nameOf(receiver)} ${count} times`);
        }
      }
    }
    return strayed;
  }

  /** Makes the clients of a server subscribe to a subject in this account for a while. */
  subscribe(host: string, account: string, subject: string, millis: Millis): void {
    const probe = this.#open.find((each) => each.server.host === host && each.account === account);
    const sid = this.world.random.uint32();
    probe?.outlet.put(`SUB ${subject} ${sid}\r\n`);
    this.world.clock.after(millis, () => probe?.outlet.put(`UNSUB ${sid}\r\n`));
  }

  /** Makes each client of a server send this many messages at once. */
  burst(host: string, count: number): void {
    for (const probe of this.#open.filter(({ server }) => server.host === host))
      for (let i = 0; i < count; i++) this.#publish(probe);
  }

  get #open(): Probe[] {
    return this.#all.filter(({ end }) => !end.connection.isOver);
  }

  #connect(server: ServerPlan, account: string): void {
    const { clock, network } = this.world;
    const failed = (): void => void clock.after(RECONNECT_MILLIS, () => this.#connect(server, account));
    const opened = (end: End): void => {
      const outlet = new Outlet(clock, end);
      const probe: Probe = { server, account, end, outlet, sentAt: [], arrivals: new Map() };
      end.events = { data: this.#readerOf(probe), drain: () => outlet.flush(), gone: failed };
      outlet.put(`CONNECT ${JSON.stringify({ verbose: false, user: account, pass: account })}\r\n`);
      outlet.put(`SUB news 1\r\nSUB news ${server.region} 2\r\n`);
      this.#all.push(probe);
      this.#publishSteadily(probe);
    };
    network.dial({ from: server.host, to: server.host, port: CLIENT_PORT, failed, opened });
  }

  #publishSteadily(probe: Probe): void {
    const { clock, random } = this.world;
    const publish = (): void => {
      if (probe.end.connection.isOver) return;
      this.#publish(probe);
      clock.after(this.periodMillis, publish);
    };
    clock.after(below(random, this.periodMillis), publish);
  }

  #publish(probe: Probe): void {
    const text = `#${this.#all.indexOf(probe)} ${probe.sentAt.push(this.world.clock.now()) - 1}`;
    probe.outlet.put(`PUB news ${text.length}\r\n${text}\r\n`);
  }

  #readerOf(probe: Probe): (chunk: Uint8Array) => void {
    let rest = "";
    let isMember = false;
    return (chunk) => {
      const lines = (rest + textOf(chunk, 0, chunk.length)).split("\r\n");
      rest = lines.pop()!;
      for (const line of lines) {
        if (line === "PING") probe.outlet.put("PONG\r\n");
        else if (line[0] !== "#") isMember = line.startsWith("MSG news 2");
        else this.#arrived(line, isMember ? probe.server.region : probe);
      }
    };
  }

  #arrived(text: string, receiver: Probe | string): void {
    const space = text.indexOf(" ");
    const sender = this.#all[Number(text.slice(1, space))]!;
    const number = Number(text.slice(space + 1));
    if (!sender.arrivals.has(receiver)) sender.arrivals.set(receiver, new Arrivals());
    const arrivals = sender.arrivals.get(receiver)!;
    const { counts } = arrivals;
    const { periodMillis } = this;
    const now = this.world.clock.now();
    counts[number] = (counts[number] ?? 0) + 1;
    if (counts[number] === 2)
      this.#note("twiceMillis", ++arrivals.duplicated * periodMillis, sender, receiver);
    // Members of a group have no common order.
    if (typeof receiver === "string") return;
    this.#note("lateMillis", (counts.length - 1 - number) * periodMillis, sender, receiver);
    this.#note("gapMillis", now - arrivals.lastAt - periodMillis, sender, receiver);
    arrivals.lastAt = now;
  }

  #note(what: keyof Disturbance, millis: Millis, { account, server }: Probe, receiver: Probe | string): void {
    if (millis <= this.worst[what]) return;
    this.worst[what] = millis;
    this.world.trace.add(
      `${what} ${millis.toFixed()} in ${account} from ${server.host} to ${nameOf(receiver)}`,
    );
  }
}

function nameOf(receiver: Probe | string): string {
  return typeof receiver === "string" ? `the group of ${receiver}` : receiver.server.host;
}
