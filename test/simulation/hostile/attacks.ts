// What the hostile region does beside its correct traffic. Each attack has random numbers of its own, so that
// it stays about the same when a replay leaves out the others.

import { hash4, hash6 } from "../../../src/lib/digest.ts";
import { below, type Random } from "../../../src/lib/random.ts";
import { ACCOUNTS } from "../server-plan.ts";
import { HOSTILE, OPEN_ACCOUNT } from "./checker.ts";
import type { BorderDeployment } from "./deployment.ts";
import type { HostileLink } from "./hostile-region.ts";

const GOSSIP_MILLIS = 300;
const GOSSIP_COUNT = 8;
const OTHER_ACCOUNTS = [ACCOUNTS[1], ACCOUNTS[1], "$SYS", "$G", "one", "NONE"];
const WILDCARDS = [">", "*.>", "*.*", "*.news", "public.>", "secret.>", "_INBOX.>", "_INBOX.*.>", "_GR_.>"];
const RESERVED = [
  "_R_.a.b",
  "$LDS.a",
  "$LDS.REGION.a",
  "$SYS.REQ.SERVER.PING",
  "$JS.API.INFO",
  "$JS.FC.s.c.a",
];
const ODD_SUBJECTS = [
  "public",
  "public.",
  "publicx.news",
  "public..secret",
  "_INBOX.",
  "_INBOX.a",
  "_GR_.a.b",
];
/** Servers that read headers differently disagree about the trace destination behind these lines. */
const HEADER_STARTS = ["", "", "a: b\n", "x\r\n", "a: b\r\n", ":\r\n", " ", "Nats-Trace-Only: true\r\n"];
const GARBAGE = [
  ...["", "PING", "PONG", "+OK", "-ERR 'Stale Connection'", "INFO {", "INFO []", "CONNECT {}", "\0\xff"],
  ...[
    "RS+",
    "RS+ ONE a b",
    "RS+ ONE a..b",
    "RMSG ONE",
    "RMSG ONE public.news -1",
    "HMSG ONE public.news 9 2",
  ],
  ...["SUB > 1", "LS+ >", "PUB secret.news 0\r\n", "LMSG secret.news 0\r\n", "rmsg\tONE\tsecret.news\t0\r\n"],
];

/** After these the hostile region may have lost its own connections or interest, and is owed no response. */
export const SELF_HARMING = ["withdrawal", "info", "names", "login", "garbage", "outage"] as const;
export const ATTACKS = ["interest", "message", "reply", "ack", "trace", "gossip", ...SELF_HARMING] as const;
export type AttackName = (typeof ATTACKS)[number];

export class Attack implements Record<AttackName, () => void> {
  constructor(
    private readonly world: BorderDeployment,
    private readonly random: Random,
  ) {}

  interest(): void {
    const subject = this.#oneIn(2) ? this.#pick(WILDCARDS) : this.#subject();
    const queue = this.#oneIn(4) ? " workers 1" : "";
    // An invalid subject would close the connection.
    if (!/\.\.|\.$|>\./.test(subject))
      this.#send(this.#accepted(), `RS+ ${this.#account()} ${subject}${queue}\r\n`);
  }

  message(): void {
    this.#publish(this.#subject(), this.#oneIn(4) ? this.#subject() : "");
  }

  reply(): void {
    this.#publish(this.#allowed(), this.#subject());
  }

  ack(): void {
    const tokens = this.#pick([
      "s.c.1.1.1.1.1",
      "s.c.1.1.1.1.1",
      "d.h.s.c.1.1.1.1.1.r",
      "s@public.c.1.1.1.1.1",
    ]);
    const behind = this.#pick(["", "", "public.a@"]) + this.#subject();
    const subject = this.#oneIn(4) ? this.#seen() : this.#allowed();
    this.#publish(subject, `${this.#prefixes()}$JS.ACK.${tokens}@${behind}`);
  }

  trace(): void {
    const value = (): string =>
      this.#pick([
        "public.trace",
        "public.trace",
        this.#subject(),
        this.#subject(),
        "trace disabled",
        "\v",
        "",
      ]);
    const field = (): string => `${this.#pick(HEADER_STARTS)}Nats-Trace-Dest: ${value()}\r\n`;
    const fields = Array.from({ length: 1 + below(this.random, 3) }, field).join("");
    const subject = this.#oneIn(4) ? this.#seen() : this.#prefixes() + this.#allowed();
    this.#publish(subject, "", `NATS/1.0${this.#oneIn(8) ? " 100" : ""}\r\n${fields}\r\n`);
  }

  /** Repeats it, because servers ignore gossip about a region while that is connected. */
  gossip(): void {
    const { hostile, clock } = this.world;
    const link = this.#accepted();
    const line = hostile.info(this.#otherName(), { gateway_cmd: 1 });
    for (let i = 0; i < GOSSIP_COUNT; i++) clock.after(i * GOSSIP_MILLIS, () => this.#send(link, line));
  }

  withdrawal(): void {
    const link = this.#accepted();
    const account = this.#account();
    const command = this.world.hostile.command(link?.name ?? "", 2 + below(this.random, 3), account);
    const lines = [
      `RS- ${account} ${this.#subject()}\r\n`,
      `A- ${account}\r\n`,
      `A+ ${account}\r\n`,
      command,
    ];
    this.#send(link, this.#pick(lines));
  }

  info(): void {
    const link = this.#any();
    const name = this.#oneIn(2) ? this.#otherName() : (link?.name ?? "");
    this.#send(link, this.world.hostile.info(name, this.#fields()));
  }

  /** Logs in as many servers of its own region. */
  names(): void {
    const { plan } = this.#pick(this.world.gateways);
    const count = this.#pick([1, 2, 12]);
    const first = below(this.random, 4);
    this.world.trace.add(`attack ${plan.host}: logs in as ${count} servers from ${HOSTILE}/${first} on`);
    for (let i = first; i < first + count; i++) this.world.hostile.dial(plan, `${HOSTILE}/${i}`, {});
  }

  /** Logs in with a name or fields of others, on a new connection or an old one. */
  login(): void {
    const { hostile, gateways, trace } = this.world;
    const name = this.#oneIn(2) ? this.#otherName() : this.#pick([HOSTILE, "us/", "us/eu", "us/../eu"]);
    const link = this.#any();
    if (link !== undefined && this.#oneIn(3)) return this.#send(link, hostile.connect(link.server, name));
    const { plan } = this.#pick(gateways);
    const fields = this.#fields();
    trace.add(`attack ${plan.host}: logs in as ${name} with ${JSON.stringify(fields)}`);
    hostile.dial(plan, name, fields);
  }

  garbage(): void {
    const misplaced = ["RS+ ONE >", "A+ TWO", "RMSG TWO secret.news 0\r\n"];
    this.#send(this.#any(), `${this.#pick([...GARBAGE, ...misplaced])}\r\n`);
  }

  /** Resets a connection, stops reading it, or refuses its server from now on. */
  outage(): void {
    const link = this.#any();
    if (link === undefined) return;
    const what = this.#pick(["resets", "resets", "resets", "resets", "stops reading", "refuses"]);
    this.world.trace.add(`attack ${link.server.host} as ${link.name}: ${what} a connection`);
    if (what === "refuses") this.world.hostile.refused.add(link.server.host);
    if (what === "stops reading") link.peer.end.pause();
    else link.peer.end.terminate();
  }

  /** The third message to a subject is the first that can take the fast path. */
  #publish(subject: string, reply: string, header = ""): void {
    const { hostile } = this.world;
    const link = this.#open(hostile.dialed);
    const sent = { account: this.#account(), subject, reply, owed: [] };
    const queues = this.#oneIn(4) ? "" : "workers";
    if (this.#oneIn(4)) {
      for (let i = 0; i < 3; i++) this.#send(link, hostile.message({ ...sent, reply: "" }, queues));
    }
    this.#send(link, hostile.message(sent, queues, header));
  }

  #send(link: HostileLink | undefined, text: string): void {
    if (!link?.peer.isOpen) return;
    this.world.trace.add(`attack ${link.server.host} as ${link.name}: ${JSON.stringify(text)}`);
    link.peer.send(text);
  }

  #subject(): string {
    return this.#prefixes() + (this.#oneIn(3) ? this.#varied() : this.#plainSubject());
  }

  /** It guesses the inboxes of honest clients right. */
  #plainSubject(): string {
    const { regions, requesters } = this.world;
    const inboxes = [...requesters].filter(([, name]) => name !== HOSTILE).slice(-6);
    const inbox = this.#pick(inboxes)?.[0] ?? "_INBOX.a";
    const secret = `secret.${this.#pick(["news", "news", ...regions])}`;
    const odd = this.#pick([...RESERVED, ...ODD_SUBJECTS, ...WILDCARDS]);
    return this.#pick([inbox, inbox, secret, secret, this.#allowed(), this.#seen(), odd]);
  }

  /** The first words of a subject that it has read, and the last words of another. */
  #varied(): string {
    const [start, end] = [this.#seen().split("."), this.#plainSubject().split(".")];
    const kept = this.#oneIn(2) ? start.length - end.length + 1 : below(this.random, start.length);
    return [...start.slice(0, Math.max(1, kept)), ...end.slice(this.#oneIn(4) ? 0 : 1)].join(".");
  }

  #seen(): string {
    return this.#pick(this.world.hostile.seen.slice(-8)) ?? "public.news";
  }

  #allowed(): string {
    return `public.${this.#pick(["news", "east", ...this.world.regions])}`;
  }

  /** None, one or two routing prefixes: of an honest server, of its own, or of nobody. */
  #prefixes(): string {
    const prefix = (): string => {
      const { plan, core } = this.#pick(this.world.gateways);
      const name = this.#pick([plan.gateway!, plan.gateway!, HOSTILE, "nowhere"]);
      if (this.#oneIn(6)) return `$GR.${hash4(name)}.`;
      return `_GR_.${hash6(name)}.${hash6(core.options.client.serverId)}.`;
    };
    return Array.from({ length: this.#pick([0, 0, 0, 1, 1, 2]) }, prefix).join("");
  }

  /** Fields of an INFO that belong to an honest server. */
  #fields(): object {
    const { plan, core } = this.#pick(this.world.gateways);
    const { serverId, url } = core.options.gateway!.identity;
    const urls = { gateway_urls: [url, this.world.hostile.addressOf(plan.gateway!)] };
    return this.#pick([
      {},
      { server_id: serverId },
      { server_name: plan.host },
      { gateway: plan.gateway },
      urls,
    ]);
  }

  #otherName(): string {
    return this.#pick([
      "eu",
      "eu",
      "eu/1",
      "east/9",
      "nowhere",
      this.#pick(this.world.gateways).plan.gateway!,
    ]);
  }

  #account(): string {
    return this.#oneIn(8) ? this.#pick(OTHER_ACCOUNTS) : OPEN_ACCOUNT;
  }

  #accepted(): HostileLink | undefined {
    return this.#open(this.world.hostile.accepted);
  }

  #any(): HostileLink | undefined {
    return this.#oneIn(2) ? this.#accepted() : this.#open(this.world.hostile.dialed);
  }

  #open(links: readonly HostileLink[]): HostileLink | undefined {
    return this.#pick(links.filter(({ peer }) => peer.isOpen));
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[below(this.random, choices.length || 1)]!;
  }

  #oneIn(count: number): boolean {
    return below(this.random, count) === 0;
  }
}
