// The losses of the last hour, above each page. They remain visible after their cause has ended.

import type { JSX } from "preact";
import { lossLine } from "../monitoring-api/losses.ts";
import { useLive } from "./hooks.ts";
import { StateIcon } from "./state.tsx";

/** Maximum number of losses shown here. */
const SHOWN_MAX = 3;

export function Losses(): JSX.Element | null {
  const { findings, isTunnel } = useLive();
  const { losses = [], now = "" } = findings ?? {};
  if (losses.length === 0) return null;
  const more = losses.length - SHOWN_MAX;
  return (
    <ul class="problems is-degraded" aria-label="Losses">
      {losses.slice(0, SHOWN_MAX).map((loss, i) => (
        <li key={i}>
          <StateIcon state="degraded" />
          <p>
            <bdi>{lossLine(loss, now)}</bdi>
            {i === SHOWN_MAX - 1 && more > 0 && (
              <span class="quiet">
                {" "}
                · {more} more in {isTunnel ? "/estatez" : "the timeline"}
              </span>
            )}
          </p>
        </li>
      ))}
    </ul>
  );
}
