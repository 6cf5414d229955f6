// A nats-server freezes for longer than its peer's write deadline. A nats-server in the place of that peer
// keeps the connection as long as the messages fit into the socket buffers, and so must Isthmus.

import { expect, setDefaultTimeout, test } from "bun:test";
import type { Kind } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import type { Description } from "../../lab/topology/description.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { collect, reaches } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const PAYLOAD = new Uint8Array(10_000);
/** On the loopback interface, Linux gives a socket over 2 MB to send, and at first 128 KB to receive. */
const FITTING_COUNT = 100;
const OVERFLOWING_COUNT = 2_000;
const FREEZE_MILLIS = 2_000;

const FROZEN = { name: "FROZEN", kind: "2.15", leafnodes: { compression: "off" } } as const;
const sender = (kind: Kind) => ({
  name: "SENDER",
  kind,
  leafnodes: { compression: "off" },
  top: { write_deadline: "500ms" },
});

const PEERS: Record<string, (kind: Kind) => Description> = {
  hub: (kind) => ({ clusters: [sender(kind), FROZEN], links: [{ from: "SENDER", to: "FROZEN" }] }),
  spoke: (kind) => ({ clusters: [sender(kind), FROZEN], links: [{ from: "FROZEN", to: "SENDER" }] }),
  gateway: (kind) => ({
    clusters: [
      { ...sender(kind), gateways: ["FROZEN"] },
      { ...FROZEN, gateways: ["SENDER"] },
    ],
  }),
};

for (const kind of ["2.15", "isthmus"] as const) {
  describeWith(`the write deadline of ${kind}`, [kind, "2.15"], () => {
    test.concurrent.each(Object.keys(PEERS))(
      "spares a frozen %s until the buffers are full",
      async (peer) => {
        const world = await World.up(PEERS[peer]!(kind));
        const [server, frozen] = [world.member("SENDER").process, world.member("FROZEN").process];
        try {
          const [from, to] = [await world.client("SENDER"), await world.client("FROZEN")];
          const received = await collect(to, "data");
          await reaches(from, to);
          function freezeAndPublish(count: number): Promise<void> {
            frozen.signal("SIGSTOP");
            for (let i = 0; i < count; i++) from.publish("data", PAYLOAD);
            return from.flush();
          }

          await freezeAndPublish(FITTING_COUNT);
          await Bun.sleep(FREEZE_MILLIS);
          frozen.signal("SIGCONT");
          expect(server.log).not.toContain("Slow Consumer");
          await received.has(FITTING_COUNT);

          await freezeAndPublish(OVERFLOWING_COUNT);
          await eventually(() => expect(server.log).toMatch(/Slow Consumer \(Write Deadline\)/));
        } finally {
          frozen.signal("SIGCONT");
          await world.close();
        }
      },
    );
  });
}
