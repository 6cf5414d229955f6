// The steps of a switchover, as a table. switchover.ts detects the events, performs the steps, and explains
// the terms "group" and "cover". Each server reports its step to the other one in its heartbeats.

/** The steps of the leaving server, in their order. */
type LeavingStep =
  /** It joins the group, and adds the cover. */
  | "AddingCover"
  /** It removes the regions' queue groups from the cluster. */
  | "RemovingQueueGroups"
  /** It invites the successor to join the group. */
  | "AwaitingSuccessor"
  /** It leaves the group at the cluster. */
  | "LeavingGroup"
  /** It waits for the responses to requests that it has forwarded, and for clear links. */
  | "AwaitingResponses"
  | "RemovingCover"
  /** It lets the successor announce itself to the regions. */
  | "Offering"
  /** It removes its groups from the regions. From here on, it cannot give up the switchover. */
  | "Withdrawing"
  /** It sends the messages that still wait for regions. */
  | "Draining"
  | "Left";

/** The steps of the successor, in their order. It begins while the other server is in `AwaitingSuccessor`. */
type JoiningStep =
  /** It stores the cluster's interest. */
  | "StoringInterest"
  /** It joins the group at the cluster. */
  | "JoiningGroup"
  /** It waits until the leaving server reports that the cover is gone. */
  | "AwaitingOffer"
  /** It reads the lines with which the cluster removes the cover. */
  | "ReadingCoverRemoval"
  /** It sends the cluster's interest to the regions. */
  | "Announcing"
  /** It forwards in both directions until the other server has left. */
  | "AwaitingDeparture";

/** The steps of the server that is active in the end: the successor, or the leaving server if it has given up
 *  the switchover. */
type ClosingStep =
  /** It advertises the interest that an active server has outside a switchover. */
  | "AddingNormalInterest"
  /** It leaves the group. */
  | "Ending"
  /** The final step. A server that stops forwarding jumps here from any step, without an event. */
  | "Ended";

export type SwitchoverStep = LeavingStep | JoiningStep | ClosingStep;

export type SwitchoverEvent =
  /** The cluster or the regions know what the step has changed. */
  | "changeKnown"
  /** The successor has stored all interest of the cluster. */
  | "interestStored"
  /** No response is due that only this server can deliver, and the regions' messages can switch over. */
  | "responsesOver"
  /** The election has made this server active. */
  | "becameActive"
  /** The successor reports `AwaitingOffer`. */
  | "successorJoined"
  /** The successor reports `AwaitingOffer`, and messages that only it can forward are being lost. */
  | "urgentSuccessorJoined"
  /** The leaving server reports `Offering`. */
  | "offerReceived"
  /** The successor reports `AwaitingDeparture`. */
  | "successorAnnounced";

const MAY_BECOME_ACTIVE = { becameActive: "AddingNormalInterest" } as const;

/** The next step for each event. A step ignores the events that its row does not list. */
export const STEPS: Readonly<Record<SwitchoverStep, Partial<Record<SwitchoverEvent, SwitchoverStep>>>> = {
  AddingCover: { changeKnown: "RemovingQueueGroups", ...MAY_BECOME_ACTIVE },
  RemovingQueueGroups: { changeKnown: "AwaitingSuccessor", ...MAY_BECOME_ACTIVE },
  AwaitingSuccessor: {
    successorJoined: "LeavingGroup",
    urgentSuccessorJoined: "RemovingCover",
    ...MAY_BECOME_ACTIVE,
  },
  LeavingGroup: { changeKnown: "AwaitingResponses", ...MAY_BECOME_ACTIVE },
  AwaitingResponses: { responsesOver: "RemovingCover", ...MAY_BECOME_ACTIVE },
  RemovingCover: { changeKnown: "Offering", ...MAY_BECOME_ACTIVE },
  Offering: { successorAnnounced: "Withdrawing", ...MAY_BECOME_ACTIVE },
  Withdrawing: { changeKnown: "Draining" },
  Draining: { changeKnown: "Left" },
  Left: {},

  StoringInterest: { interestStored: "JoiningGroup", ...MAY_BECOME_ACTIVE },
  JoiningGroup: { changeKnown: "AwaitingOffer", ...MAY_BECOME_ACTIVE },
  AwaitingOffer: { offerReceived: "ReadingCoverRemoval", ...MAY_BECOME_ACTIVE },
  ReadingCoverRemoval: { changeKnown: "Announcing", ...MAY_BECOME_ACTIVE },
  Announcing: { changeKnown: "AwaitingDeparture", ...MAY_BECOME_ACTIVE },
  AwaitingDeparture: MAY_BECOME_ACTIVE,

  AddingNormalInterest: { changeKnown: "Ending" },
  Ending: { changeKnown: "Ended" },
  Ended: {},
};
