import { expect } from "bun:test";
import { SocketDiag } from "../../../src/connection/linux/socket-diag.ts";
import { testUnless } from "../../lab/skip.ts";
import { until } from "../../lab/wait.ts";

const diag = SocketDiag.open();

testUnless(
  diag === null ? "it needs Linux" : undefined,
  "only connections at the ports are listed",
  async () => {
    const socket = { data() {} };
    // As at a nats-server, the first listener has an IPv6 socket for its IPv4 peers.
    const hosts = ["::ffff:127.0.0.1", "127.0.0.1", "127.0.0.1"];
    const servers = hosts.map((hostname) => Bun.listen({ hostname, port: 0, socket }));
    const clients = await Promise.all(
      servers.map(({ port }) => Bun.connect({ hostname: "127.0.0.1", port, socket })),
    );
    try {
      const [first, second] = servers.map(({ port }) => port) as [number, number];
      expect(diag!.list([first]).map(({ remoteIp }) => remoteIp)).toEqual(["127.0.0.1", "127.0.0.1"]);
      expect(new Set(diag!.list([first, second]).map(({ id }) => id)).size).toBe(4);
      clients[0]!.write("x".repeat(1_000));
      // The SYN counts as a byte.
      await until("it is acknowledged", () =>
        diag!.list([first]).some((each) => each.acknowledgedBytes === 1_001),
      );
    } finally {
      for (const server of servers) server.stop(true);
    }
  },
);
