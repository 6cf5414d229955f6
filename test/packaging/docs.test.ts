// The documents agree with each other and with the program. pages.test.ts follows them. Each YAML block is a
// configuration that `isthmus check` accepts without a warning, except those marked warns=KIND, part (of a
// configuration) and alerts.

import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { encodeOperator } from "@nats-io/jwt";
import { createOperator } from "@nats-io/nkeys";
import { COMMANDS } from "../../src/cli/commands.ts";
import { usage } from "../../src/cli/usage.ts";
import { readConfiguration } from "../../src/config/read/read.ts";
import { formatDiagnostic } from "../../src/config/schema/diagnostic.ts";
import * as limits from "../../src/lib/limits.ts";
import { REQUESTS } from "../../src/monitoring/requests.ts";
import { filesOf, ROOT } from "../architecture/sources.ts";
import { blocksOf, readPage as read, sectionOf } from "../lab/page.ts";

const PAGES = ["README.md", "SECURITY.md", ...filesOf("docs").filter((path) => path.endsWith(".md"))];
const USER_PAGES = PAGES.filter((page) => /^docs\/(?:tutorials|how-to|explanation|reference)\//.test(page));
const SECRETS = {
  APP_PASSWORD: "app-for-the-test",
  GATEWAY_PASSWORD: "gateway-for-the-test",
  ROUTE_PASSWORD: "route-for-the-test",
  WEST_PASSWORD: "west-for-the-test",
  VENDOR_URL: "nats://east:east-for-the-test@gw.vendor.example.com:7222",
  VENDOR_PASSWORD: "vendor-for-the-test",
  WEST_URL: "nats://east:east-for-the-test@gw.west.example.com:7222",
};

test("every configuration on a page is valid and has no warnings", async () => {
  const operator = await encodeOperator("o", createOperator(), {
    system_account: /(A\w{55}).*# SYS$/m.exec(read("docs/how-to/boxes.md"))![1]!,
  });
  const readFile = (file: string) =>
    file === "operator.jwt" ? { text: operator } : { problem: "no such file" };
  const shown = PAGES.flatMap((page) => blocksOf(read(page)).map((block) => ({ page, ...block })));
  const whole = shown.filter(
    ({ marks }) => marks[0] === "yaml" && !marks.includes("part") && !marks.includes("alerts"),
  );
  expect(whole.length).toBeGreaterThan(6);
  for (const { page, marks, text } of whole) {
    const { warnings } = readConfiguration(text, { file: page, environment: SECRETS, readFile });
    const unexpected = warnings.filter(({ danger }) => !marks.includes(`warns=${danger}`));
    expect(unexpected.map(formatDiagnostic)).toEqual([]);
  }
});

test("every part of a configuration on a page is valid, if the test of the pages doesn't use it", () => {
  const parts = PAGES.flatMap((page) => blocksOf(read(page)).map((block) => ({ page, ...block }))).filter(
    ({ marks: [language, mark, more] }) => language === "yaml" && mark === "part" && more === undefined,
  );
  expect(parts.length).toBeGreaterThan(0);
  for (const { page, text } of parts) {
    const whole = text.replace(/^gateway:$/m, "$&\n  name: east");
    readConfiguration(whole, { file: page, environment: SECRETS, readFile: () => ({ text: "in-a-file" }) });
  }
});

/** What a command needs that tests don't have. */
const NEEDS = ["docker", "kubernetes", "network", "systemd"];

test("every command of a page is run by a test, or the page marks what it needs", () => {
  const shown = USER_PAGES.flatMap((page) => blocksOf(read(page)).map(({ marks }) => ({ page, marks })));
  const left = shown.filter(({ marks: [language, ...marks] }) => {
    const isCovered = (mark: string) =>
      mark === "run" || mark === "start" || NEEDS.some((need) => mark === `needs=${need}`);
    return language === "sh" && !marks.some(isCovered);
  });
  expect(left).toEqual([]);
});

test("a loop on a page fails if one of its rounds does, and leaves the reader's shell open", () => {
  const blocks = USER_PAGES.flatMap((page) => blocksOf(read(page)));
  const loops = blocks.flatMap(({ text }) => text.match(/^\(?for .*; do\n[\s\S]*?^done\)?$/gm) ?? []);
  expect(loops.length).toBeGreaterThan(4);
  for (const loop of loops) expect(loop).toMatch(/^\(for .* \|\| exit\ndone\)$/s);
});

test("every command and flag of Isthmus on a page exists", () => {
  for (const page of PAGES) {
    for (const [, command] of read(page).matchAll(/(?:`|^(?:\$ )?)isthmus ([a-z][^`\n#]*)/gm)) {
      const name = /^(?:tunnel [a-z]+|\S+)/.exec(command!)![0];
      const words = [name, ...(command!.match(/--[a-z-]+/g) ?? [])];
      const help = usage(words[0]! in COMMANDS ? words[0]! : "");
      for (const word of words)
        expect([page, command, word, help.includes(word)]).toEqual([page, command, word, true]);
    }
  }
});

test("troubleshooting.md has only existing fields and metrics", () => {
  const page = read("docs/how-to/troubleshooting.md");
  const source = filesOf("src").map(read).join("\n");
  const metrics = [...page.matchAll(/\bisthmus_\w+/g)].map(([name]) => name);
  expect(metrics.length).toBeGreaterThan(0);
  for (const name of metrics) expect(read("docs/reference/metrics.md")).toContain(`\`${name}\``);
  const fields = [...page.matchAll(/`([a-z]+(?:_[a-z]+)+)`/g)].map(([, field]) => field!);
  expect(fields.length).toBeGreaterThan(10);
  for (const field of fields) expect([field, source.includes(field)]).toEqual([field, true]);
});

test("endpoints.md has every endpoint", () => {
  const page = sectionOf(read("docs/reference/endpoints.md"), "Monitoring endpoints");
  for (const path of ["/subscriptionsz", ...REQUESTS.flatMap(({ path }) => path ?? [])])
    expect([path, page.includes(`\`${path}\``)]).toEqual([path, true]);
});

test("limits.md has the values of src/lib/limits.ts", () => {
  const rows = [
    ...read("docs/reference/limits.md").matchAll(/^\| .* \| ([\d,]+)( [KM]iB| ms)? \| `(\w+)` \|$/gm),
  ];
  expect(rows.length).toBeGreaterThan(15);
  const units: Record<string, number> = { " KiB": 1024, " MiB": 1024 * 1024, " ms": 1 };
  const known = limits as unknown as Record<string, number>;
  for (const [, figure, unit = " ms", name] of rows) {
    const value = Number(figure!.replaceAll(",", "")) * units[unit]!;
    expect([name, value]).toEqual([name, known[name!]!]);
  }
});

test("every script that is named with `bun run` exists", () => {
  const { scripts } = JSON.parse(read("package.json")) as { scripts: object };
  const folders = ["bench", "docs", "examples", "packaging", "scripts", "src", "test"];
  const texts = folders.flatMap(filesOf).filter((path) => /\.(md|ts|as|yaml|service)$/.test(path));
  expect(texts.length).toBeGreaterThan(500);
  for (const path of ["README.md", "CHANGELOG.md", ...texts]) {
    for (const [, name] of read(path).matchAll(/\b(?:bun|npm) run ([a-z][a-z:]*)/g))
      expect([path, name, name! in scripts]).toEqual([path, name, true]);
  }
});

test("every document that the program names exists", () => {
  const texts = ["bench", "examples", "packaging", "scripts", "src", "test"].flatMap(filesOf);
  const named = [...texts, "appliance.yaml"].flatMap((path) =>
    [...read(path).matchAll(/\bdocs\/[\w/-]+\.(?:md|json)(?:#[\w-]+)?/g)].map(([name]) => ({ path, name })),
  );
  expect(named.length).toBeGreaterThan(20);
  const missing = named.filter(({ name }) => {
    const [document, anchor] = name.split("#") as [string, string?];
    return !existsSync(join(ROOT, document)) || (anchor !== undefined && !anchorsOf(document).has(anchor));
  });
  expect(missing).toEqual([]);
});

test("every test that features.md links to exists under the title that is given", () => {
  const page = read("docs/reference/features.md");
  const links = [...page.matchAll(/\]\(\.\.\/\.\.\/(test\/[^ )]+)(?: "([^"]+)")?\)/g)];
  expect(links.length).toBeGreaterThan(40);
  const missing = links.filter(([, file, title]) => !title || !read(file!).includes(`"${title}"`));
  expect(missing.map(([, file, title]) => `${file}: ${title}`)).toEqual([]);
});

test("all links between the pages are valid", () => {
  const link = /\]\((?!https?:)([^)#]*?)(?:#([^)]*?))?(?: "[^"]*")?\)/g;
  for (const page of PAGES) {
    for (const [, target, anchor] of read(page).matchAll(link)) {
      const path = target === "" ? page : join(dirname(page), target!);
      expect([page, target, existsSync(join(ROOT, path))]).toEqual([page, target, true]);
      if (anchor === undefined || !path.endsWith(".md")) continue;
      expect([page, path, anchor, anchorsOf(path).has(anchor)]).toEqual([page, path, anchor, true]);
    }
  }
});

/** The anchors of the headings, as Markdown renderers create them. */
function anchorsOf(page: string): Set<string> {
  const titles = [...read(page).matchAll(/^#+ (.*)$/gm)].map(([, title]) => title!.toLowerCase());
  return new Set(titles.map((title) => title.replaceAll(/[^\w\s-]/g, "").replaceAll(" ", "-")));
}

test("an index lists every page", () => {
  const pages = PAGES.filter(
    (page) => /^docs\/[\w-]+\/[\w-]+\.md$/.test(page) && !page.endsWith("README.md"),
  );
  expect(pages.length).toBeGreaterThan(12);
  for (const page of pages) {
    const index = page.startsWith("docs/develop/") ? "docs/develop/README.md" : "docs/README.md";
    expect([page, read(index).includes(`](${relative(dirname(index), page)})`)]).toEqual([page, true]);
  }
});
