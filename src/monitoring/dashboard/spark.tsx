// A small line chart without axes that shows the recent history of a value.

import type { JSX } from "preact";
import type { Line } from "./chart.tsx";

const WIDTH = 120;
const HEIGHT = 26;
/** Maximum number of samples shown. */
const SPARK_SAMPLES = 60;
const STEP = WIDTH / (SPARK_SAMPLES - 1);

export function Spark({ lines }: { lines: readonly Omit<Line, "title">[] }): JSX.Element {
  const shown = lines.map(({ values, of }) => ({ values: values.slice(-SPARK_SAMPLES), of }));
  const top = Math.max(1e-9, ...shown.flatMap(({ values }) => values.map((value) => value ?? 0)));
  return (
    <svg class="spark" viewBox={`0 0 ${WIDTH} ${HEIGHT}`} preserveAspectRatio="none" aria-hidden="true">
      {shown.map(
        ({ values, of }) => of === "in" && <path key="area" class="spark-area" d={areaOf(values, top)} />,
      )}
      {shown.map(({ values, of }) => (
        <path key={of} class={`spark-${of}`} d={pathOf(values, top)} />
      ))}
    </svg>
  );
}

function areaOf(values: Line["values"], top: number): string {
  const line = pathOf(
    values.map((value) => value ?? 0),
    top,
  );
  return line && `${line}V${HEIGHT}H${WIDTH - (values.length - 1) * STEP}Z`;
}

function pathOf(values: readonly (number | null)[], top: number): string {
  let path = "";
  let isPenDown = false;
  values.forEach((value, i) => {
    if (value !== null) {
      const x = WIDTH - (values.length - 1 - i) * STEP;
      const y = HEIGHT - 2 - (value / top) * (HEIGHT - 4);
      path += `${isPenDown ? "L" : "M"}${x.toFixed(1)} ${y.toFixed(1)}`;
    }
    isPenDown = value !== null;
  });
  return path;
}
