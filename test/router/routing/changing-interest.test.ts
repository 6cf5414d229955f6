// Routing decisions are cached in two places while interest changes constantly. Every message must reach
// exactly those with interest at that moment.

import { describe, expect, test } from "bun:test";
import type { Session } from "../../../src/connection/session/session.ts";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { below, SeededRandom } from "../../../src/lib/random.ts";
import { matches } from "../../../src/protocol/subject/match.ts";
import type { Peer } from "../../support/peer.ts";
import { complete, start, TestServer } from "../../support/test-server.ts";

const SUBJECTS = ["a", "b", "a.b", "a.c", "b.b", "a.b.c"];
const PATTERNS = [...SUBJECTS, ...SUBJECTS, "*", "a.*", "*.b", "a.>", ">"];
/** Enough messages of a suitable size for the fast path. */
const MESSAGES = 10;
const PAYLOAD = "x".repeat(200);

const isMatch = (pattern: string, subject: string): boolean => {
  const [p, s] = [bytesOf(pattern), bytesOf(subject)];
  return matches(p, 0, p.length, s, 0, s.length);
};

/** A peer with interest in `patterns`, which sends each change with `line`. */
interface Wanting {
  readonly peer: Pick<Peer<Session>, "send" | "received">;
  readonly patterns: Set<string>;
  line(added: boolean, pattern: string): string;
  /** The number of copies of a message that it must receive. */
  copies(subject: string, fromGateway: boolean): number;
}

function wantingClient(server: TestServer): Wanting {
  const patterns = new Set<string>();
  return {
    peer: server.client(),
    patterns,
    line: (added, pattern) =>
      added ? `SUB ${pattern} ${PATTERNS.indexOf(pattern)}` : `UNSUB ${PATTERNS.indexOf(pattern)}`,
    copies: (subject) => [...patterns].filter((pattern) => isMatch(pattern, subject)).length,
  };
}

function wantingGateway(server: TestServer): Wanting {
  const patterns = new Set<string>();
  const peer = server.outbound("B");
  peer.send(start("B", "$G"), complete("B", "$G"));
  return {
    peer,
    patterns,
    line: (added, pattern) => `RS${added ? "+" : "-"} $G ${pattern}`,
    copies: (subject, fromGateway) =>
      !fromGateway && [...patterns].some((pattern) => isMatch(pattern, subject)) ? 1 : 0,
  };
}

describe("each message reaches exactly the subscribers at that moment", () => {
  for (let seed = 1; seed <= 30; seed++) {
    test(`with seed ${seed}`, () => {
      const random = new SeededRandom(seed);
      const draw = <T>(list: readonly T[]): T => list[below(random, list.length)]!;
      const server = new TestServer({ fastPath: true, seed });
      const wanting = [
        wantingClient(server),
        wantingClient(server),
        wantingClient(server),
        wantingGateway(server),
      ];
      const [publisher, remote] = [server.client(), server.inbound("C")];
      for (let step = 0; step < 150; step++) {
        const one = draw(wanting);
        const pattern = draw(PATTERNS);
        const added = !one.patterns.has(pattern);
        one.peer.send(one.line(added, pattern));
        if (added) one.patterns.add(pattern);
        else one.patterns.delete(pattern);
        for (const { peer } of wanting) peer.received();
        const [subject, fromGateway] = [draw(SUBJECTS), below(random, 3) === 0];
        const line = fromGateway ? `RMSG $G ${subject} 200` : `PUB ${subject} 200`;
        (fromGateway ? remote : publisher).send(
          ...Array.from({ length: MESSAGES }, () => `${line}\r\n${PAYLOAD}`),
        );
        const got = wanting.map(({ peer }) => peer.received().filter((said) => said.includes("MSG ")).length);
        const due = wanting.map((each) => MESSAGES * each.copies(subject, fromGateway));
        expect([step, subject, fromGateway, ...got]).toEqual([step, subject, fromGateway, ...due]);
      }
      expect(server.core.forwarder.fastPath?.messages).toBeGreaterThan(200);
    });
  }
});
