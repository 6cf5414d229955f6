// All clients of the soak: flows between the places, visitors, and a stream with its mirror.

import { jetstreamManager } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/transport-node";
import { connectRaw } from "../../raw/raw-client.ts";
import { loginOf } from "../../topology/description.ts";
import { Flow, type FlowKind } from "../../traffic/flow.ts";
import { until } from "../../wait.ts";
import type { Path } from "./promises.ts";
import { ACCOUNTS, PLACES, type Place, type Topology } from "./topology.ts";

/** All flows publish in the same moment, so that the servers wake once for many messages. */
export const TICK_MILLIS = 100;
/** Ticks from one message of a flow to the next. */
const TICKS: Readonly<Record<FlowKind, number>> = {
  messages: 1,
  "queue group": 1,
  requests: 1,
  "new subscriptions": 2,
};
const VISIT_TICKS = 2;

type Route = readonly [FlowKind, from: Place, ...to: Place[]];

const bothWays = (one: Place, other: Place): Route[] => [
  ["messages", one, other],
  ["messages", other, one],
];

const ROUTES: readonly Route[] = [
  ...bothWays("EAST", "WEST"),
  ...bothWays("EAST", "SOUTH"),
  ...bothWays("WEST", "edge"),
  ...bothWays("north", "EAST"),
  ...bothWays("SOUTH", "DEPOT"),
  ["queue group", "SOUTH", "EAST", "EAST"],
  ["queue group", "EAST", "WEST", "edge"],
  ["queue group", "north", "WEST", "WEST"],
  ["requests", "EAST", "WEST"],
  ["requests", "SOUTH", "EAST"],
  ["requests", "WEST", "SOUTH"],
  ["requests", "edge", "WEST"],
  ["new subscriptions", "WEST", "EAST"],
  ["new subscriptions", "EAST", "DEPOT"],
  ["new subscriptions", "WEST", "edge"],
];

const STREAM = { name: "LOG", max_msgs: 100_000 };
const STREAM_TICKS = 2;
/** The guide names no time. A nats-server waits for up to half a minute before it asks again. */
const MIRROR_MILLIS = 120_000;

export class Traffic {
  #timer: Timer | undefined;
  #ticks = 0;

  private constructor(
    private readonly topology: Topology,
    private readonly clients: Readonly<Record<Place, NatsConnection>>,
    readonly flows: readonly (readonly [Path, Flow])[],
  ) {}

  static async connect(topology: Topology): Promise<Traffic> {
    const clients = {} as Record<Place, NatsConnection>;
    for (const place of Object.keys(PLACES) as Place[]) clients[place] = await topology.client(place);
    const flows = ROUTES.map(([kind, from, ...to], i): [Path, Flow] => {
      const name = `${kind} from ${from} to ${[...new Set(to)].join(" and ")}`;
      const receivers = to.map((place) => clients[place]);
      const parts = [from, ...to].flatMap((place) => PLACES[place]);
      const path = { name, kind, parts, followsDistance: kind === "queue group" && from === "SOUTH" };
      return [path, new Flow(clients[from], receivers, { kind, subject: `flow.${i}` })];
    });
    const traffic = new Traffic(topology, clients, flows);
    await (await traffic.#streams("WEST")).add({ ...STREAM, subjects: ["log"] });
    const mirror = { ...STREAM, mirror: { name: STREAM.name, external: { api: "$JS.west.API" } } };
    await until("EAST has a mirror", async () => (await traffic.#streams("EAST")).add(mirror), MIRROR_MILLIS);
    return traffic;
  }

  start(): void {
    this.#timer = setInterval(() => this.#tick(), TICK_MILLIS);
  }

  /** For how long messages have been sent so far. A tick that a busy machine leaves out does not count. */
  get seconds(): number {
    return (this.#ticks * TICK_MILLIS) / 1_000;
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #tick(): void {
    const ticks = this.#ticks++;
    for (const [{ kind }, flow] of this.flows) if (ticks % TICKS[kind] === 0) flow.send();
    if (ticks % STREAM_TICKS === 0) this.clients.WEST.publish("log", String(ticks));
    // A visitor of a frozen server gives up.
    if (ticks % VISIT_TICKS === 0) visit(this.topology, ticks).catch(() => {});
  }

  /** Waits until the mirror has what its stream has, and returns the number of the last message. */
  mirrored(): Promise<number> {
    const contentAt = async (place: Place): Promise<[last: number, count: number, bytes: number]> => {
      const { state } = await (await this.#streams(place)).info(STREAM.name);
      return [state.last_seq, state.messages, state.bytes];
    };
    const equal = async (): Promise<number> => {
      const [stream, mirror] = [await contentAt("WEST"), await contentAt("EAST")];
      if (`${stream}` !== `${mirror}`) throw new Error(`last, count, bytes: ${mirror} instead of ${stream}`);
      return stream[0];
    };
    return until("the mirror has all messages of its stream", equal, MIRROR_MILLIS);
  }

  async #streams(place: Place) {
    return (await jetstreamManager(this.clients[place], { checkAPI: false })).streams;
  }

  [Symbol.dispose](): void {
    this.stop();
  }
}

/** A client connects to north, subscribes and leaves. It gets no message: cached receivers keep some
 *  thousand closed connections, which would hide a leak. */
export async function visit(topology: Topology, number: number): Promise<void> {
  const { link } = await connectRaw(topology.server("north").ports.client, loginOf(ACCOUNTS[0]));
  try {
    link.send(`SUB visit.${number} 1\r\nPING\r\n`);
    await link.next("PONG");
  } finally {
    link.close();
  }
}
