// The outbound gateway connection of a nats-server, with the interest that it has stored. Source:
// processGatewayRSub and its neighbours in server/gateway.go of nats-server, for a peer with gateway_iom.

import { connectLine, infoLine, type RawIdentity } from "../../../lab/raw/raw-gateway.ts";
import { Peer } from "../../../tunnel/tunneled.ts";
import type { Line } from "../../frames.ts";
import type { End } from "../../network.ts";
import type { World } from "../../world.ts";
import type { Outbound } from "../ledger.ts";
import type { PlayedGateway } from "../played-gateway.ts";

/** `outsie`. `isComplete` stands for `ni == nil`. */
interface Stored {
  isOptimistic: boolean;
  isComplete: boolean;
  readonly plain: Set<string>;
  readonly groups: Set<string>;
}

class Dialer extends Peer implements Outbound {
  readonly server = "east";
  isGivenUp = false;
  underWayBytes = 0;
  unansweredPings = 0;
  /** `outsim`; null after an A-. */
  readonly #accounts = new Map<string, Stored | null>();
  /** `subs`, which an A- does not clear. */
  readonly #keys = new Set<string>();

  constructor(
    private readonly world: World,
    end: End,
    readonly tunnel: string,
    private readonly identity: RawIdentity,
  ) {
    super(world, end);
    this.onLine = (line) => this.#read(line);
  }

  get isReady(): boolean {
    return this.lines.length > 0 && !this.isClosed;
  }

  /** What it would send messages for, sorted. */
  get interest(): string[] {
    const isUsed = (each: Stored | null) => each !== null && (each.isComplete || each.groups.size > 0);
    const used = [...this.#accounts.values()].filter(isUsed);
    return used.flatMap((each) => [...each!.plain, ...each!.groups]).sort();
  }

  ping(): void {
    this.unansweredPings++;
    this.send("PING\r\n");
  }

  #read({ verb, args, rest, size }: Line): void {
    const [account = "", , group] = args;
    if (this.lines.length === 1) this.send(connectLine(this.identity) + infoLine(this.identity));
    else if (size >= 0 || rest.includes("isthmus_"))
      this.world.fail(`leaked: the dialer gets ${verb} ${rest}`);
    else if (verb === "PING") this.send("PONG\r\n");
    else if (verb === "PONG" && --this.unansweredPings < 0) this.world.fail("pong: one without a PING");
    else if (verb === "INFO") this.#command(JSON.parse(rest));
    else if (verb === "RS+") this.#added(account, args.slice(0, 3).join(" "), group !== undefined);
    else if (verb === "RS-") this.#removed(account, rest, group !== undefined);
    else if (verb === "A+" || verb === "A-") this.#accountChanged(account, verb === "A+");
  }

  #storedFor(account: string): Stored {
    const fresh = {
      isOptimistic: true,
      isComplete: false,
      plain: new Set<string>(),
      groups: new Set<string>(),
    };
    const stored = this.#accounts.get(account) ?? fresh;
    this.#accounts.set(account, stored);
    return stored;
  }

  #command({ gateway_cmd = 0, gateway_cmd_payload = "" }): void {
    const account = atob(gateway_cmd_payload);
    const stored = this.#accounts.get(account);
    if (gateway_cmd === 2 && !stored) this.#storedFor(account).isComplete = true;
    if (gateway_cmd === 2) this.#storedFor(account).isOptimistic = false;
    if (gateway_cmd === 3 && stored) Object.assign(stored, { isOptimistic: false, isComplete: true });
  }

  #added(account: string, key: string, isGroup: boolean): void {
    if (this.#keys.has(key) || (!isGroup && this.#accounts.get(account)?.isOptimistic !== false)) return;
    this.#keys.add(key);
    this.#storedFor(account)[isGroup ? "groups" : "plain"].add(key);
  }

  #removed(account: string, key: string, isGroup: boolean): void {
    const stored = this.#accounts.get(account);
    if (!stored?.[isGroup ? "groups" : "plain"].delete(key)) return;
    this.#keys.delete(key);
    if (stored.isOptimistic && stored.groups.size === 0) this.#accounts.delete(account);
  }

  #accountChanged(account: string, isAdded: boolean): void {
    const stored = this.#accounts.get(account);
    if (stored && stored.groups.size > 0) stored.isComplete &&= isAdded;
    else if (isAdded) this.#accounts.delete(account);
    else this.#accounts.set(account, null);
  }
}

/** Keeps one connection to a region, through the tunnel. */
export class Redialer {
  readonly history: Dialer[] = [];
  #isStopped = false;

  constructor(
    private readonly world: World,
    private readonly gateway: PlayedGateway,
    private readonly region: string,
  ) {}

  get current(): Dialer {
    return this.history.at(-1)!;
  }

  dial(): void {
    const { world, gateway } = this;
    gateway.solicit(this.region, (end, tunnel) => {
      if (this.#isStopped) return end.terminate();
      const dialer = new Dialer(world, end, tunnel, gateway.identity);
      this.history.push(dialer);
      end.events!.gone = () => {
        dialer.isClosed = true;
        if (!this.#isStopped) this.dial();
      };
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.current.end.terminate();
  }
}
