// The operator of a tenant that writes its own account JWT. It signs each new one, and then either pushes it
// to the servers or preloads it with a reload.

import { Draw } from "../../lab/draw.ts";
import { messageLine } from "../frames.ts";
import type { End } from "../network.ts";
import { CLIENT_PORT } from "../server.ts";
import { policyOf } from "./accounts.ts";
import { CLAIMS_BYTES_MAX, HostileClaims } from "./claims.ts";
import type { HostileDeployment } from "./deployment.ts";
import { documentLine } from "./dialects.ts";
import { show } from "./hostile-peer.ts";
import { signedUnread, systemLogin } from "./operator.ts";
import { Peer } from "./peer.ts";
import { STEP_BYTES } from "./trial.ts";

/** Later than the JWTs of every revision of the files. */
const FIRST_ISSUED_AT = 100;
/** An upper bound of the memory that a server needs for each character of a JWT. */
const HEAP_BYTES_PER_CHARACTER = 32;

export class TenantJwt {
  /** Some of the subjects that the latest JWT names. */
  subjects: readonly string[] = [];
  /** An upper bound of the memory that the JWTs take on one server. */
  heapBytes = 0;
  #issuedAt = FIRST_ISSUED_AT;
  #preloaded: string | null = null;

  constructor(private readonly world: HostileDeployment) {
    const draw = new Draw(world.random.uint32());
    if (world.layout.writesJwt && draw.chance(33)) this.#preloaded = this.#sign(draw, STEP_BYTES, "preloads");
  }

  /** The JWT that the files have in addition to those of the honest accounts, if there is one. */
  get preloaded(): readonly string[] {
    return this.#preloaded === null ? [] : [this.#preloaded];
  }

  /** The claims have at most about `bytes`. */
  update(draw: Draw, bytes: number): void {
    const servers = this.world.servers.filter(({ isUp }) => isUp);
    if (draw.chance(25)) {
      this.#preloaded = this.#sign(draw, bytes, "preloads");
      for (const server of servers) server.reload({});
    } else {
      const jwt = this.#sign(draw, bytes, "pushes");
      // No leaf node connection carries the system account, so each spoke needs a push of its own.
      const hub = draw.of(servers.filter(({ plan }) => plan.cluster !== undefined));
      for (const { host } of [hub, ...servers.filter(({ plan }) => plan.hub !== undefined)])
        this.#push(host, jwt);
    }
  }

  #sign(draw: Draw, bytes: number, how: string): string {
    const { layout, trace } = this.world;
    const { fields, subjects } = new HostileClaims(
      draw,
      policyOf(layout, 0),
      Math.min(bytes, CLAIMS_BYTES_MAX),
    );
    const jwt = signedUnread(fields, ++this.#issuedAt);
    this.subjects = subjects;
    this.heapBytes = Math.max(this.heapBytes, HEAP_BYTES_PER_CHARACTER * jwt.length);
    const parts = Object.entries(fields["nats"] as object).map(
      ([name, value]) => `${name} ${show(JSON.stringify(value))}`,
    );
    trace.add(`attack by the operator, who ${how} ${parts.join(", ")}`);
    return jwt;
  }

  #push(host: string, jwt: string): void {
    const { clock, network } = this.world;
    const opened = (end: End): void => {
      const peer = new Peer(clock, end, ({ verb }) => verb === "PONG" && end.terminate());
      const update = messageLine("PUB", "HPUB", "$SYS.REQ.CLAIMS.UPDATE", "", jwt);
      peer.send(`${documentLine("CONNECT", systemLogin(true))}${update}PING\r\n`);
    };
    network.dial({ from: host, to: host, port: CLIENT_PORT, opened, failed() {} });
  }
}
