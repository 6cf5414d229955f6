// /estatez and /estatez/traffic: all regions and servers, as a tunnel has just asked them.

import type { Estatez } from "../api/shapes/estatez.ts";
import type { Trafficz } from "../api/shapes/trafficz.ts";
import { declared, type OptionValue, parsed, text } from "../query/options.ts";
import { QueryError } from "../query/query.ts";
import type { Estate } from "../super-cluster/estate.ts";
import { TRAFFIC_FILTERS } from "./trafficz.ts";

const price = parsed(text("price"), (given) => {
  if (given === "") return undefined;
  if (/^\d{1,6}(?:\.\d{1,9})?$/.test(given)) return Number(given);
  throw new QueryError(`Invalid price ${JSON.stringify(given)}: write the price of one GB, such as 0.02`);
});

export const ESTATEZ_OPTIONS = declared({ price });
export const ESTATE_TRAFFIC_OPTIONS = declared({ ...TRAFFIC_FILTERS, price, server: text("server") });

export function estatez(estate: Estate, options: OptionValue<typeof ESTATEZ_OPTIONS>): Promise<Estatez> {
  return estate.status(options.price);
}

export function estateTraffic(
  estate: Estate,
  query: OptionValue<typeof ESTATE_TRAFFIC_OPTIONS>,
): Promise<Trafficz> {
  return estate.traffic(query).catch((error) => {
    throw error instanceof RangeError ? new QueryError(error.message) : error;
  });
}
