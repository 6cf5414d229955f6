// Dates in monitoring after the wall clock was set: they follow it, and durations do not.

import { expect, test } from "bun:test";
import { inUrl } from "../../src/monitoring/query/options.ts";
import { runAtOnce } from "../../src/monitoring/query/slices.ts";
import { HttpResponse, JSON_TYPE, requestAt } from "../../src/monitoring/requests.ts";
import { dialing, MonitoredInstance } from "./support.ts";

const DAY = 86_400_000;
/** A day in the unit of the metrics, seconds. */
const AHEAD = DAY / 1_000;
const LISTENER = { host: "127.0.0.1", port: 8_222, basePath: "", requests: new Map() };

const ASKED = [
  "/varz",
  "/connz?state=any&subs=1",
  "/gatewayz?accs=1&history=1",
  "/leafz?history=1",
  "/healthz?details=true",
  "/routez",
  "/subsz",
  "/accountz",
  "/metrics",
];

/** The lines of all responses and metrics. */
function shown(instance: MonitoredInstance): string[] {
  return ASKED.flatMap((asked) => {
    const [path, query = ""] = asked.split("?");
    const endpoint = requestAt(path!)!;
    const answer = runAtOnce(
      endpoint.answer(instance.source, inUrl(query), { listener: LISTENER, account: "" }),
    );
    const isText = answer instanceof HttpResponse;
    const text = isText ? Buffer.from(answer.body).toString() : JSON.stringify(answer);
    // Incidents outlast the process, so they keep their dates, and age when the clock is set ahead.
    if (isText && answer.type !== JSON_TYPE)
      return text.split("\n").filter((line) => !line.startsWith("isthmus_unknown_loss_incidents"));
    return JSON.stringify(JSON.parse(text), null, 1)
      .split("\n")
      .map((line) => `${path}${line}`);
  });
}

/** With connections of each kind that are open, closed and being dialled. */
function busy(): MonitoredInstance {
  const instance = new MonitoredInstance(dialing({}, { account: "SHOP" }));
  instance.core.start(instance.now);
  instance.client();
  instance.client("sam").lost("Read Error", instance.now + 1_000);
  instance.now += 5_000;
  instance.accepted("EAST");
  const east = instance.dialed("EAST");
  instance.command(east, 2, "SHOP");
  instance.command(east, 3, "SHOP");
  instance.dialed("WEST").lost("Read Error", instance.now);
  instance.spoke("edge");
  instance.hub("hub").lost("Read Error", instance.now);
  instance.now += 100;
  return instance;
}

test("dates follow changes of the wall clock, and durations do not", () => {
  const instance = busy();
  const before = shown(instance);
  instance.dateAhead = DAY;
  const after = shown(instance);
  const still = before.filter((line, i) => line.includes('"2026-') && line === after[i]);
  expect(still.filter((line) => !line.includes("config_load_time"))).toEqual([]);
  const moved = before.flatMap((line, i) => (line === after[i] ? [] : [[line, after[i]!] as const]));
  for (const [line, now] of moved) {
    if (line.startsWith("/")) expect(now).toBe(line.replace("2026-01-02", "2026-01-03"));
    else expect([line, numberOf(now) - numberOf(line)]).toEqual([line, AHEAD]);
  }
  const names = moved.map(([line]) => /^\/\w+|^[a-z]+/.exec(line)![0]);
  const responses = ASKED.filter((path) => !path.startsWith("/metrics")).map((path) => path.split("?")[0]!);
  expect(new Set(names)).toEqual(new Set([...responses, "isthmus"]));
});

function numberOf(metric: string): number {
  return Number(metric.split(" ").at(-1));
}
