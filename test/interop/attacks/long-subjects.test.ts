// A peer subscribes to an imported stream with a long subject that is not UTF-8. The server must stay up, and
// must pass the subject on unchanged.

import { setDefaultTimeout, test } from "bun:test";
import type { JsonObject } from "../../lab/member.ts";
import { loopback as at, freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { RawAcceptor, wholeInterest } from "../../lab/raw/raw-gateway.ts";
import { dialAsSpoke } from "../../lab/raw/raw-leaf.ts";
import type { RawLink } from "../../lab/raw/raw-link.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const SUBJECT = `ev.${"\xff".repeat(44_000)}`;

const ACCOUNTS: JsonObject = {
  EXPORTER: { users: [{ user: "exporter", password: "exporter" }], exports: [{ stream: "ev.>" }] },
  IMPORTER: {
    users: [{ user: "importer", password: "importer" }],
    imports: [{ stream: { account: "EXPORTER", subject: "ev.>" } }],
  },
};

const send = (link: RawLink, text: string): void => link.send(Buffer.from(text, "latin1"));
const receives = (link: RawLink, text: string) =>
  until(`${text.slice(0, 10)}… comes`, () => link.text.includes(text));

for (const kind of ["2.15", "isthmus"] as const) {
  describeWith(`an edge server of ${kind}`, [kind], () => {
    const world = useWorld("each");

    test("receives an imported message whose subject has 44,000 bytes that are not UTF-8", async () => {
      const port = freePort();
      await world.run("box", kind, { accounts: ACCOUNTS, leafnodes: { listen: at(port) } });
      const exporter = await dialAsSpoke(port, {
        name: "a",
        cluster: "A",
        user: "exporter",
        pass: "exporter",
      });
      const importer = await dialAsSpoke(port, {
        name: "b",
        cluster: "B",
        user: "importer",
        pass: "importer",
      });
      send(importer, `LS+ ${SUBJECT}\r\n`);
      await receives(exporter, `LS+ ${SUBJECT}\r\n`);
      send(exporter, `LMSG ${SUBJECT} 2\r\nhi\r\n`);
      await receives(importer, `LMSG ${SUBJECT} 2\r\nhi\r\n`);
      for (const link of [exporter, importer]) link.close();
    });
  });
}

describeWith("a region under an allow list", ["isthmus"], () => {
  const world = useWorld("each");

  test("receives such a message from a spoke that imports it", async () => {
    const [region, hubPort, spokePort] = [new RawAcceptor({ gateway: "us" }), freePort(), freePort()];
    await world.run("hub", "isthmus", {
      leafnodes: { listen: at(hubPort) },
      gateway: {
        name: "east",
        listen: at(freePort()),
        gateways: [{ name: "us", urls: [`nats://${at(region.port)}`], allow: ["ev.>"] }],
      },
    });
    const remotes = [{ urls: [`nats-leaf://${at(hubPort)}`], account: "IMPORTER" }];
    await world.run("spoke", "isthmus", {
      accounts: ACCOUNTS,
      leafnodes: { listen: at(spokePort), remotes },
    });
    const exporter = await dialAsSpoke(spokePort, { user: "exporter", pass: "exporter" });
    const link = await region.dialed();
    send(link, wholeInterest("us", "$G", [SUBJECT]));
    await receives(exporter, `LS+ ${SUBJECT}\r\n`);
    send(exporter, `LMSG ${SUBJECT} 2\r\nhi\r\n`);
    await receives(link, `RMSG $G ${SUBJECT} 2\r\nhi\r\n`);
    for (const each of [exporter, region]) each.close();
  });
});
