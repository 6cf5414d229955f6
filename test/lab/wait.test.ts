import { expect, expectTypeOf, test } from "bun:test";
import { eventually, rejectionOf, until } from "./wait.ts";

test("eventually repeats the assertions until they hold, and returns their result", async () => {
  let attempts = 0;
  const result = await eventually(async () => {
    expect(++attempts).toBe(3);
    return { attempts };
  });
  expect(result).toEqual({ attempts: 3 });
});

test("at its deadline, eventually fails with the assertion of the last attempt", async () => {
  let attempts = 0;
  const message = await rejectionOf(eventually(() => expect(`attempt ${++attempts}`).toBe("none"), 20));
  expect(message).toContain(`attempt ${attempts}`);
  expect(message).toContain("none");
});

test("eventually does not accept a condition, with which the wait could never fail", () => {
  type Accepted = Parameters<typeof eventually<boolean>>[0];
  expectTypeOf<() => boolean>().not.toExtend<Accepted>();
  expectTypeOf<() => Promise<boolean>>().not.toExtend<Accepted>();
});

test("until names its condition and the probe's last error", async () => {
  const probe = () => {
    throw new Error("connection refused");
  };
  expect(await rejectionOf(until("the server answers", probe, 20))).toBe(
    "waited 20 ms in vain until the server answers; last: connection refused",
  );
});
