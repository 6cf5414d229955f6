// The contract of delivery on each link of delivery/links.ts.

import { setDefaultTimeout } from "bun:test";
import { guardProcesses } from "../support/process.ts";
import { keepsContract } from "./delivery/contract.ts";
import { LINKS } from "./delivery/links.ts";

setDefaultTimeout(40_000);
guardProcesses();

for (const link of LINKS) keepsContract(link);
