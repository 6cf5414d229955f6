// A gateway box in operator mode with the rules of docs/how-to/data-in-a-region.md, beside a nats-server.

import { expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { credsAuthenticator } from "@nats-io/transport-node";
import type { JsonObject } from "../../lab/member.ts";
import { type AccountKeys, Operator } from "../../lab/operator.ts";
import { blocksOf, readPage, sectionOf } from "../../lab/page.ts";
import { freePorts, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { World } from "../../lab/topology/world.ts";
import { Collector } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const [EXAMPLE] = blocksOf(sectionOf(readPage("docs/how-to/data-in-a-region.md"), "With an operator"));

test("an allow list for an account's key opens its subjects in that account alone", async () => {
  await using world = new World();
  const operator = await Operator.create(world.dir);
  // Both have the name SHOP, which therefore cannot identify either.
  const [shop, namesake] = [await operator.account("SHOP"), await operator.account("SHOP")];
  const example = Bun.YAML.parse(EXAMPLE!.text.replace(/\bA[A-Z2-7]{55}\b/, shop.id));
  const { gateways } = (example as { gateway: { gateways: JsonObject[] } }).gateway;
  const [east, west] = [freePorts(), freePorts()];
  const gatewayOf = (name: string, port: number) => ({ name, listen: loopback(port) });
  const entryOf = (name: string, port: number) => ({ name, url: `nats://${loopback(port)}` });
  const box = { ...gatewayOf("east", east.gateway), gateways: [...gateways, entryOf("west", west.gateway)] };
  const other = { ...gatewayOf("west", west.gateway), gateways: [entryOf("east", east.gateway)] };
  await world.run("west", "2.15", { ...operator.config(), gateway: other }, west);
  await world.run("east", "isthmus", { ...operator.keptIn(join(world.dir, "jwt")), gateway: box }, east);
  const comes = async (region: string, account: AccountKeys) => {
    const credentials = new TextEncoder().encode(await operator.credentials(account, "app"));
    return await world.client(region, { more: { authenticator: credsAuthenticator(credentials) } });
  };
  // The box learns of the accounts only after it has read its rules.
  const admin = await comes("east", operator.system);
  for (const { jwt } of [shop, namesake])
    await admin.request("$SYS.REQ.CLAIMS.UPDATE", jwt, { timeout: 30_000 });

  for (const [from, to] of [
    ["east", "west"],
    ["west", "east"],
  ] as const) {
    const [ofNamesake, ofShop] = [await comes(to, namesake), await comes(to, shop)];
    const strangers = new Collector(ofNamesake, "*.new");
    await ofNamesake.flush();
    const heard = new Collector(ofShop, "*.new");
    const [stranger, publisher] = [await comes(from, namesake), await comes(from, shop)];
    await until(`the catalog reaches ${to}`, async () => {
      stranger.publish("catalog.new");
      await stranger.flush();
      for (const subject of ["cards.new", "catalog.new"]) publisher.publish(subject);
      return heard.count > 1;
    });
    await ofNamesake.flush();
    expect([...new Set(heard.messages.map(({ subject }) => subject))]).toEqual(["catalog.new"]);
    expect(strangers.count).toBe(0);
    await world.closeClients();
  }
});
