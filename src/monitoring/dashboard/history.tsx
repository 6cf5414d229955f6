// The charts that show the last hour of one series.

import type { JSX } from "preact";
import { bytes, bytesPerSecond, duration, perSecond } from "../api/format.ts";
import type { Historyz, Series } from "../api/shapes/history.ts";
import { urlOf } from "./api.ts";
import { Chart, type Line } from "./chart.tsx";
import { usePolled } from "./hooks.ts";

/** `name` is a series' key in /historyz. If the series adds up many peers, `sum` is a text to append to the
 *  titles. */
export function HistoryCharts({ name, sum }: { name: string; sum?: string }): JSX.Element | null {
  const { response } = usePolled<Historyz>(urlOf("historyz", { series: name }));
  if (response === null) return null;
  const { at, series } = response;
  const line = (title: string, column: keyof Series): Line => {
    return { title, of: title === "in" ? "in" : "out", values: series[name]?.[column] ?? at.map(() => null) };
  };
  const [messages, octets] = (["msgs", "bytes"] as const).map((unit) => [
    line("out", `out_${unit}`),
    line("in", `in_${unit}`),
  ]);
  return (
    <section class="charts" aria-label="The last hour">
      <Chart title={`Messages ${sum ?? ""}`.trim()} least={10} at={at} lines={messages!} text={perSecond} />
      <Chart title={`Bytes ${sum ?? ""}`.trim()} least={1000} at={at} lines={octets!} text={bytesPerSecond} />
      {sum === undefined && (
        <>
          <Chart
            title="Round trip"
            least={1}
            at={at}
            lines={[line("round trip", "rtt_ms")]}
            text={duration}
          />
          <Chart title="Send buffer" least={1000} at={at} lines={[line("pending", "pending")]} text={bytes} />
        </>
      )}
    </section>
  );
}
