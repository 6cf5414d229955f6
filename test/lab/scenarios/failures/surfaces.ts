// The places where an operator looks for the reason of a failure: Isthmus's log, JSON endpoints,
// metrics, health and dashboard.

import type { Browser, Page } from "playwright-core";
import type { Eventz } from "../../../../src/monitoring/api/shapes/history.ts";
import type { Problem } from "../../../../src/monitoring/api/shapes/servers.ts";
import { metricsAt, monitor } from "../../monitoring/endpoints.ts";
import { findChromium, launchBrowser, openPage } from "../../tools/browser.ts";
import type { Subject } from "./failures.ts";
import type { TourWorld } from "./world.ts";

/** What such a place shows: the reason code, and the text that contains it. */
export interface Seen {
  readonly code: string;
  readonly text: string;
}

export interface Surface {
  readonly name: "log" | "endpoint" | "metrics" | "health" | "dashboard";
  /** Everything shown about the subject; for the log, only lines after position `from`. */
  seen(subject: Subject, from: number): Promise<readonly Seen[]>;
}

/** The fields of the responses that are used here. */
interface Told {
  readonly reason?: string;
  readonly [field: string]: unknown;
}

/** Without a browser the dashboard is left out, and `without` has the reason. */
export interface Surfaces {
  readonly all: readonly Surface[];
  readonly without: string;
  close(): Promise<void>;
}

export async function openSurfaces(world: TourWorld): Promise<Surfaces> {
  const own: Surface[] = [
    { name: "log", seen: async (subject, from) => logSeen(world, subject, from) },
    { name: "endpoint", seen: (subject) => endpointSeen(world, subject) },
    { name: "metrics", seen: (subject) => metricsSeen(world, subject) },
    { name: "health", seen: (subject) => healthSeen(world, subject) },
  ];
  if (findChromium() === undefined) {
    return { all: own, without: "no Chromium here, so no dashboard", close: async () => {} };
  }
  const browser = await launchBrowser();
  const dashboard = await Dashboard.open(browser, world);
  own.push({ name: "dashboard", seen: (subject) => dashboard.seen(subject) });
  return { all: own, without: "", close: () => browser.close() };
}

/** The name that Isthmus uses: a region's name, or a hub's address. */
function nameOf(world: TourWorld, subject: Subject): string {
  return subject.kind === "gateway"
    ? subject.name
    : subject.kind === "leaf"
      ? world.hubName(subject.name)
      : "";
}

/** Isthmus's name for the kind of connection. */
function kindOf({ kind }: Subject): "gateway" | "leaf" | "client" {
  return kind === "spoke" ? "leaf" : kind;
}

/** Log lines about it with a reason; for a region, lines with its name or its address. */
function logSeen(world: TourWorld, subject: Subject, from: number): Seen[] {
  const seen: Seen[] = [];
  for (const line of world.isthmus.log.slice(from).split("\n")) {
    if (!line.startsWith("{") || !line.endsWith("}")) continue;
    const { reason, kind, peer, message } = JSON.parse(line) as Told;
    if (reason === undefined || kind !== kindOf(subject)) continue;
    if (subject.kind === "gateway" && peer !== subject.name) continue;
    seen.push({ code: reason, text: String(message) });
  }
  return seen;
}

async function endpointSeen(world: TourWorld, subject: Subject): Promise<Seen[]> {
  if (subject.kind === "client") {
    const { connections } = await monitor<{ connections: Told[] }>(world.isthmus, "connz?state=closed");
    return connections
      .filter(({ name }) => name === "sleeper")
      .map((told) => shown("/connz", told, "reason"));
  }
  if (subject.kind === "spoke") {
    const { events } = await monitor<Eventz>(world.isthmus, "eventz");
    return events
      .filter(({ kind, text }) => kind === "closed" && text.startsWith("leaf connection"))
      .map(({ text, cause }) => ({ code: cause, text: `/eventz ${JSON.stringify({ text, cause })}` }));
  }
  if (subject.kind === "gateway") {
    const { outbound_gateways: out } = await monitor<{ outbound_gateways: Record<string, Told> }>(
      world.isthmus,
      "gatewayz",
    );
    return [out[subject.name] ?? {}].filter(hasReason).map((told) => shown("/gatewayz", told, ...FIELDS));
  }
  const { remotes } = await monitor<{ remotes: Told[] }>(world.isthmus, "leafz");
  const own = remotes.filter(({ name }) => name === nameOf(world, subject));
  return own.filter(hasReason).map((told) => shown("/leafz", told, ...FIELDS));
}

const FIELDS = ["state", "reason", "last_error"] as const;

async function metricsSeen(world: TourWorld, subject: Subject): Promise<Seen[]> {
  const wanted = {
    gateway: `isthmus_gateway_down_info{gateway="${nameOf(world, subject)}"`,
    leaf: "isthmus_leaf_remote_down_info{",
    client: 'isthmus_connections_closed_total{kind="client"',
    spoke: 'isthmus_connections_closed_total{kind="leaf"',
  }[subject.kind];
  const lines = (await metricsAt(world.isthmus)).split("\n").filter((line) => line.startsWith(wanted));
  return lines
    .filter((line) => line.includes(nameOf(world, subject)) && !line.endsWith(" 0"))
    .map((line) => ({ code: /reason="([^"]*)"/.exec(line)?.[1] ?? "", text: line }));
}

async function healthSeen(world: TourWorld, subject: Subject): Promise<Seen[]> {
  const health = await monitor<{ problems?: Problem[] }>(world.isthmus, "healthz?details=1");
  const name = nameOf(world, subject);
  const own = (health.problems ?? []).filter(({ about }) => about === name);
  return own.map(({ kind, code = "" }) => ({ code, text: `/healthz ${JSON.stringify({ kind, code })}` }));
}

function hasReason({ reason }: Told): boolean {
  return reason !== undefined;
}

function shown(path: string, told: Told, ...fields: readonly string[]): Seen {
  const kept = fields.filter((field) => told[field] !== undefined).map((field) => [field, told[field]]);
  return { code: told.reason ?? "", text: `${path} ${JSON.stringify(Object.fromEntries(kept))}` };
}

/** The visible text of the dashboard: the card of a link on the map, and the table of closed clients. */
class Dashboard {
  private constructor(
    private readonly page: Page,
    private readonly world: TourWorld,
  ) {}

  static async open(browser: Browser, world: TourWorld): Promise<Dashboard> {
    const { page } = await openPage(browser, `${world.isthmus.monitorUrl}/ui/`);
    return new Dashboard(page, world);
  }

  async seen(subject: Subject): Promise<Seen[]> {
    if (subject.kind === "client") return this.#clients();
    if (subject.kind === "spoke") return this.#timeline();
    await this.page.getByRole("tab", { name: "Map" }).click();
    const cardOf = (name: string) => this.page.locator(".card").filter({ hasText: name });
    let card = cardOf(nameOf(this.world, subject));
    // A hub's card shows its address only until the first connection, and its name from then on.
    if (subject.kind === "leaf") card = card.or(cardOf(this.world.world.member(subject.name).name));
    const why = await card.locator(".why").allInnerTexts();
    return why.map((text) => ({ code: codeOf(text), text }));
  }

  async #timeline(): Promise<Seen[]> {
    await this.page.getByRole("tab", { name: "Timeline" }).click();
    const events = await this.page.locator("[data-kind=closed]").filter({ hasText: "leaf connection" }).all();
    return Promise.all(
      events.map(async (event) => {
        const code = (await event.locator(".cause").textContent()) ?? "";
        return { code, text: `${code}: leaf connection closed` };
      }),
    );
  }

  async #clients(): Promise<Seen[]> {
    await this.page.getByRole("tab", { name: "Clients" }).click();
    await this.page.getByLabel("State").selectOption("closed");
    const rows = await this.page.getByRole("row").filter({ hasText: "sleeper" }).allInnerTexts();
    return rows.map((row) => {
      const code = row.split(/[\t\n]/).find((cell) => cell.startsWith("Slow Consumer")) ?? "";
      return { code, text: `sleeper: ${code}` };
    });
  }
}

/** The code comes first. For a region that is still connected to us, it follows the text "we cannot reach
 *  it". */
function codeOf(why: string): string {
  return why.replace("no outbound connection: ", "").split(";")[0]!.trim();
}
