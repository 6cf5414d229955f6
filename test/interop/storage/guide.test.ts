// Follows docs/how-to/storage.md after the box's tutorial, and checks what it promises. The two deployments
// run at the same time, because one of them mostly waits for the report of a missing server.

import { expect, setDefaultTimeout, test } from "bun:test";
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { jetstream } from "@nats-io/jetstream";
import { Kvm } from "@nats-io/kv";
import { createAccount } from "@nats-io/nkeys";
import {
  connect,
  credsAuthenticator,
  type NatsConnection,
  type NodeConnectionOptions,
} from "@nats-io/transport-node";
import { HEALTHY } from "../../lab/monitoring/commands.ts";
import { blocksOf, readPage, Stage, sectionOf, whyNoPages } from "../../lab/page.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless, whyNo } from "../../lab/skip.ts";
import { findTool } from "../../lab/tools/find.ts";
import { allReach, collect } from "../../lab/traffic/messages.ts";
import { eventually, rejectionOf, until } from "../../lab/wait.ts";
import { Device, losesNothing, serveCallout, usesEverything } from "./applications.ts";

setDefaultTimeout(400_000);
guardProcesses();

const GUIDE = readPage("docs/how-to/storage.md");
const TUTORIAL = readPage("docs/tutorials/gateway-box.md");
const BOXES = readPage("docs/how-to/boxes.md");
const STORE = "store-1.east";
const SHOP = { user: "shop", pass: "shop-secret" };

/** A box compares its JetStream settings with another region's only after this time. */
const SETTLED_MILLIS = 16_000;

const sh = (marks: string, command: string): string => `\`\`\`sh ${marks}\n${command}\n\`\`\`\n`;

class Site {
  readonly stage = new Stage({});
  readonly #clients: NatsConnection[] = [];

  async client(machine: string, login: NodeConnectionOptions = {}): Promise<NatsConnection> {
    const caFile = join(this.stage.folderOf(""), "certificates/ca.crt");
    const client = await connect({
      servers: this.stage.address(`${machine}.example.com:4222`),
      ...(machine.startsWith("gw-") ? { tls: { caFile } } : {}),
      ignoreClusterUpdates: true,
      maxReconnectAttempts: -1,
      reconnectTimeWait: 100,
      ...login,
    });
    this.#clients.push(client);
    return client;
  }

  restart(machine: string): Promise<string> {
    const [mark, service] = machine.startsWith("gw-") ? ["start", "isthmus"] : ["run", "nats-server"];
    return this.follow(sh(`${mark} at=${machine}`, `systemctl restart ${service}`), machine);
  }

  /** Follows a part of a page that restarts these machines, because a stage only starts servers. */
  async follow(text: string, ...restarted: readonly string[]): Promise<string> {
    for (const machine of restarted) await this.stage.stop(machine);
    return this.stage.follow(text);
  }

  status(box: string): Promise<string> {
    return this.follow(sh(`run at=${box}`, "isthmus status; true"));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
    await this.stage.close();
  }
}

/** While SHOP uses west's JetStream, only the box's clients can get a key directly. */
async function directGetFailsAtEdge(site: Site): Promise<void> {
  const bucketAt = (client: NatsConnection) =>
    new Kvm(jetstream(client, { domain: "hub", timeout: 2_000 })).create("PRICES", { allow_direct: true });
  const [box, edge] = [await site.client("gw-1.east", SHOP), await site.client("edge-1")];
  const [atBox, atEdge] = [
    await until("a bucket", () => bucketAt(box)),
    await until("the same", () => bucketAt(edge)),
  ];
  await until("the edge server stores a key", () => atEdge.put("lamp", "12"));
  await until("the box reads it", async () => (await atBox.get("lamp"))?.string() === "12");
  expect(await rejectionOf(atEdge.get("lamp"))).toContain("timeout");
}

async function servesDevicesAndCallout(site: Site, box: NatsConnection): Promise<void> {
  const issuer = createAccount();
  const { text } = blocksOf(sectionOf(GUIDE, "MQTT and auth callout"))[0]!;
  const file = join(site.stage.folderOf(STORE), "nats-server.conf");
  const more = text.replace("$CALLOUT_ISSUER", issuer.getPublicKey());
  writeFileSync(file, readFileSync(file, "utf8").replace(/^accounts .*\n/m, more));
  await site.restart(STORE);

  await serveCallout(await site.client(STORE, { user: "auth", pass: "auth-secret" }), issuer, "right");
  expect(await rejectionOf(site.client(STORE, { user: "guest", pass: "wrong" }))).toMatch(/authorization/i);
  const guest = await site.client(STORE, { user: "guest", pass: "right", timeout: 30_000 });
  const doors = await collect(box, "sensors.door");
  await allReach(guest, box);
  await usesEverything({ client: guest });

  const address = site.stage.address(`${STORE}.example.com:1883`).replace("localhost", "127.0.0.1");
  using device = await Device.connect(address, "device", "device-secret");
  await device.publish("sensors/door", "open");
  await doors.has(1);
  expect(doors.texts).toEqual(["open"]);
  await device.subscribe("locks/door");
  await until("the device hears the box's client", () => {
    box.publish("locks.door", "close");
    return device.has("locks/door", "close");
  });
}

describeUnless(whyNoPages() ?? whyNo("nsc", findTool("nsc")), "a storage server", () => {
  test.concurrent("serves the clients of two boxes, an edge server and west, through restarts", async () => {
    await using site = new Site();
    await site.follow(TUTORIAL.slice(0, TUTORIAL.indexOf("## 6. ")));
    await site.follow(sectionOf(BOXES, "Share a stream with another account").replaceAll(",gw-2.east", ""));
    await directGetFailsAtEdge(site);
    await site.follow(GUIDE.slice(0, GUIDE.indexOf("## Use a cluster of boxes")), "gw-1.east");
    const first = { client: await site.client("gw-1.east", SHOP) };
    const edge = { client: await site.client("edge-1"), domain: "east" };
    const west = { client: await site.client("nats-1.west", SHOP), domain: "east" };
    await Promise.all([first, edge, west].map(usesEverything));
    // The account PAY imports SHOP's JetStream API.
    const pay = "nats -s pay:pay-secret@gw-1.east.example.com:4222 --tlsca certificates/ca.crt";
    await site.follow(sh("run", `${pay} --js-api-prefix SHOP.API stream get STOCK 1`));
    const atWest = "nats -s shop:shop-secret@nats-1.west.example.com:4222 stream ls --names";
    expect(await site.follow(sh("run", atWest))).not.toContain("STOCK");

    // West keeps running until the boxes have been checked, because `isthmus status` fails without it.
    const [boxes, peers] = sectionOf(TUTORIAL, "A second box").split("Every peer needs");
    await site.follow(boxes!, "gw-1.east");
    await site.follow(peers!, "edge-1", "nats-1.west", "nats-2.west");
    await site.follow(sectionOf(GUIDE, "Use a cluster of boxes"), STORE);
    const second = { client: await site.client("gw-2.east", SHOP) };
    const restarts = ["gw-1.east", "gw-2.east", STORE, "edge-1"].map(
      (machine) => () => site.restart(machine),
    );
    await losesNothing(edge, second, restarts);

    const settled = Bun.sleep(SETTLED_MILLIS);
    await Promise.all([first, second, edge, west].map(usesEverything));
    await servesDevicesAndCallout(site, first.client);
    await settled;
    for (const box of ["gw-1.east", "gw-2.east"]) expect(await site.status(box)).toMatch(HEALTHY);
  });

  test.concurrent("serves a box in operator mode, which names it when it is gone", async () => {
    await using site = new Site();
    const resolver = sh(
      "run at=nats-1.west,nats-2.west",
      "nsc generate config --nats-resolver >operator.conf",
    );
    const west = sectionOf(TUTORIAL, "2. Connect the other region")
      .replace(/^accounts .*\njetstream .*/m, "include operator.conf")
      .replace(/^```conf file/m, `${resolver}$&`);
    await site.follow(sh("run", "nsc add operator --name acme --sys"));
    await site.follow(sectionOf(TUTORIAL, "Create certificates"));
    await site.follow(sectionOf(TUTORIAL, "1. Start the box").split("```yaml")[0]! + west);
    // The guide to storage continues with one box, and without rules.
    const [operatorMode] = sectionOf(BOXES, "Operator mode").split("```yaml part");
    await site.follow(
      operatorMode!.replaceAll(/^cluster:\n(?: .*\n)+|^ +accounts:\n(?: .*\n)+|,gw-2\.east$/gm, ""),
    );

    const [user, box, remote] = sectionOf(GUIDE, "Operator mode").split(/^(?=Add this line|Follow step 2)/m);
    const key = /"(A[A-Z2-7]{55})"\s*$/.exec(await site.follow(user!))![1]!;
    await site.follow(box!.replaceAll("BILLING_KEY", key), "gw-1.east");
    await site.follow(sectionOf(GUIDE, "2. Start the storage server"));
    // This deployment has the other form of acknowledgements.
    appendFileSync(
      join(site.stage.folderOf(STORE), "nats-server.conf"),
      "feature_flags { js_ack_fc_v2: true }\n",
    );
    await site.follow(remote!, STORE);

    const login = {
      authenticator: credsAuthenticator(readFileSync(join(site.stage.folderOf(""), "billing.creds"))),
    };
    const atBox = { client: await site.client("gw-1.east", login) };
    const inWest = { client: await site.client("nats-2.west", login), domain: "east" };
    await Promise.all([atBox, inWest].map(usesEverything));
    await losesNothing(atBox, inWest, [() => site.restart("gw-1.east"), () => site.restart(STORE)]);
    await eventually(async () => expect(await site.status("gw-1.east")).toMatch(HEALTHY));

    await site.stage.stop(STORE);
    await allReach(atBox.client, inWest.client);
    expect(await rejectionOf(atBox.client.request("$JS.API.INFO"))).toMatch(/no responders|timeout/);
    const statusz = `http://${site.stage.address("gw-1.east.example.com:8222").replace(/^[^:]*/, "127.0.0.1")}/statusz`;
    await eventually(async () => {
      await Bun.sleep(500);
      expect(await (await fetch(statusz)).text()).toContain("edge missing");
    }, 120_000);
    await eventually(async () =>
      expect(await site.status("gw-1.east")).toMatch(/^1 problem\b.*edge missing.*store-1/s),
    );
  });
});
