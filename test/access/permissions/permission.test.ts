// Which messages and which interest a permission allows: leafnode.md §8.

import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { type Permission, SubjectFilter } from "../../../src/access/permissions/permission.ts";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { naiveCollides, naiveCovers, naiveMatches, PATTERN, SUBJECT } from "./naive-subjects.ts";

function asked(filter: SubjectFilter, question: "allows" | "allowsInterest", subject: string): boolean {
  const buf = bytesOf(`x.${subject}.x`);
  return filter[question](buf, 2, buf.length - 2);
}

const filterOf = (allow: string[] | null, deny: string[] = []) => new SubjectFilter({ allow, deny });
const passing = (filter: SubjectFilter, ...subjects: string[]) =>
  subjects.filter((subject) => asked(filter, "allows", subject));
const advertised = (filter: SubjectFilter, ...subjects: string[]) =>
  subjects.filter((subject) => asked(filter, "allowsInterest", subject));

const isPattern = (subject: string) => subject.split(".").some((token) => token === "*" || token === ">");

function naivelyPasses({ allow, deny }: Permission, subject: string): boolean {
  const allowed = allow === null || allow.some((entry) => naiveMatches(entry, subject));
  return allowed && !deny.some((entry) => naiveMatches(entry, subject));
}

function naivelyAdvertises({ allow, deny }: Permission, subject: string): boolean {
  if (!isPattern(subject)) return naivelyPasses({ allow, deny }, subject);
  const allowed = allow === null || allow.some((entry) => naiveCollides(entry, subject));
  return allowed && !deny.some((entry) => naiveCovers(entry, subject));
}

const PERMISSION = fc.record({
  allow: fc.option(fc.array(PATTERN, { maxLength: 12 })),
  deny: fc.array(PATTERN, { maxLength: 8 }),
});

describe("compared with a simple implementation", () => {
  test("a message passes if it is allowed and not denied", async () => {
    await fc.assert(
      fc.property(PERMISSION, SUBJECT, (permission, subject) => {
        const passes = asked(new SubjectFilter(permission), "allows", subject);
        expect(passes).toBe(naivelyPasses(permission, subject));
      }),
      { numRuns: 5_000 },
    );
  });

  test("interest is sent if a part of it is allowed and no single entry denies all of it", async () => {
    await fc.assert(
      fc.property(PERMISSION, PATTERN, (permission, subject) => {
        const tells = asked(new SubjectFilter(permission), "allowsInterest", subject);
        expect(tells).toBe(naivelyAdvertises(permission, subject));
      }),
      { numRuns: 5_000 },
    );
  });

  test("a subscription needs one entry that allows all of it, and none that denies all of it", async () => {
    await fc.assert(
      fc.property(PERMISSION, fc.oneof(PATTERN, SUBJECT), ({ allow, deny }, subject) => {
        const buf = bytesOf(subject);
        const allowed = allow === null || allow.some((entry) => naiveCovers(entry, subject));
        const wanted = allowed && !deny.some((entry) => naiveCovers(entry, subject));
        expect(new SubjectFilter({ allow, deny }).allowsSubscription(buf, 0, buf.length)).toBe(wanted);
      }),
      { numRuns: 3_000 },
    );
  });

  test("the interest for each message that may pass is sent", async () => {
    await fc.assert(
      fc.property(PERMISSION, PATTERN, SUBJECT, (permission, pattern, subject) => {
        const filter = new SubjectFilter(permission);
        if (!naiveMatches(pattern, subject) || !asked(filter, "allows", subject)) return;
        expect(asked(filter, "allowsInterest", pattern)).toBe(true);
      }),
      { numRuns: 5_000 },
    );
  });

  test("an open filter restricts nothing, and one that restricts something is not open", async () => {
    await fc.assert(
      fc.property(PERMISSION, SUBJECT, (permission, subject) => {
        const filter = new SubjectFilter(permission);
        if (filter.isOpen) expect(asked(filter, "allows", subject)).toBe(true);
        else expect(permission.allow !== null || permission.deny.length > 0).toBe(true);
      }),
      { numRuns: 2_000 },
    );
  });

  test("a deny list that is added later has the same effect as one from the beginning", async () => {
    const more = fc.array(PATTERN, { maxLength: 4 });
    await fc.assert(
      fc.property(PERMISSION, more, fc.oneof(SUBJECT, PATTERN), ({ allow, deny }, added, subject) => {
        const later = new SubjectFilter({ allow, deny }).alsoDenying({ deny: added });
        const whole = new SubjectFilter({ allow, deny: [...deny, ...added] });
        expect(asked(later, "allowsInterest", subject)).toBe(asked(whole, "allowsInterest", subject));
        expect(later.toPermission()).toEqual(whole.toPermission());
      }),
      { numRuns: 2_000 },
    );
  });
});

test("without lists the filter is open, and everything passes", () => {
  expect(SubjectFilter.ALL.isOpen).toBe(true);
  expect(passing(SubjectFilter.ALL, "a", "$SYS.x", "_R_.x")).toEqual(["a", "$SYS.x", "_R_.x"]);
  expect(advertised(SubjectFilter.ALL, "a", "a.*", ">")).toEqual(["a", "a.*", ">"]);
  expect(filterOf(["a", ">"]).isOpen).toBe(true);
  expect(filterOf(["a", ">"], ["b"]).isOpen).toBe(false);
  expect(filterOf(["a"]).isOpen).toBe(false);
});

test("with an empty allow list nothing passes", () => {
  const filter = filterOf([]);
  expect(filter.isOpen).toBe(false);
  expect(passing(filter, "a", "a.b")).toEqual([]);
  expect(advertised(filter, "a", "a.*", ">")).toEqual([]);
});

test("a deny entry has priority over an allow entry", () => {
  const filter = filterOf(["orders.>"], ["orders.secret.>", "orders.*.key"]);
  expect(passing(filter, "orders.eu", "orders.secret.x", "orders.eu.key", "orders", "stock")).toEqual([
    "orders.eu",
  ]);
});

test("interest that overlaps an allow entry is sent, and other interest is not", () => {
  const filter = filterOf(["orders.eu.*", "stock"]);
  expect(advertised(filter, ">", "*", "orders.>", "orders.*.new", "*.eu.*", "orders.eu.*", "stock")).toEqual([
    ">",
    "*",
    "orders.>",
    "orders.*.new",
    "*.eu.*",
    "orders.eu.*",
    "stock",
  ]);
  expect(advertised(filter, "orders", "orders.*", "orders.us.*", "stock.>", "stock.*", "billing.>")).toEqual(
    [],
  );
});

test("interest is sent unless one deny entry covers all of it", () => {
  const filter = filterOf(null, ["secret.>", "a.*", "b.x"]);
  expect(advertised(filter, ">", "*.x", "a.>", "b.*", "secret")).toEqual([
    ">",
    "*.x",
    "a.>",
    "b.*",
    "secret",
  ]);
  expect(advertised(filter, "secret.*", "secret.>", "a.*", "a.x", "b.x")).toEqual([]);
});

test("a published subject with a wildcard character is checked as a literal subject", () => {
  expect(passing(filterOf(["foo.*"]), "foo.*", "foo.>")).toEqual(["foo.*", "foo.>"]);
  expect(passing(filterOf(["foo.bar"]), "foo.*", "foo.>", ">")).toEqual([]);
});

test("an entry with a queue group allows no subject, but denies its whole subject", () => {
  expect(passing(filterOf(["a q", "b"]), "a", "b")).toEqual(["b"]);
  expect(passing(filterOf(null, ["a q", "\tb  q.* "]), "a", "b", "c")).toEqual(["c"]);
});

test("invalid entries are ignored, and an allow list without a valid entry allows nothing", () => {
  const nonsense = ["", " ", "a..b", ".a", "a.", "a.>.b", "a q r", "a b..c"];
  expect(filterOf(null, nonsense).isOpen).toBe(true);
  expect(passing(filterOf(nonsense), "a", "a.b", "b")).toEqual([]);
  expect(passing(filterOf([...nonsense, "ok"], nonsense), "a", "ok")).toEqual(["ok"]);
});

test("a filter returns the lists that it was created from", () => {
  const permission = { allow: ["b", "a q", "a"], deny: ["a.>"] };
  expect(new SubjectFilter(permission).toPermission()).toEqual(permission);
  expect(SubjectFilter.ALL.toPermission()).toEqual({ allow: null, deny: [] });
  const filter = new SubjectFilter(permission);
  expect(filter.alsoDenying({ deny: [] })).toBe(filter);
  expect(filter.alsoDenying({ deny: ["x"] }).toPermission()).toEqual({ ...permission, deny: ["a.>", "x"] });
});
