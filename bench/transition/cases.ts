// The cases of the transition suite: accounts × subscriptions, receiving and sending interest, with and
// without live traffic.

import { grouped } from "../../src/monitoring/api/format.ts";
import type { ChurnSpec } from "./churn.ts";
import type { MovingSpec } from "./moving.ts";
import type { ReceivingSpec } from "./receiving.ts";
import type { SendingSpec } from "./sending.ts";

export type Case = { readonly name: string } & (
  | { readonly kind: "receive"; readonly spec: ReceivingSpec }
  | { readonly kind: "send" | "threshold"; readonly spec: SendingSpec }
  | { readonly kind: "move"; readonly spec: MovingSpec }
  | { readonly kind: "churn"; readonly spec: ChurnSpec }
);

/** nats-server needs several seconds for a million lines, so these run once or twice. */
const SHAPES: readonly [accounts: number, subjects: number][] = [
  [1, 1],
  [1, 1_000],
  [1_000, 1],
  [100, 1_000],
  [1_000, 100],
  [1_000, 1_000],
  [1, 1_000_000],
];

/** Number of remotes that get the interest one after the other, because a server does this many times. */
const REMOTES = 20;
/** The same for long lists. */
const FEW_REMOTES = 10;
/** The same with live messages. */
const LIVE_REMOTES = 5;

export function transitionCases(quick: boolean): Case[] {
  const live = receiving(1, 100_000, "known account");
  if (quick) return [receiving(1_000, 1), receiving(100, 1_000), sending(100, 1_000, FEW_REMOTES), live];
  return [
    ...SHAPES.map(([accounts, subjects]) => receiving(accounts, subjects)),
    ...SHAPES.map(([accounts, subjects]) => sending(accounts, subjects, remotesOf(accounts * subjects))),
    receiving(1, 100_000, "new account"),
    live,
    sending(1, 100_000, LIVE_REMOTES, true),
    threshold(20, 1_000),
    moving(100_000),
    churn(1_500),
  ];
}

/** The heading of the table that has the figures of a case. */
export function headingOf({ kind, spec }: Case): string {
  if ("live" in spec && spec.live) return "Live messages during a transition";
  if (kind === "receive") return "Receiving subscriptions";
  return kind === "send" ? "Sending subscriptions" : "Old servers, failovers and churn";
}

function remotesOf(lines: number): number {
  if (lines >= 1_000_000) return 1;
  return lines >= 100_000 ? FEW_REMOTES : REMOTES;
}

function receiving(accounts: number, subjects: number, live?: "known account" | "new account"): Case {
  const name = `receive ${shapeOf(accounts, subjects)}${live === undefined ? "" : `, live, ${live}`}`;
  return {
    name,
    kind: "receive",
    spec: { accounts, subjects, live: live !== undefined, isKnown: live === "known account" },
  };
}

function sending(accounts: number, subjects: number, remotes: number, live = false): Case {
  const name = `send ${shapeOf(accounts, subjects)}${live ? ", live" : ""}`;
  return { name, kind: "send", spec: { accounts, subjects, live, rounds: remotes } };
}

function threshold(accounts: number, subjects: number): Case {
  const name = `send ${shapeOf(accounts, subjects)} after 1,001 unwanted messages`;
  return { name, kind: "threshold", spec: { accounts, subjects, live: false, rounds: 1 } };
}

function moving(subjects: number): Case {
  return { name: `move to another remote server, ${shapeOf(1, subjects)}`, kind: "move", spec: { subjects } };
}

function churn(millis: number): Case {
  const spec = { perSecond: 10_000, messages: 50_000, millis };
  return { name: "churn of 10,000 SUB and UNSUB/s under 50,000 msg/s", kind: "churn", spec };
}

function shapeOf(accounts: number, subjects: number): string {
  return `${grouped(accounts)}×${grouped(subjects)}`;
}
