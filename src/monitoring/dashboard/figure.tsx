// One key figure in the row above a map, with its label and a line of detail.

import type { JSX } from "preact";
import { useIsCluster } from "./hooks.ts";
import { StateIcon } from "./state.tsx";

export interface FigureProps {
  readonly name: string;
  readonly text: string;
  readonly more: string;
  /** The boxes that the figure covers. */
  readonly scope?: string | undefined;
  /** A figure that is "up" looks like one without a state, so that only faults draw the eye. */
  readonly state?: "up" | "degraded" | "down";
}

export function Figure({ name, text, more, scope = "this box", state = "up" }: FigureProps): JSX.Element {
  return (
    <div class={state === "up" ? "tile" : `tile is-broken is-${state}`}>
      <dt>{name}</dt>
      <dd>
        <strong>
          {state !== "up" && <StateIcon state={state} />}
          {text}
        </strong>
        <span>{more}</span>
        {useIsCluster() && <span class="scope">{scope}</span>}
      </dd>
    </div>
  );
}
