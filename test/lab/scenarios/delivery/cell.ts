// A cell is one fault on one kind of link, in a deployment of its own. The rule that it checks: if messages
// have been lost for a minute, `isthmus status` fails on every Isthmus server of the region, and its first
// problem names the link and the true cause. A healthy setup passes.

import { join } from "node:path";
import { $ } from "bun";
import type { Statusz } from "../../../../src/monitoring/api/shapes/statusz.ts";
import { Authority } from "../../certificates.ts";
import { commandFor, type Member } from "../../member.ts";
import { HostTunnel } from "../../topology/host-tunnel.ts";
import { World } from "../../topology/world.ts";
import { until } from "../../wait.ts";
import { Lan, type LanHost } from "../../wan/lan.ts";
import { type Draft, FAULTS, type Fault, UNKNOWABLE } from "./faults.ts";
import { HOSTS, type Host, isthmusOfEast, LINKS, type Link, PORTS, type Server } from "./links.ts";
import { LATE_MILLIS, Probes } from "./probes.ts";
import { type Answer, isWrong, type Judgment, judgmentOf } from "./verdict.ts";

const LOSS_MILLIS = 60_000;
/** Files differ during every rollout, so a difference may be only a notice for this long. */
const ROLLOUT_MILLIS = 120_000;
/** The loss still lasts if a probe was lost within this time, which is longer than a flap. */
const RECENT_MILLIS = 15_000;
const FLAP = { downMillis: 2_000, upMillis: 4_000 };

export interface Cell {
  /** Such as "route: wrong password". */
  readonly name: string;
  readonly link: Link;
  readonly fault: Fault;
}

export const CELLS: readonly Cell[] = LINKS.flatMap((link) =>
  FAULTS.filter(({ on }) => on?.includes(link.name) ?? link.name !== "discovered route").map((fault) => ({
    name: `${link.name}: ${fault.name}`,
    link,
    fault,
  })),
);

export interface Judged extends Judgment {
  readonly cell: Cell;
}

/** Runs `jobs` cells at once. A start takes far more CPU time than the wait, so they start one by one. */
export async function judgeAll(
  cells: readonly Cell[],
  executable: string,
  jobs: number,
  told: (judged: Judged) => void = () => {},
): Promise<Judged[]> {
  const results: Judged[] = [];
  const left = cells.entries();
  let starts: Promise<unknown> = Promise.resolve();
  const judge = async (cell: Cell): Promise<Judgment> => {
    await using trial = new Trial(cell, executable);
    const started = starts.then(() => trial.start());
    starts = started.catch(() => {});
    await started;
    return await trial.judge();
  };
  const work = async (): Promise<void> => {
    for (const [index, cell] of left) {
      const judgment = await judge(cell).catch((error): Judgment => {
        return { verdict: "not run", lines: [`${error.message} ${error.stderr ?? ""}`] };
      });
      results[index] = { cell, ...judgment };
      told(results[index]);
    }
  };
  await Promise.all(Array.from({ length: jobs }, work));
  return results;
}

class Trial implements AsyncDisposable {
  readonly #stack = new AsyncDisposableStack();
  readonly #hosts = new Map<Host, LanHost>();
  /** The Isthmus servers of east. */
  readonly #judged = new Map<Host, Member>();
  readonly #probes = new Probes();
  #draft!: Draft;

  constructor(
    private readonly cell: Cell,
    private readonly executable: string,
  ) {}

  async start(): Promise<void> {
    const { link, fault } = this.cell;
    const lan = this.#stack.use(await Lan.open());
    const world = this.#stack.use(new World());
    this.#draft = draftOf(link, lan.prefix, world.dir);
    fault.edit?.(this.#draft);
    const servers = Object.entries(this.#draft.servers) as [Host, Server][];
    for (const [host] of servers) this.#hosts.set(host, await lan.add(HOSTS.indexOf(host) + 1));
    if (fault.when === "start") await this.#setFirewalls(true);
    for (const [host, server] of servers) await this.#run(world, host, server);
    const points = servers
      .filter(([, { role }]) => role !== "sidecar")
      .map(([host]) => [host, `${this.#draft.addressOf(host)}:${PORTS.client}`] as const);
    await this.#stack.use(this.#probes).start(new Map(points), this.#draft.publisher);
  }

  async judge(): Promise<Judgment> {
    const { fault } = this.cell;
    if (fault.edit === undefined && fault.when !== "start") {
      await until("probes arrive on all paths", () => this.#probes.allArrive, 60_000);
      if (fault.when === "flapping") this.#flap();
      else if (fault.firewall !== undefined) await this.#setFirewalls(true);
    }
    const from = performance.now();
    const judgment = await this.#judgeAfter(from, LOSS_MILLIS);
    if (!fault.isDifference || !isWrong(judgment.verdict)) return judgment;
    const { verdict, lines } = await this.#judgeAfter(from, ROLLOUT_MILLIS);
    return { verdict, lines: [...lines, "This was asked after the two minutes of a rollout."] };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stack.disposeAsync();
  }

  /** Asks when the first lost probe is `millis` old, or after that time if none was lost. */
  async #judgeAfter(from: number, millis: number): Promise<Judgment> {
    const { cause, when } = this.cell.fault;
    const dueAt = () => (this.#probes.lostSince(from)[0]?.sentAt ?? from) + millis + LATE_MILLIS;
    while (performance.now() < dueAt()) await Bun.sleep(500);
    const lost = this.#probes.lostSince(performance.now() - RECENT_MILLIS);
    const paths = [...new Set(lost.flatMap(({ missing }) => [...missing]))].join(", ");
    if (cause === null && lost.length > 0) throw new Error(`probes were lost without a fault: ${paths}`);
    const ask = () => Promise.all([...this.#judged].map(([host, member]) => this.#ask(host, member)));
    // The status must fail in each phase of a flap.
    const delays = when === "flapping" ? [0, FLAP.downMillis, FLAP.upMillis] : [0];
    const answers = await Promise.all(delays.map((delay) => Bun.sleep(delay).then(ask)));
    const excuse = UNKNOWABLE[this.cell.name];
    const { verdict, lines } = judgmentOf(cause, lost.length > 0, answers.flat(), excuse);
    return { verdict, lines: lost.length === 0 ? lines : [`lost: ${paths}`, ...lines] };
  }

  async #ask(host: Host, { config }: Member): Promise<Answer> {
    const ran = await $`${this.executable} status --json --admin ${config["admin"]}`.nothrow().quiet();
    if (ran.stdout.length === 0) throw new Error(`isthmus status at ${host}: ${ran.stderr}`);
    const first = (ran.json() as Statusz).problems[0];
    return { host, hasFailed: ran.exitCode !== 0, first, ...this.#endsSeenFrom(host) };
  }

  #endsSeenFrom(host: Host): Pick<Answer, "farEnd" | "nearEnd"> {
    const { link, fault } = this.cell;
    const { addressOf, nowhere, servers } = this.#draft;
    const namesOf = (hosts: readonly Host[]): string[] =>
      hosts.flatMap((each) => {
        const { role, file } = servers[each]!;
        return [each, addressOf(each), ...(role === "sidecar" ? [file["gateway"].name] : [])];
      });
    const ends = [...link.dialers, ...link.acceptors];
    const odd = link.dialers[0]!;
    if (fault.isDifference) return { farEnd: [], nearEnd: host === odd ? [] : namesOf([odd]) };
    // An address that leads nowhere is all that its dialer knows of the far end.
    if (link.block === "cluster")
      return { farEnd: [...namesOf(ends.filter((end) => end !== host)), nowhere], nearEnd: [] };
    const { near = [], far = [] } = Object.groupBy(ends, (end) => (this.#judged.has(end) ? "near" : "far"));
    const aliases = [link.alias ?? [], fault.cause?.link ?? [], (fault.edit && link.strangers) ?? []].flat();
    return {
      farEnd: [...aliases, ...namesOf(far), nowhere],
      nearEnd: near.includes(host) ? [] : namesOf(near),
    };
  }

  async #run(world: World, host: Host, { role, file, additions = {} }: Server): Promise<void> {
    const { enter } = this.#hosts.get(host)!;
    const isIsthmus = role === "box" || role === "sidecar";
    const admin = isIsthmus ? join(world.dir, `${host}.sock`) : undefined;
    const member = world.add(host, isIsthmus ? "isthmus" : "2.15", { ...file, admin });
    member.command = [...enter, ...(isIsthmus ? [this.executable] : commandFor(member.kind))];
    const beside =
      role === "tunnel" ? new HostTunnel(world, member, { additions, command: [this.executable] }) : null;
    if (isthmusOfEast(this.#draft.servers).includes(host)) this.#judged.set(host, beside?.tunnel ?? member);
    await (beside?.enable() ?? member.start());
  }

  async #setFirewalls(isOn: boolean): Promise<void> {
    const { link, fault } = this.cell;
    const sides = [
      [link.dialers, link.acceptors, fault.firewall?.dialers],
      [link.acceptors, link.dialers, fault.firewall?.acceptors],
    ] as const;
    const changes = sides.flatMap(([hosts, peers, action]) => {
      if (action === undefined) return [];
      const source = `ip saddr { ${peers.map(this.#draft.addressOf).join()} }`;
      const rules = ["sport", "dport"].map((port) => `${source} tcp ${port} ${PORTS[link.block]} ${action}`);
      return hosts.map((host) => this.#hosts.get(host)!.filter(isOn ? rules : []));
    });
    await Promise.all(changes);
  }

  #flap(): void {
    const flapping = (async () => {
      while (!this.#stack.disposed) {
        await Promise.all([this.#setFirewalls(true), Bun.sleep(FLAP.downMillis)]);
        await Promise.all([this.#setFirewalls(false), Bun.sleep(FLAP.upMillis)]);
      }
    })();
    // An error is thrown when the trial ends.
    flapping.catch(() => {});
    this.#stack.defer(() => flapping);
  }
}

function draftOf(link: Link, prefix: string, dir: string): Draft {
  const addressOf = (host: Host): string => `${prefix}.${HOSTS.indexOf(host) + 1}`;
  const names = HOSTS.map((host) => `IP:${addressOf(host)}`).join();
  const own = new Authority(dir, "links");
  const place = { addressOf, tls: own.tls("valid", { names }) };
  return {
    ...place,
    link,
    dir,
    servers: link.deploy(place),
    certify: (certified, authority = own) => authority.tls("faulty", { names, ...certified }),
    nowhere: `${prefix}.99`,
    publisher: "APP",
  };
}
