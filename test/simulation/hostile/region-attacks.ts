// The attacks that only a region can make, with gossip, interest modes and the names of other regions.

import { Attack } from "./attacks.ts";
import { HOSTILE } from "./checker.ts";
import type { HostileRegion } from "./hostile-region.ts";

const GOSSIP_MILLIS = 300;
const GOSSIP_COUNT = 8;

export class RegionAttack extends Attack<HostileRegion> {
  /** Repeats it, because servers ignore gossip about a region while that is connected. */
  gossip(): void {
    const { hostile } = this;
    const link = this.link("interest");
    const line = hostile.info(this.#otherName(), { gateway_cmd: 1 });
    for (let i = 0; i < GOSSIP_COUNT; i++)
      this.world.clock.after(i * GOSSIP_MILLIS, () => link?.peer.isOpen && hostile.attack(link, line));
  }

  withdrawal(): void {
    const { hostile, draw } = this;
    const link = this.link("interest");
    if (link === undefined) return;
    const account = this.account();
    const name = this.world.wireName(account);
    const command = hostile.command(link.name, 2 + draw.below(3), account);
    hostile.attack(
      link,
      draw.of([`RS- ${name} ${this.subjects.any()}\r\n`, `A- ${name}\r\n`, `A+ ${name}\r\n`, command]),
    );
  }

  info(): void {
    const link = this.link("any");
    if (link === undefined) return;
    const name = this.draw.chance(50) ? this.#otherName() : link.name;
    this.hostile.attack(link, this.hostile.info(name, this.#fields()));
  }

  /** Logs in as many servers of its own region. */
  names(): void {
    const { plan } = this.draw.of(this.world.gateways);
    const count = this.draw.of([1, 1, 1, 2, 12]);
    const first = this.draw.below(4);
    this.world.trace.add(`attack ${plan.host}: logs in as ${count} servers from ${HOSTILE}/${first} on`);
    for (let i = first; i < first + count; i++) this.hostile.dial(plan, `${HOSTILE}/${i}`, {});
  }

  /** Logs in with a name or fields of others, on a new connection or an old one. */
  impersonation(): void {
    const { hostile, draw } = this;
    const name = draw.chance(50) ? this.#otherName() : draw.of([HOSTILE, "us/", "us/eu", "us/../eu"]);
    const link = this.link("any");
    if (link !== undefined && draw.chance(33))
      return hostile.attack(link, hostile.connect(link.server, name));
    hostile.dial(draw.of(this.world.gateways).plan, name, { fields: this.#fields() });
  }

  /** It may also refuse the server's connections from now on. */
  override outage(): void {
    const { host } = this.draw.of(this.world.gateways);
    if (this.draw.chance(3)) {
      this.world.trace.add(`attack ${host}: refuses its connections`);
      this.hostile.refused.add(host);
    }
    super.outage();
  }

  /** Fields of an INFO that belong to an honest server. */
  #fields(): object {
    const { plan, core } = this.draw.of(this.world.gateways);
    const { serverId, url } = core.regions.options!.identity;
    const urls = { gateway_urls: [url, this.hostile.addressOf(plan.gateway!)] };
    return this.draw.of([
      {},
      { server_id: serverId },
      { server_name: plan.host },
      { gateway: plan.gateway },
      urls,
    ]);
  }

  #otherName(): string {
    return this.draw.of([
      "eu",
      "eu",
      "eu/1",
      "east/9",
      "nowhere",
      this.draw.of(this.world.gateways).plan.gateway!,
    ]);
  }
}
