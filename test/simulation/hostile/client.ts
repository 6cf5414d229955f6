// An honest client. It gets the events of its account, and is a member of the queue group that answers the
// requests to its region.

import { below, type Random } from "../../../src/lib/random.ts";
import { type Line, messageLine } from "../frames.ts";
import { CLIENT_PORT } from "../server.ts";
import type { ServerPlan } from "../server-plan.ts";
import { HOSTILE, type Message, OPEN_ACCOUNT } from "./checker.ts";
import type { BorderDeployment } from "./deployment.ts";
import { Peer, replyOf } from "./peer.ts";

const RECONNECT_MILLIS = 200;

export class Client {
  readonly name: string;
  readonly region: string;
  readonly #inbox: string;
  readonly #random: Random;
  #peer: Peer | null = null;
  #requests = 0;

  constructor(
    private readonly world: BorderDeployment,
    private readonly server: ServerPlan,
    readonly account: string,
    private readonly seesAll: boolean,
  ) {
    const word = `client-${server.host.replace(".", "-")}-${account}`;
    this.region = server.region;
    this.name = `${this.region} ${word}`;
    this.#inbox = `_INBOX.${word}`;
    this.#random = world.fork();
  }

  connect(): void {
    const { clock, network } = this.world;
    const { account, region } = this;
    const failed = (): void => void clock.after(RECONNECT_MILLIS, () => this.connect());
    const connect = { verbose: false, headers: true, user: account, pass: account };
    const lines = [
      `CONNECT ${JSON.stringify(connect)}`,
      ...["secret", "public"].flatMap((word) => [
        `SUB ${word}.news news-${word}`,
        `SUB ${word}.${region} workers work-${word}`,
      ]),
      `SUB ${this.#inbox}.old.* old`,
      ...(this.seesAll ? ["SUB > all"] : []),
    ];
    const { host } = this.server;
    network.dial({
      from: host,
      to: host,
      port: CLIENT_PORT,
      failed,
      opened: (end) => {
        this.#peer = new Peer(clock, end, (line) => this.#read(line), failed);
        this.#peer.send(`${lines.join("\r\n")}\r\n`);
      },
    });
  }

  /** Publishes an event, a job or a request. */
  act(): void {
    const { clients, regions } = this.world;
    const word = this.#pick(["secret", "public"]);
    if (below(this.#random, 3) === 0) {
      const owed = clients.filter(({ account }) => account === this.account).map(({ name }) => name);
      return this.#publish(`${word}.news`, "", owed);
    }
    const to = this.#pick([...regions, HOSTILE]);
    // The hostile region may join a group on an allowed subject, and take its jobs.
    const mayBeTaken = word === "public" && this.account === OPEN_ACCOUNT;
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
    const id = this.world.checker.sent({ from, account, subject, reply, owed, ...(request && { request }) });
    this.#peer.send(messageLine("PUB", "HPUB", `${subject} ${reply}`.trim(), "", id));
  }

  /** Like any service, it responds to whatever reply it gets. */
  #read(line: Line): void {
    if (line.size < 0) return;
    const { checker, clock, requesters } = this.world;
    const sid = line.args[1]!;
    const isJob = sid.startsWith("work");
    const receiver = isJob ? `${this.region} workers` : this.name;
    checker.atClient(sid === "all" ? null : receiver, this.account, line);
    const request = checker.messages.get(line.body);
    const reply = replyOf(line, 2);
    if (!isJob || request === undefined || reply === "") return;
    const requester = requesters.get(request.reply);
    const isOwed = requester !== undefined && (requester === HOSTILE) === (request.from === HOSTILE);
    const respond = (): void => this.#publish(reply, "", isOwed ? [requester] : [], request);
    clock.after(this.#pick(this.world.responseMillis), respond);
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[below(this.#random, choices.length)]!;
  }
}
