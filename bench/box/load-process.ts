// The process that runs the applications of one deployment, inside its network.

import { answer } from "../lib/worker.ts";
import { Applications } from "./applications.ts";
import type { Order } from "./loads.ts";

const applications = new Applications();

answer<Order>(([name, argument]) => applications[name](argument as never));
