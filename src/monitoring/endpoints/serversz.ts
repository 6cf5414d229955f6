// /serversz: the other servers of the super-cluster, as they describe themselves in the system account.
// nats-server has no such endpoint.

import { timeText } from "../../lib/go-time.ts";
import type { ListedServer, Serversz } from "../../monitoring-api/shapes/servers.ts";
import { declared, type OptionValue, parsed } from "../common/options.ts";
import type { OtherServer } from "../common/other-servers.ts";
import { pick } from "../common/pick.ts";
import { head, omitEmpty } from "../common/response.ts";
import { forEachInSlices, rowsOf, type Sliced } from "../common/slices.ts";
import type { MonitorSource } from "../common/source.ts";
import { listingOptions, type Orders, selectionOf } from "./listing.ts";

const ORDERS = {
  // A standalone server may have no cluster name, and is then sorted by its own name.
  cluster: ({ cluster, name }) => `${cluster || name}\n${name}`,
  name: ({ name }) => name,
  connections: ({ connections }) => connections,
} as const satisfies Orders<OtherServer, string>;

export const SERVERSZ_OPTIONS = declared({
  listing: parsed(listingOptions(ORDERS), (listing) => ({ ...listing, sort: listing.sort || "cluster" })),
});

export function* serversz(
  source: MonitorSource,
  { listing }: OptionValue<typeof SERVERSZ_OPTIONS>,
): Sliced<Serversz> {
  const { core, servers: known } = source;
  const now = core.now();
  known.look(now);
  const isSilent = (server: OtherServer): boolean => known.isSilent(server, now);
  const all = [...known.all];
  const present = new Set<string>();
  yield* forEachInSlices(all, (server) => {
    if (!isSilent(server)) present.add(ORDERS.cluster(server));
  });
  // A restarted server has a new id, so hide a silent entry if a live server has the same cluster and name.
  const listed = all.filter((server) => !isSilent(server) || !present.has(ORDERS.cluster(server)));
  const selection = selectionOf(listing, ORDERS, ({ name, cluster }) => [name, cluster]);
  const { items, total } = yield* pick(listed, selection);
  const servers = yield* rowsOf(items, (server) => {
    const state = isSilent(server) ? "silent" : server.isLame ? "lame duck" : "running";
    return fieldsOf(server, state, timeText(core.world.clock, server.heardAt));
  });
  return { ...head(source), total, servers };
}

function fieldsOf(server: OtherServer, state: ListedServer["state"], last_heard: string): ListedServer {
  const { id, name, cluster, version, product, productVersion, start, connections } = server;
  return {
    name,
    id,
    cluster,
    version,
    ...omitEmpty({ product, product_version: productVersion }),
    state,
    ...omitEmpty({ start }),
    last_heard,
    connections,
  };
}
