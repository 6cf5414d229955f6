// The steps of a switchover, as a table. switchover.ts detects the events, and has what each step does.

type LeavingStep = "shares" | "clears" | "opens" | "leaves" | "lingers" | "uncovers" | "offers";
type JoiningStep = "learns" | "joins" | "waits" | "reads" | "announces" | "serves";
export type SwitchoverStep =
  | LeavingStep
  | "withdraws"
  | "drains"
  | "left"
  | JoiningStep
  | "replaces"
  | "ends"
  | "ended";

export type SwitchoverEvent =
  /** The cluster or the regions know what the step has changed. */
  | "known"
  /** The successor has stored all interest of the cluster. */
  | "stored"
  /** No response is due that only this server can deliver, and the regions' messages can switch over. */
  | "answered"
  /** The election has made this server active. */
  | "alone"
  /** The successor waits, and messages that only it can forward are being lost. */
  | "urgent"
  /** The peer's heartbeat shows that step. */
  | "waits"
  | "offers"
  | "serves";

/** A step ignores the events that its row does not list. */
export const STEPS: Readonly<Record<SwitchoverStep, Partial<Record<SwitchoverEvent, SwitchoverStep>>>> = {
  // The leaving server.
  shares: { known: "clears", alone: "replaces" }, // joins the group, and adds the cover
  clears: { known: "opens", alone: "replaces" }, // removes the regions' queue groups from the cluster
  opens: { waits: "leaves", urgent: "uncovers", alone: "replaces" }, // invites the successor
  leaves: { known: "lingers", alone: "replaces" }, // leaves the group at the cluster
  lingers: { answered: "uncovers", alone: "replaces" }, // waits for responses, and for clear links
  uncovers: { known: "offers", alone: "replaces" }, // removes the cover
  offers: { serves: "withdraws", alone: "replaces" }, // lets the successor announce itself to the regions
  withdraws: { known: "drains" }, // removes its groups from the regions
  drains: { known: "left" }, // sends the messages that wait for regions
  left: {},
  // Its successor, which begins during `opens`.
  learns: { stored: "joins", alone: "replaces" }, // stores the cluster's interest
  joins: { known: "waits", alone: "replaces" }, // joins the group at the cluster
  waits: { offers: "reads", alone: "replaces" }, // waits until the cover is gone
  reads: { known: "announces", alone: "replaces" }, // reads the lines that remove the cover
  announces: { known: "serves", alone: "replaces" }, // sends the cluster's interest to the regions
  serves: { alone: "replaces" }, // forwards both directions until the other server has left
  // The server that is active in the end.
  replaces: { known: "ends" }, // adds its normal interest
  ends: { known: "ended" }, // leaves the group
  ended: {},
};
