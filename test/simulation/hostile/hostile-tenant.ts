// The connections of a hostile client, edge server or hub. Each has a valid login in the tenant's account,
// except for the client of the system account.

import { UNKNOWN_LINE_BYTES } from "../../../src/lib/limits.ts";
import type { Draw } from "../../lab/draw.ts";
import type { Line } from "../frames.ts";
import type { End } from "../network.ts";
import { CLIENT_PORT, LEAF_PORT } from "../server.ts";
import type { ServerPlan } from "../server-plan.ts";
import { policyOf, SYSTEM_ACCOUNT, TENANT_ACCOUNT } from "./accounts.ts";
import { HOSTILE } from "./checker.ts";
import { S2Codec, WebSocketCodec } from "./codecs.ts";
import type { HostileDeployment } from "./deployment.ts";
import { DIALECTS, documentLine } from "./dialects.ts";
import { Extremes } from "./extremes.ts";
import { type HostileLink, HostilePeer, type Login, RESUMABLE, S2, show } from "./hostile-peer.ts";
import { hostileLogin, systemLogin } from "./operator.ts";
import { replyOf } from "./peer.ts";
import { WEBSOCKET_PORT } from "./server.ts";
import { EDGE, isTunnel } from "./settings.ts";
import type { Role } from "./trial.ts";

const SERVER = { version: "2.15.2", headers: true, protocol: 3, proto: 3 };
/** More than the fields that greet() adds to the identity. */
const HANDSHAKE_FIELDS_BYTES = 128;

abstract class HostileTenant extends HostilePeer {
  readonly account: string = TENANT_ACCOUNT;

  protected read(_link: HostileLink, line: Line): void {
    if (line.verb === "LS+") this.see(line.args[0]!);
    if (line.size < 0) return;
    this.see(line.args[0]!, replyOf(line, this.dialect.wordsBeforeReply));
    this.world.checker.atTenant(line);
    if (this.dialect === DIALECTS.leaf) this.world.checker.onLeafLink(line, `the hostile ${this.role}`);
  }

  /** It subscribes to what a correct tenant would. */
  protected override finish(link: HostileLink, login: Login): void {
    super.finish(link, login);
    for (const [number, subject] of ["public.news", `public.${HOSTILE}`].entries())
      link.peer.send(this.dialect.subscribe({ account: "", subject, queue: "", number }));
  }
}

abstract class DialingTenant extends HostileTenant {
  protected readonly credentials: object;
  readonly #targets: ServerPlan[];
  #count = 0;

  constructor(world: HostileDeployment) {
    super(world);
    const { layout, plans } = world;
    this.credentials = hostileLogin(layout.resolver !== null, policyOf(layout, 0));
    const east = plans.filter((plan) => plan.region === "east" && !isTunnel(plan));
    this.#targets = layout.deployment === "spoke" ? east.filter(({ host }) => host === EDGE) : east;
  }

  start(): void {
    this.login(this.draw, {});
  }

  login(draw: Draw, login: Login): void {
    const server = draw.of(this.#targets);
    const usesWebSocket = this.world.layout.hasWebSocket && draw.chance(66);
    const isClient = this.dialect === DIALECTS.client;
    // Logs, traces and events repeat a connection's name.
    const named = draw.chance(85) ? { name: this.#extremeName(draw) } : {};
    const opened = (end: End): void => {
      const place = { server, name: `${HOSTILE}-${++this.#count}`, purpose: "any" } as const;
      const { peer } = this.open(end, place, (link, _, info) => {
        if (!this.greet(link, info, { ...named, ...login.fields })) return false;
        if ("name" in named) this.note(link, `calls itself ${show(named.name)}`);
        this.finish(link, login);
        return true;
      });
      if (usesWebSocket) peer.codec = new WebSocketCodec(peer, isClient ? "/" : "/leafnode", draw.chance(50));
    };
    const port = usesWebSocket ? WEBSOCKET_PORT : isClient ? CLIENT_PORT : LEAF_PORT;
    this.world.network.dial({ from: HOSTILE, to: server.host, port, opened, failed() {} });
  }

  /** Half of the names take all the room that the CONNECT line has left. */
  #extremeName(draw: Draw): string {
    const lineBytes = Math.min(this.dialect.lineBytes, UNKNOWN_LINE_BYTES);
    const room = lineBytes - documentLine("CONNECT", this.identity).length - HANDSHAKE_FIELDS_BYTES;
    return draw.chance(50) ? "n".repeat(room) : new Extremes(draw, room).text();
  }

  /** Sends the handshake in answer to the server's INFO. Returns false if it waits for another INFO. */
  protected abstract greet(link: HostileLink, info: Record<string, unknown>, fields: object): boolean;
}

export class HostileClient extends DialingTenant {
  readonly role: Role = "client";
  readonly dialect = DIALECTS.client;
  readonly identity: object = {
    verbose: false,
    headers: true,
    no_responders: true,
    protocol: 1,
    ...this.credentials,
  };

  protected greet({ peer }: HostileLink, _info: object, fields: object): boolean {
    peer.send(documentLine("CONNECT", { ...this.identity, ...fields }));
    return true;
  }
}

export class HostileSystemClient extends HostileClient {
  override readonly role = "system";
  override readonly account = SYSTEM_ACCOUNT;
  override readonly identity = {
    verbose: false,
    headers: true,
    ...systemLogin(this.world.layout.resolver !== null),
  };
}

export class HostileEdge extends DialingTenant {
  readonly role = "edge";
  readonly dialect = DIALECTS.leaf;
  readonly identity = { ...SERVER, ...this.credentials };

  protected greet(link: HostileLink, info: Record<string, unknown>, fields: object): boolean {
    const { peer, name } = link;
    if (peer.codec === null && this.draw.chance(33)) {
      peer.send(documentLine("INFO", S2));
      peer.codec = new S2Codec(peer);
      return false;
    }
    const resumes = peer.codec === null && "isthmus_link" in info && this.draw.chance(50);
    const own = { server_id: `ID-${name}`, name, cluster: name, ...(resumes && RESUMABLE) };
    peer.send(documentLine("CONNECT", { ...this.identity, ...own, ...fields }));
    if (resumes) this.beginResumable(link);
    return true;
  }
}

export class HostileHub extends HostileTenant {
  readonly role = "hub";
  readonly dialect = DIALECTS.leaf;
  readonly identity = {
    ...SERVER,
    server_name: HOSTILE,
    cluster: HOSTILE,
    client_id: 1,
    info_on_connect: true,
  };
  #nextLogin: Login = {};
  #count = 0;

  start(): void {
    this.world.network.listen(HOSTILE, LEAF_PORT, (end, from) => this.#accept(end, from));
  }

  /** The server dials again after the reset. */
  login(_draw: Draw, login: Login): void {
    this.#nextLogin = login;
    for (const { peer } of this.links()) peer.end.terminate();
  }

  #accept(end: End, from: string): void {
    const login = this.#nextLogin;
    this.#nextLogin = {};
    // With another id, the server does not try to resume its previous link.
    const info = { ...this.identity, server_id: `ID-${++this.#count}`, ...login.fields };
    const place = { server: this.world.named(from).plan, name: HOSTILE, purpose: "any" } as const;
    const { peer } = this.open(end, place, (link, verb, fields) => {
      if (verb === "INFO") {
        peer.codec = new S2Codec(peer);
        peer.send(documentLine("INFO", info));
        return false;
      }
      if ("isthmus_link" in fields) this.beginResumable(link);
      const account = this.world.wireName(this.account);
      peer.send(documentLine("INFO", { ...info, connect_info: true, remote_account: account }));
      this.finish(link, login);
      return true;
    });
    peer.send(documentLine("INFO", { ...info, ...this.draw.of([{}, S2, RESUMABLE]) }));
  }
}
