// Mutations that `bun run mutations soak` applies to the source, to show that the soak finds them.

import type { Mutation } from "./mutations.ts";

export interface SoakMutation extends Mutation {
  /** Options of the soak. */
  readonly options: readonly string[];
  /** The promise that it must report as broken. */
  readonly finding: RegExp;
}

/** Changes what a resumable link does with the first chunk of messages that arrives on a later connection.
 *  Earlier chunks may contain only subscriptions. */
const afterResumption = (code: string) => ({
  file: "src/connection/net/resumable-transport.ts",
  from: "limits, events.data,",
  to: `limits, (plain) => {
    const isNew = (this.seen ??= this.#connection) !== this.#connection;
    const isFirst = isNew && Buffer.from(plain).includes("MSG flow.");
    if (isFirst) this.seen = this.#connection; ${code} },`,
  options: ["--hours=0.003", "--only=leaf node of Isthmus is reset"],
});

export const SOAK_MUTATIONS: readonly SoakMutation[] = [
  {
    what: "lost: a resumable link skips a chunk when it is continued",
    ...afterResumption("if (!isFirst) this.events.data(plain);"),
    finding: /messages from .* were lost,/,
  },
  {
    what: "duplicated: it delivers that chunk twice",
    ...afterResumption("if (isFirst) this.events.data(plain.slice()); this.events.data(plain);"),
    finding: /arrived twice/,
  },
  {
    what: "reordered: from then on, it delivers one chunk after the other 0.3 s late",
    // One chunk may have no message whose order is promised, and a long one may end within a message.
    ...afterResumption(`this.isResumed ||= isFirst;
      const wasShort = this.isShort; this.isShort = plain.length < 4000;
      if (this.isResumed && wasShort && this.isShort && !this.held) {
        this.held = plain.slice(); this.due = Date.now() + 300; return true;
      }
      this.events.data(plain);
      if (this.held && this.isShort && Date.now() > this.due) {
        this.events.data(this.held); this.held = null;
      }`),
    finding: /were reordered/,
  },
  {
    what: "a leak: a kilobyte stays of each connection",
    file: "src/server/base-core.ts",
    from: "this.sessions.delete(session.id);",
    to: "this.sessions.delete(session.id); (this.leaked ??= []).push(new Uint8Array(1000));",
    options: ["--hours=0", "--only=crowd"],
    finding: /north keeps \d+ bytes of each connection/,
  },
  {
    what: "late: the failover timeout is 6 seconds instead of 2",
    file: "src/router/sidecar/failover/times.ts",
    from: "FAILOVER_TIMEOUT_MILLIS: Millis = 2_000",
    to: "FAILOVER_TIMEOUT_MILLIS: Millis = 6_000",
    options: ["--hours=0.003", "--only=freeze: the active server$"],
    finding: /were lost after the promised time/,
  },
  {
    what: "not counted: a congested link says nothing of each tenth message that it drops",
    file: "src/wan/queueing/losses.ts",
    from: "count.messages += messages;",
    to: "count.messages += this.messages % 10 === 0 ? 0 : messages;",
    options: ["--hours=0", "--only=congested link"],
    finding: /and the servers counted/,
  },
];
