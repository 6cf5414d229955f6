// A region with its own login and narrow rules lies to a sidecar or a box about names and addresses.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { hash6 } from "../../../src/lib/digest.ts";
import { REGION_NAMES_MAX } from "../../../src/lib/limits.ts";
import { loopback as at, freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import {
  dialAsGateway,
  infoLine,
  RawAcceptor,
  receivesInterest,
  wholeInterest,
} from "../../lab/raw/raw-gateway.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";
import { allReach, collect, reaches } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

describeWith("a sidecar with a hostile region", ["2.15"], () => {
  const world = useWorld("all");
  const gateways = { east: freePort(), eu: freePort() };
  let us: RawAcceptor;
  let thief: RawAcceptor;

  async function expectEuReached(): Promise<void> {
    await allReach(...(await world.clients(["hub", "eu"])));
    await world.closeClients();
  }

  beforeAll(async () => {
    [us, thief] = [new RawAcceptor({ gateway: "us" }), new RawAcceptor({ gateway: "eu" })];
    const leaf = at(freePort());
    const entry = (name: string, port: number) => ({
      name,
      urls: [`nats://${at(port)}`],
      authorization: { user: name, password: name },
    });
    const east = { name: "east/1", url: `nats://eu:eu@${at(gateways.east)}` };
    await world.run("hub", "2.15", { leafnodes: { listen: leaf } });
    await world.run("eu", "2.15", { gateway: { name: "eu", listen: at(gateways.eu), gateways: [east] } });
    await world.run("sidecar", "isthmus", {
      gateway: {
        name: "east/1",
        listen: at(gateways.east),
        reject_unknown: true,
        gateways: [entry("eu", gateways.eu), { ...entry("us", us.port), allow: ["public.>"] }],
      },
      leafnodes: { remotes: [{ urls: [`nats-leaf://${leaf}`] }] },
    });
  });
  afterAll(() => {
    for (const each of [us, thief]) each.close();
  });

  test("does not dial the address that it gossips for a region that restarts", async () => {
    const [link, eu, sidecar] = [await us.dialed(), world.member("eu"), world.member("sidecar")];
    await expectEuReached();
    await eu.kill();
    await eventually(() => expect(sidecar.log).toContain('Remote: "eu"'));
    link.send(infoLine({ gateway: "eu", urls: [at(thief.port)] }, { gateway_cmd: 1 }));
    await link.barrier();
    // A whole round of dials begins after the gossip.
    await Bun.sleep(2_500);
    expect(thief.links).toHaveLength(0);
    await eu.start();
    await expectEuReached();
  });

  test("refuses most of the names that it invents, and serves the other region", async () => {
    const closed = freePort();
    const urls = Array.from({ length: 500 }, (_, i) => `127.9.${i >> 8}.${i & 255}:${closed}`);
    const dial = (i: number) =>
      dialAsGateway(gateways.east, { gateway: `us/${i}`, user: "us", pass: "us", urls });
    const links = await Promise.all(Array.from({ length: 50 }, (_, i) => dial(i)));
    await until("most are closed", () => links.filter((link) => !link.closed).length < REGION_NAMES_MAX);
    await expectEuReached();
    await eventually(() =>
      expect(world.member("sidecar").log.match(/region "us" already has/g)).toHaveLength(1),
    );
    for (const link of links) link.close();
  });
});

describeWith("a box with a hostile region", ["2.15"], () => {
  const world = useWorld("each");
  let us: RawAcceptor;
  afterEach(() => us.close());

  test.each(["leaf node", "route"])(
    "lets no reply divert the messages of a nats-server on a %s",
    async (link) => {
      us = new RawAcceptor({ gateway: "us" });
      const [gateway, leaf, route] = [freePort(), at(freePort()), at(freePort())];
      const login = { user: "us", password: "us" };
      const entry = {
        name: "us",
        urls: [`nats://${at(us.port)}`],
        authorization: login,
        allow: ["public.>"],
      };
      await world.run("box", "isthmus", {
        gateway: { name: "east", listen: at(gateway), reject_unknown: true, gateways: [entry] },
        leafnodes: { listen: leaf },
        cluster: { name: "east", listen: route },
      });
      const cluster = { name: "east", listen: at(freePort()), routes: [`nats-route://${route}`] };
      const leafnodes = { remotes: [{ urls: [`nats-leaf://${leaf}`] }] };
      await world.run("edge", "2.15", link === "route" ? { cluster } : { leafnodes });
      const toUs = await us.dialed();
      toUs.send(wholeInterest("us", "$G", []));
      await toUs.barrier();
      const fromUs = await dialAsGateway(gateway, { gateway: "us", user: "us", pass: "us" });
      const [service, watcher] = [await world.client("edge"), await world.client("box")];
      const [requests, news] = [await collect(service, "public.svc"), await collect(watcher, "public.news")];
      await reaches(service, watcher);
      await receivesInterest(fromUs, "$G", "public.svc");

      const reply = `_GR_.${hash6("us")}.${hash6("IDus")}.public.news`;
      fromUs.send(`RMSG $G public.svc ${reply} 0\r\n\r\n`);
      await requests.has(1);
      service.publish("public.news", "headline");
      await reaches(service, watcher);
      expect(news.texts).toEqual(["headline"]);
      await toUs.next(({ line }) => line.startsWith(`RMSG $G ${reply} `));
    },
  );
});
