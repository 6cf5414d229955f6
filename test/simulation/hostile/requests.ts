// The requests and events of the system account, with extreme subjects and bodies. The endpoints and their
// options come from the product's own table, so a new one is tried without a change here.

import { RESOLVER_PACK, RESOLVER_SUBJECTS } from "../../../src/access/jwt/resolver-messages.ts";
import { REQUESTS } from "../../../src/monitoring/requests.ts";
import { ACCOUNT_PINGS, USER_INFO } from "../../../src/protocol/subject/reserved.ts";
import { ACCOUNTS, SYSTEM_ACCOUNT } from "./accounts.ts";
import { HOSTILE } from "./checker.ts";
import type { HostileDeployment } from "./deployment.ts";
import type { Extremes } from "./extremes.ts";
import type { Headers } from "./headers.ts";
import type { HostilePeer } from "./hostile-peer.ts";
import type { Template } from "./lines.ts";
import { signedByTenant } from "./operator.ts";
import type { Subjects } from "./subjects.ts";

export const RESPONSES = `_INBOX.${HOSTILE}.system`;

type Members = Readonly<Record<string, string>>;
type Request = readonly [subject: string, members: Members];

/** A flood replaces this by the number of the repetition. */
const COUNTER = "<counter>";
const FILTER = { server_name: "string", cluster: "string", exact_match: "bool", tags: "[]string" };
const SERVER = { id: "string", name: "string", cluster: "string", domain: "string", jetstream: "bool" };
const EVENT = { server: "server", acc: "string", conns: "int", leafnodes: "int", statsz: "server" };
/** A server's id stands for `<id>`, and an account for `*`. */
const ALL: readonly Request[] = [
  ...REQUESTS.flatMap(({ server, account, body }): Request[] => [
    ...(server === undefined ? [] : [[`$SYS.REQ.SERVER.<id>.${server}`, body.members] as const]),
    ...(account === undefined ? [] : [[`$SYS.REQ.ACCOUNT.${account}`, body.members] as const]),
  ]),
  ...["IDZ", "STATSZ", "KICK", "LDM", "RELOAD"].map(
    (name): Request => [`$SYS.REQ.SERVER.<id>.${name}`, { cid: "uint64" }],
  ),
  ...["$SYS.REQ.ACCOUNT.NSUBS", "$SYS.DEBUG.SUBSCRIBERS"].map(
    (subject): Request => [subject, { acc: "string", subject: "string", queue: "string" }],
  ),
  ...[
    ...["$SYS.SERVER.<id>.STATSZ", "$SYS.SERVER.<id>.SHUTDOWN", "$SYS.SERVER.<id>.LAMEDUCK"],
    ...["$SYS.REQ.SERVER.PING", "$SYS.REQ.USER.*.INFO", "$SYS.REQ.ACCOUNT.*.CONNS"],
    ...["$SYS.ACCOUNT.*.LEAFNODE.CONNECT", "$SYS.ACCOUNT.*.SERVER.CONNS", "$SYS.ISTHMUS.LEAFNODE.<id>.*"],
  ].map((subject): Request => [subject, EVENT]),
  ...[...RESOLVER_SUBJECTS, RESOLVER_PACK].map((subject): Request => [subject, { accounts: "[]string" }]),
];
/** What every account may ask about itself. */
const OF_TENANTS = [...ACCOUNT_PINGS, USER_INFO].map((subject): Request => {
  const name = `*.${subject.split(".").at(-1)}`;
  return [subject, REQUESTS.find(({ account }) => account === name)?.body.members ?? FILTER];
});

export class Requests {
  constructor(
    private readonly world: HostileDeployment,
    private readonly peer: HostilePeer,
    private readonly subjects: Subjects,
    private readonly extremes: Extremes,
    private readonly headers: Headers,
  ) {}

  /** A trusted peer sends it in the system account, and any other peer in its own. */
  any(): Template {
    const { world, peer, subjects } = this;
    const { draw } = this.extremes;
    const { isTrusted } = world.checker.grant;
    const [pattern, members] = draw.of(draw.chance(isTrusted ? 5 : 75) ? OF_TENANTS : ALL);
    const named = pattern.replace("<id>", () => this.#serverId()).replace("*", () => this.#account());
    // The subjects that it has read include the inboxes of the servers' own requests.
    const subject = draw.chance(90) ? named : draw.of([subjects.seen(), subjects.prefixes() + named]);
    const fields = {
      account: world.wireName(isTrusted ? SYSTEM_ACCOUNT : peer.account),
      reply: draw.chance(85) ? RESPONSES : draw.of(["", named, subjects.extreme(this.extremes, false)]),
      queues: "",
      header: draw.chance(25) ? this.headers.block() : "",
    };
    const body = this.#body(members);
    const line = (i: number): string => {
      const counted = (text: string): string => text.replaceAll(COUNTER, `${i}`);
      return peer.dialect.message({ ...fields, subject: counted(subject), body: counted(body) });
    };
    return { purpose: "messages", line };
  }

  #body(members: Members): string {
    const { extremes } = this;
    const { draw } = extremes;
    const object = this.#object(draw.chance(85) ? members : { ...FILTER, ...members });
    const json = JSON.stringify(object);
    if (draw.chance(75)) return json;
    const jwt = (): string => signedByTenant(this.world.wireName(draw.of(ACCOUNTS)), object);
    return draw.of([
      () => "",
      () => json.slice(0, draw.below(json.length)),
      () => json.toUpperCase(),
      () => draw.of(["[", '{"a":']).repeat(extremes.length()),
      () => extremes.text(),
      jwt,
      () => `${this.#account()}|${jwt()}`,
    ])();
  }

  #object(members: Members): object {
    const { draw } = this.extremes;
    const percent = draw.of([15, 40, 90]);
    const chosen = Object.entries(members).filter(() => draw.chance(percent));
    return Object.fromEntries(chosen.map(([name, type]) => [name, this.#value(name, type)]));
  }

  #value(name: string, type: string): unknown {
    const { extremes, subjects } = this;
    const { draw } = extremes;
    if (draw.chance(3)) return extremes.json();
    if (type === "server") return this.#object(SERVER);
    if (type === "bool") return draw.chance(75);
    if (type.includes("int")) return draw.chance(66) ? draw.below(40) : extremes.number();
    const text = (): string => {
      if (/acc|user/.test(name) && draw.chance(80)) return this.#account();
      return draw.of(["", "subs", COUNTER, this.#serverId(), subjects.any(), extremes.text()]);
    };
    if (type === "string") return text();
    const repeated = text();
    return draw.chance(75) ? draw.some(3, text) : extremes.many(() => repeated);
  }

  #serverId(): string {
    const { draw } = this.extremes;
    const routers = this.world.servers.filter(({ core }) => !core.isTunnel);
    const { serverId } = draw.of(routers).core.options.client;
    return draw.of([serverId, serverId, serverId, "PING", "PING", COUNTER, this.extremes.text()]);
  }

  #account(): string {
    const { draw } = this.extremes;
    if (draw.chance(15)) return draw.of(["*", ">", "PING", COUNTER, this.extremes.text()]);
    return this.world.wireName(draw.of([...ACCOUNTS, SYSTEM_ACCOUNT]));
  }
}
