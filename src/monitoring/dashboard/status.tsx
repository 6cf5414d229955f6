// Shows /statusz or /superclusterz as `isthmus status` does: a summary for the header, the lists of problems
// and notices, and the losses.

import type { JSX } from "preact";
import { isBrief } from "../api/losses.ts";
import type { RegionProblem, Statusz } from "../api/shapes/statusz.ts";
import type { Superclusterz } from "../api/shapes/superclusterz.ts";
import { accountsText, ageText, findingsText, isClusterKnown, unreportedRegions } from "../api/status.ts";
import { Figure } from "./figure.tsx";
import { hrefOf, useLive } from "./hooks.ts";
import type { Live } from "./live.ts";
import { incidentsOf, LOSSES_SCOPE, LOSSES_TITLE, lossFigure } from "./loss-texts.ts";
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

function summaryOf({ findings, superCluster, isTunnel, error }: Live): [ShownState, string] {
  if (error !== "") return ["down", "State unknown"];
  if (findings === null || (isTunnel && superCluster === null)) return ["off", "Loading"];
  const { problems, losses } = findings;
  if (problems.length > 0) return [worstOf(problems), findingsText(findings)];
  const none = isAllKnown(findings) ? "No problems" : "No known problems";
  return ["up", findingsText(findings, losses === undefined ? none : `${none} now`)];
}

function isAllKnown(findings: Superclusterz | Statusz): boolean {
  if (!("links" in findings))
    return isClusterKnown(findings) && findings.regions.every(({ report }) => report !== undefined);
  return findings.regions.every(
    ({ servers }) => servers.length > 0 && servers.every(({ state }) => state === "tunnel"),
  );
}

function worstOf(problems: readonly RegionProblem[]): ShownState {
  return problems.some(({ critical }) => critical === true) ? "down" : "degraded";
}

export function Problems(): JSX.Element | null {
  const { snapshot, findings: status } = useLive();
  if (snapshot === null || status === null) return null;
  const { now } = snapshot;
  return (
    <>
      {status.problems.length > 0 && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll a long list.
        <ul class={`problems is-${worstOf(status.problems)}`} aria-label="Problems" tabIndex={0}>
          {status.problems.map((problem, i) => (
            <ProblemRow key={i} problem={problem} icon={worstOf([problem])} now={now} />
          ))}
        </ul>
      )}
      {status.notices !== undefined && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll a long list.
        <ul class="problems notices is-off" aria-label="Notices" tabIndex={0}>
          {status.notices.map((notice, i) => (
            <ProblemRow key={i} problem={notice} icon="off" now={now} />
          ))}
        </ul>
      )}
    </>
  );
}

function ProblemRow({
  problem,
  icon,
  now,
}: {
  problem: RegionProblem;
  icon: ShownState;
  now: number;
}): JSX.Element {
  const { region, about = "", kind, servers, reason, remedy, reported } = problem;
  const whose = accountsText(problem) || (about === region ? "" : about);
  const facts = [
    servers.some((name) => name !== region) ? `at ${servers.join(" and ")}` : "",
    ageText(problem, now),
  ];
  return (
    <li>
      <StateIcon state={icon} />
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

/** Shows a reason text. `from` is the region that reported it; null if it is our own. */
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

/** Says why nothing is known about some regions. */
export function Unknown({ status: { regions } }: { status: Statusz }): JSX.Element {
  return (
    <>
      {unreportedRegions(regions).map(({ names, why }) => (
        <p key={why} class="unknown quiet">
          <bdi>{names}</bdi>: {why}.
        </p>
      ))}
    </>
  );
}

/** Maximum number of incidents shown here. */
const LOSSES_MAX = 3;

/** The losses of the last hour, which remain visible after their cause has ended. */
export function Losses(): JSX.Element | null {
  const { findings, isTunnel } = useLive();
  const { losses: all = [], now = "" } = findings ?? {};
  const losses = all.filter((loss) => !isBrief(loss));
  if (losses.length === 0) return null;
  const { state } = lossFigure(losses);
  const hidden = losses.length - LOSSES_MAX;
  return (
    <section class={`losses is-${state}`} aria-label="Losses">
      <dl>
        <Figure name={LOSSES_TITLE} scope={LOSSES_SCOPE} {...lossFigure(losses)} />
      </dl>
      <ul>
        {incidentsOf(losses, now)
          .slice(0, LOSSES_MAX)
          .map((incident, i) => (
            <li key={i}>
              <b>
                <bdi>{incident.head}</bdi>
              </b>
              : <bdi>{incident.text}</bdi>
            </li>
          ))}
        {hidden > 0 && (
          <li class="quiet">
            and {hidden} more in {isTunnel ? "/superclusterz" : <a href={hrefOf("timeline")}>the timeline</a>}
          </li>
        )}
      </ul>
    </section>
  );
}
