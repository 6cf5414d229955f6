// The connections of a hostile server of the cluster. It dials routes, and accepts those that its gossip
// causes.

import type { Draw } from "../../lab/draw.ts";
import type { Line } from "../frames.ts";
import type { End } from "../network.ts";
import { ROUTE_PORT } from "../server.ts";
import type { ServerPlan } from "../server-plan.ts";
import { ACCOUNTS, SYSTEM_ACCOUNT, TENANT_ACCOUNT } from "./accounts.ts";
import { HOSTILE } from "./checker.ts";
import { S2Codec } from "./codecs.ts";
import { DIALECTS, documentLine } from "./dialects.ts";
import { type HostileLink, HostilePeer, type Login, S2, show } from "./hostile-peer.ts";
import { Peer, replyOf } from "./peer.ts";
import { ROUTE_LOGIN } from "./settings.ts";

/** It has so few ids that some of its routes are duplicates. */
const SERVER_COUNT = 6;

export class HostileRoute extends HostilePeer {
  readonly role = "route";
  readonly dialect = DIALECTS.route;
  readonly account = TENANT_ACCOUNT;
  readonly identity = { server_id: `${HOSTILE}-0`, version: "2.15.2", proto: 3, headers: true };
  readonly #targets = this.world.plans.filter(({ cluster }) => cluster !== undefined);

  start(): void {
    this.world.network.listen(HOSTILE, ROUTE_PORT, (end, from) =>
      this.#greet(end, this.world.named(from).plan, this.draw, {}),
    );
    this.login(this.draw, {});
  }

  login(draw: Draw, login: Login): void {
    const server = draw.of(this.#targets);
    this.#dial(server, (end) => this.#greet(end, server, draw, login));
  }

  /** Sends the text without a login, or behind one that must fail. */
  trespass(draw: Draw, text: string): void {
    const server = draw.of(this.#targets);
    const { user, password } = ROUTE_LOGIN;
    const wrong = draw.of([{}, { user }, { user, pass: `${password} ` }, { pass: password }]);
    const connect = documentLine("CONNECT", { cluster: server.cluster, ...wrong });
    const info = documentLine("INFO", { ...this.identity, ...draw.of([{}, S2]) });
    const all = draw.of(["", info, connect, connect + info, info + connect]) + text;
    this.world.trace.add(`attack ${server.host} without a login: ${show(all)}`);
    this.#dial(server, (end) =>
      new Peer(this.world.clock, end, (line) => this.world.checker.atStranger(line)).send(all),
    );
  }

  #dial({ host }: ServerPlan, opened: (end: End) => void): void {
    this.world.network.dial({ from: HOSTILE, to: host, port: ROUTE_PORT, opened, failed() {} });
  }

  /** With compression, each end sends its INFO twice. Source: route.md §1. */
  #greet(end: End, server: ServerPlan, draw: Draw, login: Login): void {
    const name = `${HOSTILE}-${draw.below(SERVER_COUNT)}`;
    const compresses = end.side === "dialer" && draw.chance(33);
    const info = documentLine("INFO", {
      ...{ ...this.identity, server_id: name, server_name: name, cluster: server.cluster, port: ROUTE_PORT },
      ...this.#capabilities(draw),
      ...(compresses && S2),
      ...login.fields,
    });
    const { peer } = this.open(end, { server, name, purpose: "any" }, (link, verb) => {
      if (verb !== "INFO") return false;
      if (end.side === "dialer") peer.send(info);
      if (compresses && peer.codec === null) {
        peer.codec = new S2Codec(peer);
        return false;
      }
      this.finish(link, login);
      return true;
    });
    const { user, password: pass } = ROUTE_LOGIN;
    peer.send(
      end.side === "dialer" ? documentLine("CONNECT", { user, pass, cluster: server.cluster }) : info,
    );
  }

  /** It poses as Isthmus, or as a nats-server with or without a pool. */
  #capabilities(draw: Draw): object {
    const account = this.world.wireName(draw.of([...ACCOUNTS, SYSTEM_ACCOUNT]));
    const slot = draw.chance(80) ? { route_pool_idx: draw.below(3) } : { route_account: account };
    return {
      ...draw.of([{ ln: true }, { ln: true }, { ln: true }, { lnoc: true }, {}]),
      ...draw.of([{ isthmus: true }, { isthmus: true }, {}, { route_pool_size: 3, ...slot }]),
    };
  }

  protected read(_link: HostileLink, line: Line): void {
    if (line.verb === "RS+") this.see(line.args[1] ?? "");
    if (line.size >= 0) this.see(line.args[1]!, replyOf(line, this.dialect.wordsBeforeReply));
  }
}
