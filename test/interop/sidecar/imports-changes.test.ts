// Imports of the cluster while things change under traffic: a yield, and imports that come and go.

import { afterAll, beforeAll, expect, test } from "bun:test";
import { isthmus } from "../../lab/admin.ts";
import { problemsAt } from "../../lab/monitoring/endpoints.ts";
import { seededId } from "../../lab/seed.ts";
import { socketOf } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { eventually, until } from "../../lab/wait.ts";
import { interestIsKnown } from "./imports/measure.ts";
import { accountsBlock, Regions } from "./imports/regions.ts";
import { SHAPES, type Shape } from "./imports/shapes.ts";

const REGIONS = ["east", "west"];
const shapeNamed = (name: string): Shape => SHAPES.find((shape) => shape.name === name)!;
const [STREAM, SERVICE] = [shapeNamed("stream"), shapeNamed("service there")];
/** Accounts 0 and 1 have their imports from the start. Accounts 2 and 3 get them later. */
const WITH_IMPORTS = [STREAM, SERVICE, STREAM, SERVICE];
const NOWHERE = (shape: Shape): Shape => ({
  ...shape,
  imports: shape.imports.map((each) => ({ ...each, in: "nowhere" })),
});
const AT_FIRST = [STREAM, SERVICE, NOWHERE(STREAM), NOWHERE(SERVICE)];

/** Numbered messages, and how often each subscriber got each. */
class Numbered {
  sent = 0;
  /** Begins each payload: the last messages of the previous test can still be on their way. */
  readonly #prefix = `${seededId()} `;
  readonly #seen: number[][] = [];
  readonly #stops: (() => void)[] = [];

  constructor(private readonly regions: Regions) {}

  /** `where`: "region account subject". */
  async subscribe(...wheres: readonly string[]): Promise<void> {
    for (const [region, account, subject] of wheres.map((where) => where.split(" "))) {
      const seen: number[] = [];
      this.#seen.push(seen);
      const subscription = (await this.regions.client(region!, account!)).subscribe(subject!, {
        callback: (_, message) => {
          if (!message.string().startsWith(this.#prefix)) return;
          const number = Number(message.string().slice(this.#prefix.length));
          seen[number] = (seen[number] ?? 0) + 1;
        },
      });
      this.#stops.push(() => subscription.unsubscribe());
    }
    await interestIsKnown(this.regions);
  }

  async publish(...wheres: readonly string[]): Promise<void> {
    const words = wheres.map((where) => where.split(" ") as [string, string, string]);
    const clients = await Promise.all(words.map(([region, account]) => this.regions.client(region, account)));
    const timer = setInterval(() => {
      for (const [at, client] of clients.entries()) client.publish(words[at]![2], this.#prefix + this.sent);
      this.sent++;
    }, 5);
    this.#stops.push(() => clearInterval(timer));
  }

  /** For each subscriber, the different numbers of times that it got the messages from `from` on. */
  async times(from = this.sent): Promise<number[][]> {
    const to = this.sent + 50;
    await until("more messages are sent", () => this.sent > to + 100);
    // Its probes follow these messages, so those have then arrived or never will.
    await interestIsKnown(this.regions);
    return this.#seen.map((seen) => [
      ...new Set(Array.from({ length: to - from }, (_, at) => seen[from + at] ?? 0)),
    ]);
  }

  async becomes(expected: number[][], from?: number): Promise<void> {
    const isExpected = async (): Promise<boolean> => {
      expect(await this.times(from)).toEqual(expected);
      return true;
    };
    await until("the sidecars know the imports", isExpected, 20_000);
  }

  [Symbol.dispose](): void {
    for (const stop of this.#stops) stop();
  }
}

describeWith("pairs beside clusters with imports", ["2.15"], () => {
  let regions: Regions;
  beforeAll(async () => {
    regions = await Regions.start(AT_FIRST, { sidecars: 2 });
    await Promise.all(REGIONS.map((region) => regions.pair(region)));
  }, 60_000);
  afterAll(() => regions?.close());

  const setImports = (shapes: readonly Shape[]) =>
    Promise.all(
      REGIONS.map((region) =>
        regions.world
          .member(region)
          .reload((config) => ({ ...config, accounts: accountsBlock(shapes, region) })),
      ),
    );

  test.each(REGIONS)("after a yield in %s, imported messages arrive once", async (region) => {
    using traffic = new Numbered(regions);
    await traffic.subscribe("east B0 >", "west B0 >", "west A0 ev.x", "west A1 svc.x");
    await traffic.publish("east A0 ev.x", "east B1 svc.x");
    await (await regions.pair(region)).yield();
    await regions.pair(region);
    expect(Math.max(...(await traffic.times(0)).flat())).toBe(1);
    await traffic.becomes([[1], [1], [1], [1]]);
  });

  test("imports that are added and removed while messages flow take effect", async () => {
    using traffic = new Numbered(regions);
    await traffic.subscribe("east B2 ev.x", "west B2 ev.x", "west A3 svc.x", "west A2 ev.x");
    await traffic.publish("east A2 ev.x", "east B3 svc.x");
    await setImports(WITH_IMPORTS);
    await traffic.becomes([[1], [1], [1], [1]]);
    using own = new Numbered(regions);
    await own.subscribe("west B2 ev.own", "west B3 svc.own");
    await own.publish("east B2 ev.own", "east B3 svc.own");
    await own.becomes([[0], [0]]);
    await setImports(AT_FIRST);
    await own.becomes([[1], [1]]);
    expect((await traffic.times(0)).at(-1)).toEqual([1]);
    expect(await traffic.times()).toEqual([[0], [0], [0], [1]]);
  }, 60_000);

  test("explain names the import that keeps a subject in its region", async () => {
    const { active } = await regions.pair("east");
    const explain = async (...words: string[]) =>
      (await isthmus("explain", "--admin", socketOf(active.name), ...words)).out;
    expect(await explain("B0", "ev.x")).toContain('the cluster imports the stream "ev.>" from account A0');
    expect(await explain("B1", "svc.x")).toContain('the cluster imports the service "svc.>" from account A1');
    expect(await explain("B0", "other")).not.toContain("imports");
  });

  test("explain says first that the account's connection to the cluster is down", async () => {
    const { name } = (await regions.pair("east")).active;
    await regions.world.member("east").kill();
    const firstLine = async () =>
      (await isthmus("explain", "--admin", socketOf(name), "A0", "ev.x")).out.split("\n")[1];
    await eventually(async () => expect((await firstLine())!).toMatch(/problem \(account down\)/));
  });
});

describeWith("an account whose JWT has a lower max_payload in one region", ["2.15"], () => {
  test("gets all but the message that is too large, over the same connection", async () => {
    const limits = (region: string) => (region === "west" ? { payload: 1_000 } : {});
    const regions = await Regions.start([{ ...STREAM, limits }], { hasOperator: true });
    try {
      const sizes: number[] = [];
      const [east, west] = [await regions.client("east", "A0"), await regions.client("west", "A0")];
      west.subscribe("data", { callback: (_, { data }) => void sizes.push(data.length) });
      await interestIsKnown(regions);
      for (const size of [1_000, 1_001, 1]) east.publish("data", new Uint8Array(size));
      await until("the last message arrives", () => sizes.includes(1));
      const sidecar = regions.sidecars("west")[0]!;
      expect([sizes, sidecar.log.includes("Maximum Payload")]).toEqual([[1_000, 1], false]);
      await eventually(async () => expect((await problemsAt(sidecar))[0]?.kind).toBe("message too large"));
    } finally {
      await regions.close();
    }
  }, 60_000);
});

describeWith("a service whose open requests make its details larger than any message", ["2.15"], () => {
  test("does not keep a new sidecar from reading its account", async () => {
    const regions = await Regions.start([shapeNamed("service, three responses")]);
    try {
      const [provider, requester] = [await regions.client("east", "A0"), await regions.client("east", "B0")];
      const subscription = provider.subscribe("svc.x", { callback: () => {} });
      await provider.flush();
      // The server's JSON has six bytes for each of these characters.
      const token = "<".repeat(3_900);
      for (let i = 0; i < 3_000; i++) requester.publish("svc.x", "", { reply: `open.${i}.${token}` });
      await until("all have arrived", () => subscription.getReceived() === 3_000);
      const response = await fetch(`${regions.world.member("east").monitorUrl}/accountz?acc=A0`);
      expect((await response.bytes()).length).toBeGreaterThan(64 * 1024 * 1024);
      const sidecar = regions.sidecars("east")[0]!;
      await sidecar.restart();
      await interestIsKnown(regions);
      expect(await problemsAt(sidecar)).toEqual([]);
    } finally {
      await regions.close();
    }
  }, 60_000);
});
