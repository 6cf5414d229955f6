// The load for a congested link: flows of incompressible messages from east to west, each at its own rate.

import { seededBytes } from "../../test/lab/seed.ts";
import type { WanWorld } from "../../test/lab/topology/wan-world.ts";
import { Flow } from "../../test/lab/traffic/flow.ts";
import { reaches } from "../../test/lab/traffic/messages.ts";

export interface Offer {
  readonly subject: string;
  readonly bytesPerSecond: number;
  readonly bodyBytes: number;
}

const STEP_MILLIS = 5;

export class Load {
  private constructor(
    private readonly offers: readonly Offer[],
    /** One for each offer. */
    readonly flows: readonly Flow[],
  ) {}

  /** Connects a sender and a receiver for each offer, and waits for the interest. */
  static async connect(regions: WanWorld, offers: readonly Offer[]): Promise<Load> {
    const flows = [];
    for (const { subject, bodyBytes } of offers) {
      const [from, to] = [await regions.client("EAST", "APP"), await regions.client("WEST", "APP")];
      flows.push(new Flow(from, [to], { subject, body: (number) => bodyOf(number, bodyBytes) }));
      await reaches(from, to);
    }
    return new Load(offers, flows);
  }

  /** Publishes for this long. Returns the `performance.now()` at which it began. */
  async run(seconds: number): Promise<number> {
    const begunAt = performance.now();
    const elapsed = (): number => (performance.now() - begunAt) / 1_000;
    for (; elapsed() < seconds; await Bun.sleep(STEP_MILLIS)) {
      for (const [at, { bytesPerSecond, bodyBytes }] of this.offers.entries()) {
        const due = Math.floor((elapsed() * bytesPerSecond) / bodyBytes);
        while (this.flows[at]!.fates.length < due) this.flows[at]!.send();
      }
    }
    return begunAt;
  }
}

/** A flow recognizes a message by the number with which it begins. */
function bodyOf(number: number, bytes: number): Uint8Array {
  const body = seededBytes(bytes);
  body.write(`${number} `, "latin1");
  return body;
}
