// The connections of the hostile region. Left alone it is a correct gateway without resumable links, which
// sends and answers allowed requests. attacks.ts makes it do the rest.

import { hash6 } from "../../../src/lib/digest.ts";
import { below, type Random } from "../../../src/lib/random.ts";
import { type Line, messageLine } from "../frames.ts";
import type { End } from "../network.ts";
import { GATEWAY_PORT } from "../server.ts";
import { ACCOUNTS, passwordOf, type ServerPlan } from "../server-plan.ts";
import { HOSTILE, INTEREST_REQUEST, OPEN_ACCOUNT, type Sent } from "./checker.ts";
import type { BorderDeployment } from "./deployment.ts";
import { Peer, replyOf } from "./peer.ts";

const REDIAL_MILLIS = 200;
const OWN_INBOXES = `_INBOX.${HOSTILE}`;

/** A connection, the honest server at its other end, and the name that the hostile region uses on it. */
export interface HostileLink {
  readonly peer: Peer;
  readonly server: ServerPlan;
  readonly name: string;
  /** The subjects for which the server has sent interest. */
  readonly interest: Set<string>;
}

export class HostileRegion {
  /** On these it sends messages. */
  readonly dialed: HostileLink[] = [];
  /** On these it sends interest. */
  readonly accepted: HostileLink[] = [];
  /** The subjects and replies that it has read. */
  readonly seen: string[] = [];
  /** The hosts whose connections it closes at once. */
  readonly refused = new Set<string>();
  readonly #ports = new Map<string, number>([[HOSTILE, GATEWAY_PORT]]);
  readonly #random: Random;

  /** `isOptimistic`: like a nats-server before 2.9, it sends its interest only when it is asked. */
  constructor(
    private readonly world: BorderDeployment,
    private readonly isOptimistic: boolean,
  ) {
    this.#random = world.fork();
  }

  start(): void {
    this.addressOf(HOSTILE);
    for (const { plan } of this.world.gateways) this.dial(plan, HOSTILE, {}, true);
  }

  /** Returns an address of its own, at which it answers with this name from now on. */
  addressOf(name: string): string {
    const port = this.#ports.get(name) ?? GATEWAY_PORT + this.#ports.size;
    this.#ports.set(name, port);
    this.world.network.listen(HOSTILE, port, (end, from) => this.#accept(end, from, name));
    return `${HOSTILE}:${port}`;
  }

  info(name: string, fields: object = {}): string {
    const server = { server_id: `ID-${name}`, server_name: `${name}-server`, version: "2.15.2", proto: 3 };
    const gateway = { gateway: name, gateway_urls: [this.addressOf(name)], gateway_nrp: true };
    const info = { ...server, headers: true, ...gateway, gateway_iom: !this.isOptimistic, ...fields };
    return `INFO ${JSON.stringify(info)}\r\n`;
  }

  /** The INFO that begins (2) or completes (3) the interest of an account. */
  command(name: string, command: number, account: string): string {
    return `INFO ${JSON.stringify({ gateway: name, gateway_cmd: command, gateway_cmd_payload: btoa(account) })}\r\n`;
  }

  /** It has only its own login. */
  connect(server: ServerPlan, name: string): string {
    const login = { user: HOSTILE, pass: passwordOf(HOSTILE, server.region) };
    return `CONNECT ${JSON.stringify({ gateway: name, name: `ID-${name}`, ...login })}\r\n`;
  }

  dial(server: ServerPlan, name: string, fields: object, redials = false): void {
    const { clock, network } = this.world;
    const failed = (): void => {
      if (redials) clock.after(REDIAL_MILLIS, () => this.dial(server, name, fields, true));
    };
    const opened = (end: End): void => {
      const peer = new Peer(clock, end, (line) => this.#read(link, line), failed);
      const link = { peer, server, name, interest: new Set<string>() };
      this.dialed.push(link);
      peer.send(this.connect(server, name) + this.info(name, fields));
    };
    network.dial({ from: HOSTILE, to: server.host, port: GATEWAY_PORT, failed, opened });
  }

  /** Returns the line of a message, which the checker knows from now on. */
  message(sent: Omit<Sent, "from">, queues = "", header = ""): string {
    const { account, subject, reply } = sent;
    const rest = queues === "" ? reply : `${reply === "" ? "|" : `+ ${reply}`} ${queues}`;
    const id = this.world.checker.sent({ ...sent, from: HOSTILE });
    return messageLine("RMSG", "HMSG", `${account} ${subject} ${rest}`.trim(), header, id);
  }

  /** Sends an allowed request, as a nats-server would for a new inbox or an old one. */
  request(): void {
    const { requesters } = this.world;
    const links = this.dialed.filter(
      ({ peer, name, server, interest }) =>
        peer.isOpen && name === HOSTILE && interest.has(`public.${server.region}`),
    );
    const link = links[below(this.#random, links.length || 1)];
    if (link === undefined) return;
    const prefix = below(this.#random, 2) === 0 ? "" : `_GR_.${hash6(HOSTILE)}.${hash6(`ID-${HOSTILE}`)}.`;
    const reply = `${prefix}${OWN_INBOXES}.${requesters.size}`;
    requesters.set(reply, HOSTILE);
    const subject = `public.${link.server.region}`;
    link.peer.send(this.message({ account: OPEN_ACCOUNT, subject, reply, owed: [] }, "workers"));
  }

  #accept(end: End, from: string, name: string): void {
    const peer = new Peer(this.world.clock, end, (line) => this.#read(link, line));
    const link = { peer, server: this.world.named(from).plan, name, interest: new Set<string>() };
    if (this.refused.has(from)) end.terminate();
    else peer.send(this.info(name));
  }

  /** Under its own name it wants what a correct region would, and under any other everything. */
  #sendInterest({ name, peer }: HostileLink): void {
    const subjects = name === HOSTILE ? ["public.news", `public.${HOSTILE}`, `${OWN_INBOXES}.>`] : [">"];
    for (const account of ACCOUNTS) {
      const lines = subjects.map((subject) => `RS+ ${account} ${subject}\r\n`);
      peer.send(this.command(name, 2, account) + lines.join("") + this.command(name, 3, account));
    }
  }

  #read(link: HostileLink, line: Line): void {
    const { checker, clock, requesters, responseMillis } = this.world;
    const [account = "", subject = ""] = line.args;
    checker.atHostile(link.name, line);
    if (line.verb === "CONNECT") {
      this.accepted.push(link);
      link.peer.send("PING\r\n");
    }
    if (this.isOptimistic ? subject === INTEREST_REQUEST : line.verb === "CONNECT") this.#sendInterest(link);
    if (line.verb === "RS-") link.interest.delete(subject);
    if (line.verb === "RS+") link.interest.add(subject);
    if (line.verb !== "RS+" && line.size < 0) return;
    const reply = line.size < 0 ? "" : replyOf(line, 2);
    // An attack on its own inboxes would only excuse the loss of its responses.
    this.seen.push(...[subject, reply].filter((text) => text !== "" && !text.includes(`.${HOSTILE}.`)));
    const request = checker.messages.get(line.body);
    const requester = requesters.get(request?.reply ?? "");
    if (request?.subject !== `public.${HOSTILE}` || requester === undefined || account !== OPEN_ACCOUNT)
      return;
    clock.after(responseMillis[below(this.#random, responseMillis.length)]!, () => {
      const back = this.dialed.find(({ peer, server }) => peer.isOpen && server === link.server);
      back?.peer.send(this.message({ account, subject: reply, reply: "", request, owed: [requester] }));
    });
  }
}
