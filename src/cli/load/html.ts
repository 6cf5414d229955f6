// The parts of a report in HTML. A page has no scripts and loads nothing, so it can be mailed or archived.

const STYLE = `
:root { color-scheme: light dark; }
body { font: 15px/1.5 system-ui, sans-serif; max-width: 60rem; margin: 2rem auto; padding: 0 1rem; }
table { border-collapse: collapse; margin: 0 0 1.5rem; font-variant-numeric: tabular-nums; }
th, td { padding: 0.2rem 0.8rem; border-bottom: 1px solid #8884; text-align: right; white-space: nowrap; }
th:first-child, td:first-child { padding-left: 0; text-align: left; white-space: normal; }
svg { display: block; max-width: 100%; height: auto; margin: 0 0 1.5rem; }
`;

/** Returns a whole page under the heading `title`. `parts` are markup, whose text is already escaped. */
export function htmlPage(title: string, parts: readonly string[], moreStyle = ""): string {
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
${element("title", title)}
<style>${STYLE}${moreStyle}</style>
</head>
<body>
${[element("h1", title), ...parts].join("\n")}
</body>
</html>
`;
}

/** Returns a table whose first row is its head. All columns but the first are aligned right. */
export function htmlTable(rows: readonly (readonly string[])[]): string {
  const lines = rows.map((cells, at) => cells.map((cell) => element(at === 0 ? "th" : "td", cell)).join(""));
  return `<table>\n${lines.map((line) => `<tr>${line}</tr>`).join("\n")}\n</table>`;
}

export function element(tag: string, text: string): string {
  return `<${tag}>${Bun.escapeHTML(text)}</${tag}>`;
}
