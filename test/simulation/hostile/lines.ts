// Valid protocol lines with extreme values. Each kind of line is drawn once as a template, which a flood then
// repeats with a counter in some of its words.

import { ACCOUNTS, CLOSED_ACCOUNT, OPEN_ACCOUNT, SYSTEM_ACCOUNT } from "./accounts.ts";
import type { HostileDeployment } from "./deployment.ts";
import { DIALECTS, documentLine, type InterestFields } from "./dialects.ts";
import type { Extremes } from "./extremes.ts";
import { HEADER_NAMES, type Headers } from "./headers.ts";
import type { HostilePeer, Purpose } from "./hostile-peer.ts";
import { LIMITS } from "./settings.ts";
import type { Subjects } from "./subjects.ts";

export interface Template {
  readonly purpose: Purpose;
  /** Returns the line of this repetition. */
  line(index: number): string;
}

/** The weight of each kind of line: in general, and in a large flood, which should rather leave state. */
const KINDS = {
  subscription: [6, 10],
  unsubscription: [2, 1],
  message: [7, 3],
  control: [2, 5],
  document: [3, 1],
} as const;

/** The fields of CONNECT and INFO, by type. Logins are left out, so that the peer stays logged in. */
const FIELDS = {
  text: "name lang version server_id server_name cluster domain remote_account host nonce gateway_url compression",
  number: "protocol proto max_payload client_id port gateway_cmd",
  flag: "verbose pedantic echo headers no_responders is_hub isolate jetstream ldm connect_info acc_is_sys",
  list: "deny_pub leafnode_urls ws_connect_urls gateway_urls connect_urls",
  permission: "import export",
  /** The fields with which Isthmus servers extend the protocol. */
  extension:
    "gateway_cmd_payload isthmus_report isthmus_identity isthmus_identities isthmus_heartbeat isthmus_reports",
} as const;

/** The fields that come first on a route. */
const ROUTE_FIELDS: Partial<Record<keyof typeof FIELDS, string>> = {
  text: "ip route_account gateway gateway_url",
  number: "route_pool_size route_pool_idx gossip_mode",
  flag: "ln lnoc lnocu isthmus auth_required",
  list: "connect_urls isthmus_regions",
  extension: "isthmus_peers isthmus_reply_key",
};

export class Lines {
  constructor(
    private readonly world: HostileDeployment,
    private readonly peer: HostilePeer,
    private readonly subjects: Subjects,
    private readonly extremes: Extremes,
    private readonly headers: Headers,
  ) {}

  any(isForLargeFlood: boolean): Template {
    const kinds = Object.entries(KINDS).flatMap(([kind, weights]) =>
      Array(weights[isForLargeFlood ? 1 : 0]).fill(kind),
    );
    return this[this.extremes.draw.of<keyof typeof KINDS>(kinds)]();
  }

  subscription(): Template {
    const fields = this.#interest();
    return { purpose: "interest", line: (index) => this.peer.dialect.subscribe(fields(index)) };
  }

  /** It may first subscribe, so that there is something to remove. */
  unsubscription(): Template {
    const { dialect } = this.peer;
    const fields = this.#interest();
    const subscribes = this.extremes.draw.chance(66);
    const line = (i: number): string =>
      (subscribes ? dialect.subscribe(fields(i)) : "") + dialect.unsubscribe(fields(i));
    return { purpose: "interest", line };
  }

  message(): Template {
    const { extremes, subjects } = this;
    const { draw } = extremes;
    const source = this.#source();
    const subject = this.#counted(subjects.extreme(extremes, draw.chance(10)));
    const reply = draw.chance(40) ? this.#counted(subjects.extreme(extremes, false)) : () => "";
    const queues = draw.chance(75)
      ? ""
      : draw.chance(50)
        ? "workers"
        : extremes.many((i) => `q${i}`).join(" ");
    const header = draw.chance(40) ? this.#header() : "";
    const { exceedsLimits } = this.world.layout;
    const bodyMax = exceedsLimits
      ? LIMITS.payloadBytes + 1
      : Math.max(1, LIMITS.payloadBytes - header.length);
    const body = draw.chance(60) ? "" : extremes.text(draw.chance(8) ? bodyMax : undefined);
    const line = (i: number): string =>
      this.peer.dialect.message({ ...source(i), subject: subject(i), reply: reply(i), queues, header, body });
    return { purpose: "messages", line };
  }

  control(): Template {
    const { extremes } = this;
    const text = extremes.draw.of([
      "PING",
      "PING",
      "PING",
      "PING",
      "PING",
      "PONG",
      "+OK",
      `-ERR '${extremes.text()}'`,
    ]);
    const line = `${text}\r\n`;
    return { purpose: "any", line: () => line };
  }

  document(): Template {
    // Most peers may send only one of the two.
    const isUsual = this.extremes.draw.chance(85);
    const verb = (this.peer.dialect === DIALECTS.client) === isUsual ? "CONNECT" : "INFO";
    const line = documentLine(verb, { ...this.peer.identity, ...this.fields() });
    return { purpose: "any", line: () => line };
  }

  /** A message that would do harm if a server took it for the input of another connection. */
  foreign(): Template {
    const { draw } = this.extremes;
    const account = this.world.wireName(draw.of([OPEN_ACCOUNT, CLOSED_ACCOUNT]));
    const fields = { account, subject: "secret.news", reply: "", queues: "", header: "", body: "forged" };
    const line = draw.of(Object.values(DIALECTS)).message(fields);
    return { purpose: "any", line: () => line };
  }

  /** Returns a few fields of CONNECT or INFO. The first fields of each type are the most frequent. */
  fields(): object {
    const { extremes, subjects } = this;
    const { draw } = extremes;
    const list = (): string[] =>
      extremes.many(this.#counted(draw.chance(50) ? subjects.extreme(extremes, true) : "us:"));
    const values = {
      text: () => extremes.text(),
      number: () => extremes.number(),
      flag: () => draw.chance(50),
      list,
      permission: () => ({ [draw.of(["allow", "deny"])]: list() }),
      extension: () => extremes.json(),
    };
    const field = (): [string, unknown] => {
      const type = draw.of(["text", "text", ...Object.keys(FIELDS)]) as keyof typeof FIELDS;
      const first = this.peer.role === "route" ? ROUTE_FIELDS[type] : undefined;
      const names = [...(first?.split(" ") ?? []), ...FIELDS[type].split(" ")];
      return [names[draw.below(1 + draw.below(names.length))]!, values[type]()];
    };
    return Object.fromEntries(draw.some(2, field));
  }

  #interest(): (index: number) => InterestFields {
    const { extremes } = this;
    const { draw } = extremes;
    const source = this.#source();
    const isQueue = draw.chance(50);
    // A server's line counts only once, so its subject or its group should differ. A client has its ids.
    const percent = isQueue || this.peer.dialect === DIALECTS.client ? 25 : 85;
    const subject = this.#counted(this.subjects.extreme(extremes, true), percent);
    const queue = isQueue ? this.#counted(draw.of(["q", "q", "workers", extremes.text()]), 75) : () => "";
    const first = draw.chance(10) ? extremes.number() : 1 + draw.below(1_000_000);
    return (index) => ({
      ...source(index),
      subject: subject(index),
      queue: queue(index),
      number: first + index,
    });
  }

  /** Only a route may name any account, and an origin. */
  #source(): (index: number) => { account: string; origin?: string } {
    const { extremes, world, peer } = this;
    const { draw } = extremes;
    if (peer.role !== "route") return () => ({ account: world.wireName(peer.account) });
    const known = world.wireName(draw.of([...ACCOUNTS, SYSTEM_ACCOUNT]));
    const account = draw.chance(75) ? () => known : this.#counted(extremes.text(), 75);
    const origin = draw.chance(66) ? () => "" : this.#counted(draw.of(["_", "east", extremes.text()]));
    return (index) => ({ account: account(index), origin: origin(index) });
  }

  #header(): string {
    const { extremes, subjects } = this;
    const { draw } = extremes;
    if (draw.chance(33)) return this.headers.block();
    const value = (): string =>
      draw.of([
        subjects.extreme(extremes, false),
        extremes.text(),
        "true",
        JSON.stringify({ acc: extremes.text() }),
      ]);
    const fields = draw.of([
      () => [`Nats-Trace-Dest: ${subjects.allowed()}`],
      () => draw.some(3, () => `${draw.of(HEADER_NAMES)}: ${value()}`),
      () => extremes.many(this.#counted(`${draw.of([...HEADER_NAMES, "a"])}: a`), LIMITS.payloadBytes >> 3),
      () => [`${extremes.text()}: ${value()}`],
    ])();
    return `NATS/1.0${draw.of(["", "", "", " 100", " 503", ` 409 ${extremes.text()}`])}\r\n${fields.join("\r\n")}\r\n\r\n`;
  }

  /** Returns another text for each repetition in `percent` of the cases, and otherwise the same. A wildcard
   *  at the end stays there. */
  #counted(text: string, percent = 40): (index: number) => string {
    if (!this.extremes.draw.chance(percent)) return () => text;
    const isWild = text.endsWith("*") || text.endsWith(">");
    const [head, tail] = isWild ? [text.slice(0, -1), `.${text.at(-1)}`] : [text, ""];
    return (index) => (index === 0 ? text : `${head}${index}${tail}`);
  }
}
