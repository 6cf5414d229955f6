// Raw relays as candidates of a comparison. They carry gateway lines without parsing them. The relay in C
// needs the minimum CPU time for a hop.

import { join } from "node:path";
import { freePort } from "../../test/lab/ports.ts";
import { compiled } from "./compiled.ts";
import type { LoadSpec } from "./frames.ts";
import type { Candidate } from "./measure.ts";
import { start, until } from "./process.ts";

export type RelayName = "Bun relay" | "Go relay" | "Go splice" | "C relay" | "C loop";

/** The command of a relay; its two ports follow `command`, and `mode` follows them. */
export interface Relay {
  readonly name: RelayName;
  readonly command: readonly string[];
  readonly mode: readonly string[];
  /** As for a candidate. */
  readonly warmTurns?: number;
}

export const NOTHING: LoadSpec = { direction: "raw-to-raw", size: 16, subjects: 1, connections: 1 };

/** null if there is no C compiler. */
export function cRelay(): Relay | null {
  const path = compiled(join(import.meta.dir, "relay.c"));
  return path === null ? null : { name: "C relay", command: [path], mode: [], warmTurns: 0 };
}

export function relayCandidate({ name, command, mode, warmTurns = 1 }: Relay, size: number): Candidate {
  return {
    name,
    spec: { ...NOTHING, size },
    warmTurns,
    async start(loadPort, slot, cores) {
      const port = freePort();
      const all = [...command, String(port), String(loadPort), ...mode];
      const child = start(`relay-${slot}`, all, { env: { GOMAXPROCS: "1" }, cores });
      await until(`${name} to be ready`, () => {
        if (child.ended()) throw new Error(`${name} ended at once: ${child.log()}`);
        return child.log().includes("ready");
      });
      return { children: [child], ports: { client: port, gateway: port, leaf: port } };
    },
  };
}
