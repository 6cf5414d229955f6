// Repeats a call, such as a request, while a load runs.

export interface Call {
  /** Both times are in milliseconds, the first since the calls began. */
  readonly sentAt: number;
  /** It is infinite if the call has failed. */
  readonly millis: number;
}

/** Starts a call every `everyMillis` until `load` settles, and waits for the calls that are under way. */
export async function repeatDuring(
  load: Promise<unknown>,
  everyMillis: number,
  call: (number: number) => Promise<unknown>,
): Promise<Call[]> {
  const calls: Promise<Call>[] = [];
  const begunAt = performance.now();
  const timer = setInterval(() => {
    const sentAt = performance.now() - begunAt;
    calls.push(
      call(calls.length).then(
        () => ({ sentAt, millis: performance.now() - begunAt - sentAt }),
        () => ({ sentAt, millis: Number.POSITIVE_INFINITY }),
      ),
    );
  }, everyMillis);
  await Promise.allSettled([load]);
  clearInterval(timer);
  return await Promise.all(calls);
}
