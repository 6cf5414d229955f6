// Chromium for the dashboard tests: finds the browser, and opens pages that record their errors.

import { join } from "node:path";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";
import { describeUnless, whyNo } from "../skip.ts";

/** Debian's package `chromium-headless-shell` is the smallest, and `.ci/run` installs it. */
const NAMES = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"];

/** The first browser on the PATH, or else `$CHROMIUM`. */
export function findChromium(): string | undefined {
  return NAMES.map((name) => Bun.which(name)).find((path) => path !== null) ?? process.env["CHROMIUM"];
}

/** A describe block that needs a browser. */
export function describeInBrowser(title: string, cases: () => void): void {
  describeUnless(whyNo("Chromium", findChromium()), title, cases);
}

export function launchBrowser(): Promise<Browser> {
  return chromium.launch({
    executablePath: findChromium()!,
    chromiumSandbox: false,
    args: ["--disable-gpu", "--force-color-profile=srgb"],
    env: { ...process.env, FONTCONFIG_FILE: join(import.meta.dir, "fonts.conf") },
  });
}

/** A page and its problems: errors, refused requests and violations of the content security policy. */
export interface Watched {
  readonly page: Page;
  readonly complaints: string[];
}

export async function openPage(
  browser: Browser,
  url: string,
  options: BrowserContextOptions = {},
): Promise<Watched> {
  const context = await browser.newContext({
    viewport: { width: 1280, height: 900 },
    locale: "en-GB",
    ...options,
  });
  const page = await context.newPage();
  const complaints: string[] = [];
  page.on("console", (message) => {
    if (["error", "warning"].includes(message.type())) complaints.push(message.text());
  });
  page.on("pageerror", (error) => complaints.push(error.message));
  page.on("requestfailed", (request) => {
    const why = request.failure()?.errorText ?? "";
    if (why !== "net::ERR_ABORTED") complaints.push(`${request.url()}: ${why}`);
  });
  await page.goto(url);
  return { page, complaints };
}

export const PHONE = { viewport: { width: 360, height: 740 } };

/** The elements that are wider than the screen or cut off by its edge. */
export function tooWide(page: Page): Promise<string[]> {
  return page.evaluate(`[...document.querySelectorAll("body, #app *:not(svg *)")]
    .filter((element) => !element.closest(".skip, .visually-hidden, thead"))
    .filter((element) => element.getBoundingClientRect().right > document.documentElement.clientWidth)
    .map((element) => element.outerHTML.slice(0, 80))`);
}

/** The style of each line of a router's map, such as "solid". */
export function wireStyles(page: Page): Promise<string[]> {
  return page.evaluate(
    `[...document.querySelectorAll(".wire")].map((wire) => getComputedStyle(wire).borderTopStyle)`,
  );
}

/** The parts of a router's map that overlap each other, or that stick out of their card or the map. */
export function overlaps(page: Page): Promise<string[]> {
  return page.evaluate(`[[".centre, .card-body", ".map"], [".member, .more, .flows", ".centre, .card-body"],
      [".member .name, .member .role", ".member"]].flatMap(([selector, frame]) => {
    const all = [...document.querySelectorAll(selector)];
    const box = (element) => element.getBoundingClientRect();
    const meet = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1 &&
      Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 1;
    const leaves = (a, b) => a.left < b.left || a.right > b.right || a.top < b.top || a.bottom > b.bottom;
    const meetsOther = (a) => all.some((b) => a !== b && meet(box(a), box(b)));
    return all
      .filter((a) => leaves(box(a), box(a.closest(frame))) || meetsOther(a))
      .map((element) => element.textContent.slice(0, 80));
  })`);
}

/** Changes the answers of an endpoint on their way to the page. */
export async function changed<T>(page: Page, endpoint: string, change: (document: T) => void): Promise<void> {
  await page.route(`**/${endpoint}`, async (route) => {
    const document = (await (await route.fetch()).json()) as T;
    change(document);
    await route.fulfill({ json: document });
  });
}

/** Expects that an element of this selector shows the text now. The error has the text of the page. */
export async function expectShown(page: Page, selector: string, hasText: string | RegExp): Promise<void> {
  if (await page.locator(selector).filter({ hasText }).first().isVisible()) return;
  throw new Error(`no ${selector} has ${hasText} in: ${await page.locator("#app").textContent()}`);
}

/** The texts whose contrast is below the 4.5 that WCAG asks for. Throws if the page has hardly any text. */
export async function lowContrasts(page: Page): Promise<[text: string, contrast: number][]> {
  const contrasts = (await page.evaluate(CONTRASTS)) as [string, number][];
  if (contrasts.length <= 20) throw new Error(`the page has only ${contrasts.length} texts`);
  return contrasts.filter(([, contrast]) => contrast < 4.5);
}

const CONTRASTS = `(() => {
  const parse = (text) => (text.match(/[\\d.]+/g) ?? []).map(Number);
  const light = ([r, g, b]) => {
    const linear = (v) => (v <= 10.3 ? v / 3295 : ((v / 255 + 0.055) / 1.055) ** 2.4);
    const [x, y, z] = [r, g, b].map(linear);
    return 0.2126 * x + 0.7152 * y + 0.0722 * z;
  };
  const behind = (element) => {
    for (let at = element; at !== null; at = at.parentElement) {
      const colour = parse(getComputedStyle(at).backgroundColor);
      if (colour.length === 3 || colour[3] === 1) return colour;
    }
    return [255, 255, 255];
  };
  const texts = [...document.querySelectorAll("#app *")].filter((element) =>
    [...element.childNodes].some((node) => node.nodeType === 3 && node.textContent.trim() !== ""));
  return texts.filter((element) => !element.closest(":disabled, .visually-hidden")).map((element) => {
    const [a, b] = [light(parse(getComputedStyle(element).color)), light(behind(element))];
    return [element.textContent.slice(0, 30), (Math.max(a, b) + 0.05) / (Math.min(a, b) + 0.05)];
  });
})()`;
