// A connection to a region that fails, with numbered messages.

import { type Layout, Regions } from "../simulation/tunnel/failover/regions.ts";
import { message } from "./tunneled.ts";

export class Failing extends Regions {
  /** The numbers of the messages that west has received. */
  readonly arrived: number[] = [];
  sentCount = 0;

  constructor(layout: Partial<Layout> = {}) {
    const gateway = { link: { compression: "off" } };
    super({ seed: 1, tunnels: "paired", servers: 3, rate: 2_000, delayMillis: 10, gateway, ...layout });
    this.west.onMessage = ({ args }) => this.arrived.push(Number(args[1]));
    this.west.toggle("APP >");
  }

  /** The first connection of east to west. */
  get dialer() {
    return this.toWest.history[0]!;
  }

  get peer() {
    return this.west.servers[this.current.server]!;
  }

  get others() {
    return this.west.servers.filter((server) => server !== this.peer);
  }

  /** The connection as the remote tunnel has it. */
  get remoteEnd() {
    return this.far[this.current.host]!.tunnel.connectionsOf("east", "inbound").at(-1)!;
  }

  /** The reasons that `status` shows for this kind of event. */
  history(what: "closed" | "moved" | "paused"): string[] {
    const events = this.near.tunnel.regions.get("west")!.history.toArray();
    return events.filter((each) => each.what === what).map(({ why }) => why);
  }

  /** Sends a message every 10 ms. */
  publish(millis: number, bytes = 1_000): void {
    for (let passed = 0; passed < millis; passed += 10) {
      this.dialer.send(message(`APP ${this.sentCount++}`, bytes));
      this.pass(10);
    }
  }
}
