// An honest client. It gets the events of its account, and is a member of the queue group that answers the
// requests to its region. In the hostile tenant's account it only exchanges events, and is owed nothing.

import { below, type Random } from "../../../src/lib/random.ts";
import { type Line, messageLine } from "../frames.ts";
import { CLIENT_PORT } from "../server.ts";
import type { ServerPlan } from "../server-plan.ts";
import { TENANT_ACCOUNT } from "./accounts.ts";
import { HONEST_NAME, HOSTILE, type Message } from "./checker.ts";
import type { HostileDeployment } from "./deployment.ts";
import { userOf } from "./operator.ts";
import { Peer, replyOf } from "./peer.ts";

const RECONNECT_MILLIS = 200;
/** The largest messages span several reads and frames. */
const BODY_BYTES = [0, 0, 100, 100, 100, 2_000, 2_000, 70_000];

export class Client {
  readonly name: string;
  readonly region: string;
  readonly #inbox: string;
  readonly #random: Random;
  #peer: Peer | null = null;
  #requests = 0;
  #isLoggedIn = false;
  /** Whether it waits for a PONG. */
  isSilent = false;

  constructor(
    private readonly world: HostileDeployment,
    private readonly server: ServerPlan,
    readonly account: string,
  ) {
    const word = `client-${server.host.replace(".", "-")}-${account}`;
    this.region = server.region;
    this.name = `${this.region} ${word}`;
    this.#inbox = `_INBOX.${word}`;
    this.#random = world.fork();
  }

  connect(): void {
    const { clock, network, layout } = this.world;
    const { account, region } = this;
    const failed = (): void => void clock.after(RECONNECT_MILLIS, () => this.connect());
    const login = layout.resolver === null ? { user: account, pass: account } : { jwt: userOf(account).jwt };
    const connect = { verbose: false, headers: true, name: `${HONEST_NAME}${account}`, ...login };
    const seesAll = layout.hasWildcards && below(this.#random, 2) === 0;
    const lines = [
      `CONNECT ${JSON.stringify(connect)}`,
      ...["secret", "public"].flatMap((word) => [
        `SUB ${word}.news news-${word}`,
        `SUB ${word}.${region} workers work-${word}`,
      ]),
      `SUB ${this.#inbox}.old.* old`,
      ...(seesAll ? ["SUB > all"] : []),
      "PING",
    ];
    const { host } = this.server;
    const { process } = this.world.named(host);
    const gone = (): void => {
      const hasRestarted = this.world.named(host).process !== process;
      if (this.#isLoggedIn && account !== TENANT_ACCOUNT && this.world.named(host).isUp && !hasRestarted)
        this.world.checker.fail("closed", `${this.name} lost its connection`);
      this.#isLoggedIn = false;
      failed();
    };
    network.dial({
      from: host,
      to: host,
      port: CLIENT_PORT,
      failed,
      opened: (end) => {
        this.#peer = new Peer(clock, end, (line) => this.#read(line), gone);
        this.#peer.send(`${lines.join("\r\n")}\r\n`);
      },
    });
  }

  ping(): void {
    this.isSilent = this.account !== TENANT_ACCOUNT;
    this.#peer?.send("PING\r\n");
  }

  /** Publishes an event, a job or a request. */
  act(): void {
    const { clients, regions } = this.world;
    const word = this.#pick(["secret", "public"]);
    if (this.account === TENANT_ACCOUNT) return this.#publish(`${word}.news`, "", []);
    if (below(this.#random, 3) === 0) {
      const owed = clients.filter(({ account }) => account === this.account).map(({ name }) => name);
      return this.#publish(`${word}.news`, "", owed);
    }
    const to = this.#pick([...regions, HOSTILE]);
    // A hostile peer may join a group on an allowed subject, and take its jobs.
    const mayBeTaken = this.world.checker.grant.allows(this.account, `${word}.${to}`);
    const owed = to === HOSTILE || mayBeTaken ? [] : [`${to} workers`];
    const age = this.#pick(["", "old", "old", "new", "new"]);
    const reply = age === "" ? "" : `${this.#inbox}.${age}.${++this.#requests}`;
    if (age === "new") this.#peer?.send(`SUB ${reply} new-${this.#requests}\r\n`);
    if (reply !== "") this.world.requesters.set(reply, this.name);
    this.#publish(`${word}.${to}`, reply, owed);
  }

  #publish(subject: string, reply: string, owed: readonly string[], request?: Message): void {
    if (!this.#peer?.isOpen) return;
    const { account, region: from } = this;
    const sent = { from, account, subject, reply, owed, ...(request && { request }) };
    const body = this.world.checker.sent(
      sent,
      this.world.layout.hasLargeMessages ? this.#pick(BODY_BYTES) : 0,
    );
    this.#peer.send(messageLine("PUB", "HPUB", `${subject} ${reply}`.trim(), "", body));
  }

  /** Like any service, it responds to whatever reply it gets. */
  #read(line: Line): void {
    if (line.verb === "PONG") [this.#isLoggedIn, this.isSilent] = [true, false];
    if (line.size < 0) return;
    const { checker, clock, requesters } = this.world;
    const sid = line.args[1]!;
    const isJob = sid.startsWith("work");
    const receiver = isJob ? `${this.region} workers` : this.name;
    checker.atClient(sid === "all" ? null : receiver, this.account, line);
    const request = checker.messageIn(line);
    const reply = replyOf(line, 2);
    if (!isJob || request === undefined || reply === "" || this.account === TENANT_ACCOUNT) return;
    const requester = requesters.get(request.reply);
    const isOwed = requester !== undefined && (requester === HOSTILE) === (request.from === HOSTILE);
    const respond = (): void => this.#publish(reply, "", isOwed ? [requester] : [], request);
    clock.after(this.#pick(this.world.responseMillis), respond);
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[below(this.#random, choices.length)]!;
  }
}
