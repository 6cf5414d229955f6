// Walks the tables of roles and of steps. For each cell, a whole server is led to the cell's state, and then
// meets the cell's event. So a state that cannot be reached fails, and so does a cell that cannot be taken.

import { afterEach, beforeEach, describe, expect, spyOn, test } from "bun:test";
import { BEGUN_MAX } from "../../../src/sidecar/failover/hub.ts";
import { type RegionEvent, ROLES } from "../../../src/sidecar/failover/roles.ts";
import type { RegionRole } from "../../../src/sidecar/failover/status.ts";
import { Switchover } from "../../../src/sidecar/failover/switchover.ts";
import {
  STEPS,
  type SwitchoverEvent,
  type SwitchoverStep,
} from "../../../src/sidecar/failover/switchover-steps.ts";
import { presenceOf, Scene } from "./scene.ts";

type Table<State extends string, Event extends string> = Record<State, Partial<Record<Event, State>>>;

function cellsOf<State extends string, Event extends string>(table: Table<State, Event>) {
  return Object.entries<object>(table).flatMap(([state, row]) =>
    Object.entries(row).map(([event, next]) => [state, event, next] as [State, Event, State]),
  );
}

/** For each state that can be reached from `first`, a shortest path: each event, and where it leads. */
function pathsFrom<State extends string, Event extends string>(table: Table<State, Event>, first: State) {
  const paths = new Map<State, [Event, State][]>([[first, []]]);
  for (const [state, path] of paths)
    for (const [from, event, next] of cellsOf(table))
      if (from === state && !paths.has(next)) paths.set(next, [...path, [event, next]]);
  return paths;
}

function passUntil(scene: Scene, isDone: () => boolean): void {
  for (let passed = 0; passed < 10_000 && !isDone(); passed += 50) scene.pass(50);
}

const JOINING = { role: "joining", term: 1 } as const;
const LEAVING = { role: "leaving", term: 1, cause: "yield", peer: "A/1" } as const;
const INVITING = { ...LEAVING, step: "AwaitingSuccessor", group: "G" } as const;

const says = (heartbeat: Scene["says"]) => (scene: Scene) => {
  scene.says = heartbeat;
};
const requestYield = ({ pair, server }: Scene) => expect(pair.yield("yield", server.now)).toBeNull();

function disconnectPeer(scene: Scene): void {
  scene.says = null;
  scene.link!.disconnect();
}

describe("roles", () => {
  const CAUSES: Record<RegionEvent, (scene: Scene) => void> = {
    superseded: (scene) => says({ role: "active", term: scene.pair.election.term + 1 })(scene),
    noLeader: says({ role: "standby", term: 1, cause: "yield" }),
    unsure: (scene) => {
      scene.says = null;
      scene.server.now += 5_000;
    },
    switchoverDue: requestYield,
    invited: (scene) => says({ ...INVITING, term: scene.says!.term! })(scene),
    left: (scene) => {
      scene.pass(500).says = { ...JOINING, term: scene.pair.election.term, step: "AwaitingOffer" };
      scene.pass(1_000).says = { ...scene.says, step: "AwaitingDeparture" };
    },
    stuck: disconnectPeer,
  };

  /** Causes the event, and returns the first event that the election detects, with the resulting role. */
  function take(scene: Scene, event: RegionEvent) {
    const step = spyOn(scene.pair.election, "step");
    const detected = () => step.mock.results.find(({ value }) => value !== null)?.value;
    CAUSES[event](scene);
    passUntil(scene, () => detected() !== undefined);
    const result = [detected(), scene.role];
    step.mockRestore();
    return result;
  }

  test("each role can be reached from each other one", () => {
    const roles = Object.keys(ROLES).sort() as RegionRole[];
    for (const role of roles) expect([...pathsFrom(ROLES, role).keys()].sort()).toEqual(roles);
  });

  test.each(cellsOf(ROLES))("%s, on %s, becomes %s", (role, event, next) => {
    const scene = new Scene();
    scene.link = scene.server.inbound("A/2");
    for (const [earlier, reached] of pathsFrom(ROLES, "candidate").get(role)!)
      expect(take(scene, earlier)).toEqual([earlier, reached]);
    expect(take(scene, event)).toEqual([event, next]);
  });
});

describe("steps", () => {
  const FIRST_STEPS = ["AddingCover", "StoringInterest"] as const;
  /** Without the short cut of an urgent switchover, which needs a scene of its own. */
  const PLANNED_STEPS: typeof STEPS = { ...STEPS, AwaitingSuccessor: { successorJoined: "LeavingGroup" } };

  const CAUSES: Record<SwitchoverEvent, (scene: Scene) => void> = {
    changeKnown: ({ hub }) => hub.resumeReading(),
    interestStored: () => {},
    responsesOver: () => {},
    becameActive: (scene) => {
      if (scene.role === "joining") scene.hub.send(`LS- ${presenceOf()}`);
      disconnectPeer(scene);
    },
    successorJoined: says({ ...JOINING, step: "AwaitingOffer" }),
    urgentSuccessorJoined: says({ ...JOINING, step: "AwaitingOffer", accountsUp: 2 }),
    offerReceived: (scene) => {
      // The next step would end at once if the hub answered its PING.
      scene.hub.readableBytes = 0;
      scene.says = { ...LEAVING, step: "Offering" };
    },
    successorAnnounced: says({ ...JOINING, step: "AwaitingDeparture" }),
  };

  function beginLeaving(isUrgent: boolean): Scene {
    // The standby is better, because this server has not connected its second account.
    if (isUrgent) return new Scene("A/1", [], ["$G", "$SYS"]).meet({}).meet({ accountsUp: 2 });
    const scene = Scene.active();
    // An unanswered request makes `AwaitingResponses` last.
    scene.hub.send("LS+ _INBOX.1", "LMSG there _INBOX.1 1", "?");
    requestYield(scene);
    return scene;
  }

  /** `StoringInterest` lasts only while there are more connections than may begin at once. */
  function beginJoining(connections: number): Scene {
    const others = Array.from({ length: connections - 1 }, () => "$SYS");
    const scene = new Scene("A/1", [presenceOf()], ["$G", ...others]);
    for (const _ of others) scene.accept();
    scene.meet({ role: "active", term: 1 }).says = INVITING;
    return scene;
  }

  /** The steps of the current test's switchover. Heartbeats miss some, and need a connected peer. */
  const taken = new Set<SwitchoverStep>();
  const { tick, continueAlone } = Switchover.prototype;

  beforeEach(() => {
    taken.clear();
    const recording = <Args extends unknown[]>(method: (...args: Args) => void) =>
      function (this: Switchover, ...args: Args) {
        taken.add(this.step);
        method.apply(this, args);
        taken.add(this.step);
      };
    Object.assign(Switchover.prototype, { tick: recording(tick), continueAlone: recording(continueAlone) });
  });

  afterEach(() => void Object.assign(Switchover.prototype, { tick, continueAlone }));

  test("each step can be reached, and leads to an end", () => {
    const steps = Object.keys(STEPS) as SwitchoverStep[];
    const reached = FIRST_STEPS.flatMap((first) => [...pathsFrom(STEPS, first).keys()]);
    expect(new Set(reached)).toEqual(new Set(steps));
    const hasEnd = (step: SwitchoverStep) =>
      [...pathsFrom(STEPS, step).keys()].some((each) => each === "Left" || each === "Ended");
    expect(steps.filter((step) => !hasEnd(step))).toEqual([]);
  });

  test("no step is repeated", () => {
    expect(cellsOf(STEPS).filter(([step, , next]) => pathsFrom(STEPS, next).has(step))).toEqual([]);
  });

  test.each(cellsOf(STEPS))("%s, on %s, is followed by %s", (step, event, next) => {
    const first = FIRST_STEPS.find((each) => pathsFrom(STEPS, each).has(step))!;
    const path = [...pathsFrom(PLANNED_STEPS, first).get(step)!, [event, next] as const];
    const scene =
      first === "AddingCover"
        ? beginLeaving(event === "urgentSuccessorJoined")
        : beginJoining(step === first && event === "becameActive" ? BEGUN_MAX + 1 : 1);
    passUntil(scene, () => scene.role === "leaving" || scene.role === "joining");
    for (const [each, reached] of path) {
      CAUSES[each](scene);
      passUntil(scene, () => taken.has(reached));
    }
    expect([...taken].slice(0, path.length + 1)).toEqual([first, ...path.map(([, reached]) => reached)]);
  });
});
