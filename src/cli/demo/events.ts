// Generates the demo's payloads.

/** Returns a shop event of about 150 bytes of JSON. Its random fields keep the compression ratio
 *  realistic. */
export function eventOf(id: number): string {
  const [customer, article] = [Math.random(), Math.random()].map((share) => Math.floor(share * 100_000));
  const session = crypto.randomUUID();
  return JSON.stringify({ id, at: new Date(), session, customer, article, currency: "EUR" });
}
