// Declares the `link` block of gateways and leaf nodes. It controls queueing on a congested link, and
// compression and resumption between two Isthmus servers.

import type { LinkCompression, ResumableOptions } from "../../wan/options.ts";
import {
  DEFAULT_TRAFFIC_CLASS,
  type LinkOptions,
  type TrafficClassOptions,
} from "../../wan/queueing/options.ts";
import type { Parsed } from "../schema/address.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import { count, duration, flag, HOUR_MILLIS, name, size, subjects } from "../schema/kinds.ts";
import { block, choice, key, list, scalar, table, type ValueOf } from "../schema/schema.ts";
import type { OtherBlocks } from "./other-blocks.ts";
import { listOf } from "./permissions.ts";

const AGE = { min: 0, max: 24 * HOUR_MILLIS };
const WEIGHT = { min: 1, max: 1_000 };
const PRIORITY = { min: -1_000, max: 1_000 };
/** The range of a traffic class's `max_pending`, in bytes. */
const PENDING = { min: 64 * 1024, max: 16 * 1024 ** 3 };
/** The number of traffic classes is limited because each message may be matched against all of them. */
const TRAFFIC_CLASSES_MAX = 32;

const DROPS = ["oldest", "newest"] as const;

function drops() {
  const note = { wants: "oldest or newest", example: "oldest", values: DROPS };
  return scalar(["string"], note, (value): Parsed<TrafficClassOptions["drops"]> => {
    const found = DROPS.find((one) => one === value);
    return found === undefined ? { problem: "write oldest or newest" } : { value: found };
  });
}

function trafficClass<const K extends object>(more: K) {
  return block({
    name: key(name("a name", "alarms"), "Name of the traffic class in monitoring.", {
      required: "a traffic class needs a name; write name: alarms",
    }),
    subjects: key(subjects(), "Subjects of the messages in this traffic class (default: all)."),
    ...more,
    priority: key(
      count("steps", PRIORITY),
      "Traffic classes with a higher priority are sent first. Messages in no class have priority 0.",
    ),
    max_age: key(
      duration(AGE),
      "Time after which a queued message or request is dropped, even while the link is down (default: never).",
    ),
    max_pending: key(
      size(PENDING),
      "Backlog of this traffic class above which its messages are dropped (default: no additional limit).",
    ),
    drop: key(drops(), "Which messages are dropped when max_pending is exceeded: oldest or newest.", {
      default: "oldest",
    }),
  });
}

const ACCOUNTS = {
  accounts: key(
    list(name("an account name", "OPS"), "a list of accounts", "[OPS]"),
    "Accounts of the messages in this traffic class (default: all).",
  ),
};

const TRAFFIC_CLASSES_HELP =
  "Priorities and limits on a slow link. A message uses the first matching class, and may overtake other classes.";
const TRAFFIC_CLASSES_EXAMPLE = '[{name: alarms, subjects: ["alarms.>"], priority: 10}]';

/** The range of `max_rate`, in bytes per second. The socket accepts up to 64 KiB at once, and control lines
 *  such as PING wait until those bytes are sent. At the minimum rate, that takes one second. */
const RATE = { min: 64 * 1024, max: 2 * 1024 ** 3 };

const MAX_RATE = key(
  size(RATE),
  "Maximum bytes per second sent on a link, after compression. Linux only (default: no limit).",
);

const PRICE_MAX = 1_000_000;

function price() {
  const note = { wants: "a price that is not negative", example: "0.02" };
  return scalar(["number"], note, (value) => {
    return value >= 0 && value <= PRICE_MAX ? { value } : { problem: `must be from 0 to ${PRICE_MAX}` };
  });
}

const GIB = 1_024 ** 3;
/**
 * The minimum of `resume.max_bytes`, the buffer for unacknowledged bytes. The peer sends an acknowledgement
 * each time it has received half this many bytes. With a smaller buffer, the link would stall while it waits
 * for acknowledgements.
 */
const RESUME_BYTES_MIN = 256 * 1_024;
/** The highest zstd level that may be configured. The levels above it need much more memory. */
const LEVEL_MAX = 19;

function compression() {
  const wants = "auto, off, or a zstd level from 1 to 19";
  const note = { wants, example: "auto", values: ["auto", "off"] };
  return scalar(["string", "number", "boolean"], note, (value): Parsed<LinkCompression> => {
    if (value === "auto" || value === true) return { value: "auto" };
    if (value === "off" || value === false) return { value: "off" };
    const level = Number(value);
    const isLevel = Number.isInteger(level) && level >= 1 && level <= LEVEL_MAX;
    return isLevel ? { value: level } : { problem: `write ${wants}` };
  });
}

const RESUME = block({
  max_time: key(
    duration({ min: 100, max: HOUR_MILLIS }),
    "How long messages are retained while the link reconnects (default: 30s).",
  ),
  max_bytes: key(
    size({ min: RESUME_BYTES_MIN, max: GIB }),
    "Maximum number of bytes that have been sent but not yet acknowledged (default: 64MB).",
  ),
});

/** Both are negotiated in the handshake, which a link without either of them has left out. */
const NEGOTIATED = { touches: "reaches a link without compression and resumption when it next connects" };

/** These keys take effect only if both ends of the link run Isthmus. */
const RESUMABLE_KEYS = {
  compression: key(compression(), "Compression between two Isthmus servers (default: auto).", NEGOTIATED),
  resume: key(
    choice([flag(), RESUME], { wants: "false, or max_time and max_bytes", example: "false" }),
    "Lets two Isthmus servers resume their link after a short outage, and send the messages that waited.",
    NEGOTIATED,
  ),
};

/**
 * The `link` block of leaf nodes. It has no keys for accounts, because such a link carries only one account.
 */
export const LEAF_LINK = block({
  max_rate: MAX_RATE,
  traffic_classes: key(
    list(trafficClass({}), "a list of traffic classes", TRAFFIC_CLASSES_EXAMPLE),
    TRAFFIC_CLASSES_HELP,
  ),
  ...RESUMABLE_KEYS,
});

export const GATEWAY_LINK = block({
  max_rate: MAX_RATE,
  traffic_classes: key(
    list(trafficClass(ACCOUNTS), "a list of traffic classes", TRAFFIC_CLASSES_EXAMPLE),
    TRAFFIC_CLASSES_HELP,
  ),
  weights: key(
    table(count("shares", WEIGHT), { wants: "accounts by name, each with its weight", example: "ACME: 3" }),
    "Each account's relative share of a congested link. An account that is not listed has weight 1.",
  ),
  fair_queue: key(
    flag(),
    "If false, messages leave in order, and traffic classes and weights are ignored (default: true).",
  ),
  ...RESUMABLE_KEYS,
  price_per_gb: key(
    price(),
    "Price per GB (10^9 bytes) sent, in any currency. If set, /gatewayz reports the cost (default: none).",
  ),
});

export type LinkSettings = ValueOf<typeof GATEWAY_LINK>;

type TrafficClassSettings = NonNullable<LinkSettings["traffic_classes"]>[number];

const NOT_FOR_SYSTEM =
  "without effect: no traffic class applies to the system account; use weights for its share";

export function checkLink(
  settings: OtherBlocks,
  link: LinkSettings | undefined,
  path: Path,
  locations: Locations,
): void {
  const { traffic_classes: trafficClasses = [] } = link ?? {};
  const systemAccount = (settings.gateway?.tunnel ?? settings).system_account;
  if (trafficClasses.length > TRAFFIC_CLASSES_MAX)
    locations.onKey([...path, "traffic_classes"], `at most ${TRAFFIC_CLASSES_MAX} traffic classes`);
  for (const [at, one] of trafficClasses.entries()) {
    const here = [...path, "traffic_classes", at];
    checkTrafficClass(one, trafficClasses.slice(0, at), here, locations);
    for (const [i, account] of (one.accounts ?? []).entries())
      if (account === systemAccount) locations.onValue([...here, "accounts", i], NOT_FOR_SYSTEM, "warning");
  }
}

function checkTrafficClass(
  trafficClass: TrafficClassSettings,
  before: readonly TrafficClassSettings[],
  here: Path,
  locations: Locations,
): void {
  const { name } = trafficClass;
  const path = [...here, "name"];
  if (name === DEFAULT_TRAFFIC_CLASS.name)
    locations.onValue(path, `${name} is the traffic class of all other messages; choose another name`);
  else if (name !== undefined && before.some((other) => other.name === name))
    locations.onValue(path, `the traffic class ${name} is already listed`);
  const all = before.find((other) => other.subjects === undefined && other.accounts === undefined);
  if (all !== undefined)
    locations.onKey(here, `without effect: the class ${all.name} before it matches all messages`, "warning");
}

export function linkOf(written: LinkSettings | undefined): LinkOptions {
  const {
    max_rate: rateMax,
    traffic_classes: trafficClasses = [],
    weights = {},
    price_per_gb: pricePerGb = 0,
  } = written ?? {};
  const own = trafficClasses.map(
    ({
      name = "",
      subjects,
      accounts = null,
      priority = 0,
      max_age,
      max_pending,
      drop,
    }): TrafficClassOptions => ({
      name,
      subjects: subjects === undefined ? null : listOf(subjects),
      accounts,
      priority,
      maxAgeMillis: max_age ?? 0,
      pendingMax: max_pending ?? 0,
      drops: drop,
    }),
  );
  return {
    trafficClasses: [...own, DEFAULT_TRAFFIC_CLASS],
    weights: new Map(Object.entries(weights)),
    isFair: written?.fair_queue,
    rateMax,
    pricePerGb,
  };
}

interface ResumableSettings {
  readonly price_per_gb?: number | undefined;
  readonly compression?: LinkCompression | undefined;
  readonly resume?: ValueOf<typeof RESUMABLE_KEYS.resume.kind> | undefined;
}

const RESUME_MILLIS = 30_000;
const RESUME_BYTES = 64 * 1_024 ** 2;

export function resumableOf(written: ResumableSettings = {}): ResumableOptions {
  const { compression = "auto", resume = true, price_per_gb: price = 0 } = written;
  const { max_time = RESUME_MILLIS, max_bytes = RESUME_BYTES } = typeof resume === "object" ? resume : {};
  const resumeMillisMax = resume === false ? 0 : max_time;
  return { resumeMillisMax, unacknowledgedBytesMax: max_bytes, compression, isMetered: price > 0 };
}
