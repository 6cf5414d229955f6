// A link that is down has the same reason in the log, the endpoints, the metrics and the dashboard, and
// docs/how-to/troubleshooting.md has its log line. All the links of one server fail at once.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { readFileSync } from "node:fs";
import type { Browser, Page } from "playwright-core";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { stall } from "../../lab/faults/faults.ts";
import { type JsonObject, whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { metricsAt, monitor, problemsAt } from "../../lab/monitoring/endpoints.ts";
import { loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless, whyNo } from "../../lab/skip.ts";
import { findChromium, launchBrowser, openPage } from "../../lab/tools/browser.ts";
import type { Description } from "../../lab/topology/description.ts";
import { World } from "../../lab/topology/world.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(120_000);
guardProcesses();

const PAGE = readFileSync(`${import.meta.dir}/../../../docs/how-to/troubleshooting.md`, "utf8");

const FAILURES = [
  ["gateway", "stopped", "Dial Failed"],
  ["gateway", "blocked", "Stale Connection"],
  ["gateway", "locked", "Authentication Failure"],
  ["gateway", "expired", "TLS Handshake Failure"],
  ["gateway", "twin", "Duplicate Server Name"],
  ["leaf", "locked-hub", "Authentication Failure"],
  ["leaf", "expired-hub", "TLS Handshake Failure"],
] as const;

function descriptionOf(dir: string): Description {
  const authority = new Authority(dir, "reasons");
  const valid = { authorization: { user: "link", password: "secret" }, tls: authority.tls("valid") };
  const locked = { ...valid, authorization: { user: "link", password: "another" } };
  const expired = { ...valid, tls: authority.tls("expired", { days: -1 }) };
  const region = (name: string, gateway: JsonObject) =>
    ({ name, kind: "2.15", gateways: [], leafnodes: null, gateway }) as const;
  const gateways = FAILURES.flatMap(([kind, name]) => (kind === "gateway" ? name : []));
  const remote = { tls: { ca_file: authority.certificate } };
  const top = { log_format: "json", ping_interval: "1s", ping_max: 5 };
  return {
    clusters: [
      { name: "east", kind: "isthmus", gateways, gateway: valid, top },
      { ...region("stopped", valid), stopped: true },
      { ...region("blocked", valid), gateways: ["east"], tapped: true },
      region("locked", locked),
      region("expired", expired),
      { ...region("twin", valid), top: { server_name: "east" } },
      { name: "locked-hub", kind: "2.15", leafnodes: locked },
      { name: "expired-hub", kind: "2.15", leafnodes: expired },
    ],
    links: ["locked-hub", "expired-hub"].map((to) => ({ from: "east", to, login: "link:secret", remote })),
  };
}

/** Without addresses, ids and names, which differ from run to run. */
function plain(text: string): string {
  return text
    .replace(/[\d.]+:\d+/g, "ADDRESS")
    .replace(/\b([gcl]id):\d+/g, "$1")
    .replace(/"[^"\n]*"/g, "NAME")
    .replace(/attempt \d+/g, "attempt");
}

const why = whyNoCertificates() ?? whyAbsent("2.15") ?? whyNoIsthmus() ?? whyNo("Chromium", findChromium());

describeUnless(why, "the reason why a link is down", () => {
  let world: World;
  let browser: Browser;
  let page: Page;
  beforeAll(async () => {
    world = await World.start(descriptionOf);
    await world.gatewayLinked("east", "blocked");
    stall([world.tap("blocked")], "forth", "back");
    browser = await launchBrowser();
    ({ page } = await openPage(browser, `${world.member("east").monitorUrl}/ui/`));
  });
  afterAll(async () => {
    await browser?.close();
    await world?.close();
  });

  test.each(FAILURES)("%s %s: every place says %s", async (kind, peer, reason) => {
    const east = world.member("east");
    const name = kind === "gateway" ? peer : loopback(world.member(peer).ports.leaf);
    const section = plain(PAGE.split(/^### /m).find((part) => part.startsWith(`${reason}\n`))!);
    await eventually(() => {
      const documented = east.log
        .split("\n")
        .flatMap((line) => (/^\{.*\}$/.test(line) ? JSON.parse(line) : []))
        .filter((entry) => entry.kind === kind && entry.reason === reason)
        .filter(({ message }) => section.includes(plain(message)));
      expect(documented, east.log).not.toBeEmpty();
    });
    await eventually(async () => {
      const shown = await monitor(east, `${kind}z`);
      if (kind === "gateway") expect(shown).toMatchObject({ outbound_gateways: { [name]: { reason } } });
      else
        expect(shown).toMatchObject({
          remotes: expect.arrayContaining([expect.objectContaining({ name, reason })]),
        });
    });
    const series = new RegExp(`^isthmus_${kind}\\w*_down_info\\{.*"${name}".*reason="${reason}".* 1$`, "m");
    await eventually(async () => expect(await metricsAt(east)).toMatch(series));
    const problem = expect.objectContaining({ about: name, code: reason });
    await eventually(async () => expect(await problemsAt(east)).toContainEqual(problem));
    const card = page.locator(".card").filter({ hasText: name }).locator(".why");
    await eventually(async () => expect((await card.allInnerTexts()).join()).toContain(reason));
  });
});
