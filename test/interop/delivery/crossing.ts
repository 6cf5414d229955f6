// One direction of a link, as the tests of the contract see it: clients at both ends, and the lines between.

import { expect } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import { groupsOf, messagesOn, replyOf } from "../../lab/raw/gateway-frames.ts";
import { leafGroups, leafInterest, leafMessages, leafReply } from "../../lab/raw/leaf-frames.ts";
import type { World } from "../../lab/topology/world.ts";
import { ROUTED, type TestedLink } from "./links.ts";

interface MessageLine {
  readonly reply: string | undefined;
  /** The queue groups that it names, sorted. */
  readonly groups: readonly string[];
}

export class Crossing {
  readonly from: string;
  readonly to: string;

  constructor(
    readonly link: TestedLink,
    /** From the local end to the remote one. */
    readonly places: readonly string[],
    private readonly world: () => World,
  ) {
    this.from = places[0]!;
    this.to = places.at(-1)!;
  }

  /** A region before 2.9 gets each message until it has answered "no interest". */
  get isOptimistic(): boolean {
    const near = this.link.places.indexOf(this.from);
    return this.link.kinds.some((kind, i) => kind === "2.8" && i !== near);
  }

  /** `index` chooses the server of a place that has several, modulo their number. */
  client(place: string, index = 0): Promise<NatsConnection> {
    const { account, shape, places } = this.link;
    const login = account === undefined ? {} : { account };
    if (shape === "cluster") return this.world().client(ROUTED, { ...login, index: places.indexOf(place) });
    return this.world().client(place, { ...login, index });
  }

  /** Clients at the servers of a place in turn; by default one at each server. */
  clients(place: string, count = this.#serverCount(place)): Promise<NatsConnection[]> {
    return Promise.all(Array.from({ length: count }, (_, index) => this.client(place, index)));
  }

  /** A client at the first server of the local end, and one at the last server of the remote end. */
  ends(): Promise<[near: NatsConnection, far: NatsConnection]> {
    return Promise.all([this.client(this.from), this.client(this.to, this.#serverCount(this.to) - 1)]);
  }

  /** The messages with this subject that left an end. Only for a link with a tap. */
  carried(subject: string, end = this.from): MessageLine[] {
    const wire = this.link.wire!;
    const frames = wire.frames(this.world(), end, "sent");
    return wire.protocol === "gateway"
      ? messagesOn(frames, subject).map((line) => ({ reply: replyOf(line), groups: groupsOf(line).sort() }))
      : leafMessages(frames, subject).map((line) => ({
          reply: leafReply(line),
          groups: leafGroups(line).sort(),
        }));
  }

  /** If the link has a tap: exactly `count` messages left the local end, each one like `line`. */
  expectCarried(subject: string, count: number, line: Partial<MessageLine> = {}): void {
    if (this.link.wire === undefined) return;
    const carried = this.carried(subject);
    expect(carried.length).toBe(count);
    for (const each of carried) expect(each).toMatchObject(line);
  }

  /** The LS+ and LS- lines with this subject that the local end received, one connection after the other. */
  leafInterest(subject: string): string[] {
    return leafInterest(this.link.wire!.frames(this.world(), this.from, "received"), subject);
  }

  /** What `leafInterest` returns if each connection received these lines. */
  onEachConnection(...lines: readonly string[]): string[] {
    const length = this.link.wire!.connections?.(this.from) ?? this.#serverCount(this.from);
    return Array.from({ length }, () => lines).flat();
  }

  #serverCount(place: string): number {
    return this.link.shape === "cluster" ? 1 : this.world().members(place).length;
  }
}
