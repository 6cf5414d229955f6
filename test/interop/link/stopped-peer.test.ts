// When a server has stopped, its address refuses connections, so its neighbor does not wait for it. The
// clients behind that neighbor then get "no responders", as they do when nats-servers are in both places.

import { expect, setDefaultTimeout, test } from "bun:test";
import { NoRespondersError } from "@nats-io/transport-node";
import type { Kind } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { World } from "../../lab/topology/world.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

/** A link that may wait for this long cannot expire during the test. */
const LINK = { link: { resume: { max_time: "10m" } } };

test.each<[Kind, "gateway" | "leafnodes"]>([
  ["2.15", "gateway"],
  ["isthmus", "gateway"],
  ["2.15", "leafnodes"],
  ["isthmus", "leafnodes"],
])(
  "with %s at both ends of a %s link, requests get no responders once the remote end is killed",
  async (kind, block) => {
    const middle = (name: string, other: string) => ({
      name,
      kind,
      ...(block === "gateway" && { gateways: [other] }),
      ...(kind === "isthmus" && { [block]: LINK }),
    });
    await using world = await World.up({
      clusters: [{ name: "EDGE", kind: "2.15" }, middle("NEAR", "FAR"), middle("FAR", "NEAR")],
      links: [{ from: "EDGE", to: "NEAR" }, ...(block === "leafnodes" ? [{ from: "NEAR", to: "FAR" }] : [])],
    });
    const [requester, responder] = [await world.client("EDGE"), await world.client("FAR")];
    responder.subscribe("service", { callback: (_, request) => void request.respond() });
    const request = () => requester.request("service", "", { timeout: 500 });
    await until("the service responds", request);
    await world.member("FAR").kill();
    const outcome = () => request().catch((error: Error) => error.cause instanceof NoRespondersError);
    expect(await until("nobody responds", outcome)).toBe(true);
  },
);
