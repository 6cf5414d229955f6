// A program that sends requests along every path of the gateway box tutorial, ten times a second. For each it
// prints the path, the time at which it was sent, and "ok" or "failed". Its arguments are the ping interval
// and the connection timeout of the boxes' client.

import { connect } from "@nats-io/transport-node";

const LOGIN = { user: "shop", pass: "shop-secret" };
const PLACES = {
  "nats-1": { servers: "nats-1.west.example.com", ...LOGIN },
  "nats-2": { servers: "nats-2.west.example.com", ...LOGIN },
  edge: { servers: "edge-1.example.com" },
  client: {
    servers: ["gw-1.east.example.com", "gw-2.east.example.com"],
    tls: { caFile: "certificates/ca.crt" },
    pingInterval: Number(process.argv[2]),
    timeout: Number(process.argv[3]),
    ...LOGIN,
  },
};

for (const [from, options] of Object.entries(PLACES)) {
  const connection = await connect({ ...options, maxReconnectAttempts: -1 });
  connection.subscribe(`probe.${from}`, { callback: (_, request) => void request.respond() });
  const targets = from.startsWith("nats") ? ["edge", "client"] : ["nats-1", "nats-2"];
  setInterval(() => {
    const sent = Date.now();
    for (const to of targets) {
      connection.request(`probe.${to}`, "", { timeout: 1_000 }).then(
        () => console.log(`${from}>${to} ${sent} ok`),
        () => console.log(`${from}>${to} ${sent} failed`),
      );
    }
  }, 100);
}
console.log("sending");
