// A form that shows who would receive a message, from /explainz.

import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { type ExplanationLine, explanationOf } from "../monitoring-api/explanation.ts";
import type { Explainz } from "../monitoring-api/shapes/explainz.ts";
import { urlOf } from "./api.ts";
import { useAsked } from "./hooks.ts";
import { Field } from "./table.tsx";

/** `children`: further fields of the form. */
export function ExplainPanel(props: { account: string; children?: ComponentChildren }): JSX.Element {
  const { account, children } = props;
  const [subject, setSubject] = useState("");
  const [asked, setAsked] = useState<string | null>(null);
  const { answer, error } = useAsked<Explainz>(asked);
  const submit = (event: Event): void => {
    event.preventDefault();
    setAsked(subject.trim() === "" ? null : urlOf("explainz", { acc: account, subject: subject.trim() }));
  };
  return (
    <section class="panel" aria-label="Explain">
      <h2>Who receives a message?</h2>
      <form class="bar" onSubmit={submit}>
        {children}
        <Field
          label={`Subject in account ${account}`}
          value={subject}
          hint="orders.eu.1"
          onValue={setSubject}
        />
        <button type="submit">Explain</button>
      </form>
      {error !== "" && <p class="trouble">{error}</p>}
      {answer !== null && <Lines lines={[explanationOf(answer)]} />}
    </section>
  );
}

function Lines({ lines }: { lines: readonly ExplanationLine[] }): JSX.Element {
  return (
    <ul class="explanation">
      {lines.map(({ text, below }, i) => (
        <li key={i}>
          <bdi>{text}</bdi>
          {below !== undefined && <Lines lines={below} />}
        </li>
      ))}
    </ul>
  );
}
