// /statusz as `isthmus status` shows it: a summary for the header, and each problem with reason and remedy.

import type { JSX } from "preact";
import { duration, many, timeOf } from "../monitoring-api/format.ts";
import type { RegionProblem, Statusz } from "../monitoring-api/shapes/statusz.ts";
import { useLive } from "./hooks.ts";
import type { Live } from "./live.ts";
import { Name, type ShownState, StateIcon } from "./state.tsx";

export function Summary(): JSX.Element {
  const [state, text] = summaryOf(useLive());
  return (
    <p class={`health is-${state}`} role="status">
      <StateIcon state={state} />
      {text}
    </p>
  );
}

function summaryOf({ picture, error }: Live): [ShownState, string] {
  if (error !== "") return ["down", "State unknown"];
  if (picture === null) return ["off", "Loading"];
  const { problems, regions } = picture.status;
  if (problems.length > 0) return [worstOf(problems), many(problems.length, "problem")];
  return ["up", regions.every(({ report }) => report !== undefined) ? "No problems" : "No known problems"];
}

function worstOf(problems: readonly RegionProblem[]): ShownState {
  return problems.some(({ critical }) => critical === true) ? "down" : "degraded";
}

export function Problems(): JSX.Element | null {
  const { picture } = useLive();
  if (picture === null) return null;
  const { status, now } = picture;
  return (
    <>
      {status.problems.length > 0 && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll a long list.
        <ul class={`problems is-${worstOf(status.problems)}`} aria-label="Problems" tabIndex={0}>
          {status.problems.map((problem, i) => (
            <ProblemRow key={i} problem={problem} now={now} />
          ))}
        </ul>
      )}
      <Unknown status={status} />
    </>
  );
}

function ProblemRow({ problem, now }: { problem: RegionProblem; now: number }): JSX.Element {
  const {
    region,
    about = "",
    kind,
    servers,
    reason,
    remedy,
    reported,
    accounts,
    account_count: all,
  } = problem;
  const since = timeOf(problem.since);
  const more = all > accounts.length ? ` and ${all - accounts.length} more` : "";
  const whose = all > 0 ? accounts.join(", ") + more : about === region ? "" : about;
  const facts = [
    servers.some((name) => name !== region) ? `at ${servers.join(" and ")}` : "",
    since === null ? "" : `for ${duration(Math.max(1_000, now - since))}`,
  ];
  return (
    <li>
      <StateIcon state={worstOf([problem])} />
      <div>
        <p>
          {region !== "" && <Name text={region} of="region" />}{" "}
          <strong>
            {kind}
            {whose !== "" && ": "}
            <bdi>{whose}</bdi>
          </strong>{" "}
          · <Reason text={reason} from={reported ? region : null} />
        </p>
        <p class="quiet">
          {facts
            .filter((fact) => fact !== "")
            .map((fact) => (
              <span key={fact}>
                <bdi>{fact}</bdi> ·{" "}
              </span>
            ))}
          Remedy: {remedy}
        </p>
      </div>
    </li>
  );
}

/** `from`: the region whose word it is; null if it is ours. */
export function Reason({ text, from }: { text: string; from: string | null }): JSX.Element {
  if (from === null) return <bdi>{text}</bdi>;
  return (
    <>
      <bdi>{from}</bdi> says:{" "}
      <q>
        <bdi>{text}</bdi>
      </q>
    </>
  );
}

/** A region that is down has a problem in the list already. */
function Unknown({ status: { regions } }: { status: Statusz }): JSX.Element {
  const silent = regions.filter(({ report, link }) => report === undefined && link !== "down");
  return (
    <>
      {[...Map.groupBy(silent, ({ unknown }) => unknown)].map(([why, all]) => (
        <p key={why} class="unknown quiet">
          <bdi>{all.map(({ name }) => name).join(", ")}</bdi>: {why}.
        </p>
      ))}
    </>
  );
}
