// The style sheet of the survey's HTML page. It uses the dashboard's colors.

export const PAGE_STYLE = `
:root { color-scheme: light dark; --page: light-dark(#f4f6f9, #0d131c); --panel: light-dark(#fff, #151e2b);
  --text: light-dark(#14202e, #e6edf6); --quiet: light-dark(#55657a, #9aabbf);
  --line: light-dark(#dce3ec, #263445); --ok: light-dark(#0a5cc2, #6db3ff);
  --soft: light-dark(#b5d2f5, #27507f); --warn: light-dark(#8a5a00, #ffc857);
  --congested: light-dark(#b3261e, #ff8a80) }
body { margin: 0; background: var(--page); color: var(--text); font: 14px / 1.45 system-ui, sans-serif }
main { max-width: 1100px; margin: auto; padding: 4px 16px 16px; overflow-wrap: anywhere }
section, .pictures { margin: 10px 0; padding: 12px 16px; background: var(--panel); border-radius: 8px;
  border: 1px solid var(--line); overflow-x: auto }
h1 { margin: 0; font-size: 22px } h2 { margin: 0 0 4px; font-size: 15px } ul, section p { margin: 4px 0 0 }
.quiet, th, summary { color: var(--quiet) }
#verdict { border-left: 6px solid var(--ok) }
#verdict[data-kind=congested] { border-left-color: var(--congested) }
#verdict[data-kind="too busy"],
#verdict[data-kind=unclear], #verdict[data-kind=unstable] { border-left-color: var(--warn) }
.pictures { display: flex; flex-wrap: wrap; gap: 16px; align-items: center }
#map { flex: 3 1 420px; min-width: 0; max-height: 420px } .pictures div { flex: 2 1 280px }
text { fill: var(--text); text-anchor: middle; font-size: 12px; font-weight: 600 }
.count { fill: var(--quiet); font-size: 11px; font-weight: 400 }
.rate { stroke: var(--panel); stroke-width: 4px; paint-order: stroke }
circle { fill: var(--page); stroke: var(--quiet) } .silent circle { stroke-dasharray: 4 }
.link { fill: var(--ok); opacity: .6 } .link.congested { fill: var(--congested); opacity: 1 }
.link.unstable { fill: var(--warn); opacity: 1 }
.chart { margin: 8px 0 } .chart svg { display: block; width: 100%; height: 64px; background: var(--page) }
.chart path { fill: none; stroke: currentColor; stroke-width: 2px; vector-effect: non-scaling-stroke }
.rates { color: var(--ok) } .pending { color: var(--congested) }
table { width: 100%; min-width: 640px; border-collapse: collapse; font-variant-numeric: tabular-nums }
th { font-size: 11px } th, td { padding: 3px 8px; text-align: right } td { border-top: 1px solid var(--line) }
th, td:nth-child(n + 3) { white-space: nowrap } tr > :nth-child(-n + 2), tr > .bar { text-align: left }
.total { font-weight: 600 } .bar { width: 20% }
.bar b, .bar i { display: inline-block; width: 9px; height: 9px; background: var(--ok) }
.bar i { background: var(--soft) }
`;
