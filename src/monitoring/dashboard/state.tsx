// Icons and badges for the state of a link; each state has its own shape and text besides its colour.

import type { JSX } from "preact";
import { LINK_STATES, type LinkHealth } from "../api/links.ts";
import { hrefOf } from "./hooks.ts";

/** "degraded" is something that works but has a problem, "changed" is an event that is neither good nor bad,
 *  and "missing" is a server that does not respond. */
export type ShownState = LinkHealth | "degraded" | "changed" | "missing";

const SHAPES: Readonly<Record<ShownState, JSX.Element>> = {
  degraded: (
    <>
      <path d="M8 .5l8 14.5H0z" class="fill" />
      <path d="M8 6v3.2M8 12.4v.1" class="cut" />
    </>
  ),
  changed: <path d="M2 5.5h11M10 2.5l3 3-3 3M14 10.5H3M6 7.5l-3 3 3 3" class="line" />,
  up: (
    <>
      <circle cx="8" cy="8" r="7" class="fill" />
      <path d="M4.6 8.3l2.3 2.3 4.5-5" class="cut" />
    </>
  ),
  oneway: (
    <>
      <circle cx="8" cy="8" r="6.2" class="line" />
      <path d="M8 1.8a6.2 6.2 0 0 1 0 12.4z" class="fill" />
    </>
  ),
  connecting: <circle cx="8" cy="8" r="6.2" class="line dashed" />,
  down: (
    <>
      <rect x="1" y="1" width="14" height="14" rx="3" class="fill" />
      <path d="M5 5l6 6M11 5l-6 6" class="cut" />
    </>
  ),
  missing: (
    <>
      <circle cx="8" cy="8" r="7" class="fill" />
      <path d="M5.8 6a2.2 2.2 0 1 1 2.2 2.4M8 12v.1" class="cut" />
    </>
  ),
  standby: (
    <>
      <circle cx="8" cy="8" r="6.2" class="line" />
      <path d="M6 5v6M10 5v6" class="line" />
    </>
  ),
  off: (
    <>
      <circle cx="8" cy="8" r="6.2" class="line" />
      <path d="M4.5 8h7" class="line" />
    </>
  ),
};

export function StateIcon({ state }: { state: ShownState }): JSX.Element {
  return (
    <svg class={`state-icon is-${state}`} viewBox="0 0 16 16" aria-hidden="true">
      {SHAPES[state]}
    </svg>
  );
}

export function Badge({ icon, text }: { icon: ShownState; text: string }): JSX.Element {
  return (
    <span class={`badge is-${icon}`}>
      <StateIcon state={icon} />
      {text}
    </span>
  );
}

export function StateBadge({ state }: { state: LinkHealth | "degraded" }): JSX.Element {
  return <Badge icon={state} text={state === "degraded" ? "Degraded" : LINK_STATES[state]} />;
}

/** Shows a name that a peer has chosen. It has its own text direction, and a long name is truncated, with the
 *  full name in the tooltip. */
export function Name({ text, of }: { text: string; of?: string }): JSX.Element {
  return (
    <bdi class={`name ${of ?? ""}`} title={text}>
      {text === "" ? "(no name)" : text}
    </bdi>
  );
}

/** A name that leads to the page of the link with the key `link`. */
export function LinkName({ link, text }: { link: string; text: string }): JSX.Element {
  return (
    <a href={hrefOf("links", link)}>
      <Name text={text} />
    </a>
  );
}
