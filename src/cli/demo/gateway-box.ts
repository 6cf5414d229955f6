// The demo's first part, in which a gateway box connects two edge servers to another region. For comparison,
// the same servers are started a second time, with a nats-server in the box's place.
//
//   shop ───── edge-1 ──┬── box-east ═══ gateway, over the WAN ═══ west-1 ── warehouse
//   archive ── edge-2 ──┘

import type { NatsConnection } from "@nats-io/transport-node";
import { archiveOf, prepareBurst } from "./archive.ts";
import { type CopyFigures, congest, type SideTraffic } from "./comparison.ts";
import { eventOf } from "./events.ts";
import type { FreePorts } from "./ports.ts";
import { connectAs, type DemoSettings, gatewayzOf, type ServerKind, startIsthmus } from "./server.ts";
import { Shop } from "./shop.ts";
import { STEP_MILLIS, until } from "./wait.ts";
import { LINK, Wan } from "./wan.ts";

/** The box's monitoring port, if it is free. */
export const DASHBOARD_PORT = 8231;
/** The number of subjects without interest after which the box switches. Source: gateway.md §3.4. */
export const THRESHOLD = 1_000;

/** A leaf node switches its account to interest-only mode at once, so the clicks have their own account. */
const ACCOUNTS = {
  SHOP: { users: [{ user: "shop", password: "shop" }] },
  CLICKS: { users: [{ user: "clicks", password: "clicks" }] },
  // A nats-server with both gateways and leaf nodes requires a system account.
  SYS: {},
};

/** Optimistic mode is used only with a peer whose INFO lacks this flag. */
const [FLAG, NO_FLAG] = ['"gateway_iom":true', '"gateway_iom":null'];

/** A service in west. Its reply proves that the shop's earlier messages have arrived. */
const ECHO = "echo";

type Servers = Readonly<Record<"box" | "west" | "quiet" | "noisy", DemoSettings>>;
type Clients = Readonly<Record<"shop" | "warehouse" | "website" | "analytics", NatsConnection>>;

interface Site extends SideTraffic {
  readonly servers: Servers;
  readonly clients: Clients;
}

export class GatewayBox {
  #clicks = 0;

  /** Resolves when requests from all edge servers have been answered in west. The servers keep running. */
  static async start(kind: ServerKind, ports: FreePorts, burstBytes: number): Promise<GatewayBox> {
    const burst = archiveOf(burstBytes);
    const [plain, site] = await Promise.all([
      startSite(kind, ports, burst, false),
      startSite(kind, ports, burst, true),
    ]);
    return new GatewayBox(plain, site);
  }

  private constructor(
    private readonly plain: Site,
    private readonly site: Site,
  ) {}

  /** The box's monitoring address. */
  get dashboard(): string {
    return this.site.servers.box.http;
  }

  /** Sends the burst from the noisy edge server, while the shop uses the quiet one. Returns the figures with
   *  a nats-server in the box's place, and then those with the box. */
  congestLink(): Promise<CopyFigures[]> {
    const stopShops = Shop.run([this.plain.shop, this.site.shop]);
    return congest([this.plain, this.site]).finally(stopShops);
  }

  /** Publishes `count` orders at the edge, while the warehouse in west subscribes to them or not. Returns how
   *  many the box sent to west, and how many the warehouse received. */
  async publishOrders(count: number, isWanted: boolean): Promise<{ crossed: number; received: number }> {
    const { shop, warehouse } = this.site.clients;
    // The warehouse always subscribes to orders.created, for the live traffic.
    const orders = isWanted ? warehouse.subscribe("orders.paid", { callback: () => {} }) : null;
    // Interest propagates in order, so a reply on a new subject proves that earlier changes have arrived.
    await serve(`ready.${crypto.randomUUID()}`, warehouse, shop);
    const before = await this.#sentToWest();
    for (let id = 0; id < count; id++) shop.publish("orders.paid", eventOf(id));
    await shop.request(ECHO, "", { timeout: STEP_MILLIS });
    orders?.unsubscribe();
    // The box has counted the request too.
    return { crossed: (await this.#sentToWest()) - before - 1, received: orders?.getReceived() ?? 0 };
  }

  /** Starts the shop's live traffic, which keeps the dashboard busy until the process ends. */
  openShop(): void {
    Shop.run([this.site.shop]);
  }

  /** Publishes `count` clicks in west, each to a new subject without subscribers. Returns how many reached
   *  the box, and the interest mode that both servers report afterwards. */
  async publishClicks(count: number): Promise<{ crossed: number; mode: string }> {
    const { website, analytics } = this.site.clients;
    await flushTo(analytics, website);
    const before = await this.#clicksAtBox();
    for (let i = 0; i < count; i++) website.publish(`clicks.page.${this.#clicks++}`, eventOf(i));
    await flushTo(analytics, website);
    let after = before;
    await until("the regions did not agree on the interest mode", async () => {
      after = await this.#clicksAtBox();
      const { outbound_gateways } = await gatewayzOf(this.site.servers.west.http, "CLICKS");
      return outbound_gateways?.["east"]?.accounts?.[0]?.interest_mode === after.mode;
    });
    return { crossed: after.unwanted - before.unwanted, mode: after.mode };
  }

  async #sentToWest(): Promise<number> {
    const { outbound_gateways } = await gatewayzOf(this.dashboard, "SHOP");
    return outbound_gateways?.["west"]?.accounts?.[0]?.messages ?? disconnected();
  }

  async #clicksAtBox(): Promise<{ unwanted: number; mode: string }> {
    const { inbound_gateways } = await gatewayzOf(this.dashboard, "CLICKS");
    const account = inbound_gateways["west"]?.[0]?.accounts?.[0] ?? disconnected();
    return { unwanted: account.unwanted!, mode: account.interest_mode };
  }
}

async function startSite(
  kind: ServerKind,
  ports: FreePorts,
  burst: readonly Uint8Array[],
  hasBox: boolean,
): Promise<Site> {
  const servers = await settingsOfServers(ports, hasBox);
  const { box, west, quiet, noisy } = servers;
  await (hasBox ? startIsthmus(box) : kind.start(box));
  await Promise.all([west, quiet, noisy].map((server) => kind.start(server)));
  const clientOf = (server: DemoSettings, user: string) => connectAs(user, server["listen"] as string);
  const clients = {
    shop: await clientOf(quiet, "shop"),
    warehouse: await clientOf(west, "shop"),
    website: await clientOf(west, "clicks"),
    analytics: await clientOf(box, "clicks"),
  };
  const [shop, copy] = await Promise.all([
    Shop.open(clients.shop, clients.warehouse),
    prepareBurst(await clientOf(noisy, "shop"), await clientOf(west, "shop"), burst),
    serve(ECHO, clients.warehouse, clients.shop),
  ]);
  return { servers, clients, shop, copy };
}

function disconnected(): never {
  throw new Error("the box lost its connection with west; run the demo again");
}

/** Answers requests on `subject`, and resolves when `requester` has received a reply. */
function serve(subject: string, responder: NatsConnection, requester: NatsConnection): Promise<void> {
  responder.subscribe(subject, { callback: (_, request) => void request.respond() });
  return until("no reply crossed the box", () =>
    requester.request(subject, "", { timeout: 2_000 }).then(Boolean, () => false),
  );
}

/** Resolves when the sender's earlier messages have reached the receiver's server. It sends no request,
 *  because an optimistic gateway would send the reply back again, as one more unwanted message. */
async function flushTo(receiver: NatsConnection, sender: NatsConnection): Promise<void> {
  const subject = `marker.${crypto.randomUUID()}`;
  const markers = receiver.subscribe(subject, { callback: () => {} });
  await receiver.flush();
  await until("no message reached the box", () => {
    sender.publish(subject);
    return markers.getReceived() > 0;
  });
}

async function settingsOfServers(ports: FreePorts, hasBox: boolean): Promise<Servers> {
  const gatewayOf = async (name: string, wan: Wan) => {
    const listen = ports.address();
    return { name, listen, advertise: await wan.open(listen) };
  };
  // Only the connection from west to the box loses the flag, so the other direction is always interest-only.
  const east = await gatewayOf("east", hasBox ? new Wan(ports, clearFlag) : new Wan(ports));
  const west = await gatewayOf("west", new Wan(ports));
  const remotesOf = ({ name, advertise }: typeof east) => [{ name, url: `nats://${advertise}` }];
  const common = (server_name: string, http = ports.address()) => {
    return { server_name, http, listen: ports.address(), accounts: ACCOUNTS, system_account: "SYS" };
  };
  const hub = ports.address();
  const remotes = [{ url: `nats://shop:shop@${hub}`, account: "SHOP" }];
  const ofIsthmus = hasBox ? { interest_only_threshold: THRESHOLD, link: LINK } : {};
  return {
    box: {
      ...(hasBox ? common("box-east", ports.preferring(DASHBOARD_PORT)) : common("east-1")),
      gateway: { ...east, gateways: remotesOf(west), ...ofIsthmus },
      leafnodes: { listen: hub },
    },
    west: { ...common("west-1"), gateway: { ...west, gateways: remotesOf(east) } },
    quiet: { ...common("edge-1"), leafnodes: { remotes } },
    noisy: { ...common("edge-2"), leafnodes: { remotes } },
  };
}

function clearFlag(bytes: Buffer): void {
  if (bytes.includes(FLAG)) bytes.write(NO_FLAG, bytes.indexOf(FLAG));
}
