// One pattern of examples/patterns as running servers: a process for each configuration file, on free ports.

import { commandFor, type Member } from "../../lab/member.ts";
import { leafsLinked } from "../../lab/monitoring/leafz.ts";
import { freePort, freePorts, type Ports } from "../../lab/ports.ts";
import { World } from "../../lab/topology/world.ts";
import {
  type Pattern,
  PORT_OF,
  portsIn,
  readPattern,
  topPort,
  type Variables,
  withPorts,
} from "./pattern-files.ts";

/** The connections between the servers of a pattern, by file name. */
export interface Links {
  /** The dialing server, and the servers it may connect to (one is enough). */
  readonly leafs?: readonly (readonly [from: string, to: readonly string[]])[];
  /** Pairs that dial each other. */
  readonly gateways?: readonly (readonly [string, string])[];
}

export class PatternWorld extends World {
  readonly #pattern: Pattern;
  readonly #links: Links;
  readonly #free = new Map<number, number>();
  readonly #variables: Variables;

  /** Starts everything and waits until all links are up. */
  static async open(name: string, links: Links): Promise<PatternWorld> {
    const world = new PatternWorld(readPattern(name), links);
    for (const members of world.#startOrder()) await world.startAll(members);
    return world.orClose(world.linked());
  }

  private constructor(pattern: Pattern, links: Links) {
    super();
    this.#pattern = pattern;
    this.#links = links;
    const texts = [...pattern.files.map(({ text }) => text), ...Object.values(pattern.variables)];
    for (const port of texts.flatMap(portsIn)) this.#free.set(port, freePort());
    const moved = (text: string) => withPorts(text, (port) => this.#free.get(port)!);
    this.#variables = Object.fromEntries(
      Object.entries(pattern.variables).map(([key, value]) => [key, moved(value)]),
    );
    const variables = Object.entries(this.#variables).map(([name, value]) => `${name}=${value}`);
    for (const { name, kind, text } of pattern.files)
      this.add(name, kind, moved(text), this.#portsOf(text)).command = [
        "env",
        ...variables,
        ...commandFor(kind),
      ];
  }

  /** Waits until both ends list every link between running servers as connected. */
  override async linked(): Promise<void> {
    for (const [from, to] of this.#links.leafs ?? []) {
      const acceptors = to.flatMap((name) => this.members(name));
      if (!acceptors.some(({ running }) => running)) continue;
      await leafsLinked({ solicitors: this.members(from), acceptors, links: 1, account: "$G" });
    }
    for (const [one, other] of this.#links.gateways ?? []) {
      if (!this.member(one).running || !this.member(other).running) continue;
      await this.gatewayLinked(one, other);
      await this.gatewayLinked(other, one);
    }
  }

  /** A variable of defaults.env, such as a password. */
  variable(name: string): string {
    const value = this.#variables[name];
    if (value === undefined) throw new Error(`${this.#pattern.name} has no ${name}`);
    return value;
  }

  #portsOf(text: string): Ports {
    const number = topPort(text, "listen") % 100;
    const of = (kind: keyof typeof PORT_OF) => this.#free.get(PORT_OF[kind] * 100 + number) ?? 0;
    return {
      ...freePorts(),
      client: of("client"),
      monitor: of("monitor"),
      gateway: of("gateway"),
      leaf: of("leaf"),
    };
  }

  /** Accepting servers of a leaf link start before those that dial them, because a failed dial costs a
   *  second. */
  #startOrder(): Member[][] {
    const depth = (name: string): number => {
      const hubs = (this.#links.leafs ?? []).filter(([from]) => from === name).flatMap(([, to]) => to);
      return hubs.length === 0 ? 0 : 1 + Math.max(...hubs.map(depth));
    };
    const depths = new Map(this.#pattern.files.map(({ name }) => [name, depth(name)]));
    const rounds = Array.from({ length: Math.max(...depths.values()) + 1 }, (): Member[] => []);
    for (const [name, round] of depths) rounds[round]!.push(this.member(name));
    return rounds;
  }
}
