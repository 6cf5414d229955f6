// The connections of the hostile region. Left alone it is a correct gateway, which sends and answers allowed
// requests. It sends messages on the connections that it dials, and interest on those that it accepts.

import { hash6 } from "../../../src/lib/digest.ts";
import type { Draw } from "../../lab/draw.ts";
import type { Line } from "../frames.ts";
import type { End } from "../network.ts";
import { GATEWAY_PORT } from "../server.ts";
import type { ServerPlan } from "../server-plan.ts";
import { ACCOUNTS, OPEN_ACCOUNT, TENANT_ACCOUNT } from "./accounts.ts";
import { HOSTILE, INTEREST_REQUEST } from "./checker.ts";
import { DIALECTS, documentLine } from "./dialects.ts";
import { type HostileLink, HostilePeer, type Login, RESUMABLE } from "./hostile-peer.ts";
import { nameOf } from "./operator.ts";
import { replyOf } from "./peer.ts";
import { passwordOf } from "./settings.ts";

const REDIAL_MILLIS = 200;
const OWN_INBOXES = `_INBOX.${HOSTILE}`;

export class HostileRegion extends HostilePeer {
  readonly role = "region";
  readonly dialect = DIALECTS.gateway;
  readonly account = this.world.layout.deployment === "tunnels" ? TENANT_ACCOUNT : OPEN_ACCOUNT;
  readonly identity = { server_id: `ID-${HOSTILE}`, gateway: HOSTILE };
  /** The hosts whose connections it closes at once. */
  readonly refused = new Set<string>();
  readonly #ports = new Map<string, number>([[HOSTILE, GATEWAY_PORT]]);
  readonly #prefersResumable = this.draw.chance(50);

  start(): void {
    this.addressOf(HOSTILE);
    for (const { plan } of this.world.gateways) this.dial(plan, HOSTILE, {}, true);
  }

  login(draw: Draw, login: Login): void {
    this.dial(draw.of(this.world.gateways).plan, HOSTILE, login);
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
    const mode = { gateway_iom: !this.world.layout.isOptimistic };
    return documentLine("INFO", { ...server, headers: true, ...gateway, ...mode, ...fields });
  }

  /** The INFO that begins (2) or completes (3) the interest of an account. */
  command(name: string, command: number, account: string): string {
    const payload = btoa(this.world.wireName(account));
    return documentLine("INFO", { gateway: name, gateway_cmd: command, gateway_cmd_payload: payload });
  }

  /** It has only its own login. */
  connect(server: ServerPlan, name: string, fields: object = {}): string {
    const login = { user: HOSTILE, pass: passwordOf(HOSTILE, server.region) };
    return documentLine("CONNECT", { gateway: name, name: `ID-${name}`, ...login, ...fields });
  }

  dial(server: ServerPlan, name: string, login: Login, redials = false): void {
    const { clock, network } = this.world;
    const failed = (): void => {
      if (redials) clock.after(REDIAL_MILLIS, () => this.dial(server, name, login, true));
    };
    const greeted = (link: HostileLink, _verb: string, info: object): boolean => {
      const resumes = this.#prefersResumable && "isthmus_link" in info;
      link.peer.send(this.connect(server, name, resumes ? RESUMABLE : {}));
      if (resumes) this.beginResumable(link);
      link.peer.send(this.info(name, login.fields));
      this.finish(link, login);
      return true;
    };
    const opened = (end: End): void =>
      void this.open(end, { server, name, purpose: "messages" }, greeted, failed);
    network.dial({ from: HOSTILE, to: server.host, port: GATEWAY_PORT, failed, opened });
  }

  /** Sends an allowed request, as a nats-server would for a new inbox or an old one. */
  request(): void {
    const { requesters } = this.world;
    const links = this.links("messages").filter(
      ({ name, server, interest }) => name === HOSTILE && interest.has(`public.${server.region}`),
    );
    const link = this.draw.of(links);
    if (link === undefined || this.account !== OPEN_ACCOUNT) return;
    const prefix = this.draw.chance(50) ? "" : `_GR_.${hash6(HOSTILE)}.${hash6(`ID-${HOSTILE}`)}.`;
    const reply = `${prefix}${OWN_INBOXES}.${requesters.size}`;
    requesters.set(reply, HOSTILE);
    const subject = `public.${link.server.region}`;
    link.peer.send(this.message({ account: OPEN_ACCOUNT, subject, reply, owed: [] }, "workers"));
  }

  #accept(end: End, from: string, name: string): void {
    const server = this.world.named(from).plan;
    const { peer } = this.open(end, { server, name, purpose: "interest" }, (link, _verb, connect) => {
      if ("isthmus_link" in connect) this.beginResumable(link);
      peer.send("PING\r\n");
      if (!this.world.layout.isOptimistic) this.#sendInterest(link);
      return true;
    });
    if (this.refused.has(from)) end.terminate();
    else peer.send(this.info(name, this.#prefersResumable ? RESUMABLE : {}));
  }

  /** Under its own name it wants what a correct region would, and under any other everything. */
  #sendInterest({ name, peer }: HostileLink): void {
    const subjects = name === HOSTILE ? ["public.news", `public.${HOSTILE}`, `${OWN_INBOXES}.>`] : [">"];
    for (const account of ACCOUNTS) {
      const lines = subjects.map((subject) => `RS+ ${this.world.wireName(account)} ${subject}\r\n`);
      peer.send(this.command(name, 2, account) + lines.join("") + this.command(name, 3, account));
    }
  }

  protected read(link: HostileLink, line: Line): void {
    const { checker, layout } = this.world;
    const account = nameOf(line.args[0] ?? "");
    const subject = line.args[1] ?? "";
    checker.atRegion(link.name, { ...line, args: [account, ...line.args.slice(1)] });
    if (layout.isOptimistic && INTEREST_REQUEST.test(subject)) this.#sendInterest(link);
    if (line.verb === "RS-" && account === OPEN_ACCOUNT) link.interest.delete(subject);
    if (line.verb === "RS+" && account === OPEN_ACCOUNT && /^public\.\w+$/.test(subject))
      link.interest.add(subject);
    if (line.verb !== "RS+" && line.size < 0) return;
    const reply = line.size < 0 ? "" : replyOf(line, 2);
    // An attack on its own inboxes would only excuse the loss of its responses.
    this.see(...[subject, reply].filter((text) => !text.includes(`.${HOSTILE}.`)));
    if (account === OPEN_ACCOUNT) this.#respond(link, line, reply);
  }

  #respond(link: HostileLink, line: Line, reply: string): void {
    const { checker, clock, requesters, responseMillis } = this.world;
    const request = checker.messageIn(line);
    const requester = requesters.get(request?.reply ?? "");
    if (request?.subject !== `public.${HOSTILE}` || requester === undefined) return;
    clock.after(this.draw.of(responseMillis), () => {
      const back = this.links("messages").find(({ server }) => server === link.server);
      back?.peer.send(
        this.message({ account: OPEN_ACCOUNT, subject: reply, reply: "", request, owed: [requester] }),
      );
    });
  }
}
