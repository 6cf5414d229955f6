// All clients of the soak: flows between the places, visitors, and a stream with its mirror.

import { jetstreamManager, type StreamConfig } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/transport-node";
import type { Member } from "../../member.ts";
import { connectRaw } from "../../raw/raw-client.ts";
import { loginOf } from "../../topology/description.ts";
import { Flow, type FlowKind } from "../../traffic/flow.ts";
import { until } from "../../wait.ts";
import type { Path } from "./promises.ts";
import { ACCOUNTS, PLACES, type Place, type Setup } from "./setup.ts";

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

const STREAM = { name: "LOG", max_msgs: 100_000 };
const MIRROR_NAME = "LOG_MIRROR";
const STREAM_TICKS = 2;
/** The guide names no time. A nats-server waits for up to half a minute before it asks again. */
const MIRROR_MILLIS = 120_000;

export class Traffic {
  #timer: Timer | undefined;
  #ticks = 0;

  private constructor(
    private readonly topology: Setup,
    private readonly clients: Readonly<Record<Place, NatsConnection>>,
    readonly flows: readonly (readonly [Path, Flow])[],
  ) {}

  static async connect(topology: Setup): Promise<Traffic> {
    const clients = {} as Record<Place, NatsConnection>;
    for (const place of new Set(topology.routes.flatMap(([, ...places]) => places)))
      clients[place] = await topology.client(place);
    const flows = topology.routes.map((route, i): [Path, Flow] => {
      const [kind, from, ...to] = route;
      const name = `${kind} from ${from} to ${[...new Set(to)].join(" and ")}`;
      const receivers = to.map((place) => clients[place]);
      const parts = [from, ...to].flatMap((place) => PLACES[place]);
      const path = { name, kind, parts, ...topology.detailsOf(route) };
      return [path, new Flow(clients[from], receivers, { kind, subject: `flow.${i}` })];
    });
    const traffic = new Traffic(topology, clients, flows);
    const { from, to, api, isTagged } = topology.mirror;
    // A stream is placed in the cluster of the client that creates it.
    const placed = (place: Place) =>
      isTagged ? { placement: { cluster: PLACES[place][0], tags: [place] } } : {};
    const add = (place: Place, config: Partial<StreamConfig> & { name: string }) =>
      until(
        `${place} has ${config.name}`,
        async () => (await traffic.#streams(place)).add({ ...config, ...placed(place) }),
        MIRROR_MILLIS,
      );
    await add(from, { ...STREAM, subjects: ["log"] });
    const external = api === undefined ? {} : { external: { api } };
    await add(to, { ...STREAM, name: MIRROR_NAME, mirror: { name: STREAM.name, ...external } });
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
    const { mirror, visited } = this.topology;
    const ticks = this.#ticks++;
    for (const [{ kind }, flow] of this.flows) if (ticks % TICKS[kind] === 0) flow.send();
    if (ticks % STREAM_TICKS === 0) this.clients[mirror.from].publish("log", String(ticks));
    // A visitor of a frozen server gives up.
    if (ticks % VISIT_TICKS === 0 && visited !== undefined) visit(visited, ticks).catch(() => {});
  }

  /** Waits until the mirror has what its stream has, and returns the number of the last message. */
  mirrored(): Promise<number> {
    const { from, to } = this.topology.mirror;
    const contentAt = async (
      place: Place,
      name: string,
    ): Promise<[last: number, count: number, bytes: number]> => {
      const { state } = await (await this.#streams(place)).info(name);
      return [state.last_seq, state.messages, state.bytes];
    };
    const equal = async (): Promise<number> => {
      const [stream, mirror] = [await contentAt(from, STREAM.name), await contentAt(to, MIRROR_NAME)];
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

/** A client connects, subscribes and leaves. It gets no message: cached receivers keep some thousand
 *  closed connections, which would hide a leak. */
export async function visit(server: Member, number: number): Promise<void> {
  const { link } = await connectRaw(server.ports.client, loginOf(ACCOUNTS[0]));
  try {
    link.send(`SUB visit.${number} 1\r\nPING\r\n`);
    await link.next("PONG");
  } finally {
    link.close();
  }
}
