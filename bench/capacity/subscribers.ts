// Clients and leaf nodes from a generator. They subscribe, connect again like real ones, and find out whether
// messages reach them.

import { loginOf } from "../../test/lab/topology/description.ts";
import { NUMBER_DIGITS } from "../lib/line-sink.ts";
import { connectLine, dialWire, type WireEnd } from "../lib/wire-end.ts";

/** Logins that run at once. With more, the one process of the generator would answer too late. */
const LOGINS_MAX = 500;
/** The default of nats-server's leaf nodes. */
const REDIAL_MILLIS = 1_000;
const ROUND_MILLIS = 20;
const WITHIN_MILLIS = 120_000;

/** connected: the server has read all its subscriptions. */
type State = "disconnected" | "logging in" | "connected";

interface SubscriberSpec {
  /** Also the first token of its subjects. */
  readonly name: string;
  readonly account: string;
  readonly subjects: number;
  readonly isLeafNode: boolean;
  /** It dials these in turn. */
  readonly ports: readonly number[];
}

export class Subscriber {
  /** Connections that the server has closed or refused. */
  lost = 0;
  /** The number in the last message that it got. */
  heard = 0;
  #state: State = "disconnected";
  #end: WireEnd | undefined;
  #dialAt = 0;
  #closes = 0;

  constructor(private readonly spec: SubscriberSpec) {}

  get port(): number {
    return this.spec.ports[this.#closes % this.spec.ports.length]!;
  }

  get state(): State {
    if (this.#end?.closed) this.#lose();
    return this.#state;
  }

  /** Returns false if it is not disconnected, or still has to wait. */
  dial(): boolean {
    if (this.state !== "disconnected" || performance.now() < this.#dialAt) return false;
    this.#state = "logging in";
    dialWire(this.port, { onEnd: (end) => this.#opened(end) }).catch(() => this.#lose());
    return true;
  }

  /** Sends a number to the last subject of another one. */
  publish({ spec }: Subscriber, number: number): void {
    if (this.state !== "connected") return;
    const line = `${this.spec.isLeafNode ? "LMSG" : "PUB"} ${spec.name}.state.${spec.subjects - 1}`;
    this.#end!.sendText(`${line} ${NUMBER_DIGITS}\r\n${String(number).padStart(NUMBER_DIGITS, "0")}\r\n`);
  }

  /** It can dial again at once. */
  close(): void {
    this.#end?.end();
    this.#end = undefined;
    this.#state = "disconnected";
    this.#closes++;
  }

  #opened(end: WireEnd): void {
    this.#end = end;
    end.sink.onMessage = (number) => {
      this.heard = number;
    };
    end.onLine = () => {
      end.onLine = () => {};
      end.sendText(linesOf(this.spec));
      end.ping(() => {
        this.#state = "connected";
      });
    };
  }

  #lose(): void {
    this.close();
    this.lost++;
    this.#dialAt = performance.now() + REDIAL_MILLIS;
  }
}

/** A leaf node also has a subject for finding loops, and one that all want. Source: leafnode.md §2. */
function linesOf({ name, account, subjects, isLeafNode }: SubscriberSpec): string {
  const each = (line: (i: number) => string) => Array.from({ length: subjects }, (_, i) => line(i)).join("");
  if (!isLeafNode) return connectLine(loginOf(account)) + each((i) => `SUB ${name}.state.${i} ${i}\r\n`);
  const server = {
    name,
    server_id: name,
    cluster: name,
    remote_account: "$G",
    version: "2.15.2",
    protocol: 1,
  };
  const interest = each((i) => `LS+ ${name}.state.${i}\r\n`);
  return `${connectLine({ ...loginOf(account), ...server })}LS+ $LDS.${name}\r\nLS+ config.>\r\n${interest}`;
}

/** Dials until all are connected. */
export function connect(all: readonly Subscriber[]): Promise<void> {
  return inRounds("are not connected", () => {
    let room = LOGINS_MAX - all.filter(({ state }) => state === "logging in").length;
    for (const each of all) if (room > 0 && each.dial()) room--;
    return all.filter(({ state }) => state !== "connected").length;
  });
}

let exchanges = 0;

/** Publishes until each one has got a new message from the other side: from the one with the same index,
 *  modulo their number. */
export function exchange(near: readonly Subscriber[], far: readonly Subscriber[]): Promise<void> {
  const number = ++exchanges;
  const send = (from: readonly Subscriber[], to: readonly Subscriber[]): number => {
    for (const [i, each] of to.entries())
      if (each.heard !== number) from[i % from.length]!.publish(each, number);
    return to.filter(({ heard }) => heard !== number).length;
  };
  return inRounds("get no message", () => send(near, far) + send(far, near));
}

/** `round` returns how many are left. Longer rounds get longer pauses, so that servers get the cores. */
async function inRounds(what: string, round: () => number): Promise<void> {
  for (const end = performance.now() + WITHIN_MILLIS; ;) {
    const from = performance.now();
    const left = round();
    if (left === 0) return;
    if (from > end) throw new Error(`after ${WITHIN_MILLIS / 1_000} s, ${left} connections ${what}`);
    await Bun.sleep(Math.max(ROUND_MILLIS, 4 * (performance.now() - from)));
  }
}
