// Accounts across regions. The same subjects in two accounts stay separate, and an account that only one side
// has causes no problem.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { inbound } from "../../lab/monitoring/gatewayz.ts";
import { guardProcesses } from "../../lab/process.ts";
import type { Frame } from "../../lab/raw/gateway-frames.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import { againstPeers, DIRECTIONS, type PeerSpec } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { collect, publishNumbers, reaches, unique } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

/** Both sides have RED and BLUE; each has one more that the other doesn't know. */
const ONLY: Readonly<Record<string, string>> = { ISTHMUS: "ISTHMUSONLY", PEER: "PEERONLY" };

againstPeers((peer) => {
  let world: World;
  beforeAll(async () => {
    world = await meshRegions(
      { name: "ISTHMUS", kind: "isthmus", tapped: true, accounts: ["RED", "BLUE", ONLY["ISTHMUS"]!] },
      {
        name: "PEER",
        kind: peer.kind,
        servers: peer.servers,
        tapped: true,
        accounts: ["RED", "BLUE", ONLY["PEER"]!],
      },
    );
  });
  afterEach(() => world?.closeClients());
  afterAll(() => world?.close());
  describe.each([...DIRECTIONS])("from %s to %s", (from, to) => separation(() => world, from, to, peer));
});

function separation(world: () => World, from: string, to: string, peer: PeerSpec): void {
  const messagesOf = (account: string) =>
    world()
      .members(to)
      .flatMap((_, i) => world().tap(to, i).frames("forth", from))
      .filter((frame: Frame) => /^[RH]MSG$/.test(frame.verb) && frame.args[0] === account);

  test("messages of one account are not delivered to another account", async () => {
    const [red, blue] = [
      await world().client(from, { account: "RED" }),
      await world().client(from, { account: "BLUE" }),
    ];
    const farRed = await world().client(to, { account: "RED", index: peer.servers - 1 });
    const farBlue = await world().client(to, { account: "BLUE" });
    const subject = unique("same");
    const [inRed, inBlue] = [
      await collect(farRed, subject),
      await collect(farBlue, `${subject.split(".")[0]}.>`),
    ];
    await reaches(red, farRed);
    await reaches(blue, farBlue);
    for (let i = 0; i < 100; i++) {
      red.publish(subject, `red ${i}`);
      blue.publish(subject, `blue ${i}`);
    }
    await inRed.has(100);
    await inBlue.has(100);
    await reaches(red, farRed);
    await reaches(blue, farBlue);
    expect(inRed.texts).toEqual(Array.from({ length: 100 }, (_, i) => `red ${i}`));
    expect(inBlue.texts).toEqual(Array.from({ length: 100 }, (_, i) => `blue ${i}`));
  });

  test("interest in one account does not request messages of another account", async () => {
    const [red, blue] = [
      await world().client(from, { account: "RED" }),
      await world().client(from, { account: "BLUE" }),
    ];
    const [farRed, farBlue] = [
      await world().client(to, { account: "RED" }),
      await world().client(to, { account: "BLUE" }),
    ];
    const subject = unique("draw");
    const inRed = await collect(farRed, ">");
    await reaches(red, farRed);
    await reaches(blue, farBlue);
    const crossed = () => messagesOf("BLUE").filter((frame) => frame.args[1] === subject).length;
    // A server before 2.9 sends "no interest" only after a message.
    await until("nothing of the subject crosses any more", async () => {
      const before = crossed();
      blue.publish(subject);
      await reaches(blue, farBlue);
      return crossed() === before;
    });
    const before = crossed();
    await publishNumbers(blue, subject, 100);
    await reaches(blue, farBlue);
    expect(crossed()).toBe(before);
    expect(inRed.messages.filter((message) => message.subject === subject)).toEqual([]);
  });

  test("a request is answered only by services of its account", async () => {
    const red = await world().client(from, { account: "RED" });
    const blue = await world().client(from, { account: "BLUE" });
    const [farRed, farBlue] = [
      await world().client(to, { account: "RED" }),
      await world().client(to, { account: "BLUE" }),
    ];
    const subject = unique("svc");
    farRed.subscribe(subject, { callback: (_, message) => void message.respond("from red") });
    await reaches(red, farRed);
    await reaches(blue, farBlue);
    expect((await red.request(subject, "", { timeout: 3_000 })).string()).toBe("from red");
    const stray = await blue.request(subject, "", { timeout: 300 }).then(
      () => "an answer",
      () => "none",
    );
    expect(stray).toBe("none");
  });

  test("messages of an account that exists on one side only are not sent to the other side", async () => {
    const account = ONLY[from]!;
    const [publisher, home] = [
      await world().client(from, { account }),
      await world().client(from, { account }),
    ];
    const [red, farRed] = [
      await world().client(from, { account: "RED" }),
      await world().client(to, { account: "RED" }),
    ];
    await reaches(red, farRed);
    const links = await cids(world(), from, to);
    const atHome = await collect(home, ">");
    publisher.publish("the.question.to.an.old.peer");
    await atHome.has(1);
    await until("nothing of the account crosses any more", async () => {
      const before = messagesOf(account).length;
      publisher.publish("again");
      await publisher.flush();
      await reaches(red, farRed);
      return messagesOf(account).length === before;
    });
    const before = messagesOf(account).length;
    const seen = atHome.count;
    await publishNumbers(publisher, unique("only"), 200);
    await atHome.has(seen + 200);
    await reaches(red, farRed);
    expect(messagesOf(account).length).toBe(before);
    expect(await cids(world(), from, to)).toEqual(links);
  });
}

/** The connection ids of a pair; if they stay the same, no connection was lost in between. */
async function cids(world: World, from: string, to: string): Promise<number[]> {
  const all = await Promise.all(world.members(to).map((member) => inbound(member, from)));
  return all
    .flat()
    .map(({ cid }) => cid)
    .sort((a, b) => a - b);
}
