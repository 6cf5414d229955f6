// One key figure in the row above a map, with its label and a line of detail.

import type { JSX } from "preact";

export function Figure({ name, text, more }: { name: string; text: string; more: string }): JSX.Element {
  return (
    <div>
      <dt>{name}</dt>
      <dd>
        <strong>{text}</strong>
        <span>{more}</span>
      </dd>
    </div>
  );
}
