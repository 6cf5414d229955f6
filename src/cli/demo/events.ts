// The payloads of the demo.

/** Returns an event of a shop as JSON, about 150 bytes. Its random fields keep compression realistic. */
export function eventOf(id: number): string {
  const [customer, article] = [Math.random(), Math.random()].map((share) => Math.floor(share * 100_000));
  const session = crypto.randomUUID();
  return JSON.stringify({ id, at: new Date(), session, customer, article, currency: "EUR" });
}
