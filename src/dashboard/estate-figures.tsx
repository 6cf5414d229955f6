// The row of figures above the estate, a region or a server.

import type { JSX } from "preact";
import { bytes, count, IN_CURRENCY, many, savedText } from "../monitoring-api/format.ts";
import type { EstateTotals } from "../monitoring-api/shapes/estatez.ts";
import { moneyText, rateText, shown } from "./estate-texts.ts";
import { Figure } from "./figure.tsx";

/** `uncounted`: the number of servers whose traffic `totals` does not include, wholly or lately. */
export function TotalFigures(props: { totals: EstateTotals; uncounted: number }): JSX.Element {
  const { totals, uncounted } = props;
  const { wire_bytes, saved_bytes, cost, saved_cost, lost_messages } = totals;
  const share = savedText({ wire_bytes: wire_bytes ?? 0, saved_bytes: saved_bytes ?? 0 }) || "0 %";
  const ifCounted = (text: string): string => (wire_bytes === undefined ? "not counted" : text);
  return (
    <>
      <Figure
        name="On the wire"
        text={rateText(totals, uncounted > 0)}
        more={uncounted > 0 ? `${many(uncounted, "server")} not counted` : ifCounted("after compression")}
      />
      <Figure
        name="Saved this month"
        text={shown(saved_bytes, bytes)}
        more={ifCounted(`${share}; ${shown(wire_bytes, bytes)} sent`)}
      />
      <Figure
        name="Money saved"
        text={shown(saved_cost, moneyText)}
        more={ifCounted(
          cost === undefined ? "needs a price per GB" : `${moneyText(cost)} spent this month, ${IN_CURRENCY}`,
        )}
      />
      <Figure
        name="Messages lost, all time"
        text={shown(lost_messages, (lost) => (lost < 1e9 ? lost.toLocaleString("en-US") : count(lost)))}
        more={lost_messages === undefined ? "not counted" : otherLossesText(totals)}
      />
    </>
  );
}

/** Such as "46 unconfirmed; unknown losses in 2 incidents". */
function otherLossesText({ unconfirmed_messages = 0, unknown_loss_incidents = 0 }: EstateTotals): string {
  const unconfirmed = `${count(unconfirmed_messages)} unconfirmed`;
  if (unknown_loss_incidents === 0) return unconfirmed;
  return `${unconfirmed}; unknown losses in ${many(unknown_loss_incidents, "incident")}`;
}
