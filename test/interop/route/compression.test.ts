// S2 compression on routes, with nats-servers at either end: the mode that both ends show, the bytes on the
// wire, and messages and interest that arrive unchanged.

import { expect, setDefaultTimeout, test } from "bun:test";
import { LinkTap } from "../../lab/faults/link-tap.ts";
import type { JsonObject, Kind, Member } from "../../lab/member.ts";
import { metricsAt, monitor } from "../../lab/monitoring/endpoints.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { ACCOUNT, startRouted } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { allReach, collect, reaches, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const TEXT = Buffer.from(
  Array.from({ length: 200 }, (_, i) => `{"order":${4_711 + i},"region":"eu-west","state":"shipped"}`).join(
    "\n",
  ),
);
const COUNT = 50;
const TEXT_BYTES = TEXT.length * COUNT;
/** Their interest fills a block that is larger than any that is accepted before the login. */
const SUBJECT_COUNT = 2_000;

/** One server dials the other one, through a tap. */
async function pair(acceptor: Kind, dialer: Kind, accepts: JsonObject, dials: JsonObject) {
  const port = freePort();
  const tap = new LinkTap(port);
  const world = await startRouted({
    name: "M",
    kind: [acceptor, dialer],
    cluster: (index) =>
      index === 0
        ? { listen: `127.0.0.1:${port}`, routes: [], ...accepts }
        : { routes: [`nats-route://127.0.0.1:${tap.port}`], ...dials },
  });
  const clients = await Promise.all([0, 1].map((index) => world.client("M", { index, account: ACCOUNT })));
  await allReach(...clients);
  const close = async () => {
    await world.close();
    tap.close();
  };
  return { world, tap, clients, close };
}

/** The mode that the server shows for all its routes; several if they differ. */
async function modeOf(member: Member): Promise<string> {
  const { routes } = await monitor<{ routes: { compression?: string }[] }>(member, "routez");
  return [...new Set(routes.map(({ compression }) => compression))].join();
}

/** The metrics have the bytes before and after compression. */
async function expectSaved(member: Member, peer: string): Promise<void> {
  const text = await metricsAt(member);
  for (const direction of ["in", "out"]) {
    const [plain, wire] = ["plain", "wire"].map((side) => {
      const labels = `server="${peer}",direction="${direction}",side="${side}"`;
      return Number(text.split(`isthmus_route_compression_bytes_total{${labels}} `)[1]?.split("\n")[0]);
    });
    expect(plain).toBeGreaterThan(TEXT_BYTES);
    expect(wire).toBeLessThan(TEXT_BYTES / 4);
  }
}

const PAIRS: readonly (readonly [Kind, Kind])[] = [
  ["isthmus", "2.15"],
  ["2.15", "isthmus"],
  ["isthmus", "2.10"],
  ["2.10", "isthmus"],
  ["isthmus", "isthmus"],
];

for (const [acceptor, dialer] of PAIRS) {
  describeWith(`${dialer} dials ${acceptor}`, [acceptor, dialer], () => {
    test.each([
      ["s2_best", undefined, ["s2_best", "s2_best"]],
      [undefined, "s2_fast", ["s2_fast", "s2_fast"]],
    ] as const)("with %p at the acceptor and %p at the dialer", async (accepts, dials, modes) => {
      const block = (compression: string | undefined): JsonObject => (compression ? { compression } : {});
      const { world, tap, clients, close } = await pair(acceptor, dialer, block(accepts), block(dials));
      try {
        // Isthmus has one level of compression, and shows it as s2_fast.
        const shown = [acceptor, dialer].map((kind, at) => (kind === "isthmus" ? "s2_fast" : modes[at]!));
        await eventually(async () => expect(await Promise.all(world.members().map(modeOf))).toEqual(shown));
        for (const way of ["back", "forth"] as const) {
          const [from, to] = way === "back" ? clients : clients.toReversed();
          const subject = unique("text");
          const received = await collect(to!, subject);
          await reaches(from!, to!);
          const before = tap.bytes(way);
          for (let i = 0; i < COUNT; i++) from!.publish(subject, TEXT);
          await received.has(COUNT);
          expect(tap.bytes(way) - before).toBeLessThan(TEXT_BYTES / 4);
        }
        for (const [at, kind] of [acceptor, dialer].entries())
          if (kind === "isthmus") await expectSaved(world.member("M", at), world.member("M", 1 - at).name);
      } finally {
        await close();
      }
    });
  });
}

describeWith("after nats-server 2.15 reconnects to Isthmus", ["isthmus", "2.15"], () => {
  test("each server receives all of the other's interest", async () => {
    const fast = { compression: "s2_fast" };
    const { tap, clients, close } = await pair("isthmus", "2.15", fast, fast);
    try {
      const heard = [0, 0];
      for (const [at, client] of clients.entries())
        for (let i = 0; i < SUBJECT_COUNT; i++)
          client.subscribe(`${at}.long.name.of.a.subject.${i}`, { callback: () => void heard[at]!++ });
      await allReach(...clients);
      tap.cut();
      await until("the route is back", () => tap.connections.some(({ closed }) => !closed));
      await allReach(...clients);
      for (const [at, client] of clients.entries())
        for (let i = 0; i < SUBJECT_COUNT; i++) client.publish(`${1 - at}.long.name.of.a.subject.${i}`);
      await until("all messages are there", () => heard.every((count) => count === SUBJECT_COUNT));
    } finally {
      await close();
    }
  });
});

describeWith("three servers that dial each other", ["isthmus", "2.15"], () => {
  test("have one compressed route to each other", async () => {
    const cluster = () => ({ compression: "s2_fast" });
    const world = await startRouted({ name: "M", kind: ["isthmus", "2.15", "isthmus"], cluster });
    try {
      await allReach(
        ...(await Promise.all([0, 1, 2].map((index) => world.client("M", { index, account: ACCOUNT })))),
      );
      await eventually(async () => {
        for (const member of world.members()) expect(await modeOf(member)).toBe("s2_fast");
      });
    } finally {
      await world.close();
    }
  });
});

describeWith("two servers with the default compression mode", ["isthmus", "2.15"], () => {
  test("do not compress until a reload changes the mode of one", async () => {
    const { world, clients, close } = await pair("isthmus", "2.15", {}, {});
    try {
      const modes = () => Promise.all(world.members().map(modeOf));
      expect(await modes()).toEqual(["off", "off"]);
      await world.member("M", 0).reload((settings) => {
        const cluster = settings["cluster"] as JsonObject;
        return { ...settings, cluster: { ...cluster, compression: "on" } };
      });
      await eventually(async () => expect(await modes()).toEqual(["s2_fast", "s2_fast"]));
      await allReach(...clients);
    } finally {
      await close();
    }
  });
});
