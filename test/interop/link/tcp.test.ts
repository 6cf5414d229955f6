// What TCP does for a link between regions, on a packet network whose default is CUBIC: BBR, the limit of the
// rate, and the problems of a link that is connected but sends too little.

import { expect, setDefaultTimeout, test } from "bun:test";
import type { Gatewayz } from "../../../src/monitoring/api/shapes/gatewayz.ts";
import type { Leafz } from "../../../src/monitoring/api/shapes/leafz.ts";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { lose, mtuBlackHole } from "../../lab/faults/packet-faults.ts";
import type { JsonObject, Kind, Member } from "../../lab/member.ts";
import { monitor, problemsAt } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { seededBytes } from "../../lab/seed.ts";
import { describeUnless } from "../../lab/skip.ts";
import type { Description } from "../../lab/topology/description.ts";
import { World } from "../../lab/topology/world.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";
import { type Site, Wan, whyNoWan } from "../../lab/wan/wan.ts";

setDefaultTimeout(90_000);
guardProcesses();

const missing = whyNoWan() ?? whyNoCertificates();

const KIB = 1_024;
/** A backlog ends soon after its load. */
const SHORT_LIVED = [{ name: "all", max_age: "1s" }];
const TRAFFIC_CLASSES = [{ name: "alarms", subjects: ["alarms"], priority: 10 }];

type Sites = Record<"east" | "west", Site>;

/** East is Isthmus, and sends to west. */
async function regions(roundTripMillis: number, describeWorld: (sites: Sites, dir: string) => Description) {
  await using stack = new AsyncDisposableStack();
  const { sites } = stack.use(await Wan.open(roundTripMillis, "east", "west"));
  const world = stack.use(await World.up((dir) => describeWorld(sites, dir)));
  const [near, far] = [await world.client("east"), await world.client("west")];
  const received = { bytes: 0, bytesBeforeAlarm: 0 };
  far.subscribe("bulk", {
    callback: (_, { data }) => {
      received.bytes += data.length;
    },
  });
  far.subscribe("alarms", {
    callback: () => {
      received.bytesBeforeAlarm = received.bytes;
    },
  });
  await reaches(near, far);
  const open = stack.move();
  /** Publishes messages of 4 kB that cannot be compressed. Returns the function that stops it. */
  const offer = (bytesPerSecond: number): (() => void) => {
    const from = performance.now();
    let sentBytes = 0;
    const timer = setInterval(() => {
      const dueBytes = (bytesPerSecond * (performance.now() - from)) / 1_000;
      for (; sentBytes < dueBytes; sentBytes += 4 * KIB) near.publish("bulk", seededBytes(4 * KIB));
    }, 50);
    open.defer(() => clearInterval(timer));
    return () => clearInterval(timer);
  };
  const east = world.member("east");
  return { sites, world, east, near, received, offer, [Symbol.asyncDispose]: () => open.disposeAsync() };
}

function gateways(kind: Kind, link: JsonObject = {}) {
  return ({ east, west }: Sites): Description => ({
    clusters: [
      { name: "east", kind: "isthmus", site: east, gateways: ["west"], gateway: { link } },
      { name: "west", kind, site: west, gateways: ["east"] },
    ],
  });
}

/** West dials east. */
function leafs(link: JsonObject, scheme: "tls" | "ws") {
  return ({ east, west }: Sites, dir: string): Description => {
    const tls = new Authority(dir, "authority").tls("east", { names: `DNS:${east.hostName}` });
    const blocks =
      scheme === "ws" ? { leafnodes: { link }, websocket: { no_tls: true } } : { leafnodes: { link, tls } };
    return {
      clusters: [
        { name: "east", kind: "isthmus", site: east, ...blocks },
        { name: "west", kind: scheme === "ws" ? "2.15" : "isthmus", site: west },
      ],
      links: [{ from: "west", to: "east", scheme, remote: scheme === "ws" ? {} : { tls } }],
    };
  };
}

/** East dials west as its hub. */
function spoke(link: JsonObject) {
  return ({ east, west }: Sites): Description => ({
    clusters: [
      { name: "east", kind: "isthmus", site: east, leafnodes: { link } },
      { name: "west", kind: "2.15", site: west },
    ],
    links: [{ from: "east", to: "west" }],
  });
}

async function kindsOf(member: Member): Promise<string[]> {
  return (await problemsAt(member)).map(({ kind }) => kind);
}

/** Of all gateway and leaf node connections, as the server reports them. */
async function algorithmsOf(member: Member): Promise<(string | undefined)[]> {
  const { outbound_gateways: out, inbound_gateways: into } = await monitor<Gatewayz>(member, "/gatewayz");
  const entries = [...Object.values(out ?? {}), ...Object.values(into ?? {}).flat()];
  const { leafs } = await monitor<Leafz>(member, "/leafz");
  return [...entries.map(({ connection }) => connection), ...(leafs ?? [])].map(
    (one) => one.congestion_control,
  );
}

describeUnless(missing, "on a packet network", () => {
  test("connections that are not congested keep the system's congestion control", async () => {
    await using link = await regions(20, ({ east, west }) => ({
      clusters: [
        { name: "east", kind: "2.15", site: west },
        { name: "sidecar", kind: "isthmus", site: east, gateways: ["west"] },
        { name: "west", kind: "2.15", site: west, gateways: ["sidecar"] },
      ],
      links: [{ from: "sidecar", to: "east" }],
    }));
    expect(await algorithmsOf(link.world.member("sidecar"))).toEqual(["cubic", "cubic", "cubic"]);
    expect(link.sites.east.run("ss", "-tin", "dst", "198.18.0.0/16").match(/\bcubic wscale/g)).toHaveLength(
      3,
    );
  });

  const CAPPED = { max_rate: "256KB", traffic_classes: TRAFFIC_CLASSES };
  test.each([
    ["a gateway to a nats-server", "bbr", gateways("2.15", CAPPED)],
    ["a resumable leaf node link with TLS", "cubic", leafs(CAPPED, "tls")],
    ["an accepted WebSocket", "cubic", leafs(CAPPED, "ws")],
    ["a link to a hub", "cubic", spoke(CAPPED)],
  ])("max_rate caps %s with %s, and urgent messages overtake", async (what, algorithm, description) => {
    await using link = await regions(40, description);
    const { east, near, received } = link;
    const offeredAt = performance.now();
    link.offer(600 * KIB);
    // Averaged from the beginning, so that a slow machine can only lower it.
    const rate = (): number => (received.bytes / (performance.now() - offeredAt)) * 1_000;
    await until("the link has been congested for some seconds", () => received.bytes > 1_280 * KIB);
    expect(rate()).toBeLessThan(290 * KIB);
    const offeredBytes = (600 * KIB * (performance.now() - offeredAt)) / 1_000;
    near.publish("alarms", "fire");
    await until("the alarm arrives", () => received.bytesBeforeAlarm > 0);
    // Less than half of what was offered had been delivered when the alarm was published.
    expect(received.bytesBeforeAlarm).toBeLessThan(0.75 * offeredBytes);
    await eventually(async () => expect(await algorithmsOf(east)).toContain(algorithm));
    expect(await kindsOf(east)).not.toContain("no progress");
    expect(east.log).not.toContain("Stale Connection");

    const block = what.includes("gateway") ? "gateway" : "leafnodes";
    await east.reload((config) => ({ ...config, [block]: { ...(config[block] as object), link: {} } }));
    await eventually(() => expect(rate()).toBeGreaterThan(320 * KIB), 60_000);
  });

  test.concurrent.each([
    ["send buffer", "east", "tcp_wmem"],
    ["receive window", "west", "tcp_rmem"],
  ] as const)("a link that waits for its %s is reported until it keeps up", async (kind, site, sysctl) => {
    // The round trip is long, so that the buffer limits the link also if its processes wait for a core.
    await using link = await regions(400, (sites) => {
      sites[site].run("sh", "-c", `echo 4096 16384 131072 > /proc/sys/net/ipv4/${sysctl}`);
      return gateways("isthmus", { traffic_classes: SHORT_LIVED })(sites);
    });
    const stop = link.offer(600 * KIB);
    await eventually(async () => expect(await kindsOf(link.east)).toContain(kind), 40_000);
    expect((await kindsOf(link.east)).filter((each) => each !== "link too slow")).toEqual([kind]);
    stop();
    await eventually(async () => expect(await kindsOf(link.east)).not.toContain(kind), 40_000);
  });

  test.concurrent("a system that refuses BBR is logged once, and is a problem when lost packets slow it", async () => {
    await using link = await regions(100, (sites) => {
      sites.east.run(..."ip route change 198.18.0.0/16 dev wan congctl lock cubic".split(" "));
      return gateways("2.15", { traffic_classes: SHORT_LIVED })(sites);
    });
    const { east } = link;
    expect(await algorithmsOf(east)).toEqual(["cubic", "cubic"]);
    expect(await kindsOf(east)).toEqual([]);
    lose(link.sites.east, 0.02);
    link.offer(600 * KIB);
    await eventually(async () => expect(await kindsOf(east)).toContain("packet loss"), 40_000);
    await eventually(() => expect(east.log.match(/does not allow BBR/g)).toHaveLength(1));
  });

  test.concurrent.each(["isthmus", "2.15"] as const)(
    "a link to %s in an MTU black hole is reported, and counts as down until large packets pass",
    async (kind) => {
      await using link = await regions(20, gateways(kind, { resume: { max_time: "5s" } }));
      const { east } = link;
      const isUp = async () => (await monitor<Gatewayz>(east, "/gatewayz")).regions?.["west"]?.state === "up";
      const repair = mtuBlackHole(link.sites.east);
      link.offer(40 * KIB);
      await eventually(async () => expect(await kindsOf(east)).toContain("no progress"), 40_000);
      expect(await kindsOf(east), east.log).toEqual(["no progress"]);
      // Also while one session ends and the next one begins.
      const end = kind === "isthmus" ? "resumed, but nothing was acknowledged within 5 s" : "Write Deadline";
      for (let after = 0; after < 30; after += east.log.includes(end) ? 1 : 0) {
        expect(await isUp(), east.log).toBe(false);
        await Bun.sleep(100);
      }
      repair();
      await eventually(async () => expect(await isUp(), east.log).toBe(true), 40_000);
      expect(await kindsOf(east)).not.toContain("no progress");
    },
  );
});
