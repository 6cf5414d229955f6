// The region `vendor`, played by the test: a raw gateway that wants every message, beside the region east.

import type { NatsConnection } from "@nats-io/transport-node";
import type { JsonObject } from "../../lab/member.ts";
import { freePort } from "../../lab/ports.ts";
import type { Frame } from "../../lab/raw/gateway-frames.ts";
import { dialAsGateway, RawAcceptor, wholeInterest } from "../../lab/raw/raw-gateway.ts";
import type { RawLink } from "../../lab/raw/raw-link.ts";
import { ACCOUNT, runRegion } from "../../lab/scenarios/stream-recipe.ts";
import type { World } from "../../lab/topology/world.ts";
import { until } from "../../lab/wait.ts";

const NAME = "vendor";
const WAIT_MILLIS = 30_000;

export class HostileRegion {
  readonly #acceptor = new RawAcceptor({ gateway: NAME });
  /** It gets messages on the first, and sends them on the second. */
  #links: readonly [RawLink, RawLink] | null = null;
  #requests = 0;

  /** Starts east with these rules for this region, and returns a client of east. */
  async connect(world: World, rules: JsonObject, flags?: JsonObject): Promise<NatsConnection> {
    const [east, own] = [
      { name: "east", port: freePort() },
      { name: NAME, port: this.#acceptor.port },
    ];
    const client = await runRegion(world, east, own, rules, flags);
    const accepted = await this.#acceptor.dialed(WAIT_MILLIS);
    accepted.send(wholeInterest(NAME, ACCOUNT, [">", "_INBOX.>"]));
    await accepted.barrier();
    this.#links = [accepted, await dialAsGateway(east.port, { gateway: NAME })];
    return client;
  }

  /** All that it has received in messages. */
  get text(): string {
    return this.#links![0].text;
  }

  /** `header`: lines without the last CRLF. `end` follows them. */
  publish(subject: string, reply: string, body = "", header?: string, end = "\r\n\r\n"): void {
    const block = header === undefined ? "" : `NATS/1.0\r\n${header}${end}`;
    const sizes = block === "" ? [body.length] : [block.length, block.length + body.length];
    const words = [block === "" ? "RMSG" : "HMSG", ACCOUNT, subject, reply, ...sizes];
    this.#links![1].send(`${words.filter((word) => word !== "").join(" ")}\r\n${block}${body}\r\n`);
  }

  /** Returns the subject of the response. */
  request(subject: string, body: object): string {
    const reply = `_INBOX.${NAME}.${++this.#requests}`;
    this.publish(subject, reply, JSON.stringify(body));
    return reply;
  }

  /** Waits for a message, which may have arrived already. */
  gets(matches: (frame: Frame) => boolean): Promise<Frame> {
    return until(`a message ${matches} comes`, () => this.#links![0].frames.find(matches), WAIT_MILLIS);
  }

  /** Waits until east has sent interest in exactly this subject. */
  async isWanted(subject: string): Promise<void> {
    const isInterest = ({ verb, args }: Frame) => verb === "RS+" && args[1] === subject;
    await until(`east wants ${subject}`, () => this.#links![1].frames.some(isInterest), WAIT_MILLIS);
  }

  /** Waits until a request has passed to east's nats-server and back, behind all that was sent before. */
  async settled(): Promise<void> {
    const replies = new Set<string>();
    const isAnswered = (): boolean => {
      if (this.#links![0].frames.some(({ args }) => replies.has(args[1]!))) return true;
      replies.add(this.request("$JS.east.API.CONSUMER.INFO.ORDERS.vendor", {}));
      return false;
    };
    await until("east responds", isAnswered, WAIT_MILLIS);
  }

  close(): void {
    this.#acceptor.close();
    this.#links?.[1].close();
  }
}
