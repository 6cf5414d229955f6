// One pattern of examples/patterns as running servers: a process for each configuration file, on free ports.

import { join } from "node:path";
import { commandFor, type Kind, Member, type MemberPorts } from "../../lab/member.ts";
import { gatewaysLinked } from "../../lab/monitoring/gatewayz.ts";
import { leafsLinked } from "../../lab/monitoring/leafz.ts";
import { freePort } from "../../lab/ports.ts";
import { ServerProcess } from "../../lab/process.ts";
import { REPO_ROOT } from "../../lab/tools/nats-server.ts";
import { ServerWorld } from "../../lab/topology/world.ts";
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

/** A server whose configuration is a given text. */
class PatternMember extends Member {
  readonly #text: string;
  readonly #variables: Variables;
  readonly #file: string;
  #running: ServerProcess | undefined;

  constructor(name: string, kind: Kind, ports: MemberPorts, text: string, variables: Variables, dir: string) {
    super(name, kind, ports, {}, dir);
    this.#text = text;
    this.#variables = variables;
    this.#file = join(dir, `${name}.${kind === "isthmus" ? "yaml" : "conf"}`);
  }

  override get process(): ServerProcess {
    if (this.#running === undefined) throw new Error(`${this.name} was never started`);
    return this.#running;
  }

  override get log(): string {
    return this.#running?.log ?? "";
  }

  override get running(): boolean {
    return this.#running?.running ?? false;
  }

  override async start(): Promise<void> {
    await Bun.write(this.#file, this.#text);
    const variables = Object.entries(this.#variables).map(([name, value]) => `${name}=${value}`);
    this.#running = await ServerProcess.start({
      name: this.name,
      command: ["env", ...variables, ...commandFor(this.kind), "-c", this.#file],
      cwd: REPO_ROOT,
      ready: /Server is ready/,
    });
  }

  override async stop(): Promise<void> {
    await this.#running?.stop();
  }

  override async kill(): Promise<void> {
    await this.#running?.kill();
  }
}

export class PatternWorld extends ServerWorld {
  readonly #pattern: Pattern;
  readonly #links: Links;
  readonly #free = new Map<number, number>();
  readonly #variables: Variables;

  /** Starts everything and waits until all links are up. */
  static async up(name: string, links: Links): Promise<PatternWorld> {
    const world = new PatternWorld(readPattern(name), links);
    try {
      for (const members of world.#startOrder()) await world.startAll(members);
      await world.linked();
    } catch (error) {
      await world.close();
      throw error;
    }
    return world;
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
    for (const { name, kind, text } of pattern.files) {
      const member = new PatternMember(
        name,
        kind,
        this.#portsOf(text),
        moved(text),
        this.#variables,
        this.dir,
      );
      this.grown.set(name, { members: [member], taps: [] });
    }
  }

  /** Waits until both ends list every link between running servers as connected. */
  async linked(): Promise<void> {
    for (const [from, to] of this.#links.leafs ?? []) {
      const acceptors = to.flatMap((name) => this.members(name));
      if (!acceptors.some(({ running }) => running)) continue;
      await leafsLinked({ solicitors: this.members(from), acceptors, links: 1, account: "$G" });
    }
    for (const [one, other] of this.#links.gateways ?? []) {
      if (!this.member(one).running || !this.member(other).running) continue;
      await gatewaysLinked(one, this.members(one), other, this.members(other));
      await gatewaysLinked(other, this.members(other), one, this.members(one));
    }
  }

  /** A variable of defaults.env, such as a password. */
  variable(name: string): string {
    const value = this.#variables[name];
    if (value === undefined) throw new Error(`${this.#pattern.name} has no ${name}`);
    return value;
  }

  #portsOf(text: string): MemberPorts {
    const number = topPort(text, "listen") % 100;
    const of = (kind: keyof typeof PORT_OF) => this.#free.get(PORT_OF[kind] * 100 + number) ?? 0;
    return { client: of("client"), monitor: of("monitor"), gateway: of("gateway"), leaf: of("leaf") };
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
