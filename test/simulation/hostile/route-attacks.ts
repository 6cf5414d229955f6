// The attacks that only a server of the cluster can make, and those of a stranger at its port.

import { PEERS_FIELD } from "../../../src/protocol/route-peers.ts";
import { ROUTE_PORT } from "../server.ts";
import { ACCOUNTS, SYSTEM_ACCOUNT } from "./accounts.ts";
import { Attack } from "./attacks.ts";
import { HOSTILE, STRANGER } from "./checker.ts";
import { documentLine } from "./dialects.ts";
import type { HostileRoute } from "./hostile-route.ts";
import type { Template } from "./lines.ts";

export class RouteAttack extends Attack<HostileRoute> {
  info(): void {
    this.send("any", this.#info().line(this.draw.below(4)));
  }

  /** Logs in with the id or the name of an honest server. */
  impersonation(): void {
    const { draw } = this;
    const { host, core } = draw.of(this.world.servers.filter((each) => !each.core.isTunnel));
    const fields = draw.of([{ server_id: core.options.client.serverId }, { server_name: host }]);
    this.hostile.login(draw, { fields });
  }

  stranger(): void {
    const { draw, hostile } = this;
    const account = this.world.wireName(draw.of(ACCOUNTS));
    const message = { account, subject: "secret.news", reply: "", queues: "", header: "", body: STRANGER };
    const parts = [
      hostile.dialect.message(message),
      hostile.dialect.subscribe({ account, subject: ">", queue: "", number: 1 }),
      this.lines.any(false).line(0),
    ];
    hostile.trespass(draw, draw.some(3, () => draw.of(parts)).join(""));
  }

  protected override account(): string {
    return this.draw.of([...ACCOUNTS, SYSTEM_ACCOUNT]);
  }

  protected override special(): Template {
    return this.draw.chance(66) ? this.#info() : super.special();
  }

  /** An INFO about another server, a region, or the sender's own peers. Source: route.md §5. */
  #info(): Template {
    const { draw, extremes } = this;
    const own = this.link("any")?.name;
    const text = draw.of(["a", "eu", "east", extremes.text()]);
    const host = draw.of([HOSTILE, HOSTILE, draw.of(this.world.plans).host, "nowhere"]);
    const [number, step] = [extremes.number(), draw.below(2)];
    const places = [...extremes.many(() => text.padEnd(64)).keys()];
    const list = <T>(i: number, one: (n: number) => T): T[] => places.map((n) => one(i * places.length + n));
    const kind = draw.of(["edge", "gateway"]);
    const scope = kind === "edge" ? this.world.wireName(draw.of(ACCOUNTS)) : text;
    const peer = (n: number): object => {
      this.world.sharedPeerCount++;
      return { connection: n, kind, scope, id: `${n}`, name: text + n, address: host };
    };
    const fields = draw.of<(i: number) => object>([
      (i) => ({
        server_id: text + i,
        ip: `nats-route://${host}:${ROUTE_PORT + i * step}/`,
        auth_required: true,
      }),
      (i) => ({ gateway: step === 0 ? text : text + i, gateway_urls: list(i, (n) => `${host}:${n}`) }),
      (i) => ({ isthmus_regions: list(i, (n) => text + n) }),
      (i) => ({ isthmus_reply_key: step === 0 ? text : btoa(`${i}`.padStart(32)) }),
      (i) => ({ [PEERS_FIELD]: { joined: list(i, peer) } }),
      (i) => ({ [PEERS_FIELD]: { joined: list(i + 1, peer), left: list(i, (n) => [n, number]) } }),
      (i) => ({ [PEERS_FIELD]: { dismissed: list(i, (n) => text + n) } }),
      () => ({ ldm: true }),
      () => ({ route_account: scope, route_acc_add_reqid: text }),
    ]);
    return { purpose: "any", line: (i) => documentLine("INFO", { server_id: own, ...fields(i) }) };
  }
}
