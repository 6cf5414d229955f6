// The process that runs the applications of one deployment, inside its network.

import { answer } from "../lib/worker.ts";
import { Applications } from "./applications.ts";
import type { Order } from "./loads.ts";

let applications: Applications;

answer<Order>(async (order) => {
  if ("load" in order) return await applications.round(order.load, order.millis);
  applications = new Applications(order.entries);
  return await applications.connect();
});
