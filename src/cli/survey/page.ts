// Renders a survey as one HTML file, with a map and charts in SVG. The page has no scripts and loads nothing.

import { printable } from "../../lib/printable.ts";
import { bytes, bytesPerSecond, duration, many } from "../../monitoring/api/format.ts";
import { PAGE_STYLE } from "./page-style.ts";
import type { Survey, SurveyLink, SurveyRegion, SurveyTraffic } from "./shape.ts";
import {
  CAUSE_HEADS,
  causeCells,
  headline,
  LINK_HEADS,
  legend,
  linkCells,
  linkName,
  ownText,
  signsOf,
  totalCells,
} from "./tables.ts";

/** The number of links that get a chart and a label on the map, and the number of table rows shown
 *  unfolded. */
const CHARTS_MAX = 4;
const ROWS_MAX = 8;

/** These sizes are in the units of each picture's viewBox. */
const MAP = { width: 640, height: 420, regionRadius: 40 };
const CHART = { width: 300, height: 64 };

/** Text that is safe to insert into the page without escaping. */
class Markup {
  constructor(readonly text: string) {}
}

type Content = string | number | Markup | readonly Content[];

export function pageOf(survey: Survey): string {
  const { verdict, links, causes } = survey;
  const linkRows = links.map((link): Row => [linkCells(link), link]);
  const causeRows = causes.map((cause): Row => [causeCells(cause), cause]);
  const time = survey.now.slice(0, 16).replace("T", " ");
  const charts = links.slice(0, CHARTS_MAX).map((link) => chartOf(link, survey.seconds));
  return html`<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>Survey: ${verdict.title}</title><style>${new Markup(PAGE_STYLE)}</style>
<main>
<p class="quiet">isthmus ${survey.version} survey, ${time} UTC: ${headline(survey)}</p>
<section id="verdict" data-kind="${verdict.kind}">
<h1>${verdict.title}</h1><p>${verdict.reasons.join(" ")}</p></section>
<div class="pictures">${mapOf(survey)}<div>${charts}</div></div>
${tableOf("Links", LINK_HEADS, linkRows, [totalCells(survey)])}
${tableOf("Causes", CAUSE_HEADS, causeRows)}
${links.length === 0 ? "" : html`<p class="quiet">${legend(survey)} ${ownText(survey)}</p>`}
${listOf("Signs of trouble", signsOf(survey))}
${listOf("Not seen", survey.unseen)}
${listOf("Servers", survey.regions.map(serversText))}
</main></html>
`.text;
}

/** Escapes each value that is not Markup already. */
function html(literals: TemplateStringsArray, ...values: readonly Content[]): Markup {
  const textOf = (value: Content): string => {
    if (value instanceof Markup) return value.text;
    if (typeof value === "object") return value.map(textOf).join("");
    return typeof value === "number" ? `${Number(value.toFixed(1))}` : Bun.escapeHTML(printable(value));
  };
  return new Markup(String.raw({ raw: literals }, ...values.map(textOf)));
}

function listOf(title: string, items: readonly string[]): Content {
  if (items.length === 0) return "";
  return html`<section><h2>${title}</h2><ul>${items.map((item) => html`<li>${item}</li>`)}</ul></section>`;
}

function serversText({ name, servers, silent_servers: silent }: SurveyRegion): string {
  const byVersion = [...Map.groupBy(servers, ({ version }) => version)];
  const lists = byVersion.map(
    ([version, some]) => `${some.map((each) => each.name).join(", ")} (${version})`,
  );
  return `${name}: ${[...lists, ...(silent === 0 ? [] : [`${silent} without a response`])].join("; ")}`;
}

type Row = readonly [cells: readonly string[], traffic: SurveyTraffic];

/** Each row ends with a bar of its bytes, in which the part that tunnels would save is lighter. */
function tableOf(title: string, heads: string[], rows: readonly Row[], totals: string[][] = []): Content {
  if (rows.length === 0) return "";
  const top = Math.max(1, ...rows.map(([, traffic]) => traffic.bytes_per_second));
  const cellsOf = (cells: readonly string[]): Content => cells.map((cell) => html`<td>${cell}</td>`);
  const rowOf = ([cells, { bytes_per_second: all, saved_bytes_per_second: saved = 0 }]: Row): Markup =>
    html`<tr>${cellsOf(cells)}<td class="bar"
    ><b style="width:${(100 * (all - saved)) / top}%"></b
    ><i style="width:${(100 * saved) / top}%"></i></td></tr>`;
  const table = (body: Content): Markup =>
    html`<table><thead><tr>${heads.map((head) => html`<th>${head}</th>`)}
      <th class="bar"><i></i> saved by tunnels</th></tr></thead><tbody>${body}</tbody></table>`;
  const [shown, rest] = [rows.slice(0, ROWS_MAX), rows.slice(ROWS_MAX)];
  const more =
    rest.length === 0
      ? ""
      : html`<details><summary>${rest.length} more</summary>${table(rest.map(rowOf))}</details>`;
  const sums = totals.map((cells) => html`<tr class="total">${cellsOf(cells)}<td></td></tr>`);
  return html`<section id="${title.toLowerCase()}"><h2>${title}</h2>
    ${table([shown.map(rowOf), sums])}${more}</section>`;
}

/** Draws the regions on an ellipse, and each link as an arrow whose width shows its rate. */
function mapOf({ regions, links }: Survey): Markup {
  const { width, height, regionRadius } = MAP;
  const places = new Map(
    regions.map(({ name }, at) => {
      const angle = 2 * Math.PI * (at / regions.length) + (regions.length === 3 ? 5 / 6 : 1) * Math.PI;
      const [x, y] = [(width / 2 - 75) * Math.cos(angle), (height / 2 - 50) * Math.sin(angle)];
      return [name, { x: width / 2 + x, y: height / 2 + y + (regions.length === 3 ? 35 : 0) }];
    }),
  );
  const top = Math.max(1, ...links.map((link) => link.bytes_per_second));
  const arrows = links.map((link, at) => {
    const [from, to] = [places.get(link.from)!, places.get(link.to)!];
    const length = Math.hypot(to.x - from.x, to.y - from.y);
    const degrees = (180 / Math.PI) * Math.atan2(to.y - from.y, to.x - from.x);
    const half = 0.4 + 6 * Math.sqrt(link.bytes_per_second / top);
    const [y, tail, tip] = [half + 3, regionRadius + 4, length - regionRadius - 4];
    const neck = tip - 5 - 2 * half;
    const rate = bytesPerSecond(Math.round(link.bytes_per_second));
    const side = (y + half + 30) / length;
    const [labelX, labelY] = [
      (from.x + to.x) / 2 - side * (to.y - from.y),
      (from.y + to.y) / 2 + side * 0.6 * (to.x - from.x),
    ];
    return {
      arrow: html`<path class="link ${link.state}"
        transform="translate(${from.x} ${from.y}) rotate(${degrees})"
        d="M${tail} ${y - half}H${tip}
        L${neck} ${y + 2 * half + 2}V${y + half}H${tail}z">
        <title>${linkName(link)}: ${rate}</title></path>`,
      label: at < CHARTS_MAX ? html`<text class="rate" x="${labelX}" y="${labelY + 4}">${rate}</text>` : "",
    };
  });
  const circles = regions.map(({ name, servers, silent_servers: silent }) => {
    const { x, y } = places.get(name)!;
    const shown = name.length > 12 ? `${name.slice(0, 11)}…` : name;
    return html`<g class="region ${servers.length === 0 ? "silent" : ""}"><title>${name}</title>
      <circle cx="${x}" cy="${y}" r="${regionRadius}"/><text x="${x}" y="${y}">${shown}</text>
      <text class="count" x="${x}" y="${y + 15}">${many(servers.length + silent, "server")}</text></g>`;
  });
  return html`<svg id="map" role="img" aria-label="Regions and links" viewBox="0 0 ${width} ${height}">
    ${arrows.toReversed().map(({ arrow }) => arrow)}${circles}${arrows.map(({ label }) => label)}</svg>`;
}

/** Draws a link's rate over time, and its backlog if it is congested. Each line has its own scale from 0. */
function chartOf(link: SurveyLink, seconds: number): Markup {
  const { width, height } = CHART;
  const topOf = (values: readonly (number | null)[]): number => Math.max(1, ...values.map(Number));
  const steps = (values: readonly (number | null)[], kind: string): Markup => {
    const [step, top] = [width / values.length, topOf(values)];
    const lines = values.map((value, at) => {
      if (value === null) return "";
      const move = at === 0 || values[at - 1] === null ? "M" : "L";
      return html`${move}${at * step} ${height - 1 - ((height - 6) * value) / top}H${(at + 1) * step}`;
    });
    return html`<path class="${kind}" d="${lines}"/>`;
  };
  const { bytes_per_second: rates, pending_bytes: pending } = link.history;
  const hasBacklog = link.state === "congested" && topOf(pending) > 1;
  const backlog = hasBacklog
    ? html` <span class="pending">pending up to ${bytes(topOf(pending))}</span>`
    : "";
  return html`<figure class="chart"><figcaption><b>${linkName(link)}</b>
    <span class="rates">up to ${bytesPerSecond(topOf(rates))}</span>${backlog}</figcaption>
    <svg role="img" aria-label="Rate over ${duration(1_000 * seconds)}" viewBox="0 0 ${width} ${height}"
    preserveAspectRatio="none">${steps(rates, "rates")}
    ${hasBacklog ? steps(pending, "pending") : ""}</svg></figure>`;
}
